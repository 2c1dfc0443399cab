import type { Health } from '../../vault/health.ts'

type Seen = {
  readonly healths: ReadonlyMap<string, Health | undefined>
  /** Pods that Kubernetes cannot schedule. */
  readonly waiting: readonly string[]
  /** The clients' Service, and the pods behind it. */
  readonly service: string
  readonly leadsTo: readonly string[]
  /** The values of the chart. */
  readonly values: string
}

/** Why clients do not reach the leader, and what to change. `undefined`: no known cause. */
export function explainOutage(seen: Seen): string | undefined {
  const { healths, waiting, service, leadsTo, values } = seen
  if (waiting.length > 1) {
    return `Kubernetes cannot schedule ${waiting.join(', ')}. With server.ha.disruptionBudget.enabled=true and maxUnavailable=1, only one pod is evicted at a time`
  }
  if (![...healths.values()].includes('leader')) return 'no node leads'
  // The leader labels its own pod as active. A dead or partitioned one keeps the label.
  const old = leadsTo.filter((node) => healths.get(node) !== 'leader')
  if (old.length === 0) return undefined
  const end = /publishNotReadyAddresses: false/.test(values)
    ? 'Kubernetes marks its pod not ready'
    : 'its pod is deleted. With server.service.publishNotReadyAddresses=false, Kubernetes stops that within about a minute'
  return `the Service ${service} sends many new connections to the old leader ${old.join(', ')}, until ${end}`
}
