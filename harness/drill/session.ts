import { addAbortListener } from 'node:events'
import { listStored } from '../cluster/backup-store.ts'
import { mayBeSnapshot } from '../cluster/backups.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { restartNode, waitUntilNodeServes } from '../cluster/form-cluster.ts'
import { type Alert, findAlertProcedure } from '../cluster/monitoring.ts'
import { choose } from '../lib/choose.ts'
import { type Duration, minutes, parseMs, seconds } from '../lib/time.ts'
import { NotYet, pause, until } from '../lib/until.ts'
import { findProcedure, getProcedureOrigin } from '../runbook/find-procedure.ts'
import { type Operator, openOperator, type ProcedureOptions } from '../runbook/operator.ts'
import { describeSite } from '../runbook/prepare-host.ts'
import type { Procedure, Step } from '../runbook/procedure.ts'
import { hasNeed, hasRole } from '../runbook/procedure-table.ts'
import type { UserRunbook } from '../runbook/user-runbook.ts'
import { listInjectedFaults, ofType } from '../verdict/judge/timeline.ts'
import type { EventLog } from '../verdict/record/event-log.ts'
import type { CheckTitle } from '../verdict/record/record.ts'
import type { Applications } from './applications/applications.ts'
import { backUpWithHistory } from './backup-history.ts'
import { BackupJob } from './backup-job.ts'
import { type Check, runCheck } from './checks/check.ts'
import { type ProcedureRun, prepareChecks } from './checks/postconditions/condition.ts'
import { readUserRequests } from './checks/postconditions/requests.ts'
import { listConditions } from './checks/postconditions/table.ts'
import { ProcedureChecks } from './checks/procedure-checks.ts'
import { readInventory, readLastingWrites } from './checks/side-effects/inventory.ts'
import { SideEffects } from './checks/side-effects/side-effects.decide.ts'
import { recordUnseenSnapshots } from './checks/unseen-restores.ts'
import { deriveValues } from './faults/deletion.ts'
import {
  describeFault,
  describeIncident,
  type Fault,
  formatPlannedFault,
  healFaults,
  injectFaults,
  type PlannedFault,
  planFault,
  probe,
  summarizeProbes,
  waitUntilFaultGone,
} from './faults/fault.ts'
import type { Plan } from './record/plan.ts'
import type { Drill, RestoredObject } from './scenario/drill.ts'
import { type Action, listRepairSteps, type Step as ScenarioStep } from './scenario/steps.ts'
import * as decide from './session.decide.ts'
import { getFailoverWaitMs, getRecoveryWaitMs } from './timeouts.ts'
import { DeletionClient } from './traffic/deletion-client.ts'
import type { Clients } from './traffic/start-clients.ts'

/** Just after a procedure, a request may still fail. So checks wait up to this long. */
const AFTER_PROCEDURE_MS = seconds(20)

/** A burst of writes goes on this long after its fault, so it has ended before the hold time has. */
const BURST_AFTER_MS = 1500

/** After an abort, a step has this long to finish an injection or a command. */
const ABANDON_AFTER_MS = seconds(30)

type Parts = {
  readonly cluster: Cluster
  readonly events: EventLog
  /** Unset if no clients measure the run. */
  readonly clients: Clients | undefined
  readonly applications?: Applications | undefined
  /** The alerts that were delivered so far. The caller appends to this list. */
  readonly alerts: readonly Alert[]
  readonly plan: Plan
  readonly runbook?: UserRunbook | undefined
  readonly askWho?: ProcedureOptions['askWho']
  readonly signal: AbortSignal
}

type Treatment = 'nothing' | 'a procedure failed' | 'a procedure ran'
type HealOptions = { readonly only?: string; readonly signal?: AbortSignal }

/**
 * The faults and procedures of one run, and the checks around them. Each call is recorded. Steps see
 * a session only as a {@link Drill}, which documents its public members.
 */
