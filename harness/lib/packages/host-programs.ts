import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { getErrorMessage } from '../error-message.ts'
import { say } from '../say.ts'
import { STATE } from '../state-folder.ts'
import { downloadProgram } from './conda.ts'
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
    await download(name, version, path)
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

async function download(name: string, version: string, path: string): Promise<void> {
  const platform = `${process.platform}-${process.arch.replace('x64', '64')}`
  const known = (await readFile(join(composeFolder, 'host-programs.txt'), 'utf8')).split('\n')
  const line = known.find((each) => each.match(`/${platform}/.*${name}-${version}-`))
  if (line === undefined) throw new Error(`no package is pinned for ${platform}`)
  say(`${name} is missing: downloading ${version} from conda-forge`)
  await downloadProgram(line, name, path)
}

if (process.argv[1] === import.meta.filename) void ensureHostProgram(process.argv[2] as HostProgram)
