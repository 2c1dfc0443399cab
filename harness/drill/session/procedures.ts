import { addAbortListener } from 'node:events'
import { replicateBackups } from '../../cluster/aws/replication.ts'
import { minutes, seconds } from '../../lib/time.ts'
import { pause } from '../../lib/until.ts'
import { findProcedure, getProcedureOrigin } from '../../runbook/find-procedure.ts'
import type { ProcedureOptions } from '../../runbook/operator.ts'
import { describeSite } from '../../runbook/prepare-host.ts'
import type { Procedure, ProcedureStep } from '../../runbook/procedure.ts'
import { hasNeed, hasRole } from '../../runbook/procedure-table.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import { CLIENT_TIMEOUT_MS } from '../../verdict/record/timeout.ts'
import { type ProcedureRun, prepareChecks } from '../checks/postconditions/condition.ts'
import { listConditions } from '../checks/postconditions/table.ts'
import { recordUnseenSnapshots } from '../checks/unseen-restores.ts'
import { deriveValues } from '../faults/deletion.ts'
import type { PlannedFault } from '../faults/fault.ts'
import { isInOutage } from '../traffic/start-clients.ts'
import type { ActiveFaults } from './active-faults.ts'
import type { Backups } from './backups.ts'
import { type Context, hasOtherClients, listCurrentObjectives } from './context.ts'
import { findDeclaredProcedure } from './session.decide.ts'
import { toRunbookCommand } from './stopped-procedure.ts'

/** One run of a procedure. */
type StartedRun = ProcedureRun & {
  /** The procedure was asked to stop before its last step. */
  readonly isPartial: boolean
  /** The faults that were active when the procedure began. */
  readonly faults: readonly PlannedFault[]
}

/** Runs the procedures of one scenario on the operator's host, each with its checks. */
export class Procedures {
  readonly #context: Context
  readonly #faults: ActiveFaults
  readonly #backups: Backups

  constructor(context: Context, faults: ActiveFaults, backups: Backups) {
    this.#context = context
    this.#faults = faults
    this.#backups = backups
  }

  /** Returns the procedure that {@link run} runs: the user's, or else the built-in one. */
  find(written: string): Procedure {
    const { cluster, runbook, current } = this.#context
    const declared = current.running?.procedures.find((each) => each.written === written)
    return findProcedure(declared?.name ?? written, { runbook, ...describeSite(cluster) })
  }

