import type { Condition, Postcondition } from './condition.ts'

/** By the name of the procedure, so that a row also holds for the user's procedure of that name. */
export const POSTCONDITIONS: Readonly<Record<string, Postcondition>> = {}

/** The conditions of a procedure. One with a name of the user's own has none. */
export const conditionsOf = (procedure: string): readonly Condition[] =>
  POSTCONDITIONS[procedure]?.conditions ?? []
