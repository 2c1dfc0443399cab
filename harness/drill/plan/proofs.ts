import { prefer } from '../../lib/prefer.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { findRate } from '../../project/limits.ts'
import type { Project } from '../../project/project.ts'
import type { Proof } from '../../report/run-kind.ts'
import { resolveAmounts } from '../../sandbox/synthetic/count.ts'
import { TARGETS } from '../../sandbox/targets.ts'
import { readCatalogue } from './catalogue.ts'
import { findUnmetNeed } from './needs.ts'
import { planObjectives } from './plan-objectives.ts'
import { planCluster, planSetup } from './resolve-plan.ts'
import { findSkipReason } from './skip-reasons.ts'
import { resolveSystem, type System } from './system.ts'

/**
 * Lists each scenario of a project, in the sandboxes that are closest to the user's system.
 * @throws {WrongInput} if a scenario or a file that describes the servers cannot be read
 */
export async function listDrillProofs(project: Project): Promise<readonly Proof[]> {
  const { scenarios, userScenarios, broken } = await readCatalogue([], project)
  if (broken.length > 0) {
    throw new WrongInput(broken.map(({ file, why }) => `${file}: ${why}`).join('\n'))
  }
  const amounts = resolveAmounts(project)
  const sandboxes = TARGETS.map(({ name }) => resolveSystem(project, { on: name }, amounts))
  const isConfigured = ({ files }: System) => (files.config ?? files.values) !== undefined
  const { nodes } = (sandboxes.find(isConfigured) ?? (sandboxes[0] as System)).cluster
  const { product, version } = project.server
  return [...scenarios].flatMap(([name, scenario]) => {
    const plan = (system: System): Proof => {
      const options = planCluster(name, scenario, system)
      const size = { synthetic: options.synthetic, bandwidth: options.bandwidth }
      return {
        name,
        isUserScenario: userScenarios.includes(name),
        objectives: planObjectives(name, scenario, system),
        setup: planSetup(name, scenario, system, options),
        product,
        version,
        size,
        rate: findRate(name, system.project),
        provisioningMs: project.site['provisioning-time'],
        notApplicable: findSkipReason(name, scenario, system)?.why,
      }
    }
    // A sandbox without the user's configuration or size counts only if no other can run the scenario.
    const able = prefer(sandboxes, (each) => !findUnmetNeed(each.target, scenario, each.runbook))
    const best = prefer(prefer(able, isConfigured), ({ cluster }) => cluster.nodes === nodes)
    return best.map(plan)
  })
}
