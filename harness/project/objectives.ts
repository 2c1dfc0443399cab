/** The objectives as a scenario lists them, before they have their limits. */

import type { WrongInput } from '../lib/wrong-input.ts'
import { isOfLoad, type Objective } from '../verdict/record/objectives.ts'

/** An objective of a scenario whose limit is in the project file. */
export type ProjectObjective = Pick<Objective, 'step' | 'periods'> & {
  readonly kind: 'project'
  readonly name: keyof typeof TIMED | 'latency'
  readonly isInformational?: true
  /** The limits of an SLO that replace those of the project. */
  readonly limits?: { readonly [Key in SloKey]?: number }
  /** The failover is planned, so the limit applies to the longest outage. */
  readonly isPlanned?: true
  /** The procedure restarts the leader. A single node cannot fail over, so its limit is the RTO. */
  readonly restartsLeader?: true
}

/**
 * An entry of a scenario's `objectives`.
 * @example const common: readonly ScenarioObjective[] = [rto(), noLostWrites()]
 */
export type ScenarioObjective = Objective | ProjectObjective

/** Returns why the limit of an objective could not be read. Such an objective has no limit. */
export const findMistake = (objective: ScenarioObjective): WrongInput | undefined =>
  (objective as { readonly mistake?: WrongInput }).mistake

/** Whether an objective judges the requests of k6. */
export const isSlo = (objective: ScenarioObjective): boolean =>
  objective.kind === 'project' ? objective.name === 'latency' : isOfLoad(objective)

/** How each time limit of the project file is judged. The key is the objective's ID. */
export const TIMED = {
  rto: { kind: 'recovery', includesManualSteps: true },
  'automated-rto': { kind: 'recovery', includesManualSteps: false },
  'rto-after-alert': { kind: 'recovery', includesManualSteps: false, from: 'alert' },
  failover: { kind: 'recovery', includesManualSteps: false, isFailover: true },
  'repair-time': { kind: 'repair' },
  dns: { kind: 'dns' },
  application: { kind: 'application' },
  rpo: { kind: 'rpo' },
} as const satisfies Record<string, Partial<Objective>>

/** How each limit of an SLO is judged. The key is the objective's ID. */
export const SLO = {
  p99: { kind: 'latency', percentile: 99 },
  errors: { kind: 'errors' },
  'p99-read': { kind: 'latency', percentile: 99, operation: 'read' },
  'p99-write': { kind: 'latency', percentile: 99, operation: 'write' },
  'p99-list': { kind: 'latency', percentile: 99, operation: 'list' },
} as const satisfies Record<string, Partial<Objective>>

export type SloKey = 'p99' | 'errors' | 'read' | 'write' | 'list'

/** Returns the key of `slo()` and of `objectives.latency` that states a limit: `read` for `p99-read`. */
export const getSloKey = (id: keyof typeof SLO): SloKey => id.replace('p99-', '') as SloKey

/** Whether `name` selects the scenario. `region` also selects `region:failover`. */
export const isNamed = (scenario: string, name: string): boolean =>
  scenario === name || scenario.startsWith(`${name}:`)
