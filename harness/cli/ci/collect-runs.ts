/** Downloads the runs that the job of `init --ci` has kept, and records each one that is missing. */

import { existsSync, globSync, mkdirSync, mkdtempDisposableSync, renameSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { z } from 'zod'
import {
  BUNDLE_JOB,
  type Collection,
  type Expected,
  earliest,
  latest,
  readCollection,
  readCollections,
  writeCollection,
} from '../../evidence/collection.ts'
import { extract } from '../../evidence/extract.ts'
import { describeConclusion } from '../../evidence/gaps.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { say } from '../../lib/say.ts'
import { failToStore } from '../../lib/storage.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { FORMAT } from '../../verdict/record/format.ts'
import { type Api, connect } from './api.ts'
import { GITHUB } from './github.ts'
import { GITLAB } from './gitlab.ts'
import { type Artifact, type Job, LEEWAY_MS, listVanished, type Service } from './history.ts'

const SERVICES: Readonly<Record<string, Service>> = { github: GITHUB, gitlab: GITLAB }

export type Counts = Readonly<Record<'downloaded' | 'present' | 'missing', number>>

/**
 * Downloads each run of the default branch since a day into a folder of its own below `out`, unless
 * it is there. Writes the list of all expected runs beside them. The audit report verifies the runs.
 * @param source `github:OWNER/REPOSITORY` or `gitlab:GROUP/PROJECT`
 * @throws {WrongInput} without a token, or if a request fails. The finished downloads stay.
 */
export async function collectRuns(source: string, day: string, out: string): Promise<Counts> {
  const [, name = '', repository = ''] = /^(\w+):([\w.-]+(?:\/[\w.-]+)+)$/.exec(source) ?? []
  const service = SERVICES[name]
  if (!service)
    throw new WrongInput(`${source}: expected github:OWNER/REPOSITORY or gitlab:GROUP/PROJECT`)
  const [asked, now] = [new Date(day).toISOString(), Date.now()]
  if (Date.parse(asked) > now) throw new WrongInput(`--since ${day} is in the future`)
  const api = connect(service.locate(repository), service.tokenVariable, repository)
  const Repository = z.object({ default_branch: z.string().min(1) })
  const { default_branch: branch } = await api.read('', Repository, 'the default branch')
  const empty = { format: FORMAT, source, since: asked, until: asked, lastNumbers: {} } as const
  let known = readCollection(out, source) ?? { ...empty, expected: [] }
  // If this command fails, the report must know that the folder is not complete.
  mkdirSync(out, { recursive: true })
  writeCollection(out, known)
  const before = new Set(globSync('evidence-*', { cwd: out }))
  const history = await service.readHistory(api, branch, earliest(asked, known.until))

  for (const { folder, at, origin } of history.foreign) {
    const advice = before.has(folder) ? `. Remove ${join(out, folder)}, or the report reads it` : ''
    say(
      `skipped: ${folder} of ${at.slice(0, 10)} comes from ${origin}, and not from the default branch ${branch}${advice}`,
    )
  }
  known = await addBundle(api, history.bundles, known, out)
  writeCollection(out, known)
  const period = {
    since: earliest(asked, known.since),
    until: latest(known.until, new Date(now - LEEWAY_MS).toISOString()),
  }
  const expected = new Map(known.expected.map((each) => [each.id, each]))
  const isThere = (each?: Expected) => each?.folder && existsSync(join(out, each.folder))
  for (const job of history.jobs) {
    const folder = job.artifact?.folder
    const same =
      expected.get(job.id) ?? known.expected.find((each) => folder && each.folder === folder)
    if (same && isThere(same)) expected.set(same.id, { ...same, problem: undefined })
    else
      expected.set(same?.id ?? job.id, {
        ...(await collectJob(api, job, out)),
        id: same?.id ?? job.id,
      })
  }
  for (const each of listVanished(history, known, period)) expected.set(each.id, each)
  const numbers = Object.entries(history.numbered).flatMap(([workflow, runs]) =>
    runs
      .slice(-1)
      .map(({ number }) => [workflow, Math.max(number, known.lastNumbers[workflow] ?? number)]),
  )
  const lastNumbers = { ...known.lastNumbers, ...Object.fromEntries(numbers) }
  const all = [...expected.values()].sort((a, b) => a.at.localeCompare(b.at))
  writeCollection(out, { ...known, ...period, lastNumbers, expected: all })

  const missing = all.filter((each) => !isThere(each))
  for (const each of missing) {
    const { id, at, problem = 'its folder was removed' } = each
    say(`missing: ${id} of ${at.slice(0, 10)}: ${problem}; ${describeConclusion(each)}`)
  }
  const present = all.filter(({ folder = '' }) => before.has(folder)).length
  return { downloaded: all.length - missing.length - present, present, missing: missing.length }
}

async function collectJob(api: Api, { artifact, isRunning, ...job }: Job, out: string) {
  const described: Expected = { ...job, folder: artifact?.folder }
  if (artifact && existsSync(join(out, artifact.folder))) return described
  if (isRunning && (artifact?.isExpired ?? true))
    return { ...described, problem: 'its job has not ended' }
  const problem = await download(api, artifact, out, (files) => {
    const [file] = globSync(['run.json', '*/run.json'], { cwd: files })
    if (file === undefined) return 'its artifact holds no run'
    renameSync(join(files, dirname(file)), join(out, artifact?.folder ?? ''))
    return undefined
  })
  return { ...described, problem }
}

/**
 * Adds the runs of the newest bundle that is left. The monthly job stores all that it has collected
 * in such an artifact, because GitHub deletes a night before its quarter is reported.
 */
async function addBundle(api: Api, bundles: readonly Job[], known: Collection, out: string) {
  let [merged, lost]: [Collection, Expected?] = [known]
  const isComplete = known.expected.every(
    ({ folder = '', problem }) => problem || existsSync(join(out, folder)),
  )
  for (const { artifact, isRunning: _, ...job } of bundles) {
    if (job.id === known.bundle && isComplete) return known
    const problem = await download(api, artifact, out, (files) => {
      const [stored] = readCollections(files)
      if (stored === undefined) return 'its artifact holds no list of runs'
      for (const { folder } of stored.expected) {
        if (folder && existsSync(join(files, folder)) && !existsSync(join(out, folder)))
          renameSync(join(files, folder), join(out, folder))
      }
      merged = { ...merge(known, stored), bundle: job.id }
      return undefined
    })
    if (problem === undefined) return merged
    lost ??= {
      ...job,
      job: BUNDLE_JOB,
      problem: `${problem}; it held the open failures of earlier quarters`,
    }
  }
  // An earlier collection in this folder has those failures.
  return lost && known.expected.length === 0 ? { ...known, expected: [lost] } : known
}

/** Joins two lists. A collected run replaces the gap of its job, or of its night. */
function merge(own: Collection, stored: Collection): Collection {
  const all = [...own.expected, ...stored.expected]
  const replaces = (other: Expected, { id, job, at, isNight }: Expected) =>
    other.id === id
      ? other.problem === undefined
      : !job && isNight && other.job && other.isNight && other.at.startsWith(at.slice(0, 10))
  const kept = all.filter((each) => !each.problem || !all.some((other) => replaces(other, each)))
  // Whatever the bundle does not cover is looked at again.
  const expected = [...new Map(kept.map((each) => [each.id, each])).values()]
  return { ...stored, source: own.source, expected }
}

/** These errors say nothing about the artifact. */
const HOST_ERRORS = ['ENOSPC', 'EDQUOT', 'EIO', 'EMFILE', 'ENFILE', 'ENOMEM']

/**
 * Unpacks an artifact into a temporary folder, from which `take` moves what it needs.
 * @returns why the artifact is of no use, if it is not
 */
async function download(
  api: Api,
  artifact: Artifact | undefined,
  out: string,
  take: (files: string) => string | undefined,
): Promise<string | undefined> {
  if (artifact === undefined)
    return 'its artifact was never stored, was deleted, or was removed by a re-run'
  const response = artifact.isExpired ? undefined : await api.get(artifact.path, true)
  if (!response?.ok) return 'its artifact has expired, or was never stored'
  using draft = mkdtempDisposableSync(join(out, '.download-'))
  const [zip, files] = [join(draft.path, 'artifact.zip'), join(draft.path, 'files')]
  await writeFile(zip, response.body ?? '').catch((cause) => {
    if (HOST_ERRORS.includes(cause.code)) failToStore(zip, cause)
    const why = getErrorMessage(cause)
    throw new WrongInput(`the download of ${artifact.folder} broke off (${why}); run this again`)
  })
  try {
    await extract(zip, 'zip', files)
  } catch (error) {
    const cause = (error as Error).cause as NodeJS.ErrnoException
    if (HOST_ERRORS.includes(cause.code ?? '')) throw error
    return `its artifact cannot be unpacked: ${getErrorMessage(cause)}`
  }
  return take(files)
}
