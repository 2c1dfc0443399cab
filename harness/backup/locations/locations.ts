import type { Source } from '../../snapshot/unpack.ts'
import { filesOnDisk } from './folder.ts'

type LocationOptions = {
  /** The URL of a store that is not the provider's own: MinIO, Ceph, an emulator. */
  readonly endpoint?: string | undefined
}

/**
 * Lists the files of a location, the newest one first. It downloads nothing.
 * @throws {WrongInput} when there is no such place; otherwise with the way out
 */
export async function sourcesOf(
  place: string,
  { endpoint }: LocationOptions = {},
): Promise<readonly Source[]> {
  const sources = place.startsWith('s3://')
    ? await (await import('./s3.ts')).filesInBucket(place, endpoint)
    : await filesOnDisk(place)
  return sources
    .filter(({ name }) => sources.length === 1 || !isCompanion(name))
    .toSorted((a, b) => b.at - a.at || byName.compare(b.name, a.name))
}

const byName = new Intl.Collator('en', { numeric: true })

/** Checksum and signature files. */
const isCompanion = (name: string): boolean => /\.(sha\d+(sum)?|md5|sig)$/i.test(name)
