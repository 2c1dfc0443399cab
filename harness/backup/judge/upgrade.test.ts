import { expect, test } from 'vitest'
import type { Contents, MountProbe, VaultMount } from '../record/contents.ts'
import { judgeUpgrade } from './upgrade.ts'

const MOUNT = { id: 'm', path: 'a/', entries: 2 }

function pki(...outcomes: readonly MountProbe['outcome'][]): VaultMount {
  const items = outcomes.map((outcome, i) => ({ id: `${i}`, name: `role ${i}`, outcome, text: '' }))
  return { ...MOUNT, probe: { outcome: 'used', text: '', items } }
}

function kv(returned: number, denied: number): VaultMount {
  const deleted = 2 - returned - denied
  return {
    ...MOUNT,
    secrets: { stored: 2, listed: 2, returned, denied, deleted, destroyed: 0, unreadable: 0 },
  }
}

const read = (mount: VaultMount): Contents => ({
  clusterId: '',
  access: 'mounts',
  mounts: [mount],
  isSample: false,
  policies: { stored: 0, parsed: 0, refused: [] },
})

test.each<[string, VaultMount, VaultMount, string]>([
  ['refuses one of two roles', pki('used', 'used'), pki('unchecked', 'used'), 'missed'],
  ['fails at the second role', pki('used', 'used'), pki('used', 'failed'), 'missed'],
  ['has lost a role', pki('used', 'used'), pki('used'), 'missed'],
  ['refuses a role, as the old one did', pki('unchecked', 'used'), pki('unchecked', 'used'), 'met'],
  ['accepts more', pki('unchecked'), pki('used'), 'met'],
  ['has lost a mount', kv(2, 0), { id: 'm', entries: 2 }, 'missed'],
  ['reads no secret of a mount', kv(2, 0), MOUNT, 'missed'],
  ['denies a secret', kv(2, 0), kv(1, 1), 'missed'],
  ['denies a secret, as the old one did', kv(1, 1), kv(1, 1), 'met'],
  ['finds that a secret has expired', kv(2, 0), kv(1, 0), 'met'],
])('a release that %s', (_, before, after, result) => {
  expect(judgeUpgrade([read(before), read(after)])).toMatchObject([{ result }])
})
