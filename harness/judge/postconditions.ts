import type { EventOf } from '../record/record.ts'
import type { ObjectiveResult } from '../record/verdict.ts'
import type { Facts } from './facts.ts'
import { ofType } from './timeline.ts'

type Checked = EventOf<'postcondition'>

/** The conditions that were checked after each procedure. Their ids begin with `postcondition:`. */
export const judgePostconditions = ({ events }: Facts): readonly ObjectiveResult[] =>
  ofType(events, 'postcondition')
    .filter(({ outcome }) => outcome !== 'unchecked')
    .map(judgeOne)

function judgeOne(checked: Checked): ObjectiveResult {
  const { procedure, id, title, outcome, saw } = checked
  const about = {
    id: `postcondition:${id}`,
    kind: 'check',
    label: `after ${procedure}, ${title}`,
    source: 'every run',
    isInformational: false,
    measured: saw,
  } as const
  if (outcome === 'met') return { ...about, result: 'met' }
  return { ...about, result: 'missed', reason: 'check', because: describeMissed(checked) }
}

export const describeMissed = (missed: Pick<Checked, 'procedure' | 'title' | 'saw'>): string =>
  `the procedure ${missed.procedure} did not do its job: expected that ${missed.title}, but ${missed.saw}`

/** For the limitations of a verdict. */
export const describeUnchecked = ({ events }: Facts): readonly string[] => [
  ...new Set(
    ofType(events, 'postcondition')
      .filter(({ outcome }) => outcome === 'unchecked')
      .map(({ procedure, title, saw }) => `not checked after ${procedure}: that ${title} (${saw})`),
  ),
]
