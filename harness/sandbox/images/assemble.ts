import { spawn } from 'node:child_process'
import { hash } from 'node:crypto'
import { chmod, cp, mkdir, rm, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { createInterface } from 'node:readline'
import type { ImageInspectInfo } from 'dockerode'
import { allOrNone } from '../../lib/all-or-none.ts'
import { formatBytes } from '../../lib/bytes.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { lockBuild } from '../../lib/packages/build-lock.ts'
import { collect } from '../../lib/packages/packages.ts'
import {
  buildImageTag,
  composeFolder,
  findBaseImage,
  type ImageName,
} from '../../lib/packages/recipe.ts'
import { type Progress, withProgress } from '../../lib/progress.ts'
import { say, sayInLog } from '../../lib/say.ts'
import { STATE } from '../../lib/state-folder.ts'
import { sum } from '../../lib/sum.ts'
import { formatMs, minutes } from '../../lib/time.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { type Container, ignore } from '../engine/containers.ts'
import type { Engine } from '../engine/engine.ts'
import { createTemporary } from '../engine/temporary.ts'

const BUILDS = join(STATE, 'build')

/** A log gets few lines about an image, because several are built at once. */
export const IMAGE_PROGRESS = { everyMs: minutes(2) }

/** The label that names the image or the package from which a program came. */
export const SOURCE_LABEL = 'vault-drill.source'

/** The PATH that engines give to a container whose image sets none. */
const USUAL_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/** `path` is the program's place in our image. */
type Source = { readonly reference: string; readonly path: string }

export type Assembly = {
  readonly name: ImageName
  readonly version: string
  readonly signal: AbortSignal
  readonly tag: string
  /** An upstream image that supplies the program. If unset, the program comes from packages. */
  readonly source?: Source
  /** Pulls or builds the base image. */
  readonly getBase: (name: ImageName, stop: AbortSignal) => Promise<{ readonly reference: string }>
}

/**
 * Builds one of our images, and returns its tag. One process on this host builds it, and the
 * others wait. The last step sets the tag, so an interrupted build never looks finished.
 * @throws {Error} with the reason and the fix
 */
export async function assemble(
  { docker, arch }: Engine,
  { name, version, tag, source, signal, getBase }: Assembly,
): Promise<string> {
  const sayWait = () => {
    // Stay silent for the base image: the builds of one run routinely wait for it.
    if (name !== 'base') say(`${name}: waiting for another build of this image`)
  }
  const unlock = await lockBuild(tag, sayWait, signal)
  const folder = join(BUILDS, tag.replace(/\W/g, '-'))
  try {
    if (await docker.getImage(tag).inspect().catch(ignore(404))) return tag
    const from = source?.reference ?? 'packages; this can take some minutes'
    sayInLog(`${name}: assembling ${version} from ${from}`)
    const startMs = performance.now()
    const work = async (progress: Progress) => {
      progress(() => (source ? 'copying the program' : 'collecting packages'))
      // A killed build leaves its files, and maybe a compiler that still writes to them.
      await rm(folder, { recursive: true, force: true })
      const scratch = join(folder, String(process.pid))
      const context = join(scratch, 'context')
      await cp(join(composeFolder, name), context, { recursive: true })
      const [base, origin] = await allOrNone(signal, [
        async (stop) => {
          const below = findBaseImage(name)
          return below && (await getBase(below, stop)).reference
        },
        async (stop) => {
          const origin = source
            ? await copyProgram(docker, source, context)
            : await collect[name]?.({ name, version, arch, context, scratch, signal: stop })
          progress(() => 'waiting for its base image')
          return origin
        },
      ])
      await build(docker, context, { name, tag, base, origin, signal }, progress)
    }
    await withProgress(`Image ${name} ${version}`, work, IMAGE_PROGRESS)
    sayInLog(`${name}: assembled in ${formatMs(performance.now() - startMs)}`)
    return tag
  } finally {
    await rm(folder, { recursive: true, force: true })
    unlock()
  }
}

/**
 * Fills a build context with one file of an upstream image, which never runs. Its user, volumes,
 * entrypoint and file capabilities therefore have no effect on a drill.
 * @returns the source of the program, for the record
 */
async function copyProgram(docker: Engine['docker'], { reference, path }: Source, context: string) {
  const { Id, RepoDigests, Config } = await docker.getImage(reference).inspect()
  await using container = await createUnstarted(docker, Id)
  const places = listPlaces(path, Config.Env ?? [])
  const targets = await Promise.all(places.map((place) => container.resolvePath(place)))
  const found = targets.find((target) => target !== undefined)
  if (found === undefined) throw new Error(`${reference} has no ${basename(path)} in its PATH`)
  const file = join(context, 'program')
  await writeFile(file, await container.openFile(found))
  await chmod(file, 0o755)
  await writeFile(join(context, 'Dockerfile'), `ARG BASE\nFROM $BASE\nCOPY program ${path}\n`)
  return describeUpstreamImage(reference, { Id, RepoDigests })
}

/** Names an image with its digests. An image that was built or loaded on this host has only an ID. */
export const describeUpstreamImage = (
  reference: string,
  { Id, RepoDigests }: Pick<ImageInspectInfo, 'Id' | 'RepoDigests'>,
): string => `the image ${reference} (${RepoDigests?.join(', ') || `ID ${Id}`})`

/** Whether a program's source is an official image or a user's image, and not a package. */
export const isUpstreamSource = (source: string): boolean => source.startsWith('the image ')

/** Lists where an image may have a program: in its PATH, or where our own image has it. */
function listPlaces(path: string, env: readonly string[]): readonly string[] {
  const folders = env.find((each) => each.startsWith('PATH='))?.slice('PATH='.length) ?? USUAL_PATH
  return [...folders.split(':').map((folder) => `${folder}/${basename(path)}`), path]
}

/** Creates a container from which the files of an image can be read. It is never started. */
export function createUnstarted(docker: Engine['docker'], reference: string): Promise<Container> {
  const image = { reference, entrypoint: ['none'] } // Docker requires a command
  return createTemporary(docker, 'source', { image })
}

/**
 * Returns the operator's image with further Debian packages. It is built once for each list.
 * @throws {WrongInput} with apt's output, if a package cannot be installed
 */
export async function addTools<Image extends { readonly reference: string; readonly id: string }>(
  { docker }: Engine,
  image: Image,
  packages: readonly string[] = [],
  signal: AbortSignal = new AbortController().signal,
): Promise<Image> {
  if (packages.length === 0) return image
  const list = packages.toSorted().join(' ')
  const tag = `${buildImageTag('operator')}-tools-${hash('sha256', image.id + list).slice(0, 12)}`
  if (!(await docker.getImage(tag).inspect().catch(ignore(404)))) {
    sayInLog(`operator: adding ${list}; later runs reuse this image`)
    const context = join(BUILDS, `tools-${process.pid}`)
    const install = `apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ${list}`
    try {
      await mkdir(context, { recursive: true })
      await writeFile(join(context, 'Dockerfile'), `ARG BASE\nFROM $BASE\nRUN ${install}\n`)
      const what = { name: 'operator', tag, base: image.reference, signal } as const
      const work = (progress: Progress) => build(docker, context, what, progress)
      await withProgress(`Image operator with ${list}`, work, IMAGE_PROGRESS)
    } catch (cause) {
      signal.throwIfAborted()
      const what = `the apt packages that runbook.tools or the scenario requires (${list})`
      throw new WrongInput(`${what} cannot be installed: ${getErrorMessage(cause)}`, { cause })
    } finally {
      await rm(context, { recursive: true, force: true })
    }
  }
  return { ...image, reference: tag, id: (await docker.getImage(tag).inspect()).Id }
}

type Build = Pick<Assembly, 'name' | 'signal'> & {
  tag: string
  base: string | undefined
  origin?: string | undefined
}

/** Builds the Dockerfile in the folder `context`. */
async function build(
  docker: Engine['docker'],
  context: string,
  { name, tag, base, origin, signal }: Build,
  progress: Progress,
) {
  const { SecurityOptions = [] } = await docker.info()
  // dockerode would take longer to pack the files than the build takes. On macOS, tar must omit
  // metadata files and extended attributes, which Docker rejects.
  const env = { ...process.env, COPYFILE_DISABLE: '1' }
  const plain = process.platform === 'darwin' ? ['--no-xattrs'] : []
  const files = spawn('tar', [...plain, '-C', context, '-c', '.'], { env }).stdout
  const messages = await docker.buildImage(files, {
    t: tag,
    labels: { 'vault-drill.component': name, ...(origin && { [SOURCE_LABEL]: origin }) },
    buildargs: { ...readProxySettings(), ...(base !== undefined && { BASE: base }) },
    // Lets a build reach what this host reaches, including a local proxy. On macOS, "host" is
    // Docker's VM, and company policies can forbid it.
    networkmode:
      process.platform === 'linux' && !SecurityOptions.includes('name=userns') ? 'host' : 'default',
    nocache: true,
    forcerm: true,
    abortSignal: signal,
  })
  await waitForProgressEnd(messages, progress)
}

/** Returns proxy settings. Docker passes them to each build step and stores them in no image. */
function readProxySettings(): Readonly<Record<string, string>> {
  const names = ['http_proxy', 'https_proxy', 'no_proxy']
  const settings = names.map((name) => {
    const value = process.env[name] ?? process.env[name.toUpperCase()]
    // Outside Linux, builds run in a VM, and reach a local proxy at host.docker.internal.
    const isUnchanged = process.platform === 'linux' || name === 'no_proxy'
    return [
      name,
      isUnchanged ? value : value?.replace(/localhost|127\.0\.0\.1/, 'host.docker.internal'),
    ]
  })
  return Object.fromEntries(settings.filter(([, value]) => value))
}

/**
 * Waits for the end of a pull, push or build. Docker reports errors inside the stream.
 * @throws {Error} with the last lines of output
 */
export async function waitForProgressEnd(
  input: NodeJS.ReadableStream,
  progress?: Progress,
): Promise<void> {
  const messages: Message[] = []
  progress?.(() => describeMessages(messages))
  for await (const line of createInterface({ input })) {
    if (line.trim() !== '') messages.push(JSON.parse(line))
  }
  const error = messages.find((message) => message.error !== undefined)?.error
  if (error === undefined) return
  const printed = messages.map(({ stream = '' }) => stream).join('')
  throw new Error([error, ...printed.trim().split('\n').slice(-5)].join('\n    ').trimEnd())
}

/** A line of Docker's progress stream. A build has `stream`, and a pull has a status for each layer. */
type Message = {
  readonly error?: string
  readonly stream?: string
  readonly id?: string
  readonly status?: string
  readonly progressDetail?: { readonly current?: number }
}

/** Returns a phrase such as `building, step 2 of 5` or `41 MB downloaded`. */
function describeMessages(messages: readonly Message[]): string {
  const step = messages
    .flatMap(({ stream = '' }) => [...stream.matchAll(/^Step (\d+)\/(\d+)/g)])
    .at(-1)
  if (step) return `building, step ${step[1]} of ${step[2]}`
  const downloads = messages.filter(({ status }) => status === 'Downloading')
  const layers = new Map(
    downloads.map(({ id, progressDetail }) => [id, progressDetail?.current ?? 0]),
  )
  return layers.size > 0 ? `${formatBytes(sum([...layers.values()]))} downloaded` : 'starting'
}
