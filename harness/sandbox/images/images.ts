/**
 * Finds, pulls and builds container images. An image has one of three sources, the best first:
 *
 * 1. The *user's image*, named in `DRILL_IMAGE_<NAME>` or in place of a release. If it cannot be
 *    pulled, that is an error.
 * 2. The *public image* of `compose/versions.env`, from the mirror `DRILL_REGISTRY` if that is set.
 * 3. An *assembled image*, which we build from packages if the public image does not exist or
 *    cannot be pulled.
 *
 * The first two are *upstream images*. For a server, and for any other single program such as k6,
 * we run a *copy*: our base image with the program of the upstream image. Other upstream images,
 * such as LocalStack, run as they are.
 *
 * A snapshot test gives keys to a server only if it trusts the image's `source`. So we write a
 * server's `source` ourselves, and never take it from the labels of an upstream image.
 */

import { basename } from 'node:path'
import { products } from '../../cluster/vault/products.ts'
import { allOrNone } from '../../lib/all-or-none.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { type ImageName, imageNames, isCurrentTag } from '../../lib/packages/recipe.ts'
import { say } from '../../lib/say.ts'
import type { Program } from '../../verdict/record/record.ts'
import { ignore } from '../engine/containers.ts'
import type { Engine } from '../engine/engine.ts'
import { type Assembly, assemble, describeUpstreamImage, SOURCE_LABEL } from './assemble.ts'
import {
  checkImageVariables,
  chooseEntrypoint,
  chooseRelease,
  findNeededUpstream,
  nameImageVariable,
  type PackagesSpec,
  type PublicSpec,
  readTag,
  specifyImage,
  tagPublicCopy,
  tagUserCopy,
  type UserSpec,
} from './images.decide.ts'
import { type PullOptions, provideImage, tryToPull } from './pull.ts'

export type { ImageName } from '../../lib/packages/recipe.ts'

export type Image = {
  readonly name: ImageName
  readonly reference: string
  readonly id: string
  readonly version: string
  /** Where the program came from: an image with its digest, or a package. */
  readonly source?: string | undefined
  /** The command that starts the program. */
  readonly entrypoint: readonly string[]
}

/** The part of an image that is needed to start a container. */
export type ImageRef = Pick<Image, 'reference' | 'entrypoint'>

export type ImageOptions = PullOptions & {
  /** Retries a pull, and reports its failure, even if an assembled image could be used at once. */
  readonly insistsOnPull?: boolean
  /** The server release: a version number, `previous`, or an image. Defaults to the pinned one. */
  readonly version?: string | undefined
}

/** The options of the work on one image, with their defaults filled in. */
type Options = Required<Omit<ImageOptions, 'version'>>

/**
 * The public images that this process could not pull. It keeps using their assembled images, even
 * if another process pulls them later, so that one run does not mix two sources.
 */
const failedPulls = new Set<string>()

/**
 * Gets images, each from its best source. Each process tries to pull the public image again before
 * it uses an assembled image.
 * @throws {ImageMissing} with every source that was tried
 * @throws {WrongInput} for an unknown `DRILL_IMAGE_*` variable
 */
export async function resolveImages<N extends ImageName>(
  engine: Engine,
  names: readonly N[],
  { offline = false, insistsOnPull = false, signal, version }: ImageOptions = {},
): Promise<Readonly<Record<N, Image>>> {
  checkImageVariables(process.env)
  const tasks = names.map((name) => async (stop: AbortSignal) => {
    const wanted = name in products ? version : undefined
    const image = await resolveImage(engine, name, wanted, { offline, insistsOnPull, signal: stop })
    return [name, image] as const
  })
  return Object.fromEntries(await allOrNone(signal, tasks)) as Record<N, Image>
}

async function resolveImage(
  engine: Engine,
  name: ImageName,
  wanted: string | undefined,
  options: Options,
): Promise<Image> {
  const spec = specifyImage(name, wanted, engine.arch, process.env)
  switch (spec.kind) {
    case 'user':
      return (await findPulled(engine, spec)) ?? pullOrFail(engine, spec, options)
    case 'public':
      return (await findPreferred(engine, spec)) ?? pullOrAssemble(engine, spec, options)
    case 'packages':
      return (await findAssembled(engine, spec)) ?? assembleImage(engine, spec, options, [])
  }
}

/** Pulls a user's image, which has no fallback. */
async function pullOrFail(engine: Engine, spec: UserSpec, options: Options): Promise<Image> {
  const failure = await pullUpstream(engine, spec, options)
  if (failure === undefined) return preparePulled(engine, spec, options)
  throw new ImageMissing(spec.name, [`pull ${spec.upstream}: ${failure}`])
}

