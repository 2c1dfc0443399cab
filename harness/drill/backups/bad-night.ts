import { listStored } from '../../cluster/backup-store.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { refuseSnapshots } from '../../cluster/refuse-snapshots.ts'
import { StepFailed } from '../../runbook/step-failed.ts'
import type { BadNight } from './bad-night.decide.ts'
import { deleteJobs } from './delete-jobs.ts'
import { createFileReader } from './read-backups.ts'

/** Runs the user's job once, until it ends or `stop` aborts. @throws {StepFailed} */
export type RunJob = (stop: AbortSignal) => Promise<void>

/** Runs the job while the servers refuse snapshots. It is stopped if it still runs after `withinMs`. */
export async function runBadNight(
  cluster: Cluster,
  run: RunJob,
  withinMs: number,
): Promise<BadNight> {
  const read = createFileReader()
  const before = await read(await listStored(cluster))
  await using refusal = await refuseSnapshots(cluster)
  const [begunMs, stop] = [cluster.now(), AbortSignal.timeout(withinMs)]
  const ending = await run(stop).then(
    () => (stop.aborted ? { stoppedAfterMs: withinMs } : ('success' as const)),
    (error: unknown) => (error instanceof StepFailed ? ('error' as const) : Promise.reject(error)),
  )
  await deleteJobs(cluster, 'incomplete')
  const after = await read(await listStored(cluster))
  return { begunMs, ending, refusals: await refusal.count(), before, after }
}
