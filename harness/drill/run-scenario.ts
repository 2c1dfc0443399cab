import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import type { Cluster } from '../cluster/cluster.ts'
import { recordCopies } from '../cluster/copies.ts'
import type { Alert } from '../cluster/monitoring.ts'
import { checkNamespace } from '../cluster/namespace.ts'
import { findChanged, isReadAgain } from '../lib/code-version.ts'
import { Clock, formatMs, hours, minutes, seconds } from '../lib/time.ts'
import { messageOf, pause, TimedOut } from '../lib/until.ts'
import { type ProcedureOptions, StepFailed } from '../runbook/operator.ts'
import type { UserRunbook } from '../runbook/user-runbook.ts'
import { timeInContainers } from '../sandbox/engine/engine.ts'
import { checkSyntheticData } from '../sandbox/synthetic/fill.ts'
import { ofType } from '../verdict/judge/timeline.ts'
import { saveLog } from '../verdict/record/allow-list.ts'
import { EventLog } from '../verdict/record/event-log.ts'
import { FORMAT, readJson } from '../verdict/record/files.ts'
import { AnyPlan, type Plan } from '../verdict/record/plan.ts'
import { type RecordKind, readRecord } from '../verdict/record/read-record.ts'
import {
  type Blame,
  type Event,
  type EventOf,
  hashPlan,
  type Phase,
} from '../verdict/record/record.ts'
import type { Verdict } from '../verdict/record/verdict.ts'
import { Applications } from './applications/applications.ts'
import { checkRestartAfterRestore } from './checks/restart-after-restore.ts'
import { recordUnseenRestores } from './checks/unseen-restores.ts'
import { errorEvent } from './describe-error.ts'
import { Drill } from './drill.ts'
import { dropEarlierLines } from './own-logs.ts'
import { checkDeclared, needsOf } from './plan/needs.ts'
import type { Scenario } from './scenario.ts'
import type { ClientsSetup } from './traffic/clients.ts'
import { HostSampler, type SampledHost } from './traffic/host-sampler.ts'
import { startLoad } from './traffic/load.ts'
import { chooseVia } from './traffic/read-back.decide.ts'
import { Reader } from './traffic/read-back.ts'
import { type Clients, startClients } from './traffic/start-clients.ts'
import { watchUnresponsive } from './unresponsive.ts'
import { failoverLimit, timeForApplications, timeForFailover, timeForRecovery } from './waits.ts'

type RunSetup = {
  readonly kind: RecordKind
  readonly scenario: Scenario
  readonly plan: Plan
  readonly runbook: UserRunbook
  /** It has the plan, and nothing else yet. */
  readonly folder: string
  /** Its cluster, as soon as that has started. */
  readonly started: Promise<
    { readonly cluster: Cluster } & Pick<EventOf<'cluster'>, 'bootMs' | 'usedBy' | 'rehearsedOn'>
  >
  /** Where the cluster's containers run. The user's own cluster has no such host. */
  readonly host?: SampledHost
  readonly signal: AbortSignal
  /** In an attended run: asks who has done a manual step. The deadline is then longer. */
  readonly askWho?: ProcedureOptions['askWho']
  readonly onEvent?: (event: Event) => void
}

/**
 * Runs one scenario once and judges it by its record. The functions below are its phases, in their
 * order. After a failure the later phases still run; a run that is stopped only
 * collects its logs.
 */
export async function runScenario(run: RunSetup): Promise<Verdict> {
  const { folder, signal } = run
  const log = new PhaseLog(run)
  const stage = await log.phase('start', 'host', () => setStage(run, log))
  if (stage !== undefined) {
    const endHangWatch = watchForHangs(stage)
    const isReady = await log.phase('steady', 'cluster', () => untilSteady(stage))
    const isDone = isReady && (await log.phase('body', 'cluster', () => breakAndRepair(stage)))
    const isServed = !signal.aborted && (await healAndHold(stage, log, isDone))
    await watchApplications(stage, log, isServed && isDone === true)
    await stage.drill.close()
    await stage.clients.stop()
    await log.attempt('host', async () => stage.applications?.close())
    if (!signal.aborted) {
      await log.phase('read-back', 'cluster', () => readAllBack(stage, isServed))
      await log.attempt('cluster', () => stage.drill.concludeSideEffects(signal, isServed))
    } else if (stage.cluster.guest !== undefined) {
      await log.phase('read-back', 'cluster', () => readBackAfterStop(stage))
    }
    stage.reader.close()
    await endHangWatch()
    await stage.sampler?.stop().catch(() => {}) // it is removed with the cluster
    await log.phase('collect', 'host', () => collect(stage))
    await log.attempt('host', async () => stage.cluster.guest?.leave(log.events))
  }
  log.close()
  return run.kind.judge(await readRecord(folder, run.kind))
}

