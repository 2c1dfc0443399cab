import type { Readable } from 'node:stream'
import { createS3Client, nameReplicaBucket } from '../../../cluster/aws/aws.ts'
import type { BackupFile } from '../../../cluster/backups.ts'
import type { Cluster } from '../../../cluster/cluster.ts'
import { SECOND_REGION } from '../../../cluster/regions.ts'
import { inServingRegion } from '../../../cluster/serving-region.ts'
import { type Damage, damageObject } from '../../../cluster/snapshot/damage.ts'
import { readSnapshot, type Snapshot } from '../../../cluster/snapshot/snapshot.ts'
import { inNewFolder, unpack } from '../../../cluster/snapshot/unpack.ts'
import { shellQuote } from '../../../lib/quoted.ts'
import { minutes } from '../../../lib/time.ts'
import { StepFailed } from '../../../runbook/operator.ts'
import { describeKmsKey } from '../../faults/aws.ts'
import * as decide from './backups.decide.ts'
import type { Condition, ProcedureRun } from './condition.ts'
import { observe } from './service.ts'

/** An object in the bucket, or a file in the project's backup folder. */
type Stored = BackupFile & {
  /** Overwrites the middle of the file with zeros, and returns a function that undoes this. */
  readonly damage: () => Promise<() => Promise<unknown>>
}

const DAMAGED_BYTES = 512
const findMiddle = (bytes: number): number => Math.floor(bytes / 2)

export const BACKUP_STORED: Condition = {
  id: 'backup-stored',
  title: 'a new, valid snapshot of this cluster is stored',
  worksWithoutAdmin: true,
  prepare({ cluster, origin }) {
    const isOwnLocation = cluster.backups !== undefined
    const prefix = decide.getRequiredPrefix({ origin, isOwnLocation }, cluster.names.backupPrefix)
    // The timestamps of archives and S3 objects have a resolution of one second.
    const begunSeconds = Math.floor(cluster.now() / 1000)
    return (signal) =>
      inServingRegion(cluster, async (serving) => {
        const where = { place: describeLocation(serving), bucket: getBucket(serving), prefix }
        const added = decide.listAddedSince(begunSeconds, await listAll(serving), where)
        const source = await observe(serving, signal, () => identify(serving))
        const findProblem = (snapshot: Snapshot) =>
          decide.explainUnusable(snapshot, source, begunSeconds)
        const found: decide.ExaminedBackup[] = []
        for (const stored of added) found.push(...(await examine(stored, findProblem)))
        return decide.backupStored(added, found)
      })
  },
}

/** The operator's host starts without a crontab, so each entry is from a procedure. */
export const BACKUP_SCHEDULED: Condition = {
  id: 'backup-scheduled',
  title: "cron runs on the operator's host, and has a job",
  observe: async ({ cluster }) => {
    const host = await cluster.operator()
    const crontabs = await host.script('cat /var/spool/cron/crontabs/* 2> /dev/null || true')
    return decide.backupScheduled(crontabs, () => host.script('pgrep -x cron || true'))
  },
}

const examine = (file: BackupFile, explain: (snapshot: Snapshot) => Promise<string | undefined>) =>
  inNewFolder((folder) =>
    Array.fromAsync(unpackBackup(file, folder), async (item) => {
      if (!item.content) return decide.describeUnreadable(item, file)
      return { name: item.name, is: await explain(await readSnapshot(item.content)) }
    }),
  )

/** Yields the snapshots in a backup file, and closes the download when the iteration ends. */
export async function* unpackBackup(file: BackupFile, folder: string) {
  const content = await file.open()
  try {
    yield* unpack(file.name, content, folder)
  } finally {
    content.destroy()
  }
}

/** Identifies the cluster by a mount's UUID, because snapshots encrypt the cluster ID. */
async function identify(cluster: Cluster): Promise<decide.SourceCluster> {
  const vault = cluster.vault('balancer')
  type Mounts = { readonly data: Readonly<Record<string, { readonly uuid: string }>> }
  const findMount = async () =>
    (await vault.call<Mounts>('GET', 'sys/mounts')).data['secret/']?.uuid
  const { type } = await vault.call<{ readonly type: string }>('GET', 'sys/seal-status')
  const mount = cluster.backups?.mountId ?? (await findMount())
  const canAskKms = cluster.can.admin !== undefined
  const readKeyState = async (key: string) => (await describeKmsKey(cluster, key))?.KeyState
  return { mount, seal: type, canAskKms, readKeyState }
}

/**
 * A verification procedure changes nothing, so it is tested by rerunning it. It must fail with a
 * damaged backup, and then pass with the intact one, which shows that the damage was the cause.
 */
