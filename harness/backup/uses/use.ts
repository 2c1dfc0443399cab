import type { VaultApi } from '../../cluster/vault/api.ts'
import type { Item } from '../record/contents.ts'

/** A mount of the restored server. */
export type Place = {
  readonly api: VaultApi
  /** The encoded path, including the namespace. */
  readonly url: string
  /** The mount's folder in the storage. Unset if the token may not read the storage. */
  readonly storage?: string | undefined
  /** When the snapshot was saved, in milliseconds since 1970. */
  readonly savedAt: number
}

export type Tried = Pick<Item, 'outcome' | 'text' | 'versions' | 'expiresAt'>

/**
 * Uses one key, role or issuer without any external system.
 * @param name is URL-encoded
 * @throws {VaultError}
 */
export type Use = (place: Place, name: string) => Promise<Tried>

const toTried =
  (outcome: Tried['outcome']) =>
  (text: string): Tried => ({ outcome, text })

export const used = toTried('used')
export const failed = toTried('failed')
export const unchecked = toTried('unchecked')
export const refused = toTried('refused')
export const idle = toTried('idle')

export const EXTERNAL_KEY = unchecked('its key is in an HSM or a KMS')
