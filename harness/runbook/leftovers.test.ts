import { expect, test } from 'vitest'
import { findLeftovers } from './leftovers.ts'

const history = {
  provisioned: new Map([['/etc/token', 1]]),
  spans: [{ from: 10, to: 20 }],
  kept: ['/srv/backups'],
}

test.each([
  ['a file of a procedure', '/tmp/vault.snap', 15, true],
  ['a file beside the backup location', '/srv/backups.key', 15, true],
  ['a backup', '/srv/backups/a.snap', 15, false],
  ['a provisioned file that a procedure has changed', '/etc/token', 15, false],
  ['a file of the scenario', '/var/vault/audit/vault-1.log', 25, false],
])('whether a disaster removes %s', (_, path, atMs, isRemoved) => {
  expect(findLeftovers(new Map([[path, atMs]]), history)).toEqual(isRemoved ? [path] : [])
})
