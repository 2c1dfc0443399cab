/** Decides what the headline of the live report says about the cluster. */

import { type Diagnosis, diagnose } from '../../cluster/diagnosis.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Downtime } from '../../verdict/record/verdict.ts'
import type { Progress } from './growing-record.ts'

/** Returns the diagnosis of `status`, or an outage that `status` cannot see. Unset if all is well. */
export function findProblem({
  nodes,
  events,
  timeline: { outages, deletions = [], probes = [] },
}: Pick<Progress, 'nodes' | 'events' | 'timeline'>): Diagnosis | undefined {
  const isOpen = ({ isOpen }: Downtime) => isOpen
  const broken = (text: string) => ({ level: 'broken', text }) as const
  const failing = outages.filter(isOpen)
  // The watch of a real cluster may know only its load balancer.
  if (nodes.size === 0) return failing.length > 0 ? broken('clients are not served') : undefined
  const { voters, clusters } = ofType(events, 'sandbox-state').at(-1) ?? {}
  const diagnosis = diagnose({
    nodes: [...nodes].sort().map(([name, health]) => ({ name, health })),
    // The write of `status` opens a new connection, as the lane `fresh` does.
    canWrite: failing.every(({ lane }) => lane === 'read'),
    voters,
    clusters,
  })
  if (diagnosis.level === 'broken') return diagnosis
  if (failing.length > 0) return broken('reads fail')
  const deletion = deletions.find(isOpen)
  if (deletion) return broken(`the secrets below ${deletion.path} are gone`)
  if (probes.some(({ downtimes }) => downtimes.some(isOpen))) return broken('the probe fails')
  return diagnosis.level === 'degraded' ? diagnosis : undefined
}
