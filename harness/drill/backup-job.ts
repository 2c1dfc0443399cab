import { getBucket, listStored } from '../cluster/backup-store.ts'
import { mayBeSnapshot } from '../cluster/backups.ts'
import { hours } from '../lib/time.ts'
import type { ChangeRule } from '../verdict/record/changes.ts'
import { backdateFiles } from './backup-history.ts'
import { type AgedBackup, checkRetention, describeJob } from './backup-job.decide.ts'
import type { ProcedureRun } from './checks/postconditions/condition.ts'
import { readUserRequests } from './checks/postconditions/requests.ts'
import type { Plan } from './record/plan.ts'

/** Observes the runs of the user's own backup job in one scenario. */
export class BackupJob {
  readonly #backups: Plan['backups']
  readonly #excuse: (changes: readonly ChangeRule[]) => void
  /** The backdated snapshots that the job has not deleted. */
  #history: readonly AgedBackup[] = []
  /** When the first and the last run began, in Unix milliseconds. */
  #firstMs: number | undefined
  #lastMs = 0

  /** @param excuse gets the changes that the job makes to its own files, which are no side effects */
  constructor(backups: Plan['backups'], excuse: (changes: readonly ChangeRule[]) => void) {
    this.#backups = backups
    this.#excuse = excuse
  }

  readonly onAged = (backups: readonly AgedBackup[]): void => {
    this.#history = [...this.#history, ...backups]
  }

  /** Moves the newest backup back by one interval, as if the job were due again. */
  async letIntervalPass(run: ProcedureRun): Promise<void> {
    const { everyMs = hours(24) } = this.#backups ?? {}
    this.onAged((await backdateFiles(run, this.#lastMs, { copiesMs: [everyMs], everyMs })) ?? [])
  }

  /** Calls `work`, which runs the job once or several times, and judges what the job has deleted. */
  async judgeDeletions({ cluster, events }: ProcedureRun, work: () => Promise<void>) {
    this.#firstMs ??= cluster.now()
    const firstSeconds = Math.floor(this.#firstMs / 1000)
    const own = (await listStored(cluster)).filter(({ atSeconds }) => atSeconds >= firstSeconds)
    await work()
    const after = new Map((await listStored(cluster)).map((file) => [file.path, file.atSeconds]))
    const check = checkRetention(this.#history, [...after.keys()], this.#backups?.retentionMs)
    if (check) events.add(check)
    this.#history = this.#history.filter(({ path }) => after.has(path))
    const touched = own.filter(({ path, atSeconds }) => after.get(path) !== atSeconds)
    this.#excuse(
      touched.map(({ path }) => {
        return `${after.has(path) ? 'changes' : 'removes'} backups ${getBucket(cluster)}/${path}` as const
      }),
    )
  }

  /** Runs the job once, and records its token and the place of its snapshot. */
  async observe({ cluster, events }: ProcedureRun, take: () => Promise<void>): Promise<void> {
    const [begun, begunMs] = [events.clock.now(), cluster.now()]
    this.#lastMs = begunMs
    await take()
    const requests = await readUserRequests({ cluster, events, hasOtherClients: false }, begun)
    const stored = (await listStored(cluster))
      .filter((file) => mayBeSnapshot(file) && file.atSeconds >= Math.floor(begunMs / 1000))
      .map(({ name }) => name)
    events.add(describeJob({ requests, begunMs, stored, nodes: cluster.nodes }))
  }
}
