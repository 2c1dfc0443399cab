import { CLIENT_PATH, type Cluster } from '../cluster/cluster.ts'
import type { Alert } from '../cluster/monitoring.ts'
import { checkNamespace } from '../cluster/namespace.ts'
import { recordReplicas } from '../cluster/replicas.ts'
import { settleAll } from '../lib/all-or-none.ts'
import { formatMs, hours, minutes, seconds } from '../lib/time.ts'
import { getErrorMessage, pause, TimedOut } from '../lib/until.ts'
import { type ProcedureOptions, StepFailed } from '../runbook/operator.ts'
import type { UserRunbook } from '../runbook/user-runbook.ts'
import { checkSyntheticData } from '../sandbox/synthetic/fill.ts'
import { ofType } from '../verdict/judge/timeline.ts'
import { saveLog } from '../verdict/record/allow-list.ts'
import type { EventLog } from '../verdict/record/event-log.ts'
import type { EventOf } from '../verdict/record/record.ts'
import type { Verdict } from '../verdict/record/verdict.ts'
import { Applications } from './applications/applications.ts'
import { checkRestartAfterRestore } from './checks/restart-after-restore.ts'
import { recordUnseenRestores } from './checks/unseen-restores.ts'
import { Drill } from './drill.ts'
import { dropEarlierLines } from './earlier-logs.ts'
import { DRILL } from './kind.ts'
import { checkDeclared, listNeededCapabilities } from './plan/needs.ts'
import type { Plan } from './record/plan.ts'
import {
  type RecordOptions,
  recordTasks,
  type Task,
  type TaskList,
  type TaskRun,
} from './runner.ts'
import type { Scenario } from './scenario.ts'
import { getFailoverLimitMs, getFailoverWaitMs, getRecoveryWaitMs } from './timeouts.ts'
import type { ClientsSetup } from './traffic/clients.ts'
import type { HostRecording, HostSampler } from './traffic/host-sampler.ts'
import { startLoad } from './traffic/load.ts'
import { chooseVia } from './traffic/read-back.decide.ts'
import { readBack } from './traffic/read-back.ts'
import { type Clients, startClients } from './traffic/start-clients.ts'
import { watchUnresponsive } from './unresponsive.ts'

export type DrillSetup = Omit<RecordOptions, 'kind' | 'plan'> & {
  readonly scenario: Scenario
  readonly plan: Plan
  readonly runbook: UserRunbook
  /** Resolves when the cluster has started. */
  readonly started: Promise<
    { readonly cluster: Cluster } & Pick<EventOf<'cluster'>, 'bootMs' | 'usedBy'>
  >
  /** Samples the host of the cluster's containers. If unset, the record has no samples. */
  readonly sampler?: HostSampler
  /** In an attended run, asks who has done a manual step. The deadline is then 2 h later. */
  readonly askWho?: ProcedureOptions['askWho']
}

/** What the tasks of a drill share. */
type DrillState = DrillSetup & {
  cluster: Cluster
  /** The logs that earlier scenarios have left on the cluster. */
  earlierLogs: Readonly<Record<string, string>>
  endInterferenceWatch: () => void
  endHangWatch: () => Promise<void>
  host: HostRecording | undefined
  clients: Clients
  applications: Applications | undefined
  drill: Drill
  /** Aborts at the deadline, when the clients' process dies, or when the run is stopped. */
  stops: AbortSignal
  isSteady?: true
  isBodyDone?: true
  /** Clients were served for `holdMs` after the faults were healed. */
  hasHeld?: true
  /** Clients were still served when all nodes had returned. */
  isServed?: true
}

type DrillRun = TaskRun & DrillState

/** Runs one scenario once in a sandbox, and judges its record. */
export async function runScenario(setup: DrillSetup): Promise<Verdict> {
  const tasks = [...START, WATCH_HANGS, ...EXERCISE, ...VERIFY]
  return (await recordTasks(tasks, { ...setup, kind: DRILL })).verdict
}

const SAMPLE_HOST: Task<DrillState> = {
  title: 'sample the host',
  blame: 'host',
  async setup(run) {
    run.host = await run.sampler?.record(run.cluster.data.run, run.folder, run.events)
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
    run.applications = planned && new Applications({ planned, limitMs, cluster, events, folder })
  },
  teardown: ({ applications }) => applications?.close(),
}

