import { VaultApi } from '../cluster/vault/api.ts'
import { describeKmsPlugin, formatPluginStanza } from '../cluster/vault/config.ts'
import { type File, HOME } from '../lib/files.ts'
import { markForeign } from '../lib/foreign-text.ts'
import { HttpClient } from '../lib/http.ts'
import { shellQuote } from '../lib/quoted.ts'
import type { Secret } from '../lib/secret.ts'
import { until } from '../lib/until.ts'
import { type Container, createContainer } from '../sandbox/engine/containers.ts'
import type { Engine } from '../sandbox/engine/engine.ts'
import { inspectOwnContainer, joinNetwork } from '../sandbox/engine/own-container.ts'
import { buildRunLabels } from '../sandbox/engine/sweep.ts'
import { type Image, restrictPrivileges } from '../sandbox/images/images.ts'
import { loadKmsPlugin, PROGRAMS, provideProgram } from '../sandbox/images/programs.ts'
import { NOBODY, startRelay } from './seal/relay.ts'
import type { SealConnection } from './seal/stanza.ts'
import {
  type Loading,
  parseAuditCollectors,
  parseSetupFailures,
  trackLoading,
} from './server-log.ts'
import {
  type Limits,
  readListenerLimits,
  toListenerSettings,
  type UploadListener,
} from './upload.ts'

/** The port of a second listener, which applies the user's request limits to the upload only. */
const UPLOAD_PORT = 8210
const PORTS = [8200, UPLOAD_PORT]

/** The isolated server's ports. A seal on loopback that uses one of them must be remapped. */
export const OWN_PORTS: readonly number[] = [...PORTS, 8201]

/** The configuration file that registers OpenBao's KMS plugin. */
const PLUGIN = '/etc/vault.d/plugin.hcl'

/** The flags override the variables of a user's image, because the test reads the log. */
const COMMAND = ['server', '-config=/memory/server.json', '-log-level=info', '-log-format=standard']

/** The user's auto-unseal settings and files for the isolated server. They stay on tmpfs. */
export type SealAccess = Required<SealConnection> & {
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
  /** Tests the firewall with an outbound connection. Returns the result: `Connection refused`. */
  readonly callOutside: () => Promise<string>
  /** Returns the setup errors in the server's log: `auth method ldap/: plugin not found`. */
  readonly failures: () => Promise<readonly string[]>
  /** Redirects unreachable audit sockets to a local sink, or Vault would fail every request. */
  readonly receiveAudit: () => Promise<void>
  /** Stops the server, and starts another release on the same data, as an upgrade does. */
  readonly upgrade: (image: Image) => Promise<IsolatedServer>
}

/**
 * Starts one server that only this host can call, and that can call nothing but its seal. Its disk
 * and its configuration are on tmpfs. `removeRun` removes it. When this process is killed, the
 * server exits too, and its memory is freed.
 */
export async function startIsolatedServer(
  engine: Engine,
  run: string,
  images: { readonly server: Image; readonly toolbox: Image },
  autoUnseal: SealAccess | undefined,
  stopped: AbortSignal,
  limits = readListenerLimits(),
): Promise<IsolatedServer> {
  const { netns, memory, sockets } = await startNamespace(engine, run, images.toolbox)
  const api = new VaultApi('the isolated server', new HttpClient(await netns.endpoint(8200)))
  const listener = { http: new HttpClient(await netns.endpoint(UPLOAD_PORT)), limits }
  await startRelay(netns, autoUnseal?.routes ?? [])
  const config = { path: '/memory/server.json', content: configuration(limits, autoUnseal) }
  for (const file of [config, ...(autoUnseal?.files ?? [])]) await writeToTmpfs(netns, file)

  const startServer = async (image: Image): Promise<IsolatedServer> => {
    const plugin = autoUnseal?.type === 'awskms' && (await loadKmsPlugin(image.name, image.version))
    const server = await createContainer(engine.docker, {
      name: `drill-${run}-server`,
      image: { ...image, reference: image.id }, // its tag may have moved since the user saw the ID
      ...restrictPrivileges(image),
      command: [...COMMAND, ...(plugin ? [`-config=${PLUGIN}`] : [])],
      env: { ...autoUnseal?.env, TMPDIR: '/memory' }, // an uploaded snapshot is unpacked there
      labels: buildRunLabels(run),
      network: { of: netns.name },
      endsWith: netns.name,
      volumes: { [memory]: '/memory', [sockets]: '/var/run' },
      ...(plugin && {
        files: [
          plugin,
          { path: PLUGIN, content: formatPluginStanza(describeKmsPlugin(plugin.content)) },
        ],
      }),
    })
    await server.start()
    const ended = new AbortController()
    const seen: Seen = { loading: { phase: 'idle' } }
    watch(server, autoUnseal, ended, seen).catch(() => {}) // it was removed
    const signal = AbortSignal.any([stopped, ended.signal])
    const probe = () => api.call<{ version: string }>('GET', 'sys/seal-status')
    const wait = { withinMs: 60_000, signal }
    const { version } = await until('the isolated server starts', probe, wait)
    return {
      api,
      listener,
      version,
      autoUnseal,
      signal,
      isLoaded: () => seen.loading.phase === 'loaded',
      callOutside: () => callOutside(netns),
      failures: async () => parseSetupFailures(await server.logs()),
      receiveAudit: async () => {
        await netns.script(buildAuditRedirects(parseAuditCollectors(await server.logs())))
      },
      upgrade: async (newer) => {
        await server.stop()
        await server.remove()
        return startServer(newer)
      },
    }
  }
  return startServer(images.server)
}

