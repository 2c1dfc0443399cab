/** The functions with which a scenario lists its objectives. */
import { z } from 'zod'
import { checkOptions } from '../lib/check-shape.ts'
import { type Duration, parseMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Objective } from '../verdict/record/objectives.ts'
import { type ProjectObjective, type SloKey, TIMED } from './objectives.ts'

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

type Informational = Pick<ObjectiveOptions, 'informational'>

/** An objective factory. Without a limit, it uses that of the project. */
type Timed = {
  (options?: Informational): ProjectObjective
  (limit: Duration, options?: ObjectiveOptions): Objective
}

const Text = z.string().optional()
const INFORMATIONAL = { informational: z.boolean().optional() }

function about(usualId: string, options: ObjectiveOptions) {
  checkOptions(`the objective ${usualId}`, { source: Text, id: Text, ...INFORMATIONAL }, options)
  const { source, informational, id = usualId } = options
  return {
    id,
    ...(source !== undefined && { source }),
    ...(informational && { isInformational: true }),
  }
}

function ofProject(name: ProjectObjective['name'], options: Informational): ProjectObjective {
  const caller = `the objective ${name}, called without a limit as its first argument,`
  checkOptions(caller, INFORMATIONAL, options)
  return { kind: 'project', name, ...(options.informational && { isInformational: true }) }
}

/** Keeps the error of an invalid limit for the plan, so that it stops only its own scenario. */
function readLimits<Limits extends object>(read: () => Limits): Limits {
  try {
    return read()
  } catch (mistake) {
    if (!(mistake instanceof WrongInput)) throw mistake
    return { mistake } as Limits
  }
}

const readWithin = (limit: Duration) => readLimits(() => ({ withinMs: parseMs(limit) }))

/** Builds the factory of an objective without a limit. */
const untimed =
  (kind: 'no-lost-writes' | 'consistency' | 'no-empty-vault' | 'no-alert', id: string) =>
  (options: ObjectiveOptions = {}): Objective => ({ kind, ...about(id, options) })

const timed = (name: keyof typeof TIMED) =>
  ((limit: Duration | Informational = {}, options: ObjectiveOptions = {}) =>
    typeof limit === 'object'
      ? ofProject(name, limit)
      : { ...TIMED[name], ...readWithin(limit), ...about(name, options) }) as Timed

/**
 * Recovery time objective: from the fault until clients are served again. It includes the time
 * assumed for manual steps and for the provisioning of hosts.
 * @example rto() // objectives.rto of the project
 * @example rto('10min', { source: 'DR policy 4.2' })
 */
export const rto = timed('rto')

/**
 * Failover time: from the loss of the leader until another node serves clients, without a person.
 * @example failover() // objectives.failover of the project, or else its RTO
 * @example failover('1s', { informational: true })
 */
export const failover = timed('failover')

/**
 * Recovery point objective: how far back a restore may lose acknowledged writes. The project's
 * `backups.every` is added, because a disaster can come just before the next backup.
 * @example rpo() // objectives.rpo of the project
 * @example rpo('15min')
 */
export const rpo = timed('rpo')

/**
 * Limits the time from an incident's first fault until its repair procedure ends, including manual steps and
 * provisioning. Unlike the RTO, it applies even if clients see no outage.
 * @example repairTime() // the RTO of the project, unless it sets `repair-time` for the scenario
 * @example repairTime('15min')
 */
export const repairTime = timed('repair-time')

/**
 * Limits the time from a DNS change until all clients that obey the TTL have left the old region.
 * @example dnsFailover() // the RTO of the project, unless it sets `dns` for the scenario
 * @example dnsFailover('5min')
 */
export const dnsFailover = timed('dns')

/**
 * How long each application may take to work again after Vault recovers or a procedure ends. Every
 * scenario with applications gets this objective. A scenario that lists this objective needs at
 * least one application.
 * @example applicationRecovery() // objectives.application of the project, or else 2 min
 * @example applicationRecovery('30s')
 */
export const applicationRecovery = timed('application')

type SloLimits = { readonly [Key in SloKey]?: string }

/**
 * The latency and the error rate of the scenario's `load`, with the limits of `objectives.latency`
 * in the project file. [Load tests](../guides/load.md) has an example.
 * @param options any of `p99`, `read`, `write` and `list` replaces all latency limits of the
 * project, and `errors` replaces its error rate. A step takes the rest from the scenario's `slo()`
 * @example slo()
 * @example slo({ p99: '200ms', errors: '1%' })
 */
export function slo(options: SloLimits & Informational = {}): ProjectObjective {
  const Limit = z.string({ error: "must be a text with a unit, such as '50ms' or '1%'" }).optional()
  const fields = { p99: Limit, read: Limit, write: Limit, list: Limit, errors: Limit }
  checkOptions('slo()', { ...fields, ...INFORMATIONAL }, options)
  const { informational = false, ...stated } = options
  const parse = ([name, text]: [string, string]) =>
    [name, name === 'errors' ? parseShare(text) : parseMs(text)] as const
  return {
    ...ofProject('latency', { informational }),
    ...readLimits(() => ({ limits: Object.fromEntries(Object.entries(stated).map(parse)) })),
  }
}

function parseShare(text: string): number {
  if (/^\d{1,2}(\.\d+)? ?%$/.test(text)) return Number.parseFloat(text) / 100
  throw new WrongInput(
    `slo(): "errors" must be a percentage below 100%, such as 0.1%, not "${text}"`,
  )
}

/**
 * A latency percentile of the requests of the scenario's `load`. A failed request counts as too slow.
 * @param percentile above 0, up to 100
 * @param options `operation`: only `read`, `write` or `list`, or the requests with this tag
 * @example latency(95, '50ms', { operation: 'read' }) // p95 of reads within 50 ms
 */
export const latency = (
  percentile: number,
  limit: Duration,
  { operation, ...options }: LatencyOptions = {},
): Objective => ({
  kind: 'latency',
  percentile,
  ...readWithin(limit),
  ...(operation && { operation }),
  ...about(`p${String(percentile).replace('.', '')}${operation ? `-${operation}` : ''}`, options),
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
 * @param options `ignoreBelow`: shorter outages do not count
 * @example noOutage()
 * @example noOutage({ ignoreBelow: '2s' })
 */
export const noOutage = ({
  ignoreBelow,
  ...options
}: ObjectiveOptions & { readonly ignoreBelow?: Duration } = {}): Objective => ({
  kind: 'no-outage',
  ...readLimits(() => ({ ignoreBelowMs: ignoreBelow === undefined ? 0 : parseMs(ignoreBelow) })),
  ...about('no-outage', options),
})

/**
 * Requires that no client reaches an empty Vault between a total data loss and the restore: no
 * request gets 403, 404 or 501 from it, and no write is accepted. A script can run `init` and the
 * restore so quickly that the load balancer never sends a request to the empty node. To test the
 * pace of a person, add `sleep 10` between the two commands.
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
 * @param options `delay`: how long a metric takes to show the fault, as part of the limit
 * @example alertWithin('VaultSealedOrDown', '2min')
 */
export const alertWithin = (
  alert: string,
  limit: Duration,
  { delay, ...options }: ObjectiveOptions & { readonly delay?: Duration } = {},
): Objective => ({
  kind: 'alert',
  alert,
  ...readWithin(limit),
  ...(delay !== undefined && readLimits(() => ({ lateMs: parseMs(delay) }))),
  ...about(`alert-${alert}`, options),
})

/**
 * No alert is delivered. The scenario needs `cluster.monitoring`.
 * @example noAlert()
 */
export const noAlert = untimed('no-alert', 'no-alert')
