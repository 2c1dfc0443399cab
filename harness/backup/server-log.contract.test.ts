import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'vitest'
import { damageEntry, listStorageKeys } from '../../tests/support/damaged-entry.ts'
import { type OneServer, startOneServer } from '../../tests/support/one-server.ts'
import { runShell } from '../../tests/support/run-shell.ts'
import { inNewFolder } from '../cluster/snapshot/unpack.ts'
import type { Product } from '../spec/product.ts'
import { ask } from './requests.ts'

/** The servers word their logs differently, so each line that ends a wait runs on both. */
const PRODUCTS = ['vault', 'openbao'] as const

type Change = {
  readonly plant?: (server: OneServer) => Promise<unknown>
  /** Matches the storage key of an entry to damage. */
  readonly damage?: RegExp
}

const testAfter = (product: Product, { plant, damage }: Change) =>
  inNewFolder(async (folder) => {
    const path = join(folder, 'a.snap')
    {
      await using server = await startOneServer({ product, keyShares: { shares: 1, threshold: 1 } })
      await ask(server.api, 'sys/mounts/kv', { type: 'kv' })
      await ask(server.api, 'kv/a', { a: 'b' })
      await plant?.(server)
      await server.save(path)
      writeFileSync(join(folder, 'key'), server.shares[0]?.reveal() ?? '')
    }
    const snapshot = readFileSync(path)
    const key = damage && listStorageKeys(snapshot).find((each) => damage.test(each))
    if (key) writeFileSync(path, damageEntry(snapshot, key))
    return runShell('vault-drill snapshot test a.snap --shares-fd 0 < key', folder, {
      limitMinutes: 2,
    })
  })

/** The table takes effect at the next start, so the first server needs no collector and no folder. */
const withAudit = (type: string, options: object): Change => ({
  async plant({ api }) {
    const device = { table: 'audit', path: 'main/', type, options, namespace_id: 'root' }
    const ids = { uuid: '0b1e6c2a-7d43-4f0e-9a55-3c2f8e1d6b70', accessor: `audit_${type}_1` }
    const value = JSON.stringify({ type: 'audit', entries: [{ ...device, ...ids }] })
    // Vault cannot create the salt of a device that it has loaded from its table.
    await ask(api, `sys/raw/audit/${ids.uuid}/salt`, { value: ids.uuid })
    await ask(api, 'sys/raw/core/audit', { value, compression_type: '' })
  },
})

const UNIX_SOCKET = { socket_type: 'unix', address: '/srv/a.sock' }

const createLease = ({ api }: OneServer) => ask(api, 'auth/token/create', { ttl: '100h' })

describe.for(PRODUCTS)('the test of a snapshot of %s', (product) => {
  test.concurrent.for<[string, Change, number, RegExp]>([
    ['an audit file', withAudit('file', { file_path: '/data/audit/a.log' }), 0, /^PASSED/m],
    ['a collector', withAudit('socket', { address: '127.0.0.1:9090' }), 0, /^PASSED/m],
    ['a named collector', withAudit('socket', { address: 'logs.test:601' }), 0, /^PASSED/m],
    [
      'only a Unix socket',
      withAudit('socket', UNIX_SOCKET),
      2,
      /no audit device .* works.*a\.sock/s,
    ],
    ['a damaged token salt', { damage: /^sys\/token\/salt$/ }, 1, /^FAILED.*\n.*The server /m],
    ['a damaged keyring', { damage: /^core\/keyring$/ }, 1, /keyring cannot be decrypted/],
    ['a damaged unseal key', { damage: /^core\/shamir-kek$/ }, 1, /sealed itself.*shamir kek/s],
    ['a damaged lease', { plant: createLease, damage: /expire\/id\// }, 1, /sealed itself.*lease/s],
    ['a damaged mount table', { damage: /^core\/mounts/ }, 1, /cannot become leader.*mount/s],
  ])('ends by itself with %s', async ([, change, status, text], { expect }) => {
    const printed = expect.stringMatching(text)
    expect(await testAfter(product, change)).toEqual({ status, printed })
  })
})

// Vault generates a new ID instead, which the comparison with an earlier test notices.
test('the test of a snapshot of openbao ends by itself with a damaged cluster ID', async ({
  expect,
}) => {
  const printed = expect.stringMatching(/cannot become leader.*decrypt/is)
  expect(await testAfter('openbao', { damage: /local\/info$/ })).toEqual({ status: 1, printed })
})
