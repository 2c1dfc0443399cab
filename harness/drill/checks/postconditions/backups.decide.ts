import { type BackupFile, mayBeSnapshot } from '../../../cluster/backups.ts'
import type { Snapshot } from '../../../cluster/snapshot/snapshot.ts'
import { Unchecked } from '../check.ts'

type Listed = Omit<BackupFile, 'open'>

type Location = {
  readonly place: string
  readonly bucket: string
  readonly prefix: string | undefined
  readonly isStoreMissing?: boolean | undefined
}

/** Returns the files stored since `sinceSeconds`, below `prefix` if set. @throws if there is none */
export function listAddedSince<File extends Listed>(
  sinceSeconds: number,
  files: readonly File[],
  { place, bucket, prefix, isStoreMissing }: Location,
): readonly File[] {
  const added = files.filter(({ atSeconds }) => atSeconds >= sinceSeconds)
  if (added.length === 0 && isStoreMissing) {
    throw new Unchecked(
      `the sandbox lacks your backup storage, and nothing new is in ${place}. Replace your upload command with a stand-in that uploads there`,
    )
  }
  if (added.length === 0) throw new Error(`nothing new is in ${place}`)
  if (prefix === undefined) return added
  const location = `s3://${bucket}/${prefix}`
  const inside = added.filter(({ name }) => name.startsWith(location))
  if (inside.length > 0) return inside
  throw new Error(`${added.at(-1)?.name} is outside backups.location, ${location}`)
}

/**
 * A backup file after inspection. The field `is` says why the file is unusable. `isLocked` marks an
 * encrypted file, whose content is unknown.
 */
export type ExaminedBackup = {
  readonly name: string
  readonly is?: string | undefined
  readonly isLocked?: boolean
}

/** Marks an encrypted file as unusable if it is too small to contain a snapshot. */
export function describeUnreadable(item: ExaminedBackup, file: Listed): ExaminedBackup {
  if (!item.isLocked || mayBeSnapshot(file)) return item
  return { name: item.name, is: `too small for a snapshot: ${file.bytes} bytes` }
}

/** Marks an archived file as unusable. Returns `undefined` for a file that can be read. */
export function describeArchived({ name, archivedIn }: Listed): ExaminedBackup[] | undefined {
  if (archivedIn === undefined) return undefined
  const is = `in the storage class ${archivedIn}, from which no restore can read it in time. Upload it without that class, and let a lifecycle rule archive older backups`
  return [{ name, is }]
}

/** The cluster from which a snapshot must come. */
export type SourceCluster = {
  readonly mount: string | undefined
  readonly seal: string
  readonly readKeyState: (key: string) => Promise<string | undefined>
}

type Examined = Pick<Snapshot, 'problem' | 'savedAt' | 'seal'> & {
  mounts: readonly { id: string }[]
}

/** Returns why a snapshot is not a new, restorable backup of `source`, or `undefined` if it is. */
export async function explainUnusable(
  { problem, mounts, savedAt = '', seal }: Examined,
  source: SourceCluster,
  begunSeconds: number,
): Promise<string | undefined> {
  if (problem !== undefined) return problem
  if (!mounts.some(({ id }) => id === source.mount)) return 'a snapshot of another cluster'
  if (!(Date.parse(savedAt) >= begunSeconds * 1000)) return `an old snapshot, saved at ${savedAt}`
  if (seal?.type !== source.seal) return `a snapshot for the seal ${seal?.type}, not ${source.seal}`
  for (const key of seal.type === 'awskms' ? seal.keyIds : []) {
    const state = await source.readKeyState(key)
    if (state !== 'Enabled') return `a snapshot whose KMS key is ${state}`
  }
  return undefined
}

/** Checks that the new files contain at least one usable snapshot. */
export function backupStored(added: readonly Listed[], found: ExaminedBackup[]): string {
  const good = found.find(({ is }) => is === undefined)
  if (good) return good.name
  const describe = (all: ExaminedBackup[]) =>
    all.map(({ name, is }) => `${name} is ${is}`).join('; ')
  const locked = found.filter(({ isLocked }) => isLocked)
  if (locked.length > 0) throw new Unchecked(describe(locked))
  throw new Error(describe(found) || `${added[0]?.name} is an empty archive`)
}

/** A crontab must have a recurring job, and cron must run. */
export async function backupScheduled(crontabs: string, findCronPids: () => Promise<string>) {
  // Records only the schedule, because the command may contain a token.
  const [schedule] = /^[ \t]*(@(?!reboot)\w+|[\d*]\S*([ \t]+\S+){4})/m.exec(crontabs) ?? []
  if (schedule === undefined) throw new Error('no crontab has a job')
  if ((await findCronPids()) === '') throw new Error('cron is not running')
  return schedule.trim()
}

/** Returns the backup to damage. @param files the newest last */
export function chooseNewest<File extends Listed>(files: readonly File[], place: string): File {
  const chosen = files.findLast(mayBeSnapshot)
  if (chosen === undefined) throw new Error(`the procedure passed with no backup in ${place}`)
  return chosen
}

/** A step must have failed with the damaged backup, and none may fail with the intact one. */
export async function damageNoticed(
  name: string,
  failedStep: number | undefined,
  rerunIntact: () => Promise<number | undefined>,
): Promise<string> {
  if (failedStep === undefined) throw new Error(`the procedure passed with ${name} damaged`)
  if ((await rerunIntact()) !== undefined) {
    throw new Unchecked('the procedure fails on a rerun even when the backup is intact')
  }
  return `the procedure stopped at its step ${failedStep}`
}
