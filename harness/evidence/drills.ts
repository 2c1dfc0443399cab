import { listRunFolders } from '../report/history.ts'
import { buildOverview } from '../report/overview.ts'
import { isMeasurement } from '../report/read-run.ts'
import type { RunKind, ScenarioRun } from '../report/run-kind.ts'
import { isSigned } from '../verdict/record/signature.ts'
import { listOpenActions, type OpenAction } from './corrective-actions.ts'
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

/** Returns whether all scenarios of a run passed without a problem, signed or not. */
export const hasPassed = ({ run }: VerifiedRun): boolean => buildOverview(run).result === 'passed'

/** The newest drill that passed, plus the failed runs and open actions to report with it. */
type Standing = {
  readonly lastGood: VerifiedRun | undefined
  /** Later runs that did not pass, and all invalid runs, whose dates cannot be trusted. */
  readonly bad: readonly VerifiedRun[]
  /** Failures of earlier drills that are not corrected. */
  readonly open: readonly OpenAction[]
}

/**
 * Finds the newest drill that counts and passed.
 * @param drills sorted from oldest to newest
 * @param name if set, only this scenario is considered
 * @param isEvidence whether a pass of this scenario can be relied on
 */
export function assessStanding(
  drills: readonly VerifiedRun[],
  name?: string,
  isEvidence: (scenario: ScenarioRun) => boolean = () => true,
): Standing {
  const isWanted = ({ entry }: ScenarioRun) => name === undefined || entry.name === name
  const isAbout = ({ run: { file } }: VerifiedRun) =>
    name === undefined ||
    [...file.asked, ...(file.leftOut ?? []), ...(file.missing?.scenarios ?? [])].includes(name)
  const isGood = (drill: VerifiedRun) => {
    if (name === undefined) return hasPassed(drill)
    const { scenarios, file, problems } = drill.run
    const passed = scenarios.filter((each) => isWanted(each) && each.entry.result === 'passed')
    const asked = file.asked.filter((each) => each === name)
    return problems.length === 0 && passed.length === asked.length
  }
  const relevant = drills.filter(
    (drill) => isAbout(drill) && (name !== undefined || !isMeasurement(drill)),
  )
  const last = relevant.findLastIndex(
    (drill) =>
      countsAsEvidence(drill) &&
      isGood(drill) &&
      drill.run.scenarios.filter(isWanted).every(isEvidence),
  )
  const later = relevant.slice(last + 1).filter((drill) => !isGood(drill))
  const isEarlier = (failed: ScenarioRun) =>
    !later.some(({ run }) => run.scenarios.includes(failed))
  return {
    lastGood: relevant[last],
    bad: drills.filter((drill) => isInvalid(drill) || later.includes(drill)),
    open: listOpenActions(drills.filter(countsAsEvidence)).filter(({ failed }) =>
      failed.some((each) => isWanted(each) && isEarlier(each)),
    ),
  }
}
