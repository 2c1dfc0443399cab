import { minutes, seconds } from '../../lib/time.ts'
import { ignoreTimeout, pause } from '../../lib/until.ts'
import { findProcedure, getProcedureOrigin } from '../../runbook/find-procedure.ts'
import type { ProcedureOptions } from '../../runbook/operator.ts'
import { describeSite } from '../../runbook/prepare-host.ts'
import type { Procedure, ProcedureStep } from '../../runbook/procedure.ts'
import { hasRole } from '../../runbook/procedure-table.ts'
import { TOGETHER_MS } from '../../verdict/availability/groups.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import { CLIENT_TIMEOUT_MS } from '../../verdict/record/timeout.ts'
import { recordUnseenSnapshots } from '../checks/unseen-restores.ts'
import type { PlannedFault } from '../faults/fault.ts'
import type { ActiveFaults } from './active-faults.ts'
import type { Backups } from './backups.ts'
import { type Context, hasOtherClients, listCurrentObjectives } from './context.ts'
import { runProcedure, type StartedRun } from './run-procedure.ts'
import { findDeclaredProcedure } from './session.decide.ts'
import { toRunbookCommand } from './stopped-procedure.ts'

/** Runs the procedures of one scenario, and records what its measurements need to know about them. */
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
    if (this.#faults.active.length === 0) {
      await overhead.include(async () => losses?.beforeProcedure(procedure, current.step))
    }
    const faults = this.#faults.beginProcedure()
    context.commands.push(toRunbookCommand(procedure, values))

    const onStep = this.#waitAtManualSteps(options.onStep)
    const setting = { cluster, events, operator, checks, signal, faults: this.#faults.located }
    await overhead.include(() =>
      runProcedure(
        { ...setting, hasOtherClients: hasOtherClients(context) },
        procedure,
        { runbook, site: plan.site, askWho, ...options, values, onStep },
        {
          isRepair: faults.length > 0,
          mayBeUnreachable: this.#faults.mayBeUnreachable,
          probeRequests: context.probeRequests,
          watchNodes: (needed, region) => obstacles.ofNodes(needed, region),
          measure: (attempt, perform) =>
            this.#performAndRecord(attempt, faults, () =>
              obstacles.during('procedure', () => overhead.exclude(perform)),
            ),
          repeat: (perform) => obstacles.during('procedure', perform),
        },
      ),
    )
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

  /** Returns the name and the variables of a procedure. @throws if its step does not declare it */
  #resolve(written: string, options: ProcedureOptions) {
    const { running } = this.#context.current
    const declared = running && findDeclaredProcedure(running, written)
    const procedure = declared?.name ?? written
    return { procedure, values: { ...declared?.values, ...options.values } }
  }

  /** Runs the steps of a procedure, and records the backups that the procedure has taken. */
  async #performAndRecord(
    attempt: StartedRun,
    faults: readonly PlannedFault[],
    perform: () => Promise<void>,
  ): Promise<void> {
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
    this.#faults.endProcedure(faults)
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
    // The clients need this time to see the start of an outage.
    await pause(CLIENT_TIMEOUT_MS, this.#context.signal)
    await this.#waitForPendingRecovery()
  }

  /** An election may still be running, or the probe has not been called since the last command. */
  async #waitForPendingRecovery(): Promise<void> {
    const { cluster, clients, current, signal } = this.#context
    const withinMs = seconds(15) + cluster.electionSlackMs
    const end = performance.now() + withinMs
    // A load balancer that still routes to the former leader serves only some requests.
    await clients?.waitUntilServed(0, TOGETHER_MS, { withinMs, signal }).catch(ignoreTimeout)
    while (current.probe?.isFailing && performance.now() < end) await pause(50, signal)
  }
}

const allowsOutage = (objective: Objective): boolean =>
  objective.kind === 'no-outage' && objective.ignoreBelowMs > 0

/** Whether a step is manual, and a later step has commands. */
const isBetweenCommands = (step: ProcedureStep, { steps }: Procedure): boolean =>
  step.blocks.length === 0 &&
  steps.some(({ number, blocks }) => number > step.number && blocks.length > 0)
