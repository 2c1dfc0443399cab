import { once } from 'node:events'
import { connect, isIPv4, type Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { type Container, demultiplex } from '../../sandbox/engine/containers.ts'
import type { Route } from '../seal/route.ts'

/** The unprivileged user for helpers that read server traffic. It cannot change the firewall. */
export const NOBODY = 65_534

/** The relay listens on one port for each route, from this one up. */
const FIRST_PORT = 9600

/**
 * Lets a network namespace call these endpoints, under their own names. This process makes the
 * connections, and Docker's API carries the bytes. So the firewall needs no opening, TLS stays end
 * to end, and a seal on loopback or behind a VPN is reachable. The relay ends with the container.
 */
export async function startRelay(netns: Container, routes: readonly Route[]): Promise<void> {
  if (routes.length === 0) return
  await netns.script(['set -e', ...routes.map(redirect)].join('\n'))
  const exec = await netns.raw.exec({
    Cmd: ['python3', '-c', RELAY, String(FIRST_PORT), String(routes.length)],
    User: `${NOBODY}:${NOBODY}`,
    AttachStdin: true,
    AttachStdout: true,
  })
  const stream = await exec.start({ hijack: true, stdin: true })
  const lines = createInterface({ input: Readable.from(demultiplex(stream)) })
  const sockets = new Map<string, Socket>()
  const open = (id: string, { url, port }: Route) => {
    const socket = connect(port, url.hostname)
    socket.on('data', (data) => stream.write(`${id} ${data.toString('base64')}\n`))
    socket.on('error', () => {}) // the server sees the connection close
    socket.on('close', () => {
      sockets.delete(id)
      stream.write(`${id} \n`)
    })
    sockets.set(id, socket)
  }
  lines.on('line', (line) => {
    const [verb, id = '', value = ''] = line.split(' ')
    if (verb === 'open') open(id, routes[Number(value)] as Route)
    if (verb === 'data') sockets.get(id)?.write(Buffer.from(value, 'base64'))
    if (verb === 'end') sockets.get(id)?.end()
  })
  const closeAll = () => {
    for (const socket of sockets.values()) socket.destroy()
  }
  lines.on('close', closeAll).on('error', closeAll)
  stream.on('error', closeAll)
  await once(lines, 'line', { signal: AbortSignal.timeout(30_000) }).catch((cause) => {
    throw new Error('the relay to the seal did not start within 30 s', { cause })
  })
}

function redirect({ url: { hostname }, portInside }: Route, index: number): string {
  const known = hostname === 'localhost' ? '127.0.0.1' : isIPv4(hostname) && hostname
  const ip = known || `127.0.2.${index + 1}`
  const rule = `iptables -t nat -A OUTPUT -p tcp -d ${ip} --dport ${portInside} -j REDIRECT --to-ports ${FIRST_PORT + index}`
  // Redirected packets keep their original interface, so they need their own ACCEPT rule.
  const accept = `iptables -I OUTPUT -p tcp -d 127.0.0.1 --dport ${FIRST_PORT + index} -j ACCEPT`
  return [rule, accept, ...(known ? [] : [`echo "${ip} ${hostname}" >> /etc/hosts`])].join('\n')
}

/** Prints `open ID ROUTE`, `data ID BASE64` and `end ID`. Reads `ID BASE64`; empty data closes ID. */
const RELAY = `import base64, contextlib, itertools, socket, sys, threading
first, count = map(int, sys.argv[1:])
sockets, ids, lock = {}, itertools.count(), threading.Lock()
def say(*words):
    with lock: print(*words, flush=True)
def start(target, *args): threading.Thread(target=target, args=args, daemon=True).start()
def forward(id, connection):
    with contextlib.suppress(OSError):
        while data := connection.recv(65536): say("data", id, base64.b64encode(data).decode())
    say("end", id)
def accept(listener, route):
    while True:
        connection, id = listener.accept()[0], str(next(ids))
        sockets[id] = connection
        say("open", id, route)
        start(forward, id, connection)
for route in range(count): start(accept, socket.create_server(("127.0.0.1", first + route)), route)
say("ready")
for line in sys.stdin:
    id, data = line.rstrip("\\n").split(" ")
    with contextlib.suppress(OSError):
        if data: sockets[id].sendall(base64.b64decode(data))
        else: sockets.pop(id).shutdown(socket.SHUT_RDWR)
`