/** Pulls a public image, and falls back to the assembled image. */
async function pullOrAssemble(engine: Engine, spec: PublicSpec, options: Options): Promise<Image> {
  const { name, upstream } = spec
  const assembled = await findAssembled(engine, spec)
  // With the fallback at hand, the pull gets one short attempt, whose failure is not reported.
  if (assembled && !options.insistsOnPull) {
    if (!(await tryToPull(engine, upstream, options))) {
      failedPulls.add(upstream)
      return assembled
    }
  }
  const failure = await pullUpstream(engine, spec, options)
  if (failure === undefined) return preparePulled(engine, spec, options)
  failedPulls.add(upstream)
  say(`${name}: using packages, because the pull of ${upstream} failed: ${failure}`)
  return assembled ?? assembleImage(engine, spec, options, [`pull ${upstream}: ${failure}`])
}

/** Pulls the upstream image, unless this host has it. @returns the reason, if the pull fails */
async function pullUpstream(
  engine: Engine,
  { upstream }: UserSpec | PublicSpec,
  options: Options,
): Promise<string | undefined> {
  const failure = await provideImage(engine, upstream, options).then(
    () => undefined,
    getErrorMessage,
  )
  options.signal.throwIfAborted()
  return failure
}

/** Returns the image to run after a pull. It builds the copy, if only the program is used. */
async function preparePulled(
  engine: Engine,
  spec: UserSpec | PublicSpec,
  options: Options,
): Promise<Image> {
  const { name, release, upstream, programPath } = spec
  try {
    const tag = await findPulledReference(engine, spec)
    if (programPath !== undefined && tag !== undefined) {
      const source = { reference: upstream, path: programPath }
      await build(engine, { name, version: release, tag, source }, options)
    }
    return requireListed(await findPulled(engine, spec))
  } catch (error) {
    options.signal.throwIfAborted()
    throw explainFailedBuild(name, [], `copy ${name} from ${upstream}`, error)
  }
}

/** Builds the assembled image. @param tried the attempts that have failed before */
async function assembleImage(
  engine: Engine,
  spec: PublicSpec | PackagesSpec,
  options: Options,
  tried: readonly string[],
): Promise<Image> {
  const { name, assembled } = spec
  try {
    await build(engine, { name, ...assembled }, options)
    return requireListed(await findAssembled(engine, spec))
  } catch (error) {
    options.signal.throwIfAborted()
    throw explainFailedBuild(name, tried, `assemble ${name} from packages`, error)
  }
}

/** Builds a copy or an assembled image. Its base image is resolved like any other image. */
function build(engine: Engine, image: Omit<Assembly, 'signal' | 'getBase'>, options: Options) {
  return assemble(engine, {
    ...image,
    signal: options.signal,
    getBase: (base, signal) => resolveImage(engine, base, undefined, { ...options, signal }),
  })
}

function requireListed(image: Image | undefined): Image {
  if (image === undefined) throw new Error('Docker reported no error, but does not list the image')
  return image
}

function explainFailedBuild(
  name: ImageName,
  tried: readonly string[],
  attempt: string,
  error: unknown,
): ImageMissing {
  // A build throws ImageMissing if it cannot get its base image.
  return error instanceof ImageMissing
    ? new ImageMissing(name, [...tried, ...error.tried], error.missing)
    : new ImageMissing(name, [...tried, `${attempt}: ${getErrorMessage(error)}`])
}

/** No source could supply an image. The message lists the attempts, and the settings that help. */
export class ImageMissing extends Error {
  override readonly name = 'ImageMissing'
  readonly exitCode = 10
  readonly image: ImageName
  readonly tried: readonly string[]
  /** The image that could not be obtained: `image` itself, or its base. */
  readonly missing: ImageName
  constructor(image: ImageName, tried: readonly string[], missing = image) {
    const settings = `DRILL_REGISTRY to your mirror, or ${nameImageVariable(missing)} to an image that you have`
    const lines = [`There is no image for ${image}. Tried:`, ...tried].join('\n  - ')
    const question = image in products ? 'Does this release exist? ' : ''
    super(`${lines}\n${question}No access to the registry? Set ${settings}.`)
    this.image = image
    this.missing = missing
    this.tried = tried
  }
}

/**
 * Returns an image while a drill runs, when a pull would disturb the measurement. It pulls or builds
 * only if this host has no such image at all.
 * @throws {ImageMissing}
 */
export const reuseImage = async (
  engine: Engine,
  name: ImageName,
  version?: string,
): Promise<Image> =>
  (await findLocalImage(engine, name, version)) ??
  (await resolveImages(engine, [name], { version }))[name]

/**
 * Returns the best image that needs neither a pull nor a build.
 * @param wanted a server release; defaults to the pinned one
 */
export async function findLocalImage(
  engine: Engine,
  name: ImageName,
  wanted?: string,
): Promise<Image | undefined> {
  const spec = specifyImage(name, wanted, engine.arch, process.env)
  switch (spec.kind) {
    case 'user':
      return findPulled(engine, spec)
    case 'public':
      return (await findPreferred(engine, spec)) ?? findAssembled(engine, spec)
    case 'packages':
      return findAssembled(engine, spec)
  }
}

