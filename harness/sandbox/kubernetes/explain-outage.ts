import type { Health } from '../../cluster/vault/health.ts'
import { quoteWeaknesses } from '../../cluster/vault/weaknesses.ts'
import type { NodeCount } from '../../spec/cluster-options.ts'

type OutageObservation = {
  readonly healths: ReadonlyMap<string, Health | undefined>
  /** Pods that Kubernetes cannot schedule. */
  readonly waiting: readonly string[]
  /** The clients' Service, and the pods behind it. */
  readonly service: string
  readonly leadsTo: readonly string[]
  readonly values: string | undefined
}

/** Explains why clients cannot reach the leader and what to change, if the cause is a known one. */
export function explainOutage(seen: OutageObservation): string | undefined {
  const { healths, waiting, service, leadsTo } = seen
  if (waiting.length > 1) {
    return `Kubernetes cannot schedule ${waiting.join(', ')}${quoteWeaknesses('drain:your-values', { ...seen, nodes: healths.size as NodeCount })}`
  }
  if (![...healths.values()].includes('leader')) return 'no node leads'
  // The leader labels its own pod as active. A dead or partitioned one keeps the label.
  const old = leadsTo.filter((node) => healths.get(node) !== 'leader')
  if (old.length === 0) return undefined
  const cause = `the Service ${service} sends many new connections to the old leader ${old.join(', ')}, whose pod keeps its label`
  const settings = quoteWeaknesses('network:leader-isolated', seen)
  if (settings !== '') return cause + settings
  return `${cause} until it is not ready. Lower server.readinessProbe.periodSeconds; after the loss of a host it takes about a minute`
}
