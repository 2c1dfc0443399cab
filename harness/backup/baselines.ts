import { existsSync, globSync, realpathSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { maskCredentials } from '../lib/secret.ts'
import { hours } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { readJson } from '../verdict/record/files.ts'
import { AnyPlan } from '../verdict/record/plan.ts'
import { readEventFile } from '../verdict/record/read-record.ts'
import { StoredVerdict } from '../verdict/record/verdict.ts'
import { buildSnapshotInventory, countSecrets } from './judge/expected-data.ts'
import { SNAPSHOT_TEST } from './kinds.ts'
import type { Baseline, Expectations } from './record/expectations.ts'

/** How far back to look for the test with the most secrets, which reveals a gradual loss. */
const DECLINE_MS = hours(30 * 24)

/** A test that restored the newest snapshot of a location, or a named file. */
type EarlierTest = {
  readonly baseline: Baseline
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
  /** When the snapshot that `--random` chose was saved. Its baselines should not be newer. */
  readonly olderSavedAt?: string | undefined
}

/**
 * Chooses the earlier tests that a snapshot is compared with. A test whose data was not as expected
 * counts only when the user accepts it, and then all tests before it no longer count.
 * @throws {WrongInput} when `accept` is not a test of this location
 */
export async function findBaselines(search: Search): Promise<Expectations> {
  const { out, location, clusterId, olderSavedAt } = search
  const { tests: all, unreadable } = await readTests(search)
  const accepted = search.accept && resolveRunName(search.accept)
  if (accepted !== undefined && !all.some(({ baseline }) => baseline.run === accepted)) {
    throw new WrongInput(
      `--accept ${accepted}: expected the name of a snapshot test in ${out} that restored ${location}. Tests run with --random cannot be accepted`,
    )
  }
  const about = { accepted, ...(unreadable.length > 0 && { unreadable }) }
  const acceptances = new Set([accepted, ...all.map((test) => test.accepted)])
  const isAccepted = (test?: EarlierTest) =>
    test !== undefined && acceptances.has(test.baseline.run)
  const good = all
    .filter((test) => test.wasExpected || isAccepted(test))
    .filter(({ baseline }) => baseline.clusterId === (clusterId ?? baseline.clusterId))

  const next = good.find(({ savedAt }) => savedAt > Date.parse(olderSavedAt ?? ''))
  const earlier = next === undefined ? good : good.slice(0, good.indexOf(next))
  const isTestedBefore = earlier.at(-1)?.savedAt === Date.parse(olderSavedAt ?? '')
  if (isAccepted(next) && !isTestedBefore) return { baselines: [], exception: 'changed', ...about }
  if (earlier.length === 0) {
    return { baselines: next ? [next.baseline] : [], exception: next && 'older', ...about }
  }
  const current = earlier.slice(Math.max(0, earlier.findLastIndex(isAccepted)))
  // A test without a token sees fewer mounts, so also keep baselines that listed all mounts.
  const complete = current.filter(({ baseline }) => baseline.hasAllMounts)
  return { baselines: [...new Set([current, complete].flatMap(pickLastAndPeak))], ...about }
}

function pickLastAndPeak(tests: readonly EarlierTest[]): readonly Baseline[] {
  const last = tests.at(-1)
  if (last === undefined) return []
  const peak = tests
    .filter(({ started }) => last.started - started <= DECLINE_MS)
    .reduceRight((most, test) =>
      countSecrets(test.baseline) > countSecrets(most.baseline) ? test : most,
    )
  return [last.baseline, peak.baseline]
}

/** Returns a run's name, after resolving a link such as `reports/latest`. */
const resolveRunName = (run: string): string => basename(existsSync(run) ? realpathSync(run) : run)

/** Returns the location's tests, oldest first, and the names of all runs with an invalid record. */
async function readTests({ out, location }: Search) {
  const tests: EarlierTest[] = []
  const unreadable: string[] = []
  for (const file of globSync('*-snapshot-test*/*/verdict.json', { cwd: out })) {
    const folder = join(out, dirname(file))
    try {
      const test = await readTest(folder, location)
      if (test !== undefined) tests.push(test)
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
  if (readJson(path, AnyPlan.loose()).kind !== SNAPSHOT_TEST.name) return undefined
  const plan = readJson(path, SNAPSHOT_TEST.schema)
  const { backup, run } = plan
  // Plans mask anything that resembles a credential, so compare with the masked location.
  if (backup.location !== maskCredentials(location) || backup.choice?.kind === 'random')
    return undefined
  const events = await readEventFile(folder, SNAPSHOT_TEST)
  const inventory = buildSnapshotInventory({ plan, events })
  if (inventory === undefined || run === undefined) return undefined
  const { started, objectives } = readJson(join(folder, 'verdict.json'), StoredVerdict)
  return {
    baseline: { run: run.id, ...inventory },
    started: Date.parse(started),
    savedAt: Date.parse(backup.savedAt ?? ''),
    wasExpected: objectives.some(
      ({ kind, result }) => kind === 'expected-data' && result === 'met',
    ),
    accepted: backup.expected?.accepted,
  }
}
