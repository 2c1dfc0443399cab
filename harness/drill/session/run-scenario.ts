import { CLIENT_PATH, type Cluster } from '../../cluster/cluster.ts'
import { isLedByFirstNode } from '../../cluster/hand-over.ts'
import { checkNamespace } from '../../cluster/namespace.ts'
import { recordReplicas } from '../../cluster/replicas.ts'
import { inServingRegion } from '../../cluster/serving-region.ts'
import { settleAll } from '../../lib/all-or-none.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { formatMs, hours, seconds } from '../../lib/time.ts'
import { announceLongWaits, TimedOut } from '../../lib/until.ts'
import type { ProcedureOptions } from '../../runbook/operator.ts'
import { StepFailed } from '../../runbook/step-failed.ts'
import type { UserRunbook } from '../../runbook/user-runbook.ts'
import {
  type RecordOptions,
  recordTasks,
  type Task,
  type TaskList,
  type TaskRun,
} from '../../runner/runner.ts'
import { checkSyntheticData } from '../../sandbox/synthetic/fill.ts'
import { saveLog } from '../../verdict/record/allow-list.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { EventOf, Program } from '../../verdict/record/record.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import { Applications } from '../applications/applications.ts'
import { checkRestartAfterRestore } from '../checks/restart-after-restore.ts'
import { recordUnseenRestores } from '../checks/unseen-restores.ts'
import { DRILL } from '../kind.ts'
import { startLoad } from '../load/load.ts'
import { dropEarlierLines } from '../logs/earlier-logs.ts'
import { findLostLeases } from '../logs/lost-leases.ts'
import { findServerErrors } from '../logs/server-errors.ts'
import { watchUnresponsive } from '../logs/unresponsive.ts'
import type { Plan } from '../record/plan.ts'
import { EscapeWatch } from '../scenario/escaped-errors.ts'
import type { Scenario } from '../scenario/scenario.ts'
import { Redactor } from '../secrets/redactor.ts'
import type { ClientsSetup } from '../traffic/clients.ts'
import type { HostRecording, HostSampler } from '../traffic/host-sampler.ts'
import { chooseVia } from '../traffic/read-back.decide.ts'
import { readBack } from '../traffic/read-back.ts'
import { type Clients, startClients } from '../traffic/start-clients.ts'
import { receiveAlerts } from './alerts.ts'
import { describeDrillError } from './describe-error.ts'
import { stopProbe, waitUntilRecovered } from './incident.ts'
import { useRates } from './periods.ts'
import { runSteps } from './run-steps.ts'
import { openSession, type Session } from './session.ts'
import { isLeftBroken, needsScenario } from './stopped-procedure.ts'

/** The cluster that a scenario has taken from the pool. */
export type Taken = { readonly cluster: Cluster } & Pick<EventOf<'cluster'>, 'bootMs' | 'usedBy'>

export type DrillSetup = Omit<RecordOptions, 'kind' | 'plan'> & {
  readonly scenario: Scenario
  readonly plan: Plan
  readonly runbook: UserRunbook
  /** Resolves when the cluster has started. */
  readonly started: Promise<Taken>
  readonly programs: readonly Program[]
  /** Samples the host of the cluster's containers. */
  readonly sampler: HostSampler
  /** In an attended run, asks who has done a manual step. The deadline is then 2 h later. */
  readonly askWho?: ProcedureOptions['askWho']
}

/** What the tasks of a drill share. */
export type DrillState = DrillSetup & {
  /** The run is a control, which only asks whether a probe recovers. */
  readonly isControl?: boolean
  cluster: Cluster
  /** The logs that earlier scenarios have left on the cluster. */
  earlierLogs: Readonly<Record<string, string>>
  endInterferenceWatch: () => void
  endHangWatch: () => Promise<void>
  host: HostRecording
  clients: Clients
  applications: Applications | undefined
  session: Session
  escapes: EscapeWatch
  /** Aborts when an error has escaped the user's code, and has been recorded. */
  escaped: AbortSignal
  /** Aborts like `escaped`, at the deadline, when the clients' process dies, or when the run is stopped. */
  stops: AbortSignal
  isSteady?: true
  isBodyDone?: true
  /** Clients were still served when all nodes had returned. */
  isServed?: true
  /** A procedure has stopped, and no server is left to wait for. */
  isLeftBroken?: boolean
}

