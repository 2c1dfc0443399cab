import type { Health } from '../../cluster/vault/health.ts'

type OutageObservation = {
  readonly healths: ReadonlyMap<string, Health | undefined>
  /** Pods that Kubernetes cannot schedule. */
  readonly waiting: readonly string[]
  /** The clients' Service, and the pods behind it. */
  readonly service: string
  readonly leadsTo: readonly string[]
  /** The Service includes pods that are not ready. */
  readonly publishesNotReady: boolean
  /** Whether the readiness probe uses HTTP. The default probe runs a command inside the pod. */
  readonly hasHttpProbe: boolean
}

/** Explains why clients cannot reach the leader and what to change, if the cause is a known one. */
export function explainOutage(seen: OutageObservation): string | undefined {
  const { healths, waiting, service, leadsTo, publishesNotReady, hasHttpProbe } = seen
  if (waiting.length > 1) {
    return `Kubernetes cannot schedule ${waiting.join(', ')}. With server.ha.disruptionBudget.enabled=true and maxUnavailable=1, only one pod is evicted at a time`
  }
  if (![...healths.values()].includes('leader')) return 'no node leads'
  // The leader labels its own pod as active. A dead or partitioned one keeps the label.
  const old = leadsTo.filter((node) => healths.get(node) !== 'leader')
  if (old.length === 0) return undefined
  const cause = `the Service ${service} sends many new connections to the old leader ${old.join(', ')}, whose pod keeps its label`
  const settings = [
    ...(publishesNotReady ? ['server.service.publishNotReadyAddresses=false'] : []),
    ...(hasHttpProbe
      ? []
      : [`server.readinessProbe.path=${HEALTH} (the default probe passes in a partitioned pod)`]),
  ]
  if (settings.length > 0) return `${cause}. Set ${settings.join(' and ')}`
  return `${cause} until it is not ready. Lower server.readinessProbe.periodSeconds; after the loss of a host it takes about a minute`
}

const HEALTH = '/v1/sys/health?standbyok=true'
