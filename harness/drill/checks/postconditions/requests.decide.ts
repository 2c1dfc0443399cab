import type { LoggedRequest, LoggedToken } from '../../../cluster/aws/aws.ts'
import { matchesPattern } from '../../../verdict/record/changes.ts'
import { parseJson } from '../../../verdict/record/files.ts'
import type { Span } from '../../../verdict/record/record.ts'
import { isMarker } from '../../record/marker.ts'
import { DRILL_FOLDERS } from '../../secrets/stored-secrets.ts'

export type RefusalRules = {
  /** The patterns of `runbook.may-be-refused`. */
  readonly declared: readonly string[]
  /** An audit log cannot tell the requests of applications from those of a procedure. */
  readonly hasOtherClients: boolean
}

const OF_CLIENTS = '"drill-clients"'
const RESPONSE = '"type":"response"'
const CHANGE_OR_ERROR = '"error":|"operation":"(create|update|patch|delete)"|raft/snapshot"'

/** A shell pipeline that keeps the responses to writes and snapshots and the errors, without the drill's clients. */
export const AUDIT_FILTER = `grep -vF '${OF_CLIENTS}' | grep -F '${RESPONSE}' | grep -E '${CHANGE_OR_ERROR}'`

/** Whether a check may read this line of an audit log: it passes {@link AUDIT_FILTER}, and is parsed. */
export const isReadByChecks = (line: string): boolean =>
  !line.includes(OF_CLIENTS) &&
  line.includes(RESPONSE) &&
  new RegExp(CHANGE_OR_ERROR).test(line) &&
  parseAuditLog(line, { hasOtherClients: false }).length > 0

type AuditEntry = {
  readonly time: string
  readonly error?: string
  readonly auth?: LoggedToken
  readonly request: {
    readonly operation: string
    readonly path: string
    readonly namespace?: { readonly path?: string }
  }
  readonly response?: { readonly data?: { readonly error?: string } }
}

/** Returns the requests in an audit log that a procedure may have sent. */
export function parseAuditLog(
  log: string,
  { hasOtherClients }: Pick<RefusalRules, 'hasOtherClients'>,
): readonly LoggedRequest[] {
  return (log.match(/\{.*\}$/gm) ?? []).flatMap((line) => {
    // A killed server or a full disk leaves half a line.
    const entry = parseJson(line) as AuditEntry | undefined
    if (entry?.request === undefined) return []
    const { operation, path, namespace } = entry.request
    if (isOfDrill(path) || (hasOtherClients && !/^sys\/(?!leases|wrapping|internal)/.test(path)))
      return []
    const fullPath = path.startsWith(namespace?.path ?? '') ? path : `${namespace?.path}${path}`
    const verb = /create|update|patch/.test(operation) ? 'write' : operation
    // The text of an error in the response is hashed.
    const error = entry.error || (entry.response?.data?.error && 'invalid request')
    return {
      server: 'Vault',
      atMs: Date.parse(entry.time),
      // A forced restore does what a refused one was meant to do.
      name: `${verb} ${fullPath.replace(/(?<=raft\/snapshot)-force$/, '')}`,
      isWrite: verb === 'write' || verb === 'delete',
      caller: entry.auth,
      error: error
        ?.replaceAll(/^\d+ errors? occurred:|\*/g, '')
        .trim()
        .replaceAll(/\s*\n\s*/g, ', '),
    }
  })
}

export const isRoot = (token?: LoggedToken): boolean => token?.policies?.includes('root') ?? false

/** The clients' token is unknown to an empty cluster, so their requests are recognized by path. */
function isOfDrill(path: string): boolean {
  const [, folder = ''] = /^secret\/\w+\/((?:tenants\/)?[^/]+\/)/.exec(path) ?? []
  return isMarker(path) || DRILL_FOLDERS.test(`secret/${folder}`)
}

/**
 * Checks that each refused write has succeeded later, is declared, or is a negative test.
 * @param negated when the commands below `!` ran, in Unix milliseconds
 * @returns the list of the other refusals
 * @throws with the first write that stays refused
 */
export function noWriteRefused(
  requests: readonly LoggedRequest[],
  { declared }: RefusalRules,
  negated: readonly Span[] = [],
): string {
  const refused = requests.filter(({ error }) => error).toSorted((a, b) => a.atMs - b.atMs)
  const findExcuse = ({ name, atMs, isWrite, error, caller }: LoggedRequest) => {
    // `aws s3 sync` lists its destination first, and then sends no write to a missing bucket.
    const remedy = error === 'NoSuchBucket' ? name.replace(/^ListObjects\w*/, 'CreateBucket') : name
    if (!isWrite && remedy === name) return 'a read'
    if (declared.some((pattern) => matchesPattern(pattern, name))) return 'declared'
    if (name.endsWith('token/renew-self') && isRoot(caller)) return 'the root token has no lease'
    if (negated.some(({ from, to }) => Math.floor(from) <= atMs && atMs <= to))
      return 'negated with !'
    const isRetried = requests.some(
      (each) => each.name === remedy && !each.error && each.atMs >= atMs,
    )
    return isRetried ? 'succeeded later' : undefined
  }
  const failed = refused.find((each) => findExcuse(each) === undefined)
  if (failed !== undefined) {
    throw new Error(
      `${failed.server} refused "${failed.name}" (${failed.error}). If the procedure expects this refusal, add the request to runbook.may-be-refused`,
    )
  }
  const others = new Set(refused.map((each) => `${each.name} (${each.error}; ${findExcuse(each)})`))
  return others.size === 0 ? 'no refusal was logged' : `refused: ${[...others].join(', ')}`
}
