import { join } from 'node:path'
import { KINDS } from '../../harness/cli/kinds.ts'
import { align } from '../../harness/lib/columns.ts'
import { readLines } from '../../harness/verdict/record/files.ts'
import { ofType } from '../../harness/verdict/record/find-events.ts'
import { CommonEvent, Phase, type Span } from '../../harness/verdict/record/record.ts'
import { readAttempts } from '../../harness/verdict/record/run-file.ts'

const PHASES = Phase.exclude(['end']).options
type TimedPhase = (typeof PHASES)[number]

/** Where the time of one scenario went, or that of several. Times are in seconds. */
type Profile = {
  readonly phases: Readonly<Record<TimedPhase, number>>
  readonly total: number
  /** The part of the phase `body` in which the harness got ready for the first fault. */
  readonly preparing: number
  /** From 0 to 1: all phases but `body`, against the total. */
  readonly share: number
  /** The same, with `preparing` counted as the harness's time too. */
  readonly shareWithPreparing: number
}

type RunProfile = {
  /** One for each attempt that has ended. The name is that of its folder. */
  readonly scenarios: readonly (Profile & { readonly name: string })[]
  readonly sum: Profile
}

/**
 * Says how much of the scenarios' time lies outside of fault and repair.
 *
 * - Fault and repair are the phase `body`: all that the scenario itself says, with the backup before
 *   the fault, and with its load.
 * - Each other phase is the harness's: the start of the cluster, the steady state, healing with the
 *   postconditions, the hold, the return of nodes, applications, the read-back and the logs.
 * - The harness also waits inside `body`: until the servers use their normal Raft timeouts, for the
 *   baseline of side effects, and during the burst of writes. `preparing` is all time there before
 *   the first fault in which no step, restart or stated wait ran. So a wait that moves into `body`
 *   lowers `share`, but not `shareWithPreparing`.
 *
 * The time between two scenarios is in no record: the verdict, and the reset or removal of a cluster.
 * @throws {WrongInput} for a malformed file
 */
export async function profileRun(runFolder: string): Promise<RunProfile> {
  const scenarios = []
  for (const { folder, outcome } of readAttempts(runFolder, KINDS)) {
    if (outcome?.wasInterrupted !== false) continue
    const events = await Array.fromAsync(
      readLines(join(runFolder, folder, 'events.jsonl'), CommonEvent),
    )
    const preparing = preparingIn(events)
    scenarios.push({ name: folder, ...profileOf((phase) => secondsIn(events, phase), preparing) })
  }
  return { scenarios, sum: sumOf(scenarios) }
}

/** A table of seconds with a row for each scenario, and the two shares of the whole run. */
export function describeProfile({ scenarios, sum }: RunProfile): readonly string[] {
  const percent = (share: number) => `${(share * 100).toFixed(1)} %`
  const row = (name: string, { phases, total, preparing, share }: Profile) => {
    const times = [...PHASES.map((phase) => phases[phase]), total, preparing]
    return [name, ...times.map((time) => time.toFixed(1)), percent(share)]
  }
  return [
    ...align([
      ['seconds', ...PHASES, 'total', 'preparing', 'outside'],
      ...scenarios.map((each) => row(each.name, each)),
      ...(scenarios.length > 1 ? [row('all', sum)] : []),
    ]),
    `outside of fault and repair: ${percent(sum.share)}; with the preparing inside of body: ${percent(sum.shareWithPreparing)}`,
  ]
}

function profileOf(secondsOf: (phase: TimedPhase) => number, preparing: number): Profile {
  const phases = Object.fromEntries(PHASES.map((phase) => [phase, secondsOf(phase)]))
  const total = add(Object.values(phases))
  const outside = total - secondsOf('body')
  return {
    phases: phases as Profile['phases'],
    total,
    preparing,
    share: outside / total,
    shareWithPreparing: (outside + preparing) / total,
  }
}

const sumOf = (all: readonly Profile[]): Profile =>
  profileOf(
    (phase) => add(all.map(({ phases }) => phases[phase])),
    add(all.map(({ preparing }) => preparing)),
  )

const add = (numbers: readonly number[]): number => numbers.reduce((sum, each) => sum + each, 0)

/** A phase lasts until the next one begins. One that was left out is empty. */
function spanOf(events: readonly CommonEvent[], phase: TimedPhase): Span {
  const starts = ofType(events, 'phase')
  const from = starts.find(({ name }) => name === phase)
  const to = from && starts[starts.indexOf(from) + 1]
  return from && to ? { from: from.at, to: to.at } : { from: 0, to: 0 }
}

function secondsIn(events: readonly CommonEvent[], phase: TimedPhase): number {
  const { from, to } = spanOf(events, phase)
  return (to - from) / 1000
}

/** Without a fault, preparing ends with the first thing that the scenario does. */
function preparingIn(events: readonly CommonEvent[]): number {
  const body = spanOf(events, 'body')
  const busy = (['step', 'restart', 'wait'] as const)
    .flatMap((type): readonly Span[] => ofType(events, type))
    .toSorted((a, b) => a.from - b.from)
  const end = ofType(events, 'fault')[0]?.issued ?? busy[0]?.from ?? body.from
  let idleMs = 0
  let busyUntil = body.from
  for (const { from, to } of [...busy.filter(({ from }) => from < end), { from: end, to: end }]) {
    idleMs += Math.max(0, from - busyUntil)
    busyUntil = Math.max(busyUntil, to)
  }
  return idleMs / 1000
}
