import {
  type Inventory,
  type InventoryMount,
  isSameCluster,
} from '../../cluster/snapshot/inventory.ts'
import { count } from '../../lib/count.ts'
import { listSentences } from '../../lib/sentence.ts'
import { type Judgement, notTested, type Objection } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import { predates } from '../../verdict/record/format.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { RunRecord } from '../../verdict/record/read-record.ts'
import { type Contents, type SecretCounts, type VaultMount, wasUsed } from '../record/contents.ts'
import type { Expectations } from '../record/expectations.ts'
import type { SnapshotPlan } from '../record/plan.ts'
import { countExamined, joinFirstTen } from './contents.ts'
import { countItems, countTotals, findLosses, listDecreases } from './losses.ts'
import { findRecoveryPoints } from './recovery-points.ts'
import { listBrokenItems } from './working.ts'

type Recorded = Pick<RunRecord<Pick<SnapshotPlan, 'backup' | 'run' | 'format'>>, 'plan' | 'events'>

/** The minimum sample size for estimating the share of deleted secrets. */
const SMALLEST_SAMPLE = 500

/** Compares the tested snapshot with `backups.expect`, and with the earlier tests in the plan. */
export function judgeExpectedData(_: ObjectiveOf<'expected-data'>, record: Recorded): Judgement {
  const { backup, run } = record.plan
  const { expected = { baselines: [] }, inventory, choice } = backup
  const found = buildSnapshotInventory(record)
  if (found === undefined) {
    if (inventory && isEmpty(inventory, expected))
      return { result: 'missed', measured: 'empty', ...EMPTY }
    const why = 'the data of the snapshot was not compared, because no server has read it'
    return notTested(why, 'not compared')
  }
  const stated = compareWithProject(found, expected)
  const canAccept = !stated.some(isMiss) && choice?.kind !== 'random'
  const hints = canAccept ? [`If this is intended, test again with --accept ${run?.id}`] : []
  const objections = [...stated, ...compareWithTests(found, expected, findContents(record))]
  // Totals are comparable only between tests that saw the same mounts.
  const last = expected.baselines.find(({ hasAllMounts }) => hasAllMounts === found.hasAllMounts)
  const tolerated = last && !expected.exception && !objections[0] ? listDecreases(last, found) : []
  return conclude(found, objections, [describeComparison(expected), ...tolerated].join('; '), hints)
}

/** Compares the newest file of a location likewise, and also with the older files that were read. */
export function judgeNewestData(_: ObjectiveOf<'expected-data'>, { events }: RunRecord): Judgement {
  const { newest, listing, counted = [] } = findRecoveryPoints(events, 'primary') ?? {}
  const [found, expected] = [newest?.file.inventory, listing?.expected]
  if (!found || !expected) return notTested('no snapshot was read in full')
  const older = counted.flatMap(({ time, file: { name, inventory } }) => {
    const isBaseline = inventory && inventory !== found && time >= (expected.acceptedAt ?? time)
    return isBaseline ? [describeLosses(name, findLosses(inventory, found))] : []
  })
  const stated = compareWithProject(found, expected).filter(isMiss)
  const changes = [...older.flat(), ...compareWithTests(found, expected)].slice(-1)
  const detail = `the newest snapshot was compared with ${count(older.length, 'older file')}; ${describeComparison(expected)}`
  const hint =
    'If this change is intended, make it the new baseline: run "vault-drill snapshot test", and then "vault-drill snapshot test --accept FOLDER", where FOLDER is the report folder of the first command'
  return conclude(found, [...stated, ...changes], detail, stated.length > 0 ? [] : [hint])
}

/** Whether `backups.expect.secrets` depends on KV version 1, which only a restore can identify. */
export function leavesSecretsOpen({ events }: RunRecord): boolean {
  const { newest, listing } = findRecoveryPoints(events, 'primary') ?? {}
  const [found, expected] = [newest?.file.inventory, listing?.expected]
  return !found || !expected || !compareWithProject(found, expected).every(isMiss)
}

const isMiss = ({ reason }: Objection): boolean => reason !== 'not-tested'

function conclude(
  found: Inventory,
  all: readonly Objection[],
  detail: string,
  hints: readonly string[],
): Judgement {
  const about = { measured: count(countSecrets(found), 'secret'), detail }
  const misses = all.filter(isMiss)
  const [first, ...others] = misses
  if (first !== undefined) {
    const explanation = [...others.flatMap(listSentences), ...hints]
    return { result: 'missed', ...about, ...first, explanation }
  }
  return all[0] ? { result: 'inconclusive', ...about, ...all[0] } : { result: 'met', ...about }
}

const findContents = ({ events }: Recorded): Contents | undefined =>
  ofType(events, 'contents').find(({ upgrade }) => upgrade === undefined)

/** Adds to the inventory of the file what the server has shown. Without a restore, there is none. */
export function buildSnapshotInventory(record: Recorded): Inventory | undefined {
  const { inventory, savedAt } = record.plan.backup
  const contents = findContents(record)
  if (contents === undefined || inventory === undefined) return undefined
  const mounts = new Map(inventory.mounts.map((mount) => [mount.id, mount]))
  const hasLastingIds = !predates(record.plan, 'stored-entries')
  for (const mount of contents.mounts) {
    const shown = summarize(mount, hasLastingIds)
    mounts.set(mount.id, { id: mount.id, items: {}, ...mounts.get(mount.id), ...shown })
  }
  const { clusterId, access, entries } = contents
  const hasFailure = contents.mounts.some(({ probe }) => probe?.outcome === 'failed')
  return {
    ...inventory,
    clusterId,
    hasAllMounts: access === 'mounts',
    ...(entries && { isIntact: entries.damaged === 0 && !hasFailure }),
    ...(savedAt && { savedAt: Date.parse(savedAt) }),
    mounts: [...mounts.values()],
  }
}

