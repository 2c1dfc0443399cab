import { findMax } from '../../lib/extremes.ts'
import { toSentence } from '../../lib/sentence.ts'
import { formatMs } from '../../lib/time.ts'
import type { RunRecord } from '../record/read-record.ts'
import type { HostSample } from '../record/record.ts'
import type { Cause, Verdict } from '../record/verdict.ts'
import type { Ending } from './ending.ts'
import { ofType } from './timeline.ts'

const OUTPUT_LINES = 8

/** Collects what a record has about the first reason why a run did not pass. */
export function findCause(
  { events, host }: RunRecord,
  { result, because }: Pick<Verdict, 'result' | 'because'>,
  ending: Ending | undefined,
): Cause {
  const [last] = ofType(events, 'last-pass')
  const common = {
    lastPass: last && { run: last.run, changes: last.changes },
    host: result === 'failed' ? undefined : describeStarvedHost(host),
  }
  if (ending === undefined || toSentence(ending.because) !== because) return common
  const isOfStep = ending.kind === 'step-failed' || ending.reason === 'wrong-input'
  const step = isOfStep ? ofType(events, 'step').at(-1) : undefined
  const rest = ending.because.split('\n').slice(1)
  if (step?.outcome !== 'failed' || step.output === undefined) {
    return { ...common, output: rest.slice(0, OUTPUT_LINES).join('\n') || undefined }
  }
  const printed = step.output.split('\n').filter((line) => line.trim())
  // The error of a step repeats the end of its output, and then has the advice.
  const hint = rest
    .filter((line) => !step.output?.includes(line.trim()))
    .map(toSentence)
    .join(' ')
  const output = printed.slice(-OUTPUT_LINES).join('\n')
  return { ...common, excerpt: step.excerpt, output: output || undefined, hint: hint || undefined }
}

/** Describes the host's load, if it had a stall of 0.25 s, or less than 10 % of idle time. */
function describeStarvedHost(samples: readonly HostSample[]): string | undefined {
  const getPercent = (key: 'idle' | 'steal' | 'foreign') =>
    Math.round((100 * samples.reduce((sum, each) => sum + (each[key] ?? 0), 0)) / samples.length)
  const stallMs = findMax(samples.map(({ delayMs }) => delayMs))
  if (samples.length === 0 || (stallMs < 250 && getPercent('idle') >= 10)) return undefined
  return `The host was short of CPU time: ${getPercent('idle')} % was idle, other programs took ${getPercent('foreign')} %, and the hypervisor ${getPercent('steal')} %. Its longest stall was ${formatMs(stallMs)}.`
}
