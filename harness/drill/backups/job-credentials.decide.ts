/** Decides whether the credentials of the user's backup job run out, although they work today. */

import { isDeepStrictEqual } from 'node:util'
import type { LoggedRequest, LoggedToken } from '../../cluster/aws/aws.ts'
import { seconds } from '../../lib/time.ts'
import { ABOUT, type Items } from '../checks/store/item.ts'

/** Returns the token with which the job has asked for its snapshot. */
export const findJobToken = (requests: readonly LoggedRequest[]): LoggedToken | undefined =>
  requests.findLast(({ name }) => name === 'read sys/storage/raft/snapshot')?.caller

/** Whether the job has renewed its token. An application may renew its own meanwhile. */
export const hasRenewed = (requests: readonly LoggedRequest[]): boolean =>
  requests.some(
    ({ name, error, caller }) =>
      /auth\/token\/renew/.test(name) &&
      !error &&
      (!name.endsWith('-self') || caller?.accessor === findJobToken(requests)?.accessor),
  )

/**
 * Whether the job was given a token that ends in spite of its renewals. The audit log hides the
 * token's accessor, so all tokens of its age and policies must end.
 * @param firstMs when the job began for the first time. A job that has logged in since can do so again.
 */
export function hasMaxTtl(logged: LoggedToken, leases: Items, firstMs: number): boolean {
  const alike = Object.values(leases)
    .flatMap((lease) => lease[ABOUT] ?? [])
    .filter(
      ({ issuedAt = 0, token }) =>
        seconds(Math.floor(issuedAt / 1000)) === Date.parse(logged.token_issue_time ?? '') &&
        isDeepStrictEqual(token?.policies.toSorted(), logged.policies?.toSorted()),
    )
  return (
    alike.length > 0 &&
    alike.every(({ issuedAt = 0, token }) => issuedAt < firstMs && token?.hasMaxTtl)
  )
}

/** Returns the path of the AppRole with which the job has logged in, unless the job replaces its secret ID. */
export function findAppRole(requests: readonly LoggedRequest[]): string | undefined {
  const token = findJobToken(requests)
  const name = token?.metadata?.role_name
  const accepted = requests.filter(({ error }) => !error)
  const [mount] = accepted
    .filter(({ caller }) => caller?.accessor === token?.accessor)
    .flatMap((request) => /^write (.*auth\/.+)\/login$/.exec(request.name)?.[1] ?? [])
  if (name === undefined || mount === undefined) return undefined
  const role = `${mount}/role/${name}`
  const isReplaced = accepted.some((request) =>
    [`write ${role}/secret-id`, `write ${role}/custom-secret-id`].includes(request.name),
  )
  return isReplaced ? undefined : role
}

/** A zero means that there is no limit. */
export type SecretId = {
  /** In seconds. */
  readonly secret_id_ttl: number
  /** The remaining logins. */
  readonly secret_id_num_uses: number
}

/**
 * Returns how long the most durable secret ID of a role lasts, if each one ends.
 * @param everyMs the time between two logins
 */
export function measureSecretIds(all: readonly SecretId[], everyMs: number): number | undefined {
  const lifetimes = all.map(({ secret_id_ttl: ttl, secret_id_num_uses: uses }) =>
    Math.min(seconds(ttl) || Infinity, uses * everyMs || Infinity),
  )
  const longest = Math.max(...lifetimes)
  return Number.isFinite(longest) ? longest : undefined
}
