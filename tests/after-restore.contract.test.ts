/** `after-restore` and the audit log collector, with a real server and hostile clients. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { listKeys, type VaultApi } from '../harness/cluster/vault/api.ts'
import { type Sandbox, startCluster } from '../harness/index.ts'
import { Secret } from '../harness/lib/secret.ts'
import { minutes } from '../harness/lib/time.ts'
import { until } from '../harness/lib/until.ts'
import { AUDIT_TOOLS, shipAuditLogs } from '../scenarios/support/audit-logs.ts'

const LOGS = '/var/vault/audit'
const KEYS = '/etc/rsyslog.d/vault-audit'
const WAIT = { withinMs: minutes(1), everyMs: 500 }

/** Vault accepts each of these as the name of a secret. */
const NAMES = [
  ...['$(touch ran)', '`touch ran`', 'a\'b"c;d', 'a b', 'a?version=9', 'a#b', 'a%2Fb', 'a@b', '*'],
  ...['ключ', 'login', 'role/job/secret-id/destroy', 'x'.repeat(2000), `${'d/'.repeat(50)}deep`],
]
/** Vault refuses these paths, so only a node's key can put them into a log. */
const FORGED_PATHS = [
  'x\ntouch ~/ran # /data/',
  'x\r\u001b[2K\u001b[1A\u009b2J',
  'x\u202e\u2028\u0000\ud800',
  '../../sys/seal',
  'x'.repeat(500_000),
]

/** Sends one message with RELP. Arguments: the text, and for TLS a certificate and its key. */
const SEND = `
import socket, ssl, sys
text, *files = sys.argv[1:]
relp = socket.create_connection(('127.0.0.1', 2514), timeout=10)
try:
    if files:
        context = ssl._create_unverified_context()
        if files[0]: context.load_cert_chain(*files)
        relp = context.wrap_socket(relp)
    messages = [('open', 'relp_version=0\\ncommands=syslog'), ('syslog', f'<14>Jan  1 00:00:00 chosen vault: {text}')]
    for number, (verb, data) in enumerate(messages, 1):
        relp.sendall(f'{number} {verb} {len(data)} {data}\\n'.encode())
        response = relp.recv(999)
    print('accepted' if b'200 OK' in response else 'refused')
except OSError:
    print('refused')
`

type Token = { readonly client_token: string; readonly accessor: string }
type SecretId = { readonly secret_id: string; readonly secret_id_accessor: string }
type Response = {
  readonly auth: Token
  readonly data: SecretId & { readonly serial_number: string }
}

