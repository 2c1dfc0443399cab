import { getErrorMessage } from '../../lib/error-message.ts'
import { type Progress, withProgress } from '../../lib/progress.ts'
import { sayInLog } from '../../lib/say.ts'
import { formatMs, seconds } from '../../lib/time.ts'
import { pause, TimedOut } from '../../lib/until.ts'
import { ignore } from '../engine/containers.ts'
import type { Engine } from '../engine/engine.ts'
import { IMAGE_PROGRESS, waitForProgressEnd } from './assemble.ts'

export type PullOptions = {
  /** Forbids pulls. Images are still assembled, because a package cache may be reachable. */
  readonly offline?: boolean
  readonly signal?: AbortSignal
}

/** The pauses before the second and the third attempt. */
const PAUSES_MS = [seconds(1), seconds(2)]

/** Behind a firewall that drops packets, the engine itself would wait for 15 s or more. */
const RESPONSE_LIMIT_MS = seconds(5)

/** The registries for which the engine has waited in vain. Each further attempt gets that limit. */
const timedOut = new Set<string>()

/** The registries that have missed that limit. This process no longer asks them for an optional pull. */
const unresponsive = new Set<string>()

const RATE_LIMIT = /too ?many ?requests|rate limit/i
const PERMANENT = [
  RATE_LIMIT, // Docker Hub's limit lasts for hours
  /not found|manifest.* unknown|no matching manifest|invalid reference/i,
  /unauthorized|denied|forbidden|no basic auth|x509/i,
  /no such host|network is unreachable|no space left/i,
]

/** Whether a pull that has failed with this message may succeed a few seconds later. */
export const isTransient = (message: string): boolean =>
  !PERMANENT.some((pattern) => pattern.test(message))

/**
 * Pulls an image, unless this host has it. A transient failure is retried twice.
 * @throws {Error} with the engine's reason, if the pull fails
 */
export async function provideImage(
  engine: Engine,
  reference: string,
  { offline, signal = new AbortController().signal }: PullOptions,
): Promise<void> {
  if (await hasImage(engine, reference)) return
  if (offline) throw new Error('a pull is not allowed (offline)')
  const registry = findRegistry(reference)
  for (let attempt = 0; ; attempt++) {
    try {
      return await pull(
        engine,
        reference,
        signal,
        timedOut.has(registry) ? RESPONSE_LIMIT_MS : undefined,
      )
    } catch (cause) {
      signal.throwIfAborted()
      const why = getErrorMessage(cause)
        .replace(/^\(HTTP code \d+\) [\w ]+ - /, '')
        .trim()
      if (/time(d )?out|deadline exceeded/i.test(why)) timedOut.add(registry)
      const pauseMs = PAUSES_MS[attempt]
      if (pauseMs === undefined || cause instanceof TimedOut || !isTransient(why)) {
        const hint = RATE_LIMIT.test(why) ? '; run "docker login", which allows more pulls' : ''
        throw new Error(why + hint, { cause })
      }
      await pause(pauseMs, signal)
    }
  }
}

/**
 * Makes one attempt to pull an image for which a substitute exists. A registry that does not
 * respond costs this process 5 s, once.
 * @returns whether this host has the image now
 */
export async function tryToPull(
  engine: Engine,
  reference: string,
  { offline, signal }: Required<PullOptions>,
): Promise<boolean> {
  if (await hasImage(engine, reference)) return true
  if (offline || unresponsive.has(findRegistry(reference))) return false
  try {
    await pull(engine, reference, signal, RESPONSE_LIMIT_MS)
    return true
  } catch (error) {
    signal.throwIfAborted()
    if (error instanceof TimedOut) unresponsive.add(findRegistry(reference))
    return false
  }
}

const hasImage = async ({ docker }: Engine, reference: string): Promise<boolean> =>
  (await docker.getImage(reference).inspect().catch(ignore(404))) !== undefined

/** Returns the name under which `docker login` stores the credentials for an image. */
export function findRegistry(reference: string): string {
  const [, host = 'docker.io'] = /^(localhost|[^/]*[.:][^/]*)\//.exec(reference) ?? []
  return /^(index\.)?docker\.io$/.test(host) ? 'https://index.docker.io/v1/' : host
}

/** @param limitMs applies until the download begins @throws {TimedOut} after that limit */
async function pull({ docker }: Engine, image: string, signal: AbortSignal, limitMs?: number) {
  // Without a tag, Docker would pull all tags.
  const reference = /[:@][^/]+$/.test(image) ? image : `${image}:latest`
  // Imported lazily, because that takes 0.4 s. getAuthConfig reads what "docker login" stored.
  const { getAuthConfig } = await import('testcontainers/build/container-runtime/index.js')
  // The lookup fails if Docker Desktop's credential helper was removed. Most images need no login.
  const authconfig = await getAuthConfig(findRegistry(reference)).catch(() => undefined)
  const late = new AbortController()
  const giveUp = (ms: number) =>
    late.abort(new TimedOut(`the registry did not respond within ${formatMs(ms)}`))
  const work = async (progress: Progress) => {
    const timer = limitMs === undefined ? undefined : setTimeout(giveUp, limitMs, limitMs)
    const messages = await docker
      .pull(reference, { authconfig, abortSignal: AbortSignal.any([signal, late.signal]) })
      .catch((error) => Promise.reject(late.signal.reason ?? error))
      .finally(() => clearTimeout(timer))
    sayInLog(`pulling ${reference}`)
    await waitForProgressEnd(messages, progress)
  }
  await withProgress(`Image ${reference}`, work, IMAGE_PROGRESS)
}
