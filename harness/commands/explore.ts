import { existsSync, mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Command, Option } from 'commander'
import { z } from 'zod'
import { connectEngine, type Engine } from '../docker/engine.ts'
import { lockFile } from '../lib/lock.ts'
import { replaceFile, writeJson } from '../lib/replace-file.ts'
import { minutes, parseMs } from '../lib/time.ts'
import { isBug, messageOf, pause } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject } from '../project/project.ts'
import { list, readJson } from '../record/files.ts'
import type { Product } from '../record/plan.ts'
import type { Verdict } from '../record/verdict.ts'
import { logLinesNear } from '../report/log-lines.ts'
import { readEvents, readRun, type ScenarioRun } from '../report/read-run.ts'
import { writeReport } from '../report/report.ts'
import { Clusters, parallelByMachine, resolveClusterImages } from '../run/clusters.ts'
import { runAll } from '../run/run.ts'
import { drawSteps, KINDS, type Kind, shorten } from '../run/sequence.ts'
import { setupOf } from '../run/user-inputs.ts'
import { chooseProducts, prepareRun } from './prepare-run.ts'
import { count, PROJECT, VERSION } from './run-options.ts'
import { stayAwake } from './stay-awake.ts'
import { stopSignal } from './stop-signal.ts'

type Options = {
  readonly for: number
  readonly seed: string
  readonly steps: number
  readonly kinds: readonly Kind[]
  readonly procedures?: true
  readonly product: Product | 'auto' | 'both'
  readonly project?: string
  readonly vaultVersion?: string
  readonly parallel?: number
}

export const exploreCommand = (): Command =>
  new Command('explore')
    .description('break clusters at random for hours, to find what nobody thought of')
    .addOption(
      new Option('--for <time>', 'how long, such as 8h')
        .argParser(parseMs)
        .default(parseMs('1h'), '1h'),
    )
    .option('--seed <text>', 'the same seed draws the same rounds, and goes on where it was', 'a')
    .option('--steps <n>', 'steps in a round', count(50), 4)
    .addOption(
      new Option('--kinds <kinds...>', 'kinds of faults').choices(KINDS).default(KINDS, 'all'),
    )
    .option('--procedures', 'type procedures of the runbook too')
    .addOption(
      new Option('--product <product>', '"both" gives each half of the time')
        .choices(['openbao', 'vault', 'both', 'auto'])
        .default('auto'),
    )
    .addOption(VERSION)
    .addOption(PROJECT)
    .option('--parallel <n>', 'rounds at the same time (default: by cores and memory)', count(32))
    .action(explore)

const Trouble = z.object({
  title: z.string(),
  about: z.enum(['failed', 'known', 'unclear']),
  times: z.number(),
  firstRound: z.number(),
  /** The folder of the run with the first one. */
  run: z.string(),
  /**
   * Steps that led to a new failure, as long as some of them may be needless; with fewer and fewer
   * steps, the shortest first.
   */
  forms: z.array(list(z.string())).optional(),
  /** Fewer steps that did not lead to it. The next call does not try them again. */
  tooFew: z.array(z.string()).optional(),
  /** The command that shows the failure again. */
  command: z.string().optional(),
  /** Whether it came back when it was tried again. */
  again: z.string().optional(),
})
type Trouble = z.infer<typeof Trouble>

/** What was seen so far. It lies beside the rounds, so that the next call goes on from there. */
const Summary = z.object({
  /** The last round that was drawn. */
  drawn: z.number(),
  /** How many came to their end. */
  rounds: z.number(),
  passed: z.number(),
  /** Numbers the files in which a failure is tried again. */
  tries: z.number(),
  /** Failures, doubts, and procedures that stopped, by the `key` of their finding. */
  troubles: z.record(z.string(), Trouble),
})
type Summary = z.infer<typeof Summary>

const HEADINGS = {
  failed: 'Failures',
  known: 'Bugs that docs/bugs.md describes',
  unclear: 'Not clear, or procedures that stopped',
}

/** So often a failure is tried again: timing decides too whether it comes back. */
const TRIES = 3
const MOST = 2
/** The search ends after so many tries in a row that could not run: the machine is broken. */
const ERRORS = 5
/** Rounds with the same failure that stay on the disk. */
const KEPT = 10
/** A round needs 10 MB while it runs, and Docker may use the same disk. */
const FREE_GIB = 2

