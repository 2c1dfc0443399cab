import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { initialize, type VaultApi } from '../cluster/vault/api.ts'
import type { Secret } from '../lib/secret.ts'
import { connectEngine } from '../sandbox/engine/engine.ts'
import { removeRun } from '../sandbox/engine/sweep.ts'
import { resolveImages } from '../sandbox/images/images.ts'
import type { Product } from '../spec/product.ts'
import { startIsolatedServer } from './isolated-server.ts'
import { isolateInContainers } from './isolation/containers.ts'
import { resumeAfterRestart } from './restore.ts'

const engine = await connectEngine()
const folder = mkdtempSync(join(tmpdir(), 'upgrade-'))
afterAll(() => rmSync(folder, { recursive: true }))

const seal = { type: 'shamir', shares: 1, threshold: 1, keyIds: [] }
const backups = new Map<string, Promise<readonly Secret[]>>()

/** Saves a backup of a new server in which `plant` has changed something. Returns its keys. */
async function save(path: string, product: Product, version: string, plant: Plant) {
  const run = `obstacle-${process.pid}-${backups.size}`
  const images = await resolveImages(engine, [product, 'base'], { version })
  try {
    const isolation = await isolateInContainers(engine, run, images.base)
    const never = new AbortController().signal
    const server = await startIsolatedServer(isolation, images[product], undefined, never)
    const { rootToken, keys } = await initialize(server.api, 'shamir', never, seal)
    await resumeAfterRestart(server, seal, keys)
    const api = server.api.withToken(rootToken)
    await enable('mounts/kept', 'kv')(api)
    await api.call('POST', 'kept/a', { body: { a: 'b' } }) // an empty snapshot fails
    await plant(api)
    const headers = { 'X-Vault-Token': rootToken.reveal() }
    const request = { method: 'GET', path: '/v1/sys/storage/raft/snapshot', headers } as const
    writeFileSync(path, (await api.http.send({ ...request, withinMs: 30_000 })).body)
    return keys
  } finally {
    await removeRun(engine.docker, run)
  }
}

type Plant = (api: VaultApi) => Promise<unknown>
const nothing: Plant = async () => {}
const enable =
  (path: string, type: string, options = {}): Plant =>
  (api) =>
    api.call('POST', `sys/${path}`, { body: { type, options } })

const addRoles =
  (domain: string): Plant =>
  async (api) => {
    await enable('mounts/pki', 'pki')(api)
    const body = { common_name: 'Root', key_type: 'ec', ttl: '700h' }
    await api.call('POST', 'pki/root/generate/internal', { body })
    for (const [name, allowed_domains] of Object.entries({ a: domain, b: 'example.com' })) {
      const role = { allowed_domains, allow_subdomains: true, key_type: 'ec' }
      await api.call('POST', `pki/roles/${name}`, { body: role })
    }
  }

/** A usual configuration, with these lines. */
const config = (...lines: readonly string[]) => `api_addr = "https://vault-0.internal:8200"
storage "raft" {
  path    = "/opt/vault/data"
  node_id = "vault-0"
}
listener "tcp" {
  address       = "0.0.0.0:8200"
  tls_cert_file = "/etc/vault/tls.crt"
  tls_key_file  = "/etc/vault/tls.key"
}
${lines.join('\n')}
`
const NO_LOCK = 'disable_mlock = true'
const ROOT = 'enable_unauthenticated_access = [\n  "generate-root",\n]'

/** A release, in an image whose tag says nothing. */
async function tagRelease(product: Product, version: string, tag: string): Promise<string> {
  const images = await resolveImages(engine, [product], { version })
  const repo = `drill-test/${product}`
  await engine.docker.getImage(images[product].reference).tag({ repo, tag })
  onTestFinished(() => engine.docker.getImage(`${repo}:${tag}`).remove())
  return `${repo}:${tag}`
}

type Obstacle = {
  readonly product: Product
  /** Missing: the same product. */
  readonly to?: Product
  readonly plant?: Plant
  readonly config?: string
  /** The commands of `check-backup`. */
  readonly checks?: string
  readonly says: string
}

