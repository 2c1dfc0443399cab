import type { Fault } from '../drill/faults/fault.ts'
import { readProcedures } from '../drill/plan/procedures.ts'
import { describeRealCluster } from '../drill/plan/setup.ts'
import { buildSystem, type Overrides, readRaftTiming, type System } from '../drill/plan/system.ts'
import type { Job } from '../drill/run.ts'
import { readFile } from '../lib/read-file.ts'
import { applyClusterEntry } from '../project/clusters.ts'
import type { Project } from '../project/project.ts'
import { readUserConfig } from '../project/user-config.ts'
import { findProcedure } from '../runbook/find-procedure.ts'
import type { Procedure } from '../runbook/procedure.ts'
import { type ClusterOptions, Seal } from '../verdict/record/plan.ts'
import { checkFaults, describeConsent } from './consent.ts'
import type { PreflightResult } from './preflight.ts'
import { planRehearsal, type Rehearsal } from './rehearsal.ts'
import { buildEnvironment, checkNames } from './shell-input.ts'
import { findLiveSkipReason } from './skip-rules.ts'
import { checkDataCanMove } from './ssh/host-state.ts'
import { spawnShell } from './ssh/ssh.ts'
import { SSH } from './ssh/target.ts'
import { listShells, tryShell } from './try-shells.ts'

/** Builds the system from the live cluster as it is. The project's sandbox settings do not apply. */
export function buildLiveSystem(cleared: PreflightResult, overrides: Overrides): System {
  const { name, address, clusterId, consent } = cleared
  // All other kinds of auto-unseal behave like awskms.
  const seal = Seal.catch('awskms').parse(cleared.seal)
  const { config } = cleared.project.server
  const applications = Object.keys(cleared.project.applications)
  const system = buildClusterSystem(name, cleared.project, {
    seal,
    live: { cluster: name, address, clusterId, consent: consent.written },
    ...readRaftTiming(cleared.project, config ? readFile(config, readUserConfig) : undefined),
    caveats: [
      `this is not a sandbox: it is ${name} at ${address}, with the cluster ID ${clusterId}`,
      `the drill ran with ${describeConsent(consent, cleared.entry.consent ?? '')}`,
      "only the secrets of the drill's clients are verified. The disks are not compared, and side effects of procedures are not checked",
      ...(applications.length > 0
        ? [`these run only in the sandbox: ${applications.join(', ')}`]
        : []),
    ],
  })
  return { ...system, overrides, product: cleared.product }
}

/** Builds the system of one of the project's clusters, without contacting it. */
export function buildClusterSystem(
  name: string,
  written: Project,
  options: ClusterOptions,
): System {
  const { seal } = options
  const project = applyClusterEntry(name, written)
  const system = buildSystem({ ...project, server: { ...project.server, seal } }, SSH, options)
  return {
    ...system,
    setup: describeRealCluster(name, written, seal),
    skipRule: findLiveSkipReason,
  }
}

/** What a scenario does on a live cluster, beyond what its plan holds. It may contain secrets. */
export type LiveJob = {
  readonly faults: readonly Fault[]
  readonly rehearsal: Rehearsal | undefined
  /** The procedures after all substitutions. The rehearsal's procedure comes first. */
  readonly procedures: readonly Procedure[]
  readonly environment: NodeJS.ProcessEnv
}

/**
 * The pre-flight of one scenario: the consent allows its faults, its procedures are for this cluster,
 * their shells work, and the disks have room for the repair. It changes nothing.
 * @throws {WrongInput}
 */
export async function checkJob(
  cleared: PreflightResult,
  { scenario, runbook }: Job,
): Promise<LiveJob> {
  const { name, project, consent, seal, step } = cleared
  const { connections } = cleared.infrastructure
  const nodes = Object.keys(cleared.nodes)
  const faults = [scenario.fault ?? []].flat()
  await step('consent', async () => checkFaults(consent, faults, nodes.length))
  const { operator } = SSH
  const userProcedures = Object.keys(runbook.procedures)
  const rehearsal = planRehearsal(faults, { nodes: nodes.length, seal }, userProcedures)
  const procedures = [
    ...(rehearsal?.procedure ? [findProcedure(rehearsal.procedure, { runbook, operator })] : []),
    ...readProcedures(scenario, runbook, operator),
  ]
  const environment = buildEnvironment(cleared.entry, process.env)
  for (const procedure of procedures) checkNames(procedure, environment, name, project)
  const shells = listShells(procedures, nodes).map((shell) =>
    tryShell(shell, async (command) => spawnShell(command, shell, environment, connections)),
  )
  await Promise.all(shells)
  if (faults.some(({ kind }) => kind.name === 'host-destroyed')) {
    await step('ssh', () => checkDataCanMove(connections))
  }
  return { faults, rehearsal, procedures, environment }
}
