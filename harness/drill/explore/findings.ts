import { z } from 'zod'
import { readNearestLogLines } from '../../report/log-lines.ts'
import { readEvents, readRun } from '../../report/read-run.ts'
import type { ScenarioRun } from '../../report/run-kind.ts'
import { ofType } from '../../verdict/judge/timeline.ts'
import { list } from '../../verdict/record/files.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import { DRILL } from '../kind.ts'

/** A problem seen in one round. Problems with the same key count as the same. */
type RoundProblem = Pick<Problem, 'title' | 'about'> & { readonly key: string }

type Round = Pick<Verdict, 'result' | 'because'> & {
  readonly number: number
  /** Why the round did not pass, followed by the procedures that failed. */
  readonly problems: readonly RoundProblem[]
  /** Steps that were impossible, such as stopping the leader while there was none. */
  readonly skipped: readonly string[]
}

/** Reads the rounds of a run, except interrupted ones. */
export async function readRounds(folder: string): Promise<readonly Round[]> {
  const { scenarios } = await readRun(folder, [DRILL])
  return Promise.all(scenarios.filter(({ verdict }) => !verdict.wasInterrupted).map(readRound))
}

async function readRound(round: ScenarioRun): Promise<Round> {
  const { entry, verdict } = round
  const { result, because, timeline } = verdict
  const skipped = ofType(await readEvents(round), 'skipped').map(({ step }) => step)
  const stops = new Map<string, RoundProblem>()
  for (const step of timeline.steps.filter(({ outcome }) => outcome === 'failed')) {
    const key = `${step.procedure} ${step.number}`
    const title = `the procedure ${step.procedure} stops at step ${step.number}: ${step.title}`
    stops.set(key, { key, title, about: 'unclear' })
  }
  const cause = result === 'passed' ? [] : [(await findKnown(round)) ?? identifyProblem(verdict)]
  const number = Number(entry.name.split(':').at(-1))
  return { number, result, because, skipped, problems: [...cause, ...stops.values()] }
}

/** Bugs from docs/bugs.md that every release has, identified by a failing check and a log line. */
const KNOWN_BUGS = [
  {
    scenario: 'known-bug:gives-up-lead',
    check: 'step-down-time',
    logs: 'failed to acquire lock error=node is not the leader',
  },
]

/** Recognizes a known bug: its check is the only failure, and its line appears in a log. */
async function findKnown(round: ScenarioRun): Promise<RoundProblem | undefined> {
  const { reasons, objectives, timeline } = round.verdict
  const missed = objectives.filter(
    ({ result, isInformational }) => result === 'missed' && !isInformational,
  )
  const bugs = KNOWN_BUGS.filter(({ check }) => {
    return reasons[0] === 'check' && missed.length > 0 && missed.every(({ id }) => id === check)
  })
  if (bugs.length === 0) return undefined
  const events = await readEvents(round)
  const lines = await readNearestLogLines([0], round.folder, events, Number.POSITIVE_INFINITY)
  // Earlier elections and rounds log the same line, so search only after the last fault.
  const since = timeline.faults.at(-1)?.issued ?? 0
  const bug = bugs.find(({ logs }) =>
    lines.some(({ at, text }) => at > since && text.includes(logs)),
  )
  return bug && { key: bug.scenario, title: bug.scenario, about: 'known' }
}

/** Identifies a failure by the objective or check that was missed, and by the reason. */
function identifyProblem(verdict: Verdict): RoundProblem {
  const { result, reasons, because, objectives, timeline } = verdict
  const [reason] = reasons
  const broken = objectives.find((each) => {
    return !each.isInformational && each.result === 'missed' && each.reason === reason
  })
  const about = result === 'failed' ? 'failed' : 'unclear'
  if (broken) return { key: `${reason} ${broken.id}`, title: `missed: ${broken.label}`, about }
  // Other problems count as the same if they have the same reason and reached the same phase.
  const phases = timeline.phases.map(({ name }) => name)
  return { key: `${reason} ${phases.join()}`, title: because, about }
}

const Problem = z.object({
  title: z.string(),
  about: z.enum(['failed', 'known', 'unclear']),
  times: z.number(),
  firstRound: z.number(),
  /** The folder of the run in which the problem first occurred. */
  run: z.string(),
  /** Sequences that reproduce a new failure, shortest first. Unset once shrinking is finished. */
  forms: z.array(list(z.string())).optional(),
  /** Shorter sequences that did not reproduce the failure. They are not tried again. */
  tooFew: z.array(z.string()).optional(),
  /** The command that reproduces the failure. */
  command: z.string().optional(),
  /** A sentence that says whether the failure was reproduced. */
  again: z.string().optional(),
})
export type Problem = z.infer<typeof Problem>

/** The state of a search. It is saved after each batch, so that the search can be resumed. */
export const Summary = z.object({
  /** The number of the last round that was generated. */
  drawn: z.number(),
  /** How many rounds ran to completion. */
  rounds: z.number(),
  passed: z.number(),
  /** A counter for the file names of reproduction attempts. */
  attempts: z.number(),
  /** Failures, inconclusive results and failed procedures, by their key. */
  problems: z.record(z.string(), Problem),
})
export type Summary = z.infer<typeof Summary>

const HEADINGS = {
  failed: 'Failures',
  known: 'Bugs that docs/bugs.md describes',
  unclear: 'Inconclusive, or procedures that stopped',
}

/** Formats the text of `summary.txt`. */
export const formatSearchSummary = ({ rounds, passed, problems }: Summary): string =>
  [
    `${rounds} rounds, ${passed} passed`,
    ...Object.entries(HEADINGS).flatMap(([about, heading]) => {
      const some = Object.entries(problems).filter(([, problem]) => problem.about === about)
      const lines = some.toSorted(([, a], [, b]) => b.times - a.times).flatMap(describeProblem)
      return lines.length === 0 ? [] : ['', heading, ...lines]
    }),
  ].join('\n')

const describeProblem = ([, problem]: readonly [string, Problem]): readonly string[] => {
  const { title, times, firstRound, run, command, forms, again } = problem
  const shortest = forms?.[0]?.join(', ') || 'no fault at all'
  return [
    `  ${times} × ${title}`,
    `      see it: ${command ?? `vault-drill report ${run}   # round ${firstRound}`}`,
    ...(again ? [`      ${again}`] : []),
    ...(forms ? [`      shortest steps so far: ${shortest}`] : []),
  ]
}
