import { expect, test } from 'vitest'
import { type Inventory, identifyKey } from '../../cluster/snapshot/inventory.ts'
import { findLosses } from './losses.ts'

const transit = (names: string, isIdentified = true): Inventory => {
  const keyIds = [...names].flatMap((name) => identifyKey('a', `archive/${name}`) ?? [])
  const mount = { id: 'a', path: 'transit/', items: { keys: names.length } }
  return { policies: 0, mounts: [{ ...mount, ...(isIdentified && { keyIds }) }] }
}
const changed = (inventory: Inventory, change: object): Inventory => ({
  ...inventory,
  mounts: inventory.mounts.map((mount) => ({ ...mount, ...change })),
})
const LOST = ['the mount transit/ has lost 1 of its keys and issuers']

test.each([
  ['a key is replaced by another', transit('abc'), transit('abd'), LOST],
  ['one of ten keys is gone', transit('abcdefghij'), transit('abcdefghi'), LOST],
  [
    'the mount has another UUID',
    transit('abc'),
    changed(transit('abc'), { id: 'b' }),
    ['the mount transit/ was recreated'],
  ],
  ['the entries are KV secrets', transit('abc'), changed(transit('abd'), { secrets: 3 }), []],
  ['a key is added', transit('abc'), transit('abcd'), []],
  ['the baseline has only counted them', transit('abc', false), transit('abd'), []],
])('the losses if %s', (_, before, after, losses) => {
  expect(findLosses(before, after)).toEqual(losses)
})

test.each([
  ['config/issuer/0b1e6c2a-7d43-4f0e-9a55-3c2f8e1d6b70', true],
  ['archive/orders', true],
  ['policy/metadata', false],
  ['key/alice', false],
])('the storage entry %s identifies a key or an issuer: %s', (key, isKey) => {
  expect(identifyKey('a', key) !== undefined).toBe(isKey)
})

const DAY = 86_400_000
const withMount = (mount: object, rest: object = {}): Inventory => ({
  policies: 0,
  savedAt: 100 * DAY,
  mounts: [{ id: 'a', path: 'a/', items: {}, ...mount }],
  ...rest,
})
const expiring = (kind: string, day: number, count: number) =>
  withMount({ expiries: [{ kind, day, count }] })
const issuers = (keyIds: readonly string[], day: number) =>
  withMount({
    items: { issuers: keyIds.length },
    keyIds,
    working: [{ id: 'x', expiresAt: day * DAY }],
  })
const versioned = (secrets: number, versions: number) =>
  withMount({ items: { secrets, versions }, secrets })

test.each<[string, Inventory, Inventory, string?]>([
  ['expired certificates', expiring('certificates', 100, 9), withMount({ expiries: [] })],
  [
    'valid certificates',
    expiring('certificates', 101, 9),
    expiring('certificates', 101, 2),
    'unexpired certificates in the mount a/ fell from 9 to 2',
  ],
  [
    'revocations',
    expiring('revocations', 101, 1),
    withMount({ expiries: [] }),
    'unexpired revocations in the mount a/ fell from 1 to 0',
  ],
  ['the right to count certificates', expiring('certificates', 101, 9), withMount({})],
  ['an expired issuer', issuers(['x', 'y'], 99), issuers(['y'], 99)],
  [
    'a valid issuer',
    issuers(['x', 'y'], 101),
    issuers(['y'], 101),
    'the mount a/ has lost 1 of its keys and issuers',
  ],
  ['old versions', versioned(9, 90), versioned(9, 9), 'versions in the mount a/ fell from 90 to 9'],
  [
    'secrets with their versions',
    versioned(9, 90),
    versioned(1, 10),
    'secrets in the mount a/ fell from 9 to 1',
  ],
  [
    'its MFA',
    withMount({}, { others: { 'MFA methods': 1 } }),
    withMount({}),
    'MFA methods fell from 1 to 0',
  ],
])('the losses of a cluster that no longer has %s', (_, before, after, loss) => {
  expect(findLosses(before, after)).toEqual(loss ? [loss] : [])
})
