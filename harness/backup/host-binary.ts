import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { basename, delimiter, dirname, join } from 'node:path'
import { KMS_PLUGIN } from '../cluster/vault/config.ts'
import {
  hasFeature,
  parseVersionOutput,
  products,
  requireSupported,
} from '../cluster/vault/products.ts'
import { runProgram } from '../lib/command.ts'
import type { File } from '../lib/files.ts'
import type { Image } from '../sandbox/images/images.ts'
import type { Product } from '../spec/product.ts'
import { hashFile } from '../verdict/record/signature.ts'

/**
 * Describes a server binary of this host as an image, whose ID is the SHA-256 of the file.
 * @param program a path, or a name in the PATH
 * @throws with a hint, unless it is a binary of a supported release of this product
 */
export async function inspectBinary(program: string, product: Product): Promise<Image> {
  const found = program.includes('/') ? program : findInPath(program)
  if (!found || !existsSync(found)) throw new Error(`--binary ${program} does not exist`)
  const path = realpathSync(found)
  const release = parseVersionOutput(await runProgram(path, ['version'], { withinMs: 60_000 }))
  if (release?.product !== product) {
    throw new Error(
      `${path} is not a binary of ${products[product].title}. To restore with another product, add --product`,
    )
  }
  requireSupported(release, `--binary ${program}`)
  const id = `sha256:${hashFile(path)}`
  const source = `the file ${basename(path)} of --binary (${id})`
  return {
    name: product,
    reference: path,
    id,
    version: release.version,
    source,
    entrypoint: [path],
  }
}

/** Returns the KMS plugin beside an OpenBao binary or in the PATH. @throws if it is needed and missing */
export async function readHostPlugin({
  name,
  version,
  reference,
}: Image): Promise<File | undefined> {
  if (!hasFeature({ product: name as Product, version }, 'kmsOnlyAsPlugin')) return undefined
  const found = findInPath(basename(KMS_PLUGIN), dirname(reference))
  if (found) return { path: KMS_PLUGIN, content: readFileSync(found), mode: 0o755 }
  throw new Error(
    `OpenBao ${version} needs ${basename(KMS_PLUGIN)} beside its binary, or in the PATH`,
  )
}

const findInPath = (name: string, ...first: readonly string[]): string | undefined =>
  [...first, ...(process.env.PATH ?? '').split(delimiter)]
    .map((folder) => join(folder, name))
    .find(existsSync)
