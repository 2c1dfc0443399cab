import { existsSync, mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Engine } from '../docker/engine.ts'
import { lockFile } from '../lib/lock.ts'
import { replaceFile, writeJson } from '../lib/replace-file.ts'
import { minutes } from '../lib/time.ts'
import { isBug, messageOf, pause } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { readJson } from '../record/files.ts'
import type { Product } from '../record/plan.ts'
import type { Verdict } from '../record/verdict.ts'
import { readRun } from '../report/read-run.ts'
import { writeReport } from '../report/report.ts'
import { Clusters, defaultParallelism } from '../run/clusters.ts'
import { runAll } from '../run/run.ts'
import { drawSteps, type Kind, shrink } from '../run/sequence.ts'
import { readRounds } from './findings.ts'
import { describeAll, type Problem, Summary } from './summary.ts'

/** What to search for, and where. */
export type SearchOptions = {
  readonly seed: string
  /** In each round. */
  readonly steps: number
  readonly kinds: readonly Kind[]
  readonly procedures?: true
  readonly product: Product
  readonly project?: string
  readonly vaultVersion?: string
  readonly parallel?: number
  /** Plans a run of the scenarios in `file`, `repeat` times each, below the folder `out`. */
  readonly prepare: (file: string, out: string, repeat: number) => Promise<Prepared>
}

type Prepared = Pick<Parameters<typeof runAll>[0], 'engine' | 'images' | 'folder' | 'jobs'>

/** Attempts to reproduce a failure, which also depends on timing. */
const ATTEMPTS = 3
const MOST = 2
/** The search ends after this many attempts in a row that could not run: the host is broken. */
const ERRORS = 5
/** Rounds with the same failure that stay on the disk. */
const KEPT = 10
/** A round needs 10 MB while it runs, and Docker may use the same disk. */
const FREE_GIB = 2

/**
 * 1: a new failure was found. 0: there were rounds, and all of them passed. 2: inconclusive, because
 * a round has no clear result, or the search ended early, for example with a full disk.
 */
export function exitCodeOfSearch(
  results: ReadonlySet<Verdict['result']>,
  hasUsedItsTime: boolean,
): number {
  if (results.has('failed')) return 1
  return hasUsedItsTime && results.size === 1 && results.has('passed') ? 0 : 2
}

