/** Finds the errors in a server's log that may explain an outage. */

import { findTimestamp, formatJsonLogLine } from '../../cluster/vault/log-line.ts'
import { maskSecrets } from '../../lib/secret.ts'
import type { Span } from '../../verdict/record/record.ts'

export type ServerError = Span & { readonly text: string }

/**
 * Raft reports each peer that it cannot reach, and a standby each request that it cannot forward.
 * Every outage causes these errors, so they explain none.
 */
const SYMPTOM =
  /^(storage\.raft|raft)\b|forward|heartbeat|leadership lost|context canceled|not the leader|Vault is sealed/

/** An error that recurs within this time counts once. A node tries to take over every few seconds. */
const REPEATS_WITHIN_MS = 15_000
const MAX_ERRORS = 30
const MAX_CHARS = 240

/**
 * Lists the errors of a log, each with the time in which it recurred.
 * @param startUtc when the run's clock was 0, in milliseconds since 1970
 * @returns at most 30 errors, with times on the run's clock
 */
export function findServerErrors(log: string, startUtc: number): readonly ServerError[] {
  const errors: { from: number; to: number; text: string }[] = []
  for (const line of log.split('\n')) {
    if (!/\[ERROR\]|"@level":"error"/.test(line)) continue
    const message = /\[ERROR\] +(.*)/.exec(formatJsonLogLine(line))?.[1] ?? ''
    const at = Date.parse(findTimestamp(line) ?? '') - startUtc
    if (message === '' || SYMPTOM.test(message) || !(at >= 0)) continue
    const text = shorten(maskSecrets(message).replaceAll(/\\*"/g, '').trim())
    const earlier = errors.findLast((each) => each.text === text)
    if (earlier !== undefined && at - earlier.to <= REPEATS_WITHIN_MS) earlier.to = at
    else if (errors.length < MAX_ERRORS) errors.push({ from: at, to: at, text })
  }
  return errors
}

/** Keeps both ends, because a wrapped error of Go begins with the action and ends with the cause. */
const shorten = (text: string): string =>
  text.length <= MAX_CHARS
    ? text
    : `${text.slice(0, MAX_CHARS / 2)} … ${text.slice(-MAX_CHARS / 2)}`
