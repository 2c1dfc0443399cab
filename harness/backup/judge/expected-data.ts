import { count } from '../../lib/count.ts'
import type { Judgement, Objection } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/judge/timeline.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { RunRecord } from '../../verdict/record/read-record.ts'
import type { SecretCounts } from '../record/contents.ts'
import type {
  Baseline,
  Expectations,
  InventoryMount,
  SnapshotInventory,
} from '../record/expectations.ts'
import type { SnapshotPlan } from '../record/plan.ts'
import { countExamined } from './contents.ts'

type Recorded = Pick<RunRecord<Pick<SnapshotPlan, 'backup' | 'run'>>, 'plan' | 'events'>

/** The tolerated decrease in the number of secrets, overall and in one mount. */
const DROP = { ofAll: 0.2, ofMount: 0.4 }

/** The minimum sample size for estimating the share of deleted secrets. */
const SMALLEST_SAMPLE = 500

/**
 * Compares the cluster ID, mounts and numbers of secrets of a snapshot with `backups.expect`, and
 * with the earlier tests in the plan. An empty snapshot is a miss, unless the project expects one.
 */
export function judgeExpectedData(_: ObjectiveOf<'expected-data'>, record: Recorded): Judgement {
  const { backup, run } = record.plan
  const { expected = { baselines: [] }, mountsWithData, choice } = backup
  const found = buildSnapshotInventory(record)
  const changes = found ? expected.baselines.flatMap((each) => compare(found, each, expected)) : []
  const stated = found ? compareWithProject(found, expected) : []
  const isEmpty = mountsWithData?.length === 0 && expected.secrets !== 0
  const objections = [...(isEmpty ? [EMPTY] : []), ...stated, ...changes]
  const about = found
    ? { measured: count(countSecrets(found), 'secret'), detail: describeComparison(expected) }
    : { measured: isEmpty ? 'empty' : 'not compared' }
  const misses = objections.filter(({ reason }) => reason !== 'not-tested')
  if (misses[0] !== undefined) {
    const canAccept = misses.length === changes.length && choice?.kind !== 'random'
    const hint = canAccept ? `. If this is intended, test again with --accept ${run?.id}` : ''
    const because = `${misses.map((each) => each.because).join('; ')}${hint}`
    return { result: 'missed', reason: misses[0].reason, ...about, because }
  }
  const doubt = found ? objections[0] : NOT_READ
  return doubt ? { result: 'inconclusive', ...about, ...doubt } : { result: 'met', ...about }
}

const EMPTY: Objection = {
  reason: 'empty-snapshot',
  because: 'the snapshot is empty: no secrets engine has any data',
}

const NOT_READ: Objection = {
  reason: 'not-tested',
  because: 'the data of the snapshot was not compared, because no server has read it',
}

/** Returns what the tested snapshot holds, or `undefined` if it was not restored. */
export function buildSnapshotInventory({ plan, events }: Recorded): SnapshotInventory | undefined {
  const contents = ofType(events, 'contents').find(({ upgrade }) => upgrade === undefined)
  if (contents === undefined) return undefined
  const mounts = contents.mounts.map(({ id, namespace = '', path, entries, secrets }) => ({
    id,
    path: path && `${namespace}${path}`,
    entries: plan.backup.mountsWithData?.includes(id) ? entries : 0,
    secrets: secrets?.stored,
    values: secrets && estimateValues(secrets),
  }))
  return {
    clusterId: contents.clusterId,
    hasAllMounts: contents.access === 'mounts',
    mounts: mounts.filter(({ path, entries }) => path !== undefined || entries > 0),
  }
}

/** Counts the secrets that have a value. If only a sample was read, this is an estimate. */
function estimateValues(counts: SecretCounts): number | undefined {
  const { stored, returned } = counts
  const examined = countExamined(counts)
  if (examined >= stored) return returned
  return examined < SMALLEST_SAMPLE ? undefined : Math.round((stored * returned) / examined)
}

/** Counts the KV secrets, without those that are known to be deleted. */
export const countSecrets = ({ mounts }: SnapshotInventory): number =>
  sum(mounts.map(({ values, secrets }) => values ?? secrets ?? 0))

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0)

