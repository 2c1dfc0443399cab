/** The only code that turns a user's file into text. `tidy.test.ts` forbids other readers. */

import { isUtf8 } from 'node:buffer'
import { closeSync, existsSync, openSync, readSync, statSync } from 'node:fs'
import { getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import { formatBytes } from './bytes.ts'
import { getErrorMessage, isBug } from './error-message.ts'
import { INPUT_LIMITS } from './input-limits.ts'
import { WrongInput } from './wrong-input.ts'

type Reading = {
  /**
   * Another program reads this file in production, such as Vault or Bash. So it must be UTF-8, and
   * it keeps its byte order mark and its line ends.
   */
  readonly asWritten?: boolean | undefined
}

export const AS_WRITTEN: Reading = { asWritten: true }

/**
 * Reads a text file of the user, and parses it with `read`.
 * @throws {WrongInput} with the path, if {@link readUserText} or `read` throws
 */
export function readFile<T>(
  path: string,
  read: (text: string, path: string) => T,
  reading?: Reading,
): T {
  const text = readUserText(path, reading)
  try {
    return read(text, path)
  } catch (error) {
    if (isBug(error)) throw error
    const cause = text.trim() === '' ? 'the file is empty' : getErrorMessage(error)
    throw new WrongInput(`${path}: ${cause}`)
  }
}

/**
 * Reads a text file of the user. See {@link decodeUserText}.
 * @throws {WrongInput} with the path, if the file is missing, unreadable, too large or not text
 */
export const readUserText = (path: string, reading?: Reading): string =>
  decodeUserText(readBytes(path), path, reading)

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark. The text has no such mark, and its lines end with LF.
 * @param name what messages call the input. They never quote it, because it may hold keys.
 * @throws {WrongInput} with the line of an invalid byte, or for an input above the limit
 */
export function decodeUserText(bytes: Buffer, name: string, { asWritten }: Reading = {}): string {
  if (bytes.length > INPUT_LIMITS.textBytes) {
    throw new WrongInput(
      `${name} is larger than ${formatBytes(INPUT_LIMITS.textBytes)}, the limit of a text file. Check that it is the right file`,
    )
  }
  const decoded = decode(bytes, { asWritten })
  // Files that were joined with `cat` have a byte order mark at the start of each part.
  const text = asWritten ? decoded : decoded.replaceAll(/\r\n?/g, '\n').replaceAll('\n\uFEFF', '\n')
  const refuse = (character: string, cause: string) => {
    const line = text.slice(0, text.indexOf(character)).split('\n').length
    return new WrongInput(`${name}:${line}: ${cause}. Save it as UTF-8`)
  }
  if (text.includes('\0')) {
    const encoding = asWritten ? 'UTF-16' : 'UTF-16 without a byte order mark'
    throw refuse('\0', `the file has a NUL byte, so it is binary, or its encoding is ${encoding}`)
  }
  if (!text.includes('\uFFFD') || isUtf8(bytes)) return text
  throw refuse(
    '\uFFFD',
    getBOMEncoding(bytes)?.startsWith('utf-16')
      ? 'the encoding of the file is UTF-16, but this line is damaged'
      : 'a byte of this line is not valid UTF-8, so the file has another encoding, such as Windows-1252 ("ANSI")',
  )
}

/**
 * Returns the text of a file that is only searched, and may be binary. Invalid bytes become U+FFFD,
 * and the text ends at the limit of a text file.
 * @throws {WrongInput} if the file is missing or unreadable
 */
export const scanUserFile = (path: string, reading?: Reading): string =>
  decode(readBytes(path), reading)

const decode = (bytes: Buffer, { asWritten }: Reading = {}): string =>
  asWritten ? bytes.toString() : legacyHookDecode(bytes)

function readBytes(path: string): Buffer {
  if (!existsSync(path)) throw new WrongInput(`there is no ${path}`)
  if (statSync(path).isDirectory()) throw new WrongInput(`${path} is a folder; name a file`)
  try {
    using stack = new DisposableStack()
    return readPastLimit(stack.adopt(openSync(path, 'r'), closeSync))
  } catch (cause) {
    throw new WrongInput(`${path} cannot be read: ${getErrorMessage(cause)}`, { cause })
  }
}

/** Reads a descriptor to its end, or to just past the limit of a text file. A pipe may never end. */
export function readPastLimit(fd: number): Buffer {
  const chunk = Buffer.allocUnsafe(2 ** 16)
  const chunks: Buffer[] = []
  for (let total = 0; total <= INPUT_LIMITS.textBytes; ) {
    const bytes = readSync(fd, chunk)
    if (bytes === 0) break
    chunks.push(Buffer.from(chunk.subarray(0, bytes)))
    total += bytes
  }
  return Buffer.concat(chunks)
}
