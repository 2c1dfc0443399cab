import { expect, test } from 'vitest'
import { DEFAULT_PATHS } from '../spec/site-names.ts'
import { listNodeDisks } from './disks.ts'

const tlsIn = (folder: string) => ({
  ca: `${folder}/ca`,
  cert: `${folder}/crt`,
  key: `${folder}/key`,
})

test.each([
  ['by default', {}, ['/var/log/vault', '/opt/vault', '/etc/vault.d']],
  ['with the data below the root', { data: '/raft' }, ['/var/log/vault', '/raft', '/etc/vault.d']],
  [
    'with certificates beside the configuration folder',
    tlsIn('/etc/vault.d-tls'),
    ['/var/log/vault', '/opt/vault', '/etc/vault.d', '/etc/vault.d-tls'],
  ],
  [
    'with everything in one folder',
    { data: '/srv/v/raft', config: '/srv/v/v.hcl', audit: '/srv/v/log', ...tlsIn('/srv/v/tls') },
    ['/srv/v'],
  ],
])("a node's disks hold all its files %s", (_, paths, mountPoints) => {
  const disks = listNodeDisks({ ...DEFAULT_PATHS, ...paths })
  expect([...disks.keys()]).toEqual(mountPoints)
  expect(new Set(disks.values()).size).toBe(disks.size)
  expect([...disks.values()]).toContain('data')
})