const CREATE_DRILL: Task<DrillState> = {
  title: "create the scenario's API",
  blame: 'host',
  setup: createDrill,
  teardown: ({ drill }) => drill?.close(),
}

const WATCH_HANGS: Task<DrillState> = {
  title: 'save a goroutine dump of each server that hangs',
  blame: 'host',
  setup: watchForHangs,
  teardown: ({ endHangWatch }) => endHangWatch?.(),
}

/** Takes the cluster, and starts what observes it. An error ends the run. */
const START: TaskList<DrillState> = [
  {
    title: 'take the cluster',
    phase: 'start',
    blame: 'host',
    setup: takeCluster,
    teardown: ({ endInterferenceWatch }) => endInterferenceWatch?.(),
  },
  // The host is busiest while the clients start, so sampling begins first.
  SAMPLE_HOST,
  START_CLIENTS,
  CREATE_APPLICATIONS,
  CREATE_DRILL,
]

/** Once the clients run, no error may keep a drill from healing its faults and reading back. */
const continueOnError = (tasks: TaskList<DrillState>): TaskList<DrillState> =>
  tasks.map((task) => ({ ...task, continuesOnError: true }))

/** Breaks, repairs and heals the cluster while the clients measure it. */
const EXERCISE = continueOnError([
  { title: 'wait for a steady state', phase: 'steady', setup: waitUntilSteady },
  {
    title: 'run the scenario',
    phase: 'body',
    when: ({ isSteady }) => isSteady === true,
    setup: breakAndRepair,
  },
  {
    title: 'check the repairs',
    phase: 'heal',
    setup: ({ drill, signal }) => drill.checkRepairs(signal),
  },
  {
    title: 'check the postconditions',
    when: ({ isBodyDone }) => isBodyDone === true,
    setup: ({ drill }) => drill.checkPostconditions(),
  },
  { title: 'heal the remaining faults', setup: ({ drill, signal }) => drill.heal({ signal }) },
  { title: 'wait until clients are served', phase: 'hold', setup: hold },
  {
    title: 'wait for all nodes',
    phase: 'return',
    when: ({ hasHeld }) => hasHeld === true,
    setup: waitForNodes,
  },
  {
    title: 'wait for the applications',
    phase: 'applications',
    when: ({ applications, isServed, isBodyDone }) => !!(applications && isServed && isBodyDone),
    setup: ({ applications, signal }) => applications?.waitForRecovery(signal),
  },
  { ends: [CREATE_DRILL, START_CLIENTS, CREATE_APPLICATIONS] },
])

/** Verifies the data, and saves the logs. */
const VERIFY = continueOnError([
  { title: 'read the data back', phase: 'read-back', setup: readAllBack },
  {
    title: 'compare the remaining side effects',
    setup: ({ drill, signal, isServed = false }) =>
      drill.checks.sideEffects?.conclude(signal, isServed),
  },
  { ends: [WATCH_HANGS, SAMPLE_HOST] },
  {
    title: 'collect the logs',
    phase: 'collect',
    blame: 'host',
    runsAfterStop: true,
    when: ({ drill }) => drill !== undefined,
    setup: collect,
  },
])

