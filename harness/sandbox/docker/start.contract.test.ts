import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startCluster } from '../../drill/library/start.ts'
import type { DockerCluster } from './docker-cluster.ts'

const OWN_CONFIG = `api_addr = "http://vault-1:8200"
cluster_addr = "https://vault-1:8201"
disable_mlock = true
storage "raft" {
  path = "/opt/vault/data"
  performance_multiplier = 3
  retry_join { leader_api_addr = "http://vault-1:8200" }
}
listener "tcp" {
  address = "0.0.0.0:8200"
  tls_disable = true
}
`

test.for([
  { title: 'Vault', product: 'vault', server: {}, multiplier: 5 },
  { title: 'five nodes', product: 'vault', server: { nodes: 5 }, multiplier: 5 },
  { title: 'a transit seal', product: 'vault', server: { seal: 'transit' }, multiplier: 5 },
  {
    title: "a Shamir seal in the user's configuration",
    product: 'vault',
    server: { config: 'vault.hcl' },
    multiplier: 3,
  },
  { title: 'OpenBao', product: 'openbao', server: {}, multiplier: 5 },
] as const)('nothing of the fast formation survives with $title', async (row) => {
  const { product, server, multiplier } = row
  const objectives = { rto: '1h', rpo: '1h' }
  const project = mkdtempSync(join(tmpdir(), 'vault-drill-start-'))
  onTestFinished(() => rmSync(project, { recursive: true }))
  writeFileSync(join(project, 'vault.hcl'), OWN_CONFIG)
  writeFileSync(join(project, 'vault-drill.yaml'), JSON.stringify({ server, objectives }))
  const sandbox = await startCluster({ project, product })
  onTestFinished(() => sandbox.stop())
  const cluster = sandbox.cluster as DockerCluster

  expect(await cluster.waitForLeader()).toBe('vault-2')
  expect(await cluster.voters()).toHaveLength(cluster.nodes.length)
  expect(await cluster.hasOriginalConfig()).toBe(true)
  const timings = [...(await cluster.readRaftTimings()).values()]
  expect(timings.map(({ heartbeatMs, leaseMs }) => [heartbeatMs, leaseMs])).toEqual(
    cluster.nodes.map(() => [1000 * multiplier, 500 * multiplier]),
  )
  expect(timings.some(({ reloadedAt }) => reloadedAt !== undefined)).toBe(product === 'vault')
  if (product === 'vault') expect(cluster.data.settlesAt).toBeLessThanOrEqual(cluster.now())
  // Autopilot stores its configuration only when it is written, so no snapshot has one either.
  expect(
    await cluster.vault('balancer').call('GET', 'sys/storage/raft/autopilot/configuration'),
  ).toMatchObject({ data: { server_stabilization_time: '10s', last_contact_threshold: '10s' } })
})
