import type { ProcedureStep } from '../procedure.ts'
import { mayEndWithFewer } from '../procedure-table.ts'
import { hasLogins } from '../programs.ts'
import { ACTIONS } from './actions.ts'
import {
  buildProcedureKeys,
  type ImportContext,
  type ImportFinding,
  offerChoices,
} from './findings.ts'

/** Asks whether a procedure that removes peers, and adds none, is meant to end with fewer servers. */
export function askForEnding(
  steps: readonly ProcedureStep[],
  context: ImportContext,
): readonly ImportFinding[] {
  const { name, source, runbook, operator } = context
  if (!mayEndWithFewer(name) || source.endsWith) return []
  // Kubernetes and an Auto Scaling group bring back lost servers, which may join by themselves.
  if (runbook.replacesHosts === true || !hasLogins(operator)) return []
  const has = (pattern: RegExp) => (step: ProcedureStep) => pattern.test(step.blocks.join('\n'))
  const removal = steps.find(has(/peers\.json|remove-peer/))
  const adds = [ACTIONS.join.command, /\bdrill-action join\b|\b(terraform|tofu) /]
  if (removal === undefined || adds.some((pattern) => steps.some(has(pattern)))) return []
  const says = `no step brings back the lost servers. Is the procedure meant to end with fewer than ${runbook.names.hosts.length}? If so, the drill checks the remaining cluster, and adds the others itself`
  const keys = buildProcedureKeys(context, 'ends-with')
  return [offerChoices(removal.line, says, keys, ['fewer-servers', 'all-servers'])]
}
