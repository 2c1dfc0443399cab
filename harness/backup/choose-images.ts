import type { Snapshot } from '../cluster/snapshot/snapshot.ts'
import {
  compareVersions,
  isSupported,
  products,
  requireSupported,
} from '../cluster/vault/products.ts'
import { listPinnedServers } from '../lib/packages/packages.ts'
import { resolveImageVersion } from '../lib/packages/recipe.ts'
import type { Engine } from '../sandbox/engine/engine.ts'
import { addTools } from '../sandbox/images/assemble.ts'
import { formatImageRelease } from '../sandbox/images/check-upgrade.ts'
import { getUserImage, type Image, ImageMissing, resolveImages } from '../sandbox/images/images.ts'
import { readSupportedVersion, resolveServerImage } from '../sandbox/images/servers.ts'
import type { Product } from '../spec/product.ts'
import { explainDistrust } from './choose-images.decide.ts'

type Declared = {
  readonly product?: Product | undefined
  readonly version?: string | undefined
  /** The file and line of `version`. */
  readonly place?: string
}

export type ImageChoice = {
  /** Defaults to the product that wrote the backup. */
  readonly product?: Product | undefined
  /** The `server` section of the project file. */
  readonly declared: Declared
  /** The container image of the user's servers. */
  readonly image?: string | undefined
  /** The release or image to upgrade to after the restore (`--upgrade-to`). */
  readonly upgradeTo?: string | undefined
  /** The user's checks, which need the operator image. */
  readonly procedure?: { readonly runbook: { readonly tools: readonly string[] } } | undefined
  readonly offline: boolean
  readonly signal: AbortSignal
}

/** The images of a test: `server` restores the snapshot, and `newer` is the upgrade target. */
export type Images = Awaited<ReturnType<typeof chooseImages>>

/**
 * Resolves the images of a snapshot test. If the version that wrote the snapshot is unavailable or
 * not allowed, another version restores it, except in an upgrade test.
 * @throws {ImageMissing} if a release that the user has named is unavailable
 * @throws {WrongInput} if a release that the user has named is not supported
 * @throws with a hint, if a server would come from a package without a pinned hash
 */
export async function chooseImages(
  engine: Engine,
  { product = 'vault', version, seal }: Snapshot,
  { product: wanted, declared, image, upgradeTo, procedure, offline, signal }: ImageChoice,
  note: (text: string) => void,
) {
  const target = wanted ?? product
  // In a move from Vault to OpenBao, Vault restores the snapshot first, as in any upgrade.
  const source = upgradeTo === undefined ? target : product
  const options = { offline, signal }
  const userImages = new Set<string>()
  /** @param release a version or an image reference; defaults to the current release */
  const get = async (name: Product, release?: string): Promise<Image> => {
    if (release === undefined || !/[:/]/.test(release)) {
      return resolveServerImage(engine, name, { ...options, version: release })
    }
    const found = await getUserImage(engine, name, release, options)
    userImages.add(found.id)
    return { ...found, version: await readSupportedVersion(engine, found, release) }
  }
  const newer = upgradeTo === undefined ? undefined : await get(target, upgradeTo)
  if (newer && target === source && compareVersions(newer.version, version ?? '') < 0) {
    throw new Error(
      `version ${version} wrote the snapshot, and Raft data cannot be downgraded to ${newer.version}`,
    )
  }
  const substitute = async (why: string, hint = '') => {
    const original = `${products[product].title} ${version ?? 'before 1.9'}`
    if (newer)
      throw new Error(
        `an upgrade test must start from the release that wrote the snapshot, but ${original} ${why}${hint}`,
      )
    const other = await get(source)
    note(
      `the snapshot was written by ${original}, which ${why}, so the test restores it with ${formatImageRelease(other)} instead${hint}`,
    )
    return other
  }
  const chooseServer = async () => {
    if (image !== undefined) return get(source, image)
    if (source !== product) return substitute('is not the selected product')
    if (version !== undefined && !isSupported({ product, version })) {
      // The project asks for the snapshot's own release, so another one would hide the difference.
      if (isAllowedRelease(source, version, declared)) {
        requireSupported({ product, version: declared.version ?? version }, declared.place)
      }
      return substitute(`is older than ${products[product].oldest}, the oldest supported release`)
    }
    if (version === undefined || !isAllowedRelease(source, version, declared)) {
      const hint =
        '. If your servers run the release that wrote the snapshot, set server.product and server.version to that release, or name its image with --image'
      return substitute('is not a recent stable release', hint)
    }
    return get(source, version).catch((error) => {
      if (!(error instanceof ImageMissing)) throw error
      return substitute(
        'is not available here',
        '. To use the release that wrote the snapshot, name its image with --image',
      )
    })
  }
  const server = await chooseServer()
  if (
    newer &&
    target === source &&
    compareVersions(newer.version, server.version.replace(/\+.*/, '')) < 0
  ) {
    throw new Error(`${formatImageRelease(newer)} is older than ${formatImageRelease(server)}`)
  }
  const servers = { server, newer, hasChecks: procedure !== undefined }
  const distrust = explainDistrust(servers, listPinnedServers())
  if (distrust !== undefined) throw new Error(distrust)
  // No snapshot or option selects a release of these, and the CLI is the program of a server above.
  const helpers: ('base' | 'operator' | 'awskms')[] = ['base']
  if (procedure) helpers.push('operator')
  if (seal?.type === 'awskms' && [source, target].includes('openbao')) helpers.push('awskms')
  const images = await resolveImages(engine, helpers, options)
  if (!procedure) return { ...images, server, newer, cli: server, newerCli: server }
  const operator = await addTools(engine, images.operator, procedure.runbook.tools, options.signal)
  // A user's image must not write to the shared programs, so only its binary becomes the CLI.
  const toCli = async (name: Product, each: Image): Promise<Image> => {
    const copy = { ...options, version: each.reference.includes(':') ? each.reference : each.id }
    return userImages.has(each.id) ? (await resolveImages(engine, [name], copy))[name] : each
  }
  const cli = await toCli(source, server)
  return {
    ...images,
    operator,
    server,
    newer,
    cli,
    newerCli: newer ? await toCli(target, newer) : cli,
  }
}

/**
 * Whether the release that a snapshot names may be started and given the unseal keys. A forged
 * snapshot must not select a vulnerable release. Allows the current release, and final releases
 * from the project's version on (by default, from the previous pinned release on).
 */
export function isAllowedRelease(product: Product, version: string, declared: Declared): boolean {
  const ofProject = (declared.product ?? 'vault') === product ? declared.version : undefined
  const minimums = [
    resolveImageVersion(product, ofProject ?? 'previous'),
    resolveImageVersion(product),
  ]
  const isFinal = /^\d+\.\d+\.\d+$/.test(version)
  return isFinal && minimums.some((minimum) => compareVersions(version, minimum) >= 0)
}

/** Returns a line for each image that can see keys or data, with its ID and its source. */
export function describeImages({ server, newer, ...helpers }: Images): readonly string[] {
  const all = new Set([server, newer ?? server, ...Object.values(helpers)])
  return [...all].map(
    ({ name, reference, id, source }) =>
      `${name} image: ${reference} (${id})${source ? `, with the program from ${source}` : ''}`,
  )
}
