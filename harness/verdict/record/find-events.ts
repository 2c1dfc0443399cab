import type { Event, EventOf } from './record.ts'

export const ofType = <Type extends Event['type']>(events: readonly Event[], type: Type) =>
  events.filter((event): event is EventOf<Type> => event.type === type)

/** Returns the checks of one kind, optionally only those with one outcome. */
export const findChecks = (
  events: readonly Event[],
  kind: EventOf<'check'>['kind'],
  outcome?: EventOf<'check'>['outcome'],
) =>
  ofType(events, 'check').filter(
    (check) => check.kind === kind && (outcome === undefined || check.outcome === outcome),
  )
