import { platform } from 'node:os'
import { type BackupSource, inNewFolder } from '../cluster/snapshot/unpack.ts'
import { getErrorMessage, isBug } from '../lib/error-message.ts'
import { hours } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { detectStore, normalizeLocation } from '../project/location.ts'
import type { Project } from '../project/project.ts'
import { describeRunHost } from '../runner/run-host.ts'
import { recordRun, type SinglePlan, type Task, type TaskRun } from '../runner/runner.ts'
import { buildHeaderSettings } from '../verdict/record/run-header.ts'
import {
  buildLocationObjectives,
  describeBackups,
  findDrilledCluster,
  readBackupKeys,
  resolveLocationExpectations,
} from './expectations.ts'
import { SNAPSHOT_RPO } from './kinds.ts'
import { inspectProtection, type LocationOptions, listLocation } from './locations/locations.ts'
import type { Listing } from './record/listing.ts'
import type { LocationPlan } from './record/plan.ts'
import { survey } from './survey.ts'

type Measurement = {
  readonly location: string
  readonly access: LocationOptions
  readonly project: Project
  /** The period to measure. Defaults to 7 days, or less if the oldest snapshot is younger. */
  readonly periodMs: number | undefined
  /** Where the folder of the run is created. */
  readonly out: string
  /** The command line. */
  readonly options: readonly string[]
  readonly signal: AbortSignal
}

/**
 * Lists a backup location and its copy, and judges them against the project's objectives. It needs no
 * keys and no Docker. Returns the folder of the run.
 * @throws {WrongInput} when the location does not exist, is a pipe, or is within its own copy
 */
export async function measureRpo(measurement: Measurement): Promise<string> {
  const { location, access, project, options } = measurement
  // `backups.copy` and `backups.retention` apply only to the project's own location.
  const isOwn = normalizeLocation(location) === normalizeLocation(project.backups.location)
  const backups: Partial<Project['backups']> = isOwn ? project.backups : {}
  const { copy } = backups
  if (copy !== undefined && isWithin(location, copy)) {
    const place = project.citeKey(['backups', 'copy'])
    throw new WrongInput(
      `${place}: backups.copy is or contains backups.location, so each snapshot would count as its own copy; name the location to which the snapshots are copied`,
    )
  }
  const periodMs = measurement.periodMs ?? Math.min(hours(7 * 24), backups.retention ?? Infinity)
  // A copy in the same kind of store uses the same endpoint.
  const getAccess = (place: string) =>
    detectStore(place) === detectStore(location) ? access : { keys: access.keys }
  const list = (place: string) => listLocation(place, getAccess(place)).catch(asValue)
  // Ask before the listings, so that a slow response cannot add to an age or to the copy's lag.
  const [ofPrimary, ofCopy] = await Promise.all([
    inspectProtection(location, access),
    copy === undefined ? undefined : inspectProtection(copy, getAccess(copy)),
  ])
  const sources = await list(location)
  if (sources instanceof WrongInput) throw sources
  if (!(sources instanceof Error) && sources.some(({ bytes }) => bytes === undefined)) {
    throw new WrongInput(
      'the RPO needs a series of snapshots, and a pipe has only one; name a folder or a bucket',
    )
  }

  const tasks: Task<Measurement>[] = [
    {
      title: 'survey the location',
      phase: 'body',
      blame: 'harness',
      setup: (run) =>
        recordListing(run, { role: 'primary', protection: ofPrimary }, location, sources, {
          since: Date.now() - periodMs,
          hasRetention: backups.retention !== undefined,
        }),
    },
    {
      title: 'survey the copy',
      blame: 'harness',
      setup: async (run) =>
        copy && recordListing(run, { role: 'copy', protection: ofCopy }, copy, await list(copy)),
    },
  ]
  const header = {
    options,
    settings: buildHeaderSettings({ location, copy, period: measurement.periodMs }),
    inputs: {},
    host: describeRunHost({ os: platform(), title: 'no containers' }),
  }
  const plan: SinglePlan<LocationPlan> = {
    kind: 'snapshot-rpo',
    name: 'snapshot-rpo',
    title: `Measure the RPO of ${location}`,
    source: 'snapshot rpo',
    // A placeholder: no server runs, and reports omit the product if it has no version.
    product: 'vault',
    version: '',
    objectives: buildLocationObjectives(measurement, backups, periodMs),
    setup: describeBackups(project, { ...access, place: location }),
    location,
    backupKeys: readBackupKeys(project).backupKeys,
    drilled: findDrilledCluster(project, location),
  }
  const run = { kind: SNAPSHOT_RPO, plan, header, servers: [], secrets: [], ...measurement }
  return (await recordRun(tasks, run)).folder
}

async function recordListing(
  { events, signal, access, project, out }: TaskRun & Measurement,
  { role, protection }: Pick<Listing, 'role' | 'protection'>,
  place: string,
  listed: readonly BackupSource[] | Error,
  depth: { readonly since?: number; readonly hasRetention?: boolean } = {},
): Promise<void> {
  if (listed instanceof Error) {
    const text = `not measured, because ${getErrorMessage(listed)}`
    return events.add({ type: 'doubt', kind: 'not-tested', text })
  }
  const found = await inNewFolder((folder) => survey(place, listed, { ...depth, folder, signal }))
  const files = role === 'primary' ? found.files : []
  const expected = await resolveLocationExpectations({ ...access, place, project, out }, files)
  events.add({ type: 'listing', role, ...found, expected, protection })
}

const isWithin = (inner: string, outer: string): boolean =>
  `${normalizeLocation(inner)}/`.startsWith(`${normalizeLocation(outer)}/`)

function asValue(error: Error): Error {
  if (isBug(error)) throw error
  return error
}
