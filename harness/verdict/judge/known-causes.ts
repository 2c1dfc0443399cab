/** Recognizes the known reasons why a user's restore fails. They are hints, and decide no result. */

import { z } from 'zod'
import { nameStep } from '../../lib/step-title.ts'
import { ofType } from '../record/find-events.ts'
import type { RunRecord } from '../record/read-record.ts'
import type { Event, EventOf } from '../record/record.ts'
import type { Cause } from '../record/verdict.ts'
import type { Prelude } from './last-procedure.ts'
import { isCurrentError } from './server-errors.ts'

type Step = EventOf<'step'>

/** What a record shows of a failure. */
type Signs = {
  /** The original cluster has a Shamir seal. */
  readonly isShamir: boolean
  /** Whose token the failed command had: of the new `init`, or of the original cluster. */
  readonly token: 'temporary' | 'original' | undefined
  /** The last error that the failed step has printed, on one line. Empty if no step has failed. */
  readonly printed: string
  /** Before the failure, `curl` has sent a snapshot to a server, and has ended with 0. */
  readonly hasUploaded: boolean
  /** A command has revoked tokens, and a server has then refused the token of a check. */
  readonly hasRevokedOurs: boolean
  /** The hosts of the cluster's nodes. */
  readonly nodes: readonly string[]
  /** The step that has restored a snapshot. Unset if nothing was restored. */
  readonly restored: string | undefined
  /** What the servers still logged at the failure, if it may come from a node that does not serve. */
  readonly logging: string
  /** What the servers began to log after the restore. */
  readonly loggedSinceRestore: string
  /** The failure came so soon after the restore that the snapshot may not have been loaded. */
  readonly isEarly: boolean
  /** A node then became the leader by itself. */
  readonly hasLoaded: boolean
}

type KnownCause = {
  readonly isShown: (signs: Signs) => boolean
  readonly cause: string
  /** `RESTORE` stands for the step that has restored the snapshot. */
  readonly fix: string
  /** A server that runs from the start on a new host can be the cause. */
  readonly isEarlyJoin?: true
}

/** The leader addresses a new node by the name in a cluster certificate that the snapshot has replaced. */
const OLD_CERTIFICATE = /peer=.*tls: unrecognized name|tls: unrecognized name.* peer=/
const WRONG_KEY = /message authentication failed|does not match expected type/
const OTHER_KEYS = /could not verify hash file/
const NO_RECOVERY_KEYS = /recovery_\S+ not applicable to seal type shamir/
const UPLOAD = /URL: (PUT|POST) \S+\/sys\/storage\/raft\/snapshot/
const CURL_UPLOAD =
  /\bcurl\b(?=.* (-[dFT]|--data|--form|--upload-file|-X ?P)).*\/sys\/storage\/raft\/snapshot/
const UNSEAL = /URL: PUT \S+\/sys\/unseal/

