/** Injects a fault that is a function of the scenario. The probe of its incident is its witness. */

import type { Cluster } from '../../cluster/cluster.ts'
import { collectRequests } from '../../cluster/vault/api.ts'
import { getErrorMessage, getErrorReason } from '../../lib/error-message.ts'
import { seconds } from '../../lib/time.ts'
import type { FunctionActions } from '../faults/function.ts'
import type { Action, Incident } from '../scenario/steps.ts'
import type { Prober } from '../traffic/prober.ts'
import { runCode } from './drill-api.ts'
import type { IncidentProbe } from './incident-probe.ts'
import { ScenarioMistake } from './session.decide.ts'
import type { Session } from './session.ts'

/**
 * Runs `inject` of an incident, and waits until its probe fails. Then it finds out what the function
 * has changed, and which nodes have failed.
 * @param lastCheck runs just before the injection, and throws to prevent it
 * @throws {ScenarioMistake} if the function throws
 */
export async function injectFunction(
  session: Session,
  incident: Incident,
  lastCheck: () => void,
): Promise<void> {
  const { cluster, checks, faults } = session
  const requests = new Set<string>()
  const actions = bindActions(session, incident, requests)
  await faults.inject(incident.injects, { actions, lastCheck })
  // A function names no hosts, but a procedure has to know which nodes have failed.
  const [failed] = await Promise.all([
    listFailedNodes(cluster),
    checks.sideEffects?.attributeToFault(requests, incident.title),
  ])
  // A built-in fault that the function has injected may have hit a node that still responds.
  faults.targets = [...new Set([...faults.targets, ...failed])]
}

/** @param requests gets the name of each request that the function sends */
function bindActions(session: Session, incident: Incident, requests: Set<string>): FunctionActions {
  const { cluster, events, drill } = session
  const { inject = () => {}, undo, lastsMs = 0 } = incident
  const { prober } = session.current.probe as IncidentProbe
  let since = 0
  return {
    async inject() {
      since = events.clock.now()
      for (const node of cluster.nodes) cluster.touched.add(node)
      await collectRequests(requests, () => runCode(drill, inject)).catch((error) => {
        const { because, explanation = [], ...details } = getErrorReason(error)
        const failed = {
          because: `"inject" of "${incident.title}" has failed`,
          explanation: [`its error: ${because}`, ...explanation],
        }
        throw new ScenarioMistake(incident, { ...details, ...failed }, error)
      })
    },
    witness: () => [() => witness(cluster, prober, since)],
    seenWithinMs: () => Math.max(seconds(30), lastsMs),
    ...(undo && { heal: () => runUndo(session, undo) }),
  }
}

/** A failover can be over after one call that has timed out. The lost node then confirms that call. */
async function witness(cluster: Cluster, prober: Prober, since: number): Promise<string> {
  try {
    return prober.witness(since)
  } catch (notYet) {
    const error = prober.findFailure(since)
    if (error === undefined || prober.passingSince === undefined) throw notYet
    const [node] = await listFailedNodes(cluster)
    if (node === undefined) throw notYet
    return `the probe has failed, and ${node} does not serve: ${error}`
  }
}

async function listFailedNodes(cluster: Cluster): Promise<readonly string[]> {
  const healths = await cluster.healths()
  return cluster.nodes.filter((node) => !['leader', 'standby'].includes(healths.get(node) ?? ''))
}

async function runUndo({ drill, faults, current }: Session, undo: Action['run']): Promise<void> {
  // After an abort, the clients of the code no longer send requests. The cluster is not reused.
  if (drill.signal.aborted) return
  await runCode(drill, undo).catch((error) => {
    // The repair may have done the same, and Vault refuses to enable a mount twice.
    if (!faults.state.hadRepair || current.probe?.isFailing) throw error
    drill.note(`"undo" has failed after the repair: ${getErrorMessage(error)}`)
  })
}
