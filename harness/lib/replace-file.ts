import {
  appendFileSync,
  lstatSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { scanUserFile } from './read-file.ts'
import { store } from './storage.ts'

/**
 * Writes a file atomically, by renaming a temporary file. A pipe or `/dev/stdout` is written to
 * directly.
 * @throws {StorageFailed} and leaves the old file as it is
 */
export const replaceFile = (path: string, content: string | Buffer): void =>
  store(path, () => replace(path, content))

function replace(path: string, content: string | Buffer): void {
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()
  const [, open] =
    /^\/(?:dev|proc\/self)\/fd\/(\d+)$/.exec(isLink ? readlinkSync(path) : path) ?? []
  const found = statSync(path, { throwIfNoEntry: false })
  if (open !== undefined) writeFileSync(Number(open), content)
  else if (found !== undefined && !found.isFile()) appendFileSync(path, content)
  else {
    const file = found === undefined ? path : realpathSync(path) // a link stays a link
    try {
      writeFileSync(`${file}.part`, content, { mode: found?.mode }) // a private file stays private
      renameSync(`${file}.part`, file)
    } catch (error) {
      if (statSync(`${file}.part`, { throwIfNoEntry: false })?.isFile()) rmSync(`${file}.part`)
      throw error
    }
  }
}

/** Replaces a user's file with the edited result of `readUserText`, and keeps its line ends. */
export const replaceUserText = (path: string, text: string): void =>
  replaceFile(path, /^.*\r\n/.test(scanUserFile(path)) ? text.replaceAll('\n', '\r\n') : text)

/** Writes a value as indented JSON, atomically. */
export const writeJson = (path: string, value: unknown): void =>
  replaceFile(path, `${JSON.stringify(value, null, 2)}\n`)
