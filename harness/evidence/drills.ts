import { existsSync, readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { WrongInput } from '../lib/wrong-input.ts'
import { listRunFolders } from '../report/history.ts'
import type { RunKind } from '../report/run-kind.ts'
import { readText } from '../verdict/record/files.ts'
import { findChanges, isSigned } from '../verdict/record/signature.ts'
import { isInvalid, type VerifiedRun, verifyRun } from './verify.ts'

/** A run folder that this version cannot read. */
export type Unreadable = {
  readonly name: string
  readonly why: string
  /** The folder may hide evidence of a period that begins no later than this day. */
  readonly mattersUntil: string
}

/**
 * Verifies all runs in a folder, and returns them from oldest to newest. Skips quick runs,
 * duplicates, and shards whose merged run is present.
 * @param options `signers` is the path of an allowed signers file; without it, any key counts
 */
export async function readDrills(
  reports: string,
  kinds: readonly RunKind[],
  { signers, onlySigned }: { signers?: string | undefined; onlySigned?: boolean } = {},
): Promise<{ drills: readonly VerifiedRun[]; unreadable: readonly Unreadable[] }> {
  const unreadable = listPackedRuns(reports)
  const all: VerifiedRun[] = []
  for (const folder of listRunFolders(reports)) {
    try {
      if (!onlySigned || isSigned(folder)) all.push(await verifyRun(folder, kinds, { signers }))
    } catch (error) {
      if (!(error instanceof WrongInput)) throw error
      const name = basename(folder)
      const [why = ''] = error.message.replace(folder, name).split('\n')
      unreadable.push({ name, why, mattersUntil: isSigned(folder) ? readSignedDay(folder) : '' })
    }
  }
  // A signed run must not disappear because somebody has edited it into a quick run.
  const normal = all.filter((each) => !each.run.file.quick || (each.isSigned && isInvalid(each)))
  const bestFirst = normal.toSorted(
    (a, b) =>
      Number(countsAsEvidence(b)) - Number(countsAsEvidence(a)) ||
      b.contents.size - a.contents.size,
  )
  const isRepeated = (drill: VerifiedRun, i: number) =>
    !isInvalid(drill) &&
    bestFirst.slice(0, i).some((other) => !isInvalid(other) && contains(other, drill))
  const drills = bestFirst
    .filter((drill, i) => !isRepeated(drill, i))
    .sort((a, b) => a.run.file.started.localeCompare(b.run.file.started))
  return { drills, unreadable }
}

/** Matches an archive with the name of a run, such as `20270105T143548Z-smoke.tar`. */
export const PACKED_RUN = /^((\d{4})(\d\d)(\d\d)T\d{6}Z-.*)\.(tar(\.\w+)?|tgz|zip)$/

/** Lists the runs that are only there as an archive. Such a run may be a failure. */
function listPackedRuns(reports: string): Unreadable[] {
  const names = existsSync(reports) ? readdirSync(reports) : []
  return names.flatMap((name) => {
    const [, folder, year, month, day] = PACKED_RUN.exec(name) ?? []
    if (folder === undefined || names.includes(folder)) return []
    return { name, why: `${name} is packed; unpack it`, mattersUntil: `${year}-${month}-${day}` }
  })
}

/** Returns the day of a signed run in any format, or the last of all days if that is not certain. */
function readSignedDay(folder: string): string {
  const unknown = '9999-12-31'
  try {
    const [, day] = /"started": ?"([\d-]{10})/.exec(readText(join(folder, 'run.json'))) ?? []
    return day !== undefined && findChanges(folder).length === 0 ? day : unknown
  } catch {
    return unknown
  }
}

/** Whether `merged` makes `shard` redundant. If `shard` is signed, only an exact duplicate does. */
const contains = (merged: VerifiedRun, shard: VerifiedRun): boolean =>
  shard.contents.isSubsetOf(merged.contents) &&
  (!countsAsEvidence(shard) || shard.contents.size === merged.contents.size)

/** Returns whether a run is evidence: it is signed, and `verifyRun` has found no problem. */
export const countsAsEvidence = ({ run, isSigned }: VerifiedRun): boolean =>
  isSigned && run.problems.length === 0
