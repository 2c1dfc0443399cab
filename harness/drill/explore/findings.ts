import { readNearestLogLines } from '../../report/log-lines.ts'
import { readEvents, readRun } from '../../report/read-run.ts'
import type { ScenarioRun } from '../../report/run-kind.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import { DRILL } from '../kind.ts'
import type { Problem } from './summary.ts'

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
  const rounds = (await readRun(folder, [DRILL])).scenarios.map(
    async (round): Promise<readonly Round[]> => {
      const { entry, verdict } = round
      if (verdict === undefined || verdict.wasInterrupted) return []
      const { result, because, timeline } = verdict
      const skipped = (await readEvents(round)).flatMap((event) =>
        event.type === 'skipped' ? event.step : [],
      )
      const stops = timeline.steps
        .filter(({ outcome }) => outcome === 'failed')
        .map(
          ({ procedure, number, title }): RoundProblem => ({
            key: `${procedure} ${number}`,
            title: `the procedure ${procedure} stops at step ${number}: ${title}`,
            about: 'unclear',
          }),
        )
      const procedures = new Map(stops.map((stop) => [stop.key, stop])).values()
      const cause =
        result === 'passed' ? [] : [(await findKnown(round)) ?? identifyProblem(verdict)]
      const number = Number(entry.name.split(':').at(-1))
      return [{ number, result, because, skipped, problems: [...cause, ...procedures] }]
    },
  )
  return (await Promise.all(rounds)).flat()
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
function identifyProblem({
  result,
  reasons: [reason],
  because,
  objectives,
  timeline,
}: Verdict): RoundProblem {
  const broken = objectives.find((each) => {
    return !each.isInformational && each.result === 'missed' && each.reason === reason
  })
  const about = result === 'failed' ? 'failed' : 'unclear'
  if (broken) return { key: `${reason} ${broken.id}`, title: `missed: ${broken.label}`, about }
  // Other problems count as the same if they have the same reason and reached the same phase.
  const phases = timeline.phases.map(({ name }) => name)
  return { key: `${reason} ${phases.join()}`, title: because, about }
}
