import chalk from 'chalk'
import { Command } from 'commander'
import { isNamedLike } from '../backup/find-backup.ts'
import { listLocation } from '../backup/locations/locations.ts'
import {
  describeKeys,
  describeNonSnapshot,
  readSnapshot,
  type Snapshot,
} from '../cluster/snapshot/snapshot.ts'
import { type BackupSource, inNewFolder, unpackSource } from '../cluster/snapshot/unpack.ts'
import { products } from '../cluster/vault/products.ts'
import { formatBytes } from '../lib/bytes.ts'
import { count } from '../lib/count.ts'
import { hideFromChildren } from '../lib/descriptors.ts'
import { formatMs } from '../lib/time.ts'
import { addLocationOptions, type LocationFlags, PLACE, readAccess } from './location-options.ts'
import { print } from './print.ts'

const SUBCOMMANDS: Readonly<Record<string, () => Promise<Command>>> = {
  test: async () => (await import('./snapshot-test.ts')).snapshotTestCommand(),
  rpo: async () => (await import('./snapshot-rpo.ts')).snapshotRpoCommand(),
  inspect: async () => inspectCommand(),
}

/** @param only the one subcommand to load; any other text loads all */
export async function snapshotCommand(only: string): Promise<Command> {
  const snapshot = new Command('snapshot').hook('preAction', (_, command) => {
    const options = Object.entries(command.opts())
    hideFromChildren(options.filter(([name]) => name.endsWith('Fd')).map(([, fd]) => fd))
  })
  for (const [name, load] of Object.entries(SUBCOMMANDS)) {
    const isNeeded = name === only || !Object.hasOwn(SUBCOMMANDS, only)
    if (isNeeded) snapshot.addCommand(addLocationOptions(await load()))
  }
  return snapshot
}

const inspectCommand = (): Command =>
  new Command('inspect')
    .description('check that snapshots are valid, and show their contents; needs no keys')
    .argument('<location>', PLACE)
    .action(inspect)

async function inspect(place: string, flags: LocationFlags) {
  const all: Seen[] = []
  const listed = await listLocation(place, readAccess(place, flags))
  const sources = listed.toSorted((a, b) => a.name.localeCompare(b.name))
  // Print one line per snapshot if there are several, because a folder may have hundreds.
  const describe = sources.length > 1 ? summarize : describeInFull
  await inNewFolder(async (folder) => {
    for (const source of sources) {
      for await (const item of unpackSource(source, folder)) {
        const { name, is, content } = item
        const isLocked = content === undefined && item.isLocked
        const snapshot =
          content === undefined ? describeNonSnapshot(is) : await readSnapshot(content)
        all.push({ name, source, snapshot, isOther: content === undefined, isLocked })
        print(`${name}: ${describe(snapshot)}`)
      }
    }
  })
  const bad = all.filter((each) => isBad(each, all))
  if (bad.length > 0) process.exitCode = bad.every(({ isLocked }) => isLocked) ? 2 : 1
}

type Seen = {
  readonly name: string
  readonly source: BackupSource
  readonly snapshot: Snapshot
  readonly isOther: boolean
  /** The file is encrypted and could not be decrypted. It may still be a valid backup. */
  readonly isLocked: boolean
}

/**
 * Whether a file is a broken backup. A file that is not a snapshot counts only if it is named like
 * one, or if no snapshot was found.
 */
function isBad(seen: Seen, all: readonly Seen[]): boolean {
  const backups = all.filter(({ isOther }) => !isOther)
  return seen.isOther
    ? backups.length === 0 ||
        backups.some(({ source }) => isNamedLike(source, seen.source, seen.name))
    : seen.snapshot.problem !== undefined
}

function summarize({ problem, warning, savedAt, seal }: Snapshot): string {
  if (problem !== undefined) return chalk.red(problem)
  const facts = `saved ${formatMs(Date.now() - Date.parse(savedAt ?? ''))} ago, needs ${seal ? describeKeys(seal) : 'unknown keys'}`
  return `${chalk.green('valid')}, ${facts}${warning ? `. ${chalk.yellow(`But it has ${warning}`)}` : ''}`
}

function describeInFull(snapshot: Snapshot): string {
  const { product, version, peers, mounts, policies, amounts } = snapshot
  const { bytes, secrets, leases, entities } = amounts
  // The counts of a damaged file cover only the part that could be read.
  if (product === undefined || snapshot.problem !== undefined) return summarize(snapshot)
  const names = peers.map(({ id, voter }) => (voter ? id : `${id} (non-voter)`))
  const contents = mounts.map(({ id, entries, items: { secrets } }) => {
    const kv = secrets ? `, ${count(secrets, 'KV v2 secret')}` : ''
    return `\n            ${id}: ${count(entries, 'entry', 'entries')}${kv}`
  })
  return `${summarize(snapshot)}
  server    ${products[product].title} ${version ?? 'of an unknown version'}
  peers     ${names.join(', ')}
  policies  ${policies.join(', ')}
  data      ${formatBytes(bytes)}, ${count(secrets, 'secret')}, ${count(leases, 'lease')}, ${count(entities, 'entity', 'entities')}
  mounts    ${mounts.length}, by UUID: their paths are encrypted${contents.join('')}`
}