/** Starts the container that holds the network namespace, with its firewall, and the tmpfs volumes. */
async function startNamespace(engine: Engine, run: string, toolbox: Image) {
  const memory = await createTmpfs(engine, run, 'memory')
  const sockets = await createTmpfs(engine, run, 'sockets')
  // On Docker's default bridge, any other container could intercept the key shares.
  const network = `drill-${run}-isolated`
  await engine.docker.createNetwork({ Name: network, Labels: { ...buildRunLabels(run) } })
  const netns = await createContainer(engine.docker, {
    name: `drill-${run}-netns`,
    image: toolbox,
    entrypoint: ['cat'], // it exits when its input closes
    hasInput: true,
    labels: buildRunLabels(run),
    network: { name: network },
    publish: (await inspectOwnContainer(engine.docker)) ? [] : PORTS,
    volumes: { [memory]: '/memory', [sockets]: '/sockets' },
    dropsPrivileges: true,
    capabilities: ['NET_ADMIN'],
  })
  // Docker closes this connection when our process ends, even by SIGKILL.
  const input = await netns.raw.attach({ stream: true, stdin: true, hijack: true })
  input.on('error', () => {}) // the container was removed
  await netns.start()
  const { Networks } = (await netns.raw.inspect()).NetworkSettings
  const joined = await joinNetwork(engine.docker, network)
  const caller = joined ?? Networks[network]?.Gateway ?? ''
  await netns.script(firewall(caller))
  const asNobody = { user: NOBODY, withinMs: 30_000 }
  const audit = await netns.exec(['python3', '-c', RECEIVE_AUDIT], asNobody)
  if (audit.exitCode !== 0) throw new Error(`the audit receiver does not start: ${audit.output}`)
  await netns.script('mkdir /memory/data /memory/seal')
  return { netns, memory, sockets }
}

/** Sends the content through stdin, because Docker writes arguments and variables to disk. */
async function writeToTmpfs(netns: Container, { path, content }: File): Promise<void> {
  const options = { input: content, withinMs: 15_000 }
  const { exitCode, output } = await netns.exec(['sh', '-c', 'cat > "$0"', path], options)
  if (exitCode !== 0) throw new Error(`${path} cannot be written: ${output.trim()}`)
}

/** The server has exited, has sealed itself, or cannot become leader with its data. */
export class ServerFailed extends Error {
  override readonly name = 'ServerFailed'
}

/** A server that has logged this error stays sealed. */
const SEAL_REFUSES = /(?:failed to get stored keys|fetching stored unseal keys failed): (.+)/

type Seen = { loading: Loading }

/** Keeps `seen` up to date, and aborts `ended` when the server exits or cannot recover. */
async function watch(
  server: Container,
  autoUnseal: SealAccess | undefined,
  ended: AbortController,
  seen: Seen,
): Promise<void> {
  // If the seal is unavailable, report that instead of blaming the data or the release.
  const fail = async (message: string) =>
    ended.abort((await autoUnseal?.check().catch((error) => error)) ?? new ServerFailed(message))
  const noticeEnd = async () => {
    const { StatusCode } = await server.raw.wait()
    if (StatusCode === 137) {
      return ended.abort(new Error('the server was killed, probably for lack of memory'))
    }
    await fail(`the server has exited: ${markForeign((await server.logs(3)).trim())}`)
  }
  noticeEnd().catch(() => {}) // it was removed
  let attempts = 0
  for await (const line of server.followLog(10_000)) {
    seen.loading = trackLoading(seen.loading, line)
    const { phase, error = '' } = seen.loading
    if (phase === 'sealed') {
      return fail(`the server has sealed itself: ${markForeign(error) || 'it has logged no error'}`)
    }
    if (line.includes('no space left on device')) {
      return ended.abort(new Error("the server's tmpfs is full: give Docker more memory"))
    }
    if (line.includes('post-unseal setup failed') && ++attempts === 3) {
      const failures = parseSetupFailures(await server.logs())
      return fail(`the server cannot become leader: ${failures.join('; ')}`)
    }
    const [, refusal] = SEAL_REFUSES.exec(line) ?? []
    if (refusal)
      return ended.abort(new Error(`the seal cannot decrypt the root key: ${markForeign(refusal)}`))
  }
}

/** Receives and discards audit logs, on the syslog socket and on TCP port 9514. */
const RECEIVE_AUDIT = `import os, socket, threading
def forget(receiver):
    while receiver.recv(65536): pass
syslog = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
syslog.bind("/sockets/syslog")
os.chmod("/sockets/syslog", 0o777)
collector = socket.create_server(("127.0.0.1", 9514))
if os.fork(): os._exit(0)
os.closerange(0, 3)
threading.Thread(target=forget, args=[syslog]).start()
while True: threading.Thread(target=forget, args=[collector.accept()[0]]).start()
`