type DrillRun = TaskRun & DrillState

/**
 * Runs one scenario once in a sandbox, and judges its record.
 * @param control runs last, when nothing observes the cluster any longer
 */
export async function runScenario(setup: DrillSetup, control: Task<DrillState>): Promise<Verdict> {
  const drill = [...START, WATCH_HANGS, ...announceWaits([...EXERCISE, ...VERIFY])]
  const tasks = [...drill, { ends: [TAKE_CLUSTER] }, control]
  const options = { ...setup, kind: DRILL, describeError: describeDrillError }
  return (await recordTasks(tasks, options)).verdict
}

const SAMPLE_HOST: Task<DrillState> = {
  title: 'sample the host',
  blame: 'host',
  async setup(run) {
    run.host = await run.sampler.record(run.cluster.data.run, run.folder, run.events)
  },
  teardown: ({ host }) => host?.stop(),
}

const START_CLIENTS: Task<DrillState> = {
  title: 'start the clients',
  blame: 'host',
  async setup(run) {
    const { plan, folder, cluster, events, signal } = run
    run.clients = await startClients({
      folder,
      origin: events.clock.origin,
      token: cluster.data.clientsToken,
      path: CLIENT_PATH,
      seed: plan.seed,
      rates: plan.clients,
      readLagMs: plan.standbyReads?.readLagMs,
      ...locateBalancer(cluster),
      nodes: Object.fromEntries(cluster.nodes.map((node) => [node, cluster.endpoint(node)])),
      steadyMs: plan.steadyMs,
      signal,
    })
  },
  teardown: ({ clients }) => clients?.stop(),
}

const CREATE_APPLICATIONS: Task<DrillState> = {
  title: 'create the applications',
  blame: 'host',
  setup(run) {
    const { plan, cluster, events, folder } = run
    const planned = plan.applications
    const limits = plan.objectives.map((each) => (each.kind === 'application' ? each.withinMs : 0))
    const limitMs = Math.max(0, ...limits)
    const times = { limitMs, holdMs: plan.holdMs }
    run.applications = planned && new Applications({ planned, ...times, cluster, events, folder })
  },
  teardown: ({ applications }) => applications?.close(),
}

const CREATE_SESSION: Task<DrillState> = {
  title: 'create the session',
  blame: 'host',
  setup: createSession,
  teardown: ({ session }) => session?.close(),
}

const WATCH_HANGS: Task<DrillState> = {
  title: 'save a goroutine dump of each server that hangs',
  blame: 'host',
  setup: watchForHangs,
  teardown: ({ endHangWatch }) => endHangWatch?.(),
}

const TAKE_CLUSTER: Task<DrillState> = {
  title: 'take the cluster',
  phase: 'start',
  blame: 'host',
  setup: takeCluster,
  teardown: ({ endInterferenceWatch }) => endInterferenceWatch?.(),
}

const WAIT_UNTIL_STEADY: Task<DrillState> = {
  title: 'wait for a steady state',
  phase: 'steady',
  setup: waitUntilSteady,
}

/** Takes the cluster, and starts what observes it. An error ends the run. */
const START: TaskList<DrillState> = [
  TAKE_CLUSTER,
  {
    title: "watch for errors that escape the user's code",
    setup: watchForEscapes,
    teardown: ({ escapes }) => escapes?.close(),
  },
  // The host is busiest while the clients start, so sampling begins first.
  SAMPLE_HOST,
  START_CLIENTS,
  CREATE_APPLICATIONS,
  CREATE_SESSION,
]

/** A control has the clients and the applications too, because a fault may depend on their requests. */
export const START_OF_CONTROL: TaskList<DrillState> = [
  ...START.filter((task) => task !== SAMPLE_HOST),
  WAIT_UNTIL_STEADY,
]

/** Once the clients run, no error may keep a drill from healing its faults and reading back. */
const continueOnError = (tasks: TaskList<DrillState>): TaskList<DrillState> =>
  tasks.map((task) => ({ ...task, continuesOnError: true }))

