/**
 * A disaster takes the operator's host too. So what procedures have left there is removed, and a
 * restore cannot use it. The site would provision the rest again.
 */

import type { Shell } from '../cluster/shell.ts'
import { minutes } from '../lib/time.ts'
import type { Span } from '../verdict/record/record.ts'

/** The time of the last change of each file and folder, in Unix milliseconds, by its path. */
export type Listing = ReadonlyMap<string, number>

/** The image's programs are many, and the stubs keep their state in the other two folders. */
const LIST = String.raw`find / -xdev -regex '/\(usr/\(lib\|share\)\|opt/drill\|run\)' -prune -o -printf '%C@ %p\0'`

/** Lists the files and folders of a host. */
export async function listFiles(host: Shell): Promise<Listing> {
  // A file may vanish during the search, which sets the exit status.
  const entries = (await host.script(`${LIST} 2> /dev/null || true`, minutes(1))).split('\0')
  return new Map(
    entries.map((entry) => [entry.slice(entry.indexOf(' ') + 1), Number.parseFloat(entry) * 1000]),
  )
}

type History = {
  /** The host before its first procedure. */
  readonly provisioned: Listing
  /** When procedures ran, in Unix milliseconds. */
  readonly spans: readonly Span[]
  /** The files and folders that survive a disaster. */
  readonly kept: readonly string[]
}

/** Returns the paths that procedures have added. A folder comes after its contents. */
export function findLeftovers(now: Listing, { provisioned, spans, kept }: History): string[] {
  const isKept = (path: string) => kept.some((each) => `${path}/`.startsWith(`${each}/`))
  const isOfProcedure = (atMs: number) => spans.some(({ from, to }) => from <= atMs && atMs <= to)
  return [...now]
    .filter(([path, atMs]) => !provisioned.has(path) && isOfProcedure(atMs) && !isKept(path))
    .map(([path]) => path)
    .sort()
    .reverse()
}

/** Returns advice if the output of a failed step says that a file is missing which was `lost`. */
export function explainLoss(output: string, lost: readonly string[]): readonly string[] {
  const errors = output.split('\n').filter((line) => /no such file/i.test(line))
  const path = lost.find((each) => errors.some((line) => line.includes(each)))
  if (path === undefined) return []
  return [
    `An earlier procedure left ${path} on the operator's host, which the disaster destroyed. If it is stored elsewhere, add it to runbook.survives`,
  ]
}

/** Removes these files, and these folders if they are empty then. */
export async function removeFiles(host: Shell, paths: readonly string[]): Promise<void> {
  const remove = ['xargs', '-0', '-r', 'rm', '-d', '-f', '--']
  await host.exec(remove, { input: paths.join('\0'), withinMs: minutes(1) })
}