/** The first row that applies is the cause. */
const KNOWN_CAUSES = {
  'no-restart': {
    isShown: ({ logging, loggedSinceRestore }) =>
      OLD_CERTIFICATE.test(loggedSinceRestore) && OLD_CERTIFICATE.test(logging),
    cause:
      'The restored node must restart before other nodes can join. Until then it uses cluster certificates that the snapshot has replaced',
    fix: 'After RESTORE, wait until the snapshot is loaded, and restart Vault on the restored node. Only then start or join the other nodes',
    isEarlyJoin: true,
  },
  'late-restart': {
    isShown: ({ logging, loggedSinceRestore }) =>
      OLD_CERTIFICATE.test(loggedSinceRestore) && /cluster already has state/.test(logging),
    cause:
      'A node began to join before the restored node had restarted. That node has received no data, and cannot join again',
    fix: 'Keep the other nodes stopped and empty until the restored node has restarted after RESTORE',
    isEarlyJoin: true,
  },
  'init-with-key-shares': {
    isShown: ({ printed }) =>
      /secret_(shares|threshold)\S* not applicable to seal type/.test(printed),
    cause: 'A server with auto-unseal is initialized with recovery keys, and not with key shares',
    fix: 'Give "operator init" -recovery-shares and -recovery-threshold, and remove each "operator unseal"',
  },
  'init-with-recovery-keys': {
    isShown: ({ printed, isShamir }) => isShamir && NO_RECOVERY_KEYS.test(printed),
    cause: 'A server with a Shamir seal is initialized with key shares, and not with recovery keys',
    fix: 'Give "operator init" -key-shares and -key-threshold',
  },
  'sent-to-balancer': {
    isShown: ({ printed, nodes }) => {
      const [, host] =
        /https?:\/\/([a-z][\w.-]*)(?::\d+)?\/v1\/sys\/(?:init|unseal|storage\/raft\/snapshot)[\w-]*": EOF/.exec(
          printed,
        ) ?? []
      const isNode = (node: string) => node.split('.')[0] === host?.split('.')[0]
      return host !== undefined && host !== 'localhost' && !nodes.some(isNode)
    },
    cause: 'The command went to the load balancer, which forwards only to a node that serves',
    fix: 'Set VAULT_ADDR to the address of the node that you restore',
  },
  'restore-while-sealed': {
    isShown: ({ printed }) => UPLOAD.test(printed) && /Vault is sealed/.test(printed),
    cause: 'A server accepts a snapshot only if it is initialized and unsealed',
    fix: 'Before the restore, initialize the new node, wait until it is the leader, and log in with its temporary root token',
  },
  'not-a-snapshot': {
    isShown: ({ printed }) =>
      UPLOAD.test(printed) &&
      /invalid (tar )?header|unexpected EOF|hash check failed/.test(printed),
    cause:
      'The file is not a whole snapshot. It is still encrypted or compressed, or it is damaged',
    fix: 'Undo what the backup job does to the file, and check it with "operator raft snapshot inspect" before the restore',
  },
  'no-force': {
    isShown: ({ printed, isShamir }) => isShamir && OTHER_KEYS.test(printed),
    cause: 'The node has other unseal keys than the snapshot',
    fix: 'Restore with -force, and then unseal with the key shares that were valid when the snapshot was saved',
  },
  'temporary-shares': {
    isShown: ({ printed, isShamir, restored }) =>
      isShamir && restored !== undefined && UNSEAL.test(printed) && WRONG_KEY.test(printed),
    cause:
      'The key shares are not those of the snapshot. A restore discards the shares of the new "operator init"',
    fix: 'After RESTORE, unseal with the key shares that were valid when the snapshot was saved',
  },
  'other-seal': {
    isShown: ({ printed, restored, loggedSinceRestore }) =>
      NO_RECOVERY_KEYS.test(printed) ||
      OTHER_KEYS.test(printed) ||
      (restored !== undefined && UNSEAL.test(printed) && WRONG_KEY.test(printed)) ||
      /raft snapshot restore failed to get stored keys/.test(loggedSinceRestore),
    cause: "The node cannot use the original cluster's seal key, which alone decrypts the snapshot",
    fix: 'Give the node that seal stanza, and access to that key, before its first start. A restore with -force only hides the problem',
  },
  'unseal-without-seal-key': {
    isShown: ({ printed, isShamir }) =>
      !isShamir && UNSEAL.test(printed) && /failed to decrypt encrypted stored keys/.test(printed),
    cause: 'Recovery keys cannot unseal a server whose seal key is unavailable',
    fix: 'Make the seal key available again, and remove "operator unseal"',
  },
  'temporary-token': {
    // A 403 alone may come from a policy, or from a server that still has the data of its `init`.
    isShown: ({ printed, token, restored, isEarly }) =>
      restored !== undefined &&
      /Code: 403/.test(printed) &&
      (token === 'temporary' || (token === undefined && !isEarly && /invalid token/.test(printed))),
    cause:
      'The snapshot does not have this token. A restore discards the root token of the new "operator init", and each token that is newer than the backup',
    fix: 'After RESTORE, log in with a token that is older than the backup, or generate a root token',
  },
  'still-loading': {
    isShown: ({ printed, token, hasLoaded }) =>
      hasLoaded &&
      (/Vault is sealed|local node not active/.test(printed) ||
        (token === 'original' && /Code: 403/.test(printed))),
    cause: 'The restore command returns before the server has loaded the snapshot',
    fix: 'After RESTORE, repeat a request with a token of the snapshot until it succeeds',
  },
  'upload-refused': {
    isShown: ({ hasUploaded, restored }) => hasUploaded && restored === undefined,
    cause:
      'No server has accepted the snapshot. curl also ends with 0 after an error response or a redirect',
    fix: 'Upload with "curl --fail-with-body --location --data-binary @FILE". The option -d damages a binary file',
  },
  'harness-token-revoked': {
    isShown: ({ hasRevokedOurs }) => hasRevokedOurs,
    cause: 'The procedure has revoked the root token with which the drill checks the cluster',
    fix: 'Let it spare the token with the display name token-vault-drill, or replace that command in runbook.substitutions',
  },
  'data-not-writable': {
    isShown: ({ logging }) => /(vault\.db|raft\.db|node-id): permission denied/.test(logging),
    cause: 'The server may not write to its data folder',
    fix: "After you create or copy that folder, give it and its files to the server's user with chown -R",
  },
} satisfies Record<string, KnownCause>

const STOPPED = 'If your new hosts come with stopped servers, set site.replaces-hosts to stopped'

const ShamirPlan = z.object({ cluster: z.object({ seal: z.literal('shamir') }) })

/** A small snapshot is loaded within this time, and the node leads again. */
const LOADED_WITHIN_MS = 15_000
/** An error of an earlier command of the step is not the reason why the step has stopped. */
const LAST_ERROR = /.*(?=^Error\b)/ms

