import { CLOCK_FOLDER } from '../../applications/clock.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { inServingRegion } from '../../cluster/serving-region.ts'
import { fingerprintsBelow } from '../../faults/data.ts'
import { count } from '../../lib/count.ts'
import { NotYet } from '../../lib/until.ts'
import { SYNTHETIC } from '../../synthetic/kinds.ts'
import { listKeys, VaultError } from '../../vault/api.ts'
import { findLockedRoles } from '../../vault/lockout.ts'
import { type Condition, takeSample, Unchecked } from './condition.ts'
import { eventually, observe, PROBES } from './service.ts'

/** Folders of `secret/` that change during any procedure (see `traffic/clients.ts`), or are too large. */
const BUSY = ['journal', 'register', 'deleted', PROBES, CLOCK_FOLDER, SYNTHETIC]

/** The witness of the fault `secrets-deleted` knows the old values, and compares them. */
export const SECRETS_RECOVERED: Condition = {
  id: 'secrets-recovered',
  title: 'a lost secret is back, and the others are unchanged',
  async prepare(context) {
    const { cluster, values } = context
    const path = values.under ?? ''
    const read = () => fingerprintsBelow(cluster, path, BUSY)
    const sample = await takeSample(context, read)
    return async (signal) => {
      const before = await sample()
      const now = await eventually(cluster, signal, read)
      const changed = [...before.keys()].find((each) => now.get(each) !== before.get(each))
      if (changed !== undefined) throw new Error(`secret/${changed} has lost its value`)
      if (now.size === before.size) throw new Error(`nothing is back below secret/${path}`)
      return `${now.size - before.size} below secret/${path}`
    }
  },
}

/** The value of a deleted version cannot be sampled. Only an undelete brings it back. */
export const SECRET_UNDELETED: Condition = {
  id: 'secret-undeleted',
  title: 'the secret has its last value again',
  async prepare(context) {
    const { cluster, values } = context
    if (!values.path) return SECRETS_RECOVERED.prepare(context)
    type Response = { readonly data: { readonly data: unknown; readonly current_version: number } }
    const get = async (path: string) =>
      (await cluster.vault('balancer').call<Response>('GET', `secret/${path}`)).data
    const sample = await takeSample(context, () => get(`metadata/${values.path}`))
    return async () => {
      const { current_version: version } = await sample()
      const readValue = async (query: string) => {
        const { data } = await get(`data/${values.path}${query}`).catch(orNothing)
        return JSON.stringify(data)
      }
      const last = await readValue(`?version=${version}`)
      if (last === undefined) throw new Error(`version ${version} is still deleted`)
      if (last !== (await readValue(''))) throw new Error('its newest version has another value')
      return `version ${version} of secret/${values.path}`
    }
  },
}

function orNothing(error: unknown): { readonly data?: never } {
  if (error instanceof VaultError && error.status === 404) return {}
  throw error
}

/** Where the log host keeps the audit logs of all nodes: see `runbook/audit-collector.conf`. */
const COLLECTED_LOGS = '/var/vault/audit'

export const REVOCATIONS_REPEATED: Condition = {
  id: 'revocations-repeated',
  title: 'no token that was ever revoked is valid',
  prepare:
    ({ cluster }) =>
    async (signal) => {
      const revoked = await findRevokedAccessors(cluster)
      return inServingRegion(cluster, async (serving) => {
        const vault = serving.vault('balancer')
        const valid = await eventually(serving, signal, () =>
          listKeys(vault, 'auth/token/accessors'),
        )
        // Nothing revokes a synthetic token, and each one would cost a request.
        for (const input of valid.filter((each) => !each.startsWith(SYNTHETIC))) {
          type Hashed = { readonly data: { readonly hash: string } }
          const { data } = await vault.call<Hashed>('POST', 'sys/audit-hash/file', {
            body: { input },
          })
          if (revoked.has(data.hash) || revoked.has(input)) {
            throw new Error(`the token with the accessor ${input} is valid again`)
          }
        }
        return `${revoked.size} revoked tokens are refused`
      })
    },
}

/** As the audit log has them: usually an HMAC. */
async function findRevokedAccessors(cluster: Cluster): Promise<ReadonlySet<string>> {
  const host = await cluster.operator()
  const grep = ['grep', '-rhE', '"path":"auth/token/revoke-(accessor|self)"', COLLECTED_LOGS]
  const { exitCode, output } = await host.exec(grep, { withinMs: 60_000 })
  if (exitCode > 1)
    throw new Unchecked(`the operator's host has no audit logs in ${COLLECTED_LOGS}`)
  const entries = output.match(/\{.*\}$/gm) ?? []
  return new Set(
    entries
      .map((line) => JSON.parse(line))
      .filter(({ type, error }) => type === 'response' && !error)
      .map(({ request, auth }) => request.data?.accessor ?? auth?.accessor),
  )
}

export const ROLES_UNLOCKED: Condition = {
  id: 'roles-unlocked',
  title: 'no AppRole is locked',
  prepare:
    ({ cluster }) =>
    (signal) =>
      inServingRegion(cluster, async (serving) => {
        const read = () => findLockedRoles(serving.vault('balancer'))
        const { length } = await observe(serving, signal, read)
        if (length > 0) throw new Error(`sys/locked-users has ${count(length, 'role')}`)
        return 'sys/locked-users has none'
      }),
}

/** A lease does not name its user. So this compares numbers: each lease has one user. */
export const ORPHANS_DROPPED: Condition = {
  id: 'orphans-dropped',
  title: 'each dynamic database user has a lease',
  prepare:
    ({ cluster }) =>
    async (signal) => {
      const { database } = cluster.can
      if (database === undefined) throw new Unchecked('this cluster has no database')
      const query = `psql -At -h /tmp -U postgres -c "SELECT count(*) FROM pg_roles WHERE rolname LIKE 'v-%'"`
      return inServingRegion(cluster, (serving) =>
        eventually(serving, signal, async () => {
          const users = Number(await database.shell.script(query))
          const leases = await countLeases(serving, 'database/creds/')
          if (users !== leases) throw new NotYet(`there are ${users} users and ${leases} leases`)
          return `${users} users`
        }),
      )
    },
}

async function countLeases(cluster: Cluster, prefix: string): Promise<number> {
  const keys = await listKeys(cluster.vault('balancer'), `sys/leases/lookup/${prefix}`)
  const counts = keys.map((key) => (key.endsWith('/') ? countLeases(cluster, prefix + key) : 1))
  return (await Promise.all(counts)).reduce((sum, each) => sum + each, 0)
}