test.each<readonly [string, Obstacle]>([
  [
    'its only audit log is executable',
    {
      product: 'vault',
      plant: enable('audit/file', 'file', { file_path: '/tmp/audit.log', mode: '0755' }),
      says: 'Vault 2.0.1 becomes leader with this data: the server cannot become leader: audit device file/: file mode may not be executable: 0755 (before the upgrade, re-enable the audit device with mode=0600)',
    },
  ],
  [
    'a setting is written twice',
    {
      product: 'vault',
      config: config(NO_LOCK, ROOT, 'ui = true', 'ui = false'),
      says: 'your configuration: The argument "ui" at 16:1 was already set. Each argument can only be defined once (remove the duplicate setting)',
    },
  ],
  [
    'disable_mlock is missing',
    {
      product: 'vault',
      config: config(ROOT),
      says: "your configuration: disable_mlock must be configured 'true' or 'false' (add disable_mlock = true to the configuration)",
    },
  ],
  [
    'no root token could be generated in an emergency',
    {
      product: 'vault',
      config: config(NO_LOCK),
      says: 'key holders can generate a root token without a token: if every token is lost',
    },
  ],
  [
    'a policy sets something twice, so its tokens are refused',
    {
      product: 'vault',
      plant: (api) => {
        const policy = 'path "a" {\n  capabilities = ["read"]\n  capabilities = ["list"]\n}'
        return api.call('PUT', 'sys/policies/acl/trading', { body: { policy } })
      },
      says: 'HashiCorp Vault 2.0.1 accepts its policies: the policy trading is refused: ',
    },
  ],
  [
    'an auth method is gone',
    {
      product: 'openbao',
      plant: enable('auth/staff', 'ldap'),
      // As the Helm chart writes it. Nothing of this is an obstacle.
      config: config('service_registration "kubernetes" {}'),
      says: 'OpenBao 2.7.2 has all that the snapshot uses: auth method staff/: plugin not found in the catalog: ldap (register the plugin before the upgrade, or stop using it)',
    },
  ],
  [
    'a secrets engine is gone',
    {
      product: 'openbao',
      plant: enable('mounts/accounts', 'openldap'),
      says: 'has all that the snapshot uses: secrets engine accounts/: plugin not found in the catalog: openldap (register',
    },
  ],
  [
    'OpenBao has no such secrets engine',
    {
      product: 'vault',
      to: 'openbao',
      plant: enable('mounts/cloud', 'aws'),
      says: 'OpenBao 2.7.2 has all that the snapshot uses: secrets engine cloud/: plugin not found in the catalog: aws (register',
    },
  ],
  [
    'a role can no longer issue, although the next role can',
    { product: 'openbao', plant: addRoles('example.com.'), says: 'the role a in pki/: ' },
  ],
  [
    'its seal is gone',
    {
      product: 'openbao',
      // The snapshot has key shares, so an enabled stanza would make it a foreign one.
      config: config('seal "awskms" {', '  region = "eu-west-1"', '  disabled = "true"', '}'),
      says: 'your configuration: Error configuring seal "awskms": unknown wrapper: awskms (configure the plugin for this seal first, while the old release runs)',
    },
  ],
])('before an upgrade, snapshot test says that %s', async (title, obstacle) => {
  const { stdout, status } = await testUpgrade(title, obstacle)
  expect(stdout).toContain(obstacle.says)
  expect(stdout.match(/✗/g)).toHaveLength(1)
  expect(status).toBe(1)
})

test.each<readonly [string, number, Obstacle]>([
  [
    'all roles still issue',
    0,
    {
      product: 'openbao',
      plant: addRoles('example.org'),
      says: '; the test did not log in or read as your applications do',
    },
  ],
  [
    'the product changes',
    0,
    { product: 'vault', to: 'openbao', says: '(HashiCorp Vault 1.19.0 → OpenBao 2.7.2)' },
  ],
  [
    'the checks change the data',
    0,
    {
      product: 'vault',
      checks: 'vault secrets enable -path=once kv; vault kv put kept/b a=b',
      says: 'passes your checks, as HashiCorp Vault 1.19.0 did: yes',
    },
  ],
  [
    'a check fails only afterwards',
    1,
    {
      product: 'openbao',
      checks: 'bao auth enable ldap',
      says: 'passes your checks, as OpenBao 2.6.2 did: no',
    },
  ],
])('an upgrade test in which %s ends with %i', async (title, exitCode, upgrade) => {
  const { stdout, status } = await testUpgrade(title, upgrade)
  expect(stdout).toContain(upgrade.says)
  expect(status, stdout).toBe(exitCode)
})

async function testUpgrade(
  title: string,
  { product, to = product, plant = nothing, config, checks }: Obstacle,
) {
  const from = product === 'vault' ? '1.19.0' : '2.6.2'
  const image = await tagRelease(to, to === 'vault' ? '2.0.1' : '2.7.2', 'production')
  // No package of that Vault is pinned, so without a registry it gets keys only as a named image.
  const old = product === 'vault' ? ` --image ${await tagRelease(product, from, 'today')}` : ''
  const id = plant === nothing ? product : title.replaceAll(/\W+/g, '-')
  const path = join(folder, `${id}.snap`)
  const saved = backups.get(id) ?? save(path, product, from, plant)
  backups.set(id, saved)
  const keys = (await saved).map((key) => key.reveal())
  writeFileSync(join(folder, 'keys'), keys.join('\n'))
  if (config !== undefined) writeFileSync(join(folder, 'vault.hcl'), config)
  writeFileSync(join(folder, 'check.md'), `# Check\n\n\`\`\`sh\n${checks}\n\`\`\`\n`)
  const runbook = checks && { procedures: { 'check-backup': 'check.md' } }
  const project = {
    runbook,
    objectives: { rto: '1h', rpo: '1h' },
    server: { product, version: from },
  }
  writeFileSync(join(folder, 'vault-drill.yaml'), JSON.stringify(project))
  const cli = join(import.meta.dirname, '../cli.ts')
  const command = `exec node ${cli} snapshot test ${path}${old} --product ${to} --upgrade-to ${image} --shares-fd 3 3<keys --out ${folder}${config === undefined ? '' : ' --vault-config vault.hcl'}`
  return spawnSync('sh', ['-c', command], { cwd: folder, encoding: 'utf8' })
}