const noticesDamage = (which: 'newest' | 'oldest'): Condition => ({
  id: 'damage-noticed',
  title: `the procedure fails when the ${which} backup is damaged`,
  isDisruptive: true,
  observe: (context) =>
    inServingRegion(context.cluster, async (serving) => {
      const files = await listStored(serving)
      const stored = decide.chooseBackup(which, files, describeLocation(serving))
      const undo = await stored.damage()
      const step = await rerun(context, `with ${stored.name} damaged`).finally(undo)
      return decide.damageNoticed(stored.name, step, () => rerun(context, 'with the backup intact'))
    }),
})

export const NEWEST_BACKUP_TESTED = noticesDamage('newest')
export const EVERY_BACKUP_TESTED = noticesDamage('oldest')

/** Runs the procedure again. Returns the number of the failed step, if any. */
async function rerun({ events, procedure, runAgain }: ProcedureRun, how: string) {
  events.add({ type: 'note', text: `${procedure} is run again, ${how}` })
  try {
    await runAgain()
    return undefined
  } catch (error) {
    if (error instanceof StepFailed) return error.number
    throw error
  }
}

const getBucket = ({ can, names }: Cluster): string =>
  can.regions?.own === SECOND_REGION ? nameReplicaBucket(names.bucket) : names.bucket

const describeLocation = (cluster: Cluster): string =>
  cluster.backups?.location ??
  [`s3://${getBucket(cluster)}`, cluster.names.backupFolder].filter(Boolean).join(' or ')

/** Lists the stored files that are large enough for a snapshot, the newest last. */
export const listBackups = async (cluster: Cluster): Promise<readonly BackupFile[]> =>
  (await listAll(cluster)).filter(decide.mayBeSnapshot)

const listAll = (cluster: Cluster): Promise<readonly BackupFile[]> =>
  cluster.backups?.listNew() ?? listStored(cluster)

const listStored = async (cluster: Cluster): Promise<readonly Stored[]> =>
  [...(await listObjects(cluster)), ...(await listFiles(cluster))].sort(
    (a, b) => a.atSeconds - b.atSeconds,
  )

async function listObjects(cluster: Cluster): Promise<readonly Stored[]> {
  const sdk = await import('@aws-sdk/client-s3')
  const region = cluster.can.regions?.own.name
  const connect = () => createS3Client(cluster.data.awsUrl, region)
  const Bucket = getBucket(cluster)
  const open = async (Key: string) => {
    const s3 = await connect()
    try {
      const { Body } = await s3.send(new sdk.GetObjectCommand({ Bucket, Key }))
      return (Body as Readable).once('close', () => s3.destroy())
    } catch (error) {
      s3.destroy()
      throw error
    }
  }
  const damage = async (Key: string) => {
    const zeros: Damage = (file, bytes) =>
      file.write(Buffer.alloc(DAMAGED_BYTES), 0, DAMAGED_BYTES, findMiddle(bytes))
    using s3 = await connect()
    const VersionId = await damageObject(s3, { Bucket, Key }, zeros, 'updated')
    return async () => {
      using again = await connect()
      await again.send(new sdk.DeleteObjectCommand({ Bucket, Key, VersionId }))
    }
  }
  using client = await connect()
  const pages = await Array.fromAsync(sdk.paginateListObjectsV2({ client }, { Bucket }))
  return pages
    .flatMap(({ Contents = [] }) => Contents)
    .map(({ Key = '', LastModified, Size = 0 }) => ({
      name: `s3://${Bucket}/${Key}`,
      atSeconds: Number(LastModified) / 1000,
      bytes: Size,
      open: () => open(Key),
      damage: () => damage(Key),
    }))
}

/** Lists the backup folder on the operator's host and on each node. */
async function listFiles(cluster: Cluster): Promise<readonly Stored[]> {
  const folder = cluster.names.backupFolder
  if (folder === undefined) return []
  const hosts = ['operator', ...cluster.nodes].map(async (host) => {
    const shell = await (host === 'operator'
      ? cluster.operator()
      : cluster.need('rootShell').open(host))
    const find = ['find', folder, '-type', 'f', '-printf', String.raw`%T@ %s %p\n`]
    const { output } = await shell.exec(find, { withinMs: 15_000 })
    const lines = [...output.matchAll(/^([\d.]+) (\d+) (.+)$/gm)]
    return lines.map(([, at, bytes, path = '']): Stored => {
      const [file, intact] = [shellQuote(path), '/var/tmp/.intact-backup']
      // Edits the file in place, and keeps its owner and modification time.
      const change = (script: string) =>
        shell.script(`${script} && touch -d @${at} ${file}`, minutes(5))
      return {
        name: `${host}:${path}`,
        atSeconds: Number(at),
        bytes: Number(bytes),
        open: () => shell.openFile(path),
        async damage() {
          const where = `bs=1 seek=${findMiddle(Number(bytes))} count=${DAMAGED_BYTES}`
          await change(`cp ${file} ${intact} && dd if=/dev/zero of=${file} ${where} conv=notrunc`)
          return () => change(`cat ${intact} > ${file} && rm ${intact}`)
        },
      }
    })
  })
  return (await Promise.all(hosts)).flat()
}