/** @param hasLastingIds whether an item has the same ID in each test */
function summarize(mount: VaultMount, hasLastingIds: boolean): Partial<InventoryMount> {
  const { namespace = '', path, secrets, probe, expiries } = mount
  const items = hasLastingIds ? (probe?.items ?? []) : []
  const working = items
    .filter(wasUsed)
    .map(({ id, versions, expiresAt }) => ({ id, versions, expiresAt }))
  const unusedIssuers = items
    .filter((item) => item.expiresAt !== undefined && !wasUsed(item))
    .map(({ id, expiresAt }) => ({ id, expiresAt }))
  return {
    path: path && namespace + path,
    ...(secrets && { secrets: secrets.stored, values: estimateValues(secrets) }),
    ...(working.length > 0 && { working }),
    ...(unusedIssuers.length > 0 && { unusedIssuers }),
    ...(expiries && { expiries }),
  }
}

/** Counts the secrets that have a value. If only a sample was read, this is an estimate. */
function estimateValues(counts: SecretCounts): number | undefined {
  const { stored, returned } = counts
  const examined = countExamined(counts)
  if (examined >= stored) return returned
  return examined < SMALLEST_SAMPLE ? undefined : Math.round((stored * returned) / examined)
}

const countSecrets = (inventory: Inventory): number => countTotals(inventory).secrets ?? 0

const isEmpty = (found: Inventory, { secrets }: Expectations): boolean =>
  secrets !== 0 && countItems(found.mounts) + countSecrets(found) === 0

const EMPTY: Objection = {
  reason: 'empty-snapshot',
  because: 'the snapshot is empty: no secrets engine has any data',
}

function compareWithProject(found: Inventory, expected: Expectations): readonly Objection[] {
  const { clusterId = found.clusterId, mounts = [], secrets = 0 } = expected
  const objections = isEmpty(found, expected) ? [EMPTY] : []
  if (clusterId !== found.clusterId) {
    const because = `the snapshot comes from cluster ${found.clusterId}, but backups.expect.cluster-id is ${clusterId}`
    objections.push({ reason: 'other-cluster', because })
  }
  const unseen = found.mounts.filter((mount) => mount.path === undefined && countItems([mount]) > 0)
  const missing = mounts.filter((path) => !found.mounts.some((mount) => mount.path === path))
  if (missing.length > 0) {
    const because = `backups.expect.mounts requires ${missing.join(', ')}, which the test did not find in the snapshot`
    objections.push(reportMissingData(because, !!found.hasAllMounts && unseen.length === 0))
  }
  if (countSecrets(found) < secrets) {
    // A mount that the token cannot see may be KV v1, so each storage entry could be a secret.
    const possible = countItems(unseen.filter(({ items }) => items.secrets === undefined))
    const because = `the test found ${count(countSecrets(found), 'secret')} in the snapshot, but backups.expect.secrets requires at least ${secrets}`
    objections.push(reportMissingData(because, countSecrets(found) + possible < secrets))
  }
  return objections
}

function reportMissingData(because: string, isCertain: boolean): Objection {
  if (isCertain) return { reason: 'missing-data', because }
  const need = 'the test may not have seen every mount, so use a token that can list them all'
  return { reason: 'not-tested', because, explanation: [need] }
}

function compareWithTests(
  found: Inventory,
  { exception, baselines }: Expectations,
  contents?: Contents,
): readonly Objection[] {
  const [last] = baselines
  if (last && !isSameCluster(found, last)) {
    const cluster = found.clusterId ? `cluster ${found.clusterId}` : 'another cluster'
    const because = `the snapshot comes from ${cluster}, but the earlier test ${last.run} restored a snapshot from cluster ${last.clusterId}`
    return [{ reason: 'other-cluster', because }]
  }
  const named = new Set<string>()
  return baselines
    .filter((baseline) => exception !== 'older' && isSameCluster(found, baseline))
    .flatMap((baseline) => {
      const broken = listBrokenItems(baseline, contents?.mounts ?? [], found.savedAt)
      const losses = [...findLosses(baseline, found), ...broken].filter((each) => !named.has(each))
      for (const loss of losses) named.add(loss)
      return describeLosses(`the test ${baseline.run}`, losses)
    })
}

const describeLosses = (since: string, losses: readonly string[]): readonly Objection[] =>
  losses[0] ? [{ reason: 'missing-data', because: `since ${since}, ${joinFirstTen(losses)}` }] : []

const EXCEPTIONS = {
  changed:
    'not compared with an earlier test: --accept confirmed a change of the data around the time of this snapshot',
  older: 'older than all tested snapshots, so only its cluster ID was compared with them',
}

function describeComparison(expected: Expectations): string {
  const { baselines, exception, accepted, unreadable, clusterId, mounts, secrets } = expected
  const runs = baselines.map(({ run }) => `${run}${run === accepted ? ' (accepted)' : ''}`)
  const usual =
    runs.length > 0
      ? `compared with the test ${runs.join(' and ')}`
      : 'no earlier test to compare with'
  const hasProject = (clusterId ?? mounts ?? secrets) !== undefined
  const parts = [
    exception ? EXCEPTIONS[exception] : usual,
    hasProject && 'compared with backups.expect',
    unreadable && `not compared with ${unreadable.join(', ')}: the record cannot be read`,
  ]
  return parts.filter(Boolean).join('; ')
}
