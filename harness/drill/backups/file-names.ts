import { listStored } from '../../cluster/backup-store.ts'
import { hasSnapshotSize } from '../../cluster/backups.ts'
import { moveCalendar } from '../../cluster/calendar.ts'
import { StepFailed } from '../../runbook/step-failed.ts'
import type { EventBody } from '../../verdict/record/record.ts'
import type { ProcedureRun } from '../checks/postconditions/condition.ts'
import type { Plan } from '../record/plan.ts'
import { hasDate } from './backup-history.decide.ts'
import { deleteJobs } from './delete-jobs.ts'
import { checkFileNames, doubtFileNames, planNights } from './file-names.decide.ts'
import { createFileReader } from './read-backups.ts'

type Job = {
  readonly backups: Plan['backups']
  /** When the last run of the job began, in Unix milliseconds. */
  readonly lastMs: number
  /** Runs the job as the scenario does. */
  readonly take: () => Promise<void>
}

/**
 * Finds out whether the user's job overwrites a backup within the retention. A name with the complete
 * date cannot recur, so only other jobs run on later days. Their newest backup is then a real one again.
 * @returns the result, or `undefined` if there is nothing to check
 */
export async function tryLaterDays(
  { cluster, events, runAgain }: ProcedureRun,
  { backups, lastMs, take }: Job,
): Promise<EventBody | undefined> {
  const { everyMs, retentionMs, isVersioned } = backups ?? {}
  if (retentionMs === undefined || isVersioned) return undefined
  const schedule = { nowMs: cluster.now(), everyMs, retentionMs }
  if (planNights(schedule).later.length === 0) return undefined

  const before = await listStored(cluster)
  const newest = before.filter(
    (file) => hasSnapshotSize(file) && file.atSeconds >= Math.floor(lastMs / 1000),
  )
  const isDated = ({ path }: { readonly path: string }) => hasDate(path, schedule.nowMs)
  if (newest.every(isDated)) return undefined
  // A large file with a date may also be a log.
  const read = createFileReader()
  const readBackups = async (files: typeof before) =>
    (await read(files.filter(hasSnapshotSize))).filter(({ backup }) => backup !== undefined)
  const saved = await readBackups(newest)
  if (saved.length === 0 || saved.some(isDated)) return undefined

  let hasRun = false
  const runAt = async (atMs: number) => {
    const day = new Date(atMs).toISOString().slice(0, 10)
    events.add({ type: 'note', text: `the backup job runs as if it were ${day}` })
    await deleteJobs(cluster, 'complete')
    await moveCalendar(cluster, atMs)
    await runAgain()
    hasRun = true
    return readBackups(await listStored(cluster))
  }
  const result = await checkFileNames({ ...schedule, stored: await readBackups(before), runAt })
    .catch((error: unknown) => {
      if (!(error instanceof StepFailed)) throw error
      return doubtFileNames(`on a later day, ${error.reason.because}`)
    })
    .finally(() => moveCalendar(cluster, undefined))
  if (!hasRun) return result

  // A restore must find no name from the future.
  for (const file of await listStored(cluster)) {
    if (!before.some(({ name }) => name === file.name)) await file.moveTo([], false)
  }
  await deleteJobs(cluster, 'complete')
  await take()
  return result
}
