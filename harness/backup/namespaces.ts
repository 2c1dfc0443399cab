import { encodePath, type VaultApi } from '../cluster/vault/api.ts'
import type { SealedNamespace } from './record/contents.ts'
import { ask, ignoreRefusal } from './requests.ts'

type Listing = { keys?: readonly string[]; key_info?: Record<string, { uuid?: string }> }

/**
 * Lists the namespaces that a token can see, such as `team/app/`. A restore leaves each namespace with
 * its own seal sealed, and so hides the namespaces below it.
 * @param withSeal the UUIDs of the namespaces that have their own seal, from the snapshot file
 * @param api unset without a token
 */
export async function findNamespaces(api: VaultApi | undefined, withSeal: readonly string[]) {
  const paths = api ? [''] : []
  const open = new Map<string, string>()
  const sealed = new Map<string, SealedNamespace>(withSeal.map((id) => [id, { id }]))
  const get = async <T>(path: string) => api && ask<T>(api, path).catch(ignoreRefusal)
  for (const parent of paths) {
    const listing = await get<Listing>(`${parent}sys/namespaces?list=true`)
    for (const child of listing?.keys ?? []) {
      const name = encodePath(child)
      const path = decodeURIComponent(`${parent}${name}`)
      const id = listing?.key_info?.[child]?.uuid ?? path
      if (!sealed.has(id)) {
        open.set(id, path)
        paths.push(`${parent}${name}`)
        continue
      }
      const seal = await get<{ t: number; n: number }>(`${parent}sys/namespaces/${name}seal-status`)
      sealed.set(id, { id, path, ...(seal && { threshold: seal.t, shares: seal.n }) })
    }
  }
  return {
    paths,
    /** The path of each namespace that is not sealed, by its UUID. */
    open,
    sealed: [...sealed.values()],
    /** Whether a storage key is in a sealed namespace, or in one that is hidden below it. */
    isSealed(key: string): boolean {
      const [, id] = sealed.size > 0 ? (/^namespaces\/([^/]+)\//.exec(key) ?? []) : []
      return id !== undefined && !open.has(id)
    },
  }
}
