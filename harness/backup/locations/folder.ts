import { createReadStream, globSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { WrongInput } from '../../lib/wrong-input.ts'
import { peek, type Source, savedAtOf } from '../../snapshot/unpack.ts'

/**
 * The files below a folder, one file, a named pipe, or the standard input for `-`.
 * @throws {WrongInput} when there is no such file or folder
 */
export async function filesOnDisk(place: string): Promise<readonly Source[]> {
  const pipe = { name: place, at: 0, bytes: undefined }
  if (place === '-') return [{ ...pipe, open: async () => process.stdin }]
  const stat = statSync(place, { throwIfNoEntry: false })
  if (stat === undefined) throw new WrongInput(`there is no file or folder ${place}`)
  if (stat.isFile()) return [fileAt(place)]
  if (!stat.isDirectory()) return [{ ...pipe, open: async () => createReadStream(place) }]
  const files = globSync('**', { cwd: place, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => fileAt(join(parentPath, name)))
  return Array.fromAsync(files, async (file) => {
    const [head] = await peek(await file.open({ firstBytes: 4096 })).catch(() => [Buffer.alloc(0)])
    return { ...file, savedAt: savedAtOf(head) }
  })
}

function fileAt(path: string): Source {
  const { mtimeMs, size } = statSync(path)
  return {
    name: path,
    path,
    at: mtimeMs,
    bytes: size,
    open: async ({ firstBytes = Infinity } = {}) => createReadStream(path, { end: firstBytes - 1 }),
  }
}
