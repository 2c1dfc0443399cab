/** Unpacks untrusted archives of evidence, within the same budget as a snapshot. */

import { createReadStream, mkdirSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { openPromise as openZip } from 'yauzl'
import { Budget } from '../cluster/snapshot/budget.ts'
import { type Content, pipeThroughProgram, readTar } from '../cluster/snapshot/unpack.ts'
import { getErrorMessage } from '../lib/error-message.ts'
import { WrongInput } from '../lib/wrong-input.ts'

const FREE_BYTES = 64 * 2 ** 20
/** Each name in a member's path costs a block, so that the budget also limits files and folders. */
const MEMBER_BYTES = 4096

/**
 * Unpacks the regular files of a `.tar.gz` or `.zip` file into an empty folder.
 * @throws {WrongInput} for a damaged archive, a link, a sparse file, a path that leaves the folder,
 *   or more than 100 times the size of the archive
 */
export async function extract(file: string, format: 'tar.gz' | 'zip', folder: string) {
  const budget = new Budget(FREE_BYTES)
  const save = async (name: string, content: Content) => {
    if (name.startsWith('/') || name.split('/').includes('..'))
      throw new Error(`the path ${JSON.stringify(name)} leads out of the archive`)
    budget.spend(MEMBER_BYTES * name.split('/').length)
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    await writeFile(join(folder, name), content, { flag: 'wx' })
  }
  try {
    const packed = budget.countPacked(createReadStream(file))
    if (format === 'zip') {
      for await (const _ of packed); // a zip file is not read from start to end
      const zip = await openZip(file)
      for await (const entry of zip.eachEntry()) {
        budget.spend(MEMBER_BYTES)
        if (entry.fileName.endsWith('/')) continue
        await save(entry.fileName, budget.countUnpacked(await zip.openReadStreamPromise(entry)))
      }
      return
    }
    for await (const entry of readTar(
      budget.countUnpacked(pipeThroughProgram('gzip -dc', packed)),
    )) {
      const { name, type } = entry.header
      budget.spend(MEMBER_BYTES)
      if (type === 'file') await save(name, entry as Content)
      else if (type === 'directory') entry.resume()
      else
        throw new Error(
          `${JSON.stringify(name)} is a link or a sparse file; only regular files and folders are allowed`,
        )
    }
  } catch (cause) {
    throw new WrongInput(`${file} cannot be unpacked: ${getErrorMessage(cause)}`, { cause })
  }
}
