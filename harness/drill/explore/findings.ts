import { logLinesNear } from '../../report/log-lines.ts'
import { readEvents, readRun, type ScenarioRun } from '../../report/read-run.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import type { Problem } from './summary.ts'

/** Two findings are the same when they have the same key. */
type Finding = Pick<Problem, 'title' | 'about'> & { readonly key: string }

type Round = Pick<Verdict, 'result' | 'because'> & {
  readonly number: number
  /** Why it did not pass, and which procedures stopped. */
  readonly problems: readonly Finding[]
  /** Steps that could not be done, such as to stop a leader while there was none. */
  readonly skipped: readonly string[]
}

/** The rounds of a run, without those that were interrupted. */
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
    const cause = result === 'passed' ? [] : [(await findKnown(round)) ?? findingOf(verdict)]
    const number = Number(entry.name.split(':').at(-1))
    return [{ number, result, because, skipped, problems: [...cause, ...procedures] }]
  })
  return (await Promise.all(rounds)).flat()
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
  const events = await readEvents(round)
  const lines = await logLinesNear([0], round.folder, events, Number.POSITIVE_INFINITY)
  // Lost elections print the same line, and so do earlier rounds. Only the step-down that failed counts.
  const since = timeline.faults.at(-1)?.issued ?? 0
  const bug = bugs.find(({ logs }) =>
    lines.some(({ at, text }) => at > since && text.includes(logs)),
  )
  return bug && { key: bug.scenario, title: bug.scenario, about: 'known' }
}

/** Two failures are the same when the same objective or check is missed for the same reason. */
function findingOf({ result, reasons: [reason], because, objectives, timeline }: Verdict): Finding {
  const broken = objectives.find((each) => {
    return !each.isInformational && each.result === 'missed' && each.reason === reason
  })
  const about = result === 'failed' ? 'failed' : 'unclear'
  if (broken) return { key: `${reason} ${broken.id}`, title: `missed: ${broken.label}`, about }
  // Of all errors, those that ended a run after the same phases are taken for the same.
  const phases = timeline.phases.map(({ name }) => name)
  return { key: `${reason} ${phases.join()}`, title: because, about }
}
