import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startCluster } from '../drill/library/start.ts'
import { until } from '../lib/until.ts'
import { completeJoin, requestJoin, unseal } from './form-cluster.ts'

const PROJECT = {
  objectives: { rto: '1h', rpo: '1h' },
  server: { seal: 'shamir', raft: { 'performance-multiplier': 1, 'autopilot-interval': '1s' } },
}

test('a node joins although the leader has lost its challenge', async () => {
  const project = mkdtempSync(join(tmpdir(), 'vault-drill-join-'))
  onTestFinished(() => rmSync(project, { recursive: true }))
  writeFileSync(join(project, 'vault-drill.yaml'), JSON.stringify(PROJECT))
  const sandbox = await startCluster({ project, product: 'vault' })
  onTestFinished(() => sandbox.stop())
  const { cluster } = sandbox
  const { keys } = cluster.data
  const leader = await cluster.waitForLeader()
  await cluster.machine.provide('vault-3')
  const joins = () => requestJoin(cluster, 'vault-3', leader, undefined)
  await until('vault-3 joins', joins, { withinMs: 30_000 })
  // A wrong answer uses up the challenge.
  const body = { server_id: 'vault-3', cluster_addr: 'vault-3:8201', answer: 'AAAA' }
  const answer = cluster.vault(leader).call('POST', 'sys/storage/raft/bootstrap/answer', { body })
  await expect(answer).rejects.toThrow('invalid answer')
  await expect(unseal(cluster.vault('vault-3'), keys)).rejects.toThrow('answer')

  await completeJoin(cluster, 'vault-3', keys, undefined)
  expect((await cluster.healths()).get('vault-3')).toBe('standby')
})
