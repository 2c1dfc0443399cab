import { createReadStream, statSync } from 'node:fs'
import parseDuration from 'parse-duration'
import { formatBandwidth, formatBytes } from '../lib/bytes.ts'
import { ExplainedError } from '../lib/explained-error.ts'
import { markForeign } from '../lib/foreign-text.ts'
import type { ConfigSetting } from '../lib/hcl.ts'
import { type HttpClient, RequestFailed } from '../lib/http.ts'
import type { Progress } from '../lib/progress.ts'
import type { Secret } from '../lib/secret.ts'
import { formatMs, hours, minutes, seconds } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { findSettings, findSettingValue } from '../project/user-config.ts'
import type { UserConfig } from '../spec/cluster-options.ts'

/** The limits of the listener that receives a snapshot. */
export type Limits = {
  readonly readTimeoutMs: number
  readonly requestDurationMs: number
  /** A negative value means no limit. */
  readonly requestBytes: number
  /** Where the listener is configured: `vault.hcl:6`. Unset if the limits are assumed defaults. */
  readonly source?: string
}

/** The defaults of both products, which also apply to a configured value of 0. */
const DEFAULTS: Limits = {
  readTimeoutMs: seconds(30),
  requestDurationMs: seconds(90),
  requestBytes: 32 * 2 ** 20,
}

/**
 * Returns the limits of the listener that an operator would use: it has the longest read timeout.
 * @throws {WrongInput} with file and line, for a value that is not a duration or a number
 */
export function readListenerLimits(config?: UserConfig): Limits {
  if (config === undefined) return DEFAULTS
  const read = (parent: UserConfig | ConfigSetting, name: string, parse = parseServerDuration) => {
    const text = findSettingValue(parent, name) || '0'
    const value = parse(text)
    if (!Number.isNaN(value)) return value
    const line = findSettings(parent, name).at(-1)?.line
    const wanted = parse === parseServerDuration ? 'a duration such as "90s"' : 'a number of bytes'
    throw new WrongInput(`${config.file}:${line}: ${name} must be ${wanted}, not "${text}"`)
  }
  const requestDurationMs = read(config, 'default_max_request_duration')
  const all = findSettings(config, 'listener')
    .filter((listener) => findSettingValue(listener, 'role') !== 'metrics_only')
    .map((listener) => ({
      readTimeoutMs: read(listener, 'http_read_timeout') || DEFAULTS.readTimeoutMs,
      requestDurationMs:
        read(listener, 'max_request_duration') || requestDurationMs || DEFAULTS.requestDurationMs,
      requestBytes: read(listener, 'max_request_size', Number) || DEFAULTS.requestBytes,
      source: `${config.file}:${listener.line}`,
    }))
  return all.sort((a, b) => b.readTimeoutMs - a.readTimeoutMs)[0] ?? DEFAULTS
}

const GO_DURATION = /^((\d*\.)?\d+(ns|us|ms|s|m|h|d))+$/

/** Parses seconds, or a Go duration such as `1h30m`, into ms. Returns NaN for any other text. */
function parseServerDuration(text: string): number {
  if (/^\d+$/.test(text)) return seconds(Number(text))
  return GO_DURATION.test(text) ? Number(parseDuration(text)) : Number.NaN
}

export const toListenerSettings = ({ readTimeoutMs, requestDurationMs, requestBytes }: Limits) => ({
  http_read_timeout: `${readTimeoutMs}ms`,
  max_request_duration: `${requestDurationMs}ms`,
  max_request_size: requestBytes,
})

/** The listener of the isolated server that receives the snapshot. */
export type UploadListener = { readonly http: HttpClient; readonly limits: Limits }

/** A limit of the listener has ended the upload. */
export class CutOff extends ExplainedError {
  override readonly name = 'CutOff'
  /** True if the limit is an assumed default, and not from the user's configuration. */
  readonly isAssumed: boolean
  constructor(setting: string, bytes: number, { source }: Limits) {
    const fix = source
      ? `raise that limit in the listener at ${source}`
      : 'that is the default limit. If your servers allow more, name your configuration with --vault-config'
    super({
      because: `the upload of ${formatBytes(bytes)} is cut off by ${setting}`,
      explanation: [fix],
    })
    this.isAssumed = source === undefined
  }
}

type Upload = {
  readonly path: string
  readonly token: Secret
  /** Skips the verification of the sealed checksums, which needs the snapshot's seal. */
  readonly isForced: boolean
  readonly signal: AbortSignal
  readonly progress: Progress
}

/**
 * Sends a snapshot to the restore endpoint. The server itself enforces the limits, because
 * releases differ in which of them apply to this endpoint.
 * @throws {CutOff} with the setting to change; any other error when the server refuses the data
 */
export async function upload(
  { http, limits }: UploadListener,
  { path, token, isForced, signal, progress }: Upload,
): Promise<void> {
  const { size } = statSync(path)
  const body = createReadStream(path, { highWaterMark: 2 ** 20 })
  progress(() => `uploaded ${formatBytes(body.bytesRead)} of ${formatBytes(size)}`)
  const from = performance.now()
  const response = await http
    .send({
      method: 'POST',
      path: `/v1/sys/storage/raft/snapshot${isForced ? '-force' : ''}`,
      headers: { 'X-Vault-Token': token.reveal() },
      body,
      // After the upload the server writes its database, and only then responds.
      withinMs: Math.min(limits.readTimeoutMs, hours(24)) + minutes(15),
      signal,
    })
    .catch((error) => {
      if (error instanceof RequestFailed && !error.isTimeout) return error
      throw error
    })
    .finally(() => body.destroy())
  const tookMs = performance.now() - from
  const isBroken = response instanceof RequestFailed
  if (!isBroken && response.status <= 299) return

  const refusal = isBroken ? undefined : String(response.body)
  const setting = findCause(limits, { size, tookMs, refusal })
  if (setting !== undefined) throw new CutOff(setting, size, limits)
  throw isBroken
    ? response
    : new Error(`the server refuses the snapshot: ${markForeign(refusal ?? '')}`)
}

/**
 * Names the limit that ended an upload, with its value. A server that stops reading closes the
 * connection, so its `refusal` may not arrive.
 */
export function findCause(
  { readTimeoutMs, requestDurationMs, requestBytes }: Limits,
  { size, tookMs, refusal }: { size: number; tookMs: number; refusal: string | undefined },
): string | undefined {
  const fits = (pattern: RegExp) => refusal === undefined || pattern.test(refusal)
  if (tookMs >= readTimeoutMs && fits(/i\/o timeout|context canceled/)) {
    return `http_read_timeout of ${formatMs(readTimeoutMs)}`
  }
  if (tookMs >= requestDurationMs && fits(/deadline exceeded|context canceled/)) {
    return `max_request_duration of ${formatMs(requestDurationMs)}`
  }
  const isTooLarge = requestBytes > 0 && size > requestBytes && refusal?.includes('too large')
  return isTooLarge ? `max_request_size of ${formatBytes(requestBytes)}` : undefined
}

/** Describes the timeout, and the bandwidth that an upload over a real network would need. */
export function describeLimits({ readTimeoutMs, source }: Limits, size: number): string {
  const timeout = `http_read_timeout ${formatMs(readTimeoutMs)} (${source ?? 'assumed default'})`
  return `${timeout}; ${formatBytes(size)} needs at least ${formatBandwidth(size, readTimeoutMs)}`
}
