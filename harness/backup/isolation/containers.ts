import { type File, HOME } from '../../lib/files.ts'
import { shellQuote } from '../../lib/quoted.ts'
import type { Secret } from '../../lib/secret.ts'
import { type Container, createContainer } from '../../sandbox/engine/containers.ts'
import type { Engine } from '../../sandbox/engine/engine.ts'
import { inspectOwnContainer, joinNetwork } from '../../sandbox/engine/own-container.ts'
import { buildRunLabels } from '../../sandbox/engine/sweep.ts'
import { type Image, restrictPrivileges } from '../../sandbox/images/images.ts'
import { loadKmsPlugin, PROGRAMS, provideProgram } from '../../sandbox/images/programs.ts'
import type { Product } from '../../spec/product.ts'
import { keepLog } from '../server-log.ts'
import { type Isolation, PORTS } from './isolation.ts'
import { NOBODY, startRelay } from './relay.ts'

/** The usual folders of audit files. With `log_raw`, they get every secret that the test reads. */
const AUDIT_FOLDERS = [
  '/var/log',
  '/tmp',
  '/vault/logs',
  '/vault/audit',
  '/openbao/logs',
  '/openbao/audit',
]
/** The folder with OpenBao's KMS plugin and its configuration. */
const PLUGINS = '/etc/vault.d'

/** Isolates a server with a firewall in its container's network namespace. `removeRun` ends it. */
export async function isolateInContainers(
  engine: Engine,
  run: string,
  base: Image,
): Promise<Isolation> {
  const { netns, volumes } = await startNamespace(engine, run, base)
  const folders = new Set(AUDIT_FOLDERS)
  let server: Container | undefined
  return {
    address: '0.0.0.0',
    endpoint: (port) => netns.endpoint(port),
    relay: (routes) => startRelay(netns, routes),
    discard: async (addresses) => void (await netns.script(buildAuditRedirects(addresses))),
    write: (file) => writeToTmpfs(netns, file),
    findLeak: () => callOutside(netns),
    loadKmsPlugin: ({ name, version }) => loadKmsPlugin(name as Product, version),
    async addFolder(folder) {
      await server?.remove()
      await netns.script('rm -r /memory/data && mkdir /memory/data')
      folders.add(folder)
    },
    async start(image, { files, ...launch }) {
      await server?.remove()
      await netns.put(files, [], PLUGINS)
      // The engine would put each volume that the image declares on its disk.
      const { Config } = await engine.docker.getImage(image.id).inspect()
      const writable = folders.union(new Set(Object.keys(Config.Volumes ?? {})))
      const started = await createContainer(engine.docker, {
        ...launch,
        inMemory: [...writable.difference(new Set(Object.values(volumes)))],
        name: `drill-${run}-server`,
        image: { ...image, reference: image.id }, // its tag may have moved since the user saw the ID
        ...restrictPrivileges(image),
        labels: buildRunLabels(run),
        network: { of: netns.name },
        endsWith: netns.name,
        volumes,
      })
      server = started
      const output = await started.attach()
      const log = keepLog(output)
      await started.start()
      const closed = new Promise((resolve) => output.once('close', resolve))
      const wait = () => closed.then(() => started.wait())
      return { ...log, wait, stop: () => started.stop() }
    },
  }
}

/** Starts the container that holds the network namespace, with its firewall, and the tmpfs volumes. */
async function startNamespace(engine: Engine, run: string, base: Image) {
  const memory = await createTmpfs(engine, run, 'memory')
  const sockets = await createTmpfs(engine, run, 'sockets')
  const plugins = await createTmpfs(engine, run, 'plugins')
  // On Docker's default bridge, any other container could intercept the key shares.
  const network = `drill-${run}-isolated`
  await engine.docker.createNetwork({ Name: network, Labels: { ...buildRunLabels(run) } })
  const netns = await createContainer(engine.docker, {
    name: `drill-${run}-netns`,
    image: base,
    entrypoint: ['cat'], // it exits when its input closes
    hasInput: true,
    labels: buildRunLabels(run),
    network: { name: network },
    publish: (await inspectOwnContainer(engine.docker)) ? [] : PORTS,
    volumes: { [memory]: '/memory', [sockets]: '/sockets', [plugins]: PLUGINS },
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
  // The syslog audit device dials /var/run/syslog. In our images, /var/run links to /run.
  return { netns, volumes: { [memory]: '/memory', [sockets]: '/run', [plugins]: PLUGINS } }
}

/** Sends the content through stdin, because Docker writes arguments and variables to disk. */
async function writeToTmpfs(netns: Container, { path, content }: File): Promise<void> {
  const options = { input: content, withinMs: 15_000 }
  const { exitCode, output } = await netns.exec(['sh', '-c', 'cat > "$0"', path], options)
  if (exitCode !== 0) throw new Error(`${path} cannot be written: ${output.trim()}`)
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

/**
 * Tests the firewall by calling an unused address. A router may refuse that call too, so the last
 * rule must also have counted it.
 */
async function callOutside(netns: Container): Promise<string | undefined> {
  const call = `import socket
try: socket.create_connection(("192.0.2.1", 443), 3); print("connected")
except OSError as error: print(error.strerror or error)`
  const outcome = (await netns.exec(['python3', '-c', call], { withinMs: 15_000 })).output.trim()
  if (outcome !== 'Connection refused') return `a test connection ended with "${outcome}"`
  const rules = await netns.script('iptables -S OUTPUT -v')
  const isCounted = /^-A OUTPUT -c [1-9]\d* \d+ -j REJECT/m.test(rules)
  return isCounted ? undefined : 'a test connection was refused, but not by the firewall'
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
  images: Readonly<Record<'cli' | 'operator', Image>>,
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
  const { path } = await provideProgram(engine.docker, run, images.cli, shell)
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
  iptables -A OUTPUT -d ${caller} -p tcp --sport $port ! --syn -j ACCEPT
done
iptables -A OUTPUT -j REJECT
iptables -P INPUT DROP
[ ! -e /proc/net/if_inet6 ] || ip6tables -P OUTPUT DROP`
