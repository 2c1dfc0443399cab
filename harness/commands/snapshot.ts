import chalk from 'chalk'
import { Command } from 'commander'
import { isNamedLike, lookInto, sourcesOf } from '../backup/find-backup.ts'
import { describeKeys, noSnapshot, readSnapshot, type Snapshot } from '../backup/snapshot.ts'
import { inNewFolder, type Source } from '../backup/unpack.ts'
import { formatMs } from '../lib/time.ts'
import { products } from '../vault/products.ts'

export const snapshotCommand = (): Command =>
  new Command('snapshot')
    .description('look into backups, without a server and without keys')
    .addCommand(
      reader('verify', 'check whether a backup is whole; if not, say what the file is', summary),
    )
    .addCommand(reader('inspect', 'show what is in a backup, and which keys open it', details))

const reader = (
  name: string,
  description: string,
  describe: (snapshot: Snapshot) => string,
): Command =>
  new Command(name)
    .exitOverride()
    .description(description)
    .argument('<file>', 'a file, a folder, s3://bucket/prefix, or - for what comes through a pipe')
    .option('--json', 'print JSON: a list, or one object for a single file')
    .action(async (place: string, { json }: { json?: true }) => {
      const all: Seen[] = []
      const sources = (await sourcesOf(place)).toSorted((a, b) => a.name.localeCompare(b.name))
      await inNewFolder(async (folder) => {
        for (const source of sources) {
          for await (const { name, is, content } of lookInto(source, folder)) {
            const snapshot = content === undefined ? noSnapshot(is) : await readSnapshot(content)
            all.push({ name, source, snapshot, isOther: content === undefined })
            if (!json) process.stdout.write(`${name}: ${describe(snapshot)}\n`)
          }
        }
      })
      const list = all.map(({ name, snapshot }) => ({ file: name, ...snapshot }))
      const result = sources[0]?.name === place && list.length === 1 ? list[0] : list
      if (json) process.stdout.write(`${JSON.stringify(result, null, 2)}\n`)
      process.exitCode = all.some((each) => isBad(each, all)) ? 1 : 0
    })

type Seen = {
  readonly name: string
  readonly source: Source
  readonly snapshot: Snapshot
  readonly isOther: boolean
}

/** Other files may lie beside backups, unless they are named like one. */
function isBad(seen: Seen, all: readonly Seen[]): boolean {
  const backups = all.filter(({ isOther }) => !isOther)
  return seen.isOther
    ? backups.length === 0 || backups.some(({ source }) => isNamedLike(source, seen))
    : seen.snapshot.problem !== undefined
}

function summary({ problem, warning, savedAt, seal }: Snapshot): string {
  if (problem !== undefined) return chalk.red(problem)
  const facts = `saved ${formatMs(Date.now() - Date.parse(savedAt ?? ''))} ago, opens with ${seal ? describeKeys(seal) : 'unknown keys'}`
  return `${chalk.green('whole')}, ${facts}${warning ? `. ${chalk.yellow(`But it has ${warning}`)}` : ''}`
}

function details(snapshot: Snapshot): string {
  const { product, version, peers, mounts, policies } = snapshot
  if (product === undefined) return summary(snapshot)
  const names = peers.map(({ id, voter }) => (voter ? id : `${id} (no vote)`))
  return `${summary(snapshot)}
  server    ${products[product].title} ${version}
  peers     ${names.join(', ')}
  policies  ${policies.join(', ')}
  mounts    ${mounts.map(({ id, entries, secrets }) => `${id}: ${entries} entries, ${secrets} secrets`).join('\n            ')}`
}
