/**
 * Steps of the built-in runbook on a site that has more than the sandbox: two database servers, a
 * table that a dynamic user owns, and an on-call user who is not root. Its host may run the real
 * `nft`, which the operator's host of a drill may not.
 */

import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { encodePath } from '../harness/cluster/vault/api.ts'
import { minutes } from '../harness/lib/time.ts'
import { until } from '../harness/lib/until.ts'
import { provideRunbook, renderRunbook } from '../harness/runbook/built-in.ts'
import { readProcedure } from '../harness/runbook/procedure.ts'
import { type Container, createContainer } from '../harness/sandbox/engine/containers.ts'
import { connectEngine } from '../harness/sandbox/engine/engine.ts'
import { buildRunLabels } from '../harness/sandbox/engine/sweep.ts'
import { resolveImages } from '../harness/sandbox/images/images.ts'
import { DEFAULT_NAMES } from '../harness/spec/site-names.ts'
import { CHECKOUT } from './support/checkout.ts'
import { buildTestImage } from './support/test-images.ts'

const WAIT = { withinMs: minutes(3) }
const admin = (port: number, database = 'postgres') =>
  `postgresql://admin:throw-away@127.0.0.1:${port}/${database}`
/** The URLs for the two connections to the first server. */
const FIRST = `${admin(5432)} ${admin(5432, 'second')}`
const ENVIRONMENT = {
  VAULT_NODES: '127.0.0.1',
  VAULT_NODE_SCHEME: 'http',
  VAULT_PUBLIC_ADDR: 'http://127.0.0.1:8200',
  VAULT_TRANSIT_ADDR: 'https://seal:8443',
  VAULT_SANDBOX_REGIONS: '1',
  db: FIRST,
}

/** Vault accepts each of these as the name of a secret. Some are a prefix or a pattern of another. */
const NAMES = [
  ...[
    'a',
    'a/b',
    'ab',
    'a b',
    ' a',
    'a ',
    'a@1',
    'a@1 b',
    'a%2Fb',
    'a%',
    'a?version=9',
    'a#b',
    '*',
  ],
  ...['-mount=other', '@file', 'a=b', '$(touch ran)', 'a\'b"c;d\\', 'ключ', '😀', 'x'.repeat(500)],
]
const VALUE = { list: [true, null, { price: 0.1 }], number: 9007199254740991, text: 'é\n' }
const SETTINGS = {
  cas_required: true,
  custom_metadata: { owner: 'shop' },
  delete_version_after: '9000h0m0s',
  max_versions: 3,
}

