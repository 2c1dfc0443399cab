import { relative, resolve } from 'node:path/posix'
import { pipeline, Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import type Dockerode from 'dockerode'
import tar from 'tar-stream'
import type { ExecOptions, OpenOptions } from '../../cluster/shell.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { ExplainedError } from '../../lib/explained-error.ts'
import type { File, Folder } from '../../lib/files.ts'
import type { Endpoint } from '../../lib/http.ts'
import { quoteLastLines } from '../../lib/quote-lines.ts'
import { say } from '../../lib/say.ts'
import { maskSecrets } from '../../lib/secret.ts'
import { formatMs } from '../../lib/time.ts'
import { NotYet, pause, until } from '../../lib/until.ts'

const HEADER_BYTES = 8

/** Stands in for "no memory limit". Docker cannot remove a limit, as it reads 0 as "unchanged". */
const UNLIMITED_BYTES = 2 ** 50

/**
 * Demultiplexes a container's stdout and stderr, in order of arrival. Each frame has a header that
 * ends in its length. The client library does this recursively, and overflows the stack on a log of
 * some thousand lines.
 */
export async function* demultiplex(
  chunks: AsyncIterable<Buffer | string> | Iterable<Buffer>,
): AsyncGenerator<Buffer> {
  let rest = Buffer.alloc(0)
  for await (const chunk of chunks) {
    rest = Buffer.concat([rest, chunk as Buffer])
    const pieces: Buffer[] = []
    let from = 0
    while (rest.length - from >= HEADER_BYTES) {
      const to = from + HEADER_BYTES + rest.readUInt32BE(from + 4)
      if (to > rest.length) break
      pieces.push(rest.subarray(from + HEADER_BYTES, to))
      from = to
    }
    yield Buffer.concat(pieces)
    rest = rest.subarray(from)
  }
}

/**
 * A DNS server that never responds. Without it, Docker 28 and newer resolves public names, even for
 * a container without a route to the outside.
 */
export const NO_DNS = '127.0.0.1'

/** A number is a TCP port. */
type Port = number | `${number}/udp`

const formatPort = (port: Port): string => (typeof port === 'number' ? `${port}/tcp` : port)

export type ContainerSpec = {
  readonly name: string
  readonly image: { readonly reference: string; readonly entrypoint: readonly string[] }
  /** Overrides the image's entrypoint. */
  readonly entrypoint?: readonly string[]
  readonly command?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  readonly labels: Readonly<Record<string, string>>
  readonly hostname?: string
  /** A network with an optional fixed `ip`, or the network namespace of another container. */
  readonly network: { readonly name: string; readonly ip?: string } | { readonly of: string }
  /** The container whose PID namespace to join, so that the kernel kills both together. */
  readonly endsWith?: string
  /** Joins the PID namespace of the engine's host. */
  readonly seesHostProcesses?: true
  /** Keeps stdin open until the attached client exits. */
  readonly hasInput?: true
  /** Entries of /etc/hosts: `name:address`. */
  readonly hosts?: readonly string[]
  /** DNS server for names that Docker does not know. */
  readonly dns?: string
  /** Volume name → path inside. As in Compose, `PATH:ro` is read-only. */
  readonly volumes?: Readonly<Record<string, string>>
  /** Ports that are published on the host's loopback address. */
  readonly publish?: readonly Port[]
  readonly files?: readonly File[]
  readonly folders?: readonly Folder[]
  /** UID and GID of the container's processes. Defaults to root. */
  readonly user?: number
  readonly capabilities?: readonly string[]
  /** The container gets only `capabilities`, none of Docker's defaults, and cannot gain more. */
  readonly dropsPrivileges?: true
  /**
   * Keeps what the container writes off the engine's disk: its root is read-only, these folders are
   * tmpfs, and it has no log. Read its output with `attach`.
   */
  readonly inMemory?: readonly string[]
  /** Turns seccomp off. */
  readonly isUnconfined?: true
  /** Lifts the restrictions that prevent nested containers. */
  readonly nestsContainers?: true
  /** Relative CPU weight; the default is 1024. */
  readonly cpuShares?: number
  readonly sysctls?: Readonly<Record<string, string>>
}

/**
 * A handle that refers to a container by name. A replacement container keeps the name, so the
 * handle stays valid, also in another process.
 */
export class Container {
  readonly name: string
  readonly raw: Dockerode.Container

  constructor(docker: Dockerode, name: string) {
    this.name = name
    this.raw = docker.getContainer(name)
  }

  async start(): Promise<void> {
    await this.raw.start().catch(ignore(304)) // already running
  }

  /** Sends SIGTERM, and SIGKILL after the grace period. */
  async stop(graceSeconds = 10): Promise<void> {
    await this.raw.stop({ t: graceSeconds }).catch(ignore(304, 404))
  }

  async restart(): Promise<void> {
    await this.raw.restart({ t: 10 })
  }

  async kill(signal: string): Promise<void> {
    await this.raw.kill({ signal })
  }

  /** Freezes all processes. The kernel still accepts connections, but nothing responds. */
  async pause(): Promise<void> {
    await this.raw.pause()
  }

  async unpause(): Promise<void> {
    await this.raw.unpause()
  }

  /** Limits memory and disables swap, also across restarts. Without `bytes`, lifts the limit. */
  async limitMemory(bytes = UNLIMITED_BYTES): Promise<void> {
    // Docker ignores MemorySwap: -1 on a running container, and the old value would cap Memory.
    await this.raw.update({ Memory: bytes, MemorySwap: bytes })
  }

  /** Returns the memory limit in bytes, if there is one. */
  async memoryLimit(): Promise<number | undefined> {
    const seen = await this.raw.inspect().catch(ignore(404))
    return seen && getMemoryLimit(seen)
  }

  /** Returns `undefined` if the container does not exist. */
  async state() {
    const seen = await this.raw.inspect().catch(ignore(404))
    if (seen === undefined) return undefined
    const { Running, Paused, ExitCode, Pid, StartedAt } = seen.State
    return {
      running: Running,
      paused: Paused,
      exitCode: ExitCode,
      pid: Pid,
      startedAt: StartedAt, // ISO 8601
      image: seen.Image, // the ID: `sha256:…`
    }
  }

  /** Returns an ID that changes each time the container starts. */
  async bootId(): Promise<string> {
    return `${this.name} ${(await this.state())?.pid ?? 0}`
  }

  /** Waits until the container exits, and returns its exit status. */
  async wait(): Promise<number> {
    return (await this.raw.wait()).StatusCode
  }

  /**
   * Returns the container's IP address in a network.
   * @throws if the container does not run, or gets no address
   */
  readIp(network: string): Promise<string> {
    return this.#waitForNetwork(`an address in ${network}`, ({ NetworkSettings }) => {
      const ip = NetworkSettings.Networks[network]?.IPAddress
      if (!ip) throw new NotYet('the engine shows no address')
      return ip
    })
  }

  /**
   * Returns the address at which this host reaches a port of the container. A published port can
   * change with each start, and may be forwarded only seconds later, so poll for the first response.
   * @throws if the container does not run, or the engine shows no address
   */
  endpoint(port: Port): Promise<Endpoint> {
    return this.#waitForNetwork(`an address for port ${port}`, (seen) => findEndpoint(seen, port))
  }

  /** Polls `find`, because Docker Desktop completes the network settings after the start. */
  async #waitForNetwork<T>(what: string, find: (seen: Inspected) => T): Promise<T> {
    const probe = async () => {
      const seen = await this.raw.inspect().catch(ignore(404))
      return seen?.State.Running ? find(seen) : undefined
    }
    const found = await until(`${this.name} has ${what}`, probe, { withinMs: 30_000 })
    if (found === undefined) throw new Error(`${this.name} lacks ${what}: it is not running`)
    return found
  }

  /**
   * Runs a command in the container. `output` has stdout and stderr; use `latin1` for binary data.
   * `user` is a UID, and defaults to the container's user. Only root has capabilities.
   * @throws {ExecTimeoutError} after `withinMs`; the command may still be running
   */
  async exec(
    command: readonly string[],
    { withinMs, env = {}, user, input, encoding = 'utf8' }: ExecOptions & { user?: number },
  ): Promise<{ readonly exitCode: number; readonly output: string }> {
    const exec = await this.raw.exec({
      ...buildExecOptions(command, { env }),
      ...(user && { User: `${user}:${user}` }),
      AttachStdin: input !== undefined,
    })
    const stream = await exec.start({ hijack: input !== undefined, stdin: input !== undefined })
    const timeOut = () => new ExecTimeoutError(this.name, command, withinMs)
    const timer = setTimeout(() => stream.destroy(timeOut()), withinMs)
    const deadlineMs = performance.now() + withinMs
    try {
      if (input !== undefined) stream.end(input)
      const output = (await buffer(demultiplex(stream))).toString(encoding)
      let seen = await exec.inspect()
      // The output can end before the engine has recorded the exit.
      while (seen.Running) {
        if (performance.now() > deadlineMs) throw timeOut()
        await pause(10)
        seen = await exec.inspect()
      }
      return { exitCode: seen.ExitCode ?? -1, output }
    } finally {
      clearTimeout(timer)
    }
  }

  /** Starts a process in the container with stdin open. `output` has stdout and stderr. */
  async open(command: readonly string[], options: OpenOptions) {
    const exec = await this.raw.exec(buildExecOptions(command, options))
    const stream = await exec.start({ hijack: true, stdin: true })
    const output = Readable.from(demultiplex(stream)).setEncoding('utf8')
    output.on('error', () => {}) // the caller listens for `close`
    return { stream, output }
  }

  /** Starts a process in the container, with a pseudo-terminal. */
  async openTty(command: readonly string[], options: OpenOptions) {
    const exec = await this.raw.exec({ ...buildExecOptions(command, options), Tty: true })
    const stream = await exec.start({ hijack: true, stdin: true, Tty: true })
    return { stream, resize: (w: number, h: number) => void exec.resize({ w, h }) }
  }

  /** Runs a shell script in the container. @throws {Error} on a non-zero exit status */
  async script(script: string, withinMs = 15_000): Promise<string> {
    const { exitCode, output } = await this.exec(['sh', '-c', `exec 2>&1; ${script}`], { withinMs })
    if (exitCode === 0) return output
    const command = script.replaceAll(/\s*\n\s*/g, '; ').slice(0, 120)
    const because = `"${command}" in ${this.name} ended with ${exitCode}`
    const error = new ExplainedError({ because, output: quoteLastLines(maskSecrets(output)) })
    // Most callers quote the message within one line of their own.
    error.message = `${because}: ${output.trim().split('\n').at(-1)}`
    throw error
  }

  /** @param root a folder that exists, and contains all these paths */
  async put(files: readonly File[], folders: readonly Folder[] = [], root = '/'): Promise<void> {
    if (files.length + folders.length === 0) return
    const pack = tar.pack()
    const nameEntry = (path: string) => relative(root, resolve('/', path))
    for (const { path, mode = 0o755, owner = 0 } of folders) {
      pack.entry({ name: nameEntry(path), type: 'directory', mode, uid: owner, gid: owner })
    }
    for (const { path, content, mode = 0o644, owner = 0, mtime = new Date() } of files) {
      pack.entry({ name: nameEntry(path), mode, mtime, uid: owner, gid: owner }, content)
    }
    pack.finalize()
    await this.raw.putArchive(pack as unknown as NodeJS.ReadableStream, { path: root })
  }

  /** Whether a path exists, also in a stopped container. */
  async has(path: string): Promise<boolean> {
    return (await this.resolvePath(path)) !== undefined
  }

  /** Returns a path, or its final target if it is a symlink; `undefined` if it does not exist. */
  async resolvePath(path: string): Promise<string | undefined> {
    const response = await this.raw.infoArchive({ path }).catch(ignore(404))
    if (response === undefined) return undefined
    response.resume() // an unread response keeps its socket, and so this process, alive
    const stat = Buffer.from(response.headers['x-docker-container-path-stat'], 'base64')
    return JSON.parse(String(stat)).linkTarget || path
  }

  /** Replaces a file with a symlink. A process that runs the old file is not affected. */
  async link(path: string, target: string): Promise<void> {
    const pack = tar.pack()
    pack.entry({ name: path.replace(/^\//, ''), type: 'symlink', linkname: target })
    pack.finalize()
    await this.raw.putArchive(pack as unknown as NodeJS.ReadableStream, { path: '/' })
  }

  /** Reads a file, also from a stopped container. @throws when it does not exist */
  async read(path: string): Promise<Buffer> {
    return buffer(await this.openFile(path))
  }

  /** Streams a file of any size. The caller must destroy the stream. */
  async openFile(path: string): Promise<Readable> {
    const extract = tar.extract()
    // Listen at once. The entry would be missed if the caller reads the stream only later.
    const entries = extract[Symbol.asyncIterator]()
    const archive = await this.raw.getArchive({ path })
    pipeline(archive, extract as unknown as NodeJS.WritableStream, () => {}) // `extract` emits errors
    const content = async function* () {
      const { done, value } = await entries.next()
      if (!done) yield* value
    }
    return Readable.from(content(), { objectMode: false }).once('close', () => extract.destroy())
  }

  /** Returns the log, or its last `tail` lines. */
  logs(tail?: number): Promise<string> {
    return this.#readLog(tail === undefined ? {} : { tail })
  }

  /** Returns the log with an ISO 8601 timestamp on each line. `since` is Unix time in seconds. */
  timedLogs(range: { readonly tail?: number; readonly since?: string } = {}): Promise<string> {
    return this.#readLog({ timestamps: true, ...range })
  }

  async #readLog(options: Omit<Dockerode.ContainerLogsOptions, 'follow'>): Promise<string> {
    const framed = await this.raw.logs({ stdout: true, stderr: true, ...options })
    return (await buffer(demultiplex([framed]))).toString('utf8')
  }

  /** Returns stdout and stderr from now on. Call it before the start to miss nothing. */
  async attach(): Promise<Readable> {
    const stream = await this.raw.attach({ stream: true, stdout: true, stderr: true })
    const output = Readable.from(demultiplex(stream), { objectMode: false })
    return output.on('error', () => {}) // the container was removed
  }

  /** Yields each line that the container logs from now on, after its last `tail` lines. */
  async *followLog(tail = 0): AsyncGenerator<string> {
    const stream = await this.raw.logs({ stdout: true, stderr: true, follow: true, tail })
    const decoder = new TextDecoder()
    let rest = ''
    for await (const piece of demultiplex(stream)) {
      const lines = `${rest}${decoder.decode(piece, { stream: true })}`.split('\n')
      rest = lines.pop() ?? ''
      yield* lines
    }
  }

  /** Removes the container and waits until it is gone. Idempotent. */
  async remove(): Promise<void> {
    // Podman would wait 10 s, and then kill it without an event, which looks like an external act.
    await this.raw.kill({ signal: 'SIGKILL' }).catch(() => {}) // the removal reports any problem
    await this.raw.remove({ force: true, v: true }).catch(ignore(404, 409))
    // 409: removal is already in progress.
    const isGone = async () => {
      if ((await this.state()) !== undefined) throw new NotYet('the container still exists')
    }
    await until(`${this.name} is removed`, isGone, { withinMs: 30_000 })
  }

  /** Removes a container that has done its work. A failure is printed, not thrown. */
  discard = (): Promise<void> => this.remove().catch(sayNotRemoved);

  [Symbol.asyncDispose] = this.discard
}

type Inspected = Dockerode.ContainerInspectInfo

/**
 * Returns the endpoint of a port. A container publishes ports if this host has no route to it, so
 * only a container that publishes none is reached by its own address.
 * @throws {NotYet} while the engine does not show that endpoint
 */
export function findEndpoint(
  { HostConfig, NetworkSettings }: Pick<Inspected, 'HostConfig' | 'NetworkSettings'>,
  port: Port,
): Endpoint {
  const published = Object.keys(HostConfig.PortBindings ?? {})
  if (published.length === 0) {
    const host = Object.values(NetworkSettings.Networks)[0]?.IPAddress
    if (!host) throw new NotYet('the engine shows no address')
    return { host, port: Number.parseInt(String(port), 10) }
  }
  const hostPort = Number(NetworkSettings.Ports?.[formatPort(port)]?.[0]?.HostPort)
  if (hostPort > 0) return { host: '127.0.0.1', port: hostPort }
  throw new NotYet(
    published.includes(formatPort(port))
      ? 'the engine shows no host port; restart Docker if this happens again'
      : `the container publishes only ${published.join(', ')}`,
  )
}

/** Returns the memory limit of an inspected container in bytes, if there is one. */
export const getMemoryLimit = ({ HostConfig: { Memory } }: Inspected): number | undefined =>
  Memory === 0 || Memory === UNLIMITED_BYTES ? undefined : Memory

/** Reports a failed clean-up, which must not change a verdict. */
export const sayNotRemoved = (problem: unknown): void =>
  say(
    `some containers or volumes were not removed, and the next run tries again: ${getErrorMessage(problem)}`,
  )

const buildExecOptions = (command: readonly string[], { env, cwd }: Partial<OpenOptions>) => ({
  Cmd: [...command],
  Env: formatEnv(env),
  WorkingDir: cwd,
  AttachStdin: true,
  AttachStdout: true,
  AttachStderr: true,
})

/** The Docker settings that let a container run containers, apart from Linux capabilities. */
const NESTING: Dockerode.HostConfig & { readonly CgroupnsMode: string } = {
  SecurityOpt: ['seccomp=unconfined', 'apparmor=unconfined', 'label=disable'],
  MaskedPaths: [],
  ReadonlyPaths: [],
  CgroupnsMode: 'private',
  DeviceCgroupRules: ['a *:* rwm'],
  Devices: [{ PathOnHost: '/dev/kmsg', PathInContainer: '/dev/kmsg', CgroupPermissions: 'rwm' }],
}

/** Creates a container and copies its files into it, without starting it. */
export async function createContainer(docker: Dockerode, spec: ContainerSpec): Promise<Container> {
  const { network, publish = [] } = spec
  const image = spec.image.reference
  await docker.createContainer({
    name: spec.name,
    Image: image,
    Entrypoint: [...(spec.entrypoint ?? spec.image.entrypoint)],
    ...(spec.command && { Cmd: [...spec.command] }),
    // Default to root, because the image's own user could not write to a new volume.
    User: `${spec.user ?? 0}:${spec.user ?? 0}`,
    StopSignal: 'SIGTERM',
    Env: formatEnv(spec.env),
    Labels: { ...spec.labels },
    Healthcheck: NO_HEALTH_CHECK,
    ...(spec.hostname && { Hostname: spec.hostname }),
    ...(spec.hasInput && { OpenStdin: true, StdinOnce: true }),
    ExposedPorts: Object.fromEntries(publish.map((port) => [formatPort(port), {}])),
    HostConfig: {
      NetworkMode: 'of' in network ? `container:${network.of}` : network.name,
      ...(spec.endsWith && { PidMode: `container:${spec.endsWith}` }),
      ...(spec.seesHostProcesses && { PidMode: 'host' }),
      ExtraHosts: [...(spec.hosts ?? [])],
      ...(spec.dns && { Dns: [spec.dns] }),
      Mounts: await resolveMounts(docker, { ...spec, image }, toMounts(spec.volumes)),
      PortBindings: Object.fromEntries(
        publish.map((port) => [formatPort(port), [{ HostIp: '127.0.0.1', HostPort: '' }]]),
      ),
      // The binary in some Vault images, such as 2.0.1, does not start without IPC_LOCK.
      CapAdd: ['IPC_LOCK', ...(spec.capabilities ?? [])],
      ...(spec.dropsPrivileges && {
        CapDrop: ['ALL'],
        CapAdd: [...(spec.capabilities ?? [])],
        SecurityOpt: ['no-new-privileges'],
      }),
      ...(spec.isUnconfined && { SecurityOpt: ['seccomp=unconfined'] }),
      ...(spec.nestsContainers && NESTING),
      ...(spec.cpuShares && { CpuShares: spec.cpuShares }),
      ...(spec.sysctls && { Sysctls: { ...spec.sysctls } }),
      LogConfig: { Type: 'json-file', Config: { 'max-size': '50m' } },
      ...(spec.inMemory && {
        ReadonlyRootfs: true,
        Tmpfs: Object.fromEntries(spec.inMemory.map((folder) => [folder, ''])),
        LogConfig: { Type: 'none', Config: {} },
      }),
    },
    ...('of' in network || network.ip === undefined
      ? {}
      : {
          NetworkingConfig: {
            EndpointsConfig: { [network.name]: { IPAMConfig: { IPv4Address: network.ip } } },
          },
        }),
  })
  const container = new Container(docker, spec.name)
  // Docker before 24 starts a process for each upload, which costs as much as a container's start.
  const uploads = splitByVolume((await isPodman(docker)) ? spec : { ...spec, volumes: {} })
  for (const { root, files, folders } of uploads) await container.put(files, folders, root)
  return container
}

const podmanByClient = new WeakMap<Dockerode, boolean>()

/** Whether the engine behind Docker's API is Podman. */
export async function isPodman(docker: Dockerode): Promise<boolean> {
  const found =
    podmanByClient.get(docker) ??
    /Podman/.test((await docker.version()).Components?.[0]?.Name ?? '')
  podmanByClient.set(docker, found)
  return found
}

/**
 * Returns the mounts with `/var/run` in their targets replaced by the folder that it links to in the
 * image. Docker 29.5.1 cannot copy files into a container with a mount below that symlink (moby
 * #52653). In some images, such as distroless ones, it is no symlink, and `/run` is another folder.
 */
export async function resolveMounts(
  docker: Dockerode,
  { name, image, labels }: Pick<ContainerSpec, 'name' | 'labels'> & { readonly image: string },
  mounts: readonly Dockerode.MountSettings[],
): Promise<Dockerode.MountSettings[]> {
  const varRun = /^\/var\/run(?=\/|$)/
  if (!mounts.some(({ Target }) => varRun.test(Target))) return [...mounts]
  await using unstarted = await createContainer(docker, {
    name: `${name}-unstarted`,
    image: { reference: image, entrypoint: ['none'] }, // Docker requires a command
    labels,
    network: { name: 'none' },
  })
  const folder = resolve('/var', (await unstarted.resolvePath('/var/run')) ?? 'run')
  return mounts.map((mount) => ({ ...mount, Target: mount.Target.replace(varRun, () => folder) }))
}

/**
 * Groups the files and folders of a new container by the mount that holds them, outermost first.
 * While a container is stopped, Podman writes to a volume only if the upload names a path in it.
 */
export function splitByVolume(spec: Pick<ContainerSpec, 'files' | 'folders' | 'volumes'>) {
  const { files = [], folders = [], volumes } = spec
  const roots = ['/', ...toMounts(volumes).map(({ Target }) => Target)].sort()
  const findRoot = (path: string) => roots.findLast((root) => path.startsWith(`${root}/`)) ?? '/'
  return roots
    .map((root) => ({
      root,
      files: files.filter(({ path }) => findRoot(path) === root),
      folders: folders.filter(({ path }) => findRoot(path) === root),
    }))
    .filter((each) => each.files.length + each.folders.length > 0)
}

/** Formats variables as `NAME=value`. */
export const formatEnv = (env: ContainerSpec['env'] = {}): string[] =>
  Object.entries(env).map(([name, value]) => `${name}=${value}`)

/** Converts `volumes` of a {@link ContainerSpec} for Docker's API. */
export const toMounts = (volumes: ContainerSpec['volumes'] = {}): Dockerode.MountSettings[] =>
  Object.entries(volumes).map(([Source, path]) => {
    const ReadOnly = path.endsWith(':ro')
    // Docker would copy the image's files into an empty volume, even through a read-only mount.
    const VolumeOptions = { NoCopy: ReadOnly } as never
    return { Type: 'volume', Source, Target: path.replace(/:ro$/, ''), ReadOnly, VolumeOptions }
  })

/** Docker reports each health check as an exec event, which would look like an external change. */
export const NO_HEALTH_CHECK = { Test: ['NONE'] }

/** Ignores these HTTP statuses, such as 404 when removing what does not exist. */
export const ignore =
  (...statuses: readonly number[]) =>
  (error: unknown): undefined => {
    if (!statuses.includes((error as { statusCode?: number }).statusCode ?? 0)) throw error
  }

/**
 * Whether this error or one of its causes is a Docker failure or an exec timeout. Neither says
 * anything about the cluster.
 */
export function isDockerError(error: unknown): boolean {
  if (!(error instanceof Error) || CANNOT_BE_KILLED.test(error.message)) return false
  const { statusCode = 0, address = '' } = error as { statusCode?: number; address?: string }
  const isDocker =
    error instanceof ExecTimeoutError || statusCode >= 500 || address.endsWith('docker.sock')
  return isDocker || isDockerError(error.cause)
}

/** Docker's error for a server that is blocked on disk I/O: status 500, but no Docker failure. */
const CANNOT_BE_KILLED = /can ?not be killed|did not receive an exit event/

export class ExecTimeoutError extends Error {
  override readonly name = 'ExecTimeoutError'
  constructor(container: string, command: readonly string[], withinMs: number) {
    const text = command.join(' ').slice(0, 120)
    super(`"${text}" in ${container} did not end within ${formatMs(withinMs)}`)
  }
}
