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
