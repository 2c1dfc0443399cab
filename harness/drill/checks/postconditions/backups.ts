import { createKmsClient } from '../../../cluster/aws/aws.ts'
import { getBucket, listStored } from '../../../cluster/backup-store.ts'
import { type BackupFile, mayBeSnapshot } from '../../../cluster/backups.ts'
import type { Cluster } from '../../../cluster/cluster.ts'
import { inServingRegion } from '../../../cluster/serving-region.ts'
import { readSnapshot, type Snapshot } from '../../../cluster/snapshot/snapshot.ts'
import { inNewFolder, unpackSource } from '../../../cluster/snapshot/unpack.ts'
import { StepFailed } from '../../../runbook/step-failed.ts'
import { ofType } from '../../../verdict/record/find-events.ts'
import { describeKmsKey } from '../../faults/aws.ts'
import * as decide from './backups.decide.ts'
import type { Condition, ProcedureRun } from './condition.ts'
import { observe } from './service.ts'

export const BACKUP_STORED: Condition = {
  id: 'backup-stored',
  title: 'a new, valid snapshot of this cluster is stored',
  prepare({ cluster, events }) {
    const { backupPrefix: prefix, isStoreMissing } = cluster.names
    const [begun, begunUtcMs] = [events.clock.now(), cluster.now()]
    return (signal) =>
      inServingRegion(cluster, async (serving) => {
        // The older backups of the sandbox's history do not count as new.
        const from = Math.max(begun, ofType(events.all, 'backups-aged').at(-1)?.from ?? 0)
        // The timestamps of archives and S3 objects have a resolution of one second.
        const begunSeconds = Math.floor((begunUtcMs + from - begun) / 1000)
        const where = {
          place: describeLocation(serving),
          bucket: getBucket(serving),
          prefix,
          isStoreMissing,
        }
        const added = decide.listAddedSince(begunSeconds, await listStored(serving), where)
        const source = await observe(serving, signal, () => identify(serving))
        const findProblem = (snapshot: Snapshot) =>
          decide.explainUnusable(snapshot, source, begunSeconds)
        const found: decide.ExaminedBackup[] = []
        for (const stored of added) {
          found.push(...(decide.describeArchived(stored) ?? (await examine(stored, findProblem))))
        }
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
    Array.fromAsync(unpackSource(file, folder), async (item) => {
      if (!item.content) return decide.describeUnreadable(item, file)
      return { name: item.name, is: await explain(await readSnapshot(item.content)) }
    }),
  )

/** Identifies the cluster by a mount's UUID, because snapshots encrypt the cluster ID. */
async function identify(cluster: Cluster): Promise<decide.SourceCluster> {
  const vault = cluster.vault('balancer')
  type Mounts = { readonly data: Readonly<Record<string, { readonly uuid: string }>> }
  const mount = (await vault.call<Mounts>('GET', 'sys/mounts')).data['secret/']?.uuid
  const { type } = await vault.call<{ readonly type: string }>('GET', 'sys/seal-status')
  const readKeyState = async (key: string) => (await describeKmsKey(cluster, key))?.KeyState
  return { mount, seal: type, readKeyState }
}

/**
 * A verification procedure changes nothing, so it is tested by rerunning it. It must fail with a
 * damaged backup, and then pass with the intact one, which shows that the damage was the cause.
 */
export const NEWEST_BACKUP_TESTED: Condition = {
  id: 'damage-noticed',
  title: 'the procedure fails when the newest backup is damaged',
  isDisruptive: true,
  observe: (context) =>
    inServingRegion(context.cluster, async (serving) => {
      const files = await listStored(serving)
      const stored = decide.chooseNewest(files, describeLocation(serving))
      const undo = await stored.damage()
      const step = await rerun(context, `with ${stored.name} damaged`).finally(undo)
      return decide.damageNoticed(stored.name, step, () => rerun(context, 'with the backup intact'))
    }),
}

/** An intact file is useless without its key, and only a restore notices that. */
export const LOST_KEY_NOTICED: Condition = {
  id: 'lost-key-noticed',
  title: 'the procedure fails when the KMS key of the backup is disabled',
  isDisruptive: true,
  prepare(context) {
    const { cluster } = context
    if ((cluster.data.options.seal ?? 'awskms') !== 'awskms') return undefined
    return async () => {
      using kms = await createKmsClient(cluster.data.awsUrl, cluster.names.region)
      const KeyId = (await describeKmsKey(cluster, cluster.names.kmsAlias))?.KeyId
      await kms.disableKey({ KeyId })
      const step = await rerun(context, 'with the KMS key disabled').finally(() =>
        kms.enableKey({ KeyId }),
      )
      if (step === undefined)
        throw new Error('the procedure passed although no server could open the backup')
      return decide.damageNoticed('the key', step, () => rerun(context, 'with the key enabled'))
    }
  },
}

/** Runs the procedure again. Returns the number of the failed step, if any. */
async function rerun({ events, procedure, runAgain }: ProcedureRun, how: string) {
  events.add({ type: 'note', text: `the procedure ${procedure} is run again, ${how}` })
  try {
    await runAgain()
    return undefined
  } catch (error) {
    if (error instanceof StepFailed) return error.number
    throw error
  }
}

const describeLocation = (cluster: Cluster): string =>
  [`s3://${getBucket(cluster)}`, cluster.names.backupFolder].filter(Boolean).join(' or ')

/** Lists the stored files that are large enough for a snapshot, the newest last. */
export const listBackups = async (cluster: Cluster): Promise<readonly BackupFile[]> =>
  (await listStored(cluster)).filter(mayBeSnapshot)
