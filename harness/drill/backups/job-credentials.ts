/** Asks the cluster how long the credentials of the user's backup job last. */

import type { LoggedRequest } from '../../cluster/aws/aws.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { ignoreStatus, listKeys } from '../../cluster/vault/api.ts'
import { until } from '../../lib/until.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import { readStore } from '../checks/store/read-store.ts'
import {
  type AppRole,
  classifyToken,
  findAppRole,
  findJobToken,
  hasRenewed,
  measureSecretIds,
  type SecretId,
} from './job-credentials.decide.ts'

type Job = {
  readonly requests: readonly LoggedRequest[]
  /** The role of the job's last login, which an earlier run may have made. */
  readonly role: AppRole | undefined
  /** When the job began for the first time, in Unix milliseconds. */
  readonly firstMs: number
  readonly everyMs: number
}

/** Returns the fields of the event `backup-job` that the job's requests do not show. */
export async function readCredentials(cluster: Cluster, events: EventLog, job: Job) {
  const { requests, firstMs } = job
  if (findAppRole(requests) !== undefined) return readSecretIds(cluster, job)
  const token = findJobToken(requests)
  if (!token?.token_ttl || !hasRenewed(requests)) return {}
  const read = async () => readStore(cluster, await cluster.waitForLeader())
  const { leases } = await until('the store is read', read, { withinMs: 60_000 })
  const kind = classifyToken(token, leases, firstMs)
  if (kind === undefined) {
    events.notChecked("the maximum TTL of the job's token", 'the drill has not found its lease')
  }
  if (kind === 'from-login') return readSecretIds(cluster, job)
  return kind === 'limited' ? { hasMaxTtl: true } : {}
}

async function readSecretIds(cluster: Cluster, { role, everyMs }: Job) {
  if (role === undefined) return {}
  const api = cluster.vault(await cluster.waitForLeader())
  // An application with the same role may use up a secret ID meanwhile.
  const lookUp = (accessor: string) =>
    api
      .call<{ data: SecretId }>('POST', `${role.path}/secret-id-accessor/lookup`, {
        body: { secret_id_accessor: accessor },
      })
      .catch(ignoreStatus(404))
  const found = await Promise.all((await listKeys(api, `${role.path}/secret-id`)).map(lookUp))
  const all = found.flatMap((response) => response?.data ?? [])
  const secretIdTtlMs = measureSecretIds(all, everyMs, role.isReplaced)
  return secretIdTtlMs === undefined ? {} : { secretIdTtlMs }
}