export class Session implements Drill {
  /** It is loaded before the first step with code, because that takes 0.1 s. */
  vault!: Drill['vault']
  targets: readonly string[] = []
  readonly cluster: Cluster
  readonly signal: AbortSignal
  readonly #parts: Parts
  /** Faults that are not healed yet, and what was done about them since. */
  readonly #activeFaults = new Map<PlannedFault, Treatment>()
  /** Nodes whose faults were healed, and that no procedure had to bring back. */
  readonly #healedNodes = new Set<string>()
  #operator: Promise<Operator> | undefined
  readonly checks: ProcedureChecks
  readonly #endRestartWatch: () => void
  /** The current step of the scenario, and the part of it that runs. Unset outside of a scenario. */
  #step: number | undefined
  #running: ScenarioStep | undefined
  readonly #deletions: DeletionClient
  #faults = 0
  #burstTimer: NodeJS.Timeout | undefined
  /** How many alerts were delivered before the current incident, unless it is the first. */
  #earlierAlerts = 0
  #hasRunBackup = false
  readonly #backupJob: BackupJob

  constructor(parts: Parts) {
    this.#parts = parts
    this.cluster = parts.cluster
    const source = { ...parts, hasOtherClients: hasOtherClients(parts) }
    const sideEffects = new SideEffects({
      ...parts,
      read: () => readInventory(parts.cluster, parts.plan.runbook !== undefined),
      async readWrites(sinceMs, earlier) {
        const requests = await readUserRequests(source, sinceMs)
        return requests.length === 0 ? [] : readLastingWrites(parts.cluster, requests, earlier)
      },
    })
    this.#backupJob = new BackupJob(parts.plan.backups, (changes) => sideEffects.exclude(changes))
    this.checks = new ProcedureChecks(parts, sideEffects)
    this.signal = AbortSignal.any([parts.signal, this.checks.failed])
    this.#deletions = new DeletionClient(parts.cluster, parts.events, parts.plan.deletedFolders)
    this.#endRestartWatch = parts.cluster.watchRestarts((node, decision) =>
      parts.events.add({ type: 'service-manager', node, decision }),
    )
    // Steps destructure their argument.
    const members = Object.getOwnPropertyDescriptors(Session.prototype)
    for (const [name, { value }] of Object.entries(members)) {
      if (typeof value === 'function') Object.assign(this, { [name]: value.bind(this) })
    }
  }

  /** Makes a step of the scenario the current one. @param number its position, from 1 */
  async beginStep(number: number, step: ScenarioStep): Promise<void> {
    this.#step = number
    this.#running = step
    await this.#deletions.tryToMark()
    if (step.faults.length > 0 && this.#faults > 0) this.#earlierAlerts = this.alerts.length
    if ([step, ...listRepairSteps(step)].some(({ type }) => type === 'code')) {
      this.vault ??= await this.cluster.vault('balancer').verbs({ signal: this.signal })
    }
  }

  /** Runs a step, or a part of a repair. Code that ignores `signal` cannot keep the run waiting. */
  async act(action: Action): Promise<void> {
    this.signal.throwIfAborted()
    this.#running = action
    const abandoned = Promise.withResolvers()
    using _ = addAbortListener(this.signal, () => {
      setTimeout(abandoned.reject, ABANDON_AFTER_MS, this.signal.reason).unref()
    })
    await Promise.race([action.run(this), abandoned.promise])
  }

  /** Ends an incident, so that later procedures do not count as its repair. */
  forgetFaults(): void {
    this.#activeFaults.clear()
    this.targets = []
  }

  /** Injects faults at the same time, and returns when each one was witnessed. */
  inject(...faults: readonly Fault[]): Promise<void> {
    return this.#inject(faults)
  }

  /**
   * Injects the faults of an incident. Code may inject a fault at any time, but an incident begins
   * only in a steady cluster.
   * @throws {Unsteady} instead of the injection, if a request has just failed
   */
  beginIncident(faults: readonly Fault[]): Promise<void> {
    return this.#inject(faults, () => this.#parts.clients?.requireSteady())
  }

  /** @param lastCheck runs just before the injection */
  async #inject(faults: readonly Fault[], lastCheck?: () => void): Promise<void> {
    const { plan, clients, applications, events, signal } = this.#parts
    if (this.#running) decide.requireDeclaredFaults(this.#running, faults)
    await this.checkPostconditions()
    await this.startNewInstances()
    const { sideEffects } = this.checks
    // Sample the baseline for side effects. The operator's host adds policies, so wait for it first.
    if (this.#activeFaults.size === 0 && (await this.#operator)) await sideEffects?.sample()
    await this.#deletions.release(faults, signal)
    const planned = await Promise.all(
      faults.map((fault) => planFault(this.cluster, fault, ++this.#faults)),
    )
    if (decide.isDisaster(planned, this.cluster.nodes)) await this.#loseOperatorFiles()
    await this.#deletions.recordVersions(planned)
    for (const fault of planned) sideEffects?.exclude(fault.kind.changes?.(this.cluster, fault))
    for (const fault of faults) {
      events.add({ type: 'note', text: `${describeFault(fault)}: ${fault.kind.description}` })
    }
    if (!planned.every(({ kind }) => kind.keepsWrites)) {
      // Send a burst of writes, because a crash is most likely to lose the most recent ones.
      clearTimeout(this.#burstTimer) // the timer of the previous fault would end this burst
      clients?.burst(true)
      await pause(1000, signal)
      await clients?.waitForWrites(0.65 * plan.clients.burst)
      this.#burstTimer = setTimeout(() => clients?.burst(false), BURST_AFTER_MS).unref()
    }
    lastCheck?.()
    for (const fault of planned) this.#activeFaults.set(fault, 'nothing')
    this.targets = [...new Set([...this.targets, ...planned.flatMap(({ on }) => on)])]
    await injectFaults(this.cluster, planned, events, signal)
    applications?.afterFault()
    await this.#deletions.watch(planned)
  }

  async #loseOperatorFiles(): Promise<void> {
    const removed = await (await this.#operator)?.removeLeftovers(this.#parts.runbook?.survives)
    if (!removed?.length) return
    this.note(
      "the operator's host is lost too, with the files that procedures left outside of backups.location and runbook.survives",
    )
  }

  /**
   * Starts the application instances that are newer than the backup, which takes seconds. The first
   * `inject` calls this, so call it earlier only if the exact time of the fault matters.
   */
  async startNewInstances(): Promise<void> {
    const { applications, events, signal } = this.#parts
    // A backup taken inside a pod has no `snapshot` event yet, so check the flag too.
    const hasBackup = this.#hasRunBackup || ofType(events.all, 'snapshot').length > 0
    await applications?.beforeFault(hasBackup, signal)
  }

  /**
   * Records for each fault whether a procedure has repaired it. Call this after the repair and
   * before `heal`, so that the procedure gets no credit for the healing.
   */
  async checkRepairs(signal = this.signal): Promise<void> {
    const attempted = [...this.#activeFaults].filter(([{ kind }, since]) => {
      return since === 'a procedure ran' && kind.isRepairable
    })
    const checks = attempted.map(async ([fault]) => {
      const wait = { withinMs: AFTER_PROCEDURE_MS + this.cluster.electionSlackMs, signal }
      const observe = async () => {
        const recovered = this.#deletions.waitForRecovery(fault, wait)
        await (recovered ?? waitUntilFaultGone(this.cluster, fault, wait))
        return 'yes'
      }
      const check: Check = { kind: 'repair', title: 'the fault is gone', fault: fault.id, observe }
      await runCheck(check, { ...this.#parts, signal })
      // Later procedures are not responsible for this fault.
      if (fault.kind.heal === undefined) this.#activeFaults.delete(fault)
    })
    await Promise.all(checks)
    await this.#deletions.settle()
    await this.checks.compareSideEffects(signal)
  }

  /**
   * Waits for the postconditions of repairs, which are checked while the scenario goes on.
   * @throws {PostconditionMissed}
   */
  async checkPostconditions(): Promise<void> {
    await this.checks.settle()
  }

  get hasMissedPostcondition(): boolean {
    return this.checks.failed.aborted
  }

  /**
   * Heals all faults. After a procedure, it first waits until clients are served, so that the record
   * shows what the procedure alone has repaired. Returns what could not be undone.
   * @param only heals only faults of this kind; a later procedure gets no credit for them
   */
  async heal({ only, signal = this.signal }: HealOptions = {}): Promise<readonly string[]> {
    const { clients, events } = this.#parts
    const entries = [...this.#activeFaults].filter(([{ kind }]) => {
      return kind.heal !== undefined && (only === undefined || kind.name === only)
    })
    // A missed postcondition aborts the drill's `signal`, but the faults must still be healed.
    await this.checkPostconditions().catch(() => {})
    if (entries.some(([, since]) => since === 'a procedure ran')) {
      const withinMs = AFTER_PROCEDURE_MS + this.cluster.electionSlackMs
      // If clients are not served, the judge sees that in the record.
      await clients?.waitUntilServed(events.clock.now(), 500, withinMs).catch(() => {})
    }
    // Verify that untreated faults are still active.
    const alone = entries.filter(([, since]) => since === 'nothing')
    await Promise.all(alone.map(([fault]) => this.#checkStillActive(fault)))
    const faults = entries.map(([fault]) => fault)
    for (const fault of faults) this.#activeFaults.delete(fault)
    for (const [{ kind, on }, since] of entries) {
      const hadProcedure = since !== 'nothing'
      if (hadProcedure && kind.isRepairable) continue
      // A node that a procedure left sealed must not be unsealed as part of the healing.
      const sealed = hadProcedure ? await this.#listShamirSealedNodes() : []
      for (const node of on) if (!sealed.includes(node)) this.#healedNodes.add(node)
    }
    return healFaults(this.cluster, faults, events, signal)
  }

  /** Returns the sealed nodes, if the cluster has a Shamir seal. */
  async #listShamirSealedNodes(): Promise<readonly string[]> {
    if (this.cluster.data.options.seal !== 'shamir') return []
    const healths = await this.cluster.healths()
    return this.cluster.nodes.filter((node) => healths.get(node) === 'sealed')
  }

  /**
   * Stands in for the key holders of a Shamir seal: unseals the nodes that a fault or its healing
   * has restarted, except those that a procedure had to bring back. No manual time is recorded, so
   * call this only while no recovery is being measured.
   */
  async unsealRestartedNodes(signal = this.signal): Promise<void> {
    const { cluster } = this
    if (cluster.data.options.seal !== 'shamir') return
    const ofPlatform = [...this.#activeFaults].flatMap(([fault, since]) =>
      since === 'nothing' && this.#endsByItself(fault) ? fault.on : [],
    )
    const healths = await cluster.healths()
    const nodes = cluster.nodes
      .filter((node) => this.#healedNodes.has(node) || ofPlatform.includes(node))
      .filter((node) => !['leader', 'standby'].includes(healths.get(node) ?? ''))
    this.#healedNodes.clear()
    if (nodes.length === 0) return
    this.note(`vault-drill stands in for the key holders of ${nodes.join(', ')}`)
    // A host may have to boot first.
    const wait = { withinMs: minutes(3), everyMs: 250, signal }
    await Promise.all(nodes.map((node) => waitUntilNodeServes(cluster, node, wait)))
  }

  /** Whether the platform or the service manager takes care of a fault, as far as the record shows. */
  #endsByItself({ id }: PlannedFault): boolean {
    const injected = listInjectedFaults(this.#parts.events.all)
    return injected.some((each) => each.fault === id && each.endsByItself)
  }

  async #checkStillActive(fault: PlannedFault): Promise<void> {
    if (this.#endsByItself(fault)) return
    const { missing } = await probe(this.cluster, fault).catch(() => ({ missing: [] }))
    if (missing.length === 0) return
    const text = `${formatPlannedFault(fault)} was over before it was healed: ${summarizeProbes(missing)}`
    this.#parts.events.add({ type: 'doubt', kind: 'fault-ended', text })
  }

  /**
   * Whether an active fault may keep a running server from responding, such as a partition.
   * Once a procedure repairs a fault, the fault no longer explains a hang.
   */
  mayBeUnreachable = (node: string): boolean =>
    [...this.#activeFaults].some(([{ kind, on }, since]) => {
      const mayBeRepaired = kind.isRepairable && since !== 'nothing'
      return on.includes(node) && kind.heal !== undefined && !mayBeRepaired
    })

  /**
   * Runs a procedure of the runbook on the operator's host, and checks its postcondition.
   * @throws {StepFailed} when a step fails
   * @throws {PostconditionMissed} if the postcondition is missed; after a fault, a later call throws
   */
  async runProcedure(procedure: string, options: ProcedureOptions = {}): Promise<void> {
    const { askWho, plan, events, runbook } = this.#parts
    const declared = this.#running && decide.findDeclaredValues(this.#running, procedure)
    const derived = deriveValues(procedure, [...this.#activeFaults.keys()])
    const values = { ...derived, ...declared, ...options.values }
    this.signal.throwIfAborted()
    const operator = await this.operator()
    const faults = [...this.#activeFaults.keys()]
    for (const fault of faults) this.#activeFaults.set(fault, 'a procedure failed')
    this.#healedNodes.clear()
    // Closing the shell ends its running command.
    const stop = () => void operator.close().catch(() => {})
    this.signal.addEventListener('abort', stop)
    const { cluster, mayBeUnreachable } = this
    const isRepair = faults.length > 0
    const setup = { runbook, site: plan.site, incident: describeIncident(cluster, faults, values) }
    const runAgain = () => operator.run(procedure, { ...setup, values })
    const origin = getProcedureOrigin(procedure, runbook)
    const ending = new AbortController()
    const attempt = { procedure, values, isRepair }
    const context = {
      ...attempt,
      cluster,
      events,
      origin,
      mayBeUnreachable,
      runAgain,
      ended: ending.signal,
    }
    const isPartial = (options.interrupt ?? options.lastStep) !== undefined
    const isBackup = hasRole(procedure, 'backup')
    const run = async () => {
      const onStep = this.#withTimeForApplications(options.onStep)
      const perform = () =>
        operator.run(procedure, { ...setup, askWho, ...options, values, onStep })
      // Any procedure may take a snapshot, which the markers before and after it date.
      if (!isRepair)
        await (isBackup ? this.#deletions.mark(this.signal) : this.#deletions.tryToMark())
      await (isBackup && !isRepair && !isPartial ? this.#backUp(context, perform) : perform())
      if (!isRepair) await this.#deletions.tryToMark()
      this.#hasRunBackup ||= isBackup
      // A scenario may have healed a fault meanwhile.
      for (const fault of faults.filter((each) => this.#activeFaults.has(each))) {
        this.#activeFaults.set(fault, 'a procedure ran')
      }
      await recordUnseenSnapshots(cluster, events)
      const jobs = (await cluster.can.workloads?.cronJobs()) ?? []
      if (jobs.length > 0) events.add({ type: 'cron-jobs', jobs })
    }
    try {
      const conditions = listConditions(procedure, runbook, hasOtherClients(this.#parts))
      const prepare = () => prepareChecks(context, conditions)
      await this.checks.around({ ...attempt, isPartial }, run, prepare)
    } catch (error) {
      this.signal.throwIfAborted()
      throw error
    } finally {
      ending.abort()
      this.signal.removeEventListener('abort', stop)
    }
  }

  /** Takes a backup. A restore and the user's own job need older backups beside it. */
  async #backUp(context: ProcedureRun, take: () => Promise<void>): Promise<void> {
    const { objectives, backups } = this.#parts.plan
    const [{ signal }, job, isFirst] = [this, this.#backupJob, !this.#hasRunBackup]
    const mark = () => this.#deletions.mark(signal)
    const run = { ...context, isFirst, objectives, backups, mark, signal }
    if (context.origin === 'built-in') {
      return this.#needsHistory() ? backUpWithHistory(run, take) : take()
    }
    const observe = () => job.observe(context, take)
    if (isFirst) {
      return job.runFirst(context, (onAged) => backUpWithHistory({ ...run, onAged }, observe))
    }
    await job.runAgain(context, async () => {
      if (this.#needsHistory()) return backUpWithHistory(run, observe)
      await job.letIntervalPass(context)
      await observe()
    })
  }

  /** Whether the scenario restores a backup. */
  #needsHistory(): boolean {
    const { plan } = this.#parts
    const hasRpo = plan.objectives.some(({ kind }) => kind === 'rpo')
    const procedures = plan.steps.flatMap((step) => step.procedures)
    return hasRpo || procedures.some((name) => hasNeed(name, 'backup-history'))
  }

  /**
   * Extends `onStep` to wait for the applications at a manual step. Unattended manual steps take no
   * time. Without the wait, an application that recovers by itself, or through an earlier command,
   * would seem to need the later commands, and its RTO would include the manual step. Consecutive
   * manual steps share one wait.
   */
  #withTimeForApplications(onStep: ProcedureOptions['onStep']) {
    const { applications, clients, askWho } = this.#parts
    let hasWaited = false
    return async (step: Step, procedure: Procedure) => {
      await onStep?.(step, procedure)
      const isBetweenCommands =
        step.blocks.length === 0 &&
        procedure.steps.some(({ number, blocks }) => number > step.number && blocks.length > 0)
      // An election may still be running.
      if (isBetweenCommands && step.isAfterRecovery) {
        const end = performance.now() + seconds(15) + this.cluster.electionSlackMs
        while (clients?.isServed === false && performance.now() < end) await pause(50, this.signal)
      }
      if (step.blocks.length > 0) hasWaited = false
      if (askWho || hasWaited || !isBetweenCommands || !applications || !clients?.isServed) return
      hasWaited = true
      await applications.waitForChecks(minutes(step.minutes ?? 0), this.signal)
    }
  }

  /** Returns the procedure that `runProcedure` runs: the user's, or else the built-in one. */
  findProcedure(procedure: string): Procedure {
    return findProcedure(procedure, { runbook: this.#parts.runbook, ...describeSite(this.cluster) })
  }

  /**
   * Restarts a node, unseals it if it has a Shamir seal, and waits until it serves. The restart is
   * recorded, so the judge does not take it for interference.
   */
  async restart(node: string): Promise<void> {
    const { cluster, events } = this.#parts
    await this.checkPostconditions()
    const from = events.clock.now()
    try {
      await restartNode(cluster, node, { withinMs: minutes(1), signal: this.signal })
    } finally {
      events.add({ type: 'restart', node, from, to: events.clock.now() })
    }
  }

  /** Lists the stored snapshots, the oldest first. */
  async backups(): Promise<readonly { readonly path: string }[]> {
    return (await listStored(this.cluster)).filter(mayBeSnapshot)
  }

  /** Variables of the procedure `upgrade`: the target release. */
  get upgrade() {
    const { product } = this.cluster
    return { package: product, version: this.#parts.plan.upgradeTo ?? '' }
  }

  /** Prepares the operator's host. That takes a second or two, so call this before the fault. */
  operator(): Promise<Operator> {
    const { cluster, events, runbook, applications } = this.#parts
    this.#operator ??= openOperator(cluster, events, runbook, applications)
    return this.#operator
  }

  /**
   * Waits until clients are served for the hold time without an error.
   * @param withinMs default: 2 min, or the tightest recovery objective if that is longer
   * @throws when the timeout expires
   */
  async served(withinMs = Math.max(minutes(2), getRecoveryWaitMs(this))): Promise<void> {
    const { clients, events, plan } = this.#parts
    await clients?.waitUntilServed(events.clock.now(), plan.holdMs, withinMs, this.signal)
  }

  /**
   * Waits for the cluster to recover by itself, and records a diagnosis if it does not.
   * @param withinMs extended past the failover limit, so that no repair can meet that objective
   */
  async leaveAlone(withinMs: number): Promise<void> {
    this.note('waiting for the cluster to recover by itself')
    const { clock } = this.#parts.events
    const from = clock.now()
    await this.served(Math.max(withinMs, getFailoverWaitMs(this))).catch(async () => {
      this.#parts.events.add({ type: 'wait', from, to: clock.now() })
      await this.diagnose()
    })
  }

  /**
   * Records why clients may not be served now, where the cluster can tell. A verdict quotes it only
   * for an outage that missed its limit.
   */
  async diagnose(): Promise<void> {
    const text = await this.cluster.diagnoseOutage()
    if (text !== undefined) this.#parts.events.add({ type: 'diagnosis', text })
  }

  /** Waits for a fixed time, and records why. */
  async wait(duration: Duration, why = `wait ${duration}`): Promise<void> {
    this.note(why)
    const { events } = this.#parts
    const from = events.clock.now()
    await pause(parseMs(duration), this.signal)
    events.add({ type: 'wait', from, to: events.clock.now() })
  }

  /** Retries `check` until it returns. `check` throws {@link NotYet} with what it saw instead. */
  async until<T>(what: string, check: () => T | Promise<T>, within: Duration = '1min'): Promise<T> {
    return until(what, check, { withinMs: parseMs(within), signal: this.signal })
  }

  /** The objectives of the current step, with the limits of the project and of the command line. */
  get objectives(): Plan['objectives'] {
    return this.#parts.plan.objectives.filter(({ step = this.#step }) => step === this.#step)
  }

  /** All alerts that were delivered so far. */
  get alerts(): readonly Alert[] {
    return this.#parts.alerts
  }

  /**
   * Waits until an alert reaches the person on call. If the project names its own alert for the
   * scenario, that alert counts instead, with the procedure of `name`.
   */
  async alert(name: string, status: Alert['status'] = 'firing'): Promise<Alert> {
    const { alerts } = this
    // Wait longer than the objective, so that the judge can say how late an alert was.
    const limits = this.#parts.plan.objectives.map((each) =>
      each.kind === 'alert' ? each.withinMs + seconds(30) : 0,
    )
    const wanted = this.#parts.plan.alert ?? name
    const find = () => {
      const found = alerts
        .slice(this.#earlierAlerts)
        .find((each) => each.status === status && each.name === wanted)
      if (found === undefined) {
        const states = new Set(alerts.map((each) => `${each.name} is ${each.status}`))
        throw new NotYet([...states].join(', ') || 'none')
      }
      // The user's rules need not link to a procedure.
      const procedure = this.cluster.data.options.alerts && findAlertProcedure(name)
      return procedure ? { ...found, procedure } : found
    }
    const withinMs = Math.max(minutes(3), ...limits)
    return until(`the alert ${wanted} is ${status}`, find, { withinMs, signal: this.signal })
  }

  /**
   * Records and returns whether the result of `find` equals `expected`. A mismatch fails the run,
   * but does not end the scenario.
   */
  async check(title: CheckTitle, expected: unknown, find: () => unknown): Promise<boolean> {
    const found = await Promise.try(find).catch((error: unknown) => {
      this.signal.throwIfAborted()
      return decide.describeFailure(error)
    })
    const event = decide.check(title, expected, found)
    this.#parts.events.add(event)
    return event.outcome === 'met'
  }

  /** Records the state of something after a restore. It is reported, and changes no verdict. */
  cameBack({ what, planted, found, advice }: RestoredObject): void {
    const outcome = found === undefined ? 'met' : 'missed'
    const texts = { title: what, detail: planted, saw: found ?? 'correct', hint: advice }
    this.#parts.events.add({ type: 'check', kind: 'after-restore', outcome, ...texts })
  }

  /** Records why the run cannot prove its objectives. The run can then fail, but not pass. */
  inconclusive(text: string): void {
    this.#parts.events.add({ type: 'doubt', kind: 'doubt', text })
  }

  /** Adds a sentence to the record. It does not change the verdict. */
  note(text: string): void {
    this.#parts.events.add({ type: 'note', text })
  }

  /** Chooses an item at random. Runs with the same seed choose the same item. */
  choose<T>(purpose: string, from: readonly [T, ...T[]]): T {
    return choose(this.#parts.plan.seed, purpose, from)
  }

  async close(): Promise<void> {
    this.#endRestartWatch()
    await (await this.#operator?.catch(() => undefined))?.close()
    await this.#deletions.close()
  }
}

/** Whether applications or the user's k6 script send requests that look like those of a procedure. */
const hasOtherClients = ({ applications, plan }: Parts): boolean =>
  applications !== undefined || plan.load?.script !== undefined

/** Gives the code of a step the whole session. The public API does not export this. */
export const withSession =
  (run: (session: Session) => unknown) =>
  (drill: Drill): unknown =>
    run(drill as Session)
