import { hash } from 'node:crypto'
import { lookup } from 'node:dns/promises'
import { existsSync, readFileSync } from 'node:fs'
import { freemem, homedir, networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type Dockerode from 'dockerode'
import { formatMs, minutes } from '../../lib/time.ts'
import { isPodman } from './containers.ts'
import { rememberRequests } from './external-changes.ts'
import { inspectOwnContainer } from './own-container.ts'

export type Engine = {
  readonly docker: Dockerode
  /** Container IP addresses are reachable from this process. */
  readonly isLocal: boolean
  /** A rootless engine gives containers fewer privileges. */
  readonly isRootless: boolean
  /** The product and its version, such as `Docker 28.5.2` or `Podman 5.4.2`. */
  readonly title: string
  /** The host's operating system, such as `Debian GNU/Linux 12 (bookworm)`. */
  readonly os: string
  /** The architecture in the form of `process.arch`: `x64`, `arm64`. */
  readonly arch: string
  /** CPU cores of the Docker host, which is a VM on macOS. */
  readonly cores: number
  readonly memoryBytes: number
  /** The folder on the Docker host that holds containers and volumes. */
  readonly dataFolder: string
}

/** Minor version of the API of Docker 20.10. */
const OLDEST_API = 41
const RESPONSE_WITHIN_MS = 15_000
/** This path exists only in the network namespace of the Docker host. */
const BRIDGE = '/sys/class/net/docker0'
/** AWS rejects requests with a larger clock skew. */
const MAX_SKEW_MS = minutes(5)

/** How far the containers' clock is ahead of this process's clock. */
let skewMs = 0

/**
 * Returns Unix time in containers, in ms. On macOS, Docker's VM has its own clock, which can be seconds
 * behind after a sleep.
 */
export const timeInContainers = (): number => Date.now() + skewMs

/**
 * Connects to the engine that the `docker` command uses, or else to one of the usual sockets.
 * @throws {EngineMissing} with the fix, when this host has none or it is too old
 */
export async function connectEngine(): Promise<Engine> {
  const docker = await createClient()
  await refuseRemoteHost(docker)
  rememberRequests(docker)
  const from = Date.now()
  const asked = Promise.all([docker.version(), docker.info()])
  const response = await Promise.race([
    asked,
    sleep(RESPONSE_WITHIN_MS, undefined, { ref: false }),
  ]).catch((cause: NodeJS.ErrnoException) => {
    throw new EngineMissing(fixes[cause.code ?? ''] ?? `Docker does not work: ${cause.message}`)
  })
  if (response === undefined) {
    throw new EngineMissing(
      `Docker did not respond within ${RESPONSE_WITHIN_MS / 1000} s: restart it`,
    )
  }
  const [{ Version, ApiVersion, Arch }, info] = response
  if (Number(ApiVersion.split('.')[1]) < OLDEST_API) {
    throw new EngineMissing(`Docker ${Version} is too old: install version 20.10 or newer`)
  }
  const skew = measureSkew(Date.parse(info.SystemTime), from)
  if (Math.abs(skew) > MAX_SKEW_MS) {
    throw new EngineMissing(
      `the clock of the Docker host is off by ${formatMs(Math.abs(skew))}: restart Docker`,
    )
  }
  skewMs = skew
  const isRootless = /\brootless\b/.test(String(info.SecurityOptions))
  return {
    docker,
    isLocal:
      (!isRootless && isOnThisHost(info)) || (await inspectOwnContainer(docker)) !== undefined,
    isRootless,
    title: `${(await isPodman(docker)) ? 'Podman' : 'Docker'} ${Version}`,
    os: info.OperatingSystem,
    arch: Arch === 'amd64' ? 'x64' : Arch,
    cores: info.NCPU,
    memoryBytes: info.MemTotal,
    dataFolder: info.DockerRootDir,
  }
}

/**
 * Returns the engine's clock skew in ms: how far its timestamp `theirs` lies outside the duration
 * of the request, which began at `from`. Returns 0 if the engine sent no timestamp.
 */
const measureSkew = (theirs: number, from: number): number =>
  theirs - Math.min(Math.max(theirs, from), Date.now()) || 0

async function createClient(): Promise<Dockerode> {
  // A snapshot test with --binary holds key shares, and needs neither this package nor ssh2 and gRPC.
  const { default: Dockerode } = await import('dockerode')
  const sockets = [
    '/var/run/docker.sock',
    `${process.env.XDG_RUNTIME_DIR}/docker.sock`,
    join(homedir(), '.docker/run/docker.sock'),
    `${process.env.XDG_RUNTIME_DIR}/podman/podman.sock`,
  ]
  const socket = sockets.find((path) => existsSync(path))
  const host = process.env.DOCKER_HOST || readContextHost() || (socket && `unix://${socket}`)
  // Makes testcontainers use the same engine. Its own search order could find a different one.
  if (host) process.env.DOCKER_HOST = host
  try {
    return new Dockerode()
  } catch (cause) {
    throw new EngineMissing(`DOCKER_HOST is wrong: ${(cause as Error).message}`)
  }
}

/** Returns the host of the current Docker context. Colima, OrbStack and rootless Docker set one. */
export function readContextHost(): string | undefined {
  const folder = process.env.DOCKER_CONFIG || join(homedir(), '.docker')
  const read = (path: string) => JSON.parse(readFileSync(join(folder, path), 'utf8'))
  try {
    const name = process.env.DOCKER_CONTEXT || read('config.json').currentContext
    return read(`contexts/meta/${hash('sha256', name)}/meta.json`).Endpoints.docker.Host
  } catch {
    return undefined // no context is selected, or the default one
  }
}

/** Rejects a remote engine, because ports are published only on its host's loopback address. */
async function refuseRemoteHost({ modem }: Dockerode): Promise<void> {
  if (!('host' in modem) || typeof modem.host !== 'string') return
  const { host } = modem
  const found = await lookup(host).catch(() => undefined) // the next request says what is wrong
  const own = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses)
  if (own.some(({ address }) => address === found?.address)) return
  // An unresolvable name counts as remote only for ssh://, where it may be an SSH alias.
  if (!found && !process.env.DOCKER_HOST?.startsWith('ssh:')) return
  throw new EngineMissing(
    `DOCKER_HOST or your Docker context points to another host, ${host}, whose containers are unreachable from here: run vault-drill on that host, or in a container that has its /var/run/docker.sock. To use the local Docker: DOCKER_HOST=unix:///var/run/docker.sock`,
  )
}

