/** Asks the cluster how long the credentials of the user's backup job last. */

import type { LoggedRequest } from '../../cluster/aws/aws.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { listKeys } from '../../cluster/vault/api.ts'
import { readStore } from '../checks/store/read-store.ts'
import {
  findAppRole,
  findJobToken,
  hasMaxTtl,
  hasRenewed,
  measureSecretIds,
  type SecretId,
} from './job-credentials.decide.ts'

type Job = {
  readonly requests: readonly LoggedRequest[]
  /** When the job began for the first time, in Unix milliseconds. */
  readonly firstMs: number
  readonly everyMs: number
}

/** Returns the fields of the event `backup-job` that the job's requests do not show. */
export async function readCredentials(cluster: Cluster, { requests, firstMs, everyMs }: Job) {
  const role = findAppRole(requests)
  if (role !== undefined) {
    const api = cluster.vault(await cluster.waitForLeader())
    const lookUp = (accessor: string) =>
      api.call<{ data: SecretId }>('POST', `${role}/secret-id-accessor/lookup`, {
        body: { secret_id_accessor: accessor },
      })
    const all = await Promise.all((await listKeys(api, `${role}/secret-id`)).map(lookUp))
    const secretIdTtlMs = measureSecretIds(
      all.map(({ data }) => data),
      everyMs,
    )
    return secretIdTtlMs === undefined ? {} : { secretIdTtlMs }
  }
  const token = findJobToken(requests)
  if (!token?.token_ttl || !hasRenewed(requests)) return {}
  const { leases } = await readStore(cluster, await cluster.waitForLeader())
  return hasMaxTtl(token, leases, firstMs) ? { hasMaxTtl: true } : {}
}
