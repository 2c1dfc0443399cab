import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, statSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { dirname, extname } from 'node:path'
import type { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { setImmediate } from 'node:timers/promises'
import { listInheritable } from '../../lib/descriptors.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { markForeign } from '../../lib/foreign-text.ts'
import { locateModule } from '../../lib/module-path.ts'
import { readHostPlugin } from '../host-binary.ts'
import { keepLog } from '../server-log.ts'
import type { Operations, Reply } from './inside.ts'
import type { Isolation } from './isolation.ts'

/**
 * All that the server sees of this host, read-only: programs, libraries and the trusted CAs. There
 * is no device, because a device cannot be mounted read-only, and an audit device changes the mode
 * of its file. There is no /proc, because a pod or a hardened service may not mount one.
 */
const SYSTEM = [
  ...['/bin', '/sbin', '/lib', '/lib64'].flatMap((path) => [path, `/usr${path}`]),
  ...['/usr/share', '/etc/ssl/certs', '/etc/pki/ca-trust'],
]
const SERVER = '/drill/server'

/**
 * The user and group that replace root. Neither Debian nor systemd assigns this ID. Other daemons
 * run as `nobody`, and could read the memory of a server with that ID.
 */
const UNASSIGNED_ID = 65_530

/** How long bubblewrap may take to start, and to end. */
const PATIENCE_MS = 60_000

/**
 * Isolates a binary of this host with bubblewrap. It gets a network namespace with only loopback,
 * and a root file system in memory. This needs only user namespaces, and never runs as root.
 * @param stack ends the namespaces and their connections
 * @throws with a hint, if this host cannot create them
 */
export async function isolateOnHost(
  binary: string,
  stack: AsyncDisposableStack,
): Promise<Isolation> {
  if (process.platform !== 'linux')
    throw new Error('--binary needs Linux; leave it out to use Docker')
  const { call, output } = startInside(binary, stack)
  await call('prepare', SYSTEM, listInheritable()).catch((cause) => {
    throw new Error(
      `the server cannot be isolated: ${getErrorMessage(cause)}. --binary needs user namespaces, and the packages bubblewrap and iproute2. On Ubuntu, it also needs an AppArmor profile: see docs/guides/scheduled-tests.md#allow-bubblewrap`,
      { cause },
    )
  })
  const serve = (listener: Server, handle: (socket: Socket) => unknown) => {
    stack.defer(() => void listener.close())
    listener.on('connection', (socket) => {
      socket.on('error', () => {}) // the other side sees the connection close
      Promise.try(handle, socket).catch(() => socket.destroy())
    })
  }
  const serveOnHost = async (handle: (socket: Socket) => unknown) => {
    const listener = createServer().listen(0, '127.0.0.1')
    serve(listener, handle)
    await once(listener, 'listening')
    return { host: '127.0.0.1', port: (listener.address() as AddressInfo).port }
  }
  const write: Isolation['write'] = ({ path, content, mode = 0o600 }) =>
    call('write', path, content, mode)
  const discarded = new Set<string>()
  return {
    address: '127.0.0.1',
    write,
    loadKmsPlugin: readHostPlugin,
    endpoint: (port) => serveOnHost(async (socket) => splice(socket, await call('connect', port))),
    async relay(routes) {
      for (const { url, port, portInside } of routes) {
        const listener = await call('listen', url.hostname, portInside)
        serve(listener, (socket) => splice(socket, connect(port, url.hostname)))
      }
    },
    async discard(addresses) {
      for (const address of addresses.filter((each) => !discarded.has(each))) {
        discarded.add(address)
        const [host = '', port] = address.split(':')
        serve(await call('listen', host, Number(port)), (socket) => socket.resume())
      }
    },
    async findLeak() {
      const { port } = await serveOnHost((socket) => socket.destroy())
      return call('connect', port).then(
        () => 'the server can connect to this host',
        ({ message }) => (message.includes('ECONNREFUSED') ? undefined : message),
      )
    },
    async start(_, { command, env, files }) {
      for (const file of files) await write(file)
      // A supervisor that has disappeared was killed, and the server with it.
      const exit = call('run', [SERVER, ...command], env).catch(() => 137)
      return {
        ...keepLog(output),
        wait: async () => setImmediate(await exit), // the log's last lines may arrive a moment later
        stop: async () => void (await Promise.all([call('stop'), exit])),
      }
    },
  }
}

function splice(a: Socket, b: Socket): void {
  for (const [from, to] of [
    [a, b],
    [b, a],
  ] as const) {
    from
      .setNoDelay()
      .on('error', () => to.destroy())
      .pipe(to)
  }
}

/** Starts `inside.ts` in new namespaces. `call` runs one of its operations. */
function startInside(binary: string, stack: AsyncDisposableStack) {
  const child = spawnBubblewrap(binary)
  const ended = Promise.all([text(child.stderr as Readable), once(child, 'exit')]).then(
    ([said]) => markForeign(said.trim()) || 'bubblewrap has exited or did not respond',
    (error) => `bwrap cannot be started (${error.code})`,
  )
  const killLater = () => setTimeout(() => child.kill('SIGKILL'), PATIENCE_MS)
  const starting = killLater()
  child.once('message', () => clearTimeout(starting))
  stack.defer(async () => {
    const ending = killLater()
    // `inside.ts` exits, and bubblewrap does once the kernel has ended all other processes.
    if (child.connected) child.disconnect()
    await ended
    for (const timer of [starting, ending]) clearTimeout(timer)
  })
  const waiting = new Map<number, (reply: Omit<Reply, 'id'>) => void>()
  child.on('message', ({ id, ...reply }: Reply, handle) =>
    waiting.get(id)?.({ value: handle, ...reply }),
  )
  let lastId = 0
  async function call<Name extends keyof Operations>(
    name: Name,
    ...args: Parameters<Operations[Name]>
  ): Promise<Awaited<ReturnType<Operations[Name]>>> {
    const id = ++lastId
    const { value, error } = await new Promise<Omit<Reply, 'id'>>((resolve) => {
      waiting.set(id, resolve)
      void ended.then((error) => resolve({ error }))
      child.send({ id, name, args }, () => {})
    }).finally(() => waiting.delete(id))
    if (error !== undefined) throw new Error(error)
    return value as Awaited<ReturnType<Operations[Name]>>
  }
  return { call, output: child.stdout as Readable }
}

function spawnBubblewrap(binary: string) {
  const isRoot = process.geteuid?.() === 0
  const source = locateModule('backup/isolation/inside')
  const script = `/drill/inside.m${extname(source).slice(1)}`
  const stdio: ('ignore' | 'pipe' | 'ipc' | number)[] = ['ignore', 'pipe', 'pipe', 'ipc']
  /** Mounts a program. If only root can reach it, bubblewrap copies it from a descriptor. */
  const provide = (path: string, inside: string) => {
    if (!isRoot || isPublic(path)) return ['--ro-bind', path, inside]
    const descriptor = stdio.push(openSync(path, 'r')) - 1
    return ['--perms', '0555', '--ro-bind-data', String(descriptor), inside]
  }
  const args = [
    ['--unshare-all', '--unshare-user', '--die-with-parent', '--new-session'],
    ['--as-pid-1'], // the server could take over bubblewrap's own first process, and outlive the test
    // With the ID 0, the server would regain the capabilities that `inside.ts` drops for it.
    ['--uid', '1000', '--gid', '1000', '--cap-drop', 'ALL'],
    ['--cap-add', 'CAP_NET_ADMIN', '--cap-add', 'CAP_NET_BIND_SERVICE'],
    ['--cap-add', 'CAP_DAC_OVERRIDE'],
    SYSTEM.flatMap((path) => ['--ro-bind-try', path, path]),
    ['/memory/data', '/etc', '/dev'].flatMap((path) => ['--dir', path]),
    ['--chdir', '/memory', '--setenv', 'PATH', '/usr/sbin:/usr/bin:/sbin:/bin'],
    provide(binary, SERVER),
    provide(process.execPath, '/drill/node'),
    provide(source, script),
    ['/drill/node', '--disable-sigusr1', script],
  ]
  try {
    return spawn('bwrap', args.flat(), {
      ...(isRoot && { uid: UNASSIGNED_ID, gid: UNASSIGNED_ID }),
      env: { PATH: process.env.PATH }, // the server must not see this process's credentials
      cwd: '/',
      stdio,
      serialization: 'advanced',
      detached: true, // Ctrl-C must reach only the harness
    })
  } finally {
    for (const each of stdio) if (typeof each === 'number') closeSync(each)
  }
}

/** Whether every user can read and run this file, and enter the folders above it. */
const isPublic = (path: string): boolean =>
  path === '/' || ((statSync(path).mode & 0o005) === 0o005 && isPublic(dirname(path)))
