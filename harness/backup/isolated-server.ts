import { VaultApi } from '../cluster/vault/api.ts'
import { describeKmsPlugin, formatPluginStanza } from '../cluster/vault/config.ts'
import { ExplainedError } from '../lib/explained-error.ts'
import type { File } from '../lib/files.ts'
import { markForeign } from '../lib/foreign-text.ts'
import { fetchDirect, HttpClient } from '../lib/http.ts'
import type { Secret } from '../lib/secret.ts'
import { until } from '../lib/until.ts'
import type { Image } from '../sandbox/images/images.ts'
import { isSystemFolder } from '../spec/site-names.ts'
import { type Isolation, type ServerProcess, UPLOAD_PORT } from './isolation/isolation.ts'
import type { SealConnection } from './seal/stanza.ts'
import {
  isFailedSetup,
  type Loading,
  parseAuditCollectors,
  parseLastError,
  parseReadOnlyFolder,
  parseSealRefusal,
  parseSetupFailures,
  trackLoading,
} from './server-log.ts'
import {
  type Limits,
  readListenerLimits,
  toListenerSettings,
  type UploadListener,
} from './upload.ts'

/** The configuration file that registers OpenBao's KMS plugin. */
const PLUGIN = '/etc/vault.d/plugin.hcl'

/** The flags override the variables of a user's image, because the test reads the log. */
const COMMAND = ['server', '-config=/memory/server.json', '-log-level=info', '-log-format=standard']

/** A snapshot chooses the number of its audit devices. */
const MAX_RESTARTS = 3

/** The user's auto-unseal settings and files for the isolated server. They stay on tmpfs. */
export type SealAccess = SealConnection & {
  readonly check: () => Promise<void>
  readonly type: string
  readonly settings: Readonly<Record<string, string>>
  readonly files: readonly File[]
  /** How the settings differ from the user's stanza. */
  readonly replacements: readonly string[]
  readonly secrets: readonly Secret[]
}

export type IsolatedServer = {
  readonly api: VaultApi
  readonly listener: UploadListener
  /** The version that the server reports. */
  readonly version: string
  /** Unset for a Shamir seal. */
  readonly autoUnseal: SealAccess | undefined
  /** Aborted when the test is stopped, or the server fails. The reason quotes its error. */
  readonly signal: AbortSignal
  /** Returns whether the server has loaded all of its data, including the leases. */
  readonly isLoaded: () => boolean
  /** Returns the setup errors in the server's log: `auth method ldap/: plugin not found`. */
  readonly failures: () => Promise<readonly string[]>
  /** Returns the last error in the server's log, or an empty text. */
  readonly lastError: () => Promise<string>
  /** Redirects unreachable audit sockets to a local sink, or Vault would fail every request. */
  readonly receiveAudit: () => Promise<void>
  /** Starts an empty server that can write to the folder. @throws the error, if none can */
  readonly startWith: (error: ReadOnlyFolder) => Promise<IsolatedServer>
  /** Stops the server, and starts another release on the same data, as an upgrade does. */
  readonly upgrade: (image: Image) => Promise<IsolatedServer>
}

/**
 * Starts one server in an isolation. Its disk and its configuration are on tmpfs.
 * @throws before the server starts, if the isolation leaks
 */
export async function startIsolatedServer(
  isolation: Isolation,
  first: Image,
  autoUnseal: SealAccess | undefined,
  stopped: AbortSignal,
  limits = readListenerLimits(),
): Promise<IsolatedServer> {
  const api = new VaultApi('the isolated server', new HttpClient(await isolation.endpoint(8200)))
  const listener = { http: new HttpClient(await isolation.endpoint(UPLOAD_PORT)), limits }
  await isolation.relay(autoUnseal?.routes ?? [])
  const leak = await isolation.findLeak()
  if (leak !== undefined) {
    throw new Error(`the isolation does not hold, so a restore could revoke credentials: ${leak}`)
  }
  const content = configuration(isolation.address, limits, autoUnseal)
  await isolation.write({ path: '/memory/server.json', content })
  for (const file of autoUnseal?.files ?? []) await isolation.write(file)

  let restarts = 0
  const startServer = async (image: Image): Promise<IsolatedServer> => {
    const plugin = autoUnseal?.type === 'awskms' && (await isolation.loadKmsPlugin(image))
    const server = await isolation.start(image, {
      command: [...COMMAND, ...(plugin ? [`-config=${PLUGIN}`] : [])],
      env: { ...autoUnseal?.env, TMPDIR: '/memory' }, // an uploaded snapshot is unpacked there
      files: plugin
        ? [plugin, { path: PLUGIN, content: formatPluginStanza(describeKmsPlugin(plugin.content)) }]
        : [],
    })
    const ended = new AbortController()
    const seen: Seen = { loading: { phase: 'idle' } }
    watch(server, autoUnseal, ended, seen).catch(() => {}) // it was removed
    const signal = AbortSignal.any([stopped, ended.signal])
    const probe = () => api.call<{ version: string }>('GET', 'sys/seal-status')
    const wait = { withinMs: 60_000, signal }
    const { version } = await until('the isolated server starts', probe, wait)
    // Each published port is forwarded separately, and an upload is sent only once.
    const { host, port } = listener.http.endpoint
    const probeUpload = () =>
      fetchDirect(`http://${host}:${port}/v1/sys/seal-status`, { withinMs: 10_000, signal })
    await until('the listener for the upload responds', probeUpload, wait)
    return {
      api,
      listener,
      version,
      autoUnseal,
      signal,
      isLoaded: () => seen.loading.phase === 'loaded',
      failures: async () => parseSetupFailures(await server.logs()),
      lastError: async () => parseLastError(await server.logs()),
      receiveAudit: async () => isolation.discard(parseAuditCollectors(await server.logs())),
      startWith: async (error) => {
        const { folder } = error
        const isPossible = folder !== '/' && !isSystemFolder(folder) && ++restarts <= MAX_RESTARTS
        if (!isPossible || !isolation.addFolder) throw error
        await isolation.addFolder(folder)
        return startServer(image)
      },
      upgrade: async (newer) => {
        await server.stop()
        return startServer(newer)
      },
    }
  }
  return startServer(first)
}

