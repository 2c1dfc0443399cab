/** A client of the REST API of GitHub or GitLab. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { z } from 'zod'
import { getErrorMessage } from '../../lib/error-message.ts'
import { fetchOutside } from '../../lib/outside.ts'
import { say } from '../../lib/say.ts'
import { formatMs, hours, minutes, seconds } from '../../lib/time.ts'
import { WrongInput } from '../../lib/wrong-input.ts'

export type Api = ReturnType<typeof connect>

const MAX_PAGES = 1000
const MAX_WAITS = 5

/**
 * `fetch` drops the token when a download is redirected to another host.
 * @param base the URL below which the paths of a repository lie
 * @throws {WrongInput} without a token. Each method throws it if its request fails.
 */
export function connect(base: string, tokenVariable: string, repository: string) {
  const token = process.env[tokenVariable]
  if (!token)
    throw new WrongInput(
      `set ${tokenVariable} to a token that may read the CI artifacts of ${repository}`,
    )
  const toUrl = (path: string) => `${base}${path && `/${path}`}`

  /** @param mayBeGone accepts the status of something that was deleted, or has expired */
  async function get(path: string, mayBeGone = false): Promise<Response> {
    const url = toUrl(path)
    const headers = { authorization: `Bearer ${token}` }
    for (let waits = 0; ; waits++) {
      const signal = AbortSignal.timeout(minutes(30))
      const response = await fetchOutside(url, { headers, signal }).catch((cause) => {
        throw new WrongInput(
          `${url} cannot be read: ${getErrorMessage(cause.cause ?? cause)}. Behind a proxy, set HTTPS_PROXY, and SSL_CERT_FILE for its CA`,
          { cause },
        )
      })
      const { ok, status } = response
      if (ok || (mayBeGone && [404, 410].includes(status))) return response
      const limitMs = await readRateLimit(response, waits)
      const waitMs = limitMs ?? (status >= 500 ? seconds(2 ** waits) : undefined)
      const problem = `${url} responded with ${status}${limitMs === undefined ? '' : ', because the rate limit is reached'}`
      if (waitMs === undefined)
        throw new WrongInput(`${problem}; check the repository name and ${tokenVariable}`)
      if (waits === MAX_WAITS || waitMs > hours(1.1))
        throw new WrongInput(`${problem}; run this again later. The finished downloads stay`)
      say(`${problem}; waiting ${formatMs(waitMs)}`)
      await sleep(waitMs)
    }
  }

  async function parse<T>(path: string, body: unknown, shape: z.ZodType<T>, what: string) {
    const parsed = shape.safeParse(await body)
    if (parsed.success) return parsed.data
    throw new WrongInput(
      `${toUrl(path)} did not respond with ${what}; check that ${tokenVariable} may read the repository and its artifacts`,
    )
  }
  const readBody = (response: Response) => response.json().catch(() => undefined)

  const read = async <T>(path: string, shape: z.ZodType<T>, what: string): Promise<T> =>
    parse(path, readBody(await get(path)), shape, what)

  /** Like `read`, but returns `undefined` for something that does not exist. */
  async function find<T>(path: string, shape: z.ZodType<T>, what: string): Promise<T | undefined> {
    const response = await get(path, true)
    return response.ok ? parse(path, readBody(response), shape, what) : undefined
  }

  /**
   * Reads the pages of a list, the newest item first. Each item is returned once, even if a new one
   * has shifted the pages.
   * @param isOld the list ends with the first page that has only such items
   */
  async function list<Item extends { readonly id: number | string }>(
    path: string,
    shape: z.ZodType<readonly Item[]>,
    what: string,
    isOld: (item: Item) => boolean = () => false,
  ): Promise<readonly Item[]> {
    const items = new Map<Item['id'], Item>()
    for (let [page, next] = [1, path]; page <= MAX_PAGES; page++) {
      const response = await get(next)
      const listed = await parse(next, readBody(response), shape, what)
      for (const item of listed) items.set(item.id, item)
      // Only the query is taken, so that the token goes to no other address.
      const [, query] =
        /<[^?>]*(\?[^>]*)>; *rel="next"/.exec(response.headers.get('link') ?? '') ?? []
      if (query === undefined || listed.every(isOld)) return [...items.values()]
      next = path.replace(/\?.*|$/, () => query)
    }
    throw new WrongInput(`${toUrl(path)} has more than ${MAX_PAGES} pages; choose a later --since`)
  }

  return { get, read, find, list }
}

/** Returns how long a response asks to wait. GitLab's headers lack the prefix `x-`. */
async function readRateLimit(response: Response, waits: number): Promise<number | undefined> {
  const { status, headers } = response
  const body = await response.text().catch(() => '')
  if (status !== 403 && status !== 429) return undefined
  const read = (name: string) => Number(headers.get(name) ?? headers.get(`x-${name}`) ?? Number.NaN)
  if (read('retry-after') >= 0) return seconds(read('retry-after'))
  if (read('ratelimit-remaining') === 0 && read('ratelimit-reset') > 0) {
    // The server's clock decides. Both of its times are rounded to seconds.
    const now = Date.parse(headers.get('date') ?? '') || Date.now()
    return Math.max(0, seconds(read('ratelimit-reset')) - now) + seconds(1)
  }
  // GitHub's secondary limit may have no header. Its documentation asks for a minute, and then more.
  return status === 429 || /rate limit/i.test(body) ? minutes(2 ** waits) : undefined
}
