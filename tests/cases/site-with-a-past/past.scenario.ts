import {
  type Drill,
  type Fault,
  hostDestroyed,
  incident,
  rpo,
  rto,
  runbook,
  scenario,
  secretsDeleted,
  step,
  wait,
} from 'vault-drill'

const BUCKET = 'acme-backups'
/** The newest backup of the other job has neither our name, nor our prefix, nor our metadata. */
const NIGHTLY = 'nightly/raft snapshot.snap'
const MOUNTS = { apps: 'kv-v2', legacy: 'kv', signing: 'transit' }

/** Runs commands on the operator's host. */
const run = async ({ cluster }: Drill, commands: string) =>
  (await cluster.operator()).script(`bash -ec '. ~/runbook/start.sh; ${commands}'`, 120_000)

/** Lists each version and delete marker of the bucket, its tags, and the local files. */
async function listStored(drill: Drill): Promise<readonly string[]> {
  const fields = '[Key,VersionId,IsLatest,ETag]'
  const listed = await run(
    drill,
    `aws s3api list-object-versions --bucket ${BUCKET} --output text --query "[Versions,DeleteMarkers][].${fields}"
     aws s3api get-object-tagging --bucket ${BUCKET} --key "${NIGHTLY}" --query TagSet | jq -c
     aws s3api get-bucket-lifecycle-configuration --bucket ${BUCKET} | jq -c
     sha256sum $copies/*.snap`,
  )
  return listed.trim().split('\n')
}

let past: readonly string[] = []

/** The names of the archive and of the local files are those that many public scripts use. */
async function addPast(drill: Drill): Promise<void> {
  for (const [path, type] of Object.entries(MOUNTS)) {
    await drill.vault.write(`sys/mounts/${path}`, { type })
  }
  await drill.vault.write('legacy/shop', { key: 'old' })
  await drill.vault.write('secret/data/tenants/drill/key', { data: { a: 'b' } })
  await run(
    drill,
    `vault operator raft snapshot save other.snap; mkdir -p archive
     for months in $(seq 84); do
       day=$(date -u -d "$(date +%Y-%m-01) -$months months" +%Y%m%d)
       cp other.snap archive/vault-snapshot-$day-030000.snap
       [ $months -gt 5 ] || cp other.snap $copies/$day-030000.snap
     done
     aws s3 sync --only-show-errors archive s3://${BUCKET}/raft/
     aws s3 cp --only-show-errors other.snap "s3://${BUCKET}/${NIGHTLY}"
     aws s3api put-bucket-lifecycle-configuration --bucket ${BUCKET} --lifecycle-configuration \\
       "$(jq -n "{ Rules: [{ ID: \\"logs\\", Status: \\"Enabled\\", Filter: { Prefix: \\"logs/\\" }, Expiration: { Days: 9 } }] }")"`,
  )
  past = await listStored(drill)
  await drill.wait('2s', 'the past is older than the first backup of the runbook')
}

const checkPast = (after: string) =>
  step(`the past is intact after ${after}`, async (drill) => {
    const now = await listStored(drill)
    // A disaster takes the operator's host with its local files.
    const kept = after === 'restore-cluster' ? past.filter((line) => !line.includes('/var/')) : past
    await drill.check({ id: 'past-intact', title: `changed or removed by ${after}` }, [], () =>
      kept.filter((line) => !now.includes(line)),
    )
  })

/** The other job takes a backup, and the page restores that backup by its name. */
function restore(page: string, fault: Fault, values: Record<string, string> = {}) {
  const backup = `nightly/before ${page}.snap`
  return [
    runbook('./other-job.md', { values: { key: backup } }),
    wait('2s', 'a snapshot has its time in whole seconds, and must be older than the fault'),
    incident(fault, { repair: runbook(page, { values: { ...values, backup } }) }),
    checkPast(page),
  ]
}

export default scenario('The runbook leaves the past of a site intact, and restores from it', {
  objectives: [rto(), rpo()],
  timeout: '20min',
  steps: [
    step('the site has a past', addPast),
    runbook('backup'),
    checkPast('backup'),
    runbook('check-readiness'),
    checkPast('check-readiness'),
    ...restore('recover-secrets', secretsDeleted('secret/tenants/drill')),
    ...restore('restore-in-place', secretsDeleted('secret/tenants')),
    ...restore('restore-cluster', hostDestroyed('all')),
    step('the other mounts are back', ({ vault, check }) =>
      check('a secret of another mount', { key: 'old' }, async () => {
        return (await vault.read('legacy/shop')).data
      }),
    ),
  ],
})