/** Makes each long wait of vault-drill say what it waits for. A step of the scenario has its title. */
const announceWaits = (tasks: TaskList<DrillState>): TaskList<DrillState> =>
  tasks.map((task) => {
    if (!('setup' in task)) return task
    const setup = (run: DrillRun) => {
      const announce = (what: string) => {
        if (run.session.overhead.isRunning) run.events.add({ type: 'waiting', what })
      }
      return announceLongWaits(announce, () => task.setup?.(run))
    }
    return { ...task, setup }
  })

/** Breaks, repairs and heals the cluster while the clients measure it. */
const EXERCISE = continueOnError([
  WAIT_UNTIL_STEADY,
  {
    title: 'run the scenario',
    phase: 'body',
    when: ({ isSteady, escaped }) => isSteady === true && !escaped?.aborted,
    setup: runUnderLoad,
  },
  // An incident ends with these three tasks itself, unless it has failed.
  {
    title: 'check the repairs',
    phase: 'heal',
    setup: ({ session, signal }) => session.faults.checkRepairs(signal),
  },
  {
    title: 'heal the remaining faults',
    setup: ({ session, signal }) => session.faults.heal({ signal }),
  },
  { title: 'wait for the clients and all nodes', phase: 'hold', setup: hold },
  {
    title: 'wait for the applications',
    phase: 'applications',
    when: ({ applications, isServed, isBodyDone }) => !!(applications && isServed && isBodyDone),
    setup: ({ applications, clients, signal }) =>
      applications?.waitForRecovery(signal, clients.servedSince),
  },
  { ends: [CREATE_SESSION, START_CLIENTS, CREATE_APPLICATIONS] },
])

/** Verifies the data, and saves the logs. */
const VERIFY = continueOnError([
  { title: 'read the data back', phase: 'read-back', setup: readAllBack },
  {
    title: 'compare the remaining side effects',
    setup: ({ session, signal, isServed = false }) =>
      session.checks.sideEffects?.conclude(signal, isServed),
  },
  { ends: [WATCH_HANGS, SAMPLE_HOST] },
  {
    title: 'collect the logs',
    phase: 'collect',
    blame: 'host',
    runsAfterStop: true,
    when: ({ session }) => session !== undefined,
    setup: collect,
  },
])

async function takeCluster(run: DrillRun): Promise<void> {
  const { events, signal } = run
  events.add({ type: 'programs', programs: run.programs })
  const { cluster, bootMs, usedBy } = await run.started
  run.cluster = cluster
  run.earlierLogs = usedBy ? await cluster.logs() : {}
  const leader = await cluster.waitForLeader(signal)
  const { chart } = cluster.data
  events.add({ type: 'cluster', nodes: cluster.nodes, leader, bootMs, usedBy, chart })
  if (isLedByFirstNode(cluster.nodes, leader)) {
    const text = `${leader} has won an election before the first step, so a procedure that knows only that node could pass`
    events.add({ type: 'doubt', kind: 'doubt', text })
  }
  await recordServers(cluster, events)
  run.endInterferenceWatch = await cluster.watch((text) =>
    events.add({ type: 'doubt', kind: 'interference', text }),
  )
}

async function recordServers(cluster: Cluster, events: EventLog): Promise<void> {
  for (const node of cluster.nodes) {
    events.add({ type: 'server', node, ...(await cluster.readRelease(node)) })
  }
}

function watchForEscapes(run: DrillRun): void {
  const { scenario, cluster, events } = run
  const escaped = new AbortController()
  run.escaped = escaped.signal
  run.escapes = new EscapeWatch(scenario, {
    redact: (text) => new Redactor(cluster.secrets).redact(text),
    onEscape(message) {
      // A failure abandons the code's pending requests. Their errors must not replace that failure.
      if (run.session?.signal.aborted || ofType(events.all, 'error').length > 0) {
        return events.add({ type: 'note', text: message })
      }
      events.add({ type: 'error', blame: 'input', kind: 'other', message })
      escaped.abort(new Error(message))
    },
  })
}

