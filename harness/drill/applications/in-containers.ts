import { existsSync, realpathSync, statSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'
import { parseEnv } from 'node:util'
import { buildContainerEnvironment } from '../../cluster/client-environment.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { PodContainer, PodContainerSpec, PodSpec } from '../../cluster/pod.ts'
import type { File } from '../../lib/files.ts'
import { decodeUserText } from '../../lib/read-file.ts'
import { hours, minutes } from '../../lib/time.ts'
import { NotYet, until } from '../../lib/until.ts'
import type { InCompose } from '../../verdict/record/applications.ts'
import { CLOCK_PATH } from './clock.ts'
import { type AppMount, type AppService, isBelow, readCompose } from './compose.ts'
import { readFile, readFolder, toEnvFile } from './files.ts'
import { HealthChecker } from './health-checker.ts'
import { ApplicationFailed, type Deployment } from './instance.ts'

/**
 * Creates the containers of one instance, without starting them.
 * @param written files from the application's scripts, which override those beside the Compose file
 * @throws {WrongInput} for a mistake in the Compose file
 */
export async function createInContainers(
  cluster: Cluster,
  application: InCompose,
  spec: Pick<PodSpec, 'name' | 'onResponse'>,
  written: readonly File[],
): Promise<Deployment> {
  const access = buildContainerEnvironment(cluster)
  const variables = { ...access.variables, DRILL_CLOCK: CLOCK_PATH }
  const { services } = readCompose(application, variables)
  const sources = new Sources(dirname(application.compose), written)
  const specs = services.map((service): PodContainerSpec => {
    const { name, image, entrypoint, command, user, workingDir, restart } = service
    const { mounts, files } = sources.mount(service.mounts)
    const env = { ...variables, ...sources.readVariables(service), ...service.environment }
    const program = { image, entrypoint, command, user, workingDir, restart, env }
    return { name, ...program, mounts, files: [...access.files, ...files] }
  })
  const { volumes } = sources
  const pod = await cluster.applications.createPod({ ...spec, volumes, containers: specs })
  const members = services.map((service) => {
    const container = pod.containers.get(service.name) as PodContainer
    const checker = service.check && new HealthChecker(container, service.check)
    return { service, container, checker }
  })
  const states = await Promise.all(members.map(({ container }) => container.state()))
  const envFiles = specs.map(({ env }) => toEnvFile(env))
  const closeCheckers = () => members.map(({ checker }) => checker?.close())
  return {
    images: [...new Set(states.map((state) => state?.image))].join(', '),
    startsWithinMs: minutes(1) + Math.max(...services.map((each) => each.startPeriodMs)),
    settings: [...written, ...envFiles, ...sources.used.filter(isSetting)],
    start: (signal) => startInOrder(members, signal),
    async stop() {
      closeCheckers()
      await Promise.all(members.map(({ container }) => container.stop(10)))
    },
    async check() {
      const results = await Promise.all(members.flatMap(({ checker }) => checker?.run() ?? []))
      return results.find(({ isHealthy }) => !isHealthy) ?? { isHealthy: true, output: '' }
    },
    findExit: () => findExit(members),
    logs: () => mergeLogs(members),
    remove() {
      closeCheckers()
      return pod.remove()
    },
  }
}

/** Whether a file may hold credentials. Source code is excluded: its `token = …` is no secret. */
const isSetting = ({ path, content }: File): boolean =>
  content.length < 2 ** 16 && !/node_modules\/|\.([cm]?[jt]sx?|py|go|rb|java|sh|md)$/.test(path)

/** Provides the files of one instance, from the Compose folder and from the scripts' output. */
class Sources {
  /** The content of each volume that `mount` has created. */
  readonly volumes: Record<string, readonly File[] | undefined> = {}
  /** All files that were passed to a container. */
  readonly used: File[] = []
  readonly #names = new Map<string, string>()
  readonly #folder: string
  readonly #written: readonly File[]

  constructor(folder: string, written: readonly File[]) {
    this.#folder = folder
    this.#written = written
  }

  /** Resolves mounts. A folder becomes a volume that the services share; a file is copied. */
  mount(wanted: readonly AppMount[]): Pick<PodContainerSpec, 'mounts' | 'files'> {
    const [mounts, files]: [PodContainerSpec['mounts'][number][], File[]] = [[], []]
    for (const { source, isPath, target, isReadOnly } of wanted) {
      const file = isPath ? this.#findFile(source) : undefined
      if (file !== undefined) files.push(openToAll({ ...file, path: target }))
      else mounts.push({ volume: this.#provideVolume(source, isPath), target, isReadOnly })
    }
    return { mounts, files }
  }

  readVariables({ envFiles, place }: AppService): Readonly<Record<string, string>> {
    const all = envFiles.map((path) => {
      const file = this.#findFile(path)
      if (file !== undefined) return parseEnv(decodeUserText(Buffer.from(file.content), path))
      throw new ApplicationFailed(`${place}: there is no ${path}, and no script has written it`)
    })
    return Object.assign({}, ...all)
  }

  #findFile(path: string): File | undefined {
    const isFile = statSync(this.#locate(path), { throwIfNoEntry: false })?.isFile()
    const written = this.#written.find((file) => file.path === path)
    const file = written ?? (isFile ? readFile(this.#folder, path) : undefined)
    if (file !== undefined) this.used.push(file)
    return file
  }

  /** @throws {ApplicationFailed} if the path escapes the folder, including by a symbolic link */
  #locate(path: string): string {
    const [root, joined] = [realpathSync(this.#folder), join(this.#folder, path)]
    if (!existsSync(joined) || `${realpathSync(joined)}/`.startsWith(`${root}/`)) return joined
    throw new ApplicationFailed(
      `${joined} is outside of the folder of its Compose file. Containers can use only files inside that folder`,
    )
  }

  #provideVolume(source: string, isPath: boolean): string {
    const key = `${isPath} ${source}`
    const name = this.#names.get(key) ?? `volume-${this.#names.size + 1}`
    if (!this.#names.has(key)) this.volumes[name] = isPath ? this.#listFiles(source) : undefined
    this.#names.set(key, name)
    return name
  }

  /** Lists the files of a mounted folder. The scripts' files come last, so they take precedence. */
  #listFiles(source: string): readonly File[] {
    const folder = this.#locate(source)
    const own = existsSync(folder) ? readFolder(folder) : []
    for (const file of own) this.used.push(file)
    const written = this.#written
      .filter(({ path }) => isBelow(path, source))
      .map((file) => ({ ...file, path: posix.relative(source, file.path) }))
    return [...own, ...written].map(openToAll)
  }
}

/** Makes a file readable and writable for everyone, because the image's user is unknown. */
const openToAll = (file: File): File => ({ ...file, mode: 0o666 | ((file.mode ?? 0) & 0o111) })

type Member = {
  readonly service: AppService
  readonly container: PodContainer
  readonly checker: HealthChecker | undefined
}

/** Starts each service when the conditions of its `depends_on` hold. */
async function startInOrder(members: readonly Member[], signal: AbortSignal): Promise<void> {
  const starts = new Map<Member, Promise<void>>()
  const startOnce = (member: Member): Promise<void> => {
    if (!starts.has(member)) starts.set(member, start(member))
    return starts.get(member) as Promise<void>
  }
  const start = async ({ service: { dependsOn }, container }: Member) => {
    for (const other of members.filter(({ service }) => service.name in dependsOn)) {
      await startOnce(other)
      const holds = () => checkCondition(other, dependsOn[other.service.name])
      await until(`${other.service.name} is ready`, holds, { ...DEPENDENCY_WAIT, signal })
    }
    signal.throwIfAborted()
    await container.start()
  }
  await Promise.all(members.map(startOnce))
}

/** Practically unlimited, because a dependency may stay unhealthy for a whole outage. */
const DEPENDENCY_WAIT = { withinMs: hours(12), everyMs: 500 }

async function checkCondition({ container, checker }: Member, condition: string | undefined) {
  if (condition === 'service_healthy' && !(await checker?.run())?.isHealthy) {
    throw new NotYet('its health check fails')
  }
  if (condition === 'service_completed_successfully') {
    const state = await container.state()
    if (state?.running !== false || state.exitCode !== 0) throw new NotYet('it has not completed')
  }
}

/** Describes the first service that has exited with a non-zero status, if there is one. */
async function findExit(members: readonly Member[]): Promise<string | undefined> {
  for (const { service, container } of members) {
    const { running = true, exitCode = 0 } = (await container.state()) ?? {}
    if (!running && exitCode !== 0) return `${service.name} has exited with ${exitCode}`
  }
  return undefined
}

async function mergeLogs(members: readonly Member[]): Promise<string> {
  const all = members.map(async ({ service, container }) => {
    const lines = (await container.timedLogs()).split('\n').filter((line) => line !== '')
    if (members.length === 1) return lines
    return lines.map((line) => line.replace(' ', ` ${service.name}: `))
  })
  const readTimestamp = (line: string) => line.slice(0, line.indexOf(' '))
  const lines = (await Promise.all(all)).flat()
  return lines
    .toSorted((a, b) => readTimestamp(a).localeCompare(readTimestamp(b)))
    .map((line) => `${line}\n`)
    .join('')
}