const fixes: Readonly<Record<string, string>> = {
  ENOENT:
    'Docker is not installed or not started: start it, install it (on Debian or Ubuntu: ' +
    'apt-get install docker.io), or set DOCKER_HOST. ' +
    'In a container, add -v /var/run/docker.sock:/var/run/docker.sock',
  ECONNREFUSED:
    process.platform === 'darwin'
      ? 'Docker is not started: open Docker Desktop or OrbStack, or run "colima start"'
      : 'Docker is not started: systemctl start docker, or set DOCKER_HOST',
  EACCES:
    'this user may not use Docker: usermod -aG docker USER, then log in again. ' +
    'In a container, run as root, and under SELinux add --security-opt label=disable',
}

/**
 * Whether this process shares a network with the engine. That is not so with Docker Desktop, or in
 * a container that only mounts the engine's socket.
 */
function isOnThisHost(info: { readonly OperatingSystem: string }): boolean {
  return (
    process.platform === 'linux' &&
    (process.env.DOCKER_HOST || 'unix://').startsWith('unix://') &&
    !info.OperatingSystem.includes('Docker Desktop') &&
    existsSync(BRIDGE)
  )
}

/**
 * Returns the memory available to containers, in bytes. On macOS, that is the size of Docker's VM,
 * because macOS reports reclaimable memory as used. On Linux, this process's cgroup limit applies
 * only if Docker runs in the same container, as on CI runners in Kubernetes.
 */
export function getAvailableMemory({ memoryBytes }: Engine): number {
  if (process.platform !== 'linux') return memoryBytes - 2 ** 30 // for the VM's own system
  const limit = existsSync(BRIDGE) ? process.constrainedMemory() : 0
  return Math.min(freemem(), memoryBytes, limit || memoryBytes)
}

export class EngineMissing extends Error {
  override readonly name = 'EngineMissing'
  readonly exitCode = 10
}
