import type { EventEmitter } from 'node:events'
import { clearLine, createInterface, cursorTo } from 'node:readline'
import chalk from 'chalk'
import { Command, Option } from 'commander'
import type { Sandbox } from '../drill/library/sandbox.ts'
import { describeWatch } from '../drill/plan/setup.ts'
import { formatMs, hours, parseMs, seconds } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject, type Project } from '../project/project.ts'
import type { LiveReport } from '../report/live/live-report.ts'
import { describeObjective } from '../verdict/judge/describe-objective.ts'
import type { Event } from '../verdict/record/record.ts'
import { WATCH } from '../watch/kind.ts'
import { preflight } from '../watch/preflight.ts'
import { KEYS } from '../watch/probes.ts'
import type { WatchPlan } from '../watch/record/plan.ts'
import { describeSandbox } from '../watch/sandbox.ts'
import { watch } from '../watch/watch.ts'
import type { WatchStatus } from '../watch/watcher.ts'
import { openLiveReport } from './browser.ts'
import { reportSingleRun } from './kinds.ts'
import { print, printText } from './print.ts'
import { describeEvent, formatElapsedPrefix } from './print-run.ts'
import { describeVerdict } from './print-verdict.ts'
import { PROJECT } from './project-option.ts'
import { OPEN, parseCount } from './run-options.ts'
import { FOLDER, findSandbox } from './sandbox.ts'
import { stayAwake } from './stay-awake.ts'
import { createStopSignal } from './stop-signal.ts'

type Options = {
  readonly expect?: WatchPlan['watch']['expects']
  readonly for: number
  readonly rate?: number
  readonly open?: true
  readonly project?: string
  readonly out: string
}

export const watchCommand = (): Command =>
  new Command('watch')
    .description('measure a drill by hand, on the sandbox of "up" or on your own cluster')
    .argument('[cluster]', 'a name below "clusters" in the project file; default: the sandbox')
    .addOption(OPEN)
    .addOption(
      new Option(
        '--expect <event>',
        'failover: apply the failover limit instead of the RTO; restore: writes may be lost, within the RPO',
      ).choices(['failover', 'restore']),
    )
    .addOption(
      new Option('--for <duration>', 'end after this time')
        .argParser(parseMs)
        .default(hours(8), '8h'),
    )
    .option('--rate <n>', 'probes a second; default: 2, and 5 on the sandbox', parseCount(500))
    .option('--out <folder>', 'where to create the folder of the run', 'reports')
    .addOption(PROJECT)
    .action(run)

/** Caps the probes of a watch, which are all judged in memory. This is 28 h at two a second. */
const MAX_PROBES = 200_000

async function run(cluster: string | undefined, options: Options): Promise<void> {
  const name = cluster ?? 'sandbox'
  const { rate = cluster === undefined ? 5 : 2 } = options
  const longestMs = seconds(Math.floor(MAX_PROBES / rate))
  if (options.for > longestMs) {
    throw new WrongInput(
      `a watch can last at most ${formatMs(longestMs)} at ${rate} probes a second; shorten --for, or lower --rate`,
    )
  }
  const project = loadProject(options.project)
  const request = { expects: options.expect, perSecond: rate, out: options.out, forMs: options.for }
  const watched =
    cluster === undefined
      ? describeSandbox(await requireSandbox(project), FOLDER, project, request)
      : await preflight(cluster, project, request)
  const { address, clusterId, folder, objectives, warnings } = watched
  const limits = objectives
    .filter(({ isInformational }) => !isInformational)
    .map(describeObjective)
    .flatMap(({ label, target }) => (target ? `${label} ${target}` : []))
  stayAwake()
  print(
    cluster === undefined
      ? 'Watching the sandbox. Break and repair it in another terminal.'
      : `Watching ${name}: ${address}, cluster ID ${clusterId}`,
    `The watch writes ${KEYS} secrets below ${folder.mount}${folder.path}/, and removes them at the end.`,
    `The limits are: ${limits.join(', ')}.`,
    ...warnings.map((warning) => chalk.yellow(`Warning: ${warning}.`)),
    'Type a note and Enter to add it to the timeline. "end" or Ctrl-C ends the watch.',
  )
  const screen = new WatchScreen()
  const timer = setTimeout(screen.end, options.for)
  const afterwards =
    'the probe secrets then stay in Vault, and "vault-drill report" gives the verdict'
  using served = new DisposableStack()
  let live: LiveReport | undefined
  const path = await watch({
    ...request,
    name,
    watched,
    setup: cluster === undefined ? undefined : describeWatch(cluster, project, options.expect),
    options: process.argv.slice(2),
    end: AbortSignal.any([createStopSignal(afterwards), screen.ended]),
    async onStart(runFolder, addNote) {
      screen.readNotes(addNote)
      if (options.open) live = served.use(await openLiveReport(runFolder))
    },
    onStatus: screen.show,
    onEvent: screen.event,
  }).finally(() => {
    clearTimeout(timer)
    screen.end()
  })
  const { run, verdict, report } = await reportSingleRun(path)
  printText(...describeVerdict(name, verdict), '', `report ${report}`)
  await live?.finish(run)
}

