import type { Capability } from '../cluster/capabilities.ts'
import type { ScenarioObjective } from '../project/objectives.ts'
import type { Values } from '../runbook/substitutions.ts'
import type { Application } from '../verdict/record/applications.ts'
import type { ClusterOptions } from '../verdict/record/plan.ts'
import type { Drill } from './drill.ts'
import type { Fault } from './faults/fault.ts'
import type { ScenarioLoad } from './load/k6.ts'

/**
 * A fault, the procedure that repairs it, and the objectives of the recovery. Most scenarios have
 * three phases:
 *
 * 1. `before` runs while the cluster is healthy.
 * 2. `fault` is injected.
 * 3. `repair` restores service, or the fault ends by itself after `lastsMs`.
 *
 * `body` replaces the last two where a scenario needs more. Durations are in milliseconds.
 * @example const drill: Scenario = { title: 'Failover', fault: kill('leader'), objectives: [failover()] }
 */
export type Scenario = {
  readonly title: string
  /** The section of your DR plan that asks for this test. Reports quote it. */
  readonly source?: string
  /** Extra search terms for `list` and for name suggestions, such as `split-brain`. */
  readonly keywords?: readonly string[]
  /**
   * The estimated duration, including cluster start-up. `list` shows it, and shards are balanced by
   * it. A recorded duration takes precedence.
   */
  readonly takesMs?: number
  readonly suites?: readonly Suite[]
  readonly before?: Action
  readonly fault?: Fault | readonly Fault[]
  readonly lastsMs?: number
  /**
   * How long the cluster is left to recover by itself before any repair. The wait ends once clients
   * are served again, and otherwise outlasts a failover objective. Defaults to 1 min if neither
   * `lastsMs` nor `repair` is set.
   */
  readonly aloneMs?: number
  readonly repair?: Action
  readonly body?: Action
  /**
   * The scenario is an arbitrary sequence of steps. One fault may end another, and no procedure has
   * to restore service.
   */
  readonly isSequence?: true
  /** Procedures that `body` runs, each with the variables to set in it: `{ backup: {} }`. */
  readonly procedures?: Readonly<Record<string, Values>>
  /**
   * What the scenario's code requires: the capabilities that it uses, and conditions such as `tls`.
   * The scenario is skipped if one is missing. What `fault`, `cluster` and the procedures
   * require is derived, and need not be listed.
   */
  readonly requires?: readonly (Capability | keyof typeof CONDITIONS)[]
  /** Selectors of the faults that `body` injects, to check them before the run. */
  readonly selectors?: readonly string[]
  /** `body` destroys hosts. A user's procedure that never replaces them is refused before the run. */
  readonly destroysHosts?: boolean
  /** Metrics that the faults of `body` change. The project's alert rules must read each of them. */
  readonly metrics?: readonly string[]
  readonly objectives: readonly ScenarioObjective[]
  readonly cluster?: Omit<ClusterOptions, 'target' | 'names' | 'keyShares' | 'secrets'>
  /** Replaces the project's applications. Relative paths start at the working directory. */
  readonly applications?: readonly Application[]
  /** The k6 load for latency objectives. A scenario with a load never runs in parallel. */
  readonly load?: ScenarioLoad
  /**
   * How long all requests must succeed after the repair; default: 3 s. Clients keep running at
   * least until all nodes are back.
   */
  readonly holdMs?: number
  /** Timeout for `before`, `fault` and `repair`; default: 5 min. The longest objective is added. */
  readonly deadlineMs?: number
  /**
   * The release that the nodes start with: `previous` or a version number. Defaults to the current
   * release, or to the previous release if `upgradeTo` is set.
   */
  readonly version?: string
  /** The release to upgrade to: `current` or a version number. `--upgrade-to` overrides it. */
  readonly upgradeTo?: string
}

/** What a scenario can require besides capabilities. */
export const CONDITIONS = {
  vault: 'HashiCorp Vault',
  openbao: 'OpenBao',
  oneNodeOrMore: 'a cluster of any size; otherwise a `body` requires three nodes',
  threeNodesOrMore: 'at least three nodes',
  tls: 'TLS from the clients to the nodes',
  standbyReads:
    'OpenBao without `disable_standby_reads`; clients then also read from each standby directly',
  freezer: 'a container engine that can freeze a server, for `freeze` and `letLead`',
  hangingWrites: 'a container engine that can make writes hang, for `diskHangs`',
  autoRestart: 'a `site.service` that restarts a crashed server',
  startLimit: 'a `site.service` that gives up on a server that keeps crashing',
} as const

export const suites = {
  smoke: 'for each push: the most important failures, in a few minutes',
  nightly: 'one scenario for each kind of failure',
  weekly: 'the other scenarios that fit a runner with 8 GB',
  large: 'scenarios with much data; they need 8 GB of free memory',
} as const

/**
 * The name of a built-in suite. The project file adds or replaces suites.
 * @example const suites: Suite[] = ['smoke', 'nightly']
 */
export type Suite = keyof typeof suites

/** A phase of a scenario. `procedure` and `values` are set if the phase only runs a procedure. */
export type Action = ((drill: Drill) => Promise<unknown>) & {
  readonly procedure?: string
  readonly values?: Values
}

/**
 * Defines a scenario. Export it as the default of a file `NAME.scenario.ts`. Its fields are checked
 * when the file is loaded.
 * @example
 * export default scenario('Both standbys are killed', {
 *   fault: kill('standbys'),
 *   repair: runbook('start-nodes'),
 *   objectives: [rto(), noLostWrites()],
 * })
 */
export const scenario = (title: string, parts: Omit<Scenario, 'title'>): Scenario => ({
  title,
  ...parts,
})

/**
 * Runs a procedure of the project's runbook, or else the built-in one of that name.
 * @param values shell variables that replace those of the procedure
 * @throws {StepFailed} from the action, when a step fails
 * @example runbook('restore-cluster')
 */
export function runbook(procedure: string, values: Values = {}): Action {
  const run = (drill: Drill) => drill.runProcedure(procedure, { values })
  return Object.assign(run, { procedure, values })
}

/**
 * Waits until the alert is delivered, and runs the procedure that it names. The scenario needs
 * `cluster.monitoring`.
 * @example procedureOfAlert('VaultSealedOrDown')
 */
export const procedureOfAlert =
  (alert: string): Action =>
  async (drill) =>
    drill.runProcedure((await drill.alert(alert)).procedure)
