/** The functions with which a scenario lists its objectives. Durations are in milliseconds. */
import type { Objective } from '../verdict/record/objectives.ts'
import { type ProjectObjective, TIMED } from './objectives.ts'

/**
 * The options of an objective with an explicit limit.
 * @example const policy: ObjectiveOptions = { source: 'DR policy 4.2' }
 */
export type ObjectiveOptions = {
  /** Where the number comes from, such as `DR policy 4.2`. Reports quote it. */
  readonly source?: string
  /** The objective is measured and reported, but cannot fail a run. */
  readonly informational?: boolean
  /** The objective's name for `--limit`. Required if a scenario has two objectives of one kind. */
  readonly id?: string
}

type LatencyOptions = ObjectiveOptions & { readonly operation?: string }

/** An objective factory. Without arguments, it uses the project's limit. */
type Timed = {
  (): ProjectObjective
  (withinMs: number, options?: ObjectiveOptions): Objective
}

const about = (usualId: string, { source, informational, id = usualId }: ObjectiveOptions) => ({
  id,
  ...(source !== undefined && { source }),
  ...(informational && { isInformational: true }),
})

/** Builds the factory of an objective without a limit. */
const untimed =
  (kind: 'no-lost-writes' | 'consistency' | 'no-empty-vault' | 'no-alert', id: string) =>
  (options: ObjectiveOptions = {}): Objective => ({ kind, ...about(id, options) })

const timed = (name: keyof typeof TIMED) =>
  ((withinMs?: number, options: ObjectiveOptions = {}) =>
    withinMs === undefined
      ? { kind: 'project', name }
      : { ...TIMED[name], withinMs, ...about(name, options) }) as Timed

/**
 * Recovery time objective: from the fault until clients are served again. It includes the time
 * assumed for manual steps and for the provisioning of hosts.
 * @example rto() // objectives.rto of the project
 * @example rto(minutes(10), { source: 'DR policy 4.2' })
 */
export const rto = timed('rto')

/**
 * Failover time: from the loss of the leader until another node serves clients, without a person.
 * @example failover() // objectives.failover of the project, or else its RTO
 * @example failover(seconds(1), { informational: true })
 */
export const failover = timed('failover')

/**
 * Recovery point objective: how far back a restore may lose acknowledged writes. The project's
 * `backups.every` is added, because a disaster can come just before the next backup.
 * @example rpo() // objectives.rpo of the project
 * @example rpo(minutes(15))
 */
export const rpo = timed('rpo')

/**
 * Limits the time from the first fault until the repair procedure ends, including manual steps and
 * provisioning. Unlike the RTO, it applies even if clients see no outage.
 * @example repairTime() // the RTO of the project, unless it sets `repair-time` for the scenario
 * @example repairTime(minutes(15))
 */
export const repairTime = timed('repair-time')

/**
 * Limits the time from a DNS change until all clients that obey the TTL have left the old region.
 * @example dnsFailover() // the RTO of the project, unless it sets `dns` for the scenario
 * @example dnsFailover(minutes(5))
 */
export const dnsFailover = timed('dns')

/**
 * How long after Vault recovers, or a procedure ends, each application may take to work
 * again. Every scenario with applications gets this objective. Listing it requires applications.
 * @example applicationRecovery() // objectives.application of the project, or else 2 min
 * @example applicationRecovery(seconds(30))
 */
export const applicationRecovery = timed('application')

/**
 * The project's SLO (`objectives.latency`): p99 latency and error rate. The scenario needs a `load`.
 * @example slo()
 */
export const slo = ({
  informational,
}: Pick<ObjectiveOptions, 'informational'> = {}): ProjectObjective => ({
  kind: 'project',
  name: 'latency',
  ...(informational && { isInformational: true }),
})

/**
 * A latency percentile of the requests of the scenario's `load`. A failed request counts as too slow.
 * @param percentile above 0, up to 100
 * @param options `operation`: only `read`, `write` or `list`, or the requests with this tag
 * @example latency(99, 50, { operation: 'read' }) // p99 of reads within 50 ms
 */
export const latency = (
  percentile: number,
  withinMs: number,
  { operation, ...options }: LatencyOptions = {},
): Objective => ({
  kind: 'latency',
  percentile,
  withinMs,
  ...(operation && { operation }),
  ...about(`p${String(percentile).replace('.', '')}${operation ? `-${operation}` : ''}`, options),
})

/**
 * The share of the requests of the scenario's `load` that may fail.
 * @param atMost from 0 to 1
 * @example errorRate(0.001) // 0.1 %
 */
export const errorRate = (atMost: number, options: ObjectiveOptions = {}): Objective => ({
  kind: 'errors',
  atMost,
  ...about('errors', options),
})

/**
 * No acknowledged write is missing or damaged after the run.
 * @example noLostWrites()
 */
export const noLostWrites = untimed('no-lost-writes', 'lost-writes')

/**
 * Reads are consistent: all responses agree with a single copy of the data. Every run checks it.
 * Where the standbys of OpenBao serve reads, these reads may be stale, and are counted.
 * @example consistency({ informational: true }) // a stale read does not fail this scenario
 */
export const consistency = untimed('consistency', 'consistency')

/**
 * No client request fails.
 * @param options `ignoreBelowMs`: shorter outages do not count
 * @example noOutage()
 */
export const noOutage = ({
  ignoreBelowMs = 0,
  ...options
}: ObjectiveOptions & { readonly ignoreBelowMs?: number } = {}): Objective => ({
  kind: 'no-outage',
  ignoreBelowMs,
  ...about('no-outage', options),
})

/**
 * Requires that no client reaches an empty Vault between a total data loss and the restore: no
 * request gets 403, 404 or 501 from it, and no write is accepted.
 * @example noEmptyVault()
 */
export const noEmptyVault = untimed('no-empty-vault', 'empty-vault')

/**
 * For a procedure with a planned step-down: no outage is longer than the project's failover
 * objective. Unlike `failover()`, it needs no fault.
 * @example plannedFailover()
 */
export const plannedFailover = (): ProjectObjective => ({
  kind: 'project',
  name: 'failover',
  isPlanned: true,
})

/**
 * For a procedure that restarts each node, such as an upgrade. With standbys, this is
 * `plannedFailover()`. A single node has an outage, which must be shorter than the project's RTO.
 * @example plannedRestart()
 */
export const plannedRestart = (): ProjectObjective => ({
  ...plannedFailover(),
  restartsLeader: true,
})

/**
 * Limits the time from the fault until the alert is delivered. The scenario needs
 * `cluster.monitoring`. The project's `objectives.alert` overrides the limit.
 * @param options `lateMs`: how long a metric takes to show the fault, as part of the limit
 * @example alertWithin('VaultSealedOrDown', minutes(2))
 */
export const alertWithin = (
  alert: string,
  withinMs: number,
  { lateMs, ...options }: ObjectiveOptions & { readonly lateMs?: number } = {},
): Objective => ({
  kind: 'alert',
  alert,
  withinMs,
  ...(lateMs !== undefined && { lateMs }),
  ...about(`alert-${alert}`, options),
})

/**
 * No alert is delivered. The scenario needs `cluster.monitoring`.
 * @example noAlert()
 */
export const noAlert = untimed('no-alert', 'no-alert')
