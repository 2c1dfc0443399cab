import { dirname } from 'node:path/posix'
import type { Folder } from '../lib/files.ts'
import { isSystemFolder, type SitePaths } from '../spec/site-names.ts'

/** The UID and GID of the service user, both for a node's server and for its shell. */
export const SERVICE_UID = 900

/**
 * Returns the mount point of a node's data disk. Where possible, this is the parent of the Raft
 * folder, so that a procedure can move that folder away and create a new one.
 */
export const getDataDisk = ({ data }: SitePaths): string =>
  isSystemFolder(dirname(data)) ? data : dirname(data)

/** Returns the mount point of a node's audit disk. */
export const getAuditDisk = ({ audit }: SitePaths): string => dirname(audit)

/**
 * Lists the disks that a node's server shares with its shell: mount point → name. The names are
 * `data`, `audit` (unless both have one mount point), and `files-N` for configuration and
 * certificates.
 */
export function listNodeDisks(paths: SitePaths): ReadonlyMap<string, string> {
  const disks = new Map([
    [getAuditDisk(paths), 'audit'],
    [getDataDisk(paths), 'data'],
  ])
  for (const folder of listConfigFolders(paths).toSorted()) {
    if (![...disks.keys()].some((disk) => `${folder}/`.startsWith(`${disk}/`))) {
      disks.set(folder, `files-${disks.size}`)
    }
  }
  return disks
}

/** Lists the folders that the service user owns, as the official package would create them. */
export const listServiceFolders = (paths: SitePaths): readonly Folder[] =>
  [...new Set([...listNodeDisks(paths).keys(), ...listConfigFolders(paths), paths.data])]
    .toSorted()
    .map((path) => ({ path, owner: SERVICE_UID }))

const listConfigFolders = ({ config, ca, cert, key }: SitePaths): readonly string[] =>
  [config, ca, cert, key].map((file) => dirname(file))
