import type { Event, Phase } from '../../verdict/record/record.ts'
import type { Plan } from './plan.ts'

const PHASE_LABELS: Readonly<Record<Phase, string>> = {
  start: 'starting the cluster',
  steady: 'waiting for steady state',
  body: 'measuring the baseline',
  heal: 'healing the fault',
  hold: 'watching the service',
  applications: 'waiting for the applications',
  'read-back': 'reading all secrets back',
  collect: 'collecting logs',
  control: 'repeating the incident without its repair',
  end: 'judging',
}

/** Says what a drill does from this event on. Returns `undefined` if the event does not change that. */
export function describeActivity({ steps }: Plan, event: Event): string | undefined {
  if (event.type === 'phase') return PHASE_LABELS[event.name]
  if (event.type === 'waiting') return `waiting for "${event.what}"`
  if (event.type !== 'period' || event.step === 0) return undefined
  const { title, incident = title, procedures = [] } = steps[event.step - 1] ?? {}
  const doing = {
    baseline: PHASE_LABELS.body,
    step: title,
    fault: incident,
    repair: `repairing${procedures.length > 0 ? ` with ${procedures.join(', ')}` : ''}`,
    hold: PHASE_LABELS.hold,
    after: 'measuring after the incident',
  }[event.kind]
  return steps.length > 1 ? `step ${event.step} of ${steps.length}: ${doing}` : doing
}
