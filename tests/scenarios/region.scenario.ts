import { buffer } from 'node:stream/consumers'
import {
  type Drill,
  incident,
  noLostWrites,
  regionLost,
  rpo,
  rto,
  runbook,
  scenario,
  step,
  wait,
} from 'vault-drill'
import { createKmsClient, createS3Client } from '../../harness/cluster/aws/aws.ts'
import { getBucket, listStored } from '../../harness/cluster/backup-store.ts'
import { nameRegion, SECOND_REGION } from '../../harness/cluster/regions.ts'
import { PATH } from '../../harness/cluster/shell.ts'
import { fetchSnapshot } from '../../harness/cluster/snapshot/from-server.ts'
import { describeKmsKey } from '../../harness/drill/faults/aws.ts'
import { type InternalDrill, withInternals } from '../../harness/drill/session/drill-api.ts'
import { minutes } from '../../harness/lib/time.ts'
import { openSnapshot } from '../../harness/sandbox/synthetic/barrier.ts'
import { createUnwrap } from '../../harness/sandbox/synthetic/seals.ts'
import { common } from '../../scenarios/region.scenario.ts'

export default {
  // The RPO follows from the snapshot that was restored, and not from the newest one.
  'replication-lag': scenario('Region failover: the newest snapshot was not replicated in time', {
    ...common,
    steps: [
      runbook('backup'),
      wait('5s', 'clients write what only the second backup has'),
      step('the region is lost after a backup', withInternals(loseRegion), {
        uses: [runbook('backup'), regionLost(), runbook('region-failover')],
      }),
    ],
  }),

  returns: scenario('The old region returns with its backup job, and is saved by the failback', {
    ...common,
    steps: [
      runbook('backup'),
      step('a secret is newer than the backup', ({ vault }) =>
        vault.write('cubbyhole/lost-by-the-failover', { a: 'b' }),
      ),
      incident(regionLost(), {
        repair: [
          runbook('region-failover', { values: { ttl: '10' } }),
          step('the second region serves the clients', (drill) => drill.served()),
        ],
      }),
      step('the old backup host runs its job', runOldJob),
      runbook('region-failback'),
      step('the writes that the failover has lost are saved', withInternals(checkSaved)),
    ],
  }),

  'slow-unseal': scenario('Failback with key shares: the restored node is slow to take the lead', {
    ...common,
    objectives: [rto('1h'), rpo()], // the runbook assumes 20 min to assemble the key holders
    cluster: { ...common.cluster, seal: 'shamir' },
    requires: ['disk'],
    steps: [
      runbook('backup'),
      incident(regionLost(), {
        repair: [
          runbook('region-failover', { values: { ttl: '10' } }),
          step('the second region serves the clients', (drill) => drill.served()),
        ],
      }),
      step('the first region is back', ({ cluster }) => cluster.waitUntilHealthy()),
      step('failback', withInternals(failBackSlowly), { uses: [runbook('region-failback')] }),
    ],
  }),

  'weekly-check': scenario('The weekly check verifies the second region, and accepts its lag', {
    ...common,
    objectives: [noLostWrites()],
    steps: [
      runbook('backup'),
      runbook('check-readiness'),
      runbook('backup'),
      step('the newest backup is on its way', withInternals(checkDuringLag)),
      step('the replica is damaged, and the alias has another key', withInternals(checkBroken)),
    ],
  }),

  'key-replaced': scenario('A failover after rotate-kms-key seals the cluster with the new key', {
    ...common,
    objectives: [rto()],
    steps: [
      runbook('rotate-kms-key'),
      runbook('backup'),
      incident(regionLost(), {
        repair: [
          runbook('region-failover', { values: { ttl: '10' } }),
          step('the second region serves the clients', (drill) => drill.served()),
          step('its snapshots need only the new key', withInternals(checkSealKey)),
        ],
      }),
    ],
  }),
}

/** Returns `passed`, or the error. Unlike `runProcedure`, the operator lets no backup arrive first. */
async function runWeeklyCheck(drill: InternalDrill): Promise<string> {
  const operator = await drill.operator()
  return operator.run('check-readiness').then(() => 'passed', String)
}

