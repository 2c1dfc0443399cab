import { HEALTH } from '../cluster/vault/health.ts'
import { findKnownErrors, markForeign } from '../lib/foreign-text.ts'
import { type HttpResponse, RequestFailed } from '../lib/http.ts'
import type { Operation } from '../verdict/record/record.ts'

type Outcome = Pick<Operation, 'outcome' | 'version' | 'value' | 'status' | 'error'>

/**
 * Classifies the response to a request to `secret/data/…` or `sys/health`. This is an allowlist: a
 * write counts as applied or refused only for the responses listed here. All others are `unknown`.
 * Both products use the same texts (`http/handler.go`, Vault 1.21.0 and OpenBao 2.6.2).
 */
export function classify(f: Operation['f'], response: HttpResponse | RequestFailed): Outcome {
  if (response instanceof RequestFailed) {
    return { outcome: response.isSent ? 'unknown' : 'refused', error: response.message }
  }
  const { status } = response
  if (f === 'health') {
    const value = HEALTH[status]
    if (value !== undefined) return { outcome: 'ok', status, value }
    return { outcome: 'unknown', status, error: `health is ${status}` }
  }
  const body = parse(response.body)
  const done = { write: written, read, delete: deleted }[f](status, body)
  if (done !== undefined) return { outcome: 'ok', status, ...done }
  const text = body.errors?.join('; ') ?? ''
  const error =
    markForeign(text.replaceAll(/\s+/g, ' ').slice(0, 160)) || `${status} without an explanation`
  if (f === 'write' && status === 400 && text === CAS_MISMATCH) {
    return { outcome: 'conflict', status, error }
  }
  return { outcome: isRefusal(status, text) ? 'refused' : 'unknown', status, error }
}

/** Classifies the response of an untrusted server. The result holds no text that the server chose. */
export function classifyUntrusted(
  { f, key }: Pick<Operation, 'f' | 'key'>,
  response: HttpResponse | RequestFailed,
): Outcome {
  const found = classify(f, response)
  if (response instanceof RequestFailed) return found
  const { status, body } = response
  const error = [`HTTP ${status}`, ...findKnownErrors(String(body))].join(', ')
  if (found.error !== undefined) return { ...found, error }
  // A proxy also responds with 429 or 503, which would mean "standby" or "sealed".
  if (f === 'health')
    return body.includes('"sealed"') ? found : { outcome: 'unknown', status, error }
  const { value } = found
  if (typeof value !== 'string' || value === VERSION_IS_LOST) return found
  const isFromClient = value.startsWith(key) && AFTER_KEY.test(value.slice(key.length))
  return isFromClient ? found : { ...found, value: 'a value that no client wrote to this secret' }
}

/** Matches the text after the key in a value that the `Recorder` has written. */
const AFTER_KEY = /^ by (watch|(write|register)-\d{1,9}), operation \d{1,12}, sha256 [0-9a-f]{64}$/

const CAS_MISMATCH = 'check-and-set parameter did not match the current version'
const VERSION_IS_LOST = 'could not find version data'

/**
 * Whether a response proves that the request was not applied. 307 does not: a standby also returns
 * it after forwarding to a leader that may have written and then crashed. Neither does
 * `internal error`, which can mean an audit failure before or after the write.
 */
function isRefusal(status: number, text: string): boolean {
  if (status === 403 || status === 405 || status === 429) return true
  if (status === 404) return text.startsWith('no handler for route')
  if (status === 500) return text === 'local node not active but active cluster node not found'
  return status === 503 && text === 'Vault is sealed'
}

type Done = Pick<Operation, 'version' | 'value'> | undefined

function written(status: number, { data }: Body): Done {
  const version = data?.version
  return status === 200 && isVersion(version) ? { version } : undefined
}

const deleted = (status: number): Done => (status === 204 ? {} : undefined)

function read(status: number, { data, errors }: Body): Done {
  const { version, deletion_time, destroyed } = data?.metadata ?? {}
  if (status === 200 && isVersion(version) && data?.data) {
    return { version, value: formatSecretValue(data.data) }
  }
  if (status === 404) {
    if (isVersion(version) && (deletion_time || destroyed)) return { version, value: null }
    // An empty list of errors means that the secret does not exist. A missing mount has an error text.
    if (data === undefined && errors?.length === 0) return { value: null }
  }
  const isLost = status === 500 && errors?.some((text) => text.includes(VERSION_IS_LOST))
  return isLost ? { value: VERSION_IS_LOST } : undefined
}

/** Returns the text that a client wrote. Other data becomes JSON, so that it matches no write. */
function formatSecretValue(data: Readonly<Record<string, unknown>>): string {
  const isFromClient = typeof data.value === 'string' && Object.keys(data).length === 1
  return isFromClient ? (data.value as string) : JSON.stringify(data)
}

const isVersion = (version: unknown): version is number => Number.isInteger(version)

type Body = {
  readonly errors?: readonly string[] | undefined
  readonly data?: null | {
    readonly version?: unknown
    readonly data?: Readonly<Record<string, unknown>> | null
    readonly metadata?: {
      readonly version?: unknown
      readonly deletion_time?: string
      readonly destroyed?: boolean
    }
  }
}

/** Parses a response body. Anything but JSON is ignored, because it came from a proxy. */
function parse(body: Buffer): Body {
  try {
    const { data, errors } = JSON.parse(body.toString())
    return { data, errors: Array.isArray(errors) ? errors.map(String) : undefined }
  } catch {
    return {}
  }
}
