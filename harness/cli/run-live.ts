import { platform } from 'node:os'
import { createInterface } from 'node:readline/promises'
import chalk from 'chalk'
import type { Command } from 'commander'
import { planScenarios } from '../drill/plan/resolve-plan.ts'
import { describeRunHost, type Job } from '../drill/run.ts'
import { RunFolder } from '../drill/run-folder.ts'
import { hashInput } from '../lib/code-version.ts'
import { align } from '../lib/columns.ts'
import { formatMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { computeCode, isConfirmed } from '../live/confirmation.ts'
import { describeConsent } from '../live/consent.ts'
import { LIVE_DRILL } from '../live/kinds.ts'
import { buildLiveSystem, checkJob, type LiveJob } from '../live/plan.ts'
import { type PreflightResult, preflight } from '../live/preflight.ts'
import { repeatPreflight, runLiveJobs } from '../live/run.ts'
import { findScripts } from '../live/shell-input.ts'
import { SSH } from '../live/ssh/target.ts'
import type { Project } from '../project/project.ts'
import type { RunFile } from '../verdict/record/run-file.ts'
import { askWho, checkTerminal } from './attend.ts'
import { chooseScenarios, skipUnavailable } from './choose-scenarios.ts'
import { buildJobs, buildRunHeader, nameRunFolder } from './prepare-run.ts'
import { print } from './print.ts'
import { describeJob, describeProcedure } from './print-plan.ts'
import { RunScreen } from './print-run.ts'
import { listNotApplicable } from './print-verdict.ts'
import { findGivenOption, type Options } from './run-options.ts'

/**
 * Options that a live drill refuses. They either configure a sandbox cluster, or would repeat a
 * fault without the user's confirmation.
 */
const ONLY_IN_SANDBOX = [
  'vaultVersion',
  'upgradeTo',
  'parallel',
  'repeat',
  'shard',
  'data',
  'bandwidth',
  'keep',
]

/**
 * Implements `run --on CLUSTER`: checks the cluster and prints the plan, or runs it if `--yes`
 * matches.
 * @returns `undefined` for a dry run
 * @throws {WrongInput} before any change, unless an earlier scenario has run
 */
export async function runLive(
  project: Project,
  names: readonly string[],
  options: Options & { readonly on: string },
  command: Command,
  signal: AbortSignal,
): Promise<{ readonly path: string; readonly file: RunFile } | undefined> {
  checkOptions(names, options, command)
  let cleared = await preflight(options.on, project)
  const { header, jobs, live, selection, runbook } = await plan(cleared, names, options)
  const unseeded = jobs.map((job) => ({ ...job.plan, seed: '', run: undefined }))
  const code = computeCode([unseeded, live, header.inputs])
  if (!isConfirmed(options, code)) {
    print(...listNotApplicable(selection.notApplicable), ...describePlan(cleared, jobs, live), '')
    const next = `Nothing was changed. To run this plan, add --yes ${code}`
    if (options.dryRun) return void print(next)
    const other = `${options.yes} is the code of another plan: a file, the consent or an environment variable differs`
    throw new WrongInput(options.yes ? `${other}. ${next}` : next)
  }
  if (await confirmDataLoss(cleared.name, jobs, signal)) cleared = await repeatPreflight(cleared)
  const plans = jobs.map((job) => job.plan)
  const name = header.suite ?? nameRunFolder(plans)
  const folder = RunFolder.create(LIVE_DRILL, options.out, name, header, plans)
  const begun = buildJobs(folder.plans, selection.chosen, runbook)
  const screen = new RunScreen(LIVE_DRILL, begun, process.stdout.isTTY && !options.attended)
  const file = await runLiveJobs({
    ...{ cleared, folder, host: header.host, jobs: begun, signal },
    ...(options.attended && { askWho }),
    onEvent: screen.event,
    onVerdict: screen.verdict,
  }).finally(() => screen.close())
  return { path: folder.path, file }
}

function checkOptions(names: readonly string[], options: Options, command: Command): void {
  const other = findGivenOption(command, (key) => ONLY_IN_SANDBOX.includes(key))
  if (other !== undefined) throw new WrongInput(`${other} works only in the sandbox`)
  if (names.length === 0 && options.suite === undefined) {
    throw new WrongInput(`name the scenarios for ${options.on}, such as leader-crash`)
  }
  if (options.attended) checkTerminal()
}

async function plan(cleared: PreflightResult, names: readonly string[], options: Options) {
  const { name, product } = cleared
  if (![product, 'auto'].includes(options.product ?? 'auto')) {
    throw new WrongInput(`${name} runs ${product}; leave out --product`)
  }
  const system = buildLiveSystem(cleared, options)
  const { runbook } = system
  const servers = [{ product, version: cleared.version.replace(/\+.*/, '') }]
  const asked = await chooseScenarios(system, names, options)
  const selection = skipUnavailable(system, asked, { servers })
  const whole = buildRunHeader(system, selection, servers, options)
  const plans = planScenarios(selection.chosen, system, servers, whole.seed)
  const jobs = buildJobs(plans, selection.chosen, runbook)
  const live: LiveJob[] = []
  for (const job of jobs) live.push(await checkJob(cleared, job))
  const scripts = live.flatMap(({ procedures, environment }) =>
    procedures.flatMap((procedure) => findScripts(procedure, environment)),
  )
  const files = [scripts, cleared.entry.ssh?.config ?? []].flat()
  const hashes = Object.fromEntries(files.map((file) => [file, hashInput(file) ?? '']))
  const header = {
    ...whole,
    inputs: { ...whole.inputs, ...hashes },
    settings: { ...whole.settings, cluster: name },
    host: describeRunHost({ os: platform(), title: 'no containers' }),
  }
  return { header, jobs, live, selection, runbook }
}

function describePlan(cleared: PreflightResult, jobs: readonly Job[], live: readonly LiveJob[]) {
  const { name, address, clusterId, consent, backups, entry } = cleared
  const stops = [
    `an outage of ${formatMs(consent.longest_outage)}`,
    `${formatMs(consent.longest_drill)} for a scenario`,
    'a second node that fails',
    'a change of the consent',
    'a refused token',
    ...(entry['stop-command'] ? ['a failure of stop-command'] : []),
  ]
  const { write, read, fresh, register, burst } = (jobs[0] as Job).plan.clients
  const rows = [
    ['Cluster', `${name}: ${address}, cluster ID ${clusterId}, seal ${cleared.seal}`],
    ['Nodes', Object.keys(entry.nodes).join(', ')],
    ['Consent', `${describeConsent(consent, entry.consent ?? '')}, until ${consent.until}`],
    ['Backup', backups.newest],
    [
      'Clients',
      `${write + read + fresh + register} requests a second, and ${burst} writes a second around a fault. They write below ${entry.path}/, and remove that folder afterwards`,
    ],
    ['Stops at', stops.join(', ')],
    [
      '',
      'Once a repair has begun, these conditions only prevent further faults. Ctrl-C ends a repair too',
    ],
  ]
  const warnings = [
    'Procedures are not confined. They run on this host with your rights, and the consent does not limit them. Read each command above.',
    ...(SSH.warnings ?? []),
  ]
  return [
    ...align(rows),
    ...jobs.flatMap((job, i) => [
      '',
      ...describeJob(job, SSH, { Rehearsal: describeRehearsal(live[i] as LiveJob) }),
    ]),
    '',
    ...warnings.map((text) => chalk.yellow(text)),
  ]
}

function describeRehearsal({ rehearsal, procedures: [first] }: LiveJob): readonly string[] {
  if (rehearsal === undefined) return []
  const line = 'restarts one standby first. If that node does not come back, no fault is injected'
  if (!rehearsal.procedure || !first) return [line]
  return [`${line}. This procedure starts and unseals it:`, ...describeProcedure(first, true)]
}

/** In a terminal, asks once more before nodes lose their data. Returns whether it has asked. */
async function confirmDataLoss(name: string, jobs: readonly Job[], signal: AbortSignal) {
  const kinds = jobs.flatMap(({ scenario }) => scenario.fault ?? []).map(({ kind }) => kind)
  if (!process.stdin.isTTY || !kinds.some(({ isRepairable, heal }) => isRepairable && !heal))
    return false
  using terminal = createInterface({ input: process.stdin, output: process.stdout })
  const question = `Nodes will lose their data, and only your procedure repairs that. Type "${name}" to go on: `
  if ((await terminal.question(question, { signal })).trim() === name) return true
  throw new WrongInput('Nothing was changed.')
}