describe.each(['vault', 'openbao'] as const)('with %s', (product) => {
  let vault: Sandbox
  let root: VaultApi
  const write = (path: string, body: object = {}, api = root) =>
    api.call<Response>('POST', path, { body })
  const as = ({ client_token }: Token) => root.withToken(new Secret(client_token))
  const createToken = async (api = root, body: object = { policies: ['default'] }) =>
    (await write('auth/token/create', body, api)).auth
  const onHost = async (script: string) =>
    (await vault.cluster.operator()).script(script, WAIT.withinMs)
  /** Runs a script on the operator's host, with the root token. */
  const runAsRoot = async (script: string) =>
    (await vault.cluster.operator()).exec(
      ['bash', '-c', `. ~/.bashrc; . ~/runbook/start.sh; ${script}`],
      { ...WAIT, env: { VAULT_TOKEN: vault.env.VAULT_TOKEN } },
    )
  const readWork = (file: string) => onHost(`cat ~/runbook/work/after-restore/${file}`)

  /** Returns when the collector has each entry up to now. */
  async function waitForLogs(marker: string): Promise<void> {
    await write(`secret/data/${marker}`, { data: {} })
    await until(
      'the collector has the entry',
      () => onHost(`grep -rq data/${marker} ${LOGS}`),
      WAIT,
    )
  }

  beforeAll(async () => {
    const project = mkdtempSync(join(tmpdir(), 'after-restore-'))
    const server = { nodes: 1, raft: { 'performance-multiplier': 1 } }
    const settings = { server, objectives: { rto: '1h', rpo: '1h' } }
    const runbook = { tools: AUDIT_TOOLS }
    writeFileSync(join(project, 'vault-drill.yaml'), stringify({ ...settings, runbook }))
    vault = await startCluster({ product, project })
    root = vault.cluster.vault('vault-1')
    await vault.exec('true') // copies the runbook to the operator's host
    await shipAuditLogs(vault)
    await waitForLogs('first')
    return () => vault.stop().finally(() => rmSync(project, { recursive: true }))
  })

  describe('the collector', () => {
    beforeAll(async () => {
      await onHost(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \\
        -subj /CN=vault-audit-node -keyout /tmp/other.key -out /tmp/other.pem`)
    })

    test.each([
      ['no TLS', [], 'refused'],
      ['no certificate', [''], 'refused'],
      ["another key with the nodes' name", ['/tmp/other.pem', '/tmp/other.key'], 'refused'],
      ["the collector's key", [`${KEYS}/collector.pem`, `${KEYS}/collector.key`], 'refused'],
      ["the nodes' key", [`${KEYS}/node.pem`, `${KEYS}/node.key`], 'accepted'],
    ])('a sender with %s (%j) is %s', async (sender, files, result) => {
      const { output } = await vault.exec('python3', '-c', SEND, sender, ...files)
      expect(output.trim()).toBe(result)
      const found = await vault.exec('grep', '-rlF', `vault: ${sender}`, LOGS)
      expect(found.output.trim()).toBe(result === 'accepted' ? `${LOGS}/127.0.0.1.log` : '')
    })
  })

  describe('after-restore', () => {
    const tokens = {} as Record<'victim' | 'self' | 'named' | 'parent' | 'child', Token>
    const secretIds = {} as Record<'victim' | 'destroyed', SecretId>
    const serials = {} as Record<'pki' | 'other-pki', string>
    let validBefore: readonly string[]
    let shown = ''

    async function prepare(): Promise<void> {
      for (const name of ['victim', 'self', 'named'] as const) tokens[name] = await createToken()
      tokens.parent = await createToken(root, {})
      tokens.child = await createToken(as(tokens.parent))
      await write('sys/mounts/plain', { type: 'kv' })
      await write('sys/auth/apps', { type: 'approle' })
      await write('auth/apps/role/job', { token_ttl: '1h' })
      await write('auth/apps/role/job/role-id', { role_id: 'job * a=@b' })
      for (const name of ['victim', 'destroyed'] as const) {
        secretIds[name] = (await write('auth/apps/role/job/secret-id')).data
      }
      for (const mount of ['pki', 'other-pki'] as const) {
        await write(`sys/mounts/${mount}`, { type: 'pki' })
        await write(`${mount}/root/generate/internal`, {
          common_name: 'ca',
          key_type: 'ec',
          ttl: '9h',
        })
        await write(`${mount}/roles/app`, { allow_any_name: true, key_type: 'ec', ttl: '1h' })
        serials[mount] = (
          await write(`${mount}/issue/app`, { common_name: 'a' })
        ).data.serial_number
      }
    }

    /** Each request succeeds. None of them revokes a victim. */
    async function sendHostileRequests(): Promise<void> {
      const { victim, self, named, parent } = tokens
      await write('auth/token/revoke-self', { accessor: victim.accessor }, as(self))
      await write('auth/token/revoke-accessor', { a: victim.accessor, accessor: named.accessor })
      await write('auth/token/revoke-orphan', { token: parent.client_token })
      // The response to the read looks as if Vault had issued this secret ID with that accessor.
      const { secret_id } = secretIds.destroyed
      await write('plain/pair', { ...secretIds.victim, secret_id })
      await root.call('GET', 'plain/pair')
      await write('auth/apps/role/job/secret-id/destroy', { secret_id })
      for (const [mount, serial_number] of Object.entries(serials)) {
        await write(`${mount}/revoke`, { serial_number })
      }
      await write('sys/policies/acl/login/data/x', { policy: '# nothing' })
      await write('sys/leases/revoke-prefix/pki/issue/web')
      await root.call('DELETE', 'secret/data/first')
      await writeNames()
      // This entry is larger than a message of the collector.
      const keys = Array.from({ length: 2000 }, (_, i) => [`${i}${'{'.repeat(600)}`, 1])
      await write('sys/wrapping/lookup', Object.fromEntries(keys)).catch(() => {})
    }

    async function writeNames(): Promise<void> {
      for (const name of NAMES) {
        const path = name.split('/').map(encodeURIComponent).join('/')
        await write(`secret/data/hostile/${path}`, { data: { a: 1 } })
      }
    }

    async function forgeEntries(): Promise<void> {
      const entry = (request: object, rest: object = {}) =>
        JSON.stringify({
          type: 'response',
          time: new Date(),
          request: { operation: 'update', ...request },
          ...rest,
        })
      const { secret_id_accessor } = secretIds.victim
      const revocation = {
        mount_type: 'approle',
        mount_point: 'auth/apps/',
        path: 'auth/apps/role/job/secret-id-accessor/destroy',
        data: { secret_id_accessor },
      }
      const lines = [
        ...FORGED_PATHS.flatMap((path) => [
          entry({ mount_type: 'kv', mount_point: 'secret/', path: `secret/data/${path}` }),
          entry({ path }, { auth: { display_name: path } }),
          entry({ ...revocation, namespace: { path } }),
          entry({ mount_type: 'pki', mount_point: `${path}/`, path: `${path}/revoke` }),
          entry({
            mount_type: 'approle',
            mount_point: 'auth/apps/',
            path: `auth/apps/role/${path}/secret-id/destroy`,
          }),
        ]),
        entry(revocation, { time: '2999-01-01T00:00:00Z' }),
        entry({ path: 'a' }, { time: '0001-01-01T00:00:00+05:00' }),
        ...[1, null, '2026-13-45T00:00:00Z', '$(touch ran)'].map((time) =>
          entry(revocation, { time }),
        ),
        ...[1, 'a', [], { secret_id_accessor: [secret_id_accessor] }].map((data) =>
          entry({ ...revocation, data }),
        ),
        entry({ path: ['a'] }),
        entry({ path: 'a', mount_type: {}, namespace: 1 }, { auth: [], response: 'a' }),
        ...['{}', '[]', '{"time":', `{"a":${'['.repeat(100_000)}`, ''],
      ]
      const content = Buffer.concat([Buffer.from(lines.join('\n')), Buffer.from([0xff, 0x7b, 0])])
      await (await vault.cluster.operator()).put([{ path: `${LOGS}/forged.log`, content }])
    }

    async function lockRole(): Promise<void> {
      for (let attempt = 0; attempt < 6; attempt++) {
        await write('auth/apps/login', { role_id: 'job * a=@b', secret_id: 'lost' }).catch(() => {})
      }
      expect(JSON.stringify(await root.call('GET', 'sys/locked-users'))).toContain('job * a=@b')
    }

    beforeAll(async () => {
      await prepare()
      await vault.runProcedure('backup')
      await sendHostileRequests()
      await forgeEntries()
      await waitForLogs('last')
      const restored = await runAsRoot('vault operator raft snapshot restore $copies/*.snap')
      expect(restored.exitCode, restored.output).toBe(0)
      const lookUp = () => as(tokens.self).call('GET', 'auth/token/lookup-self')
      await until('a revoked token is valid again', lookUp, WAIT)
      await vault.waitUntilServing()
      validBefore = await listKeys(root, 'auth/token/accessors')
      await lockRole()
      await vault.runProcedure('after-restore')
      shown =
        (await readWork('changes')) + (await readWork('revocations')) + (await readWork('written'))
    })

    test('lists exactly what the logged requests have revoked', async () => {
      const lines = (await readWork('revocations')).trim().split('\n')
      expect(lines.map((line) => JSON.parse(line))).toMatchObject([
        { path: 'auth/token/revoke-accessor', accessor: tokens.self.accessor },
        { path: 'auth/token/revoke-accessor', accessor: tokens.named.accessor },
        {
          path: 'auth/apps/role/job/secret-id-accessor/destroy',
          secret_id_accessor: secretIds.destroyed.secret_id_accessor,
        },
        { path: 'pki/revoke', serial_number: serials.pki },
      ])
    })

    test('revokes that, and nothing else', async () => {
      const valid = await listKeys(root, 'auth/token/accessors')
      expect(new Set(validBefore).difference(new Set(valid))).toEqual(
        new Set([tokens.self.accessor, tokens.named.accessor]),
      )
      expect(await listKeys(root, 'auth/apps/role/job/secret-id')).toEqual([
        secretIds.victim.secret_id_accessor,
      ])
      expect(await listKeys(root, 'pki/certs/revoked')).toEqual([serials.pki])
    })

    test('runs no command from a log', async () => {
      expect(await onHost('find ~ /tmp -name ran')).toBe('')
    })

    test('shows only short lines of printable ASCII, and no line that a path has forged', () => {
      const isWellFormed =
        /^(update |create |delete |\{"logged": |\/var\/vault\/audit\/)[ -~]{1,1500}$/
      expect(
        shown
          .trim()
          .split('\n')
          .filter((line) => !isWellFormed.test(line)),
      ).toEqual([])
    })

    test.each([
      ['a policy whose name looks routine', /^update sys\/policies\/acl\/login\/data\/x /m],
      ['a revocation that spares the children', /^update auth\/token\/revoke-orphan /m],
      [
        'a mount that the policy lacks',
        /^update other-pki\/revoke .*cannot list other-pki\/certs/m,
      ],
      ['a revocation of leases', /^update sys\/leases\/revoke-prefix\/pki\/issue\/web /m],
      ['a deleted secret', /^delete secret\/data\/first /m],
      ['a date in the future', /^update auth\/apps\/\S+ \(2999.*in the future/m],
      ['a path with a line break', /^update x%0Atouch%20~\/ran%20%23%20\/data\/ /m],
      ['a line that is no entry', /forged.log:\d+ is not a complete audit entry/],
      ['an entry that the collector has cut', /\d\.log:\d+ is not a complete audit entry/],
    ])('leaves to a person: %s', async (_, line) => {
      expect(await readWork('changes')).toMatch(line)
    })

    test('prints the period that each log covers', async () => {
      const list = `list-changes "$(check choose-backup)" ${LOGS}/*`
      const { output } = await runAsRoot(`cd /tmp; ${list}`)
      expect(output).toMatch(/\d\.log: entries from 2.* UTC; the longest gap is from 2/)
      expect(output).toMatch(/revoked objects that do not exist: [1-9]/)
    })

    test('names each secret that was written', async () => {
      const paths = (await readWork('written')).match(/(?<=secret\/data\/hostile\/)\S+/g) ?? []
      const cut = (name: string) => (name.length > 500 ? `${name.slice(0, 480)}[cut]` : name)
      expect(paths.map(decodeURIComponent)).toEqual(NAMES.map(cut))
    })

    test('list-secrets reads each of these secrets by its exact name', async () => {
      await writeNames()
      const { output } = await vault.exec(
        'bash',
        '-c',
        '. ~/runbook/start.sh; list-secrets hostile/',
      )
      expect(output.match(/(?<=^hostile\/).*(?=@1 \w{64}$)/gm)?.toSorted()).toEqual(
        NAMES.toSorted(),
      )
    })
  })
})