/** The record of a run, phase by phase. It records at once when the run is stopped. */
export class PhaseLog {
  readonly events: EventLog
  readonly #folder: string
  readonly #signal: AbortSignal

  /** @param clock one that was started earlier, when work began before the run had a folder */
  constructor(
    { kind, folder, signal, onEvent }: Pick<RunSetup, 'kind' | 'folder' | 'signal' | 'onEvent'>,
    clock = new Clock(),
  ) {
    mkdirSync(join(folder, 'logs'), { recursive: true })
    this.#folder = folder
    this.#signal = signal
    this.events = new EventLog(folder, clock, onEvent, kind)
    this.events.add({ type: 'plan', format: FORMAT, sha256: hashPlan(folder) })
    this.#addTime()
    signal.addEventListener('abort', this.#addStop)
  }

  /** Records a failure instead of throwing it, because the later phases have to be done too. */
  async phase<T>(name: Phase, blame: Blame, act: () => Promise<T>): Promise<T | undefined> {
    this.events.add({ type: 'phase', name })
    return this.attempt(blame, act)
  }

  async attempt<T>(blame: Blame, act: () => Promise<T>): Promise<T | undefined> {
    try {
      return await act()
    } catch (error) {
      if (!this.#signal.aborted) this.events.add(errorEvent(blame, error))
      return undefined
    }
  }

  close(): void {
    this.#signal.removeEventListener('abort', this.#addStop)
    this.#compareInputs()
    this.events.add({ type: 'phase', name: 'end' })
    this.#addTime()
    this.events.close()
  }

  /** A procedure that is edited during a run is not the one that the record names. */
  #compareInputs(): void {
    const { run } = readJson(join(this.#folder, 'plan.json'), AnyPlan.loose())
    const inputs = Object.entries(run?.inputs ?? {}).filter(([name]) => isReadAgain(name))
    let changed: string | undefined
    try {
      changed = findChanged(Object.fromEntries(inputs))
    } catch {
      changed = 'a file of this run' // it was replaced at this very moment
    }
    if (changed === undefined) return
    const text = `${changed} has changed since the run began`
    this.events.add({ type: 'doubt', kind: 'input-changed', text })
  }

  #addTime = () =>
    this.events.add({ type: 'clock', utc: new Date(timeInContainers()).toISOString() })

  #addStop = () => {
    const message = messageOf(this.#signal.reason)
    this.events.add({ type: 'error', blame: 'stopped', kind: 'other', message })
  }
}

/** What the phases of a run work with. */
type Stage = RunSetup & {
  readonly events: EventLog
  readonly cluster: Cluster
  readonly clients: Clients
  readonly reader: Reader
  readonly sampler: HostSampler | undefined
  /** The logs that earlier scenarios have left on the cluster. */
  readonly earlierLogs: Readonly<Record<string, string>>
  readonly applications: Applications | undefined
  readonly drill: Drill
  /** Ends the scenario: its time is over, the clients died, or the run was stopped. */
  readonly stops: AbortSignal
  /** Ends the watch for outside changes to the containers. */
  readonly endWatch: () => void
}

/** Takes a cluster, and starts the clients and the delivery of alerts. */
async function setStage(run: RunSetup, log: PhaseLog): Promise<Stage> {
  const { plan, folder, signal, askWho } = run
  const { events } = log
  const { cluster, bootMs, usedBy, rehearsedOn } = await run.started
  const earlierLogs = usedBy ? await cluster.logs() : {}
  const leader = await cluster.waitForLeader(signal)
  const { chart } = cluster.data
  events.add({ type: 'cluster', nodes: cluster.nodes, leader, bootMs, usedBy, rehearsedOn, chart })
  await recordServers(cluster, events)
  const endWatch = await cluster.watch((text) =>
    events.add({ type: 'doubt', kind: 'interference', text }),
  )
  // The host is busiest while the clients start, and a time without samples excuses nothing.
  const sampler = run.host && new HostSampler(run.host, cluster.data.run)
  await sampler?.start(folder, events)
  const clients = await startClients({
    folder,
    origin: events.clock.origin,
    token: cluster.data.clientsToken,
    path: cluster.clientPath,
    seed: plan.seed,
    rates: plan.clients,
    ...balancerOf(cluster),
    nodes: Object.fromEntries(cluster.nodes.map((node) => [node, cluster.endpoint(node)])),
    steadyMs: plan.steadyMs,
    signal,
  }).catch(async (error) => {
    await sampler?.stop()
    throw error
  })
  const alerts: Alert[] = []
  if (plan.cluster.monitoring !== undefined) {
    const monitoring = cluster.need('monitoring')
    const onAlert = (alert: Alert) => {
      alerts.push(alert)
      events.add({ type: 'alert', ...alert })
    }
    for (const name of monitoring.pending) {
      onAlert({ name, status: 'pending', receiver: '', procedure: '' })
    }
    void log.attempt('host', () => monitoring.receiveAlerts(onAlert))
  }
  const late = new AbortController()
  const why = new TimedOut(`the scenario did not end within ${formatMs(plan.deadlineMs)}`)
  setTimeout(() => late.abort(why), plan.deadlineMs + (askWho ? hours(2) : 0)).unref()
  const limits = AbortSignal.any([late.signal, clients.died])
  const stops = AbortSignal.any([signal, cluster.guest?.stop.follow(limits) ?? limits])
  const { procedures } = run.scenario
  const planned = plan.applications
  const limitMs = timeForApplications(plan)
  const applications = planned && new Applications({ planned, limitMs, cluster, events, folder })
  const drill = new Drill({
    plan,
    runbook: run.runbook,
    procedures,
    checkFaults: (faults) => checkDeclared(faults, needsOf(run.scenario)),
    cluster,
    events,
    clients,
    applications,
    alerts,
    askWho,
    signal: stops,
  })
  // It loads during the steady state, where no time is measured.
  const reader = new Reader()
  const observers = { clients, reader, sampler, earlierLogs, endWatch }
  return { ...run, ...observers, events, cluster, applications, drill, stops }
}

async function recordServers(cluster: Cluster, events: EventLog): Promise<void> {
  for (const node of cluster.nodes) {
    events.add({ type: 'server', node, ...(await cluster.runningOn(node)) })
  }
}

/** Where clients find the load balancer. With two regions they ask DNS. */
function balancerOf(cluster: Cluster): Pick<ClientsSetup, 'balancer' | 'dns'> {
  const balancer = cluster.endpoint('balancer')
  const { regions } = cluster.can
  if (regions === undefined) return { balancer }
  const { hostname } = cluster.names
  return { balancer: { ...balancer, host: hostname }, dns: { ...regions.dns, name: hostname } }
}

/** Saves a goroutine dump of each server that hangs. The returned function ends the watch. */
function watchForHangs({ cluster, drill, events, folder }: Stage): () => Promise<void> {
  // A dump needs a signal, which no owner has agreed to.
  if (cluster.guest !== undefined) return async () => {}
  const ended = new AbortController()
  const watch = { events, folder, isExplained: drill.mayBeUnreachable, signal: ended.signal }
  const second = cluster.can.regions ? [cluster.can.regions.second()] : []
  const watches = [cluster, ...second].map((region) =>
    // A dump is a diagnosis. The verdict does not depend on it.
    watchUnresponsive(region, watch).catch((error) => {
      drill.note(`no further goroutine dumps are taken: ${messageOf(error)}`)
    }),
  )
  return async () => {
    ended.abort()
    await Promise.all(watches)
    for (const region of second) region.close()
  }
}

/** Waits until all clients are served. The applications start first, and the operator's host meanwhile. */
async function untilSteady(stage: Stage): Promise<true> {
  const { plan, scenario, clients, applications, drill, stops } = stage
  if (applications !== undefined) {
    await drill.operator()
    await applications.start(stops)
  }
  // k6 sends for a fixed time. So all long waits come before it starts.
  const served = plan.load === undefined ? clients.steady() : untilFaultCounts(stage)
  await Promise.all([served, scenario.repair && drill.operator()])
  return true
}

/** Waits until a fault can be measured: the servers are at rest, and all clients are served. */
async function untilFaultCounts({ plan, cluster, clients, stops }: Stage): Promise<void> {
  if (plan.objectives.some(({ kind }) => kind === 'recovery')) await cluster.settled(stops)
  await clients.steady()
}

/** Does what the scenario says, under the load of k6 where it has one. */
async function breakAndRepair(stage: Stage): Promise<true> {
  const { plan, folder, cluster, drill, stops, events } = stage
  const { body, before, fault, lastsMs, aloneMs, repair } = stage.scenario
  const options = { folder, clock: events.clock, host: stage.sampler?.samples ?? [], signal: stops }
  const load = plan.load && (await startLoad(cluster, plan.load, options))
  try {
    await before?.(drill)
    if (fault !== undefined) await drill.startNewCopies()
    // The judge compares with the latency before anything is broken.
    if (load !== undefined) drill.note('k6 measures the usual latency')
    await load?.measure(Math.max(seconds(10), (plan.load?.lengthMs ?? 0) / 10))
    await untilFaultCounts(stage)
    if (body !== undefined) await body(drill)
    else {
      if (fault !== undefined) await drill.inject(...[fault].flat())
      if (lastsMs !== undefined) await letFaultLast(stage, lastsMs)
      // Otherwise the clean-up would end the fault at once, and the cause of the recovery would be unknown.
      const isHealed = [fault ?? []].flat().some(({ kind }) => kind.heal !== undefined)
      const isLeft = isHealed && (lastsMs ?? repair) === undefined
      const alone = aloneMs ?? (isLeft ? minutes(1) : undefined)
      // A failover is the cluster's own work. The procedure must not meet that objective for it.
      const awaitsFailover =
        repair !== undefined && lastsMs === undefined && timeForFailover(plan) > 0
      if (alone !== undefined || awaitsFailover) await drill.leaveAlone(alone ?? 0)
      await repair?.(drill)
    }
    // A long repair must leave time to measure its result.
    if (repair !== undefined) await load?.measure(seconds(15), events.clock.now())
    await load?.finish()
    return true
  } catch (error) {
    // Say why everything was stopped, and not which wait happened to notice it.
    throw stops.aborted && !(error instanceof StepFailed) ? stops.reason : error
  } finally {
    await load?.stop()
  }
}

/** The end of a fault must not meet a failover objective, so the fault outlasts that limit. */
async function letFaultLast({ plan, drill }: Stage, lastsMs: number): Promise<void> {
  // The cause of a slow failover can be seen only while it lasts.
  const limitMs = Math.min(failoverLimit(plan) || lastsMs, lastsMs)
  const diagnosed = pause(limitMs, drill.signal).then(() => drill.diagnose())
  await Promise.all([drill.wait('the fault lasts', lastsMs), diagnosed])
  if (timeForFailover(plan) > lastsMs) await drill.leaveAlone(0)
  await drill.heal()
}

/** Heals what is still broken. Then clients have to be served, also while nodes come back. */
async function healAndHold(stage: Stage, log: PhaseLog, isDone = false) {
  const { plan, signal, drill, clients, events } = stage
  await log.phase('heal', 'cluster', async () => {
    await log.attempt('cluster', () => drill.checkRepairs(signal))
    if (isDone) await log.attempt('cluster', () => drill.checkPostconditions())
    await drill.heal({ signal })
  })
  const isRepaired = isDone && !drill.hasMissedPostcondition
  // After a failure there is no further repair: a new leader comes soon or never.
  const withinMs =
    plan.holdMs + (isRepaired ? Math.max(minutes(1), timeForRecovery(plan)) : seconds(10))
  const served = async (sinceMs: number) => {
    await clients.served(sinceMs, plan.holdMs, withinMs)
    return true
  }
  if (!(await log.phase('hold', 'cluster', () => served(events.clock.now())))) return false
  // Nodes that come back get their data from the leader, and clients may notice that.
  const areBack = await log.phase('return', 'cluster', async () => {
    // The outage has ended, so this does not shorten the recovery time.
    await drill.unsealRestartedNodes(signal)
    // The postcondition has waited for them already, and the run has failed.
    const limit = drill.hasMissedPostcondition && { withinMs: seconds(10) }
    await (await servingCluster(stage)).waitUntilHealthy({ signal, ...limit })
    // All responses until now must have arrived, too: a pending request may
    // show an outage that has just begun.
    return served(events.clock.now() - plan.holdMs)
  })
  return areBack ?? false
}

/** Gives the applications their time after Vault. Without a repaired cluster, no wait would help. */
async function watchApplications(stage: Stage, log: PhaseLog, isRepaired: boolean): Promise<void> {
  const { applications, signal } = stage
  if (applications === undefined || !isRepaired) return
  await log.phase('applications', 'cluster', () => applications.waitForRecovery(signal))
}

/** Where there are two regions: the one that serves. */
const servingCluster = async ({ cluster }: Stage): Promise<Cluster> =>
  cluster.can.regions?.serving() ?? cluster

/** Another process reads every secret back. */
async function readSecretsBack(stage: Stage, cluster: Cluster, signal: AbortSignal) {
  const { plan, folder, events, reader } = stage
  const via = await chooseVia(plan, () => cluster.healths())
  const access = { token: cluster.data.clientsToken, path: cluster.clientPath }
  const endpoint = cluster.endpoint(via)
  await reader.readBack({ folder, clock: events.clock, via, endpoint, ...access, signal })
}

/** The user's cluster stays in use, so its owner has to know whether a stopped drill has lost writes. */
async function readBackAfterStop(stage: Stage): Promise<void> {
  const signal = AbortSignal.timeout(minutes(2))
  await stage.cluster.waitForLeader(signal)
  await readSecretsBack(stage, stage.cluster, signal)
}

/** Reads change no disk, so the nodes are checked meanwhile. A failed check never ends the reads. */
async function readAllBack(stage: Stage, isServed: boolean) {
  const cluster = await servingCluster(stage)
  const secrets = readSecretsBack(stage, cluster, stage.signal)
  const nodes = checkNodes(stage, cluster, isServed, secrets)
  await Promise.allSettled([secrets, nodes])
  await secrets
  await nodes
}

/** Checks what needs the root token or the disks: all nodes have the same data. */
async function checkNodes(
  stage: Stage,
  cluster: Cluster,
  isServed: boolean,
  secrets: Promise<void>,
) {
  const { signal, events } = stage
  // A broken cluster may still come back during the reads.
  if (!isServed) await secrets
  await cluster.waitUntilHealthy({ signal, ...(!isServed && { withinMs: seconds(5) }) })
  if (cluster.guest !== undefined) return
  await checkNamespace(cluster, events, signal)
  await checkSyntheticData(cluster, events, signal)
  // A restore inside a pod needs the next check too.
  if (ofType(events.all, 'step').some(({ origin }) => origin !== 'built-in')) {
    await recordUnseenRestores(stage.cluster, events, await stage.cluster.logs())
  }
  // The next check then restarts a node.
  if (ofType(events.all, 'restore').length > 0) await secrets
  if (!(await checkRestartAfterRestore(cluster, events, signal))) return
  await recordCopies(cluster, events, signal)
}

/** Saves the server logs, and checks for leftovers of the faults. */
async function collect({ plan, folder, signal, events, cluster, earlierLogs, endWatch }: Stage) {
  // If a node does not respond now, the record has its version from the start.
  if (cluster.wasChanged || plan.upgradeTo) await recordServers(cluster, events).catch(() => {})
  const logs = await cluster.logs()
  for (const [name, log] of Object.entries(logs)) {
    saveLog(folder, name, dropEarlierLines(log, earlierLogs[name] ?? ''))
  }
  await recordUnseenRestores(cluster, events, logs)
  if (!signal.aborted) for (const trouble of await cluster.findLeftovers()) events.add(trouble)
  endWatch()
}
