import { hash } from 'node:crypto'
import { basename } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { createS3Client } from '../../cluster/aws/aws.ts'
import { findFiles, listStored, type StoredFile } from '../../cluster/backup-store.ts'
import { mayBeSnapshot } from '../../cluster/backups.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { requestSnapshot } from '../../cluster/snapshot/from-server.ts'
import { formatBytes } from '../../lib/bytes.ts'
import { joinReason } from '../../lib/sentence.ts'
import { formatMs, seconds } from '../../lib/time.ts'
import { pause } from '../../lib/until.ts'
import { refuseInput } from '../../runbook/operator.ts'
import { StepFailed } from '../../runbook/step-failed.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import { listBackups } from '../checks/postconditions/backups.ts'
import type { ProcedureRun } from '../checks/postconditions/condition.ts'
import type { Plan } from '../record/plan.ts'
import { backdate, hasDate, planHistory, planLongHistory } from './backup-history.decide.ts'
import type { AgedBackup } from './backup-job.decide.ts'
import { deleteJobs } from './delete-jobs.ts'

export const CHOICE = "the restore procedure's choice among several backups"
/** With more data, a history would take minutes and gigabytes. */
const MAX_BYTES = 100e6
/** One second, and a margin for the clock of another host. */
const NEXT_SECOND_MS = 1100
/** A job may keep local copies anywhere on the operator's host, except in the system's folders. */
const ANYWHERE = ['/', '-regex', String.raw`/\(dev\|proc\|sys\|usr\)`, '-prune', '-o']

/** Gets the snapshots that were added to the history. */
export type OnAged = (backups: readonly AgedBackup[]) => void

type BackupRun = ProcedureRun & {
  readonly objectives: readonly Objective[]
  readonly isFirst: boolean
  readonly backups: Plan['backups']
  /** Writes the markers by which the secrets of one backup differ from those of the previous one. */
  readonly mark: () => Promise<void>
  readonly onAged?: OnAged
  readonly signal: AbortSignal
}

/**
 * Takes a backup in a sandbox, after older ones, so that a restore has to choose. The user's
 * procedure stores the older ones too, so they have its names, sidecars and encryption.
 * @throws {WrongInput} if the procedure works only once
 */
export async function backUpWithHistory(run: BackupRun, takeNewest: () => Promise<void>) {
  const { cluster, events } = run
  const { everyMs, generations } = planHistory(run.objectives, cluster.now(), run.backups?.everyMs)
  const takeAfter = async (byMs: number, take: () => Promise<void>) => {
    await run.mark()
    const from = events.clock.now()
    await take()
    events.add({ type: 'backups-aged', from, byMs })
  }
  // A backup that has not reached the second region costs the measured lag, not a whole interval.
  if (!run.isFirst) return cluster.can.regions ? takeNewest() : takeAfter(everyMs, takeNewest)
  if ((cluster.data.options.synthetic?.bytes ?? 0) > MAX_BYTES) {
    events.notChecked(
      CHOICE,
      `with more than ${formatBytes(MAX_BYTES)} of data, a drill takes only one backup`,
    )
    return takeNewest()
  }
  const takeOlder = run.origin === 'user' ? run.runAgain : () => storeSnapshot(cluster)
  let since = cluster.now()
  let isDated = false
  await takeOlder()
  try {
    for (const [i, { ageMs, copiesMs }] of generations.entries()) {
      const further = i === 0 ? listFurtherAges(run, everyMs).filter((each) => each > ageMs) : []
      const ages = {
        copiesMs: [...new Set([...copiesMs, ...further])].sort((a, b) => b - a),
        everyMs,
      }
      events.add({ type: 'note', text: `a backup is backdated by ${formatMs(ageMs)}` })
      const aged = await backdateFiles(run, since, ages)
      isDated ||= aged !== undefined
      run.onAged?.(aged ?? [])
      // Names and modification times have a resolution of one second.
      await pause(NEXT_SECOND_MS - (cluster.now() % seconds(1)), run.signal)
      since = cluster.now()
      const next = generations[i + 1]
      await takeAfter(ageMs - (next?.ageMs ?? 0), next ? takeOlder : takeNewest)
    }
  } catch (error) {
    if (!(error instanceof StepFailed) || run.origin !== 'user' || run.signal.aborted) throw error
    // A cluster that has lost its leader fails any backup.
    await cluster.waitUntilHealthy({ withinMs: 0 }).catch(() => Promise.reject(error))
    const stop = error.reason
    const because = 'the backup failed when it ran again to give the location a history'
    const advice = `make this step repeatable: ${joinReason(stop)}`
    if (!isDated) return events.notChecked(CHOICE, `${because}; ${advice}`)
    throw refuseInput(events, { ...stop, because, explanation: [advice] })
  }
  const name = isDated ? '' : basename((await listBackups(cluster)).at(-1)?.name ?? '')
  if (!/\d|day|(mon|tue|wed|thu|fri|sat|sun)\b/i.test(name)) return
  events.notChecked(
    CHOICE,
    `the file name ${name} has no complete date, so the drill cannot simulate older backups`,
  )
}

