import { getBucket, listStored, type StoredFile } from '../../cluster/backup-store.ts'
import { mayBeSnapshot } from '../../cluster/backups.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { hours, minutes } from '../../lib/time.ts'
import type { ChangeRule } from '../../verdict/record/changes.ts'
import { type CheckScope, runCheck } from '../checks/check.ts'
import type { ProcedureRun } from '../checks/postconditions/condition.ts'
import { readUserRequests } from '../checks/postconditions/requests.ts'
import type { Plan } from '../record/plan.ts'
import { backdateFiles, type OnAged } from './backup-history.ts'
import { type AgedBackup, checkRetention, describeJob } from './backup-job.decide.ts'
import { checkBadNight } from './bad-night.decide.ts'
import { type RunJob, runBadNight } from './bad-night.ts'
import { tryLaterDays } from './file-names.ts'
import { type AppRole, findAppRole } from './job-credentials.decide.ts'
import { readCredentials } from './job-credentials.ts'

/** How much longer than usual a job may keep trying, before it is stopped. */
const RETRIES_MS = minutes(1)

/** Observes the runs of the user's own backup job in one scenario. */
export class BackupJob {
  readonly #backups: Plan['backups']
  readonly #excuse: (changes: readonly ChangeRule[]) => void
  /** When the first and the last run began, in Unix milliseconds. */
  #firstMs = 0
  #lastMs = 0
  /** How long the last run took. */
  #tookMs = 0
  #role: AppRole | undefined

  /** @param excuse gets the changes that the job makes to its own files, which are no side effects */
  constructor(backups: Plan['backups'], excuse: (changes: readonly ChangeRule[]) => void) {
    this.#backups = backups
    this.#excuse = excuse
  }

  /**
   * Calls `work`, which runs the job against a history, and judges what the job deletes and overwrites.
   * @param work reports the snapshots of that history to its argument
   * @param take runs the job once more
   */
  async runFirst(
    run: ProcedureRun,
    work: (onAged: OnAged) => Promise<void>,
    take: () => Promise<void>,
  ): Promise<void> {
    const { cluster, events } = run
    const history: AgedBackup[] = []
    this.#firstMs = cluster.now()
    await work((backups) => history.push(...backups))
    const remaining = (await listStored(cluster)).map(({ path }) => path)
    const ofNames = await tryLaterDays(run, { backups: this.#backups, lastMs: this.#lastMs, take })
    const ofDeletions = checkRetention(history, remaining, this.#backups?.retentionMs)
    for (const check of [ofNames, ofDeletions]) if (check) events.add(check)
  }

  /**
   * Calls `work`, which runs the job again. The history has not aged since the first run, so a job
   * that keeps a number of backups would seem to delete too early. Its deletions are not judged again.
   */
  async runAgain({ cluster }: ProcedureRun, work: () => Promise<void>): Promise<void> {
    const firstSeconds = Math.floor(this.#firstMs / 1000)
    const own = (await listStored(cluster)).filter(({ atSeconds }) => atSeconds >= firstSeconds)
    try {
      await work()
    } finally {
      await this.#excuseChanges(cluster, own)
    }
  }

  /** Excuses what the job, or the drill's backdating, has done to the job's own files. */
  async #excuseChanges(cluster: Cluster, own: readonly StoredFile[]): Promise<void> {
    const after = new Map((await listStored(cluster)).map((file) => [file.path, file.atSeconds]))
    const toRule = (path: string): ChangeRule =>
      `${after.has(path) ? 'changes' : 'removes'} backups ${getBucket(cluster)}/${path}`
    const touched = own.filter(({ path, atSeconds }) => after.get(path) !== atSeconds)
    this.#excuse(touched.map(({ path }) => toRule(path)))
  }

  /** Runs the job once while the servers refuse snapshots, and records what it does then. */
  async checkBadNight(
    procedure: string,
    run: RunJob,
    scope: CheckScope & { readonly cluster: Cluster },
  ): Promise<void> {
    const { cluster, events } = scope
    await this.letIntervalPass({ cluster, origin: 'user' })
    events.add({ type: 'note', text: 'the backup job runs while the servers refuse snapshots' })
    const night = await runBadNight(cluster, run, Math.round(this.#tookMs) + RETRIES_MS)
    const title = 'the job fails safely when its snapshot request is refused'
    const observe = async () => checkBadNight(night)
    await runCheck({ kind: 'postcondition', id: 'fails-safely', procedure, title, observe }, scope)
  }

  /** Moves the newest backup back by one interval, as if the job were due again. */
  async letIntervalPass(run: Pick<ProcedureRun, 'cluster' | 'origin'>): Promise<void> {
    const { everyMs = hours(24) } = this.#backups ?? {}
    await backdateFiles(run, this.#lastMs, { copiesMs: [everyMs], everyMs })
  }

  /** Runs the job once, and records its token and the place of its snapshot. */
  async observe({ cluster, events }: ProcedureRun, take: () => Promise<void>): Promise<void> {
    const [begun, begunMs] = [events.clock.now(), cluster.now()]
    await take()
    this.#lastMs = begunMs
    this.#tookMs = events.clock.now() - begun
    const requests = await readUserRequests({ cluster, events, hasOtherClients: false }, begun)
    const stored = (await listStored(cluster))
      .filter((file) => mayBeSnapshot(file) && file.atSeconds >= Math.floor(begunMs / 1000))
      .map(({ name }) => name)
    const { everyMs = hours(24) } = this.#backups ?? {}
    this.#role = findAppRole(requests) ?? this.#role
    const job = { requests, role: this.#role, firstMs: this.#firstMs, everyMs }
    const credentials = await readCredentials(cluster, events, job)
    events.add({
      ...describeJob({ requests, begunMs, stored, nodes: cluster.nodes }),
      ...credentials,
    })
  }
}
