import {
  appendFileSync,
  lstatSync,
  readlinkSync,
  realpathSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs'

/**
 * Writes a file atomically, by renaming a temporary file. A pipe or `/dev/stdout` is written to
 * directly.
 */
export function replaceFile(path: string, content: string): void {
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()
  const [, open] =
    /^\/(?:dev|proc\/self)\/fd\/(\d+)$/.exec(isLink ? readlinkSync(path) : path) ?? []
  const found = statSync(path, { throwIfNoEntry: false })
  if (open !== undefined) writeFileSync(Number(open), content)
  else if (found !== undefined && !found.isFile()) appendFileSync(path, content)
  else {
    const file = found === undefined ? path : realpathSync(path) // a link stays a link
    writeFileSync(`${file}.part`, content)
    renameSync(`${file}.part`, file)
  }
}

/** Writes a value as indented JSON, atomically. */
export const writeJson = (path: string, value: unknown): void =>
  replaceFile(path, `${JSON.stringify(value, null, 2)}\n`)
