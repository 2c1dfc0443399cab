import { clearLine, createInterface, cursorTo } from 'node:readline'
import chalk from 'chalk'
import { Command, Option } from 'commander'
import { describeWatch } from '../drill/plan/setup.ts'
import { formatMs, hours, parseMs, seconds } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject } from '../project/project.ts'
import { describeObjective } from '../verdict/judge/describe-objective.ts'
import type { Event } from '../verdict/record/record.ts'
import { WATCH } from '../watch/kind.ts'
import { preflight } from '../watch/preflight.ts'
import { KEYS } from '../watch/probes.ts'
import type { WatchPlan } from '../watch/record/plan.ts'
import { watch } from '../watch/watch.ts'
import type { WatchStatus } from '../watch/watcher.ts'
import { reportSingleRun } from './kinds.ts'
import { print, printText } from './print.ts'
import { describeEvent, formatElapsedPrefix } from './print-run.ts'
import { describeVerdict } from './print-verdict.ts'
import { PROJECT, parseCount } from './run-options.ts'
import { stayAwake } from './stay-awake.ts'
import { createStopSignal } from './stop-signal.ts'

type Options = {
  readonly expect?: WatchPlan['watch']['expects']
  readonly for: number
  readonly rate: number
  readonly project?: string
  readonly out: string
}

export const watchCommand = (): Command =>
  new Command('watch')
    .summary('measure a drill that people run on your own cluster')
    .description('measure a drill that people run on your own cluster; needs no Docker')
    .argument('<cluster>', 'a name below "clusters" in the project file')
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
    .option('--rate <n>', 'probes a second; each is a read and a write', parseCount(500), 2)
    .option('--out <folder>', 'where to create the folder of the run', 'reports')
    .addOption(PROJECT)
    .action(run)

/** Caps the probes of a watch, which are all judged in memory. This is 28 h at the default rate. */
const MAX_PROBES = 200_000

async function run(name: string, options: Options): Promise<void> {
  const longestMs = seconds(Math.floor(MAX_PROBES / options.rate))
  if (options.for > longestMs) {
    throw new WrongInput(`with --rate ${options.rate}, --for is at most ${formatMs(longestMs)}`)
  }
  const project = loadProject(options.project)
  const request = { expects: options.expect, perSecond: options.rate, out: options.out }
  const watched = await preflight(name, project, { ...request, forMs: options.for })
  const { address, clusterId, folder, objectives, warnings } = watched
  const limits = objectives
    .filter(({ isInformational }) => !isInformational)
    .map(describeObjective)
    .flatMap(({ label, target }) => (target ? `${label} ${target}` : []))
  stayAwake()
  print(
    `Watching ${name}: ${address}, cluster ID ${clusterId}`,
    `The watch writes ${KEYS} secrets below ${folder.mount}${folder.path}/, and removes them at the end.`,
    `The limits are: ${limits.join(', ')}.`,
    ...warnings.map((warning) => chalk.yellow(`Warning: ${warning}.`)),
    'Type a note and Enter to add it to the timeline. "end" or Ctrl-C ends the watch.',
  )
  const screen = new WatchScreen()
  const timer = setTimeout(screen.end, options.for)
  const afterwards =
    'the probe secrets then stay in Vault, and "vault-drill report" gives the verdict'
  const path = await watch({
    ...request,
    name,
    watched,
    setup: describeWatch(name, project, options.expect),
    options: process.argv.slice(2),
    end: AbortSignal.any([createStopSignal(afterwards), screen.ended]),
    onStart: screen.readNotes,
    onStatus: screen.show,
    onEvent: screen.event,
  }).finally(() => {
    clearTimeout(timer)
    screen.end()
  })
  const { verdict, report } = await reportSingleRun(path)
  printText(...describeVerdict(name, verdict), '', `report ${report}`)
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
