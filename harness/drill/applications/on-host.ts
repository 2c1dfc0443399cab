import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { writeHostEnvironment } from '../../cluster/client-environment.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { PodSpec } from '../../cluster/pod.ts'
import { killProcessGroup } from '../../lib/command.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import type { File } from '../../lib/files.ts'
import { HttpClient } from '../../lib/http.ts'
import { minutes } from '../../lib/time.ts'
import type { OnHost } from '../../verdict/record/applications.ts'
import { CLOCK_PATH } from './clock.ts'
import { toEnvFile } from './files.ts'
import { CHECK_TIMEOUT_MS, type Deployment, getInheritedVariables } from './instance.ts'

/** Kills the process group when descriptor 3 closes, that is, when vault-drill exits or dies. */
const GUARDED = '(read -r _ <&3; kill -KILL 0) > /dev/null 2>&1 & exec sh -c "$1" 3<&-'

/** The log buffer keeps at least this many recent lines. */
const MAX_LINES = 50_000

/**
 * Prepares one instance as a process on this host, without starting it. It is not sandboxed.
 * @param written files from the application's scripts, which the process finds in `$DRILL_FILES`
 */
export async function createOnHost(
  cluster: Cluster,
  { command, url, folder }: OnHost,
  spec: Pick<PodSpec, 'name' | 'onResponse'>,
  written: readonly File[],
): Promise<Deployment> {
  const relay = await cluster.applications.createPod({ ...spec, volumes: {}, containers: [] })
  const temporary = mkdtempSync(join(tmpdir(), 'vault-drill-application-'))
  const files = join(temporary, 'files')
  mkdirSync(files)
  for (const { path, content, mode } of written) {
    mkdirSync(dirname(join(files, path)), { recursive: true })
    writeFileSync(join(files, path), content, { mode })
  }
  const port = await findFreePort()
  const env = {
    ...getInheritedVariables(),
    ...writeHostEnvironment(cluster, temporary, relay.balancer),
    PORT: String(port),
    DRILL_CLOCK: CLOCK_PATH,
    DRILL_FILES: files,
  }
  const { hostname, pathname, search } = new URL(url.replace(/\$\{?PORT\}?/, env.PORT))
  const host = hostname.replace(/[[\]]/g, '')
  const client = new HttpClient({ host, port }, { keepAlive: false })
  const lines: string[] = []
  const log = (line: string) => {
    lines.push(`${new Date(cluster.now()).toISOString()} ${line}\n`)
    if (lines.length > 2 * MAX_LINES) lines.splice(0, MAX_LINES)
  }
  let child: ChildProcess | undefined
  const stop = async () => {
    if (child?.pid === undefined) return
    const ended = child.exitCode ?? child.signalCode ?? once(child, 'exit')
    killProcessGroup(child)
    child = undefined
    await ended
  }
  return {
    images: '',
    startsWithinMs: minutes(1),
    settings: [...written, toEnvFile(env)],
    async start() {
      const stdio = ['ignore', 'pipe', 'pipe', 'pipe'] as const
      const options = { cwd: folder, env, detached: true }
      child = spawn('sh', ['-c', GUARDED, 'sh', command], { ...options, stdio: [...stdio] })
      for (const input of [child.stdout, child.stderr] as Readable[]) {
        createInterface({ input }).on('line', log)
      }
      await once(child, 'spawn')
    },
    stop,
    check: () =>
      client.send({ method: 'GET', path: pathname + search, withinMs: CHECK_TIMEOUT_MS }).then(
        ({ status, body }) => ({
          isHealthy: status >= 200 && status < 300,
          output: `${status} ${body}`,
        }),
        (error) => ({ isHealthy: false, output: getErrorMessage(error) }),
      ),
    async findExit() {
      const status = child?.exitCode || child?.signalCode
      return status ? `its command has exited with ${status}` : undefined
    },
    logs: async () => lines.join(''),
    async remove() {
      await stop()
      client.close()
      rmSync(temporary, { recursive: true, force: true })
      await relay.remove()
    },
  }
}

/** Ports that are assigned, but perhaps not yet bound. Two instances must never get the same one. */
const givenPorts = new Set<number>()

async function findFreePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  if (givenPorts.has(port)) return findFreePort()
  givenPorts.add(port)
  return port
}
