import { spawn } from 'node:child_process'
import { on, once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { extname } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { markForeign } from '../../lib/foreign-text.ts'
import { getErrorMessage } from '../../lib/until.ts'
import { readHostPlugin } from '../host-binary.ts'
import type { Operations, Reply } from './inside.ts'
import type { Isolation } from './isolation.ts'

/** All that the server sees of this host, read-only: its libraries and the trusted CAs. */
const SYSTEM = ['/usr', '/bin', '/sbin', '/lib', '/lib64', '/etc/ssl/certs', '/etc/pki/ca-trust']
const SERVER = '/drill/server'

/**
 * Isolates a binary of this host with bubblewrap. It gets a network namespace with only loopback,
 * and a root file system in memory. This needs no privilege, only user namespaces.
 * @param stack ends the namespaces and their connections
 * @throws with a hint, if this host cannot create them
 */
export async function isolateOnHost(
  binary: string,
  stack: AsyncDisposableStack,
): Promise<Isolation> {
  const { call, output } = startInside(binary, stack)
  await call('prepare').catch((cause) => {
    throw new Error(
      `the server cannot be isolated: ${getErrorMessage(cause)}. --binary needs Linux with bubblewrap, iproute2 and user namespaces: see docs/scheduled-tests.md`,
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
      if (!(await isRefused(call('connect', port)))) return 'the server can connect to this host'
      return (await isRefused(call('requireWritable', '/usr'))) ? undefined : '/usr is writable'
    },
    async start(_, { command, env, files }) {
      for (const file of files) await write(file)
      const log: string[] = []
      const lines = createInterface({ input: output }).on('line', (line) => log.push(line))
      const all = on(lines, 'line', { close: ['close'] })
      const exit = call('run', [SERVER, ...command], env).catch(() => 137)
      return {
        wait: () => exit,
        logs: async (tail = 0) => log.slice(-tail).join('\n'),
        async *followLog() {
          for await (const [line] of all) yield line
        },
        stop: async () => void (await Promise.all([call('stop'), exit])),
      }
    },
  }
}

const isRefused = (attempt: Promise<unknown>): Promise<boolean> =>
  attempt.then(
    () => false,
    (error) => /ECONNREFUSED|EROFS|EACCES/.test(getErrorMessage(error)),
  )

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
  const child = spawn('bwrap', listArguments(binary), {
    // The server must not see this process's credentials.
    env: { PATH: `${process.env.PATH}:/usr/sbin:/usr/bin:/sbin:/bin` },
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    serialization: 'advanced',
    detached: true, // Ctrl-C must reach only the harness
  })
  const ended = Promise.all([text(child.stderr as Readable), once(child, 'exit')]).then(
    ([said]) => markForeign(said.trim()) || 'bubblewrap has exited',
    () => 'bwrap is not installed',
  )
  stack.defer(async () => {
    child.kill('SIGKILL')
    await ended
  })
  const waiting = new Map<number, (reply: Omit<Reply, 'id'>) => void>()
  child.on('message', ({ id, ...reply }: Reply, handle) =>
    waiting.get(id)?.({ value: handle, ...reply }),
  )
  async function call<Name extends keyof Operations>(
    name: Name,
    ...args: Parameters<Operations[Name]>
  ): Promise<Awaited<ReturnType<Operations[Name]>>> {
    const { value, error } = await new Promise<Omit<Reply, 'id'>>((resolve) => {
      const id = waiting.size
      waiting.set(id, resolve)
      void ended.then((error) => resolve({ error }))
      child.send({ id, name, args }, () => {})
    })
    if (error !== undefined) throw new Error(error)
    return value as Awaited<ReturnType<Operations[Name]>>
  }
  return { call, output: child.stdout as Readable }
}

/** There is no /proc, because a pod or a hardened service may not mount one. */
function listArguments(binary: string): readonly string[] {
  const source = fileURLToPath(new URL('./inside.ts', import.meta.url))
  const script = `/drill/inside.m${extname(source).slice(1)}`
  return [
    ['--unshare-all', '--unshare-user', '--die-with-parent', '--new-session'],
    // Root would regain the capabilities that `inside.ts` drops for the server.
    ['--uid', '1000', '--gid', '1000', '--cap-drop', 'ALL'],
    ['NET_ADMIN', 'NET_BIND_SERVICE', 'DAC_OVERRIDE'].flatMap((name) => [
      '--cap-add',
      `CAP_${name}`,
    ]),
    SYSTEM.flatMap((path) => ['--ro-bind-try', path, path]),
    ['/dev/null', '/dev/urandom'].flatMap((path) => ['--dev-bind', path, path]),
    ['--dir', '/memory/data', '--dir', '/etc', '--chdir', '/memory'],
    ['--ro-bind', binary, SERVER],
    ['--ro-bind', process.execPath, '/drill/node'],
    ['--ro-bind', source, script],
    ['/drill/node', '--disable-sigusr1', script],
  ].flat()
}