function compareWithProject(
  found: SnapshotInventory,
  expected: Expectations,
): readonly Objection[] {
  const { clusterId = found.clusterId, mounts = [], secrets = 0 } = expected
  const objections: Objection[] = []
  if (clusterId !== found.clusterId) {
    const because = `the snapshot is of cluster ${found.clusterId}, and backups.expect.cluster-id is ${clusterId}`
    objections.push({ reason: 'other-cluster', because })
  }
  const unseen = found.mounts.filter(({ path }) => path === undefined)
  const missing = mounts.filter((path) => !found.mounts.some((mount) => mount.path === path))
  if (missing.length > 0) {
    const because = `backups.expect.mounts has ${missing.join(', ')}, which the test did not find`
    objections.push(reportMissingData(because, found.hasAllMounts && unseen.length === 0))
  }
  if (countSecrets(found) < secrets) {
    // A mount that the token cannot see may be KV v1, so each storage entry could be a secret.
    const possible = sum(unseen.map((mount) => (mount.secrets === undefined ? mount.entries : 0)))
    const because = `the test found ${count(countSecrets(found), 'secret')}, and backups.expect.secrets is ${secrets}`
    objections.push(reportMissingData(because, countSecrets(found) + possible < secrets))
  }
  return objections
}

function reportMissingData(because: string, isCertain: boolean): Objection {
  if (isCertain) return { reason: 'missing-data', because }
  const need = 'the comparison needs a token that can list all mounts'
  return { reason: 'not-tested', because: `${because}; ${need}` }
}

function compare(
  found: SnapshotInventory,
  baseline: Baseline,
  { exception, baselines }: Expectations,
): readonly Objection[] {
  const isLast = baseline === baselines[0]
  if (found.clusterId !== baseline.clusterId) {
    const because = `the snapshot is of cluster ${found.clusterId}, but the snapshot of the test ${baseline.run} was of cluster ${baseline.clusterId}`
    return isLast ? [{ reason: 'other-cluster', because }] : []
  }
  const losses = exception === 'older' ? [] : findLosses(found, baseline)
  if (losses.length === 0) return []
  return [
    { reason: 'missing-data', because: `since the test ${baseline.run}, ${losses.join(', ')}` },
  ]
}

/** Describes the mounts that are gone, and large decreases in the number of secrets. */
function findLosses(found: SnapshotInventory, baseline: Baseline): readonly string[] {
  const pairs = baseline.mounts.map((before) => {
    // Match by UUID or by path: a moved mount keeps its UUID, and a recreated one its path.
    const now =
      found.mounts.find(({ id }) => id === before.id) ??
      found.mounts.find(({ path }) => path !== undefined && path === before.path)
    const isGone = now === undefined && (before.entries > 0 || found.hasAllMounts)
    const isEmptied = now?.entries === 0 && before.entries > 0 && before.secrets === undefined
    const name = now?.path ?? before.path ?? `with the UUID ${before.id}`
    return { name, isGone, isEmptied, ...countInBothTests(before, now) }
  })
  const all = { was: sum(pairs.map(({ was }) => was)), is: sum(pairs.map(({ is }) => is)) }
  return [
    ...(hasDropped(all, DROP.ofAll) ? [`secrets fell from ${all.was} to ${all.is}`] : []),
    ...pairs.flatMap(({ name, isGone, isEmptied, was, is }) => {
      if (isGone) return `the mount ${name} is gone`
      if (isEmptied) return `the mount ${name} has lost all its data`
      const isPart = was < all.was && hasDropped({ was, is }, DROP.ofMount)
      return isPart ? `the mount ${name} fell from ${was} to ${is} secrets` : []
    }),
  ]
}

/** Counts a mount's secrets in two tests by the same method, even if only one test had a token. */
function countInBothTests(before: InventoryMount, now: InventoryMount | undefined) {
  if (now === undefined) return { was: before.values ?? before.secrets ?? 0, is: 0 }
  if (before.values !== undefined && now.values !== undefined) {
    return { was: before.values, is: now.values }
  }
  if (before.secrets === undefined && now.secrets === undefined) return { was: 0, is: 0 }
  return { was: before.secrets ?? before.entries, is: now.secrets ?? now.entries }
}

/** Whether a count fell by more than `share`. A drop of one is ignored unless none is left. */
const hasDropped = ({ was, is }: { was: number; is: number }, share: number): boolean =>
  was - is > share * was && (was - is > 1 || is === 0)

const EXCEPTIONS = {
  pipe: 'a pipe has no earlier test to compare with',
  changed:
    'not compared with an earlier test: --accept confirmed a change of the data around the time of this snapshot',
  older: 'older than all tested snapshots, so only its cluster ID was compared with them',
}

function describeComparison(expected: Expectations): string {
  const { baselines, exception, accepted, unreadable, ...stated } = expected
  const runs = baselines.map(({ run }) => `${run}${run === accepted ? ' (accepted)' : ''}`)
  const usual =
    runs.length > 0
      ? `compared with the test ${runs.join(' and ')}`
      : 'no earlier test of this location to compare with'
  const hasProject = Object.values(stated).some((value) => value !== undefined)
  const parts = [
    exception ? EXCEPTIONS[exception] : usual,
    hasProject && 'compared with backups.expect',
    unreadable && `not compared with ${unreadable.join(', ')}: the record cannot be read`,
  ]
  return parts.filter(Boolean).join('; ')
}