/** Returns the known cause of a failure during or after a user's procedure, if the record shows one. */
export function findKnownCause(
  { plan, events, history }: Pick<RunRecord, 'plan' | 'events' | 'history'>,
  { failure, steps, restore }: Prelude,
): Cause['known'] {
  const last = steps.at(-1)
  if (last?.origin !== 'user') return undefined
  const stopped = last.outcome === 'failed' ? last : undefined
  const errors = ofType(events, 'server-error').filter(({ from }) => from <= failure.at)
  const join = (some: typeof errors) => some.map(({ text }) => text).join('\n')
  const restoring = restore && steps.findLast(({ from }) => from <= restore.from)
  const isLoading = (at: number) => restore !== undefined && at - restore.to < LOADED_WITHIN_MS
  const printed = (stopped?.output ?? '').replace(LAST_ERROR, '').replaceAll(/\s+/g, ' ')
  const current = errors.filter((error) => isCurrentError(error, failure.at))
  const signs: Signs = {
    isShamir: ShamirPlan.safeParse(plan).success,
    token: stopped && classifyToken(stopped, steps),
    printed,
    hasUploaded: listCommands(steps, stopped)
      .slice(0, stopped && -1)
      .some((command) => CURL_UPLOAD.test(command)),
    hasRevokedOurs:
      failure.type === 'check' &&
      /returned 403 .*invalid token/.test(failure.saw ?? '') &&
      restore !== undefined &&
      listCommands(steps, stopped).some((command) => /token[ /]revoke/.test(command)),
    nodes: ofType(events, 'cluster').flatMap(({ nodes }) => nodes),
    restored: restore && (restoring ? nameStep(restoring) : 'the restore'),
    logging: mayNeedNode(failure, findCommand(stopped), printed) ? join(current) : '',
    loggedSinceRestore: join(errors.filter(({ from }) => restore && from >= restore.from)),
    isEarly: isLoading(failure.at),
    hasLoaded: history.some(
      ({ lane, value, call }) =>
        lane === 'health' && value === 'leader' && call > failure.at && isLoading(call),
    ),
  }
  const [id, known] =
    Object.entries<KnownCause>(KNOWN_CAUSES).find(([, { isShown }]) => isShown(signs)) ?? []
  if (id === undefined || known === undefined) return undefined
  const fix = known.fix.replace('RESTORE', () => signs.restored ?? '')
  const hasNewHosts = ofType(events, 'provisioned').some(({ at }) =>
    steps.every(({ from }) => at <= from),
  )
  return {
    id,
    cause: known.cause,
    fix: hasNewHosts && known.isEarlyJoin ? `${fix}. ${STOPPED}` : fix,
  }
}

/** Returns the command at which a step has failed, or '' after a time limit or without a step. */
const findCommand = (step: Step | undefined): string =>
  /^`(.+?)(?: …)?`/.exec(step?.why ?? '')?.[1] ?? ''

/** Whether a node that does not serve can explain a failure, which a refusal or a typo rules out. */
function mayNeedNode(failure: Event, command: string, printed: string): boolean {
  if (failure.type === 'check') return failure.id !== 'no-write-refused'
  if (/Code: 4|not found|not defined/.test(printed)) return false
  return (
    command === '' ||
    /\b(raft|status|health|unseal|systemctl|wait|timeout)\b/.test(command) ||
    /Vault is sealed|connection refused|local node not active/.test(printed)
  )
}

/** Lists the command lines of steps. Those of the step that has stopped end with its failed command. */
function listCommands(steps: Prelude['steps'], stopped: Step | undefined): readonly string[] {
  const failed = findCommand(stopped)
  return steps.flatMap((step) => {
    const lines = (step.executed ?? '').replaceAll(/\s*\\\n\s*/g, ' ').split('\n')
    if (step !== stopped) return lines
    return lines.slice(0, lines.findIndex((line) => failed !== '' && line.includes(failed)) + 1)
  })
}

/** Tells the token of a failed command from the commands before it. A variable wins over a login. */
function classifyToken(stopped: Step, steps: Prelude['steps']): Signs['token'] {
  const failed = findCommand(stopped)
  const onItsHost = steps.filter(({ node }) => node === stopped.node)
  const lines = listCommands(onItsHost, stopped)
  const variable = lines.findLast((line) => /\b(export|unset) (VAULT|BAO)_TOKEN\b/.test(line))
  const source = [
    /\b(VAULT|BAO)_TOKEN=|\blogin\b/.test(failed) ? failed : undefined,
    variable?.includes('export') ? variable : undefined,
    lines.findLast((line) => /\b(vault|bao) login\b/.test(line)),
  ].find((line) => line !== undefined)
  if (/\.root_token\b|new-root-token/.test(source ?? '')) return 'temporary'
  return /drill-value ["']?root-token/.test(source ?? '') ? 'original' : undefined
}
