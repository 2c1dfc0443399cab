import { randomUUID } from 'node:crypto'
import { basename, dirname } from 'node:path'
import type Dockerode from 'dockerode'
import { KMS_PLUGIN } from '../../cluster/vault/config.ts'
import { hasFeature } from '../../cluster/vault/products.ts'
import type { File } from '../../lib/files.ts'
import type { Product } from '../../spec/product.ts'
import { type Container, createContainer } from '../engine/containers.ts'
import { connectEngine } from '../engine/engine.ts'
import { buildRunLabels } from '../engine/sweep.ts'
import type { SandboxStack } from '../stack.ts'
import { createUnstarted } from './assemble.ts'
import { type ImageRef, reuseImage } from './images.ts'

/**
 * A volume with the binaries of all versions; each is both server and CLI. All nodes and the
 * operator's host mount it, so installing a version takes a symlink instead of a copy of 400 MB. It
 * is kept for later runs, so only the copiers in this file may write to it. The former volume
 * `vault-drill-programs` was writable for procedures, and must never be used again.
 */
const VOLUME = 'vault-drill-read-only-programs'
const FOLDER = '/opt/programs'
export const PROGRAMS = { [VOLUME]: `${FOLDER}:ro` }
const WRITABLE = { [VOLUME]: FOLDER }

/**
 * The folder in the operator image with the real programs that stubs replace. It is in the PATH of
 * the harness's own scripts, but not of procedures.
 */
export const REAL_PROGRAMS = '/opt/drill/real'

/** Linux refuses to execute such a file in a container that lacks the capability. */
const SET_IPC_LOCK = 'setcap cap_ipc_lock=+ep'

/**
 * Copies the binary of one of our server images into the volume, unless it is there.
 * @param viewer any container that mounts the volume; it need not run
 * @param needsIpcLock makes a copy of its own, which has that file capability
 * @returns the ID of the image, and the path of the binary in each container
 */
export async function provideProgram(
  docker: Dockerode,
  run: string,
  server: ImageRef,
  viewer: Container,
  { needsIpcLock = false } = {},
): Promise<{ readonly id: string; readonly path: string }> {
  const { Id: id } = await docker.getImage(server.reference).inspect()
  const [source = ''] = server.entrypoint
  // The path has the full ID, because an attacker could build an image with the same short ID.
  const path = `${FOLDER}/${id.slice(7)}${needsIpcLock ? '/ipc-lock' : ''}/${basename(source)}`
  if (await viewer.has(path)) return { id, path }
  await using copier = await createContainer(docker, {
    name: `drill-${run}-program-${randomUUID()}`,
    labels: buildRunLabels(run),
    network: { name: 'none' },
    image: { reference: id, entrypoint: ['sleep', 'infinity'] },
    volumes: WRITABLE,
  })
  await copier.start()
  // Copy, then rename atomically: runs may race, and one may be killed halfway.
  await copier.script(
    `cd ${FOLDER} && mkdir -p ${dirname(path)} && new=$(mktemp -p .) &&
     cp ${source} $new && chmod 755 $new &&
     ${needsIpcLock ? `${SET_IPC_LOCK} $new &&` : ''} mv $new ${path}`,
    120_000,
  )
  return { id, path }
}

/**
 * Copies `/usr` of the operator's image into the volume, unless it is there.
 * @param viewer any container that mounts the volume; it need not run
 * @returns its path in each container
 */
export async function provideSystem(stack: SandboxStack, viewer: Container): Promise<string> {
  const { operator } = stack.data.images
  const { Id } = await stack.docker.getImage(operator.reference).inspect()
  const id = Id.slice(7) // the full ID, for the same reason as in `provideProgram`
  const path = `${FOLDER}/${id}/usr`
  if (await viewer.has(path)) return path
  await using copier = await stack.create(`system-${id.slice(0, 12)}`, {
    network: { name: 'none' },
    image: { ...operator, reference: Id },
    volumes: WRITABLE,
  })
  await copier.start()
  // Copy, then rename atomically: runs may race, and one may be killed halfway.
  await copier.script(
    `cd ${FOLDER} && new=$(mktemp -d -p .) && chmod 755 $new && mkdir $new/usr &&
     cp -a /usr/bin /usr/lib* $new/usr && { mv -T $new ${id} || rm -r $new; }`,
    240_000,
  )
  return path
}

let plugin: Promise<File> | undefined

/**
 * Returns the AWS KMS seal plugin, or `undefined` if the built-in seal is used. The file is read
 * from its image and cached.
 */
export async function loadKmsPlugin(product: Product, version: string): Promise<File | undefined> {
  if (!hasFeature({ product, version }, 'kmsPlugin')) return undefined
  const read = async (): Promise<File> => {
    const engine = await connectEngine()
    const awskms = await reuseImage(engine, 'awskms')
    await using container = await createUnstarted(engine.docker, awskms.id)
    const content = await container.read(awskms.entrypoint[0] ?? '')
    return { path: KMS_PLUGIN, content, mode: 0o755 }
  }
  plugin ??= read().catch((error) => {
    plugin = undefined // the next call retries
    throw error
  })
  return plugin
}
