import { expect, test } from 'vitest'
import { type About, createItem, type Items } from '../checks/store/item.ts'
import { STORE_PARTS, type StoreItems } from '../checks/store/parts.decide.ts'
import { findLosses, mayRestore } from './losses.decide.ts'

type State = Partial<StoreItems>

const [FAULT_AT, NOW] = [1000, 2000]

const toStore = (state: State): StoreItems => ({
  ...(Object.fromEntries(STORE_PARTS.map((part) => [part, {}])) as StoreItems),
  'secrets-engines': { 'transit/': {}, 'pki/': {}, 'kv/': {}, 'db/': {} },
  'auth-methods': { 'approle/': {}, 'team/people/': {} },
  ...state,
})

/** By default, the restored state is that of the backup. */
const find = (backup: State, before: State, restored = backup, own: readonly string[] = []) =>
  findLosses({
    earlier: [backup, before].map(toStore),
    restored: toStore(restored),
    own,
    faultAt: FAULT_AT,
    now: NOW,
  })

const versioned = (owner: string, about: About, fields: object, values: string): Items => ({
  [owner]: createItem(about, fields),
  ...Object.fromEntries(
    [...values].map((value, i) => [
      `${owner}?version=${i + 1}`,
      createItem({ noun: 'version', label: `version ${i + 1}`, owner }, { value }),
    ]),
  ),
})
const key = (name: string, values: string): State => ({
  entries: versioned(`transit/keys/${name}`, { noun: 'key' }, { 'key material': 'a' }, values),
})
const secret = (values: string): State => ({
  secrets: versioned('kv/shop/db', {}, { value: values.at(-1) }, values),
})
const certificate = (state: string): State => ({
  entries: { 'pki/cert/0a-1b': createItem({ noun: 'certificate' }, { state }) },
})
const role = (ids: string, expiresAt?: number): State => {
  const owner = 'auth/approle/role/shop'
  const toEntry = (id: string) => [owner + id, createItem({ noun: 'secret ID', owner, expiresAt })]
  const secretIds = Object.fromEntries([...ids].map(toEntry))
  return { entries: { [owner]: createItem({ noun: 'role' }), ...secretIds } }
}
const lease = (noun: string, owner: string, expiresAt: number): State => ({
  leases: { [`${owner}#1`]: createItem({ noun, owner, expiresAt }) },
})
const user = (PasswordHash: string): State => ({
  entries: { 'team/auth/people/users/ada': createItem({ noun: 'user' }, { PasswordHash }) },
})
const policies = (names: string, text = 'a'): State => ({
  policies: Object.fromEntries([...names].map((name) => [name, { text }])),
})
const token = (expiresAt: number) => lease('token', 'auth/token/create', expiresAt)

test.for<[string, State, State, string | undefined, State?]>([
  ['a rotation', key('a', 'x'), key('a', 'xy'), 'transit/ key-lost: version 2 of "a"'],
  ['a new key', {}, key('a', 'xy'), 'transit/ key-lost: key "a"'],
  [
    'a key that is rotated again after the restore',
    key('a', 'x'),
    key('a', 'xy'),
    'transit/ key-lost: version 2 of "a"',
    key('a', 'xz'),
  ],
  [
    'a revocation',
    certificate('valid'),
    certificate('revoked'),
    'pki/ revocation-lost: certificate 0a:1b',
  ],
  [
    'a new, revoked certificate',
    {},
    certificate('revoked'),
    'pki/ revocation-lost: certificate 0a:1b',
  ],
  ['a new certificate', {}, certificate('valid'), 'pki/ certificate-lost: certificate 0a:1b'],
  [
    'a revocation that the repair repeats',
    certificate('valid'),
    certificate('revoked'),
    undefined,
    certificate('revoked'),
  ],
  ['new secret IDs', role('a'), role('abc'), 'auth/approle/ login-lost: 2 secret IDs of "shop"'],
  [
    'a secret ID with limited uses',
    role(''),
    role('a', 0),
    'auth/approle/ login-lost: 1 secret ID of "shop"',
  ],
  ['a destroyed secret ID', role('a'), role(''), 'auth/approle/ login-back: 1 secret ID of "shop"'],
  ['a secret ID that the repair issues', role(''), role(''), undefined, role('a')],
  ['a new role', {}, role('ab'), 'auth/approle/ lost: role "shop"'],
  ['a revoked token', token(NOW + 1), {}, 'auth/token/ login-back: 1 token from create'],
  ['a token of the backup that has expired', token(NOW), {}, undefined],
  [
    'a token that outlived the fault',
    {},
    token(FAULT_AT + 1),
    'auth/token/ login-lost: 1 token from create',
  ],
  ['a token that had expired before the fault', {}, token(FAULT_AT), undefined],
  [
    'a new lease',
    {},
    lease('lease', 'db/creds/app', NOW),
    'db/ lease-lost: 1 lease from creds/app',
  ],
  [
    'a password in a namespace',
    user('a'),
    user('b'),
    'team/auth/people/ password-back: user "ada"',
  ],
  ['a write', secret('a'), secret('ab'), 'kv/ secret-lost: version 2 of "shop/db"'],
  [
    'a version beyond max_versions',
    { secrets: { a: createItem({}), 'a?1': createItem({ owner: 'a', version: 1 }) } },
    { secrets: { a: createItem({ oldestVersion: 2 }) } },
    undefined,
  ],
  ['a deleted secret', secret('ab'), {}, 'kv/ back: secret "shop/db"'],
  ['a changed policy', policies('a'), policies('a', 'b'), 'sys/ reverted: policy "a"'],
  ['a policy that the repair changes', policies('a'), policies('a'), undefined, policies('a', 'b')],
  [
    'many items',
    {},
    policies('abcde'),
    'sys/ lost: policy "a", policy "b", policy "c", and 2 more',
  ],
  [
    'the entity of a login',
    {},
    { entries: { 'identity/entity/name/entity_1': createItem({ noun: 'entity', isFree: true }) } },
    undefined,
  ],
])('%s', ([, backup, before, line, restored]) => {
  const { lost, reverted } = find(backup, before, restored)
  expect(lost.map(({ mount, effect, text }) => `${mount} ${effect}: ${text}`)).toEqual(
    line ? [line] : [],
  )
  expect(reverted).toEqual([])
})

test('the worst effect comes first', () => {
  const { lost } = find(key('a', 'x'), { ...policies('a'), ...key('a', 'xy') })
  expect(lost.map(({ effect }) => effect)).toEqual(['key-lost', 'lost'])
})

const OWN = 'vault-drill-0a1b2c'

test.for([
  ['is listed if the restore has undone it', 'x', [{ mount: 'transit/', effect: 'key-lost' }]],
  ['is not listed if it has survived', 'xy', []],
] as const)('a routine change %s, and is no loss of the team', ([, restored, reverted]) => {
  const found = find(key(OWN, 'x'), key(OWN, 'xy'), key(OWN, restored), [`transit/keys/${OWN}`])
  expect(found).toEqual({ lost: [], reverted })
})

test.for([
  [['nodes', 'disks'], 'restore-cluster', true],
  [['secrets'], 'restore-in-place', true],
  [['region'], 'region-failover', true],
  [['nodes', 'disks'], './rebuild.md', true],
  [['nodes', 'disks'], 'replace-node', false],
  [['secrets'], 'recover-secrets', false],
  [['nodes'], './restart.md', false],
] as const)('after a fault that affects %j, %s may restore: %s', ([affects, name, expected]) => {
  expect(mayRestore({ title: '', affects, procedures: [name] })).toBe(expected)
})