async function requireSandbox({ clusters }: Project): Promise<Sandbox> {
  const sandbox = await findSandbox()
  if (sandbox !== undefined) return sandbox
  const [own = 'CLUSTER'] = Object.keys(clusters)
  throw new WrongInput(
    `no sandbox is up. Start one with "vault-drill up", or name your own cluster: vault-drill watch ${own}`,
  )
}

/** Prints each change. In a terminal, the prompt for notes shows the nodes and the running outage. */
class WatchScreen {
  readonly #ended = new AbortController()
  readonly ended = this.#ended.signal
  readonly #isTerminal = process.stdin.isTTY && process.stdout.isTTY
  readonly #input = createInterface({
    input: process.stdin,
    ...(this.#isTerminal && { output: process.stdout }),
  })
  #outageFrom: number | undefined
  #prompt = ''

  readNotes = (addNote: (text: string) => void): void => {
    if (this.#isTerminal) this.#input.on('close', this.end) // Ctrl-D
    // A terminal that was closed fails with EIO. The watch must still end with its result.
    for (const stream of [this.#input, process.stdin] as EventEmitter[])
      stream.on('error', this.end)
    this.#input.on('SIGINT', this.end).on('line', (line) => {
      const text = line.trim()
      if (text === 'end') this.end()
      else if (text !== '') addNote(text)
    })
  }

  end = (): void => {
    if (this.ended.aborted) return
    this.#clear()
    this.#ended.abort()
    this.#input.close()
  }

  event = (event: Event): void => {
    const isLast = event.type === 'phase' && event.name === 'read-back'
    const text = isLast ? 'reading the last writes back' : describeEvent(event, WATCH)
    if (text !== undefined) this.#print(event.at, text)
  }

  show = ({ at, nodes, outage }: WatchStatus): void => {
    if (outage !== undefined && this.#outageFrom === undefined) {
      this.#print(outage.from, chalk.red(`probes fail: ${outage.error}`))
    } else if (outage === undefined && this.#outageFrom !== undefined) {
      this.#print(at, `probes succeed again after about ${formatMs(at - this.#outageFrom)}`)
    }
    this.#outageFrom = outage?.from
    const whole = (ms: number) => formatMs(seconds(Math.max(1, Math.round(ms / 1000))))
    const states = [...nodes].map(([node, state]) =>
      (['leader', 'standby'].includes(state) ? String : chalk.red)(`${node} ${state}`),
    )
    const service = outage
      ? chalk.red(`FAILING ${whole(at - outage.from)}`)
      : chalk.green('serving')
    const prompt = `${[whole(at), service, ...states].join(' · ')} > `
    if (prompt === this.#prompt) return
    this.#prompt = prompt
    this.#draw()
  }

  #print(at: number, text: string): void {
    this.#clear()
    print(`${formatElapsedPrefix(at)}  ${text}`)
    this.#draw()
  }

  #clear(): void {
    if (!this.#isTerminal) return
    cursorTo(process.stdout, 0)
    clearLine(process.stdout, 0)
  }

  /** Redraws the prompt, and keeps what the person has typed. */
  #draw(): void {
    if (!this.#isTerminal || this.ended.aborted) return
    this.#input.setPrompt(this.#prompt)
    this.#input.prompt(true)
  }
}
