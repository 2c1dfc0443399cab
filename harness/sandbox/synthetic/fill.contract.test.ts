import { randomUUID } from 'node:crypto'
import { createReadStream, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { type OneServer, startOneServer } from '../../../tests/support/one-server.ts'
import { readSnapshot } from '../../cluster/snapshot/snapshot.ts'
import { type Amounts, syntheticData } from '../../spec/amounts.ts'
import { fillCluster, findUnreadable } from './fill.ts'

async function amountsIn(server: OneServer): Promise<Amounts> {
  const folder = mkdtempSync(join(tmpdir(), 'fill-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  await server.save(join(folder, 'snapshot'))
  return (await readSnapshot(createReadStream(join(folder, 'snapshot')))).amounts
}

describe.each(['vault', 'openbao'] as const)('%s', (product) => {
  function fill({ api, rootToken, shares }: OneServer, synthetic: Amounts) {
    const options = { seal: 'shamir', synthetic } as const
    return fillCluster({ product, version: '', options, awsUrl: '', rootToken, keys: shares }, api)
  }

  test('it reads each kind of synthetic data, and its snapshot grows as planned', async () => {
    await using server = await startOneServer({ product })
    await server.enableKv2('secret')
    let before = await amountsIn(server)
    for (const kind of ['secrets', 'leases', 'entities'] as const) {
      const planned = syntheticData({ [kind]: 2500 })
      expect(await findUnreadable(server.api, planned, { withinMs: 0 })).toMatch(
        / 1 of 2500 cannot be read/,
      )
      await fill(server, planned)
      const after = await amountsIn(server)
      expect((after.bytes - before.bytes) / planned.bytes, kind).toBeCloseTo(1, 1)
      if (kind !== 'entities') expect((after[kind] - before[kind]) / 2500).toBeCloseTo(1, 2)
      before = after
    }
  })

  test('the entities of a snapshot are estimated within a third', async () => {
    await using server = await startOneServer({ product })
    await server.api.call('POST', 'sys/auth/approle', { body: { type: 'approle' } })
    type Methods = { data: Record<string, { accessor: string }> }
    const { data } = await server.api.call<Methods>('GET', 'sys/auth')
    const create = async () => {
      for (let i = 0; i < 250; i++) {
        const body = { name: randomUUID(), mount_accessor: data['approle/']?.accessor }
        await server.api.call('POST', 'identity/entity-alias', { body })
      }
    }
    await Promise.all(Array.from({ length: 16 }, create))
    const { entities } = await amountsIn(server)
    expect(Math.abs(entities / 4000 - 1)).toBeLessThan(1 / 3)
  })
})
