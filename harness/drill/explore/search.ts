import { existsSync, mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { escapeForTerminal } from '../../lib/escape.ts'
import { lockFile } from '../../lib/lock.ts'
import { replaceFile, writeJson } from '../../lib/replace-file.ts'
import { minutes } from '../../lib/time.ts'
import { getErrorMessage, isBug, pause } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { readRun } from '../../report/read-run.ts'
import { writeReport } from '../../report/report.ts'
import type { Engine } from '../../sandbox/engine/engine.ts'
import { readJson } from '../../verdict/record/files.ts'
import type { Product } from '../../verdict/record/plan.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import { Clusters, chooseParallelism } from '../clusters.ts'
import { DRILL } from '../kind.ts'
import { type PreparedRun, runAll } from '../run.ts'
import { drawSteps, type Kind, shrink } from '../sequence.ts'
import { formatSearchSummary, type Problem, readRounds, Summary } from './findings.ts'

export type SearchOptions = {
  readonly seed: string
  readonly kinds: readonly Kind[]
  readonly procedures?: true
  readonly product: Product
  readonly project?: string | undefined
  readonly vaultVersion?: string | undefined
  /** Plans a run of the scenarios in `file`, `repeat` times each, below the folder `out`. */
  readonly prepare: (file: string, out: string, repeat: number) => Promise<PreparedRun>
}

/** A failure may depend on timing, so it must recur in a majority of several attempts. */
const ATTEMPTS = 3
const MAJORITY = 2
/** The search ends after this many attempts in a row that could not run: the host is broken. */
const MAX_ERRORS = 5
/** The maximum number of rounds that stay on disk for a failure that has been reproduced. */
const MAX_KEPT_ROUNDS = 10
/** The free disk space that the search requires. A round needs 10 MB, but Docker needs room too. */
const FREE_GIB = 2

/**
 * Returns 1 if a new failure was found, and 0 if the search used its time and all rounds passed.
 * Otherwise returns 2: a round had no clear result, no round ran, or the search ended early.
 */
export function getSearchExitCode(
  results: ReadonlySet<Verdict['result']>,
  hasUsedItsTime: boolean,
): number {
  if (results.has('failed')) return 1
  return hasUsedItsTime && results.size === 1 && results.has('passed') ? 0 : 2
}

type Steps = readonly string[]

/** One run of a generated scenario file. */
type Batch = {
  readonly file: string
  readonly path: string
  readonly rounds: Awaited<ReturnType<typeof readRounds>>
}

/** A batch that reproduced a failure `times` times. `isNew` if it also found a different failure. */
type Attempt = Batch & { readonly times: number; readonly isNew: boolean }

/** A failure, with its key in the summary. */
type KeyedFailure = readonly [key: string, failure: Problem]

/** A search on one release of a product. It resumes from the summary of earlier invocations. */
export class Search {
  readonly #options: SearchOptions
  readonly #version: string
  readonly #signal: AbortSignal
  readonly #parallel: number
  readonly #folder: string
  readonly #summary: Summary
  /** The results of this invocation, except failures due to known bugs. */
  readonly #results = new Set<Verdict['result']>()
  /** The deadline, on the clock of `performance.now()`. */
  #end = 0
  /** The number of consecutive batches that could not run. */
  #errors = 0
  #clusters: Clusters | undefined

  /** @throws {WrongInput} if another search uses the same folder */
  constructor(engine: Engine, options: SearchOptions, version: string, signal: AbortSignal) {
    this.#options = options
    this.#version = version
    this.#signal = signal
    this.#parallel = chooseParallelism(engine)
    this.#folder = join('reports', `explore-${options.seed}-${options.product}-${version}`)
    mkdirSync(this.#folder, { recursive: true })
    // The lock is released when this process ends.
    if (lockFile(join(this.#folder, 'lock')) === undefined) {
      throw new WrongInput(`another search writes to ${this.#folder}: choose another --seed`)
    }
    const json = join(this.#folder, 'summary.json')
    const none: Summary = { drawn: 0, rounds: 0, passed: 0, attempts: 0, problems: {} }
    this.#summary = existsSync(json) ? readJson(json, Summary) : none
  }

  /** The number of rounds so far, including earlier invocations. */
  get rounds(): number {
    return this.#summary.rounds
  }

  /** Searches for `forMs`, and returns the exit code from {@link getSearchExitCode}. */
  async run(forMs: number): Promise<number> {
    this.#end = performance.now() + forMs
    const close = async () => {
      // A clean-up error must not hide why the search ended.
      await this.#clusters?.close().catch((error) => say(getErrorMessage(error)))
    }
    await using _ = { [Symbol.asyncDispose]: close }
    this.#save()
    const text = join(this.#folder, 'summary.txt')
    say(`A round on ${this.#release} takes about a minute. Results so far: ${text}`)
    say('Ctrl-C ends the search, and the same command continues it.')
    const { problems } = this.#summary
    while (!this.#isOver() && hasSpace(this.#folder) && this.#errors < MAX_ERRORS) {
      // Wait before a retry, because Docker may be restarting.
      if (this.#errors > 0) await pause(minutes(1), this.#signal)
      const found = Object.entries(problems).find(([, problem]) => problem.forms)
      try {
        if (found === undefined) await this.#playRounds()
        else await this.#shrink(found)
      } catch (error) {
        if (this.#signal.aborted || isBug(error)) throw error
        say(getErrorMessage(error))
        this.#errors++
      }
    }
    if (this.#errors >= MAX_ERRORS)
      say('The search ends, because rounds repeatedly failed to run. See the error above.')
    say(this.#describe())
    if (Object.values(problems).some(({ about }) => about === 'failed'))
      say('What to do with a failure: docs/bugs.md')
    return getSearchExitCode(this.#results, performance.now() >= this.#end)
  }

  async #playRounds(): Promise<void> {
    const { seed, kinds, procedures = false } = this.#options
    const from = this.#summary.drawn + 1
    const drawn = Array.from({ length: this.#parallel }, (_, i) =>
      drawSteps(`${seed} ${from + i}`, { kinds, procedures }),
    )
    const code = drawn.map(
      (its, i) => `'${from + i}': ${formatSequence('Random faults', its, true)}`,
    )
    const batch = await this.#play(`rounds-${from}`, `{ ${code.join(', ')} }`)
    this.#summary.drawn += this.#parallel
    const kept = batch.rounds.map((round) =>
      this.#countRound(round, batch.path, drawn[round.number - from] ?? []),
    )
    this.#save()
    if (!kept.includes(true)) remove(batch)
  }

  /** Adds a round to the summary. Returns whether its run has to stay on the disk. */
  #countRound(round: Batch['rounds'][number], run: string, steps: Steps): boolean {
    const { number, result, because, problems, skipped } = round
    const summary = this.#summary
    const { key: first = '', about } = problems[0] ?? {}
    const isKnown = about === 'known'
    const isFailure = result === 'failed' && !isKnown
    const why =
      result === 'passed' || isKnown ? problems.map(({ title }) => title).join('; ') : because
    say(`round ${number}  ${result}  ${why}`)
    summary.rounds++
    if (result === 'passed') summary.passed++
    if (!isKnown) this.#results.add(result)
    const { command, times: met = 0 } = summary.problems[first] ?? {}
    // Keep several runs of a failure, because different bugs may miss the same objective.
    let isKept = isFailure && (command === undefined || met < MAX_KEPT_ROUNDS)
    for (const { key, ...finding } of problems) {
      const before = summary.problems[key]
      isKept ||= before === undefined
      const times = (before?.times ?? 0) + 1
      summary.problems[key] = { ...finding, firstRound: number, run, ...before, times }
    }
    const failure = isFailure ? summary.problems[first] : undefined
    if (failure !== undefined && (failure.command ?? failure.forms) === undefined) {
      const forms = [removeSkipped(steps, skipped)]
      summary.problems[first] = { ...failure, firstRound: number, run, forms }
    }
    return isKept
  }

  /**
   * Shrinks a failure by removing steps as long as it still reproduces. Progress is saved, so that
   * the next invocation can resume from the shortest sequence so far.
   */
  async #shrink(wanted: KeyedFailure): Promise<void> {
    const [, failure] = wanted
    const { forms = [], tooFew = [] } = failure
    failure.tooFew = tooFew
    const [steps = []] = forms
    say(`trying to reproduce: ${failure.title}`)
    if (await this.#isReproduced(wanted, steps, 1)) {
      await shrink(steps, async (fewer) => {
        if (tooFew.includes(fewer.join())) return false
        const isEnough = await this.#isReproduced(wanted, fewer, MAJORITY)
        if (isEnough) forms.unshift(fewer)
        else if (!this.#isOver() && this.#errors === 0) tooFew.push(fewer.join())
        this.#save()
        return isEnough
      })
    }
    const best = await this.#findBest(wanted, forms)
    // If the attempts were cut short, leave the failure for a later retry.
    if ((this.#isOver() || this.#errors > 0) && (best?.times ?? 0) < MAJORITY) return drop(best)
    failure.forms = undefined
    failure.tooFew = undefined
    failure.again = 'the failure was not reproduced'
    if (best !== undefined) {
      const { product, project, vaultVersion } = this.#options
      const release = vaultVersion === undefined ? '' : ` --vault-version ${this.#version}`
      const ofProject = project === undefined ? '' : ` --project ${project}`
      failure.command = `vault-drill run ${best.file} --product ${product}${release}${ofProject}`
      failure.again = `the failure was reproduced in ${best.times} of ${ATTEMPTS} attempts: ${await writeReport(await readRun(best.path, [DRILL]))}`
    }
    this.#save()
    say(`  ${failure.again}`)
  }

  /** Whether these steps reproduce the failure in at least `times` attempts. */
  async #isReproduced(wanted: KeyedFailure, steps: Steps, times: number): Promise<boolean> {
    // Run attempts in parallel, which takes no longer than a single attempt.
    const atOnce = Math.min(this.#parallel, ATTEMPTS)
    let [back, missed] = [0, 0]
    while (back < times && missed <= ATTEMPTS - times) {
      if (this.#isOver()) return false
      const again = await this.#attempt(wanted, steps, 'again', atOnce)
      drop(again)
      back += again.times
      missed += atOnce - again.times
    }
    if (back < times) return false
    say(`  reproduced with: ${steps.join(', ') || 'no fault at all'}`)
    return true
  }

  /** Finds the shortest sequence that reproduces the failure reliably, or else the most often. */
  async #findBest(wanted: KeyedFailure, forms: readonly Steps[]) {
    let best: Attempt | undefined
    for (const steps of forms) {
      if (this.#isOver() || (best?.times ?? 0) >= MAJORITY) break
      const shown = await this.#attempt(wanted, steps, `found-${wanted[1].firstRound}`, ATTEMPTS)
      const isBetter = shown.times > (best?.times ?? 0)
      drop(isBetter ? best : shown)
      if (isBetter) best = shown
    }
    return best
  }

  async #attempt(wanted: KeyedFailure, steps: Steps, prefix: string, repeat: number) {
    const [name, { firstRound, title }] = wanted
    // Each attempt needs a new file name, because Node caches modules.
    const file = `${prefix}-${++this.#summary.attempts}`
    const code = formatSequence(`Found in round ${firstRound}: ${title}`, steps)
    const batch = await this.#play(file, code, repeat)
    const shown = batch.rounds.filter(({ problems }) => problems.some(({ key }) => key === name))
    if (shown.length > 0) this.#results.add('failed')
    return { ...batch, times: shown.length, isNew: this.#countOthers(batch, wanted, steps) }
  }

  /**
   * Records other failures that an attempt has revealed, so that they are shrunk later. Returns
   * whether one of them is new, in which case the attempt must stay on disk.
   */
  #countOthers({ path, rounds }: Batch, [name, { firstRound }]: KeyedFailure, steps: Steps) {
    const known = this.#summary.problems
    let isNew = false
    for (const { problems } of rounds) {
      const { key: other = '', title = '', about } = problems[0] ?? {}
      if (about !== 'failed' || other === name) continue
      this.#results.add('failed')
      say(`  another failure: ${title}`)
      isNew ||= known[other] === undefined
      const first: Problem = { title, about, run: path, times: 0, firstRound, forms: [steps] }
      const seen = known[other] ?? first
      known[other] = { ...seen, times: seen.times + 1 }
    }
    if (isNew) this.#save()
    return isNew
  }

  /** Writes a scenario file, and runs it. */
  async #play(name: string, code: string, repeat = 1): Promise<Batch> {
    const [signal, parallel] = [this.#signal, this.#parallel]
    const file = join(this.#folder, `${name}.scenario.ts`)
    writeFileSync(file, `import { sequence } from 'vault-drill'\n\nexport default ${code}\n`)
    const work = await this.#options.prepare(file, this.#folder, repeat)
    if (this.#clusters === undefined) {
      this.#clusters = new Clusters(work.engine, work.images, signal, { restart: true })
      this.#clusters.expect(work.jobs.map(({ plan }) => plan)) // keeps clusters for the next rounds
    }
    await runAll({ ...work, clusters: this.#clusters, parallel, onlyOnce: true, signal })
    const { path } = work.folder
    const rounds = await readRounds(path)
    this.#errors = rounds.every(({ result }) => result === 'error') ? this.#errors + 1 : 0
    return { file, path, rounds }
  }

  get #release(): string {
    return `${this.#options.product} ${this.#version}`
  }

  #describe = (): string => `${this.#release}: ${formatSearchSummary(this.#summary)}`

  #isOver = (): boolean => this.#signal.aborted || performance.now() >= this.#end

  #save(): void {
    writeJson(join(this.#folder, 'summary.json'), this.#summary)
    replaceFile(join(this.#folder, 'summary.txt'), `${this.#describe()}\n`)
  }
}

/** Removes the last occurrence of each skipped step: an earlier occurrence may have run. */
function removeSkipped(steps: Steps, skipped: readonly string[]): readonly string[] {
  const left = [...steps]
  for (const step of skipped) if (left.includes(step)) left.splice(left.lastIndexOf(step), 1)
  return left
}

/** Removes an attempt, unless it has shown a new failure. */
function drop(attempt: Attempt | undefined): void {
  if (attempt?.isNew === false) remove(attempt)
}

function remove({ file, path }: Batch): void {
  rmSync(path, { recursive: true })
  rmSync(file)
}

const say = (text: string) => process.stdout.write(`${escapeForTerminal(text.trimEnd())}\n`)

function hasSpace(folder: string): boolean {
  const { bavail, bsize } = statfsSync(folder)
  const isEnough = bavail * bsize > FREE_GIB * 2 ** 30
  if (!isEnough)
    say(`The search ends, because ${folder} has less than ${FREE_GIB} GiB of free disk.`)
  return isEnough
}

const quote = (text: string) => `'${text.replaceAll(/['\\]/g, '\\$&')}'`

/** Formats a sequence as the source code of a scenario. */
const formatSequence = (title: string, steps: Steps, maySkip = false): string =>
  `sequence(${quote(title)}, [\n${steps.map((step) => `  ${quote(step)},\n`).join('')}]${maySkip ? ', { maySkip: true }' : ''})`
