/** S3 replication to the second region. LocalStack stores the rule, but copies nothing. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { SiteNames } from '../../spec/site-names.ts'
import { isArchiveClass } from '../backups.ts'
import {
  CREDENTIALS,
  createKmsClient,
  createS3Client,
  getBackupKey,
  listRegionNames,
  nameReplicaBucket,
} from './aws.ts'

/** The initialization hook that gives each object which the rule covers a replication status. */
export const REPLICATION_HOOK = {
  source: `${import.meta.dirname}/replication_status.py`,
  target: '/etc/localstack/init/ready.d/replication_status.py',
}

/** Gives the bucket the rule of runbook/region-failover.md. */
export async function addReplicationRule(endpoint: string, names: SiteNames): Promise<void> {
  using s3 = await createS3Client(endpoint, listRegionNames(names)[0])
  await s3.putBucketReplication({
    Bucket: names.bucket,
    ReplicationConfiguration: {
      Role: `arn:aws:iam::${CREDENTIALS.accessKeyId}:role/vault-replication`,
      Rules: [
        {
          Status: 'Enabled',
          Priority: 1,
          Filter: { Prefix: '' },
          DeleteMarkerReplication: { Status: 'Disabled' },
          SourceSelectionCriteria: { SseKmsEncryptedObjects: { Status: 'Enabled' } },
          Destination: {
            Bucket: `arn:aws:s3:::${nameReplicaBucket(names.bucket)}`,
            EncryptionConfiguration: { ReplicaKmsKeyID: await findReplicaKey(endpoint, names) },
          },
        },
      ],
    },
  })
}

async function findReplicaKey(endpoint: string, names: SiteNames): Promise<string | undefined> {
  using kms = await createKmsClient(endpoint, listRegionNames(names)[1])
  return (await kms.describeKey({ KeyId: getBackupKey(names) })).KeyMetadata?.Arn
}

/** Copies the objects whose replication is pending, and that were stored by `untilMs`. */
export async function replicateBackups(endpoint: string, names: SiteNames, untilMs = Infinity) {
  const { bucket } = names
  using s3 = await createS3Client(endpoint, listRegionNames(names)[1])
  const SSEKMSKeyId = await findReplicaKey(endpoint, names)
  const { Contents = [] } = await s3.listObjectsV2({ Bucket: bucket })
  // S3 replicates no archived object.
  const readable = Contents.filter(({ StorageClass }) => !isArchiveClass(StorageClass))
  const stored = readable.map(({ Key = '', LastModified }) => ({ Key, at: Number(LastModified) }))
  let previous = Infinity
  for (const { Key, at } of stored.filter(({ at }) => at <= untilMs).sort((a, b) => a.at - b.at)) {
    const { ReplicationStatus } = await s3.headObject({ Bucket: bucket, Key })
    if (ReplicationStatus !== 'PENDING') continue
    // Replicas keep their order of modification, and S3's times have a resolution of one second.
    if (at > previous) await sleep(1000)
    previous = at
    await s3.copyObject({
      Bucket: nameReplicaBucket(bucket),
      Key,
      CopySource: `${bucket}/${encodeURIComponent(Key)}`,
      ServerSideEncryption: 'aws:kms',
      SSEKMSKeyId,
    })
  }
}