/** Returns the clients' address of the load balancer. With two regions, they resolve it by DNS. */
function locateBalancer(cluster: Cluster): Pick<ClientsSetup, 'balancer' | 'dns'> {
  const balancer = cluster.endpoint('balancer')
  const { regions } = cluster.can
  if (regions === undefined) return { balancer }
  const { hostname } = cluster.names
  return { balancer: { ...balancer, host: hostname }, dns: { ...regions.dns, name: hostname } }
}

function createSession(run: DrillRun): void {
  const { plan, cluster, events, clients, askWho, signal } = run
  const late = new AbortController()
  const why = new TimedOut(`the scenario did not end within ${formatMs(plan.deadlineMs)}`)
  setTimeout(() => late.abort(why), plan.deadlineMs + (askWho ? hours(2) : 0)).unref()
  run.stops = AbortSignal.any([signal, late.signal, clients.died, run.escaped])
  const hasMonitoring = plan.cluster.monitoring !== undefined
  const onError = (error: unknown) => run.onError('host', error)
  const delivered = hasMonitoring ? receiveAlerts(cluster, events, onError) : []
  const { runbook, applications, stops } = run
  run.session = openSession({
    plan,
    cluster,
    events,
    clients,
    applications,
    runbook,
    askWho,
    delivered,
    stops,
    isControl: run.isControl,
  })
}

function watchForHangs(run: DrillRun): void {
  const { cluster, session, events, folder } = run
  const ended = new AbortController()
  const watch = {
    events,
    folder,
    isExplained: session.faults.mayBeUnreachable,
    signal: ended.signal,
  }
  const second = cluster.can.regions ? [cluster.can.regions.second()] : []
  const watches = [cluster, ...second].map((region) =>
    // Goroutine dumps only help debugging, so a failure to take them does not fail the run.
    watchUnresponsive(region, watch).catch((error) => {
      session.drill.note(`no further goroutine dumps are taken: ${getErrorMessage(error)}`)
    }),
  )
  run.endHangWatch = async () => {
    ended.abort()
    await Promise.all(watches)
    for (const region of second) region.close()
  }
}

/** Starts the applications and the operator's host, and waits until all clients are served. */
async function waitUntilSteady(run: DrillRun): Promise<void> {
  const { plan, clients, applications, session, stops } = run
  if (applications !== undefined) {
    await session.operator.open()
    await applications.start(stops)
  }
  const needsOperator =
    run.runbook.setup || plan.steps.some(({ procedures }) => procedures.length > 0)
  await Promise.all([clients.waitUntilSteady(), needsOperator && session.operator.open()])
  run.isSteady = true
}

/** Runs the scenario's steps, under its k6 load if it has one. */
async function runUnderLoad(run: DrillRun): Promise<void> {
  const { plan, folder, cluster, stops, events } = run
  const options = { folder, events, host: run.host.samples, signal: stops }
  const load = plan.load && (await startLoad(cluster, { ...plan, load: plan.load }, options))
  try {
    await runSteps(run.escapes.steps, { ...run, load })
  } catch (error) {
    if (run.escaped.aborted) return
    if (error instanceof StepFailed) recordReplay(run)
    // After an abort, report its reason instead of the error of the interrupted wait.
    throw stops.aborted && !(error instanceof StepFailed) ? stops.reason : error
  } finally {
    // The clean-up after an error must not make the probe pass.
    await stopProbe(run.session)
    await load?.stop()
    // Under a load, the clients send too few requests for a hold time.
    if (load) run.session.current.quietSince = undefined
    useRates(run, { kind: 'hold', step: plan.steps.length })
  }
  run.isBodyDone = true
}

/** Records how to repeat a procedure of the user that has stopped. */
function recordReplay({ scenario, session: { commands }, events }: DrillRun): void {
  if (ofType(events.all, 'step').at(-1)?.origin !== 'user') return
  events.add({
    type: 'replay',
    commands: commands.slice(0, commands.findLastIndex(({ name }) => name === 'runbook run') + 1),
    needsScenario: needsScenario(scenario, ofType(events.all, 'period').at(-1)?.step ?? 0),
  })
}

