import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { BACKUP_BUCKET, BACKUP_KEY, CREDENTIALS, REGION, SEAL_KEY } from '../aws/aws.ts'
import { DISK } from '../cluster/cluster.ts'
import { API_PORT, AWS_PORT, FIRST_REGION, VAULT_ADDR } from '../cluster/layout.ts'
import { nodesOf } from '../kube/kubernetes.ts'
import { AUDIT_FOLDER, CA_FILE, CONFIG_FILE, TLS_FOLDER } from '../vault/config.ts'

const procedure = readFileSync(join(import.meta.dirname, '../../docs/names.md'), 'utf8')

test.each([
  FIRST_REGION.nodes.join(' '),
  VAULT_ADDR,
  `https://127.0.0.1:${API_PORT}`,
  `http://aws:${AWS_PORT}`,
  BACKUP_BUCKET,
  SEAL_KEY,
  BACKUP_KEY,
  REGION,
  CREDENTIALS.accessKeyId,
  nodesOf('vault').join(' '),
  CONFIG_FILE,
  DISK,
  `${AUDIT_FOLDER}/audit.log`,
  TLS_FOLDER,
  CA_FILE,
])('docs/names.md has the name %s', (name) => {
  expect(procedure).toContain(`| \`${name}\` |`)
})
