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

/** The log has the whole second of a token's creation, and its lease is dated a little later. */
const LEASE_WITHIN_MS = 2000

/**
 * Says whether renewals keep the job's token alive. If not, the job was given a `limited` token, or
 * has one `from-login`, and can log in again. The audit log hides the token's accessor, so each
 * token of its age and policies counts.
 * @param firstMs when the job began for the first time
 * @returns `undefined` if the store has no such token
 */
export function classifyToken(logged: LoggedToken, leases: Items, firstMs: number) {
  const createdMs = Date.parse(logged.token_issue_time ?? '')
  const alike = Object.values(leases)
    .flatMap((lease) => lease[ABOUT] ?? [])
    .filter(({ issuedAt = 0 }) => issuedAt >= createdMs && issuedAt < createdMs + LEASE_WITHIN_MS)
    .filter(({ token }) =>
      isDeepStrictEqual(token?.policies.toSorted(), logged.policies?.toSorted()),
    )
  if (alike.length === 0) return undefined
  if (alike.some(({ token }) => !token?.hasMaxTtl)) return 'periodic'
  return alike.some(({ issuedAt = 0 }) => issuedAt >= firstMs) ? 'from-login' : 'limited'
}

/** `isReplaced` means that the job creates a new secret ID. */
export type AppRole = { readonly path: string; readonly isReplaced: boolean }

/** Returns the AppRole with which the job has logged in. */
export function findAppRole(requests: readonly LoggedRequest[]): AppRole | undefined {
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
  return { path: role, isReplaced }
}

/** A zero means that there is no limit. */
export type SecretId = {
  /** In seconds. */
  readonly secret_id_ttl: number
  /** The remaining logins. */
  readonly secret_id_num_uses: number
}

/**
 * Returns how long the most durable secret ID of a role lasts, if that is not long enough.
 * @param everyMs the time between two logins
 * @param isReplaced whether a secret ID has to last only until the next login
 */
export function measureSecretIds(
  all: readonly SecretId[],
  everyMs: number,
  isReplaced: boolean,
): number | undefined {
  const lifetimes = all.map(({ secret_id_ttl: ttl, secret_id_num_uses: uses }) =>
    Math.min(seconds(ttl) || Infinity, (!isReplaced && uses * everyMs) || Infinity),
  )
  const longest = Math.max(...lifetimes)
  return Number.isFinite(longest) && (!isReplaced || longest <= everyMs) ? longest : undefined
}
