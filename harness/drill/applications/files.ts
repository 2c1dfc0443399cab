import { randomUUID } from 'node:crypto'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, join, posix } from 'node:path'
import { buffer } from 'node:stream/consumers'
import tar from 'tar-stream'
import type { Cluster } from '../../cluster/cluster.ts'
import type { File } from '../../lib/files.ts'
import { minutes } from '../../lib/time.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { checkFolderSize } from '../../runbook/copy.ts'
import { CLOCK_PATH } from './clock.ts'

/** Matches Git data and run folders, which are never copied with an application's files. */
const NEVER_COPIED = /^(\.git|\.drill|\d{8}T\d{6}Z-.*)$/

/** Lists the files below a folder recursively, as relative paths. Symbolic links are skipped. */
function listFiles(folder: string, leftOut?: RegExp): readonly string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => !NEVER_COPIED.test(name) && !leftOut?.test(name))
    .flatMap((entry) => {
      if (!entry.isDirectory()) return entry.isFile() ? entry.name : []
      return listFiles(join(folder, entry.name), leftOut).map((path) => `${entry.name}/${path}`)
    })
}

/** Reads a file and its mode. The returned path is relative to `folder`. */
export const readFile = (folder: string, path: string): File => ({
  path,
  content: readFileSync(join(folder, path)),
  mode: statSync(join(folder, path)).mode & 0o777,
})

/** Reads a folder that a service mounts. @throws {WrongInput} if it is past a limit */
export function readFolder(folder: string): readonly File[] {
  const files = listFiles(folder).map((path) => ({
    path,
    bytes: statSync(join(folder, path)).size,
  }))
  checkFolderSize(folder, files, 'mount a smaller folder')
  return files.map(({ path }) => readFile(folder, path))
}

/** Formats variables as a file with one `NAME=value` per line. */
export const toEnvFile = (variables: Readonly<Record<string, string>>): File => ({
  path: 'variables.env',
  content: Object.entries(variables)
    .map((pair) => `${pair.join('=')}\n`)
    .join(''),
})

const MAX_FILES = 1000
const LARGEST_FILE_BYTES = 2 ** 20

/**
 * Lists the files that are copied along with a script: all small files in and below its folder.
 * @throws {WrongInput} if the folder has too many files, as the root of a large project does
 */
export function listFilesBeside(script: string): readonly string[] {
  const folder = dirname(script)
  const paths = listFiles(folder, /^(node_modules|\.venv|\.terraform)$/)
  if (paths.length > MAX_FILES) {
    throw new WrongInput(
      `the folder of ${script} has ${paths.length} files, which is too many to copy into the sandbox. Move the script to a folder with at most ${MAX_FILES} files`,
    )
  }
  return paths.filter((path) => statSync(join(folder, path)).size <= LARGEST_FILE_BYTES)
}

const LOG_IN = `export VAULT_ADDR=$VAULT_PUBLIC_ADDR
[ ! -e "$VAULT_CA_FILE" ] || export VAULT_CACERT=$VAULT_CA_FILE CURL_CA_BUNDLE=$VAULT_CA_FILE`

/**
 * Runs a script with `bash -e` and the root token on the operator's host, from where it cannot
 * reach a real cluster. Its working directory is removed afterwards.
 * @param earlier the files that an earlier script wrote
 * @returns in `files`, both `earlier` and what this script wrote, with relative paths
 */
export async function runScript(cluster: Cluster, script: string, earlier: readonly File[]) {
  const host = await cluster.operator()
  const folder = `/tmp/application-${randomUUID()}`
  const beside = listFilesBeside(script).map((path) => readFile(dirname(script), path))
  await host.put(
    [...beside, ...earlier].map((file) => ({ ...file, path: `${folder}/${file.path}` })),
  )
  const { exitCode, output } = await host.exec(
    ['bash', '-c', `${LOG_IN}\ncd ${folder} && bash -e -- "$1" 2>&1`, 'bash', basename(script)],
    {
      withinMs: minutes(5),
      env: { VAULT_TOKEN: cluster.data.rootToken.reveal(), DRILL_CLOCK: CLOCK_PATH },
    },
  )
  const pack = `tar -c -C ${folder} . 2> /dev/null; rm -r ${folder}`
  const packed = await host.exec(['sh', '-c', pack], { withinMs: minutes(1), encoding: 'latin1' })
  const files = (await unpack(Buffer.from(packed.output, 'latin1'))).filter(
    ({ path, content }) =>
      !beside.some((each) => each.path === path && content.equals(Buffer.from(each.content))),
  )
  return { exitCode, output, files }
}

async function unpack(archive: Buffer) {
  const extract = tar.extract()
  extract.end(archive)
  const files: (File & { readonly content: Buffer })[] = []
  for await (const entry of extract) {
    const { name, type, mode = 0o644 } = entry.header
    const [path, content] = [posix.normalize(name), await buffer(entry)]
    // Reject path traversal, because these files may be written on this host.
    if (type === 'file' && !/^(\/|\.\.\/)/.test(path)) files.push({ path, content, mode })
  }
  return files
}
