import { existsSync, globSync, realpathSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { isSameCluster } from '../cluster/snapshot/inventory.ts'
import type { Snapshot } from '../cluster/snapshot/snapshot.ts'
import { maskCredentials } from '../lib/secret.ts'
import { hours } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { readJson } from '../verdict/record/files.ts'
import { AnyPlan } from '../verdict/record/plan.ts'
import { readEventFile } from '../verdict/record/read-record.ts'
import { StoredVerdict } from '../verdict/record/verdict.ts'
import { buildSnapshotInventory } from './judge/expected-data.ts'
import { countTotals } from './judge/losses.ts'
import { BACKUP_EVENTS } from './record/events.ts'
import type { Baseline, Expectations } from './record/expectations.ts'
import { SnapshotPlan } from './record/plan.ts'

/** How far back to look for the tests with the most data, which reveal a gradual loss. */
const DECLINE_MS = hours(30 * 24)

/** The location in the plan if the snapshot came through a pipe. */
export const PIPE = '-'

/** A test that restored the newest snapshot of a location, or a named file. */
type EarlierTest = {
  readonly baseline: Baseline
  readonly isOfLocation: boolean
  /** Milliseconds since 1970. */
  readonly started: number
  readonly savedAt: number
  /** Whether the test found the expected data, even if it failed for another reason. */
  readonly wasExpected: boolean
  /** The run that this test named with `--accept`. */
  readonly accepted: string | undefined
}

type Search = {
  /** The folder with the runs. */
  readonly out: string
  /** The backup location, in the form in which plans record it. */
  readonly location: string
  /** The value of `--accept`: the name or folder of a run whose data the user confirms. */
  readonly accept?: string | undefined
  /** The value of `backups.expect.cluster-id`. If set, tests of other clusters are ignored. */
  readonly clusterId?: string | undefined
  readonly snapshot: Pick<Snapshot, 'inventory' | 'savedAt'>
  /** `--random` chose the snapshot, so the tests of its location may be of newer ones. */
  readonly isRandom?: boolean
}

/**
 * Chooses the earlier tests that a snapshot is compared with: those of its location, or else those
 * of its cluster. A test whose data was not as expected counts only when the user accepts it, and
 * then all tests before it no longer count.
 * @throws {WrongInput} when `accept` is not a test of this location or cluster
 */
export async function findBaselines(search: Search): Promise<Expectations> {
  const { out, location, clusterId, snapshot, isRandom } = search
  const { tests: all, unreadable } = await readTests(search)
  const accepted = search.accept && resolveRunName(search.accept)
  if (accepted !== undefined && !all.some(({ baseline }) => baseline.run === accepted)) {
    throw new WrongInput(
      `--accept ${accepted}: the folder "${out}" has no test of that name whose data can be accepted. Pass the report folder of an earlier test that restored a snapshot from ${location} without --random`,
    )
  }
  const acceptances = new Set([accepted, ...all.map((test) => test.accepted)])
  const isAccepted = (test?: EarlierTest) =>
    test !== undefined && acceptances.has(test.baseline.run)
  const usable = all
    .filter((test) => test.wasExpected || isAccepted(test))
    .filter(({ baseline }) => baseline.clusterId === (clusterId ?? baseline.clusterId))
  // The location comes first, because a clone of a cluster has the same ID, and may have less data.
  const own = usable.filter(({ isOfLocation }) => isOfLocation)
  const adopted = [accepted, ...own.map((test) => test.accepted)]
  const good = own[0]
    ? usable.filter(({ isOfLocation, baseline }) => isOfLocation || adopted.includes(baseline.run))
    : usable.sort((a, b) => a.savedAt - b.savedAt)
  const acceptedAt = good.findLast(isAccepted)?.savedAt
  const about = { accepted, acceptedAt, ...(unreadable.length > 0 && { unreadable }) }

  const savedAt = Date.parse(snapshot.savedAt ?? '')
  const next = good.find((test) => (isRandom || !test.isOfLocation) && test.savedAt > savedAt)
  const earlier = next === undefined ? good : good.slice(0, good.indexOf(next))
  const isTestedBefore = earlier.at(-1)?.savedAt === savedAt
  if (isAccepted(next) && !isTestedBefore) return { baselines: [], exception: 'changed', ...about }
  if (earlier.length === 0) {
    return { baselines: next ? [next.baseline] : [], exception: next && 'older', ...about }
  }
  const current = earlier.slice(Math.max(0, earlier.findLastIndex(isAccepted)))
  // A test without a token sees fewer mounts, so also keep baselines that listed all mounts.
  const complete = current.filter(({ baseline }) => baseline.hasAllMounts)
  // A key that was damaged in the last test must still have the versions of the test before.
  const intact = current.filter(({ baseline }) => baseline.isIntact)
  return {
    baselines: [...new Set([current, complete, intact].flatMap(pickLastAndPeaks))],
    ...about,
  }
}

function pickLastAndPeaks(tests: readonly EarlierTest[]): readonly Baseline[] {
  const last = tests.at(-1)
  if (last === undefined) return []
  const recent = tests
    .filter(({ started }) => last.started - started <= DECLINE_MS)
    .map(({ baseline }) => ({ baseline, totals: countTotals(baseline) }))
  const findPeak = (kind: string) =>
    recent.reduceRight((a, b) => ((b.totals[kind] ?? 0) > (a.totals[kind] ?? 0) ? b : a)).baseline
  return [last.baseline, ...Object.keys(countTotals(last.baseline)).map(findPeak)]
}

/** Returns a run's name, after resolving a link such as `reports/latest`. */
const resolveRunName = (run: string): string => basename(existsSync(run) ? realpathSync(run) : run)

/** Returns the tests of the location or cluster, oldest first, and the runs with invalid records. */
async function readTests({ out, location, snapshot }: Search) {
  const tests: EarlierTest[] = []
  const unreadable: string[] = []
  for (const file of globSync('*-snapshot-test*/*/verdict.json', { cwd: out })) {
    const folder = join(out, dirname(file))
    try {
      const test = await readTest(folder, location)
      const isOfCluster = test && isSameCluster(snapshot.inventory, test.baseline)
      if (isOfCluster || test?.isOfLocation) tests.push(test)
    } catch (error) {
      if (!(error instanceof WrongInput)) throw error
      unreadable.push(dirname(dirname(file)))
    }
  }
  return { tests: tests.sort((a, b) => a.started - b.started), unreadable }
}

async function readTest(folder: string, location: string): Promise<EarlierTest | undefined> {
  const path = join(folder, 'plan.json')
  // Check the run's kind, because a scenario's name may also contain "snapshot-test".
  if (readJson(path, AnyPlan.loose()).kind !== 'snapshot-test') return undefined
  const plan = readJson(path, SnapshotPlan)
  const { backup, run } = plan
  if (backup.choice?.kind === 'random') return undefined
  const events = await readEventFile(folder, { events: BACKUP_EVENTS })
  const inventory = buildSnapshotInventory({ plan, events })
  if (inventory === undefined || run === undefined) return undefined
  const { started, objectives } = readJson(join(folder, 'verdict.json'), StoredVerdict)
  return {
    baseline: { run: run.id, ...inventory, seal: backup.seal },
    // Plans mask anything that resembles a credential, so compare with the masked location.
    isOfLocation: location !== PIPE && backup.location === maskCredentials(location),
    started: Date.parse(started),
    savedAt: Date.parse(backup.savedAt ?? ''),
    wasExpected: objectives.some(
      ({ kind, result }) => kind === 'expected-data' && result === 'met',
    ),
    accepted: backup.expected?.accepted,
  }
}
