import { hash } from 'node:crypto'
import { readFile } from '../lib/read-file.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { projectOn } from '../project/clusters.ts'
import type { Project } from '../project/project.ts'
import { Seal } from '../record/plan.ts'
import type { RunHeader } from '../record/run-header.ts'
import { readProcedures } from '../run/procedures.ts'
import type { Job } from '../run/run.ts'
import type { UserInputs } from '../run/user-inputs.ts'
import type { Procedure } from '../runbook/procedure.ts'
import { runbookOf } from '../runbook/user-runbook.ts'
import { multiplierOf, readUserConfig } from '../vault/user-config.ts'
import { checkFaults } from './consent.ts'
import type { Cleared } from './preflight.ts'

/** Vault's default. */
const RAFT_MULTIPLIER = 5

/** What scenarios are planned against: the cluster as it is, whatever the project says of a sandbox. */
export function subjectOf(cleared: Cleared): { project: Project; inputs: UserInputs } {
  const { name, address, clusterId, consent, infrastructure } = cleared
  const project = projectOn(name, cleared.project)
  // All other kinds of auto-unseal behave as this one.
  const seal = Seal.catch('awskms').parse(cleared.seal)
  const { config } = cleared.project.server
  const applications = Object.keys(cleared.project.applications)
  const ofTarget = {
    target: infrastructure.target.name,
    guest: { cluster: name, address, clusterId, consent: consent.written },
    raftMultiplier: config ? multiplierOf(readFile(config, readUserConfig)) : RAFT_MULTIPLIER,
    caveats: [
      `this is no sandbox: it is ${name} at ${address}, with the cluster ID ${clusterId} and the consent of ${consent.by}`,
      "only the secrets of the drill's clients are verified. The disks are not compared, and side effects of procedures are not checked",
      ...(applications.length > 0
        ? [`these run only in the sandbox: ${applications.join(', ')}`]
        : []),
    ],
  }
  return { project: { ...project, server: { ...project.server, seal } }, inputs: { ofTarget } }
}

const proceduresIn = ({ name, project, infrastructure }: Cleared, { scenario }: Job) =>
  readProcedures(scenario, runbookOf(projectOn(name, project)), infrastructure.target.operator)

/** @throws {WrongInput} unless the consent allows a scenario, and its procedures are for this cluster */
export async function checkJob(cleared: Cleared, job: Job): Promise<void> {
  const { consent, nodes, step } = cleared
  const faults = [job.scenario.fault ?? []].flat()
  await step('consent', async () => checkFaults(consent, faults, Object.keys(nodes).length))
  for (const procedure of proceduresIn(cleared, job)) checkNames(procedure, cleared)
}

/** A runbook is written for production. This finds its most obvious names, and is no confinement. */
function checkNames(
  { name, before, steps }: Procedure,
  { name: cluster, entry, project }: Cleared,
) {
  const hostsOf = ({ address, nodes, ssh }: typeof entry) => [
    ...[address, ...Object.values(nodes)].map((url) => new URL(url).hostname),
    ...Object.keys(nodes),
    ...Object.values(ssh?.hosts ?? {}).map((destination) => destination.replace(/.*@/, '')),
  ]
  const { hosts = [], address } = project.site
  const others = [
    ...hosts,
    ...(address ? [new URL(address).hostname] : []),
    ...Object.values(project.clusters).flatMap(hostsOf),
  ].filter((host) => !hostsOf(entry).includes(host))
  const text = [...before, ...steps.flatMap(({ blocks, host = '' }) => [...blocks, host])].join(
    '\n',
  )
  const words = new Set(text.match(/[\w.-]+/g))
  const [found] = [...others, 'drill-secret', 'drill-app'].filter((word) => words.has(word))
  if (found === undefined) return
  throw new WrongInput(
    `${name} names ${found}, which is not part of ${cluster}. Replace it in clusters.${cluster}.runbook.substitutions of ${project.file}`,
  )
}

/** The code that confirms a plan. It changes with the cluster, the consent, a file, or a limit. */
export function codeOf(jobs: readonly Job[], inputs: RunHeader['inputs']): string {
  const plans = jobs.map(({ plan }) => ({ ...plan, seed: '', run: undefined }))
  return hash('sha256', JSON.stringify([plans, inputs])).slice(0, 8)
}
