import type { Cluster } from '../../../cluster/cluster.ts'
import { ignoreStatus, listKeys, type VaultApi } from '../../../cluster/vault/api.ts'
import { Secret } from '../../../lib/secret.ts'
import { ofType } from '../../../verdict/record/find-events.ts'
import { recordUnseenRestores } from '../unseen-restores.ts'
import { BACKUP_STORED } from './backups.ts'
import { type Condition, prepareCondition, takeSample } from './condition.ts'
import { eventually } from './service.ts'
import type { Alias } from './workloads.decide.ts'
import * as decide from './workloads.decide.ts'

/** Runs each CronJob once. Applies only if an earlier procedure has created a CronJob. */
export const BACKUPS_CONTINUE: Condition = {
  id: 'backups-continue',
  title: 'backups by CronJob, if there were any, still work',
  isDisruptive: true,
  prepare(context) {
    const { cluster, events } = context
    const [earlier] = ofType(events.all, 'cron-jobs')
    if (earlier === undefined) return undefined
    return async (signal) => {
      const { cronJobs, runCronJob } = cluster.need('workloads')
      const jobs = await cronJobs()
      decide.schedulesKept(earlier.jobs, jobs)
      // Identify the restored backup first, because the CronJob may overwrite that file.
      await recordUnseenRestores(cluster, events, await cluster.logs())
      const findBackup = await prepareCondition(BACKUP_STORED, context)
      for (const job of jobs) await runCronJob(job, signal)
      return `${jobs.map(decide.formatObjectName).join(', ')} stored ${await findBackup?.(signal)}`
    }
  },
}

export const PODS_LOG_IN: Condition = {
  id: 'pods-log-in',
  title: 'each ServiceAccount bound to a role can log in, and keeps its entity',
  async prepare(context) {
    const { cluster } = context
    const sample = await takeSample(context, () => readAliases(cluster.vault('balancer')))
    return (signal) =>
      decide.podsLogIn(sample(), (aliases) =>
        eventually(cluster, signal, () => logInToAllRoles(cluster, aliases)),
      )
  },
}

type Data<T> = { readonly data: T }

/** Returns the number of logins. @throws at the first one that fails */
async function logInToAllRoles(cluster: Cluster, aliases: readonly Alias[]): Promise<number> {
  const workloads = cluster.need('workloads')
  const root = cluster.vault('balancer')
  const { data } = await root.call<Data<Record<string, { type: string }>>>('GET', 'sys/auth')
  let count = 0
  for (const mount of decide.listLoginMounts(data)) {
    for (const role of await listKeys(root, `${mount}role`)) {
      const bound = await root.call<Data<decide.LoginRole>>('GET', `${mount}role/${role}`)
      const accounts = await decide.findExistingAccounts(bound.data, workloads.findAccountUid)
      for (const account of accounts) {
        const login = logIn(cluster, mount, role, account)
        await decide.entityKept(aliases, { ...account, mount }, login)
        count++
      }
    }
  }
  return count
}

async function readAliases(root: VaultApi): Promise<readonly Alias[]> {
  const aliases: Alias[] = []
  type Listed = Data<{ readonly key_info: Readonly<Record<string, { readonly name: string }>> }>
  const list = root.call<Listed>('LIST', 'identity/entity-alias/id', { withinMs: 60_000 })
  const listed = await list.catch(ignoreStatus(404))
  for (const id of decide.listRealAliasIds(listed?.data.key_info)) {
    aliases.push((await root.call<Data<Alias>>('GET', `identity/entity-alias/id/${id}`)).data)
  }
  return aliases
}

/** Logs in as a ServiceAccount, and returns the ID of its entity. */
async function logIn(cluster: Cluster, mount: string, role: string, account: decide.Named) {
  type Login = { readonly auth: { readonly client_token: string; readonly entity_id: string } }
  const body = { role, jwt: (await cluster.need('workloads').getToken(account)).reveal() }
  const anonymous = cluster.vault('balancer').withToken(undefined)
  const { auth } = await anonymous.call<Login>('POST', `${mount}login`, { body })
  cluster.secrets.push(new Secret(auth.client_token))
  return auth.entity_id
}