  /**
   * Runs a procedure, and checks its postcondition.
   * @param written the name or the path, as the scenario has it
   * @throws {StepFailed} when a step fails
   * @throws {PostconditionMissed} if the postcondition is missed; after a fault, a later call throws
   */
  async run(written: string, options: ProcedureOptions = {}): Promise<void> {
    const context = this.#context
    const { plan, cluster, events, runbook, askWho, checks, obstacles, overhead, signal } = context
    const { losses, current } = context
    const { procedure, values } = this.#resolve(written, options)
    signal.throwIfAborted()
    const operator = await context.operator.open()
    await this.#provideReplicas(procedure)
    if (this.#faults.active.length === 0) {
      await overhead.include(async () => losses?.beforeProcedure(procedure, current.step))
    }
    const faults = this.#faults.beginProcedure()
    context.commands.push(toRunbookCommand(procedure, values))

    const incident = this.#faults.describeForOperator(values)
    const setup = { runbook, site: plan.site, incident }
    const ending = new AbortController()
    const attempt: StartedRun = {
      procedure,
      values,
      faults,
      cluster,
      events,
      origin: getProcedureOrigin(procedure, runbook),
      isRepair: faults.length > 0,
      isPartial: (options.interrupt ?? options.lastStep) !== undefined,
      mayBeUnreachable: this.#faults.mayBeUnreachable,
      probeRequests: context.probeRequests,
      ended: ending.signal,
      runAgain: () =>
        obstacles.during('procedure', () => operator.run(procedure, { ...setup, values })),
      watchNodes: (needed, region) => obstacles.ofNodes(needed, region),
    }
    const onStep = this.#waitAtManualSteps(options.onStep)
    const perform = () =>
      obstacles.during('procedure', () =>
        overhead.exclude(() =>
          operator.run(procedure, { ...setup, askWho, ...options, values, onStep }),
        ),
      )

    // Closing the shell ends its running command.
    using _ = addAbortListener(signal, () => void operator.close().catch(() => {}))
    try {
      const conditions = listConditions(procedure, runbook, hasOtherClients(context))
      const prepare = () => prepareChecks(attempt, conditions)
      await overhead.include(() =>
        checks.around(attempt, () => this.#performAndRecord(attempt, perform), prepare),
      )
    } catch (error) {
      signal.throwIfAborted()
      throw error
    } finally {
      ending.abort()
    }
  }

  /** Runs the user's backup job while the servers refuse snapshots, and records what it does then. */
  async checkBadNight(written: string): Promise<void> {
    const { plan, events, runbook, obstacles, signal } = this.#context
    const { procedure, values } = this.#resolve(written, {})
    if (getProcedureOrigin(procedure, runbook) === 'built-in') {
      return void events.add({ type: 'note', text: 'the project has no backup job of its own' })
    }
    const operator = await this.#context.operator.open()
    await this.#backups.checkBadNight(procedure, (limit) => {
      const stop = AbortSignal.any([limit, signal])
      // The strict shell would supply the error that the job lacks.
      const options = { runbook, site: plan.site, values, stop, trustsScripts: true }
      return obstacles.during('procedure', () => operator.run(procedure, options))
    })
  }

  /** Copies the pending backups for a procedure that reads them. During a fault, none arrives. */
  async #provideReplicas(procedure: string): Promise<void> {
    const { cluster, overhead } = this.#context
    const isNeeded = cluster.can.regions && hasNeed(procedure, 'replicas')
    if (!isNeeded || this.#faults.active.length > 0) return
    await overhead.include(() => replicateBackups(cluster.data.awsUrl, cluster.names))
  }

  /** Returns the name and the variables of a procedure. @throws if its step does not declare it */
  #resolve(written: string, options: ProcedureOptions) {
    const { running } = this.#context.current
    const declared = running && findDeclaredProcedure(running, written)
    const procedure = declared?.name ?? written
    const derived = deriveValues(procedure, this.#faults.active)
    return { procedure, values: { ...derived, ...declared?.values, ...options.values } }
  }

  /** Runs the steps of a procedure, and records the backups that the procedure has taken. */
  async #performAndRecord(attempt: StartedRun, perform: () => Promise<void>): Promise<void> {
    const { cluster, events, deletions, signal } = this.#context
    const { procedure, isRepair, isPartial } = attempt
    const isBackup = hasRole(procedure, 'backup')
    const begun = events.clock.now()
    if (isRepair) {
      await perform()
    } else {
      // Any procedure may take a snapshot, which the markers before and after it date.
      await (isBackup ? deletions.mark(signal) : deletions.tryToMark())
      await (isBackup && !isPartial ? this.#backups.take(attempt, perform) : perform())
      await deletions.tryToMark()
    }
    if (isBackup) this.#backups.markTaken()
    this.#faults.endProcedure(attempt.faults)
    await recordUnseenSnapshots(cluster, events)
    this.#backups.reportMissingHistory(procedure, begun)
    const jobs = (await cluster.can.workloads?.cronJobs()) ?? []
    if (jobs.length > 0) events.add({ type: 'cron-jobs', jobs })
  }

  /**
   * Extends `onStep` to wait for the applications at a manual step. Unattended manual steps take no
   * time. Without the wait, an application that recovers by itself, or through an earlier command,
   * would seem to need the later commands, and its RTO would include the manual step. Consecutive
   * manual steps share one wait.
   */
  #waitAtManualSteps(onStep: ProcedureOptions['onStep']) {
    const { applications, clients, askWho, signal } = this.#context
    let hasWaited = false
    return async (step: ProcedureStep, procedure: Procedure) => {
      await onStep?.(step, procedure)
      if (step.blocks.length > 0) hasWaited = false
      if (!isBetweenCommands(step, procedure)) return
      const isPlanned = listCurrentObjectives(this.#context).some(allowsOutage)
      if (isPlanned) await this.#letOutageEnd()
      else if (step.isAfterRecovery) await this.#waitForPendingRecovery()
      if (askWho || hasWaited || !applications || !clients?.isServed) return
      hasWaited = true
      await applications.waitForChecks(minutes(step.minutes ?? 0), signal)
    }
  }

  /** A planned outage includes each manual step that it outlasts, so an election must end before. */
  async #letOutageEnd(): Promise<void> {
    const { signal } = this.#context
    // The clients need this time to see each edge of an outage.
    await pause(CLIENT_TIMEOUT_MS, signal)
    await this.#waitForPendingRecovery()
    await pause(CLIENT_TIMEOUT_MS, signal)
  }

  /** An election may still be running, or the probe has not been called since the last command. */
  async #waitForPendingRecovery(): Promise<void> {
    const { cluster, clients, current, signal } = this.#context
    const end = performance.now() + seconds(15) + cluster.electionSlackMs
    const isDown = () => isInOutage(clients?.status.lanes ?? []) || current.probe?.isFailing
    while (isDown() && performance.now() < end) await pause(50, signal)
  }
}

const allowsOutage = (objective: Objective): boolean =>
  objective.kind === 'no-outage' && objective.ignoreBelowMs > 0

/** Whether a step is manual, and a later step has commands. */
const isBetweenCommands = (step: ProcedureStep, { steps }: Procedure): boolean =>
  step.blocks.length === 0 &&
  steps.some(({ number, blocks }) => number > step.number && blocks.length > 0)
