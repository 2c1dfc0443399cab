/** Judges what would break the user's backup job later, although it has worked in the drill. */

import type { Explained } from '../../lib/sentence.ts'
import { formatMs, minutes } from '../../lib/time.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { ofType } from '../../verdict/record/find-events.ts'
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
  const { tokenTtlMs: ttlMs, isRenewed, isOnlyOnNodes } = job ?? {}
  const everyMs = minutes(plan.cluster.names?.backupEveryMinutes ?? 0)
  const risks: Risk[] = []
  if (ttlMs !== undefined && (!isRenewed || ttlMs <= everyMs)) {
    const [problem, cure] = isRenewed
      ? [
          'before the next backup renews it',
          'Give the token a period that is longer than backups.every',
        ]
      : [
          'and the job does not renew it',
          'Let the job run "vault token renew", or log in at each run',
        ]
    risks.push({
      id: 'token-expires',
      label: 'Token of the backup job',
      measured: `expires in ${formatMs(ttlMs)}`,
      because: `the token of the backup job expires in ${formatMs(ttlMs)}, ${problem}`,
      explanation: [
        cure,
        advise('something else renews the token', 'token-expires: Vault Agent renews it'),
      ],
    })
  }
  if (isOnlyOnNodes) {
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

const advise = (condition: string, entry: string): string =>
  `If ${condition}, say so below backups.accept in the project file, such as "${entry}"`