async function hold(run: DrillRun): Promise<void> {
  const { scenario, cluster, clients, events, isBodyDone = false } = run
  run.isLeftBroken = !clients.isServed && (await isLeftBroken(cluster, events))
  if (run.isLeftBroken) return
  const hasEndedIncident = isBodyDone && (scenario.steps.at(-1)?.faults.length ?? 0) > 0
  if (!hasEndedIncident) await waitUntilRecovered(run, !isBodyDone)
  run.isServed = true
}

/** Reads the secrets back, and checks the nodes meanwhile. A failed check never ends the reads. */
async function readAllBack(run: DrillRun): Promise<void> {
  const isDown = !run.isServed && (await run.session.obstacles.ofData()?.()) !== undefined
  if (run.isLeftBroken || isDown)
    return run.session.drill.note('no server is left that could be read back')
  await inServingRegion(run.cluster, (serving) => {
    const reads = readSecretsBack(run, serving)
    return settleAll([reads, checkNodes(run, serving, reads)])
  })
}

/** Reads every secret of the clients back, in a separate process. */
async function readSecretsBack({ plan, folder, events, signal }: DrillRun, cluster: Cluster) {
  const via = await chooseVia(plan, () => cluster.healths())
  const access = { token: cluster.data.clientsToken, path: CLIENT_PATH }
  const endpoint = cluster.endpoint(via)
  await readBack({ folder, origin: events.clock.origin, via, endpoint, ...access, signal })
}

/**
 * Checks the data from before the run, and that all replicas are equal.
 * @param serving the region that serves
 * @param reads the read-back that runs meanwhile
 */
async function checkNodes(run: DrillRun, serving: Cluster, reads: Promise<void>): Promise<void> {
  const { cluster, events, isServed, signal } = run
  // Give a broken cluster until the end of the read-back to recover.
  if (!isServed) await reads
  const findObstacle = run.session.obstacles.ofAllNodes(serving)
  await serving.waitUntilHealthy({
    signal,
    findObstacle,
    ...(!isServed && { withinMs: seconds(5) }),
  })
  await checkNamespace(serving, events, signal)
  await checkSyntheticData(serving, events, signal)
  signal.throwIfAborted()
  // A user's procedure may have restored a snapshot inside a pod, where no stub reports it.
  if (ofType(events.all, 'step').some(({ origin }) => origin !== 'built-in')) {
    await recordUnseenRestores(cluster, events, await cluster.logs())
  }
  // After a restore, the next check restarts a node, which would disturb the reads.
  if (ofType(events.all, 'restore').length > 0) await reads
  if (!(await checkRestartAfterRestore(serving, events, signal))) return
  await recordReplicas(serving, events, signal)
}

/** Saves the server logs with their errors, and checks for leftovers of the faults. */
async function collect({ plan, folder, signal, events, cluster, earlierLogs }: DrillRun) {
  // Record the server versions again. If that fails, the versions from the start remain.
  if (cluster.wasChanged || plan.upgradeTo) await recordServers(cluster, events).catch(() => {})
  const logs = await cluster.logs()
  const nowMs = events.clock.now()
  const startUtc = cluster.now() - nowMs
  for (const [name, log] of Object.entries(logs)) {
    const own = dropEarlierLines(log, earlierLogs[name] ?? '')
    saveLog(folder, name, own)
    if (!cluster.nodes.includes(name)) continue
    for (const error of findServerErrors(own, startUtc, nowMs)) {
      events.add({ type: 'server-error', node: name, ...error })
    }
    for (const from of findLostLeases(own, startUtc)) {
      events.add({ type: 'lease-lost', node: name, from })
    }
  }
  // The warnings only explain a failure, so a platform that no longer responds changes no result.
  for (const { fromUtc, toUtc, ...warning } of await cluster.readWarnings().catch(() => [])) {
    const span = { from: Math.max(0, fromUtc - startUtc), to: toUtc - startUtc }
    if (span.to >= 0) events.add({ type: 'server-error', ...warning, ...span })
  }
  await recordUnseenRestores(cluster, events, logs)
  if (!signal.aborted) for (const trouble of await cluster.findLeftovers()) events.add(trouble)
}
