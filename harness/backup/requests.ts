import { encodePath, ignoreStatus, type VaultApi, VaultError } from '../cluster/vault/api.ts'
import { markForeign } from '../lib/foreign-text.ts'
import { formatMs, minutes } from '../lib/time.ts'
import { pause } from '../lib/until.ts'
import { failed, refused, type Tried, unchecked } from './uses/use.ts'

/** Joins the errors of a response, which may be a multi-line list, into one line. */
export const formatVaultErrors = ({ errors, status }: VaultError): string =>
  markForeign(
    errors
      .join('; ')
      .replace(/^\d+ errors? occurred:\s*\*/, '')
      .replace(/\s+/g, ' ')
      .trim(),
  ) || `status ${status}`

/** OpenBao takes each entry that it cannot decrypt for one of a sealed namespace. */
export const UNDECRYPTABLE = /decrypt|authentication failed|namespace is sealed/i

/** The request timeout. Listing 200,000 secrets takes far longer than the default of 5 s. */
const REQUEST_MS = minutes(5)

/**
 * Sends a GET, or with a body a POST, and returns the response's `data`. A snapshot restores its
 * rate limit quotas too, so this waits until they admit the request.
 * @throws {VaultError}; an `Error` if a quota never admits it, which says nothing about the data
 */
export async function ask<T>(api: VaultApi, path: string, body?: object): Promise<T> {
  const options = { body, withinMs: REQUEST_MS }
  const end = performance.now() + REQUEST_MS
  while (performance.now() < end) {
    try {
      const response = await api.call<{ data: T } | undefined>(body ? 'POST' : 'GET', path, options)
      return response?.data as T
    } catch (error) {
      ignoreStatus(429)(error)
    }
    await pause(250)
  }
  throw new Error(
    `a rate limit quota in the snapshot refused a request for ${formatMs(REQUEST_MS)}`,
  )
}

/** Lists the URL-encoded names in a folder. Folders end with a slash. @throws {VaultError} */
export async function list(api: VaultApi, path: string): Promise<readonly string[]> {
  try {
    const { keys = [] } = await ask<{ keys?: readonly string[] }>(api, `${path}?list=true`)
    return keys.map(encodePath)
  } catch (error) {
    // Vault answers the listing of an empty folder with a 404 that has no error messages.
    if (error instanceof VaultError && error.status === 404 && error.errors.length === 0) return []
    throw error
  }
}

/** Ignores an error response. The refused data then counts as not checked. */
export function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof VaultError)) throw error
  return undefined
}

/** Returns what an error response says about a key, a role or a mount. */
export function classifyError(error: unknown): Tried {
  if (!(error instanceof VaultError)) throw error
  if (error.status === 403) return unchecked('the token may not use it')
  return (error.status >= 500 ? failed : refused)(formatVaultErrors(error))
}

/** The number of requests that the server gets at a time. */
export const PARALLEL = 16

/** Maps all items, several at a time, and keeps their order. */
export async function inParallel<T, Result>(
  items: readonly T[],
  signal: AbortSignal | undefined,
  work: (item: T) => Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = []
  const queue = items.entries()
  const takeItems = async () => {
    for (const [i, item] of queue) {
      signal?.throwIfAborted()
      results[i] = await work(item)
    }
  }
  await Promise.all(Array.from({ length: PARALLEL }, takeItems))
  return results
}
