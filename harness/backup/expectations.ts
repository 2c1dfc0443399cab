import { dirname, relative } from 'node:path'
import { hours } from '../lib/time.ts'
import { detectStore, normalizeLocation } from '../project/location.ts'
import { isExample, type Project } from '../project/project.ts'
import type { ClusterFacts } from '../verdict/record/cluster-facts.ts'
import { DEFAULT_SOURCE, type Objective } from '../verdict/record/objectives.ts'
import type { Setup } from '../verdict/record/plan.ts'
import { findBaselines, PIPE } from './baselines.ts'
import type { ChosenBackup } from './choose-backup.ts'
import { describeDrilledCluster } from './describe-cluster.ts'
import type { Choice } from './record/expectations.ts'
import { getFileTime, type ListedFile } from './record/listing.ts'

/** Allows for a daily backup whose job takes up to an hour. */
const DEFAULT_RPO = { limit: hours(25), source: DEFAULT_SOURCE }

/** Whether the project is the user's own, and not the example in this repository. */
export const isUserProject = (project: Project): boolean =>
  project.file !== undefined && !isExample(project)

/** Returns the maximum age of the newest backup in milliseconds, and the source of that limit. */
export const resolveBackupRpo = (
  project: Project,
): { readonly limit: number; readonly source: string } =>
  isUserProject(project)
    ? { limit: project.objectives.rpo.limit, source: `the RPO in ${project.file}` }
    : DEFAULT_RPO

/** Describes which backups a run reads, for the audit report. A folder in the project moves with it. */
export function describeBackups({ backups, file = '' }: Project, read?: Place): Setup {
  const { 'cluster-id': clusterId, mounts = [], secrets } = backups.expect ?? {}
  // Encrypted backups arrive through a pipe. The expected cluster ID shows whose they are.
  const isOwn = read === undefined || (read.place === '-' && clusterId)
  const location = identifyLocation(isOwn ? { ...backups, place: backups.location } : read)
  const inside = relative(normalizeLocation(dirname(file)), location)
  const isOutside = detectStore(location) !== 'folder' || inside.startsWith('..')
  const expected = [clusterId, ...mounts.toSorted(), secrets && `${secrets} secrets`]
  return [
    { part: 'backup location', value: isOutside ? location : inside },
    { part: 'expected data', value: expected.filter(Boolean).join(', ') || 'not set' },
  ]
}

const testsOnlyUnsealing = (project: Project): boolean =>
  isUserProject(project) && project.backups.test === 'unsealing'

/** The same for a snapshot test. A test of the unsealing is no evidence for a test of the contents. */
export const describeSnapshotTest = (project: Project, read?: Place): Setup =>
  describeBackups(project, read).map(({ part, value }) =>
    part === 'expected data' && testsOnlyUnsealing(project)
      ? { part, value: `${value} (only the unsealing is tested)` }
      : { part, value },
  )

/** Returns the cluster of the project's drills, unless the project keeps its backups elsewhere. */
export function findDrilledCluster(project: Project, place: string): ClusterFacts | undefined {
  const isInside = `${normalizeLocation(place)}/`.startsWith(
    `${normalizeLocation(project.backups.location)}/`,
  )
  const isOwn = isInside || place === '-' || !project.hasKey(['backups', 'location'])
  return isUserProject(project) && isOwn ? describeDrilledCluster(project) : undefined
}

/** The expectations for a backup, which a snapshot test records in its plan. */
export type Expected = Awaited<ReturnType<typeof resolveExpectations>>

type Place = { readonly place: string; readonly endpoint?: string | undefined }

type Options = Place & {
  readonly project: Project
  /** The folder with the records of earlier tests. */
  readonly out: string
  /** `--max-age`, in milliseconds. */
  readonly maxAge?: number | undefined
  /** The earlier run whose data the user confirms. */
  readonly accept?: string | undefined
}

/**
 * Resolves what is expected of a backup: its maximum age, and its data.
 * @throws {WrongInput} when `accept` is not a test of this location
 */