/** Each copy has the size of a backup, so only a nearly empty Vault gets a long history. */
const listFurtherAges = ({ origin, cluster, backups }: BackupRun, everyMs: number) =>
  origin === 'user' && !cluster.data.options.synthetic
    ? planLongHistory(everyMs, backups?.retentionMs)
    : []

/** Stores a backup as runbook/jobs/backup does, which would take 15 s. */
async function storeSnapshot(cluster: Cluster): Promise<void> {
  const { http } = cluster.vault(await cluster.waitForLeader())
  const { body: Body } = await requestSnapshot(http, cluster.data.harnessToken)
  const time = new Date(cluster.now()).toISOString().replace(/[-:]|\..*/g, '')
  const Key = `${cluster.names.backupPrefix ?? ''}vault-snapshot-${time.replace('T', '-')}.snap`
  const Metadata = { sha256: hash('sha256', Body) }
  using s3 = await createS3Client(cluster.data.awsUrl)
  await s3.putObject({ Bucket: cluster.names.bucket, Key, Body, Metadata })
}

type Ages = { readonly copiesMs: readonly number[]; readonly everyMs: number }

/**
 * Moves the new files that have a date in their path into the past.
 * @returns the snapshots that this adds to the backup location, or `undefined` if no file has a date
 */
export async function backdateFiles(
  { cluster, origin }: Pick<ProcedureRun, 'cluster' | 'origin'>,
  sinceMs: number,
  ages: Ages,
) {
  const local = origin === 'user' ? await findFiles(cluster, 'operator', ANYWHERE) : []
  const stored = await listStored(cluster)
  const files = new Map([...local, ...stored].map((file) => [file.name, file]))
  const dated = [...files.values()]
    .filter(({ atSeconds }) => atSeconds >= Math.floor(sinceMs / 1000))
    .filter(({ path, archivedIn }) => hasDate(path, sinceMs) && archivedIn === undefined)
  for (const file of dated) await backdateFile(file, sinceMs, ages)
  if (origin === 'user') await deleteJobs(cluster, 'complete')
  if (dated.length === 0) return undefined
  const snapshots = dated.filter((file) => stored.includes(file) && mayBeSnapshot(file))
  return snapshots.flatMap(({ path }) =>
    ages.copiesMs.map((ageMs) => ({ path: backdate(path, sinceMs, ageMs), ageMs })),
  )
}

async function backdateFile(file: StoredFile, nowMs: number, { copiesMs, everyMs }: Ages) {
  // A checksum file or a manifest names its snapshot.
  const text = mayBeSnapshot(file) ? '' : (await buffer(await file.open())).toString('latin1')
  const copies = copiesMs.map((ageMs) => {
    const content = text ? Buffer.from(backdate(text, nowMs, ageMs), 'latin1') : undefined
    return { path: backdate(file.path, nowMs, ageMs), ageMs, content }
  })
  // If the job runs more often than its name changes, its next run must find this file.
  const isKept = backdate(file.path, nowMs, everyMs) === file.path
  const renamed = copies.filter(({ path }) => path !== file.path)
  await file.moveTo(renamed, isKept)
}