async function explore(options: Options): Promise<void> {
  const setup = setupOf(loadProject(options.project), options)
  const signal = stopSignal()
  stayAwake()
  const engine = await connectEngine()
  const products = await chooseProducts(engine, setup, signal)
  // Of both products, before the first one has used its half of the time.
  const clusters = products.map((each) => ({ ...each, cluster: {} }))
  await resolveClusterImages(engine, clusters, { version: setup.version, signal })
  const searches = products
    .map(({ product, version }) => openSearch(engine, { ...options, product }, version, signal))
    // Somebody may always stop before half of the time.
    .sort((a, b) => a.rounds - b.rounds)
  const codes: number[] = []
  for (const { search } of searches) {
    if (!signal.aborted) codes.push(await search(options.for / searches.length))
  }
  // What was found (1) counts more than a search that shows nothing (2).
  const code = codes.includes(1) ? 1 : Math.max(...codes)
  process.exitCode = signal.aborted ? signal.reason.exitCode : code
}

/**
 * 1: a new failure was found. 0: there were rounds, and all of them passed. 2: nobody knows, because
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
function openSearch(
  engine: Engine,
  options: Options & { readonly product: Product },
  version: string,
  signal: AbortSignal,
) {
  const { seed, steps, kinds, procedures = false, product } = options
  const parallel = options.parallel ?? parallelByMachine(engine)
  const folder = join('reports', `explore-${seed}-${product}-${version}`)
  const [json, text] = [join(folder, 'summary.json'), join(folder, 'summary.txt')]
  mkdirSync(folder, { recursive: true })
  // It is unlocked when this process ends.
  if (lockFile(join(folder, 'lock')) === undefined) {
    throw new WrongInput(`another search writes to ${folder}: choose another --seed`)
  }
  const none: Summary = { drawn: 0, rounds: 0, passed: 0, tries: 0, troubles: {} }
  const summary = existsSync(json) ? readJson(json, Summary) : none
  /** Of this call. A failure that is known does not count. */
  const results = new Set<Verdict['result']>()
  let end = 0
  let errors = 0
  let clusters: Clusters | undefined
  const describe = () => `${product} ${version}: ${describeAll(summary)}`
  const isOver = () => signal.aborted || performance.now() >= end
  return { rounds: summary.rounds, search }

  /** Returns the exit code: 1 when something was found, 2 when nobody knows. */
  async function search(forMs: number): Promise<number> {
    end = performance.now() + forMs
    const close = async () => {
      // It must not hide why the search ended.
      await clusters?.close().catch((error) => say(messageOf(error)))
    }
    await using _ = { [Symbol.asyncDispose]: close }
    save()
    say(`A round on ${product} ${version} takes about a minute. What was seen so far: ${text}`)
    say('Ctrl-C ends the search, and the same line goes on with it.')
    while (!isOver() && hasSpace(folder) && errors < ERRORS) {
      // Docker may be starting again.
      if (errors > 0) await pause(minutes(1), signal)
      const found = Object.entries(summary.troubles).find(([, trouble]) => trouble.forms)
      try {
        if (found === undefined) await playRounds()
        else await findShortest(...found)
      } catch (error) {
        if (signal.aborted || isBug(error)) throw error
        say(messageOf(error))
        errors++
      }
    }
    if (errors >= ERRORS)
      say('The search ends, because nothing can run here: the line above says why.')
    say(describe())
    if (Object.values(summary.troubles).some(({ about }) => about === 'failed'))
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
    for (const { number, result, because, troubles, skipped } of batch.rounds) {
      const { key: first = '', about: firstIs } = troubles[0] ?? {}
      const isKnown = firstIs === 'known'
      const why =
        result === 'passed' || isKnown ? troubles.map(({ title }) => title).join('; ') : because
      say(`round ${number}  ${result}  ${why}`)
      summary.rounds++
      if (result === 'passed') summary.passed++
      if (!isKnown) results.add(result)
      const { command, times: met = 0 } = summary.troubles[first] ?? {}
      // Another failure may break the same promise.
      isKept ||= result === 'failed' && !isKnown && (command === undefined || met < KEPT)
      for (const { key, ...finding } of troubles) {
        const before = summary.troubles[key]
        isKept ||= before === undefined
        const times = (before?.times ?? 0) + 1
        summary.troubles[key] = {
          ...finding,
          firstRound: number,
          run: batch.path,
          ...before,
          times,
        }
      }
      const failure = result === 'failed' && !isKnown ? summary.troubles[first] : undefined
      if (failure !== undefined && (failure.command ?? failure.forms) === undefined) {
        const forms = [without(drawn[number - from] ?? [], skipped)]
        summary.troubles[first] = { ...failure, firstRound: number, run: batch.path, forms }
      }
    }
    save()
    if (!isKept) remove(batch)
  }

  /**
   * Leaves out one fault after the other while the same failure comes back. It may be stopped at any
   * time, and the next call goes on with the shortest steps so far.
   */
  async function findShortest(name: string, failure: Trouble): Promise<void> {
    const { firstRound, forms = [], tooFew = [] } = failure
    failure.tooFew = tooFew
    const [steps = []] = forms
    const title = `Found in round ${firstRound}: ${failure.title}`
    // Tries at the same time take no longer than one.
    const atOnce = Math.min(parallel, TRIES)
    // Node reads a file of the same name only once.
    const tryIt = async (form: readonly string[], file: string, repeat: number) => {
      const shown = await play(file, inCode(title, form), repeat)
      const times = shown.rounds.filter(({ troubles }) =>
        troubles.some(({ key }) => key === name),
      ).length
      if (times > 0) results.add('failed')
      const isNew = countOthers(shown, name, firstRound, form)
      return { ...shown, times, isNew }
    }
    const drop = (shown?: Awaited<ReturnType<typeof tryIt>>) => {
      if (shown?.isNew === false) remove(shown)
    }
    const comesBack = async (form: readonly string[], wanted: number) => {
      let [back, missed] = [0, 0]
      while (back < wanted && missed <= TRIES - wanted) {
        if (isOver()) return false
        const again = await tryIt(form, `again-${++summary.tries}`, atOnce)
        drop(again)
        back += again.times
        missed += atOnce - again.times
      }
      if (back < wanted) return false
      say(`  reproduced with: ${form.join(', ') || 'no fault at all'}`)
      return true
    }
    say(`trying to reproduce: ${failure.title}`)
    if (await comesBack(steps, 1)) {
      await shorten(steps, async (fewer) => {
        if (tooFew.includes(fewer.join())) return false
        const isEnough = await comesBack(fewer, MOST)
        if (isEnough) forms.unshift(fewer)
        else if (!isOver() && errors === 0) tooFew.push(fewer.join())
        save()
        return isEnough
      })
    }
    // A short form may have come back by luck. Then a longer one shows the failure better.
    let best: Awaited<ReturnType<typeof tryIt>> | undefined
    for (const form of forms) {
      if (isOver() || (best?.times ?? 0) >= MOST) break
      const shown = await tryIt(form, `found-${firstRound}-${++summary.tries}`, TRIES)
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
    failure.again = 'it did not come back'
    if (best !== undefined) {
      const release = options.vaultVersion === undefined ? '' : ` --vault-version ${version}`
      const project = options.project === undefined ? '' : ` --project ${options.project}`
      failure.command = `./drill run ${best.file} --product ${product}${release}${project}`
      failure.again = `it came back in ${best.times} of ${TRIES} tries: ${await writeReport(readRun(best.path))}`
    }
    save()
    say(`  ${failure.again}`)
  }

  /**
   * Notes other failures than the one that is looked for. They are shortened next.
   * Returns whether one of them is new. Then this try has to stay on the disk.
   */
  function countOthers(
    { path, rounds }: Awaited<ReturnType<typeof play>>,
    name: string,
    firstRound: number,
    form: readonly string[],
  ): boolean {
    let isNew = false
    for (const { troubles } of rounds) {
      const { key: other = '', title = '', about } = troubles[0] ?? {}
      if (about !== 'failed' || other === name) continue
      results.add('failed')
      say(`  another failure: ${title}`)
      isNew ||= summary.troubles[other] === undefined
      const first: Trouble = { title, about, run: path, times: 0, firstRound, forms: [form] }
      const seen = summary.troubles[other] ?? first
      summary.troubles[other] = { ...seen, times: seen.times + 1 }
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
    const asked = { ...options, limit: {}, repeat, out: folder, shard: [1, 1] } as const
    const work = await prepareRun([file], asked, signal)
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

/** Two findings are the same when they have the same key. */
type Finding = Pick<Trouble, 'title' | 'about'> & { readonly key: string }

type Round = Pick<Verdict, 'result' | 'because'> & {
  readonly number: number
  /** Why it did not pass, and which procedures stopped. */
  readonly troubles: readonly Finding[]
  /** Steps that could not be done, such as to stop a leader while nobody led. */
  readonly skipped: readonly string[]
}

/** The rounds of a run, without those that somebody stopped. */
export async function readRounds(folder: string): Promise<readonly Round[]> {
  const rounds = readRun(folder).scenarios.map(async (round): Promise<readonly Round[]> => {
    const { entry, verdict } = round
    if (verdict === undefined || verdict.wasInterrupted) return []
    const { result, because, timeline } = verdict
    const skipped = (await readEvents(round)).flatMap((event) =>
      event.type === 'skipped' ? event.step : [],
    )
    const stops = timeline.steps
      .filter(({ outcome }) => outcome === 'failed')
      .map(
        ({ procedure, number, title }): Finding => ({
          key: `${procedure} ${number}`,
          title: `the procedure ${procedure} stops at step ${number}: ${title}`,
          about: 'unclear',
        }),
      )
    const procedures = new Map(stops.map((stop) => [stop.key, stop])).values()
    const own = result === 'passed' ? [] : [(await findKnown(round)) ?? findingOf(verdict)]
    const number = Number(entry.name.split(':').at(-1))
    return [{ number, result, because, skipped, troubles: [...own, ...procedures] }]
  })
  return (await Promise.all(rounds)).flat()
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

/** Bugs of docs/bugs.md that every release has: the id of the check that fails, and a line of a log. */
const KNOWN_BUGS = [
  {
    scenario: 'known-bug:gives-up-lead',
    check: 'step-down-time',
    logs: 'failed to acquire lock error=node is not the leader',
  },
]

/** A known bug fails its check and no other, and a log has its line. */
async function findKnown(round: ScenarioRun): Promise<Finding | undefined> {
  const { reasons, objectives, timeline } = round.verdict
  const missed = objectives.filter(
    ({ result, isInformational }) => result === 'missed' && !isInformational,
  )
  const bugs = KNOWN_BUGS.filter(({ check }) => {
    return reasons[0] === 'check' && missed.length > 0 && missed.every(({ id }) => id === check)
  })
  if (bugs.length === 0) return undefined
  const lines = logLinesNear([0], round.folder, await readEvents(round), Number.POSITIVE_INFINITY)
  // Lost elections print the same line, and so do earlier rounds. Only the handover that failed counts.
  const since = timeline.faults.at(-1)?.issued ?? 0
  const bug = bugs.find(({ logs }) =>
    lines.some(({ at, text }) => at > since && text.includes(logs)),
  )
  return bug && { key: bug.scenario, title: bug.scenario, about: 'known' }
}

/** Two failures are the same when the same objective or check raises the same reason. */
function findingOf({ result, reasons: [reason], because, objectives, timeline }: Verdict): Finding {
  const broken = objectives.find((each) => {
    return !each.isInformational && each.result === 'missed' && each.reason === reason
  })
  const about = result === 'failed' ? 'failed' : 'unclear'
  if (broken) return { key: `${reason} ${broken.id}`, title: `not kept: ${broken.label}`, about }
  // Of all errors, those that ended a run after the same phases are taken for the same.
  const phases = timeline.phases.map(({ name }) => name)
  return { key: `${reason} ${phases.join()}`, title: because, about }
}

const quote = (text: string) => `'${text.replaceAll(/['\\]/g, '\\$&')}'`

/** A sequence as people write it. */
const inCode = (title: string, steps: readonly string[], maySkip = false): string =>
  `sequence(${quote(title)}, [\n${steps.map((step) => `  ${quote(step)},\n`).join('')}]${maySkip ? ', { maySkip: true }' : ''})`

const describeAll = ({ rounds, passed, troubles }: Summary): string =>
  [
    `${rounds} rounds, ${passed} passed`,
    ...Object.entries(HEADINGS).flatMap(([about, heading]) => {
      const some = Object.entries(troubles).filter(([, trouble]) => trouble.about === about)
      const lines = some.toSorted(([, a], [, b]) => b.times - a.times).flatMap(describeTrouble)
      return lines.length === 0 ? [] : ['', heading, ...lines]
    }),
  ].join('\n')

const describeTrouble = ([, trouble]: readonly [string, Trouble]): readonly string[] => {
  const { title, times, firstRound, run, command, forms, again } = trouble
  const shortest = forms?.[0]?.join(', ') || 'no fault at all'
  return [
    `  ${times} × ${title}`,
    `      see it: ${command ?? `./drill report ${run}   # round ${firstRound}`}`,
    ...(again ? [`      ${again}`] : []),
    ...(forms ? [`      shortest steps so far: ${shortest}`] : []),
  ]
}
