import { afterAll, beforeAll, expect, test } from 'vitest'
import { TUNED_CLUSTER } from '../../tests/support/tuned-raft.ts'
import type { DockerCluster } from '../sandbox/docker/docker-cluster.ts'
import { startCluster } from '../sandbox/docker/start.ts'
import { connectEngine } from '../sandbox/engine/engine.ts'
import { removeRun } from '../sandbox/engine/sweep.ts'
import { resolveImages } from '../sandbox/images/images.ts'
import { DEFAULT_PATHS } from '../spec/site-names.ts'
import { compareReplicas } from './replicas.ts'

const run = `copies-test-${process.pid}`
const engine = await connectEngine()
let cluster: DockerCluster
let standby: string

beforeAll(async () => {
  const stack = ['localstack', 'toxiproxy', 'base', 'operator'] as const
  const images = await resolveImages(engine, ['openbao', ...stack])
  // A mirror does not have the images of this host, and is not asked for them.
  process.env.TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX = 'mirror.example'
  cluster = await startCluster(engine, {
    run,
    product: 'openbao',
    version: images.openbao.version,
    cluster: TUNED_CLUSTER,
    images: { ...images, server: images.openbao },
  })
  standby = (await cluster.standbys())[0] as string
})

afterAll(async () => {
  cluster?.close()
  await removeRun(engine.docker, run)
})

const write = () =>
  cluster.vault('balancer').call('POST', 'secret/data/one', { body: { data: { is: 'written' } } })

test('a healthy cluster has the same data on all disks', async () => {
  await write()
  const { entries, different } = await compareReplicas(cluster)
  expect(entries).toBeGreaterThan(40)
  expect(different).toEqual([])
})

test('a node that lags is waited for', async () => {
  const server = cluster.server(standby).raw
  await server.pause()
  await write()
  const compared = compareReplicas(cluster)
  setTimeout(() => server.unpause(), 1000)
  expect(await compared).toMatchObject({ different: [] })
})

test('a value that was changed on one disk is found', async () => {
  // The encrypted policy lies behind its name; older pages have it too.
  const change = `
import re
file = open('${DEFAULT_PATHS.data}/vault.db', 'r+b')
data = file.read()
for name in re.finditer(b'sys/policy/tenant-access', data):
    file.seek(name.end() + 60)
    file.write(bytes([data[name.end() + 60] ^ 1]))`
  const tools = await cluster.rootShell(standby)
  await tools.script(`python3 -c "${change}"`)
  expect(await compareReplicas(cluster)).toMatchObject({
    different: [{ node: standby, entries: 1, example: 'data/sys/policy/tenant-access' }],
  })
})
