import {
  cpSync,
  existsSync,
  lstatSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { z } from 'zod'
import { writeJson } from '../../lib/replace-file.ts'
import { list, Texts } from '../../lib/schemas.ts'
import { createFolder, store } from '../../lib/storage.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { Product } from '../../spec/product.ts'
import { PathBelow, readJson, validate } from './files.ts'
import { Format } from './format.ts'
import type { BegunPlan } from './plan.ts'
import { type RecordKind, readPlan } from './read-record.ts'
import { RunHeader, Shard } from './run-header.ts'
import { findMissing, type RunPart } from './shards.ts'
import { listRegularFiles } from './signature.ts'
import { StoredVerdict } from './verdict.ts'

const AttemptEntry = z.strictObject({
  /** The attempt's folder, relative to the run's folder. */
  folder: PathBelow,
  result: StoredVerdict.shape.result,
  /** The result is `error` because one of the user's files is wrong. */
  isInputWrong: z.literal(true).optional(),
})

const ScenarioEntry = z.strictObject({
  name: z.string(),
  ...AttemptEntry.shape,
  /**
   * Two kinds of pass are counted apart: `flaky` missed a limit in its first attempt, and `noisy` met a limit only
   * without the disturbed seconds of its load.
   */
  result: z.enum([...StoredVerdict.shape.result.options, 'flaky', 'noisy']),
  /** All attempts in order, if there were several. The other fields describe the last attempt. */
  attempts: list(AttemptEntry).optional(),
})

/**
 * The contents of `run.json`. One call of `vault-drill run` creates `reports/<UTC time>-<name>/`, with
 * this file, the reports, and a folder for each scenario (see `record.ts`). `buildRunFile` derives
 * the file from the plans and verdicts of the scenarios.
 */
export const RunFile = z.strictObject({
  format: Format,
  ...RunHeader.pick({
    id: true,
    suite: true,
    leftOut: true,
    notApplicable: true,
    seed: true,
    code: true,
    inputs: true,
    host: true,
  }).shape,
  /** Set by `run --quick`. Such a run cannot be signed, and no history or audit report has it. */
  quick: z.literal(true).optional(),
  /** The shards that are not in this folder, and the scenarios that they had to run. */
  missing: z.strictObject({ shards: list(Shard), scenarios: Texts }).optional(),
  /** When the first scenario started. */
  started: z.iso.datetime(),
  /** When the last scenario ended. Unset if the run is in progress or was killed. */
  ended: z.iso.datetime().optional(),
  /** The exit code for the scenarios in this folder. Set together with `ended`. */
  exitCode: z.int().optional(),
  /** The versions that the servers reported, and the ids of their images. */
  products: list(z.strictObject({ product: Product, version: z.string(), images: Texts })),
  /** The names of the planned scenarios, in order. A name repeats for each product. */
  asked: Texts,
  /** Files in which a secret of a cluster was found. Such a run cannot be signed. */
  leaks: Texts.optional(),
  /** The scenarios that have a result, in the planned order. A pass may be `flaky` or `noisy`. */
  scenarios: list(ScenarioEntry),
})

export type RunFile = z.infer<typeof RunFile>
export type ScenarioEntry = z.infer<typeof ScenarioEntry>
export type ScenarioResult = ScenarioEntry['result']
type AttemptEntry = z.infer<typeof AttemptEntry>

/** Whether a result is a pass of any kind. */
export const isPass = (result: string): boolean => ['passed', 'flaky', 'noisy'].includes(result)

/**
 * Finds the attempt after which a scenario ran again. An interrupted attempt counts only if it had
 * already missed an objective.
 * @param earlier all verdicts but the last
 */
export const findFirstAttempt = <Each extends StoredVerdict>(
  earlier: readonly Each[],
): Each | undefined =>
  earlier.find(({ wasInterrupted, objectives }) => {
    return (
      !wasInterrupted ||
      objectives.some((each) => !each.isInformational && each.result === 'missed')
    )
  })

/** Whether an attempt has missed a limit, with or without a disturbance that may explain it. */
export const hasMissedLimit = ({
  result,
  reasons,
  objectives,
}: Pick<StoredVerdict, 'result' | 'reasons' | 'objectives'>): boolean =>
  result === 'failed' ||
  reasons.includes('disturbed') ||
  objectives.some((each) => !each.isInformational && each.result === 'missed')

/** Derives the result of a scenario. @param first the first attempt, if `last` is the second */
export function getScenarioResult(last: StoredVerdict, first?: StoredVerdict): ScenarioResult {
  if (last.result !== 'passed') return last.result
  if (first !== undefined && hasMissedLimit(first)) return 'flaky'
  const isNoisy = last.objectives.some(
    (each) => !each.isInformational && each.undisturbed !== undefined,
  )
  return isNoisy ? 'noisy' : 'passed'
}

export type Attempt<Kind = RecordKind> = {
  readonly kind: Kind
  readonly folder: string
  readonly plan: BegunPlan
  /** The attempt's verdict. Unset if the attempt is in progress or was killed. */
  readonly outcome?: StoredVerdict | undefined
}

/** Reads all attempts in the folder of a run. @throws {WrongInput} for an invalid file */
export const readAttempts = <Kind extends RecordKind>(
  runFolder: string,
  kinds: readonly Kind[],
): readonly Attempt<Kind>[] =>
  readdirSync(runFolder)
    .filter((folder) => existsSync(join(runFolder, folder, 'plan.json')))
    .map((folder) => {
      const { kind, plan } = readPlan(join(runFolder, folder), kinds)
      validate(plan, z.looseObject({ run: RunHeader }), join(runFolder, folder, 'plan.json'))
      const path = join(runFolder, folder, 'verdict.json')
      const outcome = existsSync(path) ? readJson(path, StoredVerdict) : undefined
      return { kind, folder, plan: plan as BegunPlan, outcome }
    })

/** Returns a key that identifies the call of `vault-drill run` that planned an attempt. */
export const getCallKey = ({ plan }: Attempt): string => {
  const { id, options, seed, shard } = plan.run
  return JSON.stringify([id, options, seed, shard])
}

/** Groups attempts by scenario, in the planned order. Each group has its oldest attempt first. */
export function groupByScenario(
  attempts: readonly Attempt[],
): readonly (readonly [Attempt, ...Attempt[]])[] {
  const place = (each: Attempt) => `${getCallKey(each)} ${String(each.plan.run.number).padStart(6)}`
  const started = ({ outcome }: Attempt) => outcome?.started ?? 'not yet'
  const inOrder = attempts.toSorted(
    (a, b) => place(a).localeCompare(place(b)) || started(a).localeCompare(started(b)),
  )
  return [...Map.groupBy(inOrder, place).values()] as [Attempt, ...Attempt[]][]
}

/** A scenario in the state `again-alone` is retried while no other scenario runs. */
export type ScenarioState = 'open' | 'again-alone' | 'done'

/**
 * Returns whether a scenario needs another attempt. A result is final, except that a scenario is
 * retried once if a busy host may be why it did not pass.
 */
export function getScenarioState(attempts: readonly Attempt[]): ScenarioState {
  const complete = attempts.flatMap(({ outcome }) =>
    outcome?.wasInterrupted === false ? [outcome] : [],
  )
  if (complete.length === 0) return 'open'
  return complete.length === 1 && complete[0]?.runAgainAlone ? 'again-alone' : 'done'
}

/**
 * Builds the contents of `run.json` from the attempts of one run, or of several merged runs.
 * @param isOver whether the process has ended normally, even if it did not run all scenarios
 */
export function buildRunFile(attempts: readonly Attempt[], isOver: boolean): RunFile {
  const scenarios = groupByScenario(attempts)
  const [first] = scenarios
  if (first === undefined) throw new WrongInput('the run has no scenario')
  const { id, suite, seed, code, inputs, host } = first[0].plan.run
  const parts = listRunParts(attempts)
  const { leftOut, ...missing } = findMissing(parts)
  const ofParts = parts.flatMap(({ header }) => header.notApplicable ?? [])
  const notApplicable = [...Map.groupBy(ofParts, ({ why }) => why)].map(([why, same]) => {
    return { why, scenarios: [...new Set(same.flatMap((each) => each.scenarios))].sort() }
  })
  const started = parts.map((part) => part.started).sort()[0] as string
  const ends = attempts.flatMap(({ outcome }) => outcome?.ended || [])
  const entries = scenarios.flatMap(buildScenarioEntry)
  return {
    format: first[0].plan.format,
    id,
    ...(suite !== undefined && { suite }),
    ...(leftOut.length > 0 && { leftOut }),
    ...(notApplicable.length > 0 && { notApplicable }),
    seed,
    code,
    inputs,
    host,
    ...(parts.length > 1 && mergeHeaders(parts, started)),
    ...(attempts.some(({ plan }) => plan.quick) && { quick: true }),
    ...(missing.shards.length + missing.scenarios.length > 0 && { missing }),
    started,
    ...(isOver && {
      ended: ends.sort().at(-1) ?? started,
      exitCode: chooseExitCode(entries, scenarios.length),
    }),
    products: listRunReleases(scenarios.flat()),
    asked: scenarios.map(([{ plan }]) => plan.name),
    scenarios: entries,
  }
}

/** Lists the calls of `vault-drill run` that made these attempts. */
export const listRunParts = (attempts: readonly Attempt[]): readonly RunPart[] =>
  [...Map.groupBy(groupByScenario(attempts).flat(), getCallKey).values()].map((same) => {
    const header = (same[0] as Attempt).plan.run
    const starts = same.flatMap(({ outcome }) => outcome?.started || [])
    const planned = same.map(({ plan }) => plan.name)
    return { header, planned, started: starts.sort()[0] ?? parseRunTime(header.id) }
  })

function buildScenarioEntry(attempts: readonly Attempt[]): readonly ScenarioEntry[] {
  const ended = attempts.flatMap(({ folder, outcome }): readonly AttemptEntry[] => {
    if (outcome === undefined) return []
    const { result, reasons } = outcome
    return [{ folder, result, ...(reasons.includes('wrong-input') && { isInputWrong: true }) }]
  })
  const verdicts = attempts.flatMap(({ outcome }) => outcome ?? [])
  const [entry, last] = [ended.at(-1), verdicts.pop()]
  if (entry === undefined || last === undefined) return []
  const result = getScenarioResult(last, findFirstAttempt(verdicts))
  const name = attempts[0]?.plan.name ?? ''
  return [{ name, ...entry, result, ...(ended.length > 1 && { attempts: ended }) }]
}

/** Combines the headers of several merged runs. */
function mergeHeaders(parts: readonly RunPart[], started: string) {
  const calls = parts.map(({ header }) => header)
  const suite = [...new Set(calls.flatMap(({ suite }) => suite ?? []))].sort().join(', ')
  return {
    id: buildRunId(suite || 'run', new Date(started)),
    ...(suite && { suite }),
    seed: [...new Set(calls.map(({ seed }) => seed))].join(', '),
    code: {
      commit: [...new Set(calls.map(({ code }) => code.commit))].join(', '),
      isChanged: calls.some(({ code }) => code.isChanged),
    },
    inputs: Object.fromEntries(calls.flatMap(({ inputs }) => Object.entries(inputs))),
  }
}

/** Lists the releases that ran. Until a server has reported its version, the planned one counts. */
function listRunReleases(all: readonly Attempt[]): RunFile['products'] {
  const attempts = all.filter(({ kind }) => !kind.hasNoServer)
  const seen = attempts.flatMap(({ outcome }) => outcome ?? [])
  const planned = attempts
    .map(({ plan: { product, version } }) => ({ product, version, images: [] }))
    .filter(({ product }) => !seen.some((each) => each.product === product))
  const byRelease = Map.groupBy(
    [...seen, ...planned],
    ({ product, version }) => `${product} ${version}`,
  )
  return [...byRelease.values()].map((same) => {
    const { product, version } = same[0] as StoredVerdict
    return { product, version, images: [...new Set(same.flatMap(({ images }) => images))] }
  })
}

/** Returns 0 (passed), 1 (failed), 2 (inconclusive), 10 (harness or host error) or 64 (bad input). */
export function chooseExitCode(
  results: readonly Pick<ScenarioEntry, 'result' | 'isInputWrong'>[],
  asked: number,
): number {
  const has = (wanted: ScenarioResult) => results.some(({ result }) => result === wanted)
  if (has('failed')) return 1
  if (results.some(({ isInputWrong }) => isInputWrong)) return 64
  if (has('error')) return 10
  return has('inconclusive') || results.length < asked ? 2 : 0
}

/** Lists missing, surplus and inconsistent attempts, using the scenario's number in each plan. */
export function findGaps(attempts: readonly Attempt[]): readonly string[] {
  const getPlan = ({ plan: { run: _, ...plan } }: Attempt) => JSON.stringify(plan)
  // Ignore `host` when comparing headers: it may have been upgraded before the run was resumed.
  const getHeader = ({ plan }: Attempt) =>
    JSON.stringify({ ...plan.run, number: 0, host: 0, attempt: undefined })
  const gaps = groupByScenario(attempts).flatMap((all) =>
    all.slice(1).flatMap((each, i) => {
      const { folder } = each
      if (getPlan(each) !== getPlan(all[0]))
        return `${folder} and ${all[0].folder} have different plans`
      if (getScenarioState(all.slice(0, i + 1)) !== 'done') return []
      return `${folder} is one attempt too many: ${all[i]?.folder} has a result`
    }),
  )
  for (const all of groupByScenario(attempts)) {
    const early = all.find(({ plan }, i) => (plan.run.attempt ?? 1) > i + 1)
    if (early !== undefined) gaps.push(`an attempt before ${early.folder} is missing`)
  }
  const calls = [...Map.groupBy(attempts, getCallKey).values()]
  for (const same of calls) {
    const [first] = same as [Attempt, ...Attempt[]]
    const { id, of } = first.plan.run
    for (const each of same.filter((other) => getHeader(other) !== getHeader(first))) {
      gaps.push(`${each.folder} and ${first.folder} disagree about the run ${id}`)
    }
    const there = new Set(same.map(({ plan }) => plan.run.number))
    for (let number = 1; number <= of; number++) {
      if (!there.has(number)) gaps.push(`scenario ${number} of ${of} is missing in the run ${id}`)
    }
  }
  // Together they would be a quick run, and the audit report would lose the normal results.
  const quick = attempts.find(({ plan }) => plan.quick)
  const normal = attempts.find(({ plan }) => !plan.quick)
  if (quick && normal) {
    gaps.push(
      `${quick.folder} ran with --quick and ${normal.folder} without, so they cannot be parts of one run`,
    )
  }
  return gaps
}

/** Returns an ID such as `20260118T020000Z-nightly`. */
export const buildRunId = (name: string, started: Date): string =>
  `${started.toISOString().replace(/[-:]|\.\d+/g, '')}-${name.replaceAll(/[^\w.-]+/g, '-')}`

/** Returns the time in the ID of a run, as ISO 8601. */
const parseRunTime = (id: string): string =>
  validate(
    id.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z.*/s, '$1-$2-$3T$4:$5:$6.000Z'),
    z.iso.datetime(),
    'plan.json: the time in run.id',
  )

