import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { RELOAD_BALANCER } from '../../cluster/balancer.ts'
import type { DockerCluster } from '../../cluster/docker-cluster.ts'
import type { Container, File } from '../../docker/containers.ts'
import { aliasesOf, findNode } from '../../project/network.ts'
import { BIN, PATH, STEP_LIMIT_MS } from '../terminal.ts'
import { knownKeys, tokenFile } from './keys.ts'
import { type Context, done, failed, type Response, type Stub } from './stub.ts'

/** Longer than the limit of a step, so that the step times out first. */
const SSH_LIMIT_MS = 2 * STEP_LIMIT_MS

export const ssh: Stub<readonly string[]> = {
  names: ['ssh'],
  parse: (args) => args,
  async run([host = '', command = ''], context) {
    const { docker, input, state } = context
    const options = { withinMs: SSH_LIMIT_MS, env: { PATH }, input, encoding: 'latin1' } as const
    const { secondRegion } = docker
    const cluster = host === secondRegion.balancerName ? secondRegion : docker
    if (
      [...aliasesOf(docker.names.balancerHost, docker.names), cluster.balancerName].includes(host)
    ) {
      if (await isPartitioned(cluster, 'balancer')) return failed(timedOut(host), 255)
      return sshToBalancer(cluster.balancer, command, options)
    }
    const shell = await logIn(host, context).catch((error: unknown) => {
      if (error instanceof HostUnreachable) return error
      throw error
    })
    if (shell instanceof HostUnreachable) return failed(shell.message, 255)
    if (/\b(vault|bao)\b/.test(command))
      await shell.put([tokenFile(state(knownKeys).now.rootToken)])
    return shell.exec(['bash', '-c', command], options)
  },
}

/** The container for a shell on a node, with the stubs. @throws {HostUnreachable} with the message of ssh */
export async function logIn(
  name: string,
  { docker, install }: Pick<Context, 'docker' | 'install'>,
): Promise<Container> {
  const host = findNode(name, docker.names) ?? name
  if (!docker.allNodes.includes(host)) {
    throw new HostUnreachable(`ssh: Could not resolve hostname ${host}: Name or service not known`)
  }
  if (await isPartitioned(docker, host)) throw new HostUnreachable(timedOut(host))
  if (!(await docker.isThere(host))) {
    throw new HostUnreachable(`ssh: connect to host ${host} port 22: No route to host`)
  }
  const shell = await docker.shellOn(host)
  // As from the operator's host, nothing outside of the cluster can be reached.
  await shell.script(
    'ip route del default 2> /dev/null || true; id vault > /dev/null 2>&1 || useradd -r vault',
  )
  await install(shell, host)
  return shell
}

/** Only a region can be partitioned. Elsewhere, a slow response may only mean that this host is busy. */
export const isPartitioned = async (cluster: DockerCluster, name: string): Promise<boolean> =>
  cluster.data.dns !== undefined && !(await cluster.isReachable(name))

/** The load balancer has no second container: while HAProxy is down, only `systemctl` works there. */
async function sshToBalancer(
  balancer: Container,
  command: string,
  options: Parameters<Container['exec']>[1],
): Promise<Response> {
  const [, verb] = /^(?:sudo )?systemctl (start|stop|restart) haproxy$/.exec(command) ?? []
  if (verb !== undefined) {
    await balancer[verb as 'start' | 'stop' | 'restart']()
    return done('')
  }
  if (!(await balancer.state())?.running) {
    return failed(
      'HAProxy is down; until it runs, the sandbox supports only "systemctl start haproxy"',
      1,
    )
  }
  await balancer.put([
    {
      path: `${BIN}/sudo`,
      content: readFileSync(join(import.meta.dirname, '../bin/sudo')),
      mode: 0o755,
    },
    BALANCER_SYSTEMCTL,
  ])
  return balancer.exec(['bash', '-c', command], options)
}

/** A host cannot be reached. */
export class HostUnreachable extends Error {
  override readonly name = 'HostUnreachable'
}

const timedOut = (host: string): string =>
  `ssh: connect to host ${host} port 22: Connection timed out`

const BALANCER_SYSTEMCTL: File = {
  path: `${BIN}/systemctl`,
  content: `#!/bin/bash
case $1 in
  reload) ${RELOAD_BALANCER} ;;
  is-active) echo active ;;
  *) exit 1 ;;
esac
`,
  mode: 0o755,
}
