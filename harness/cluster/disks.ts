import { dirname } from 'node:path/posix'
import type { Folder } from '../lib/files.ts'
import { isSystemFolder, type SitePaths } from '../verdict/record/plan.ts'

/** User and group ID of the service user, in a node's server and in its shell. */
export const SERVICE_UID = 900

/**
 * Where a node's data disk is mounted. It is the parent of the Raft data, so that a procedure can
 * move that folder away and create a new one.
 */
export const dataDiskOf = ({ data }: SitePaths): string =>
  isSystemFolder(dirname(data)) ? data : dirname(data)

/** Where a node's audit disk is mounted. */
export const auditDiskOf = ({ audit }: SitePaths): string => dirname(audit)

/**
 * The disks that a node's server shares with its shell: mount point → name. The names are `data`,
 * `audit` unless it has the same folder, and `files-N` for configuration and certificates.
 */
export function disksOf(paths: SitePaths): ReadonlyMap<string, string> {
  const disks = new Map([
    [auditDiskOf(paths), 'audit'],
    [dataDiskOf(paths), 'data'],
  ])
  for (const folder of fileFoldersOf(paths).toSorted()) {
    if (![...disks.keys()].some((disk) => `${folder}/`.startsWith(`${disk}/`))) {
      disks.set(folder, `files-${disks.size}`)
    }
  }
  return disks
}

/** The folders that belong to the service user, as after the installation of the official package. */
export const serviceFoldersOf = (paths: SitePaths): readonly Folder[] =>
  [...new Set([...disksOf(paths).keys(), ...fileFoldersOf(paths), paths.data])]
    .toSorted()
    .map((path) => ({ path, owner: SERVICE_UID }))

const fileFoldersOf = ({ config, ca, cert, key }: SitePaths): readonly string[] =>
  [config, ca, cert, key].map((file) => dirname(file))