describe.each(['vault', 'openbao'] as const)('with %s', (product) => {
  const site = { product, seal: 'transit', names: { ...DEFAULT_NAMES, database: true } } as const
  let host: Container

  /** Returns the commands of a page: its first block, and the steps whose titles begin like this. */
  function paste(page: string, ...titles: readonly string[]): string {
    const { before, steps } = readProcedure(join(provideRunbook(site), `${page}.md`))
    const blocks = titles.flatMap((title) => {
      const step = steps.find((each) => each.title.startsWith(title))
      if (step === undefined) throw new Error(`${page}.md has no step "${title}"`)
      return step.blocks
    })
    const opening = before.join('\n').replace(/^under=.*/m, "under='shop/'")
    return [opening, ...blocks].join('\n')
  }

  /** Runs commands in one shell of the on-call user, and returns what they print. */
  async function type(commands: string, settings: Record<string, string> = {}): Promise<string> {
    const env = { ...ENVIRONMENT, ...settings, HOME: '/home/oncall' }
    const shell = ['runuser', '-u', 'oncall', '--', 'bash', '-c', commands]
    return (await host.exec(shell, { ...WAIT, env })).output
  }

  /** Sends a request with the root token, and returns the text of the response. */
  async function send(method: string, path: string, body?: object): Promise<string> {
    const curl = `curl -s -X $0 -H "X-Vault-Token: $(cat /etc/vault.d/root-token)" --data-binary @- "127.0.0.1:8200/v1/$1"`
    const input = JSON.stringify(body) ?? ''
    return (await host.exec(['sh', '-c', curl, method, path], { ...WAIT, input })).output
  }

  async function call(method: string, path: string, body?: object) {
    const response = JSON.parse((await send(method, path, body)) || '{}')
    if (response.errors?.length > 0) throw new Error(`${path}: ${response.errors}`)
    return response
  }

  const sql = async (url: string, query: string) =>
    (await host.exec(['psql', url, '-AXqt', '-c', query], WAIT)).output.trim()
  const listUsers = (port: number) =>
    sql(admin(port), "SELECT rolname, rolvaliduntil FROM pg_roles WHERE rolname ~ '^v-' ORDER BY 1")

  const addConnection = (name: string, port: number, database = 'postgres') =>
    call('POST', `database/config/${name}`, {
      plugin_name: 'postgresql-database-plugin',
      allowed_roles: '*',
      connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${port}/${database}?sslmode=disable`,
      username: 'vault',
      password: 'throw-away',
    })

  const addRole = (name: string, db_name: string, default_ttl: number) =>
    call('POST', `database/roles/${name}`, {
      db_name,
      default_ttl,
      max_ttl: 7200,
      creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'; GRANT CREATE ON SCHEMA public TO "{{name}}"`,
    })

  /** Saves a snapshot, and provides the files of the steps that fetch a backup. */
  const saveBackup = (...pages: readonly string[]) =>
    type(`VAULT_ADDR=$VAULT_PUBLIC_ADDR vault operator raft snapshot save ~/backup.snap
      for page in ${pages.join(' ')}; do
        mkdir -p ~/runbook/work/$page && cd ~/runbook/work/$page && cp ~/backup.snap . && date > planned
        date -u -d '1 second' '+{ "newest_version": "", "taken_at": "%Y%m%d-%H%M%S" }' > backup.json
      done`)

  /** Issues a credential on each server. Both expire in the backup, and are renewed in the cluster. */
  async function renewAfterBackup(page: string, ...roles: readonly string[]): Promise<void> {
    const leases = []
    for (const role of roles) leases.push(await call('GET', `database/creds/${role}`))
    const expiresMs = Date.now() + 16_000
    await saveBackup(page)
    for (const { lease_id } of leases) {
      await call('PUT', 'sys/leases/renew', { lease_id, increment: 3600 })
    }
    await sleep(Math.max(0, expiresMs - Date.now()))
  }

  beforeAll(async () => {
    const engine = await connectEngine()
    const images = await resolveImages(engine, ['operator', product])
    const { reference: SERVER, entrypoint } = images[product]
    const args = { BASE: images.operator.reference, SERVER, PROGRAM: entrypoint[0] }
    const folder = join(CHECKOUT, 'fixtures/larger-site')
    const reference = await buildTestImage(`larger-site:${product}`, folder, args)
    const run = `larger-site-${randomBytes(3).toString('hex')}`
    host = await createContainer(engine.docker, {
      name: `drill-${run}`,
      image: { ...images.operator, reference },
      // Unlike sleep, a shell reaps the processes that it inherits.
      entrypoint: ['bash', '-c', 'while sleep 1; do :; done'],
      labels: buildRunLabels(run),
      network: { name: 'none' },
      capabilities: ['NET_ADMIN'],
      files: [...renderRunbook(site)].map(([path, content]) => {
        return { path: `/runbook/${path}`, content, mode: 0o755 }
      }),
    })
    await host.start()
    await host.script('start', WAIT.withinMs)
    await call('POST', 'sys/mounts/database', { type: 'database' })
    await addConnection('app', 5432)
    await sql(admin(5432), 'CREATE DATABASE second')
    await addConnection('same-login', 5432, 'second')
    await addConnection('reports', 5433)
    await addRole('app', 'app', 15)
    await addRole('same-login', 'same-login', 3600)
    await addRole('app-short-reports', 'reports', 15)
    await addRole('app-reports', 'reports', 3600) // The prefix of the role "app" must not match it.
  })

  afterAll(() => host.remove())

  describe('the weekly check', () => {
    const BOTH = `${FIRST} ${admin(5433)}`
    beforeAll(async () => {
      await call('POST', 'sys/mounts/queue', { type: 'rabbitmq' })
      await call('POST', 'sys/mounts/pki', { type: 'pki' })
      await saveBackup('check-readiness')
    })

    test.each([
      [
        {},
        /STOP: .* of database\/config\/reports \(vault at 127.0.0.1:5433\/postgres\), queue\/ \(rabbitmq\)/,
      ],
      [{ unprotected: 'database/ queue/' }, /STOP: .* of database\/config\/reports [^,]*$/m],
      [{ db: BOTH }, /STOP: .* of queue\/ \(rabbitmq\)\./],
      [{ db: `${BOTH} shop=${admin(5432)}`, unprotected: 'queue/' }, /STOP: .* logs in as shop/],
      [{ db: BOTH, unprotected: 'queue/' }, /a restore has what it needs/],
      [{ unprotected: 'queue/ database/config/reports' }, /a restore has what it needs/],
    ])('names what is neither covered nor accepted (%#)', async (settings, expected) => {
      const printed = await type(`${paste('check-readiness')}\ncheck ready`, settings)
      expect(printed).toMatch(expected)
      expect(printed).not.toMatch(/throw-away|unable to lock/)
    })

    const COVERED = { db: BOTH, unprotected: 'queue/' }
    const checkReadiness = (settings = COVERED) =>
      type(`${paste('check-readiness')}\ncheck ready`, settings)

    test('stops at an administrator who cannot lock the login', async () => {
      await sql(admin(5433), "CREATE ROLE weak CREATEROLE LOGIN PASSWORD 'throw-away'")
      const db = `${FIRST} ${admin(5433).replace('admin', 'weak')}`
      expect(await checkReadiness({ ...COVERED, db })).toContain(
        'STOP: the administrator in db= is unable to lock vault at 127.0.0.1:5433',
      )
    })

    test('stops at a token that expires before the next check, until it is renewed', async () => {
      const body = { policies: ['oncall'], ttl: '1h' }
      const VAULT_TOKEN = (await call('POST', 'auth/token/create-orphan', body)).auth.client_token
      await saveBackup('check-readiness')
      const settings = { ...COVERED, VAULT_TOKEN }
      expect(await checkReadiness(settings)).toMatch(/^STOP: your token expires in [01] h/m)
      await call('POST', 'auth/token/renew', { token: VAULT_TOKEN, increment: '200h' })
      expect(await checkReadiness(settings)).toContain('a restore has what it needs')
    })

    test('names a right that the restore would lack', async () => {
      const policy = renderRunbook(site).get('oncall-policy.hcl') ?? ''
      const write = (text: string) => call('PUT', 'sys/policies/acl/oncall', { policy: text })
      await write(policy.replace(/^path "sys\/leases\/revoke-force.*/m, ''))
      const printed = await checkReadiness()
      await write(policy)
      expect(printed).toContain(
        'STOP: your token may not use sys/leases/revoke-force/database/creds/.',
      )
    })

    test('names a PKI mount once it has leases', async () => {
      await call('POST', 'pki/root/generate/internal', { common_name: 'ca', key_type: 'ec' })
      await call('POST', 'pki/roles/a', {
        allow_any_name: true,
        generate_lease: true,
        key_type: 'ec',
      })
      await call('POST', 'pki/issue/a', { common_name: 'a', ttl: '1h' })
      expect(await checkReadiness()).toMatch(/STOP: .* of pki\/ \(pki\)/)
    })
  })

  describe('recover-secrets', () => {
    const START = ['Start a temporary', 'Initialize it', 'Restore the snapshot']
    const locate = (kind: string, name: string) => `secret/${kind}/shop/${encodePath(name)}`
    const put = (name: string, data: object) => call('POST', locate('data', name), { data })
    const read = async (name: string) => (await call('GET', locate('data', name))).data.data
    const countServers = async () =>
      (await host.script('pgrep -fc "temporary/serve[r].hcl" || true')).trim()
    let users: readonly string[]
    let printed: string

    beforeAll(async () => {
      for (const name of NAMES) await put(name, { name })
      for (const name of ['strict', 'destroyed', 'rewritten', 'late', 'soft', 'kept']) {
        await put(name, { version: 'first' })
        await put(name, VALUE)
      }
      await call('POST', locate('metadata', 'strict'), SETTINGS)
      await renewAfterBackup('recover-secrets', 'app', 'app-short-reports')
      users = [await listUsers(5432), await listUsers(5433)]

      for (const name of [...NAMES, 'strict', 'rewritten', 'late']) {
        await call('DELETE', locate('metadata', name))
      }
      await call('POST', locate('destroy', 'destroyed'), { versions: [1, 2] })
      await call('POST', locate('metadata', 'destroyed'), { max_versions: 7 })
      await put('rewritten', {})
      await put('soft', { version: 'newer than the backup' })
      await call('DELETE', locate('data', 'soft'))
      printed = await type(`${paste('recover-secrets', ...START, 'List the secrets')}
        VAULT_ADDR=$VAULT_PUBLIC_ADDR vault kv put secret/shop/late written=meanwhile > /dev/null
        ${paste('recover-secrets', 'Copy them')}
        for _ in {1..100}; do [ $(grep -c 'failed to revoke' server.log) -lt 2 ] || break; sleep 0.2; done
        ${paste('recover-secrets', 'Remove the temporary')}`)
    })

    test('prints what each step expects', () => {
      expect(printed).toMatch(
        /reaches only seal:8443.*is uninitialized.*is loaded.*missing: .*the cluster has all.*is unreachable/s,
      )
      expect(printed).toContain('NOTE: shop/rewritten was deleted and written again')
      expect(printed).not.toContain('STOP')
    })

    test('the server tries to revoke its expired leases, and reaches no database', async () => {
      const log = await host.script('cat ~oncall/runbook/work/recover-secrets/server.log')
      for (const port of [5432, 5433]) {
        expect(log).toMatch(new RegExp(`127.0.0.1:${port}: connect: connection refused`))
      }
      expect(users).not.toContain('')
      expect([await listUsers(5432), await listUsers(5433)]).toEqual(users)
    })

    test.each(NAMES)('restores the name number %#', async (name) => {
      expect(await read(name)).toEqual({ name })
    })

    test('restores the exact value and the metadata, and no older version', async () => {
      expect(await read('strict')).toEqual(VALUE)
      const { data } = await call('GET', locate('metadata', 'strict'))
      expect(data).toMatchObject({ ...SETTINGS, current_version: 1 })
    })

    test('keeps the metadata that the cluster still has', async () => {
      expect(await read('destroyed')).toEqual(VALUE)
      expect((await call('GET', locate('metadata', 'destroyed'))).data.max_versions).toBe(7)
    })

    test.each([
      ['was never deleted', 'kept', 2],
      ['was rewritten before the list, with an empty value', 'rewritten', 1],
      ['was rewritten after the list', 'late', 1],
      ['is only soft-deleted', 'soft', 3],
    ])('writes no version of a secret that %s', async (_, name, version) => {
      expect((await call('GET', locate('metadata', name))).data.current_version).toBe(version)
    })

    test("leaves the owner of the audit log's folder alone", async () => {
      expect(await host.script('stat -c %U:%a /var/log/vault')).toBe('root:755\n')
    })

    /** Prints the exit status of curl, which has the group of the server. 7 is a refused connection. */
    const PROBE = `group=$(sudo nft list tables | grep -o '[0-9]*$')
      proxy=$(sudo nft list ruleset | grep -oP 'tcp dport \\K\\d+')
      probe() { sudo setpriv --regid $group --clear-groups curl -sk -m 5 -o /dev/null -w '%{http_connect}/%{http_code}/' "$@"; echo $?; }`

    test('the group of the server reaches only the seal, also after a reload of the firewall', async () => {
      const output = await type(`${paste('recover-secrets', 'Start a temporary')}
        ${PROBE}
        sudo nft flush ruleset
        echo "seal $(probe -x 127.0.0.1:$proxy https://seal:8443/v1/sys/health)"
        echo "other port of the seal $(probe -p -x 127.0.0.1:$proxy http://seal:8400/v1/sys/health)"
        echo "cluster by proxy $(probe -x 127.0.0.1:$proxy $VAULT_PUBLIC_ADDR/v1/sys/health)"
        echo "cluster $(probe $VAULT_PUBLIC_ADDR/v1/sys/health)"
        echo "UDP $(sudo setpriv --regid $group --clear-groups bash -c 'echo > /dev/udp/127.0.0.1/53' 2>&1 | grep -o 'not permitted')"
        echo "operator $(curl -s -o /dev/null -w '%{http_code}' $VAULT_PUBLIC_ADDR/v1/sys/health)"`)
      expect(output.trim().split('\n').slice(-6)).toEqual([
        'seal 200/200/0',
        'other port of the seal 403/000/56',
        'cluster by proxy 000/403/0',
        'cluster 000/000/7',
        'UDP not permitted',
        'operator 200',
      ])
    })

    test.each([
      ['its terminal is closed', 'kill -HUP $$'],
      ['its supervisor is killed', 'kill -KILL $(pgrep -f "temporary-server --as-roo[t]")'],
      ['its shell is killed', 'kill -KILL $$'],
      [
        'nft is killed',
        'sudo kill -KILL $(pgrep -x nft); check wait unreachable temporary || sleep 999',
      ],
    ])('the server and its table end when %s', async (_, end) => {
      await until('no server runs', async () => expect(await countServers()).toBe('0'), WAIT)
      const output = await type(`${paste('recover-secrets', 'Start a temporary')}\n${end}`)
      expect(output).toContain('temporary is uninitialized')
      const findLeftovers = async () =>
        expect([await countServers(), await host.script('nft list tables')]).toEqual(['0', ''])
      await until('nothing is left', findLeftovers, { withinMs: 20_000 })
    })

    test('no server starts if the host cannot isolate it', async () => {
      await host.script(
        `printf '#!/bin/sh\\necho broken >&2' > /usr/local/sbin/nft; chmod +x /usr/local/sbin/nft`,
      )
      const output = await type(paste('recover-secrets', 'Start a temporary'))
      await host.script('rm /usr/local/sbin/nft')
      expect(output).toMatch(/STOP: nftables cannot isolate the server.*broken\n$/)
    })
  })

  describe('the database steps of a restore', () => {
    const ACCEPTED = { unprotected: 'database/config/reports' }
    const lock = (settings = {}) =>
      type(
        paste('restore-cluster', 'Lock Vault out').replace('check may lock', 'date > closed; $&'),
        settings,
      )
    const mayLogIn = (port: number) =>
      sql(admin(port), "SELECT rolcanlogin FROM pg_roles WHERE rolname = 'vault'")

    /** Restores the backup, and runs the steps after it. Returns what they print. */
    async function restore(settings: Record<string, string>): Promise<string> {
      await call('POST', 'secret/data/newer', { data: {} })
      await host.script(
        `VAULT_ADDR=http://127.0.0.1:8200 VAULT_TOKEN=$(cat /etc/vault.d/root-token) vault operator raft snapshot restore ~oncall/backup.snap`,
        WAIT.withinMs,
      )
      const isLoaded = async () =>
        expect(await send('GET', 'secret/data/newer')).toBe('{"errors":[]}\n')
      await until('the snapshot is loaded', isLoaded, WAIT)
      return type(paste('restore-cluster', 'Remove the leases', 'Let Vault into'), settings)
    }

    beforeAll(async () => {
      const { username, password } = (await call('GET', 'database/creds/app')).data
      const url = `postgresql://${username}:${password}@127.0.0.1:5432/postgres`
      await sql(url, 'CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id')
      for (const role of ['same-login', 'app-reports']) await call('GET', `database/creds/${role}`)
    })

    test('stop before the lock, and name a connection that is neither covered nor accepted', async () => {
      expect(await lock()).toMatch(/STOP: .* database\/config\/reports/)
      expect(await mayLogIn(5432)).toBe('t')
    })

    test('remove no lease of an accepted connection, and change no user and no table', async () => {
      await renewAfterBackup('restore-cluster', 'app')
      const users = [await listUsers(5432), await listUsers(5433)]
      expect(await lock(ACCEPTED)).toContain('all databases in db= are locked')
      const printed = await restore(ACCEPTED)
      expect(printed).toMatch(
        /WARNING: database\/creds\/app-reports\/.*the leases are removed.*no database is locked/s,
      )
      expect([await listUsers(5432), await listUsers(5433)]).toEqual(users)
      expect(await sql(admin(5432), 'SELECT count(*) FROM orders')).toBe('1000')
      const { keys } = (await call('LIST', 'sys/leases/lookup/database/creds')).data
      expect(keys).toEqual(['app-reports/', 'app-short-reports/'])
    })

    test('list the forgotten users, and what they own', async () => {
      const printed = await type(paste('after-restore', 'Show the database users'))
      expect(printed).toMatch(/port 5432\n.*owned_objects.*v-root-app-[^\n]* 1\n/s)
    })

    test('call no secret superfluous on a site without the table of the example', async () => {
      await call('POST', 'secret/data/tenants/a', { data: {} })
      const printed = await type(paste('after-restore', 'Compare the secrets'))
      expect(printed).toMatch(/no such table\.\n$/)
    })

    test('keep all users of two covered servers, and give each connection its password', async () => {
      const settings = { db: `${FIRST} ${admin(5433)}` }
      await renewAfterBackup('restore-cluster', 'app', 'app-short-reports')
      const users = [await listUsers(5432), await listUsers(5433)]
      await lock(settings)
      expect([await mayLogIn(5432), await mayLogIn(5433)]).toEqual(['f', 'f'])
      expect(await restore(settings)).not.toMatch(/STOP|WARNING|Error/)
      expect([await listUsers(5432), await listUsers(5433)]).toEqual(users)
      expect(await send('LIST', 'sys/leases/lookup/database/creds')).toBe('{"errors":[]}\n')
      for (const role of ['app', 'same-login', 'app-reports']) {
        expect(await call('GET', `database/creds/${role}`)).toHaveProperty('lease_id')
      }
    })
  })
})