/** @throws {WrongInput} when there is no `run.json`, or with the field that is invalid */
export function readRunFile(folder: string): RunFile {
  const path = join(folder, 'run.json')
  if (!existsSync(folder)) throw new WrongInput(`${folder} does not exist; check the path`)
  if (!existsSync(path)) throw new WrongInput(`${folder} is not a run: it has no run.json`)
  listRegularFiles(folder) // throws for symbolic links, which could lead out of the folder
  return readJson(path, RunFile)
}

/**
 * Merges the runs of several hosts into a new folder. Use `verifyRun` to check that the shards are
 * complete and consistent.
 * @throws {WrongInput} when the folder exists, or a shard has lost a scenario
 */
export function mergeRuns(
  folders: readonly string[],
  to: string,
  kinds: readonly RecordKind[],
): void {
  if (existsSync(to)) throw new WrongInput(`${to} exists; name a new folder`)
  const runs = folders.map((folder, i) => {
    const rename = (name: string) => `${i + 1}-${name}`
    return { folder, rename, file: readRunFile(folder), attempts: readAttempts(folder, kinds) }
  })
  const attempts = runs.flatMap(({ rename, attempts }) =>
    attempts.map((each) => ({ ...each, folder: rename(each.folder) })),
  )
  const calls = runs.flatMap((run) => [...new Set(run.attempts.map(getCallKey))])
  if (new Set(calls).size < calls.length)
    throw new WrongInput('two of the folders contain the same run; leave one of them out')
  const gaps = findGaps(attempts)
  if (gaps.length > 0) throw new WrongInput(gaps.join('\n'))
  createFolder(to)
  for (const { folder, rename, attempts } of runs) {
    for (const each of attempts) {
      const copy = join(to, rename(each.folder))
      store(copy, () => cpSync(join(folder, each.folder), copy, { recursive: true }))
    }
  }
  const leaks = runs.flatMap(({ file, rename }) => (file.leaks ?? []).map(rename))
  // If any shard was killed, the merged run is unfinished.
  const isOver = runs.every(({ file }) => file.ended !== undefined)
  writeJson(join(to, 'run.json'), {
    ...buildRunFile(attempts, isOver),
    ...(leaks.length > 0 && { leaks }),
  })
  linkLatest(to)
}

/** Makes `reports/latest` a link to this run. A file or folder of that name stays as it is. */
export function linkLatest(runFolder: string): void {
  const link = join(dirname(runFolder), 'latest')
  const found = lstatSync(link, { throwIfNoEntry: false })
  if (found !== undefined && !found.isSymbolicLink()) return
  const fresh = `${link}.${process.pid}`
  store(link, () => {
    rmSync(fresh, { force: true })
    symlinkSync(basename(runFolder), fresh)
    renameSync(fresh, link)
  })
}
