/**
 * The first process in the namespaces of `bubblewrap.ts`. It opens sockets there, and passes them to
 * the harness. No socket of the host ever comes in, because it would be a way out.
 * It imports only from Node, because no other file of vault-drill is mounted.
 */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  closeSync,
  existsSync,
  mkdirSync,
  rmdirSync,
  statfsSync,
  writeFileSync,
} from 'node:fs'
import { connect, createServer, isIPv4, Server, Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import { dirname } from 'node:path'

const TMPFS_MAGIC = 0x01021994

/** The address of each name in /etc/hosts. */
const addresses = new Map<string, string>()
let server: ChildProcess | undefined

const operations = {
  /**
   * Verifies the namespaces before it changes anything in them. Then makes every IPv4 address local,
   * so that a seal keeps its address, and all else is refused.
   * @param mounted the folders of the host, which must be read-only
   * @param inherited descriptors of the harness's caller, which may lead to the host's files
   */
  prepare(mounted: readonly string[], inherited: readonly number[]) {
    for (const descriptor of inherited) closeSync(descriptor)
    const interfaces = Object.keys(networkInterfaces()).join(', ')
    if (interfaces !== 'lo') throw new Error(`it would have the interfaces ${interfaces}`)
    if (statfsSync('/').type !== TMPFS_MAGIC || existsSync('/dev/null')) {
      throw new Error("it would have the host's files")
    }
    const writable = mounted.find((path) => existsSync(path) && !isReadOnly(path))
    if (writable !== undefined) throw new Error(`${writable} would not be read-only`)

    writeFileSync('/dev/null', '') // Node and Go open it to start a program
    execFileSync('setpriv', ['--version'], { stdio: 'pipe' })
    execFileSync('ip', ['route', 'add', 'local', 'default', 'dev', 'lo'], { stdio: 'pipe' })
    writeFileSync('/etc/hosts', '127.0.0.1 localhost\n')
    addresses.set('localhost', '127.0.0.1')
    // A syslog audit device needs a receiver.
    createServer((socket) => socket.on('error', () => {}).resume()).listen('/dev/log')
  },

  async listen(name: string, port: number): Promise<Server> {
    if (!isIPv4(name) && !addresses.has(name)) {
      addresses.set(name, `127.0.2.${addresses.size}`)
      appendFileSync('/etc/hosts', `${addresses.get(name)} ${name}\n`)
    }
    const listener = createServer().listen(port, addresses.get(name) ?? name)
    await once(listener, 'listening')
    return listener
  },

  async connect(port: number): Promise<Socket> {
    // This process keeps the socket until the harness confirms it, and must not read a response.
    const socket = connect(port, '127.0.0.1').pause()
    await once(socket, 'connect')
    return socket
  },

  write(path: string, content: string | Buffer, mode: number) {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, content, { mode })
  },

  /** Runs the server, and resolves to its exit status. */
  async run(command: readonly string[], env: object): Promise<number> {
    // Vault creates the folders of an audit file with the mode 0600.
    const kept = '-all,+dac_override'
    server = spawn('setpriv', [`--inh-caps=${kept}`, `--ambient-caps=${kept}`, ...command], {
      env: { PATH: process.env.PATH, HOME: '/memory', ...env },
      stdio: ['ignore', 1, 1],
    })
    const [code, signal] = await once(server, 'exit')
    return code ?? (signal === 'SIGKILL' ? 137 : 1)
  },

  stop: () => void server?.kill(),
}

/** Linux checks the mount before it looks for the name or checks a permission. */
function isReadOnly(folder: string): boolean {
  try {
    rmdirSync(`${folder}/.vault-drill-probe`)
    return false
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EROFS'
  }
}

export type Operations = typeof operations
type Request = { readonly id: number; readonly name: keyof Operations; readonly args: [] }
export type Reply = { readonly id: number; readonly value?: unknown; readonly error?: string }

process.on('disconnect', () => process.exit())
process.on('message', async ({ id, name, args }: Request) => {
  try {
    const value = await Reflect.apply(operations[name], undefined, args)
    if (value instanceof Socket) process.send?.({ id }, value)
    else if (value instanceof Server) process.send?.({ id }, value, () => value.close())
    else process.send?.({ id, value })
  } catch (error) {
    process.send?.({ id, error: (error as Error).message })
  }
})
