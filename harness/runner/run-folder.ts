import { hash } from 'node:crypto'
import { accessSync, existsSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { lockFile } from '../lib/lock.ts'
import { replaceFile, writeJson } from '../lib/replace-file.ts'
import { STATE } from '../lib/state-folder.ts'
import { createFolder, store } from '../lib/storage.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { judgeRecord } from '../verdict/judge/judge.ts'
import { filterPlan } from '../verdict/record/allow-list.ts'
import type { AnyPlan } from '../verdict/record/plan.ts'
import { type RecordKind, readRecord } from '../verdict/record/read-record.ts'
import {
  type Attempt,
  buildRunFile,
  buildRunId,
  findFirstAttempt,
  findGaps,
  getScenarioState,
  groupByScenario,
  linkLatest,
  type RunFile,
  readAttempts,
  readRunFile,
  type ScenarioState,
} from '../verdict/record/run-file.ts'
import type { RunHeader } from '../verdict/record/run-header.ts'
import { isSigned } from '../verdict/record/signature.ts'
import { type StoredVerdict, toStoredVerdict, type Verdict } from '../verdict/record/verdict.ts'

/**
 * A run folder that this process has locked. All plans are written before the first scenario
 * starts, so a killed run can be resumed from the folder alone.
 */
export class RunFolder<Planned extends AnyPlan = AnyPlan> {
  readonly path: string
  readonly #unlock: () => void
  /** The attempts of each scenario, keyed by its original plan. */
  readonly #attempts = new Map<AnyPlan, readonly Attempt[]>()
  #leaks: readonly string[] = []

  private constructor(path: string) {
    const unlock = store(path, () => lockFile(join(path, 'lock')))
    if (unlock === undefined)
      throw new WrongInput(`the run ${path} is still running; wait until it ends, or stop it`)
    this.path = path
    this.#unlock = unlock
  }

  /**
   * Creates a folder in `out`, named after the time and `name`, and writes all plans to it.
   * @throws {StorageFailed} and leaves no folder behind
   */
  static create<Planned extends AnyPlan>(
    kind: RecordKind<Planned>,
    out: string,
    name: string,
    header: Omit<RunHeader, 'id' | 'number' | 'of'>,
    plans: readonly Planned[],
  ): RunFolder<Planned> {
    // Claim the name by creating the folder, because another process may be racing for it.
    const isTaken = (id: string) => !createFolder(join(out, id))
    const id = findFreeName(buildRunId(name, new Date()), isTaken)
    using undo = new DisposableStack()
    undo.defer(() => rmSync(join(out, id), { recursive: true, force: true }))
    const run = new RunFolder<Planned>(join(out, id))
    nameScenarioFolders(plans).forEach((folder, i) => {
      const place = { number: i + 1, of: plans.length }
      const plan = { ...(plans[i] as AnyPlan), kind: kind.name, run: { id, ...header, ...place } }
      run.#attempts.set(plan, [run.#write(kind, folder, plan)])
    })
    run.#sumUp(false)
    linkLatest(run.path)
    undo.move()
    return run
  }

  /**
   * Opens the folder of an interrupted run. An incomplete record is kept as an attempt.
   * @throws {WrongInput} if the run is still running, signed or damaged
   */
  static async resume<Planned extends AnyPlan>(
    path: string,
    kinds: readonly RecordKind[],
  ): Promise<RunFolder<Planned>> {
    if (isSigned(path))
      throw new WrongInput(`${path} is signed, so nothing can be added to it; start a new run`)
    const { leaks = [] } = readRunFile(path)
    const run = new RunFolder<Planned>(path)
    try {
      run.#leaks = leaks
      const before = readAttempts(path, kinds)
      const [refusal] = before.flatMap(({ kind }) => kind.resumeRefusal ?? [])
      if (refusal !== undefined) throw new WrongInput(`${path} ${refusal}`)
      for (const { kind, folder, outcome } of before) {
        const at = join(path, folder)
        if (outcome !== undefined || !hasBegun(at)) continue
        const verdict = judgeRecord(kind, await readRecord(at, kind))
        writeJson(join(at, 'verdict.json'), toStoredVerdict(verdict))
      }
      const attempts = readAttempts(path, kinds)
      const gaps = findGaps(attempts)
      if (gaps.length > 0) throw new WrongInput(gaps.join('\n'))
      for (const same of groupByScenario(attempts)) run.#attempts.set(same[0].plan, same)
      return run
    } catch (error) {
      run.#unlock()
      throw error
    }
  }

  /**
   * Judges and ends the record of a killed run, if its kind `isJudgedWhenKilled`.
   * @throws {WrongInput} when the run is still running
   */
  static async endKilledRun(path: string, kinds: readonly RecordKind[]): Promise<void> {
    if (isSigned(path) || readRunFile(path).ended !== undefined) return
    const [attempt, ...others] = readAttempts(path, kinds)
    if (!attempt?.kind.isJudgedWhenKilled || others.length > 0) return
    const run = new RunFolder(path)
    const { kind, plan, folder } = attempt
    run.#attempts.set(plan, [attempt])
    run.end(plan, judgeRecord(kind, await readRecord(join(path, folder), kind)))
    run.close([])
  }

  /** The plans of any kind, in the requested order. */
  get plans(): readonly Planned[] {
    return [...this.#attempts.keys()] as Planned[]
  }

  /** Returns whether a scenario is open, done, or due for a retry. */
  getState = (plan: AnyPlan): ScenarioState => getScenarioState(this.#getAttempts(plan))

  /** Returns the verdict of a scenario's first attempt, if its newest attempt is the second. */
  findFirstVerdict(plan: AnyPlan): StoredVerdict | undefined {
    const earlier = this.#getAttempts(plan).slice(0, -1)
    return findFirstAttempt(earlier.flatMap(({ outcome }) => outcome ?? []))
  }

  /** Creates the folder for a scenario's next attempt, writes the plan to it, and returns its path. */
  begin(plan: AnyPlan, host: RunHeader['host']): string {
    const attempts = this.#getAttempts(plan)
    const { kind, folder: first, plan: planned } = attempts[0] as Attempt
    const isTaken = (name: string) => hasBegun(join(this.path, name))
    const folder = isTaken(first) ? findFreeName(`${first}-again`, isTaken) : first
    const before = attempts.filter((each) => each.folder !== folder)
    const run = { ...planned.run, host, ...(before.length > 0 && { attempt: before.length + 1 }) }
    const begun = this.#write(kind, folder, { ...planned, run })
    this.#attempts.set(plan, [...before, begun])
    return join(this.path, folder)
  }

  /** Stores the verdict of the newest attempt. */
  end(plan: AnyPlan, outcome: Verdict): void {
    const attempts = this.#getAttempts(plan)
    const last = { ...(attempts.at(-1) as Attempt), outcome }
    writeJson(join(this.path, last.folder, 'verdict.json'), toStoredVerdict(outcome))
    this.#attempts.set(plan, attempts.with(-1, last))
    this.#sumUp(false)
  }

  /**
   * Ends the run, even if scenarios are missing.
   * @param leaks the files that have a secret, from `findSecrets`
   */
  close(leaks: readonly string[]): RunFile {
    this.#leaks = [...new Set([...this.#leaks, ...leaks])]
    const file = this.#sumUp(true)
    this.#unlock()
    return file
  }

  #getAttempts(plan: AnyPlan): readonly Attempt[] {
    const attempts = this.#attempts.get(plan)
    if (attempts === undefined) throw new RangeError(`${plan.name} is not in the run ${this.path}`)
    return attempts
  }

  #write(kind: RecordKind, folder: string, planned: Attempt['plan']): Attempt {
    const plan = filterPlan(planned, kind)
    store(this.path, () => accessSync(this.path)) // a run that was deleted must not come back in part
    createFolder(join(this.path, folder))
    writeJson(join(this.path, folder, 'plan.json'), plan)
    return { kind, folder, plan }
  }

  #sumUp(isOver: boolean): RunFile {
    const leaks = this.#leaks.length > 0 && { leaks: this.#leaks }
    const file = { ...buildRunFile([...this.#attempts.values()].flat(), isOver), ...leaks }
    writeJson(join(this.path, 'run.json'), file)
    return file
  }
}

/** An attempt writes its first event as soon as it starts. */
const hasBegun = (folder: string): boolean =>
  (statSync(join(folder, 'events.jsonl'), { throwIfNoEntry: false })?.size ?? 0) > 0

/** Returns the first of `name`, `name-2`, `name-3`, … that is not taken. */
function findFreeName(name: string, isTaken: (name: string) => boolean): string {
  let free = name
  for (let i = 2; isTaken(free); i++) free = `${name}-${i}`
  return free
}

/** Names the folder of each plan. Adds the product if the run has both, and numbers repeats. */
function nameScenarioFolders(plans: readonly AnyPlan[]): readonly string[] {
  const hasBoth = new Set(plans.map(({ product }) => product)).size > 1
  const taken = new Set<string>()
  return plans.map(({ name, product }) => {
    const base = `${name.replaceAll(':', '-')}${hasBoth ? `-${product}` : ''}`
    const free = findFreeName(base, (each) => taken.has(each))
    taken.add(free)
    return free
  })
}

/**
 * Holds the plan hashes of the runs that this installation started. Only these runs may be resumed,
 * because a plan names images, files and commands, and anyone can forge a record.
 */
const OWN_RUNS = join(STATE, 'runs')

/** Marks the plans of a run as created by this installation. */
export function rememberPlans(plans: readonly AnyPlan[]): void {
  createFolder(OWN_RUNS)
  replaceFile(locateMarker(plans), '')
}

/** @throws {WrongInput} unless {@link rememberPlans} has seen exactly these plans */
export function requireOwnPlans(path: string, plans: readonly AnyPlan[]): void {
  if (existsSync(locateMarker(plans))) return
  throw new WrongInput(
    `${path} cannot be resumed, because its saved settings match no run that this installation of vault-drill started. If it was started elsewhere, resume it there. If its plan.json files have changed (by an edit, or because vault-drill masked a credential), start a new run`,
  )
}

function locateMarker(plans: readonly AnyPlan[]): string {
  // The host may differ between attempts, for example after a Docker upgrade.
  const withoutHost = plans.map((plan) => ({ ...plan, run: { ...plan.run, host: undefined } }))
  return join(OWN_RUNS, hash('sha256', JSON.stringify(withoutHost)))
}
