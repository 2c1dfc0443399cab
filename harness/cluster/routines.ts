/** The everyday changes that the drill knows, by the type of a mount. Each has an item of its own. */

import { randomUUID } from 'node:crypto'
import type { CallOptions, VaultApi } from './vault/api.ts'
import type { Mount } from './vault/mounts.ts'

/** Sends a request to a path within one mount, and returns the `data` of the response. */
export type Post = <Data = unknown>(path: string, body?: object) => Promise<Data>

/** @param url the encoded path of the mount, with its namespace */
export const bindPost =
  (api: VaultApi, url: string, options: CallOptions): Post =>
  async <Data>(path: string, body = {}) => {
    type Response = { readonly data: Data } | undefined
    return (await api.call<Response>('POST', `${url}${path}`, { ...options, body }))?.data as Data
  }

/** An item that the drill has created. */
export type OwnItem = {
  /** The item's path within its mount, as `readStore` names it. */
  readonly path: string
  /** Makes the routine change, which touches only this item. */
  readonly change: (post: Post) => Promise<unknown>
}

/** Creates an item with this name. @throws {VaultError} if the mount refuses */
export type Routine = (post: Post, name: string) => Promise<OwnItem>

const rotateKey: Routine = async (post, name) => {
  const path = `keys/${name}`
  await post(path)
  return { path, change: (post) => post(`${path}/rotate`) }
}

/** The certificate outlasts an attended drill, because Vault revokes none that has expired. */
const revokeCertificate: Routine = async (post, name) => {
  const role = { allow_any_name: true, enforce_hostnames: false, key_type: 'ec', max_ttl: '12h' }
  await post(`roles/${name}`, role)
  // With its space, the name is no host name, which a CA with name constraints would refuse.
  const request = { common_name: `${name} test`, exclude_cn_from_sans: true, ttl: '12h' }
  const { serial_number } = await post<{ serial_number: string }>(`issue/${name}`, request)
  return {
    path: `cert/${serial_number.replaceAll(':', '-')}`,
    change: (post) => post('revoke', { serial_number }),
  }
}

const issueSecretId: Routine = async (post, name) => {
  const path = `role/${name}`
  await post(path, { bind_secret_id: true })
  return { path, change: (post) => post(`${path}/secret-id`) }
}

const changePassword: Routine = async (post, name) => {
  const path = `users/${name}`
  await post(path, { password: randomUUID() })
  return { path, change: (post) => post(`${path}/password`, { password: randomUUID() }) }
}

const writePlainSecret: Routine = async (post, path) => {
  const change = (post: Post) => post(path, { value: randomUUID() })
  await change(post)
  return { path, change }
}

/** Each write has the current version, because a mount may require check-and-set. */
const writeVersion: Routine = async (post, path) => {
  const write = (post: Post, cas: number) =>
    post(`data/${path}`, { data: { value: randomUUID() }, options: { cas } })
  await write(post, 0)
  return { path, change: (post) => write(post, 1) }
}

export const ROUTINES = {
  approle: issueSecretId,
  kv: writePlainSecret,
  'kv-v2': writeVersion,
  pki: revokeCertificate,
  transit: rotateKey,
  userpass: changePassword,
} as const satisfies Readonly<Record<string, Routine>>

/** Returns the routine of a mount, if the drill knows its type. */
export function findRoutine({ type, isKv, hasVersions }: Mount): Routine | undefined {
  if (isKv) return ROUTINES[hasVersions ? 'kv-v2' : 'kv']
  return Object.hasOwn(ROUTINES, type) ? ROUTINES[type as keyof typeof ROUTINES] : undefined
}
