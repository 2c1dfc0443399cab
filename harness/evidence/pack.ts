/**
 * Packs a folder reproducibly. Programs disagree about unusual tar headers, so a forger could show
 * one page to `verify`, and another to the auditor's tar. A folder therefore has only one valid archive.
 */

import { createHash } from 'node:crypto'
import { createReadStream, createWriteStream, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import tar from 'tar-stream'
import { type Content, pipeThroughProgram } from '../cluster/snapshot/unpack.ts'
import { failToStore } from '../lib/storage.ts'
import { type Files, locateFiles } from '../verdict/record/signature.ts'

/** GNU tar warns about a time of zero. */
const MTIME = new Date('2000-01-01')

/**
 * Writes a folder to a `.tar.gz` file.
 * @param elsewhere further files, which are packed as if they were in the folder
 * @throws {StorageFailed} if the file cannot be written
 */
export async function pack(folder: string, file: string, elsewhere?: Files): Promise<void> {
  await pipeline(streamTar(folder, elsewhere), createGzip(), createWriteStream(file)).catch(
    (cause) => failToStore(file, cause),
  )
}

/** Whether a file is what {@link pack} writes for a folder, apart from its compression. */
export async function isPackedFrom(folder: string, file: string): Promise<boolean> {
  const found = await hashContent(pipeThroughProgram('gzip -dc', createReadStream(file)))
  return found === (await hashContent(streamTar(folder)))
}

async function* streamTar(folder: string, elsewhere?: Files): Content {
  const archive = tar.pack()
  const addFiles = async () => {
    for (const [name, path] of locateFiles(folder, elsewhere)) {
      const header = { name: join(basename(folder), name), size: statSync(path).size, mtime: MTIME }
      await pipeline(createReadStream(path), archive.entry(header))
    }
    archive.finalize()
  }
  addFiles().catch((error) => archive.destroy(error))
  yield* archive as Content
}

async function hashContent(content: Content): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of content) hash.update(chunk)
  return hash.digest('hex')
}
