import { expect, test } from 'vitest'
import type { Item } from '../record/contents.ts'
import { listBrokenItems } from './working.ts'

const SAVED_AT = 1000
const from = (first: number, ...createdAt: readonly number[]) => ({
  versions: { first, createdAt },
})

test.each<[string, Partial<Item>, Partial<Item>, string?]>([
  ['was rotated', from(1, 5), from(1, 5, 6)],
  ['was trimmed', from(1, 5, 6, 7), from(3, 7), 'has lost versions 1 to 2'],
  ['was recreated', from(1, 5), from(1, 9), 'has other key material in version 1'],
  ['is from an older backup', from(1, 5, 6), from(1, 5), 'has lost version 2'],
  ['has its old versions again', from(2, 6), from(1, 5, 6)],
  ['is refused', {}, { outcome: 'refused' }, 'no longer works (why)'],
  ['was retired', { expiresAt: SAVED_AT + 1 }, { outcome: 'idle' }, 'no longer works (why)'],
  ['has expired', { expiresAt: SAVED_AT }, { outcome: 'idle' }],
  ['is hidden from a weaker token', from(1, 5), { outcome: 'unchecked' }],
])('an item that worked, and %s', (_, before, now, change) => {
  const inventory = {
    policies: 0,
    mounts: [{ id: 'm', items: {}, working: [{ id: 'a', ...before }] }],
  }
  const items = [{ id: 'a', name: 'key', outcome: 'used', text: 'why', ...now } as const]
  const mount = {
    id: 'm',
    path: 't/',
    entries: 1,
    probe: { outcome: 'used', text: '', items },
  } as const
  expect(listBrokenItems(inventory, [mount], SAVED_AT)).toEqual(
    change ? [expect.stringContaining(`the key in t/ ${change}`)] : [],
  )
})

test.each<[string, string, Partial<Item>, readonly Item[] | undefined, string?]>([
  ['a role is gone', 'pki', {}, [], 'the mount t/ has lost 1 of its working roles'],
  ['a TOTP key is gone', 'totp', {}, [], 'the mount t/ has lost 1 of its working keys'],
  ['the token may not list the roles', 'pki', {}, undefined],
  ['an issuer is gone, which is a loss of a key', 'pki', { expiresAt: SAVED_AT + 1 }, []],
  ['a transit key is gone, which is a loss of a key', 'transit', {}, []],
])('the broken items if %s', (_, type, before, items, loss) => {
  const working = [{ id: 'a', ...before }]
  const inventory = { policies: 0, mounts: [{ id: 'm', items: {}, working }] }
  const probe = { outcome: items ? 'used' : 'unchecked', text: '', items } as const
  const mount = { id: 'm', path: 't/', type, entries: 1, probe }
  expect(listBrokenItems(inventory, [mount], SAVED_AT)).toEqual(loss ? [loss] : [])
})
