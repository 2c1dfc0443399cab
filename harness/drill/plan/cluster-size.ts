/** How many nodes the user's cluster has, and how many a scenario needs. */

import type { ScenarioObjective } from '../../project/objectives.ts'
import type { Project } from '../../project/project.ts'
import { targetOf } from '../../sandbox/targets.ts'
import type { NodeCount } from '../../verdict/record/plan.ts'
import { needsPeers } from '../faults/fault.ts'
import type { Scenario } from '../scenario.ts'
import { proceduresOf } from './procedures.ts'
import type { UserInputs } from './user-inputs.ts'

/** What the target's files say, or else the project. No more than the target can run. */
export function nodeCountOf({ server }: Project, { ofTarget = {} }: UserInputs): NodeCount {
  const wanted = ofTarget.nodes ?? server.nodes ?? 3
  return Math.min(wanted, targetOf(ofTarget).maxNodes ?? wanted) as NodeCount
}

/** Procedures that need another node, in the built-in runbook or in a user's. */
const WITH_PEERS = ['host-lost', 'recover-quorum', 'replace-node', 'writes-fail']

/** The smallest cluster on which a scenario makes sense. What a `body` does is not known. */
export function minNodesOf(scenario: Scenario): NodeCount {
  const { cluster = {}, minNodes, body, fault = [], objectives } = scenario
  if (cluster.nodes !== undefined) return cluster.nodes
  const needsOthers =
    cluster.secondRegion ||
    objectives.some(isFailover) ||
    [fault].flat().some(needsPeers) ||
    Object.keys(proceduresOf(scenario)).some((name) => WITH_PEERS.includes(name))
  return needsOthers ? 3 : (minNodes ?? (body ? 3 : 1))
}

const isFailover = (objective: ScenarioObjective): boolean =>
  objective.kind === 'project'
    ? objective.name === 'failover' && !objective.isPlanned
    : objective.kind === 'recovery' && objective.isFailover === true
