/** Finds out from a project's files whether `backups.location` is in a Kubernetes volume. */

import { dirname } from 'node:path'
import { DATA_MOUNTS, findClaimFolders, isInside, type PodMounts } from '../cluster/claims.ts'
import type { OperatorHost } from '../cluster/target.ts'
import { readYamlValues } from '../lib/yaml.ts'
import { addNamedFiles } from './files.ts'
import { readMarkdown } from './procedure.ts'
import { hasNeed } from './procedure-table.ts'
import type { UserRunbook } from './user-runbook.ts'

/**
 * Says which volume holds the backups, as in `your backups are in the claim snapshots`. It reads
 * the manifests that are procedures, and the manifests that a procedure names.
 * @param hasPods whether the servers run in Kubernetes
 * @returns `undefined` if the location is a bucket, or a folder of a host
 */
export function describeBackupVolume(runbook: UserRunbook, hasPods: boolean): string | undefined {
  const { backupFolder } = runbook.names
  if (backupFolder === undefined) return undefined
  const source = runbook.citeKey(['backups', 'location'])
  if (hasPods && DATA_MOUNTS.some((mount) => isInside(backupFolder, mount)))
    return `your backups are in the data claim of a server (${source})`
  const [found] = listPods(runbook).flatMap((pod) => findClaimFolders(pod, backupFolder))
  return found && `your backups are in the claim ${found.claim} (${source})`
}

/**
 * Returns why a built-in procedure cannot work with the project's backups, if it cannot.
 * The text follows the name of the procedure.
 */
export function explainMissingBucket(
  procedure: string,
  runbook: UserRunbook,
  { hasClaims }: OperatorHost,
): string | undefined {
  const volume = hasClaims && hasNeed(procedure, 'bucket') && describeBackupVolume(runbook, true)
  return volume ? `needs backups in S3, and ${volume}` : undefined
}

const listPods = ({ procedures, project }: UserRunbook): readonly PodMounts[] =>
  Object.values(procedures)
    .flatMap(({ path, run }) =>
      [dirname(path), dirname(project)].flatMap((folder) =>
        addNamedFiles([run?.command ?? readMarkdown(path)], folder),
      ),
    )
    .filter((text) => text.includes('persistentVolumeClaim'))
    .flatMap((text) => findPods(readYamlValues(text)))

/** Returns the pod templates of an object, which a CronJob has at a depth of five. */
function findPods(value: unknown): readonly PodMounts[] {
  if (typeof value !== 'object' || value === null) return []
  const { containers, volumes } = value as PodMounts
  if (Array.isArray(containers) && Array.isArray(volumes)) return [value]
  return Object.values(value).flatMap(findPods)
}
