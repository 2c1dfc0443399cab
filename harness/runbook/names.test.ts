import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { AWS_PORT, CREDENTIALS, REGION } from '../cluster/aws/aws.ts'
import { formatNodeAddress, formatPublicAddress } from '../project/network.ts'
import { listPodNames } from '../sandbox/kubernetes/nodes.ts'
import { BACKUP_KEY, DEFAULT_NAMES } from '../spec/site-names.ts'

const page = readFileSync(join(import.meta.dirname, '../../docs/reference/names.md'), 'utf8')

test.each([
  DEFAULT_NAMES.hosts.join(' '),
  formatPublicAddress(DEFAULT_NAMES),
  formatNodeAddress('127.0.0.1', DEFAULT_NAMES),
  `http://aws:${AWS_PORT}`,
  DEFAULT_NAMES.bucket,
  DEFAULT_NAMES.kmsAlias,
  BACKUP_KEY,
  REGION,
  CREDENTIALS.accessKeyId,
  listPodNames('vault').join(' '),
  DEFAULT_NAMES.user,
  DEFAULT_NAMES.login,
  ...Object.values(DEFAULT_NAMES.paths),
])('docs/reference/names.md has the name %s', (name) => {
  expect(page).toContain(`| \`${name}\` |`)
})
