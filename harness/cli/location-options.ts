import type { Command } from 'commander'
import type { LocationOptions } from '../backup/locations/locations.ts'
import { readDescriptor } from '../lib/descriptors.ts'
import { decodeUserText } from '../lib/read-file.ts'
import { say } from '../lib/say.ts'
import { Secret } from '../lib/secret.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { detectStore, findStoreEndpoint } from '../project/location.ts'
import { DEFAULT_PROJECT, isExample, type Project } from '../project/project.ts'
import { describeBackupVolume } from '../runbook/backup-volume.ts'
import { resolveRunbook } from '../runbook/user-runbook.ts'

export const PLACE =
  'a file, a folder, a URL of S3 (s3://), GCS (gs://) or Azure Blob (https://), or - for standard input'

/** Adds the options with which every `snapshot` command reads a location. */
export const addLocationOptions = (command: Command): Command =>
  command
    .option('--endpoint <url>', 'the server of an S3-compatible store, or an emulator')
    .option('--passphrase-fd <n>', 'file descriptor with the passphrase of GPG', Number)
    .option('--identity-fd <n>', 'file descriptor with an identity file of age', Number)

export type LocationFlags = {
  readonly endpoint?: string
  readonly passphraseFd?: number
  readonly identityFd?: number
}

/**
 * Returns the backup location of a project.
 * @throws {WrongInput} if it is only a default or an example, because a stranger may own that bucket,
 *   and if it is in a Kubernetes volume
 */
export function getLocation(project: Project): string {
  const { location } = project.backups
  const place = project.citeKey(['backups', 'location'])
  if (isExample(project)) {
    throw new WrongInput(
      `${place}: ${location} is only an example; name your own backup location: ${PLACE}`,
    )
  }
  if (location === DEFAULT_PROJECT.backups.location) {
    throw new WrongInput(
      `no backup location was given. Set backups.location in vault-drill.yaml, or pass the location as an argument: ${PLACE}`,
    )
  }
  const volume = detectStore(location) === 'folder' && findVolume(project)
  if (volume) {
    throw new WrongInput(
      `${volume}, and only a pod can read a claim. Copy the snapshots to this host, or run this command in a pod that mounts the claim. Then pass their folder as an argument`,
    )
  }
  say(`using ${location} (${place})`)
  return location
}

/** A scheduled check may have only the project file, so an unreadable runbook names no volume. */
function findVolume(project: Project): string | undefined {
  try {
    const hasPods = project.targets.kubernetes.values !== undefined
    return describeBackupVolume(resolveRunbook(project), hasPods)
  } catch (error) {
    if (error instanceof WrongInput) return undefined
    throw error
  }
}

/**
 * Returns the endpoint and keys for a location. A project's endpoint applies only to its buckets.
 * @throws {WrongInput} when a file descriptor cannot be read, or is empty
 */
export function readAccess(
  place: string,
  { endpoint, passphraseFd, identityFd }: LocationFlags,
  project?: Project,
): LocationOptions {
  return {
    endpoint: endpoint ?? (project && findStoreEndpoint(place, project.backups)),
    keys: {
      // For GPG, a byte order mark or a carriage return is a part of the passphrase.
      passphrase: readKey('--passphrase-fd', passphraseFd, true),
      identity: readKey('--identity-fd', identityFd),
    },
  }
}

function readKey(option: string, fd: number | undefined, asWritten = false): Secret | undefined {
  if (fd === undefined) return undefined
  const hint = `To pass a file, write "${option} 4 4< FILE". With npx or Docker, use standard input: "${option} 0 < FILE"`
  let bytes: Buffer
  try {
    bytes = readDescriptor(fd)
  } catch {
    throw new WrongInput(`the file descriptor of ${option} cannot be read. ${hint}`)
  }
  const text = decodeUserText(bytes, `the input of ${option}`, { asWritten })
  if (text.trim() === '')
    throw new WrongInput(`the input on file descriptor ${fd} (${option}) is empty. ${hint}`)
  return new Secret(text)
}