/** Finds the pulled image. After a failed pull, this process prefers the assembled image. */
async function findPreferred(engine: Engine, spec: PublicSpec): Promise<Image | undefined> {
  const assembled = failedPulls.has(spec.upstream) ? await findAssembled(engine, spec) : undefined
  return assembled ?? findPulled(engine, spec)
}

/** Finds what an earlier pull has left to run: the copy, or else the upstream image itself. */
async function findPulled(engine: Engine, spec: UserSpec | PublicSpec): Promise<Image | undefined> {
  const reference = await findPulledReference(engine, spec)
  if (reference === undefined) return undefined
  return findImage(engine, spec.name, reference, spec.release)
}

/** @returns `undefined` if the tag depends on a user's image that this host does not have */
async function findPulledReference(
  engine: Engine,
  spec: UserSpec | PublicSpec,
): Promise<string | undefined> {
  if (spec.programPath === undefined) return spec.upstream
  if (spec.kind === 'public') return tagPublicCopy(spec)
  const upstream = await inspect(engine, spec.upstream)
  return upstream && tagUserCopy(spec, upstream.Id)
}

const findAssembled = (engine: Engine, { name, assembled }: PublicSpec | PackagesSpec) =>
  findImage(engine, name, assembled.tag, assembled.version)

async function findImage(
  engine: Engine,
  name: ImageName,
  reference: string,
  version: string,
): Promise<Image | undefined> {
  const found = await inspect(engine, reference)
  if (found === undefined) return undefined
  const { Entrypoint, Cmd, Labels } = found.Config
  const entrypoint = chooseEntrypoint(name, [Entrypoint ?? [], Cmd ?? []].flat())
  return { name, reference, id: found.Id, version, source: Labels?.[SOURCE_LABEL], entrypoint }
}

const inspect = ({ docker }: Engine, reference: string) =>
  docker.getImage(reference).inspect().catch(ignore(404))

/**
 * Gets a user's server image for a snapshot test. Unlike {@link resolveImages}, this makes no copy:
 * the image runs as it is, with its plugins.
 * @throws if the pull fails
 */
export async function getUserImage(
  engine: Engine,
  name: ImageName,
  reference: string,
  options: ImageOptions,
): Promise<Image> {
  await provideImage(engine, reference, options).catch((cause) => {
    throw new Error(`${reference} cannot be pulled: ${getErrorMessage(cause)}`, { cause })
  })
  const image = (await findImage(engine, name, reference, readTag(reference))) as Image
  // The program's folder differs between images and releases, so the engine searches the PATH.
  const entrypoint = image.entrypoint.map((path) => basename(path))
  // The labels of a user's image can claim any source.
  const source = describeUpstreamImage(reference, await engine.docker.getImage(image.id).inspect())
  return { ...image, entrypoint, source }
}

/** Lists the local images that runs can use, in any release. An offline host needs the same. */
export async function listUsableImages(engine: Engine): Promise<readonly string[]> {
  const tags = (await engine.docker.listImages()).flatMap(({ RepoTags }) => RepoTags ?? [])
  // Podman puts a registry before each name.
  const built = tags.map((tag) => tag.replace(/^(docker\.io|localhost)\//, '')).filter(isCurrentTag)
  const needed = imageNames
    .map((name) => findNeededUpstream(specifyImage(name, undefined, engine.arch, process.env)))
    .filter((reference) => reference !== undefined)
  const found = await Promise.all(needed.map((reference) => inspect(engine, reference)))
  const pulled = needed.filter((_, i) => found[i] !== undefined)
  return [...new Set([...built, ...pulled])].sort()
}

/** Returns the release that a run uses: `wanted`, the tag of the user's image, or the pinned one. */
export const resolveRelease = (name: ImageName, wanted?: string): string =>
  chooseRelease(name, wanted, process.env)

/** Lists the programs of these images with their sources, for the record. */
export const listPrograms = (images: readonly (Image | undefined)[]): readonly Program[] =>
  images
    .filter((image) => image !== undefined)
    .map(({ name, version, source, reference }) => ({
      name,
      version,
      source: source ?? `the image ${reference}`,
    }))

/**
 * Returns the container settings that give a server the least privileges. Audit devices need
 * `DAC_OVERRIDE` to write into folders of the image's own user. In many Vault images the binary has
 * `IPC_LOCK` as a file capability, and does not start without it.
 */
export const restrictPrivileges = ({ entrypoint }: ImageRef) => ({
  dropsPrivileges: true as const,
  capabilities: [
    'DAC_OVERRIDE',
    ...(basename(entrypoint[0] ?? '') === 'vault' ? ['IPC_LOCK'] : []),
  ],
})
