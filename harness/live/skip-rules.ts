import type { Target } from '../cluster/target.ts'
import { FAULTS } from '../drill/faults/catalogue.ts'
import { collectProcedures, listBuiltInProcedures } from '../drill/plan/procedures.ts'
import type { SkipReason, System } from '../drill/plan/system.ts'
import { isProcedureCall, type Scenario } from '../drill/scenario.ts'
import type { Project } from '../project/project.ts'

/**
 * Procedures that form a new cluster. If the dead man's switch then restarts a node with its old
 * data, there are two clusters.
 */
const FORM_A_CLUSTER = ['monthly-drill', 'recover-quorum', 'restore-cluster']

/**
 * Returns why a scenario may not run on a live cluster. The plan must show everything that the
 * scenario does, and each host must be able to undo its faults at any time.
 */
export function findLiveSkipReason(scenario: Scenario, system: System): SkipReason | undefined {
  const { target, project, runbook } = system
  const why = whyNoPlan(scenario, target, project) ?? whyNoUndo(scenario, project)
  if (why !== undefined) return { why, hint: 'Run it in the sandbox' }
  const [builtIn] = listBuiltInProcedures(scenario, runbook)
  if (builtIn === undefined) return undefined
  return {
    why: `runs the procedure ${builtIn}, and on your own cluster only your procedures run`,
    hint: `Add "${builtIn}: FILE.md" to runbook.procedures in ${project.file}`,
  }
}

function whyNoPlan(scenario: Scenario, { onlyFaults = {}, title }: Target, { server }: Project) {
  const { before, repair, body, fault = [], cluster = {}, load, applications } = scenario
  if (body || [before, repair].some((action) => action && !isProcedureCall(action))) {
    return 'has code, whose actions cannot be listed in the plan that you confirm'
  }
  const kinds = [fault].flat().map(({ kind }) => kind)
  const other = kinds.find(
    (kind) => !FAULTS.includes(kind) || !Object.hasOwn(onlyFaults, kind.name),
  )
  if (other !== undefined || kinds.length === 0) {
    const offered = Object.keys(onlyFaults).join(', ')
    return `injects ${other ? `"${other.name}"` : 'no fault'}, and ${title} offer only ${offered}`
  }
  const { nodes = server.nodes, seal: _, ...options } = cluster
  const isOther = nodes !== server.nodes || Object.keys(options).length > 0
  const needsMore = isOther || load || applications || scenario.version || scenario.upgradeTo
  return needsMore ? 'needs a cluster or clients of its own' : undefined
}

function whyNoUndo(scenario: Scenario, { server }: Project) {
  const faults = [scenario.fault ?? []].flat()
  const procedures = Object.keys(collectProcedures(scenario))
  const isAllLost = faults.every(({ kind, selector }) => !kind.heal && selector === 'all')
  const forming = procedures.find((name) => FORM_A_CLUSTER.includes(name))
  if (forming !== undefined && !(isAllLost && scenario.repair?.procedure === forming)) {
    return `runs ${forming} while nodes have their old data, so a stopped drill could leave two clusters`
  }
  const lasting = faults.find(({ kind }) =>
    kind.heal ? server.seal === 'shamir' && kind.endsWithRestart : kind.isRepairable,
  )
  if (lasting === undefined || scenario.repair !== undefined) return undefined
  return `has no repair, and the drill cannot bring a node back after "${lasting.kind.name}"`
}