/** Redirects connections for these addresses to `RECEIVE_AUDIT`. */
const buildAuditRedirects = (addresses: readonly string[]): string =>
  addresses
    .map((address) => {
      const [, host = '', port] = /^(.*):(\d+)$/.exec(address) ?? []
      const isName = /[a-z]/i.test(host)
      const rule = `OUTPUT -p tcp -d ${isName ? '127.0.0.1' : host} --dport ${port} -j REDIRECT --to-ports 9514`
      return `${isName ? `grep -q " ${host}$" /etc/hosts || echo "127.0.0.1 ${host}" >> /etc/hosts\n` : ''}iptables -t nat -C ${rule} 2>/dev/null || iptables -t nat -A ${rule}`
    })
    .join('\n')

/** Tests the firewall by calling an unused address, which should be refused and not time out. */
async function callOutside(netns: Container): Promise<string> {
  const call = `import socket
try: socket.create_connection(("192.0.2.1", 443), 3); print("connected")
except OSError as error: print(error.strerror or error)`
  return (await netns.exec(['python3', '-c', call], { withinMs: 15_000 })).output.trim()
}

/** Creates a tmpfs volume, which is emptied when no container uses it. */
async function createTmpfs({ docker }: Engine, run: string, name: string): Promise<string> {
  const Name = `drill-${run}-${name}`
  const DriverOpts = { type: 'tmpfs', device: 'tmpfs' }
  await docker.createVolume({ Name, Labels: { ...buildRunLabels(run) }, DriverOpts })
  return Name
}

/**
 * Starts the container that runs the user's procedure. It shares the server's network namespace.
 * Its home folder and `/tmp` are on tmpfs.
 */
export async function startShell(
  engine: Engine,
  run: string,
  images: Readonly<Record<'server' | 'toolbox' | 'operator', Image>>,
  token: Secret,
): Promise<Container> {
  const home = await createTmpfs(engine, run, 'home')
  const temporary = await createTmpfs(engine, run, 'tmp')
  const shell = await createContainer(engine.docker, {
    name: `drill-${run}-shell`,
    image: images.operator,
    dropsPrivileges: true, // with NET_RAW, a procedure could bypass the firewall
    capabilities: ['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'IPC_LOCK', 'SETGID', 'SETUID'], // for tar, sudo and the CLI
    labels: buildRunLabels(run),
    network: { of: `drill-${run}-netns` },
    endsWith: `drill-${run}-netns`,
    // Docker writes environment variables to disk, so bash reads the token from a file instead.
    env: { VAULT_ADDR: 'http://127.0.0.1:8200', BASH_ENV: `${HOME}/.token` },
    volumes: { [home]: HOME, [temporary]: '/tmp', ...PROGRAMS },
  })
  await shell.start()
  const { path } = await provideProgram(engine.docker, run, images, shell)
  for (const name of ['vault', 'bao']) await shell.link(`/usr/bin/${name}`, path)
  const content = `export VAULT_TOKEN=${shellQuote(token.reveal())}\n`
  await shell.put([{ path: `${HOME}/.token`, content, mode: 0o600 }])
  return shell
}

/**
 * Returns the firewall script. It rejects packets, so that revoking expired database leases fails
 * fast. It also blocks Docker's resolver at 127.0.0.11, which would forward queries to the outside.
 * @param caller the address from which this process calls the server
 */
const firewall = (caller: string): string => `set -e
iptables -A INPUT -i lo -j ACCEPT
iptables -A OUTPUT -d 127.0.0.11 -j REJECT
iptables -A OUTPUT -o lo -j ACCEPT
for port in ${PORTS.join(' ')}; do
  iptables -A INPUT -s ${caller} -p tcp --dport $port -j ACCEPT
  iptables -A OUTPUT -d ${caller} -p tcp --sport $port -j ACCEPT
done
iptables -A OUTPUT -j REJECT
iptables -P INPUT DROP
[ ! -e /proc/net/if_inet6 ] || ip6tables -P OUTPUT DROP`

/** Returns the server's configuration, with generate-root enabled for both Vault and OpenBao. */
const configuration = (limits: Limits, autoUnseal: SealAccess | undefined): string =>
  JSON.stringify({
    disable_mlock: true,
    api_addr: 'http://127.0.0.1:8200',
    cluster_addr: 'http://127.0.0.1:8201',
    storage: { raft: { path: '/memory/data', node_id: 'isolated', performance_multiplier: '1' } },
    listener: [
      { address: '0.0.0.0:8200', disable_unauthed_generate_root_endpoints: false },
      { address: `0.0.0.0:${UPLOAD_PORT}`, ...toListenerSettings(limits) },
    ].map((settings) => ({ tcp: { ...settings, tls_disable: true } })),
    enable_unauthenticated_access: ['generate-root'],
    ...(autoUnseal && { seal: { [autoUnseal.type]: autoUnseal.settings } }),
  })