export async function resolveExpectations(backup: ChosenBackup, options: Options) {
  const { snapshot, choice, source } = backup
  const setup = describeSnapshotTest(options.project, options)
  const location = source.bytes === undefined ? PIPE : identifyLocation(options)
  if (snapshot.problem !== undefined) return { objectives: [], setup, facts: { location } }
  const { project, maxAge: maxAgeMs } = options
  const { backupKeys, stated } = readBackupKeys(project)
  const isRandom = choice.kind === 'random'
  const earlier = await findBaselines({ ...options, ...stated, location, snapshot, isRandom })
  return {
    objectives: [
      { id: 'snapshot-age', kind: 'snapshot-age', ...resolveAgeLimit(choice, project, maxAgeMs) },
      { id: 'expected-data', kind: 'expected-data', source: 'snapshot test' },
    ] satisfies Objective[],
    backupKeys,
    drilled: isRandom ? undefined : findDrilledCluster(project, options.place),
    setup,
    facts: {
      location,
      expected: { ...stated, ...earlier },
      isUnsealingOnly: testsOnlyUnsealing(project) || undefined,
    },
  }
}

/** Resolves what is expected of the newest snapshot of a location, as far as its file can show it. */
export async function resolveLocationExpectations(options: Options, files: readonly ListedFile[]) {
  const { stated } = readBackupKeys(options.project)
  const read = files.filter(({ inventory }) => inventory)
  const { inventory, savedAt = 0 } = read.sort((a, b) => getFileTime(b) - getFileTime(a))[0] ?? {}
  if (inventory === undefined) return undefined
  const snapshot = { inventory, savedAt: new Date(savedAt).toISOString() }
  const search = { ...options, ...stated, snapshot, location: identifyLocation(options) }
  return { secrets: stated.secrets, ...(await findBaselines(search)) }
}

/** Returns the objectives of a backup location. */
export function buildLocationObjectives(
  {
    project,
    periodMs: namedPeriodMs,
  }: { readonly project: Project; readonly periodMs: number | undefined },
  { every, copy, 'copy-lag': lagMs, retention }: Partial<Project['backups']>,
  periodMs: number,
): readonly Objective[] {
  const { limit: rpoMs, source } = resolveBackupRpo(project)
  const about = { kind: 'location', periodMs, source: project.file } as const
  const ofRpo = { ...about, limitMs: rpoMs, source }
  const objectives: Objective[] = [
    // This objective comes first, because a bad file often explains a missed age or gap.
    { ...ofRpo, id: 'files', measure: 'files' },
    { ...ofRpo, id: 'age', measure: 'age' },
    { ...ofRpo, id: 'gap', measure: 'gap', isWholePeriod: namedPeriodMs !== undefined },
  ]
  if (every) objectives.push({ ...about, id: 'interval', measure: 'interval', limitMs: every })
  if (copy !== undefined) {
    const limitMs = lagMs ?? rpoMs
    objectives.push({ ...about, id: 'copy-lag', measure: 'copy-lag', limitMs, rpoMs })
  }
  if (retention !== undefined) {
    objectives.push({ ...about, id: 'retention', measure: 'retention', limitMs: retention, rpoMs })
  }
  return [...objectives, { id: 'expected-data', kind: 'expected-data', source: 'snapshot rpo' }]
}

/** Returns the keys below `backups` that the user has set, and the values of `backups.expect`. */
export function readBackupKeys(project: Project) {
  const { expect = {}, accept = {}, ...others } = isUserProject(project) ? project.backups : {}
  const { 'cluster-id': clusterId, mounts, secrets } = expect
  const backupKeys = [
    ...Object.keys(others),
    ...Object.keys(expect).map((key) => `expect.${key}`),
    ...Object.keys(accept).map((key) => `accept.${key}`),
  ]
  return { backupKeys, stated: { clusterId, mounts, secrets } }
}

/** Returns a location's ID. It includes the endpoint, as two stores may share a bucket name. */
const identifyLocation = ({ place, endpoint }: Place): string =>
  `${normalizeLocation(place)}${endpoint && detectStore(place) !== 'folder' ? ` at ${endpoint}` : ''}`

function resolveAgeLimit(choice: Choice, project: Project, maxAgeMs: number | undefined) {
  if (maxAgeMs !== undefined) return { maxAgeMs, source: '--max-age' }
  if (choice.kind === 'random') return { source: 'snapshot test' }
  const { limit, source } = resolveBackupRpo(project)
  return { maxAgeMs: limit, source }
}
