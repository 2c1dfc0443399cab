import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { constants, gunzipSync } from 'node:zlib'
import type { Secret } from '../lib/secret.ts'
import { filesOf } from './signature.ts'

/**
 * Returns the files of a run that contain a secret: as it is, or in base64 or hex. Packed files
 * are unpacked, and so are the logs in `report.html`. A run calls it at its end, because the
 * secrets are unknown afterwards.
 */
export function findSecrets(folder: string, secrets: readonly Secret[]): readonly string[] {
  const hasSecret = finderOf(secrets.flatMap((secret) => formsOf(secret.reveal())))
  return filesOf(folder).filter((file) =>
    hasSecret(unpackedText(file, readFileSync(join(folder, file)))),
  )
}

/**
 * Searches for many words at once. A long run has hundreds of secrets and 100 MB of files, so one
 * search for each word would take a minute.
 */
function finderOf(words: readonly string[]): (text: string) => boolean {
  // Words by their first three letters: six bits of each make an index.
  const byStart: (string[] | undefined)[] = new Array(1 << 18)
  const append = (start: number, letter: number) => ((start << 6) | (letter & 63)) & 0x3ffff
  for (const word of words) {
    const start = [...Buffer.from(word.slice(0, 3))].reduce(append, 0)
    byStart[start] = [...(byStart[start] ?? []), word]
  }
  return (text) => {
    for (let i = 0, start = 0; i < text.length; i++) {
      start = append(start, text.charCodeAt(i))
      if (byStart[start]?.some((word) => text.startsWith(word, i - 2))) return true
    }
    return false
  }
}

/** Files with text that looks like a secret. */
export const findTokens = (folder: string): readonly string[] =>
  filesOf(folder).filter((file) =>
    LOOKS_SECRET.test(unpackedText(file, readFileSync(join(folder, file)))),
  )

/** Tokens of Vault and OpenBao, private keys, and access keys of AWS. */
const LOOKS_SECRET =
  /\bhv[sbr]\.[\w-]{24}|\b[sbr]\.[A-Za-z0-9]{24}\b|-----BEGIN [A-Z ]*PRIVATE KEY|\bA[KS]IA[A-Z0-9]{16}\b/

/** A private key has several lines. One of them is enough to find it. */
function formsOf(secret: string): readonly string[] {
  const value = secret.split('\n').sort((a, b) => b.length - a.length)[0] ?? ''
  if (value.length < 8) return []
  const bytes = Buffer.from(value)
  // In base64 the letters depend on what precedes the secret.
  const inBase64 = [0, 1, 2].map((before) =>
    Buffer.concat([Buffer.alloc(before), bytes])
      .toString('base64')
      .slice(Math.ceil((before * 8) / 6), Math.floor(((before + bytes.length) * 8) / 6)),
  )
  // Vault gives key shares in base64 and in hex.
  const inHex = [bytes, Buffer.from(value, 'base64')].map((each) => each.toString('hex'))
  return [value, ...inBase64, ...inHex]
}

/** The text of a file; gzip data is decompressed, also inside base64. */
export const unpackedText = (file: string, content: Buffer): string =>
  file.endsWith('.gz')
    ? unpack(content)
    : content
        .toString('latin1')
        .replace(/\bH4sI[\w+/]+=*/g, (packed) => unpack(Buffer.from(packed, 'base64')))

function unpack(packed: Buffer): string {
  try {
    // The end may be missing when the process that wrote it was killed.
    return gunzipSync(packed, { finishFlush: constants.Z_SYNC_FLUSH }).toString('latin1')
  } catch {
    return packed.toString('latin1')
  }
}
