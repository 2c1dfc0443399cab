import { listRunFolders } from '../report/history.ts'
import type { RunKind } from '../report/run-kind.ts'
import { isSigned } from '../verdict/record/signature.ts'
import { isInvalid, type VerifiedRun, verifyRun } from './verify.ts'

/**
 * Verifies all runs in a folder, and returns them from oldest to newest. Skips duplicates, and
 * shards whose merged run is present.
 * @param options `signers` is the path of an allowed signers file; without it, any key counts
 * @throws {WrongInput} for a malformed or foreign file
 */
export async function readDrills(
  reports: string,
  kinds: readonly RunKind[],
  { signers, onlySigned }: { signers?: string | undefined; onlySigned?: boolean } = {},
): Promise<readonly VerifiedRun[]> {
  const all: VerifiedRun[] = []
  for (const folder of listRunFolders(reports)) {
    if (!onlySigned || isSigned(folder)) all.push(await verifyRun(folder, kinds, { signers }))
  }
  const bestFirst = all.toSorted(
    (a, b) =>
      Number(countsAsEvidence(b)) - Number(countsAsEvidence(a)) ||
      b.contents.size - a.contents.size,
  )
  const isRepeated = (drill: VerifiedRun, i: number) =>
    !isInvalid(drill) &&
    bestFirst.slice(0, i).some((other) => !isInvalid(other) && contains(other, drill))
  return bestFirst
    .filter((drill, i) => !isRepeated(drill, i))
    .sort((a, b) => a.run.file.started.localeCompare(b.run.file.started))
}

/** Whether `merged` makes `shard` redundant. If `shard` is signed, only an exact duplicate does. */
const contains = (merged: VerifiedRun, shard: VerifiedRun): boolean =>
  shard.contents.isSubsetOf(merged.contents) &&
  (!countsAsEvidence(shard) || shard.contents.size === merged.contents.size)

/** Returns whether a run is evidence: it is signed, and `verifyRun` has found no problem. */
export const countsAsEvidence = ({ run, isSigned }: VerifiedRun): boolean =>
  isSigned && run.problems.length === 0
