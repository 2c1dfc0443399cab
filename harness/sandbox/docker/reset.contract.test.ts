import { expect, onTestFinished, test } from 'vitest'
import { TUNED_CLUSTER } from '../../../tests/support/tuned-raft.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { NotYet, until } from '../../lib/until.ts'
import { connectEngine } from '../engine/engine.ts'
import { removeRun } from '../engine/sweep.ts'
import { resolveImages } from '../images/images.ts'
import { startAnyCluster } from '../targets.ts'

const run = `docker-reset-${process.pid}`

test('a reset removes processes and files, keeps the disks, and relieves the first node', async () => {
  const engine = await connectEngine()
  onTestFinished(() => removeRun(engine.docker, run))
  const names = ['vault', 'localstack', 'toxiproxy', 'base', 'operator'] as const
  const images = await resolveImages(engine, names)
  const cluster = await startAnyCluster(engine, {
    run,
    product: 'vault',
    version: images.vault.version,
    cluster: { ...TUNED_CLUSTER, dataMiB: 256 },
    images: { ...images, server: images.vault },
  })
  onTestFinished(() => cluster.close())
  const onNode = async (script: string) => (await cluster.rootShell('vault-2')).script(script)
  const listLeftovers = () =>
    onNode('find /opt -maxdepth 1 -name left; grep -ahos "8640[0]" /proc/*/cmdline; true')
  await onNode('touch /opt/left; setsid sleep 86400 > /dev/null 2>&1 &')
  expect(await listLeftovers()).toBe('/opt/left\n86400\n')

  await until('the first node leads', () => electFirstNode(cluster), { withinMs: 120_000 })

  expect(await cluster.reset()).toBe(true)
  expect(await cluster.waitForLeader()).toBe('vault-2')
  // A disk of limited size is a tmpfs, which is lost when no container mounts it.
  await cluster.server('vault-2').kill('SIGKILL')
  expect(await listLeftovers()).toBe('')
  expect(await onNode(`ls ${cluster.paths.data}`)).toContain('vault.db')
})

async function electFirstNode(cluster: Cluster): Promise<void> {
  await cluster.waitUntilHealthy()
  const leader = await cluster.waitForLeader()
  if (leader === 'vault-1') return
  await cluster.server(leader).restart()
  throw new NotYet(`${leader} has led`)
}
