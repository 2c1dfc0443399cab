/**
 * The `setup` of cases that test a snapshot. It writes `backup.snap` of a new cluster, and its key
 * shares as `keys`, into the current folder. The snapshot has the secret `secret/s40`.
 */
import { writeFileSync } from 'node:fs'
import { startCluster } from '../cluster/start.ts'
import { connectEngine } from '../docker/engine.ts'
import { removeRun } from '../docker/sweep.ts'
import { releaseOf } from '../images/images.ts'
import { imagesOf, resolveClusterImages } from '../run/clusters.ts'

const engine = await connectEngine()
const run = `case-snapshot-${process.pid}`
const release = { product: 'vault', version: releaseOf('vault') } as const
const images = imagesOf(
  release,
  await resolveClusterImages(engine, [{ ...release, cluster: {} }], {}),
)
try {
  const cluster = await startCluster(engine, {
    ...release,
    run,
    cluster: { seal: 'shamir' },
    images,
  })
  try {
    const api = cluster.vault(await cluster.waitForLeader())
    await api.call('POST', 'secret/data/s40', { body: { data: { value: 'v40' } } })
    const { body } = await api.http.send({
      method: 'GET',
      path: '/v1/sys/storage/raft/snapshot',
      headers: { 'X-Vault-Token': cluster.data.rootToken.reveal() },
      withinMs: 30_000,
    })
    writeFileSync('backup.snap', body)
    writeFileSync('keys', cluster.data.keys.map((key) => key.reveal()).join('\n'), { mode: 0o600 })
  } finally {
    cluster.close()
  }
} finally {
  await removeRun(engine.docker, run)
}
