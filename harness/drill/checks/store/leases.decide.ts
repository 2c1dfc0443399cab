/** Reads the tokens and leases. A renewal changes none of their items. */

import { ABOUT, conceal, createItem, type Items } from './item.ts'
import type { Entry, Store } from './store.ts'

type Token = {
  readonly id: string
  readonly parent?: string
  readonly path: string
  readonly policies?: readonly string[] | null
  readonly ttl?: number
  /** Negative while the token is revoked. */
  readonly num_uses?: number
}

type Lease = {
  readonly lease_id: string
  readonly client_token: string
  readonly path: string
  readonly issue_time: string
  readonly expire_time: string
  readonly auth?: {
    readonly policies?: readonly string[] | null
    readonly period?: number
    readonly explicit_max_ttl?: number
  } | null
}

/** Returns the leases, which include one for each token, and the root tokens that never expire. */
export function readLeases(store: Store) {
  const readAll = <Shape>(noun: Entry['noun']) =>
    store.entries.flatMap((entry) => {
      const stored = entry.noun === noun && store.readJson<Shape>(entry.storageKey)
      return stored ? { ...stored, namespace: entry.namespace } : []
    })
  const tokens = new Map(readAll<Token>('token').map((token) => [token.id, token]))
  const all = readAll<Lease>('lease')
  const ofTokens = new Map(
    all.flatMap((lease) => (lease.auth ? [[lease.client_token, lease]] : [])),
  )

  /** A token ends with its lease, its last use or its parent. A lease also ends with its token. */
  function findEnd(lease: Lease | undefined, id: string | undefined): number {
    const own = Math.max(0, Date.parse(lease?.expire_time ?? '')) || Infinity
    const token = tokens.get(id ?? '')
    if (token === undefined) return own
    if (token.num_uses) return 0
    const above = lease === ofTokens.get(token.id) ? token.parent : token.id
    return Math.min(own, findEnd(ofTokens.get(above ?? ''), above))
  }

  const leases: Items = {}
  for (const lease of all) {
    const expiresAt = findEnd(lease, lease.client_token)
    if (expiresAt === Infinity && lease.auth) continue // a root token
    const [noun, owner] = [lease.auth ? 'token' : 'lease', `${lease.namespace}${lease.path}`]
    leases[`${owner}${conceal(lease.lease_id)}`] = createItem({
      noun,
      owner,
      issuedAt: Date.parse(lease.issue_time),
      expiresAt,
      isFree: true,
      ...(lease.auth && {
        token: {
          policies: lease.auth.policies ?? [],
          hasMaxTtl: !lease.auth.period || Boolean(lease.auth.explicit_max_ttl),
        },
      }),
    })
  }
  const rootTokens: Items = {}
  for (const { id, path, policies, ttl, num_uses } of tokens.values()) {
    if (!policies?.includes('root') || ttl || num_uses) continue
    const owner = path === 'auth/token/root' ? 'from init or generate-root' : `from ${path}`
    rootTokens[`${owner}${conceal(id)}`] = createItem({ noun: 'token', owner })
  }
  return { leases, rootTokens }
}

/**
 * Applications and a k6 script end their own sessions, so what was issued since their start may go at
 * any time. Older tokens and leases are not theirs.
 * @param since a Unix time in milliseconds
 */
export function leaveToClients(leases: Items, since: number): Items {
  const items = Object.entries(leases).map(([name, item]) => {
    const { issuedAt = 0 } = item[ABOUT] ?? {}
    return [name, issuedAt < since ? item : createItem({ ...item[ABOUT], expiresAt: 0 })]
  })
  return Object.fromEntries(items)
}
