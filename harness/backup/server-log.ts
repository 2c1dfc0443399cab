import { EventEmitter, on } from 'node:events'
import { dirname, normalize } from 'node:path/posix'
import type { Readable } from 'node:stream'
import { markForeign } from '../lib/foreign-text.ts'

/** How far a server has loaded its data, according to its log. */
export type Loading = {
  /**
   * A server is `idle` while it replaces its data, `locked` if these need other unseal keys, and
   * `sealed` after it has given up on them.
   */
  readonly phase: 'idle' | 'locked' | 'loading' | 'loaded' | 'sealed'
  /** The last error since the server began to load that can make it seal itself. */
  readonly error?: string
}

/**
 * Applies one line of the log. A new leader loads mounts, policies and identities before it serves,
 * but its leases in the background, and only the log shows when that has ended. Vault and OpenBao
 * write the same lines (`Restore` in vault/expiration.go).
 */
export function trackLoading(state: Loading, line: string): Loading {
  const [, level, message = ''] = /^\S+ \[(\w+)\] +(.*)/.exec(line) ?? []
  if (state.phase === 'sealed') return state
  const isUnsealed = state.phase === 'locked' && message === 'core: vault is unsealed'
  // OpenBao also starts as a standby, at any time before or after the error of the new leader.
  const isStart = message === 'core: post-unseal setup starting' && state.phase !== 'loading'
  if (isUnsealed || isStart) return { phase: 'loading' }
  if (message === 'core: shutting down prior to restoring snapshot') return { phase: 'idle' }
  const isIdle = state.phase === 'idle' || state.phase === 'locked'
  if (message === 'core: marked as sealed') return { ...state, phase: isIdle ? 'locked' : 'sealed' }
  if (message === 'expiration: lease restore complete' && !isIdle) {
    return { ...state, phase: 'loaded' }
  }
  const isCause = level === 'ERROR' && /^(core:|expiration: error restoring) .*error=/.test(message)
  return isCause ? { ...state, error: message.replaceAll('\\"', '"') } : state
}

const FAILED_SETUP = /(?:post-unseal|cluster|leader advertisement) setup failed: error="?(.+?)"?$/

/** Whether a line says that the server could not become the leader. It tries again for ever. */
export const isFailedSetup = (line: string): boolean => FAILED_SETUP.test(line)

/** Returns the seal's error, if a line says that the server stays sealed because of it. */
export function parseSealRefusal(line: string): string | undefined {
  const refusal =
    /(?:failed to get stored keys|fetching stored unseal keys failed): (?:error=")?(.+?)"?$/.exec(
      line,
    )
  return refusal?.[1] && markForeign(refusal[1])
}

const PARTS: Readonly<Record<string, string>> = {
  audit: 'audit device',
  credential: 'auth method',
  mount: 'secrets engine',
}

/** Lists the mounts and audit devices that failed to load, or else the post-unseal errors. */
export function parseSetupFailures(log: string): readonly string[] {
  const entries = log.matchAll(/failed to create (\w+) entry: .*?path=(\S+) .*?error="(.+)"/g)
  const parts = [...entries].map(([, kind = '', path, error]) => {
    const last = error?.split(': ').slice(-2).join(': ').replaceAll('\\"', '"')
    return `${PARTS[kind] ?? kind} ${path}: ${markForeign(last ?? '')}`
  })
  const setups = log.matchAll(new RegExp(FAILED_SETUP, 'gm'))
  const all = parts.length > 0 ? parts : [...setups].map(([, error = '']) => markForeign(error))
  return [...new Set(all)]
}

/** Returns the last error in the log on one line. One with several causes goes on without a time. */
export function parseLastError(log: string): string {
  const errors = log.match(/^\S+ \[ERROR\] .*(\n\s.*)*/gm) ?? []
  // OpenBao follows the error of an audit device with a summary that lacks the cause.
  const last = errors.findLast((error) => !error.includes('no audit backend succeeded')) ?? ''
  return last.replace(/^\S+ \S+ +/, '').replaceAll(/\s*\n[\s|]*(\\t)?/g, ' ')
}

/** Lists the addresses to which the server could not send its audit log. */
export function parseAuditCollectors(log: string): readonly string[] {
  // An error with several causes goes on in lines without a time.
  const errors = log.match(/^\S+ \[ERROR\] .*\baudit\b.*(\n\s.*)*/gm)?.join('\n') ?? ''
  const ofVault = log.matchAll(/error connecting to \\?"tcp\\?" address \\?"([\w.-]+:\d+)/g)
  // OpenBao names the port only after the name of the host has resolved.
  const ofOpenBao = errors.matchAll(/\* dial tcp(?: ([\d.]+:\d+): |: lookup ([\w.-]+))/g)
  const all = [...ofVault, ...ofOpenBao].map(([, address, name]) => address ?? `${name}:9514`)
  return [...new Set(all)]
}

/** Returns the folder of the file that an audit device cannot create on a read-only file system. */
export function parseReadOnlyFolder(line: string): string | undefined {
  const failure = /^\S+ \[ERROR\] +core: (failed to create audit entry|sanity check failed)/
  if (!failure.test(line) || !line.includes('read-only file system')) return undefined
  const [, file = '/'] = /unable to open \\?"(\/[\w./@-]+)\\?"/.exec(line) ?? []
  return dirname(normalize(file))
}

/** An audit device can write to the log, so a snapshot chooses its size. */
const MAX_LINES = 2000
const MAX_LINE_LENGTH = 8000

/** Reads a server's output, and keeps the beginnings of its last lines. */
export function keepLog(output: Readable) {
  const kept: string[] = []
  const news = new EventEmitter()
  let rest = ''
  output.setEncoding('utf8').on('data', (text: string) => {
    const lines = `${rest}${text}`.split('\n').map((line) => line.slice(0, MAX_LINE_LENGTH))
    rest = lines.pop() ?? ''
    for (const line of lines) {
      // The copy lets V8 free the chunk of which the line is a slice.
      kept.push(Buffer.from(line).toString())
      news.emit('line', line)
    }
    kept.splice(0, kept.length - MAX_LINES)
  })
  output.on('close', () => news.emit('close'))
  return {
    logs: async (tail = MAX_LINES) => kept.slice(-tail).join('\n'),
    async *followLog(): AsyncGenerator<string> {
      const later = output.closed ? [] : on(news, 'line', { close: ['close'] })
      yield* [...kept]
      for await (const [line] of later) yield line
    },
  }
}
