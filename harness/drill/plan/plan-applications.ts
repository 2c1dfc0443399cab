import { dirname, relative } from 'node:path'
import { CLIENT_VARIABLES } from '../../cluster/client-environment.ts'
import { SERVER_IMAGE } from '../../cluster/pod.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { scanUserFile } from '../../lib/read-file.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { listProjectApplications } from '../../project/applications.ts'
import { isNamed } from '../../project/objectives.ts'
import type { Project } from '../../project/project.ts'
import { findDamage, findDamagedScripts, refuseDamage } from '../../runbook/scripts.ts'
import type { Engine } from '../../sandbox/engine/engine.ts'
import { type PullOptions, provideImage } from '../../sandbox/images/pull.ts'
import type { Application } from '../../verdict/record/applications.ts'
import { readCompose } from '../applications/compose.ts'
import { listFilesBeside } from '../applications/files.ts'
import type { Plan } from '../record/plan.ts'
import { listObjectives, type Scenario } from '../scenario/scenario.ts'

/** Returns the scenario's own applications, or else the project applications that run in it. */
export function chooseApplications(
  name: string,
  scenario: Scenario,
  project: Project,
): Pick<Plan, 'applications' | 'applicationsLeftOut'> {
  const { steps, load, cluster } = scenario
  // Applications would disturb a k6 measurement.
  const isUsual = steps.length > 0 && !load
  const wanted =
    scenario.applications?.map(withRelativePaths) ??
    listProjectApplications(project)
      .filter(({ scenarios }) => scenarios?.some((each) => isNamed(name, each)) ?? isUsual)
      .map(({ application }) => application)
  const applications = wanted.filter((each) => 'compose' in each || !cluster?.secondRegion)
  const why =
    'it runs directly on this host, so it cannot follow the DNS failover in the sandbox. To include it, define it with "compose"'
  const leftOut = wanted.flatMap((each) =>
    applications.includes(each) ? [] : { name: each.name, why },
  )
  return {
    ...(applications.length > 0 && { applications }),
    ...(leftOut.length > 0 && { applicationsLeftOut: leftOut }),
  }
}

/** Whether a scenario lists an objective for applications. */
export const judgesApplications = (scenario: Scenario): boolean =>
  listObjectives(scenario).some(
    (each) => (each.kind === 'project' ? each.name : each.kind) === 'application',
  )

/** Makes paths relative, so that a record reveals no path of this host. */
function withRelativePaths(application: Application): Application {
  const entries = Object.entries(application).map(([key, value]) => {
    const isPath = ['compose', 'setup', 'deploy', 'folder'].includes(key) && value !== undefined
    return [key, isPath ? relative('.', String(value)) || '.' : value]
  })
  return Object.fromEntries(entries)
}

/** Placeholders for the variables that have a value only once the cluster runs. */
const VARIABLES = Object.fromEntries(
  [...CLIENT_VARIABLES, 'DRILL_CLOCK'].map((name) => [name, 'unknown']),
)

const readComposeFiles = (applications: readonly Application[]) =>
  applications.flatMap((each) => ('compose' in each ? readCompose(each, VARIABLES) : []))

const listApplicationScripts = ({ setup, deploy }: Application): readonly string[] =>
  [setup, deploy].filter((path) => path !== undefined)

/**
 * Validates the files of applications, and returns the Compose settings that the drill omits.
 * @throws {WrongInput} with file and line
 */
export function checkApplications(applications: readonly Application[] = []) {
  for (const script of applications.flatMap(listApplicationScripts)) {
    listFilesBeside(script)
    refuseDamage([
      findDamage(script),
      ...findDamagedScripts([scanUserFile(script)], dirname(script)),
    ])
  }
  return readComposeFiles(applications).flatMap(({ leftOut }) => leftOut)
}

/** Lists the Compose files and scripts of the project's applications. */
export const listApplicationFiles = (project: Project): readonly string[] =>
  listProjectApplications(project).flatMap(({ application }) => [
    ...('compose' in application ? [application.compose] : []),
    ...listApplicationScripts(application),
  ])

/** Pulls the images of applications that this host lacks. @throws {WrongInput} with file and line */
export async function getApplicationImages(
  engine: Engine,
  plans: readonly Plan[],
  options: PullOptions,
): Promise<void> {
  const files = readComposeFiles(plans.flatMap(({ applications = [] }) => applications))
  const services = files.flatMap((file) => file.services)
  for (const [image, place] of new Map(services.map((each) => [each.image, each.place]))) {
    if (image === SERVER_IMAGE) continue
    await provideImage(engine, image, options).catch((error) => {
      options.signal?.throwIfAborted()
      throw new WrongInput(
        `${place}: this host has no image ${image}, and could not pull it. Build or load the image. The pull failed with: ${getErrorMessage(error)}`,
      )
    })
  }
}
