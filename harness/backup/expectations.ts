import { realpathSync } from 'node:fs'
import { hours } from '../lib/time.ts'
import { storeOf } from '../project/location.ts'
import { isExample, type Project } from '../project/project.ts'
import type { Choice, Expectations } from '../record/expectations.ts'
import type { Objective } from '../record/objectives.ts'
import { findBaselines } from './baselines.ts'
import type { ChosenBackup } from './choose-backup.ts'

/** A daily backup, and an hour for the job. */
const DEFAULT_MAX_AGE_MS = hours(25)

/** What a snapshot test adds to its plan, besides the restore. */
export type Expected = {
  readonly objectives: readonly Objective[]
  readonly facts: { readonly location?: string; readonly expected?: Expectations }
}

type Options = {
  readonly place: string
  readonly endpoint?: string | undefined
  readonly project: Project
  /** The folder with the records of earlier tests. */
  readonly out: string
  readonly maxAgeMs?: number | undefined
  /** The run whose data is right. */
  readonly accept?: string | undefined
  readonly warn: (text: string) => void
}

/**
 * Resolves what is expected of a backup: its greatest age, and its data. The example project of a
 * checkout describes another system, so it counts as no project.
 * @throws {WrongInput} when `accept` is no test of this location
 */
export async function expectationsOf(backup: ChosenBackup, options: Options): Promise<Expected> {
  const { snapshot, choice, source } = backup
  if (snapshot.problem !== undefined) return { objectives: [], facts: {} }
  const { project: loaded, maxAgeMs } = options
  const project = loaded.file === undefined || isExample(loaded) ? undefined : loaded
  const { 'cluster-id': clusterId, mounts, secrets } = project?.backups.expect ?? {}
  const isPipe = source.bytes === undefined
  const location = isPipe ? '-' : identityOf(options)
  const olderSavedAt = choice.kind === 'random' ? snapshot.savedAt : undefined
  const earlier = isPipe
    ? ({ baselines: [], exception: 'pipe' } as const)
    : await findBaselines({ ...options, location, clusterId, olderSavedAt })
  return {
    objectives: [
      { id: 'snapshot-age', kind: 'snapshot-age', ...ageLimitOf(choice, project, maxAgeMs) },
      { id: 'expected-data', kind: 'expected-data', source: 'snapshot test' },
    ],
    facts: { location, expected: { clusterId, mounts, secrets, ...earlier } },
  }
}

/** The same for each way to write a location. */
function identityOf({ place, endpoint }: Options): string {
  if (storeOf(place) === 'folder') return realpathSync(place)
  return `${place.replace(/\/+$/, '')}${endpoint ? ` at ${endpoint}` : ''}`
}

function ageLimitOf(choice: Choice, project: Project | undefined, maxAgeMs: number | undefined) {
  if (maxAgeMs !== undefined) return { maxAgeMs, source: '--max-age' }
  if (choice.kind !== 'newest') return { source: 'snapshot test' }
  return project === undefined
    ? { maxAgeMs: DEFAULT_MAX_AGE_MS, source: 'default; change it with --max-age' }
    : { maxAgeMs: project.objectives.rpo.limit, source: `the RPO in ${project.file}` }
}