/** The search on one release of a product, with what earlier calls have seen. */
export function openSearch(
  engine: Engine,
  options: SearchOptions,
  version: string,
  signal: AbortSignal,
) {
  const { seed, steps, kinds, procedures = false, product } = options
  const parallel = options.parallel ?? defaultParallelism(engine)
  const folder = join('reports', `explore-${seed}-${product}-${version}`)
  const [json, text] = [join(folder, 'summary.json'), join(folder, 'summary.txt')]
  mkdirSync(folder, { recursive: true })
  // It is unlocked when this process ends.
  if (lockFile(join(folder, 'lock')) === undefined) {
    throw new WrongInput(`another search writes to ${folder}: choose another --seed`)
  }
  const none: Summary = { drawn: 0, rounds: 0, passed: 0, attempts: 0, problems: {} }
  const summary = existsSync(json) ? readJson(json, Summary) : none
  /** Of this call. A failure that is known does not count. */
  const results = new Set<Verdict['result']>()
  let end = 0
  let errors = 0
  let clusters: Clusters | undefined
  const describe = () => `${product} ${version}: ${describeAll(summary)}`
  const isOver = () => signal.aborted || performance.now() >= end
  return { rounds: summary.rounds, search }

  /** Returns the exit code: 1 when something was found, 2 when it is inconclusive. */
  async function search(forMs: number): Promise<number> {
    end = performance.now() + forMs
    const close = async () => {
      // It must not hide why the search ended.
      await clusters?.close().catch((error) => say(messageOf(error)))
    }
    await using _ = { [Symbol.asyncDispose]: close }
    save()
    say(`A round on ${product} ${version} takes about a minute. What was seen so far: ${text}`)
    say('Ctrl-C ends the search, and the same command continues it.')
    while (!isOver() && hasSpace(folder) && errors < ERRORS) {
      // Docker may be starting again.
      if (errors > 0) await pause(minutes(1), signal)
      const found = Object.entries(summary.problems).find(([, problem]) => problem.forms)
      try {
        if (found === undefined) await playRounds()
        else await shrinkFailure(...found)
      } catch (error) {
        if (signal.aborted || isBug(error)) throw error
        say(messageOf(error))
        errors++
      }
    }
    if (errors >= ERRORS)
      say('The search ends, because nothing can run here: the line above says why.')
    say(describe())
    if (Object.values(summary.problems).some(({ about }) => about === 'failed'))
      say('What to do with a failure: docs/bugs.md')
    return exitCodeOfSearch(results, performance.now() >= end)
  }

  async function playRounds(): Promise<void> {
    const from = summary.drawn + 1
    const drawn = Array.from({ length: parallel }, (_, i) =>
      drawSteps(`${seed} ${from + i}`, { steps, kinds, procedures }),
    )
    const code = drawn.map((its, i) => `'${from + i}': ${inCode('Random faults', its, true)}`)
    const batch = await play(`rounds-${from}`, `{ ${code.join(', ')} }`)
    summary.drawn += parallel
    let isKept = false
    for (const { number, result, because, problems, skipped } of batch.rounds) {
      const { key: first = '', about: firstIs } = problems[0] ?? {}
      const isKnown = firstIs === 'known'
      const why =
        result === 'passed' || isKnown ? problems.map(({ title }) => title).join('; ') : because
      say(`round ${number}  ${result}  ${why}`)
      summary.rounds++
      if (result === 'passed') summary.passed++
      if (!isKnown) results.add(result)
      const { command, times: met = 0 } = summary.problems[first] ?? {}
      // Another failure may miss the same objective.
      isKept ||= result === 'failed' && !isKnown && (command === undefined || met < KEPT)
      for (const { key, ...finding } of problems) {
        const before = summary.problems[key]
        isKept ||= before === undefined
        const times = (before?.times ?? 0) + 1
        summary.problems[key] = {
          ...finding,
          firstRound: number,
          run: batch.path,
          ...before,
          times,
        }
      }
      const failure = result === 'failed' && !isKnown ? summary.problems[first] : undefined
      if (failure !== undefined && (failure.command ?? failure.forms) === undefined) {
        const forms = [without(drawn[number - from] ?? [], skipped)]
        summary.problems[first] = { ...failure, firstRound: number, run: batch.path, forms }
      }
    }
    save()
    if (!isKept) remove(batch)
  }

  /**
   * Leaves out one fault after the other while the same failure comes back. It may be stopped at any
   * time, and the next call continues with the shortest steps so far.
   */
  async function shrinkFailure(name: string, failure: Problem): Promise<void> {
    const { firstRound, forms = [], tooFew = [] } = failure
    failure.tooFew = tooFew
    const [steps = []] = forms
    const title = `Found in round ${firstRound}: ${failure.title}`
    // Parallel attempts take no longer than one.
    const atOnce = Math.min(parallel, ATTEMPTS)
    // Node reads a file of the same name only once.
    const attempt = async (form: readonly string[], file: string, repeat: number) => {
      const shown = await play(file, inCode(title, form), repeat)
      const times = shown.rounds.filter(({ problems }) =>
        problems.some(({ key }) => key === name),
      ).length
      if (times > 0) results.add('failed')
      const isNew = countOthers(shown, name, firstRound, form)
      return { ...shown, times, isNew }
    }
    const drop = (shown?: Awaited<ReturnType<typeof attempt>>) => {
      if (shown?.isNew === false) remove(shown)
    }
    const isReproduced = async (form: readonly string[], wanted: number) => {
      let [back, missed] = [0, 0]
      while (back < wanted && missed <= ATTEMPTS - wanted) {
        if (isOver()) return false
        const again = await attempt(form, `again-${++summary.attempts}`, atOnce)
        drop(again)
        back += again.times
        missed += atOnce - again.times
      }
      if (back < wanted) return false
      say(`  reproduced with: ${form.join(', ') || 'no fault at all'}`)
      return true
    }
    say(`trying to reproduce: ${failure.title}`)
    if (await isReproduced(steps, 1)) {
      await shrink(steps, async (fewer) => {
        if (tooFew.includes(fewer.join())) return false
        const isEnough = await isReproduced(fewer, MOST)
        if (isEnough) forms.unshift(fewer)
        else if (!isOver() && errors === 0) tooFew.push(fewer.join())
        save()
        return isEnough
      })
    }
    // A short form may have come back by luck. Then a longer one shows the failure better.
    let best: Awaited<ReturnType<typeof attempt>> | undefined
    for (const form of forms) {
      if (isOver() || (best?.times ?? 0) >= MOST) break
      const shown = await attempt(form, `found-${firstRound}-${++summary.attempts}`, ATTEMPTS)
      const isBetter = shown.times > (best?.times ?? 0)
      drop(isBetter ? best : shown)
      if (isBetter) best = shown
    }
    // The next call tries them again.
    if ((isOver() || errors > 0) && (best?.times ?? 0) < MOST) {
      drop(best)
      return
    }
    failure.forms = undefined
    failure.tooFew = undefined
    failure.again = 'it was not reproduced'
    if (best !== undefined) {
      const release = options.vaultVersion === undefined ? '' : ` --vault-version ${version}`
      const project = options.project === undefined ? '' : ` --project ${options.project}`
      failure.command = `./drill run ${best.file} --product ${product}${release}${project}`
      failure.again = `it was reproduced in ${best.times} of ${ATTEMPTS} attempts: ${await writeReport(readRun(best.path))}`
    }
    save()
    say(`  ${failure.again}`)
  }

  /**
   * Notes other failures than the one that is looked for. They are shrunk next.
   * Returns whether one of them is new. Then this attempt has to stay on the disk.
   */
  function countOthers(
    { path, rounds }: Awaited<ReturnType<typeof play>>,
    name: string,
    firstRound: number,
    form: readonly string[],
  ): boolean {
    let isNew = false
    for (const { problems } of rounds) {
      const { key: other = '', title = '', about } = problems[0] ?? {}
      if (about !== 'failed' || other === name) continue
      results.add('failed')
      say(`  another failure: ${title}`)
      isNew ||= summary.problems[other] === undefined
      const first: Problem = { title, about, run: path, times: 0, firstRound, forms: [form] }
      const seen = summary.problems[other] ?? first
      summary.problems[other] = { ...seen, times: seen.times + 1 }
    }
    if (isNew) save()
    return isNew
  }

  function save(): void {
    writeJson(json, summary)
    replaceFile(text, `${describe()}\n`)
  }

  /** Writes a file with scenarios, and runs it like any other. */
  async function play(name: string, code: string, repeat = 1) {
    const file = join(folder, `${name}.scenario.ts`)
    writeFileSync(file, `import { sequence } from 'vault-drill'\n\nexport default ${code}\n`)
    const work = await options.prepare(file, folder, repeat)
    if (clusters === undefined) {
      clusters = new Clusters(work.engine, work.images, signal, { restart: true })
      clusters.expect(work.jobs.map(({ plan }) => plan)) // so some are left for the next rounds
    }
    await runAll({ ...work, clusters, parallel, onlyOnce: true, signal })
    const { path } = work.folder
    const rounds = await readRounds(path)
    errors = rounds.every(({ result }) => result === 'error') ? errors + 1 : 0
    return { file, path, rounds }
  }
}

/** Leaves out the last ones: a step that was done once may be impossible later. */
function without(steps: readonly string[], skipped: readonly string[]): readonly string[] {
  const left = [...steps]
  for (const step of skipped) if (left.includes(step)) left.splice(left.lastIndexOf(step), 1)
  return left
}

function remove({ file, path }: { readonly file: string; readonly path: string }): void {
  rmSync(path, { recursive: true })
  rmSync(file)
}

const say = (text: string) => process.stdout.write(`${text.trimEnd()}\n`)

function hasSpace(folder: string): boolean {
  const { bavail, bsize } = statfsSync(folder)
  const isEnough = bavail * bsize > FREE_GIB * 2 ** 30
  if (!isEnough)
    say(`The search ends, because ${folder} has less than ${FREE_GIB} GiB of free disk.`)
  return isEnough
}

const quote = (text: string) => `'${text.replaceAll(/['\\]/g, '\\$&')}'`

/** A sequence as source code. */
const inCode = (title: string, steps: readonly string[], maySkip = false): string =>
  `sequence(${quote(title)}, [\n${steps.map((step) => `  ${quote(step)},\n`).join('')}]${maySkip ? ', { maySkip: true }' : ''})`
