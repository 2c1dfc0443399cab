import { listVolume } from '../../cluster/backup-store.ts'
import { mayBeSnapshot } from '../../cluster/backups.ts'
import type { VolumeFolder } from '../../cluster/cluster.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { hasNeed, PROCEDURES } from '../../runbook/procedure-table.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import { backUpWithHistory, CHOICE, type OnAged } from '../backups/backup-history.ts'
import { BackupJob } from '../backups/backup-job.ts'
import type { RunJob } from '../backups/bad-night.ts'
import type { ProcedureRun } from '../checks/postconditions/condition.ts'
import type { Context } from './context.ts'

/** The backups that the procedures of one scenario take. */
export class Backups {
  readonly #context: Context
  readonly #job: BackupJob
  #hasRunProcedure = false

  constructor(context: Context) {
    const { plan, checks } = context
    this.#context = context
    this.#job = new BackupJob(plan.backups, (changes) => checks.sideEffects?.exclude(changes))
  }

  /** Whether a backup was taken. A backup inside a pod may have no `snapshot` event yet. */
  get hasAny(): boolean {
    return this.#hasRunProcedure || ofType(this.#context.events.all, 'snapshot').length > 0
  }

  /**
   * Runs a backup procedure. A restore and the user's own job need older backups beside the new one.
   * @param perform runs the procedure once
   */
  async take(procedure: ProcedureRun, perform: () => Promise<void>): Promise<void> {
    const { plan, deletions, signal } = this.#context
    const { objectives, backups } = plan
    const isFirst = !this.#hasRunProcedure
    const mark = () => deletions.mark(signal)
    const run = { ...procedure, isFirst, objectives, backups, mark, signal }
    if (procedure.origin === 'built-in') {
      return this.#needsHistory() ? backUpWithHistory(run, perform) : perform()
    }
    // A standby cannot save a snapshot, and no job is expected to survive the seconds of a failover.
    await procedure.cluster.waitForRouting(signal)
    const job = this.#job
    const observe = () => job.observe(procedure, perform)
    if (isFirst) {
      const work = (onAged: OnAged) => backUpWithHistory({ ...run, onAged }, observe)
      return job.runFirst(procedure, work, () => mark().then(observe))
    }
    await job.runAgain(procedure, async () => {
      if (this.#needsHistory()) return backUpWithHistory(run, observe)
      await job.letIntervalPass(procedure)
      await observe()
    })
  }

  /** Checks what the user's job does when the servers refuse its snapshot request. */
  async checkBadNight(procedure: string, run: RunJob): Promise<void> {
    if (!this.#hasRunProcedure) {
      throw new WrongInput(
        "backupFailsSafely() needs an earlier backup; put runbook('backup') before that step",
      )
    }
    await this.#job.checkBadNight(procedure, run, this.#context)
  }

  /** Notes that a backup procedure has ended, also one that did not run through {@link take}. */
  markTaken(): void {
    this.#hasRunProcedure = true
  }

  /**
   * Records that the choice of a restore stays untested, if a procedure with another name has saved
   * the only backup.
   * @param begun when the procedure began, in milliseconds on the run's clock
   */
  reportMissingHistory(procedure: string, begun: number): void {
    const { events } = this.#context
    const hasSaved = ofType(events.all, 'snapshot').some(({ at }) => at > begun)
    if (hasSaved && !PROCEDURES.has(procedure) && !this.#hasRunProcedure && this.#needsHistory()) {
      const why = 'the drill simulates older backups only for a procedure named "backup"'
      events.notChecked(CHOICE, why)
    }
  }

  /** Lists the Kubernetes volumes that hold a snapshot now, for {@link recordLoss}. */
  async listFilledVolumes(): Promise<readonly VolumeFolder[]> {
    const { cluster } = this.#context
    const folder = cluster.names.backupFolder
    if (folder === undefined) return []
    const volumes = await cluster.findVolumeFolders(folder)
    const files = await Promise.all(volumes.map((each) => listVolume(each, folder)))
    return volumes.filter((_, i) => files[i]?.some(mayBeSnapshot))
  }

  /** Records which volumes a fault has destroyed. @param before from {@link listFilledVolumes} */
  async recordLoss(before: readonly VolumeFolder[]): Promise<void> {
    const { cluster, events } = this.#context
    if (before.length === 0) return
    const after = await cluster.findVolumeFolders(cluster.names.backupFolder ?? '')
    const claims = before
      .filter(({ path }) => !after.some((each) => each.path === path))
      .map(({ claim }) => claim)
    if (claims.length > 0) events.add({ type: 'backups-lost', claims })
  }

  /** Whether the scenario restores a backup. */
  #needsHistory(): boolean {
    const { plan } = this.#context
    const hasRpo = plan.objectives.some(({ kind }) => kind === 'rpo')
    const procedures = plan.steps.flatMap((step) => step.procedures)
    return hasRpo || procedures.some((name) => hasNeed(name, 'backup-history'))
  }
}
