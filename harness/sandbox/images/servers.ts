/** Gets the image of a server, and refuses a release that is not supported. */

import { parseVersionOutput, type Release, requireSupported } from '../../cluster/vault/products.ts'
import { NotYet, until } from '../../lib/until.ts'
import type { Product } from '../../spec/product.ts'
import type { Engine } from '../engine/engine.ts'
import { createTemporary } from '../engine/temporary.ts'
import { specifyImage } from './images.decide.ts'
import { type Image, type ImageOptions, resolveImages, restrictPrivileges } from './images.ts'

/**
 * Gets the image of the release in `options.version`.
 * @throws {WrongInput} if that release, or the binary in a user's image, is too old
 * @throws {ImageMissing}
 */
export async function resolveServerImage(
  engine: Engine,
  product: Product,
  options: ImageOptions,
): Promise<Image> {
  const spec = specifyImage(product, options.version, engine.arch, process.env)
  if (spec.kind !== 'packages') requireSupported({ product, version: spec.release })
  const image = (await resolveImages(engine, [product], options))[product]
  if (spec.kind === 'user') await readSupportedVersion(engine, image, spec.upstream)
  return image
}

/**
 * Asks the binary of a user's image for its version, because the tag may be `prod`.
 * @param name the image as the user has named it
 * @throws {WrongInput} if the binary is too old
 */
export async function readSupportedVersion(
  engine: Engine,
  image: Image,
  name: string,
): Promise<string> {
  await using program = await createTemporary(engine.docker, 'version', {
    image,
    ...restrictPrivileges(image),
    command: ['version'],
  })
  await program.start()
  const probe = async (): Promise<Release> => {
    const release = parseVersionOutput(await program.logs())
    if (release === undefined) throw new NotYet('no version in its output')
    return release
  }
  const release = await until(`${name} names its version`, probe, { withinMs: 30_000 })
  requireSupported(release, `the image ${name}`)
  return release.version
}
