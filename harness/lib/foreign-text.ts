/**
 * Foreign text is text from a server, a program or a user's file, so it may contain secrets. Our
 * messages quote it between Unicode's invisible isolate characters. The quotation can then still be
 * found after the message has been nested in another or truncated.
 */
const [START, END] = ['\u2068', '\u2069']

/** The placeholder for text that must not be stored in a record. */
export const NOT_RECORDED = '[not recorded]'

/** Fixed phrases of Vault and the operating system. They explain an error, and hold no data. */
const STOCK_PHRASES = [
  'permission denied',
  'invalid token',
  'Vault is sealed',
  'Vault is not initialized',
  'internal error',
  'rate limit quota exceeded',
  'active cluster node not found',
  'leadership lost',
  'node is not the leader',
  'no handler for route',
  'check-and-set parameter',
  'namespace not found',
  'required index state not present',
  'unsupported operation',
  'unsupported path',
  'could not find version data',
  'could not verify hash file',
  'message authentication failed',
  'error restoring leases',
  'failed to decode lease entry',
  'failed to read lease entry',
  'failed to parse policy',
  'not found in the catalog',
  'context canceled',
  'context deadline exceeded',
  'connection refused',
  'connection timed out',
  'no space left on device',
]

/** Returns the stock phrases in a foreign text. Any other part of it may be a secret. */
export function findKnownErrors(text: string): readonly string[] {
  const lower = text.toLowerCase()
  return STOCK_PHRASES.filter((phrase) => lower.includes(phrase.toLowerCase()))
}

/** Marks foreign text for use in a message. A terminal shows it; a record of real data omits it. */
export const markForeign = (text: string): string =>
  text === '' || STOCK_PHRASES.includes(text) ? text : `${START}${removeMarks(text)}${END}`

/** Removes the invisible marks from a message, and keeps the foreign text between them. */
export const removeMarks = (message: string): string =>
  message.replaceAll(START, '').replaceAll(END, '')

/** Replaces each foreign text in a message with the stock phrases that it contains. */
export const omitForeign = (message: string): string =>
  message.replace(QUOTATION, (text) => findKnownErrors(text).join(', ') || NOT_RECORDED)

/** Matches a marked quotation, even if truncation has removed its start or end mark. */
const QUOTATION = new RegExp(`${START}[^${END}]*${END}?|^[^${START}]*${END}`, 'g')
