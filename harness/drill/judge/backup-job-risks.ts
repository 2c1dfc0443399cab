/** Judges what would break the user's backup job later, although it has worked in the drill. */

import type { Explained } from '../../lib/sentence.ts'
import { formatMs, minutes } from '../../lib/time.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { EventOf } from '../../verdict/record/record.ts'
import type { ObjectiveResult } from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'

type Risk = Required<Explained> & {
  /** The key below `backups.accept`. */
  readonly id: 'token-expires' | 'only-on-node'
  readonly label: string
  readonly measured: string
}

/** Returns a missed check for each risk, or a caveat if the project accepts it. */
export function judgeBackupJob(record: DrillRecord) {
  const objectives: ObjectiveResult[] = []
  const caveats: Caveat[] = []
  if (ofType(record.events, 'backup-job').at(-1)?.hasRootToken) caveats.push({ code: 'root-token' })
  for (const risk of findRisks(record)) {
    const why = record.plan.backups?.accept?.[risk.id]
    if (why === undefined) objectives.push({ ...MISSED, ...risk })
    else caveats.push({ code: 'accepted', key: risk.id, text: risk.because, why })
  }
  return { objectives, caveats }
}

const MISSED = {
  kind: 'check',
  source: 'every run',
  isInformational: false,
  result: 'missed',
  reason: 'check',
} as const

function findRisks({ plan, events }: DrillRecord): readonly Risk[] {
  // The first run of a job may log in, and keep that token for the later ones.
  const job = ofType(events, 'backup-job').at(-1)
  if (job === undefined) return []
  const risks: Risk[] = []
  const expiry = findExpiry(job, minutes(plan.cluster.names?.backupEveryMinutes ?? 0))
  if (expiry !== undefined) {
    const { noun = 'token', when, problem, cure } = expiry
    risks.push({
      id: 'token-expires',
      label: 'Token of the backup job',
      measured: `expires ${when}`,
      because: `the ${noun} of the backup job expires ${when}, ${problem}`,
      explanation: [
        cure,
        advise(`something else renews the ${noun}`, 'token-expires: Vault Agent renews it'),
      ],
    })
  }
  if (job.isOnlyOnNodes) {
    risks.push({
      id: 'only-on-node',
      label: 'Place of the backup',
      measured: 'only on a Vault node',
      because:
        'the backup is stored only on a Vault node, so it does not survive the loss of that node',
      explanation: [
        'Copy it to other storage, and name that in backups.location',
        advise('the folder outlasts the node', 'only-on-node: the folder is an NFS share'),
      ],
    })
  }
  return risks
}

type Expiry = { noun?: string; when: string; problem: string; cure: string }

/** Says why the job's credentials stop working, if they do. */
function findExpiry(job: EventOf<'backup-job'>, everyMs: number): Expiry | undefined {
  const { tokenTtlMs, secretIdTtlMs, isRenewed, hasMaxTtl } = job
  if (secretIdTtlMs !== undefined) {
    return {
      noun: 'secret ID',
      when: `in ${formatMs(secretIdTtlMs)}`,
      problem:
        secretIdTtlMs <= everyMs ? 'before the next backup' : 'and the job does not replace it',
      cure: "Set the role's secret_id_ttl and secret_id_num_uses to 0, or let each run store a new secret ID that outlasts backups.every",
    }
  }
  if (tokenTtlMs === undefined) return undefined
  const when = `in ${formatMs(tokenTtlMs)}`
  if (!isRenewed) {
    const cure = 'Let the job run "vault token renew", or log in at each run'
    return { when, problem: 'and the job does not renew it', cure }
  }
  if (tokenTtlMs <= everyMs) {
    const cure = 'Give the token a period that is longer than backups.every'
    return { when, problem: 'before the next backup renews it', cure }
  }
  if (!hasMaxTtl) return undefined
  const cure = 'Create the token with -period, and without -explicit-max-ttl'
  return { when: 'at its maximum TTL', problem: 'although the job renews it', cure }
}

const advise = (condition: string, entry: string): string =>
  `If ${condition}, say so below backups.accept in the project file, such as "${entry}"`