async function checkDuringLag(drill: InternalDrill): Promise<void> {
  const { cluster, check } = drill
  using s3 = await createS3Client(cluster.data.awsUrl)
  await check('the weekly check', 'passed', () => runWeeklyCheck(drill))
  await check('the replication of the backups', ['COMPLETED', 'PENDING'], async () =>
    Array.fromAsync(await listStored(cluster), async ({ path: Key }) => {
      return (await s3.headObject({ Bucket: getBucket(cluster), Key })).ReplicationStatus
    }),
  )
}

async function checkBroken(drill: InternalDrill): Promise<void> {
  const { cluster, check } = drill
  cluster.isReusable = false
  using kms = await createKmsClient(cluster.data.awsUrl, nameRegion(SECOND_REGION, cluster.names))
  const TargetKeyId = (await kms.createKey({})).KeyMetadata?.KeyId
  await kms.updateAlias({ AliasName: cluster.names.kmsAlias, TargetKeyId })
  await (await listStored(cluster.need('regions').second())).at(-1)?.damage()
  const said = await runWeeklyCheck(drill)
  for (const stop of ['replica.snap is damaged', `points to the key ${TargetKeyId}`]) {
    await check('the weekly check says', stop, () => (said.includes(stop) ? stop : said))
  }
}

async function checkSealKey({ cluster, check }: InternalDrill): Promise<void> {
  const regions = cluster.need('regions')
  const { http } = regions.second().vault('balancer')
  const { snapshot } = await fetchSnapshot(http, cluster.data.rootToken)
  const names = { [regions.sealKeyId]: 'old' }
  names[(await describeKmsKey(cluster))?.KeyId ?? ''] ??= 'new'
  await check({ id: 'sealed-with-new-key', title: 'the KMS keys of a snapshot' }, ['new'], () =>
    snapshot.seal?.keyIds.map((arn) => names[arn.replace(/.*\//, '')] ?? arn),
  )
}

/**
 * Until the restored node leads, it calls the leader that the snapshot names, which is in the second
 * region. A slow disk extends that time from some milliseconds to seconds.
 */
async function failBackSlowly({ cluster, runProcedure, check }: InternalDrill): Promise<void> {
  const disk = cluster.need('disk')
  const [first = ''] = cluster.nodes
  let wasSlow = false
  await runProcedure('region-failback', {
    async onStep({ title }) {
      if (title.endsWith('from the time of the backup')) await disk.delaySyncs(first, 200)
      if (title !== 'Restart the first node') return
      wasSlow = (await disk.whyNotDelayed(first)) === undefined
      await disk.endSyncDelay(first)
    },
  })
  await check('the disk was slow during the unsealing', true, () => wasSlow)
}

/** The old host has the runbook and the tokens, but no file that records the failover. */
async function runOldJob({ cluster, check, backups }: Drill): Promise<void> {
  await cluster.waitUntilHealthy()
  const before = (await backups()).map(({ path }) => path)
  const printed = await (await cluster.operator()).script(
    `mkdir /tmp/old; cp -r ~/runbook ~/.vault-token /tmp/old/; export HOME=/tmp/old PATH=${PATH}
     echo copies=/tmp/old/copies >> ~/runbook/settings.sh; ~/runbook/jobs/backup 2>&1 || true`,
    minutes(2),
  )
  const refusal = 'does not lead to the leader'
  await check('the job says', refusal, () => (printed.includes(refusal) ? refusal : printed))
  await check({ id: 'no-stale-backup', title: 'the backups' }, before, async () =>
    (await backups()).map(({ path }) => path),
  )
}

/** A snapshot shows the names of the secrets in a cubbyhole in clear. */
async function checkSaved({ cluster, check }: InternalDrill): Promise<void> {
  const host = await cluster.operator()
  const countEntries = async (name: string) => {
    const path = (await host.script(`ls /var/vault/backups/${name}-*.snap`)).trim()
    const { keys } = await openSnapshot(
      await buffer(await host.openFile(path)),
      createUnwrap(cluster.data),
    )
    return keys.filter((key) => key.endsWith('/lost-by-the-failover')).length
  }
  await check({ id: 'old-data-saved', title: 'entries of the lost secret' }, [1, 0], async () => [
    await countEntries('primary'),
    await countEntries('failback'),
  ])
}

async function loseRegion(drill: InternalDrill): Promise<void> {
  await drill.startNewApplications()
  const copied = Date.now()
  await drill.runProcedure('backup')
  await drill.inject(regionLost({ lag: `${Date.now() - copied}ms` }))
  await drill.runProcedure('region-failover')
  await drill.served()
}
