import { expect, test } from 'vitest'
import { DEFAULT_PROJECT, type Project } from '../project/project.ts'
import { readUserConfig } from '../project/user-config.ts'
import { findOwnSeal, requireOwnType } from './own-seal.ts'

const BASE = `storage "raft" { path = "/data" }
listener "tcp" { tls_disable = true }`
const config = (stanzas = '') => readUserConfig(`${BASE}\n${stanzas}`, 'vault.hcl')
const project = (seal?: Project['server']['seal'], site = {}): Project => ({
  ...DEFAULT_PROJECT,
  server: { seal },
  site: { ...DEFAULT_PROJECT.site, ...site },
})
const tested = (type: string, ...keyIds: string[]) => [
  { run: 'monday', mounts: [], policies: 0, seal: { type, keyIds } },
]

test.each<[string, Parameters<typeof findOwnSeal>, readonly string[]]>([
  ['nothing', [undefined, project(), []], ['shamir', 'awskms', 'gcpckms', 'transit']],
  ['a configuration without a stanza', [config(), project(), tested('awskms')], ['shamir']],
  ['a stanza', [config('seal "gcpckms" {}'), project('awskms'), []], ['gcpckms']],
  [
    'a disabled stanza',
    [config('seal "awskms" { disabled = true }'), undefined, []],
    ['shamir', 'awskms'],
  ],
  ['server.seal: shamir', [undefined, project('shamir'), tested('awskms')], ['shamir']],
  ['server.seal: awskms', [undefined, project('awskms'), []], ['awskms', 'gcpckms']],
  [
    'server.seal: awskms, and a test',
    [undefined, project('awskms'), tested('gcpckms')],
    ['gcpckms'],
  ],
  ['a seal from the environment', [config(), project('transit'), []], ['transit']],
  ['an earlier test', [undefined, undefined, tested('transit')], ['transit']],
])('the seals that a snapshot may have, given %s', (_, known, expected) => {
  const accepted = ['shamir', 'awskms', 'gcpckms', 'transit'].filter((type) => {
    try {
      requireOwnType({ type, shares: 5, threshold: 3, keyIds: [] }, findOwnSeal(...known))
      return true
    } catch {
      return false
    }
  })
  expect(accepted).toEqual(expected)
})

test('the KMS keys are those that the project states, and those of earlier tests', () => {
  const own = project(undefined, { 'kms-alias': 'alias/ours' })
  const ids = (...known: Parameters<typeof findOwnSeal>) =>
    findOwnSeal(...known).kmsKeys.map(({ id }) => id)
  expect(ids(undefined, own, tested('awskms', 'old'))).toEqual(['alias/ours', 'old'])
  expect(ids(undefined, project(), tested('transit', 'v1'))).toEqual([])
})
