import { createContainer } from '../docker/containers.ts'
import type { Engine } from '../docker/engine.ts'
import { labelsOf } from '../docker/sweep.ts'
import { type Image, ImageMissing, resolveImages } from '../images/images.ts'
import { NotYet, until } from '../lib/until.ts'
import type { Product } from '../record/plan.ts'
import type { Snapshot } from '../snapshot/snapshot.ts'
import { compareVersions } from '../vault/products.ts'
import { titleOf } from './upgrade.ts'

export type ImageOptions = {
  /** Missing: the product that wrote the backup. */
  readonly product?: Product | undefined
  /** The container image of the user's servers. */
  readonly image?: string | undefined
  /** A newer release, or its image, that is then started on the same data. */
  readonly upgradeTo?: string | undefined
  /** The user's checks. They need the image of an operator. */
  readonly procedure?: object | undefined
  readonly offline: boolean
  readonly signal: AbortSignal
}

/** `server` restores the snapshot. `newer` is then started on its data, unless it is the same. */
export type Images = Awaited<ReturnType<typeof chooseImages>>

/**
 * The images of a snapshot test. Another version restores the snapshot if its own is not available.
 * @throws {ImageMissing} for a release that the user has named
 */
export async function chooseImages(
  engine: Engine,
  { product = 'vault', version, seal }: Snapshot,
  { product: wanted, image, upgradeTo, procedure, offline, signal }: ImageOptions,
  note: (text: string) => void,
) {
  const target = wanted ?? product
  // In a move from Vault to OpenBao, Vault restores the snapshot first, as in any upgrade.
  const source = upgradeTo === undefined ? target : product
  const options = { offline, signal }
  /** @param release its number, or an image; missing: the current one */
  const get = async (name: Product, release?: string): Promise<Image> => {
    const isImage = /[:/]/.test(release ?? '')
    if (isImage) process.env[`DRILL_IMAGE_${name.toUpperCase()}`] = release
    const images = await resolveImages(engine, [name], {
      ...options,
      version: isImage ? undefined : release,
    })
    const found = images[name]
    return isImage ? { ...found, version: await versionIn(engine, found) } : found
  }
  const newer = upgradeTo === undefined ? undefined : await get(target, upgradeTo)
  if (newer && target === source && compareVersions(newer.version, version ?? '') < 0) {
    throw new Error(`${version} wrote it, and Raft data cannot be downgraded to ${newer.version}`)
  }
  const original = image ?? version
  const first = newer && !original ? Promise.resolve(newer) : get(source, original)
  const server = await first.catch(async (error) => {
    if (!(error instanceof ImageMissing) || image !== undefined) throw error
    const other = newer ?? (await get(source))
    note(`${source} ${version} is not available here, so only ${titleOf(other)} restores it`)
    return other
  })
  const others = await resolveImages(
    engine,
    [
      'toolbox',
      ...(procedure ? (['operator'] as const) : []),
      ...(seal?.type === 'awskms' && [source, target].includes('openbao')
        ? (['awskms'] as const)
        : []),
    ],
    options,
  )
  return { ...others, server, newer }
}

/** The version that the binary reports. The tag of a user's image may be `prod`, or a digest. */
async function versionIn(engine: Engine, image: Image): Promise<string> {
  await using program = await createContainer(engine.docker, {
    name: `drill-version-${process.pid}`,
    image,
    command: ['version'],
    labels: labelsOf(`version-${process.pid}`),
    network: { name: 'none' },
  })
  await program.start()
  const probe = async () => {
    const [, version] = / v(\d[\w.+-]*)/.exec(await program.logs()) ?? []
    if (version === undefined) throw new NotYet('it does not')
    return version
  }
  return await until(`${image.reference} names its version`, probe, { withinMs: 30_000 })
}
