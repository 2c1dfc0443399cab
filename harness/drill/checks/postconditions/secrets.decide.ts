import { count } from '../../../lib/count.ts'
import { SYNTHETIC } from '../../../spec/amounts.ts'
import { isMarker } from '../../record/marker.ts'
import { Unchecked } from '../check.ts'

/** Where the log host keeps the audit logs of all nodes: see `runbook/audit-collector.conf`. */
export const COLLECTED_LOGS = '/var/vault/audit'

type Fingerprints = ReadonlyMap<string, string>

/** There must be more secrets below the path than before, and each earlier one must be unchanged. */
export function secretsRecovered(path: string, before: Fingerprints, now: Fingerprints): string {
  // The drill keeps rewriting the marker of a folder that it deletes later.
  const isKept = (key: string) => (isMarker(key) ? now.has(key) : now.get(key) === before.get(key))
  const changed = before.keys().find((key) => !isKept(key))
  if (changed !== undefined) throw new Error(`secret/${changed} has lost its value`)
  if (now.size === before.size) throw new Error(`no secret was recovered below secret/${path}`)
  return `${count(now.size - before.size, 'secret')} recovered below secret/${path}`
}

/** The deleted version must be readable, and the newest version must have its value. */
export async function secretUndeleted(
  path: string,
  version: number,
  read: (query: string) => Promise<unknown>,
): Promise<string> {
  const last = JSON.stringify(await read(`?version=${version}`))
  if (last === undefined) throw new Error(`version ${version} is still deleted`)
  const newest = JSON.stringify(await read(''))
  if (last !== newest) throw new Error('the newest version has another value')
  return `version ${version} of secret/${path}`
}

/** Returns the revoked accessors that grep has found in the audit logs. They are usually HMACs. */
export function parseRevocations(exitCode: number, output: string): ReadonlySet<string> {
  if (exitCode > 1)
    throw new Unchecked(`the operator's host has no audit logs in ${COLLECTED_LOGS}`)
  const entries = output.match(/\{.*\}$/gm) ?? []
  return new Set(
    entries
      .map(parseRevocation)
      .filter(({ type, error }) => type === 'response' && !error)
      .map(({ request, auth }) =>
        // revoke-self ignores its parameters, so a client can name any accessor there.
        request.path === 'auth/token/revoke-self' ? auth?.accessor : request.data?.accessor,
      ),
  )
}

/** @throws {Unchecked} for a torn line: to skip it would hide a revocation */
function parseRevocation(line: string) {
  try {
    return JSON.parse(line)
  } catch {
    throw new Unchecked(
      `a revocation in ${COLLECTED_LOGS} is not valid JSON, so its token is unknown`,
    )
  }
}

/** No valid accessor may be among the revoked ones, in plaintext or as an HMAC. */
export async function revocationsRepeated(
  revoked: ReadonlySet<string>,
  valid: readonly string[],
  computeHmac: (accessor: string) => Promise<string>,
): Promise<string> {
  // Skip synthetic tokens: they are never revoked, and each HMAC costs a request.
  for (const accessor of valid.filter((each) => !each.startsWith(SYNTHETIC))) {
    if (revoked.has(await computeHmac(accessor)) || revoked.has(accessor)) {
      throw new Error(`the token with the accessor ${accessor} is valid again`)
    }
  }
  if (revoked.size === 0) return 'no token was revoked'
  return `Vault refuses ${count(revoked.size, 'revoked token')}`
}

export function rolesUnlocked({ length }: readonly unknown[]): string {
  if (length > 0) throw new Error(`sys/locked-users has ${count(length, 'role')}`)
  return 'sys/locked-users has none'
}