async function takeCluster(run: DrillRun): Promise<void> {
  const { events, signal } = run
  const { cluster, bootMs, usedBy } = await run.started
  run.cluster = cluster
  run.earlierLogs = usedBy ? await cluster.logs() : {}
  const leader = await cluster.waitForLeader(signal)
  const { chart } = cluster.data
  events.add({ type: 'cluster', nodes: cluster.nodes, leader, bootMs, usedBy, chart })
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

/** Returns the clients' address of the load balancer. With two regions, they resolve it by DNS. */
function locateBalancer(cluster: Cluster): Pick<ClientsSetup, 'balancer' | 'dns'> {
  const balancer = cluster.endpoint('balancer')
  const { regions } = cluster.can
  if (regions === undefined) return { balancer }
  const { hostname } = cluster.names
  return { balancer: { ...balancer, host: hostname }, dns: { ...regions.dns, name: hostname } }
}

function createDrill(run: DrillRun): void {
  const { plan, scenario, clients, askWho, signal } = run
  const late = new AbortController()
  const why = new TimedOut(`the scenario did not end within ${formatMs(plan.deadlineMs)}`)
  setTimeout(() => late.abort(why), plan.deadlineMs + (askWho ? hours(2) : 0)).unref()
  run.stops = AbortSignal.any([signal, late.signal, clients.died])
  run.drill = new Drill({
    ...run,
    procedures: scenario.procedures,
    checkFaults: (faults) => checkDeclared(faults, listNeededCapabilities(scenario)),
    alerts: plan.cluster.monitoring === undefined ? [] : receiveAlerts(run),
    signal: run.stops,
  })
}

/** Records each alert, and appends it to the returned list, until the cluster is removed. */
function receiveAlerts({ cluster, events, onError }: DrillRun): readonly Alert[] {
  const alerts: Alert[] = []
  const monitoring = cluster.need('monitoring')
  const onAlert = (alert: Alert) => {
    alerts.push(alert)
    events.add({ type: 'alert', ...alert })
  }
  for (const name of monitoring.pending) {
    onAlert({ name, status: 'pending', receiver: '', procedure: '' })
  }
  monitoring.receiveAlerts(onAlert).catch((error) => onError('host', error))
  return alerts
}

function watchForHangs(run: DrillRun): void {
  const { cluster, drill, events, folder } = run
  const ended = new AbortController()
  const watch = { events, folder, isExplained: drill.mayBeUnreachable, signal: ended.signal }
  const second = cluster.can.regions ? [cluster.can.regions.second()] : []
  const watches = [cluster, ...second].map((region) =>
    // Goroutine dumps only help debugging, so a failure to take them does not fail the run.
    watchUnresponsive(region, watch).catch((error) => {
      drill.note(`no further goroutine dumps are taken: ${getErrorMessage(error)}`)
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
  const { plan, scenario, clients, applications, drill, stops } = run
  if (applications !== undefined) {
    await drill.operator()
    await applications.start(stops)
  }
  // k6 runs for a limited time, so finish all long waits before starting it.
  const served = plan.load === undefined ? clients.waitUntilSteady() : waitUntilMeasurable(run)
  await Promise.all([served, scenario.repair && drill.operator()])
  run.isSteady = true
}

/** Waits until a fault can be measured: the servers are at rest, and all clients are served. */
async function waitUntilMeasurable({ plan, scenario, cluster, clients, stops }: DrillRun) {
  // Untuned servers that have just started would not notice a short fault.
  const isShort = scenario.lastsMs !== undefined && cluster.electionSlackMs > 0
  if (isShort || plan.objectives.some(({ kind }) => kind === 'recovery'))
    await cluster.settled(stops)
  await clients.waitUntilSteady()
}

/** Runs the scenario's faults and procedures, under its k6 load if it has one. */
async function breakAndRepair(run: DrillRun): Promise<void> {
  const { plan, folder, cluster, drill, stops, events } = run
  const { body, before, fault, lastsMs, aloneMs, repair } = run.scenario
  const options = { folder, events, host: run.host?.samples ?? [], signal: stops }
  const load = plan.load && (await startLoad(cluster, { ...plan, load: plan.load }, options))
  const { objectives } = plan
  const lengthMs = plan.load?.lengthMs ?? 0
  try {
    await before?.(drill)
    if (fault !== undefined) await drill.startNewInstances()
    // Measure a latency baseline before the fault.
    if (load !== undefined) drill.note('k6 measures the usual latency')
    await load?.measure({ from: 0, atLeastMs: Math.max(seconds(10), lengthMs / 10), objectives })
    await waitUntilMeasurable(run)
    if (body !== undefined) await body(drill)
    else {
      if (fault !== undefined) await drill.inject(...[fault].flat())
      if (lastsMs !== undefined) await letFaultLast(run, lastsMs)
      // Without a repair, wait before healing. Otherwise the cause of the recovery is unknown.
      const isHealed = [fault ?? []].flat().some(({ kind }) => kind.heal !== undefined)
      const isLeft = isHealed && (lastsMs ?? repair) === undefined
      const alone = aloneMs ?? (isLeft ? minutes(1) : undefined)
      // Delay the repair, so that a failover objective measures only the cluster's own recovery.
      const awaitsFailover =
        repair !== undefined && lastsMs === undefined && getFailoverWaitMs(plan) > 0
      if (alone !== undefined || awaitsFailover) await drill.leaveAlone(alone ?? 0)
      await repair?.(drill)
    }
    // Keep measuring latency after the repair, however long the repair took.
    if ((fault ?? repair ?? body) !== undefined) {
      await load?.measure({ from: events.clock.now(), atLeastMs: seconds(15), objectives })
    }
    await load?.measure({ from: 0, atLeastMs: lengthMs, objectives })
  } catch (error) {
    // After an abort, report its reason instead of the error of the interrupted wait.
    throw stops.aborted && !(error instanceof StepFailed) ? stops.reason : error
  } finally {
    await load?.stop()
  }
  run.isBodyDone = true
}

/** Keeps a fault active past the failover limit, so that healing cannot meet that objective. */
async function letFaultLast({ plan, drill }: DrillRun, lastsMs: number): Promise<void> {
  // The cause of a slow failover can be seen only while it lasts.
  const limitMs = Math.min(getFailoverLimitMs(plan) || lastsMs, lastsMs)
  const diagnosed = pause(limitMs, drill.signal).then(() => drill.diagnose())
  await Promise.all([drill.wait('the fault lasts', lastsMs), diagnosed])
  if (getFailoverWaitMs(plan) > lastsMs) await drill.leaveAlone(0)
  await drill.heal()
}

async function hold(run: DrillRun): Promise<void> {
  await waitUntilServed(run, run.events.clock.now())
  run.hasHeld = true
}

/** Waits for all nodes to rejoin while clients still run, as catching up may disturb them. */
async function waitForNodes(run: DrillRun): Promise<void> {
  const { plan, drill, events, signal } = run
  // The outage has ended, so unsealing does not shorten the recovery time.
  await drill.unsealRestartedNodes(signal)
  // A missed postcondition has already waited for the nodes, and has failed the run.
  const limit = drill.hasMissedPostcondition && { withinMs: seconds(10) }
  await (await findServingRegion(run)).waitUntilHealthy({ signal, ...limit })
  // Wait for pending requests too, because they may show an outage that has just begun.
  await waitUntilServed(run, events.clock.now() - plan.holdMs)
  run.isServed = true
}

function waitUntilServed({ plan, drill, clients, isBodyDone }: DrillRun, sinceMs: number) {
  const isRepaired = isBodyDone && !drill.hasMissedPostcondition
  // If the repair has failed, wait only long enough for an election.
  const waitMs = isRepaired ? Math.max(minutes(1), getRecoveryWaitMs(plan)) : seconds(10)
  const withinMs = plan.holdMs + waitMs + drill.cluster.electionSlackMs
  return clients.waitUntilServed(sinceMs, plan.holdMs, withinMs)
}

const findServingRegion = async ({ cluster }: DrillRun): Promise<Cluster> =>
  cluster.can.regions?.serving() ?? cluster

/** Reads the secrets back, and checks the nodes meanwhile. A failed check never ends the reads. */
async function readAllBack(run: DrillRun): Promise<void> {
  const serving = await findServingRegion(run)
  const reads = readSecretsBack(run, serving)
  await settleAll([reads, checkNodes(run, serving, reads)])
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
  await serving.waitUntilHealthy({ signal, ...(!isServed && { withinMs: seconds(5) }) })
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

/** Saves the server logs, and checks for leftovers of the faults. */
async function collect({ plan, folder, signal, events, cluster, earlierLogs }: DrillRun) {
  // Record the server versions again. If that fails, the versions from the start remain.
  if (cluster.wasChanged || plan.upgradeTo) await recordServers(cluster, events).catch(() => {})
  const logs = await cluster.logs()
  for (const [name, log] of Object.entries(logs)) {
    saveLog(folder, name, dropEarlierLines(log, earlierLogs[name] ?? ''))
  }
  await recordUnseenRestores(cluster, events, logs)
  if (!signal.aborted) for (const trouble of await cluster.findLeftovers()) events.add(trouble)
}
