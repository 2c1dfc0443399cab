import type { Project } from '../project/project.ts'
import type { Proof } from '../report/run-kind.ts'

/** What a project has to prove: the audit table before any run is read. It is plain data. */
export type Policy = {
  readonly organization?: string | undefined
  readonly system?: string | undefined
  readonly standards: readonly string[]
  readonly backupEveryMs?: number | undefined
  /** As the setup of a snapshot test names it. Unset if the project names no location. */
  readonly backupLocation?: string | undefined
  /** The project has procedures of its own, so nobody would follow ours in a disaster. */
  readonly hasOwnRunbook?: boolean | undefined
  readonly proofs: readonly Proof[]
  readonly demands: readonly Demand[]
  /** Scenarios that only a clause of a standard asks for. They are no rows. */
  readonly forStandards: readonly Demand[]
  /** What the project states, and no drill judges: the title, the source and the reason. */
  readonly untested: readonly (readonly string[])[]
}

/** An objective, or one scenario of a requirement. Each is a row of the audit table. */
export type Demand = {
  readonly title: string
  readonly target?: string | undefined
  readonly source?: string | undefined
  readonly every: Project['evidence']['every']
  /** A run of any of these proves the demand. With `general`, they describe today's targets. */
  readonly proofs: readonly Proof[]
  /** The IDs of the objectives whose measurements the row shows. */
  readonly shown: readonly string[]
  /** A requirement needs its whole scenario to pass. An objective has a result of its own. */
  readonly isRequirement: boolean
  /** Set if any run that has recorded the disaster of this limit is judged by it. */
  readonly general?: GeneralLimit
  /** The first page shows the general RTO, RPO, failover and latency. */
  readonly isOnFirstPage?: boolean
}

export type GeneralLimit = {
  readonly key: keyof typeof GENERAL
  readonly limitMs: number
  /** The limit is a stricter one for a single target. */
  readonly isOverride?: true
}

const TOTAL_LOSS = { disaster: 'total-loss', usual: ['full-restore', 'watch:restore'] } as const

/** The three limits that have a disaster, and the runs that usually have this disaster. */
export const GENERAL = {
  rto: { label: 'RTO', title: 'RTO of the cluster', ...TOTAL_LOSS },
  rpo: { label: 'RPO', title: 'RPO', ...TOTAL_LOSS },
  failover: {
    label: 'Failover',
    title: 'Failover',
    disaster: 'leader-loss',
    usual: ['leader-crash', 'watch:failover'],
  },
} as const

export const NO_PROOF =
  'The objective is informational, or its scenario does not apply to the project.'
