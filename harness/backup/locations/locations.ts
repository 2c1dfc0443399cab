import type { FileKeys } from '../../cluster/snapshot/file-kinds.ts'
import type { BackupSource } from '../../cluster/snapshot/unpack.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { detectStore, findEndpointProblem, findLocationProblem } from '../../project/location.ts'
import type { Protection } from '../record/listing.ts'
import { listLocalFiles } from './folder.ts'
import { listAzureFiles, listGcsFiles } from './rclone.ts'

export type LocationOptions = {
  /** The URL of a store that is not the provider's own: MinIO, Ceph, an emulator. */
  readonly endpoint?: string | undefined
  /** The keys that decrypt files which the backup job has encrypted. */
  readonly keys?: FileKeys | undefined
}

/**
 * Lists the files of a location, newest first, without downloading them.
 * @throws {WrongInput} if the location does not exist, or a URL contains credentials
 */
export async function listLocation(
  place: string,
  { endpoint, keys }: LocationOptions = {},
): Promise<readonly BackupSource[]> {
  const sources = await listAllFiles(place, endpoint)
  return sources
    .filter(({ name }) => !leavesLocation(name, place))
    .filter(({ name }) => sources.length === 1 || !isCompanion(name))
    .map((source) => ({ ...source, keys }))
    .toSorted((a, b) => b.at - a.at || byName.compare(b.name, a.name))
}

/**
 * Asks an S3 bucket for its versioning and Object Lock, and never throws. Returns `undefined` for
 * any other store, and for a location that {@link listLocation} refuses.
 */
export async function inspectProtection(
  place: string,
  { endpoint }: LocationOptions,
): Promise<Protection | undefined> {
  const problem = findLocationProblem(place) ?? (endpoint && findEndpointProblem(endpoint))
  if (problem || detectStore(place) !== 's3') return undefined
  return (await import('./s3.ts')).inspectS3Bucket(place, endpoint)
}

/** Lists each file of a location, with its checksums and signatures, and without any order. */
export async function listAllFiles(
  place: string,
  endpoint?: string,
): Promise<readonly BackupSource[]> {
  const ofEndpoint = endpoint && findEndpointProblem(endpoint)
  if (ofEndpoint) throw new WrongInput(`invalid endpoint: ${ofEndpoint}`)
  const problem = findLocationProblem(place)
  if (problem !== undefined) throw new WrongInput(`invalid location: ${problem}`)
  const store = detectStore(place)
  if (store === 's3') return (await import('./s3.ts')).listS3Files(place, endpoint) // a slow import
  if (store === 'gcs') return listGcsFiles(place, endpoint)
  if (store === 'azure') return listAzureFiles(place, endpoint)
  store satisfies 'folder' | undefined // a new kind of store needs a line above
  return listLocalFiles(place)
}

const byName = new Intl.Collator('en', { numeric: true })

/** Whether a file is a checksum or a signature. */
const isCompanion = (name: string): boolean => /\.(sha\d+(sum)?|md5|sig)$/i.test(name)

/** Detects path traversal: `..` in an object's name could lead a client to another bucket. */
const leavesLocation = (name: string, place: string): boolean =>
  name.slice(place.length).split('/').includes('..')
