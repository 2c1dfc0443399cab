import { expect, test } from 'vitest'
import { createEntryNamer, describeEntry } from './storage-keys.ts'

const KV = '0f0e0d0c-0b0a-0908-0706-050403020100'
const nameEntry = createEntryNamer(
  [
    { id: 't', namespace: '', path: 'transit/', type: 'transit' },
    { id: 'p', namespace: '', path: 'pki/', type: 'pki' },
    { id: 'k', namespace: 'team/', path: 'kv/', type: 'kv' },
    { id: 'a', namespace: '', path: 'auth/apps/', type: 'approle' },
    { id: 'w', namespace: '', path: 'auth/aws/', type: 'aws' },
    { id: 'x', namespace: '', path: 'own/', type: 'a-plugin' },
  ],
  new Map([['n', 'team/']]),
)

test.each([
  ['logical/t/policy/cards', 'transit/keys/cards', 'transit/: the key cards', 'transit/: a key'],
  [
    'logical/p/revoked/0a-1b',
    'pki/cert/0a-1b',
    'pki/: the revocation of the certificate 0a-1b',
    'pki/: a revocation of a certificate',
  ],
  ['logical/p/role/$&', 'pki/roles/$&', 'pki/: the role $&', 'pki/: a role'],
  [
    'namespaces/n/logical/k/role/db',
    'team/kv/role/db',
    'team/kv/: the secret role/db',
    'team/kv/: a secret',
  ],
  [
    `namespaces/n/logical/k/${KV}/config`,
    'team/kv/config',
    'team/kv/: a configuration',
    'team/kv/: a configuration',
  ],
  [
    'auth/a/secret_id/1/2',
    'auth/apps/secret_id/1/2',
    'auth/apps/: a secret ID',
    'auth/apps/: a secret ID',
  ],
  ['auth/w/role/ci', 'auth/aws/role/ci', 'auth/aws/: the role ci', 'auth/aws/: a role'],
  ['logical/x/things/1', 'own/things/1', 'own/: the entry things/1', 'own/: an entry'],
  ['logical/gone/policy/a', 'logical/gone/policy/a', 'the entry logical/gone/policy/a', 'an entry'],
  ['sys/policy/shop', 'sys/policies/acl/shop', 'the policy shop', 'a policy'],
  [
    'namespaces/n/sys/policy/shop',
    'team/sys/policies/acl/shop',
    'team/: the policy shop',
    'team/: a policy',
  ],
])('the key %s is read at %s', (key, path, withNames, withoutNames) => {
  const entry = nameEntry(key)
  expect([entry.path, describeEntry(entry), describeEntry(entry, false)]).toEqual([
    path,
    withNames,
    withoutNames,
  ])
})
