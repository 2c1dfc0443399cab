import { spawnSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'
import { pipeline } from 'node:stream'
import { createZstdDecompress } from 'node:zlib'
import tar from 'tar-stream'
import { fromBufferPromise as openZip } from 'yauzl'
import { fetchOutside } from '../http.ts'
import { say } from '../say.ts'
import { STATE } from '../state-folder.ts'
import { minutes } from '../time.ts'
import { getErrorMessage } from '../until.ts'
import { applyCondaMirror } from './packages.ts'
import { composeFolder, getPinned } from './recipe.ts'

/** The folder for downloaded programs that run on this host, outside of containers. */
export const TOOLS = join(STATE, 'tools')

type HostProgram = 'actionlint' | 'age' | 'docker-compose' | 'helm' | 'rclone'

/**
 * Returns the path of a program. If the program is not in `PATH`, its pinned version is downloaded
 * once from conda-forge into the state folder.
 * @throws if the program is missing and cannot be downloaded
 */
export async function ensureHostProgram(name: HostProgram): Promise<string> {
  const { version, path } = locate(name)
  if (existsSync(path)) return path
  try {
    await extract(await download(name, version), `bin/${name}`, path)
    return path
  } catch (cause) {
    const why = getErrorMessage(cause)
    throw new Error(`${name} is missing, and cannot be downloaded (${why}): install it`, { cause })
  }
}

/** Runs {@link ensureHostProgram} in a child process, for callers that are synchronous. */
export function ensureHostProgramSync(name: HostProgram): string {
  const { path } = locate(name)
  if (existsSync(path)) return path
  const { status, stderr } = spawnSync(process.execPath, [import.meta.filename, name])
  if (status !== 0) throw new Error(/^Error: (.*)/m.exec(String(stderr))?.[1])
  return path
}

function locate(name: HostProgram) {
  const version = getPinned(`${name.toUpperCase().replace('-', '_')}_VERSION`)
  const own = (process.env.PATH ?? '').split(delimiter).map((folder) => join(folder, name))
  return { version, path: own.find(existsSync) ?? join(TOOLS, `${name}-${version}`, name) }
}

async function download(name: string, version: string): Promise<Buffer> {
  const platform = `${process.platform}-${process.arch.replace('x64', '64')}`
  const known = (await readFile(join(composeFolder, 'host-programs.txt'), 'utf8')).split('\n')
  const line = known.find((each) => each.match(`/${platform}/.*${name}-${version}-`))
  if (line === undefined) throw new Error(`no package is pinned for ${platform}`)
  const [url = '', sha256] = (await applyCondaMirror(line)).split(' ')
  say(`${name} is missing: downloading ${version} from conda-forge`)
  const response = await fetchOutside(url, { signal: AbortSignal.timeout(minutes(15)) })
  if (!response.ok) throw new Error(`conda-forge returned ${response.status}`)
  const content = Buffer.from(await response.arrayBuffer())
  if (hash('sha256', content) !== sha256) throw new Error('the package has the wrong SHA-256')
  return content
}

/** Extracts one file of a conda package, which is a zip archive around `pkg-NAME.tar.zst`. */
async function extract(content: Buffer, member: string, path: string): Promise<void> {
  const zip = await openZip(content)
  for await (const entry of zip.eachEntry()) {
    if (!entry.fileName.startsWith('pkg-')) continue
    const files = tar.extract()
    const packed = await zip.openReadStreamPromise(entry)
    pipeline(packed, createZstdDecompress(), files, () => {}) // the loop below throws any error
    for await (const file of files) {
      if (file.header.name === member) {
        // The rename is atomic, so no other process can start a partly written program.
        const partial = `${path}.${process.pid}`
        await mkdir(dirname(path), { recursive: true })
        await writeFile(partial, file as AsyncIterable<Buffer>, { mode: 0o755 })
        return rename(partial, path)
      }
      file.resume()
    }
  }
  throw new Error(`the package has no ${member}`)
}

if (process.argv[1] === import.meta.filename) void ensureHostProgram(process.argv[2] as HostProgram)