/** The server has exited, has sealed itself, or cannot become leader with its data. */
export class ServerFailed extends ExplainedError {
  override readonly name = 'ServerFailed'
}

/** An audit device of the snapshot cannot create its file. */
export class ReadOnlyFolder extends Error {
  override readonly name = 'ReadOnlyFolder'
  readonly folder: string

  constructor(folder: string) {
    super(`an audit file is in ${folder}, which the isolated server cannot keep in memory`)
    this.folder = folder
  }
}

type Seen = { loading: Loading }

/** Keeps `seen` up to date, and aborts `ended` when the server exits or cannot recover. */
async function watch(
  server: ServerProcess,
  autoUnseal: SealAccess | undefined,
  ended: AbortController,
  seen: Seen,
): Promise<void> {
  // If the seal is unavailable, report that instead of blaming the data or the release.
  const fail = async (because: string, ...explanation: readonly string[]) =>
    ended.abort(
      (await autoUnseal?.check().catch((error) => error)) ??
        new ServerFailed({ because, explanation }),
    )
  const noticeEnd = async () => {
    if ((await server.wait()) === 137) {
      return ended.abort(new Error('the server was killed, probably for lack of memory'))
    }
    await fail('the server has exited', markForeign((await server.logs(3)).trim()))
  }
  noticeEnd().catch(() => {}) // it was removed
  let attempts = 0
  for await (const line of server.followLog()) {
    const refusal = parseSealRefusal(line)
    if (refusal) return ended.abort(new Error(`the seal cannot decrypt the root key: ${refusal}`))
    seen.loading = trackLoading(seen.loading, line)
    const { phase, error = '' } = seen.loading
    // Only a Shamir seal has to be unsealed again after a restore.
    if (phase === 'sealed' || (phase === 'locked' && autoUnseal)) {
      return fail('the server has sealed itself', markForeign(error) || 'it has logged no error')
    }
    if (line.includes('no space left on device')) {
      return ended.abort(new Error("the server's tmpfs is full: the test needs more memory"))
    }
    const folder = parseReadOnlyFolder(line)
    if (folder !== undefined) return ended.abort(new ReadOnlyFolder(folder))
    if (isFailedSetup(line) && ++attempts === 3) {
      const failures = parseSetupFailures(await server.logs())
      return fail('the server cannot become leader', failures.join('; '))
    }
  }
}

/** Returns the server's configuration, with `sys/raw` and generate-root enabled for both Vault and OpenBao. */
const configuration = (
  address: string,
  limits: Limits,
  autoUnseal: SealAccess | undefined,
): string =>
  JSON.stringify({
    disable_mlock: true,
    api_addr: 'http://127.0.0.1:8200',
    cluster_addr: 'http://127.0.0.1:8201',
    storage: { raft: { path: '/memory/data', node_id: 'isolated', performance_multiplier: '1' } },
    listener: [
      { address: `${address}:8200`, disable_unauthed_generate_root_endpoints: false },
      { address: `${address}:${UPLOAD_PORT}`, ...toListenerSettings(limits) },
    ].map((settings) => ({ tcp: { ...settings, tls_disable: true } })),
    raw_storage_endpoint: true,
    disable_printable_check: true, // the user's servers may have stored any name
    enable_unauthenticated_access: ['generate-root'],
    ...(autoUnseal && { seal: { [autoUnseal.type]: autoUnseal.settings } }),
  })
