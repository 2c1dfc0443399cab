import type { Capabilities, Cluster } from '../../cluster/cluster.ts'
import { ofType } from '../../judge/timeline.ts'
import { Secret } from '../../lib/secret.ts'
import { SYNTHETIC } from '../../synthetic/kinds.ts'
import { listKeys, type VaultApi, VaultError } from '../../vault/api.ts'
import { recordUnseenRestores } from '../unseen-restores.ts'
import { BACKUP_STORED } from './backups.ts'
import { type Condition, takeSample, Unchecked } from './condition.ts'
import { eventually } from './service.ts'

type Workloads = Capabilities['workloads']
type CronJob = Parameters<Workloads['runCronJob']>[0]

/** It runs each CronJob as its schedule would. It applies if an earlier procedure has left one. */
export const BACKUPS_CONTINUE: Condition = {
  id: 'backups-continue',
  title: 'if a CronJob made the backups, one makes them again',
  isForGuests: true, // it applies only after a procedure has left a CronJob
  isDisruptive: true,
  prepare(context) {
    const { cluster, events } = context
    const [earlier] = ofType(events.all, 'cron-jobs')
    if (earlier === undefined) return undefined
    return async (signal) => {
      const { cronJobs, runCronJob } = cluster.need('workloads')
      const jobs = await cronJobs()
      checkSchedules(earlier.jobs, jobs)
      // The job may overwrite the file that was restored.
      await recordUnseenRestores(cluster, events, await cluster.logs())
      const findBackup = await BACKUP_STORED.prepare(context)
      for (const job of jobs) await runCronJob(job, signal)
      return `${jobs.map(nameOf).join(', ')} stored ${await findBackup?.(signal)}`
    }
  },
}

const nameOf = ({ namespace, name }: CronJob): string => `${namespace}/${name}`

/** A new CronJob may have another name. @throws {Error} if an earlier schedule is gone */
export function checkSchedules(earlier: readonly CronJob[], now: readonly CronJob[]): void {
  const lost = earlier.find(({ schedule }) => !now.some((each) => each.schedule === schedule))
  if (lost === undefined) return
  const changed = now.find((each) => nameOf(each) === nameOf(lost))
  const state = changed ? `now has "${changed.schedule}"` : 'is gone'
  throw new Error(`the CronJob ${nameOf(lost)} with the schedule "${lost.schedule}" ${state}`)
}

export const PODS_LOG_IN: Condition = {
  id: 'pods-log-in',
  title: 'each ServiceAccount that a role names logs in, and gets the entity that it had',
  async prepare(context) {
    const { cluster } = context
    const sample = await takeSample(context, () => readAliases(cluster.vault('balancer')))
    return async (signal) => {
      // A login that fails is a miss, also without a sample.
      const aliases = await sample().catch(() => [])
      const count = await eventually(cluster, signal, () => logInToAllRoles(cluster, aliases))
      if (count === 0) throw new Unchecked('no role names a ServiceAccount that exists')
      await sample()
      return `${count} logins succeeded`
    }
  },
}

type Data<T> = { readonly data: T }

/** Returns the number of logins. @throws at the first one that fails */
async function logInToAllRoles(cluster: Cluster, aliases: readonly Alias[]): Promise<number> {
  const workloads = cluster.need('workloads')
  const root = cluster.vault('balancer')
  const { data } = await root.call<Data<Record<string, { type: string }>>>('GET', 'sys/auth')
  const mounts = Object.keys(data).filter((path) => data[path]?.type === 'kubernetes')
  let count = 0
  for (const mount of mounts.map((path) => `auth/${path}`)) {
    for (const role of await listKeys(root, `${mount}role`)) {
      for (const account of await accountsOf(root, `${mount}role/${role}`, workloads)) {
        const who = `${account.namespace}/${account.name} at ${mount}`
        const entity = await logIn(cluster, mount, role, account).catch((cause) => {
          if (!(cause instanceof VaultError)) throw cause
          throw new Error(`${who} cannot log in: ${cause.status}`, { cause })
        })
        const first = aliases.find(({ mount_path, metadata }) => {
          const { service_account_namespace: namespace, service_account_name: name } =
            metadata ?? {}
          return mount_path === mount && namespace === account.namespace && name === account.name
        })
        if (first && first.canonical_id !== entity) throw new Error(`${who} gets a new entity`)
        count++
      }
    }
  }
  return count
}

type Alias = {
  readonly mount_path: string
  readonly canonical_id: string
  readonly creation_time: string
  readonly metadata: Readonly<Record<string, string>> | null
}

/** The oldest first. */
async function readAliases(root: VaultApi): Promise<readonly Alias[]> {
  const aliases: Alias[] = []
  type Listed = Data<{ readonly key_info: Readonly<Record<string, { readonly name: string }>> }>
  const list = root.call<Listed>('LIST', 'identity/entity-alias/id', { withinMs: 60_000 })
  const listed = await list.catch((error) => {
    if (error instanceof VaultError && error.status === 404) return undefined
    throw error
  })
  for (const [id, { name }] of Object.entries(listed?.data.key_info ?? {})) {
    if (name.startsWith(SYNTHETIC)) continue
    aliases.push((await root.call<Data<Alias>>('GET', `identity/entity-alias/id/${id}`)).data)
  }
  return aliases.sort((a, b) => Date.parse(a.creation_time) - Date.parse(b.creation_time))
}

/** The ServiceAccounts that a role names and that exist. */
async function accountsOf(root: VaultApi, role: string, { uidOf }: Workloads) {
  type Role = Record<`bound_service_account_${'names' | 'namespaces'}`, readonly string[] | null>
  const { data } = await root.call<Data<Role>>('GET', role)
  const named = (data.bound_service_account_namespaces ?? []).flatMap((namespace) =>
    (data.bound_service_account_names ?? []).map((name) => ({ namespace, name })),
  )
  const uids = await Promise.all(named.map(uidOf))
  return named.filter((_, i) => uids[i] !== undefined)
}

/** Returns the ID of the entity. */
async function logIn(
  cluster: Cluster,
  mount: string,
  role: string,
  account: Parameters<Workloads['tokenOf']>[0],
): Promise<string> {
  type Login = { readonly auth: { readonly client_token: string; readonly entity_id: string } }
  const body = { role, jwt: (await cluster.need('workloads').tokenOf(account)).reveal() }
  const anonymous = cluster.vault('balancer').withToken(undefined)
  const { auth } = await anonymous.call<Login>('POST', `${mount}login`, { body })
  cluster.secrets.push(new Secret(auth.client_token))
  return auth.entity_id
}
