import { platform } from 'node:os'
import { judgeRun } from '../judge/judge.ts'
import { codeVersion } from '../lib/code-version.ts'
import { hours } from '../lib/time.ts'
import { isBug, messageOf } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { storeOf } from '../project/location.ts'
import type { Project } from '../project/project.ts'
import { FORMAT } from '../record/files.ts'
import type { Listing } from '../record/listing.ts'
import type { Objective } from '../record/objectives.ts'
import type { Plan } from '../record/plan.ts'
import { NO_CLIENTS } from '../record/rates.ts'
import { readRecord } from '../record/read-record.ts'
import { settingsOf } from '../record/run-header.ts'
import { hostOf } from '../run/run.ts'
import { RunFolder } from '../run/run-folder.ts'
import { PhaseLog } from '../run/run-scenario.ts'
import { inNewFolder, type Source } from '../snapshot/unpack.ts'
import { sourcesOf } from './locations/locations.ts'
import { survey } from './survey.ts'

type Measurement = {
  readonly location: string
  /** Of the store of the location. */
  readonly endpoint: string | undefined
  readonly project: Project
  /** Missing: the last 7 days, as far as the snapshots reach back. */
  readonly periodMs: number | undefined
  /** Where the folder of the run is created. */
  readonly out: string
  /** The command line. */
  readonly options: readonly string[]
  readonly signal: AbortSignal
}

const NAME = 'snapshot-rpo'

/** A daily job, and an hour for it to run. */
const DEFAULT_RPO = { limit: hours(25), source: 'default' }

/**
 * Lists a backup location and its copy, and judges them against the project's objectives. It needs no
 * keys and no Docker. Returns the folder of the run.
 * @throws {WrongInput} when the location does not exist
 */
export async function measureRpo(measurement: Measurement): Promise<string> {
  const { location, endpoint, project, options, signal } = measurement
  // The copy and the retention are those of the project's own location.
  const isOwn = withoutSlash(location) === withoutSlash(project.backups.location)
  const backups: Partial<Project['backups']> = isOwn ? project.backups : {}
  const periodMs = measurement.periodMs ?? Math.min(hours(7 * 24), backups.retention ?? Infinity)
  // A copy in the same kind of store is on the same server.
  const list = (place: string) =>
    sourcesOf(place, storeOf(place) === storeOf(location) ? { endpoint } : {}).catch(asValue)
  const sources = await list(location)
  if (sources instanceof WrongInput) throw sources

  const planned = planOf(objectivesOf(measurement, backups, periodMs), location)
  const host = { ...hostOf({ os: platform(), version: '' }), engine: 'no containers' }
  const header = {
    selection: { scenarios: [NAME], servers: [] },
    userScenarios: [],
    options,
    settings: settingsOf({ location, copy: backups.copy, period: measurement.periodMs }),
    seed: '',
    code: codeVersion(),
    inputs: {},
    host,
  }
  const run = RunFolder.create(measurement.out, NAME, header, [planned])
  const [plan] = run.plans as [Plan]
  const folder = run.begin(plan, host)
  const log = new PhaseLog({ folder, signal, onEvent: () => {} })
  const record = async (role: Listing['role'], place: string, listed: Listed, since?: number) => {
    if (listed instanceof Error) {
      const text = `not measured, because ${messageOf(listed)}`
      return log.events.add({ type: 'doubt', kind: 'not-tested', text })
    }
    const found = await inNewFolder((folder) => survey(place, listed, { since, folder, signal }))
    log.events.add({ type: 'listing', role, ...found })
  }
  await log.phase('body', 'harness', async () => {
    await record('primary', location, sources, Date.now() - periodMs)
    if (backups.copy !== undefined) await record('copy', backups.copy, await list(backups.copy))
  })
  log.close()
  run.end(plan, judgeRun(await readRecord(folder)))
  run.close([])
  return run.path
}

type Listed = readonly Source[] | Error

function asValue(error: Error): Error {
  if (isBug(error)) throw error
  return error
}

const withoutSlash = (location: string): string => location.replace(/\/$/, '')

function objectivesOf(
  { project, periodMs: namedPeriodMs }: Measurement,
  { copy, 'copy-lag': lagMs, retention }: Partial<Project['backups']>,
  periodMs: number,
): readonly Objective[] {
  const { file } = project
  const rpo = { source: file, ...(file === undefined ? DEFAULT_RPO : project.objectives.rpo) }
  const rpoMs = rpo.limit
  const about = { kind: 'location', periodMs, source: file } as const
  const ofRpo = { ...about, limitMs: rpoMs, source: rpo.source }
  const objectives: Objective[] = [
    // First, because a bad file is the cause of the age or the gap that follows.
    { ...ofRpo, id: 'files', measure: 'files' },
    { ...ofRpo, id: 'age', measure: 'age' },
    { ...ofRpo, id: 'gap', measure: 'gap', isWholePeriod: namedPeriodMs !== undefined },
  ]
  if (copy !== undefined) {
    objectives.push({ ...about, id: 'copy-lag', measure: 'copy-lag', limitMs: lagMs ?? rpoMs })
  }
  if (retention !== undefined) {
    objectives.push({ ...about, id: 'retention', measure: 'retention', limitMs: retention, rpoMs })
  }
  return objectives
}

const planOf = (objectives: readonly Objective[], location: string): Plan => ({
  format: FORMAT,
  name: NAME,
  title: `Measure the RPO of ${location}`,
  source: 'snapshot rpo',
  // No server runs. Without a version, reports name no product.
  product: 'vault',
  version: '',
  seed: '',
  objectives,
  clients: NO_CLIENTS,
  steadyMs: 0,
  holdMs: 0,
  deadlineMs: 0,
  cluster: {},
  changes: [],
  location,
})
