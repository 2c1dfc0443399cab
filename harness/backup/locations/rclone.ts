import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import type { BackupSource } from '../../cluster/snapshot/unpack.ts'
import { markForeign } from '../../lib/foreign-text.ts'
import { ensureHostProgram } from '../../lib/packages/host-programs.ts'
import { maskSecrets, Secret } from '../../lib/secret.ts'
import { Archived, StoreFailed } from './store-failed.ts'

/** How rclone reaches a bucket or container. */
type Remote = {
  /** The location without its path, as the user wrote it. */
  readonly url: string
  /** The same location in rclone's syntax: `:gcs:BUCKET`. */
  readonly root: string
  /** Credentials are in the environment, because other users can read arguments. */
  readonly env: Readonly<Record<string, string | undefined>>
  readonly secrets: readonly Secret[]
  readonly advice: string
}

/** Lists the folder or single file at `gs://BUCKET/PATH`. @throws {StoreFailed} */
export function listGcsFiles(place: string, endpoint?: string): Promise<readonly BackupSource[]> {
  const [, bucket = '', path = ''] = /^gs:\/\/([^/]*)\/?(.*)/.exec(place) ?? []
  const remote = {
    url: `gs://${bucket}`,
    root: `:gcs:${bucket}`,
    env: {
      RCLONE_GCS_ENV_AUTH: 'true',
      RCLONE_GCS_ENDPOINT: endpoint && new URL('/storage/v1/', endpoint).href,
    },
    secrets: [],
    advice:
      'Check the bucket name. To authenticate, run "gcloud auth application-default login" or set GOOGLE_APPLICATION_CREDENTIALS',
  }
  return list(remote, path)
}

/**
 * Lists the folder or single file at `https://ACCOUNT.blob.core.windows.net/CONTAINER/PATH`.
 * Credentials come from the same variables as for the Azure CLI.
 * @throws {StoreFailed}
 */
export function listAzureFiles(place: string, endpoint?: string): Promise<readonly BackupSource[]> {
  const [, origin = '', account, container = '', path = ''] =
    /^(https:\/\/(\w+)[^/]*)\/?([^/]*)\/?(.*)/.exec(place) ?? []
  const service = endpoint?.replace(/\/$/, '') ?? origin
  const key = process.env.AZURE_STORAGE_KEY || undefined
  const token = process.env.AZURE_STORAGE_SAS_TOKEN?.replace(/^\?/, '')
  const remote = {
    url: `${origin}/${container}`,
    root: `:azureblob:${container}`,
    env: token
      ? { RCLONE_AZUREBLOB_SAS_URL: `${service}/${container}?${token}` }
      : {
          RCLONE_AZUREBLOB_ACCOUNT: account,
          RCLONE_AZUREBLOB_ENDPOINT: service,
          RCLONE_AZUREBLOB_KEY: key,
          RCLONE_AZUREBLOB_ENV_AUTH: String(key === undefined),
        },
    secrets: [key, token].flatMap((value) => (value ? [new Secret(value)] : [])),
    advice:
      'Check the account and container names. To authenticate, run "az login" or set AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_KEY',
  }
  return list(remote, path)
}

/** An entry of `rclone lsjson`. */
type Listed = {
  readonly Path: string
  readonly Size: number
  readonly ModTime: string
  readonly IsDir: boolean
  /** Azure's access tier. */
  readonly Tier?: string
  readonly Hashes?: { readonly md5?: string }
}

/** Asks for the upload time instead of the uploader's `mtime`. For GCS, rclone ignores that flag. */
const LIST = ['lsjson', '--use-server-modtime', '--no-mimetype', '--hash-type=md5']

async function list(remote: Remote, path: string): Promise<readonly BackupSource[]> {
  const read = async (...args: readonly string[]) =>
    JSON.parse(await text(rclone(remote, path, [...LIST, ...args])))
  const isFolder = path === '' || path.endsWith('/')
  const one: Listed | undefined = isFolder ? undefined : await read('--stat')
  if (one && !one.IsDir) return [toSource(remote, path, one)]
  const files: readonly Listed[] = await read('--recursive', '--files-only', '--fast-list')
  return files.map((file) => toSource(remote, `${path}${isFolder ? '' : '/'}${file.Path}`, file))
}

const toSource = (
  remote: Remote,
  path: string,
  { Size, ModTime, Hashes, Tier }: Listed,
): BackupSource => ({
  name: `${remote.url}/${path}`,
  at: Date.parse(ModTime),
  bytes: Size,
  digest: Hashes?.md5 || undefined,
  ...(Tier === 'Archive' && { archivedIn: Tier }),
  async open({ firstBytes = Infinity } = {}) {
    const bytes = Math.min(firstBytes, Size)
    const range = bytes < Size ? [`--head=${bytes}`] : []
    return Readable.from(download(remote, path, range, bytes), { objectMode: false })
  },
})

/** Downloads a file and checks its size, because `rclone cat` succeeds for a deleted file. */
async function* download(remote: Remote, path: string, range: readonly string[], bytes: number) {
  let received = 0
  for await (const chunk of rclone(remote, path, ['cat', ...range])) {
    received += chunk.length
    yield chunk
  }
  if (received < bytes) {
    const why = `got ${received} of ${bytes} bytes. If it has just been replaced, run this again`
    throw new StoreFailed(`${remote.url}/${path} cannot be read: ${why}`)
  }
}

/** Flags that make rclone fail fast. By default, it retries for minutes if a store is down. */
const LIMITS = ['--retries=1', '--low-level-retries=2', '--contimeout=15s', '--timeout=1m']

/** Yields the output of rclone. @throws {StoreFailed} after the output, if rclone fails */
async function* rclone(
  { url, root, env, secrets, advice }: Remote,
  path: string,
  args: readonly string[],
): AsyncGenerator<Buffer> {
  const options = ['--config=', ...LIMITS]
  const child = spawn(await ensureHostProgram('rclone'), [...args, ...options, `${root}/${path}`], {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  await once(child, 'spawn')
  const printed = text(child.stderr)
  const ended = once(child, 'close')
  try {
    yield* child.stdout
    const [exitCode] = await ended
    if (exitCode === 0) return
    const { code, line } = parseLastError(await printed)
    if (code === 'BlobArchived') throw new Archived(`${url}/${path}`, code)
    const why = code ?? markForeign(maskSecrets(line, secrets))
    throw new StoreFailed(`${url}/${path} cannot be read: ${why}. ${advice}`)
  } finally {
    child.kill()
  }
}

/**
 * Returns the last error in rclone's log, and the service's code in it. The query of a URL is dropped:
 * it may be a SAS token.
 */
function parseLastError(log: string) {
  const last = log.split(/^\d{4}\/\d\d\/\d\d [\d:]+ (?:[A-Z]+ ?: )?/m).at(-1) ?? ''
  const [, ofAzure] = /^ERROR CODE: (\w+)/m.exec(last) ?? [] // Azure's errors have many lines
  const [, ofGoogle] = /googleapi: (Error \d{3})/.exec(last) ?? []
  const [first = ''] = last.trim().split('\n')
  const line = first
    .replace(/\?[^\s"]+/g, '')
    .replace(/^Failed to .*?: (last error was: )?(error in ListJSON: )?/, '')
  return { code: ofAzure ?? ofGoogle, line }
}
