import type { OperatorHost } from '../../cluster/target.ts'
import { findProcedure } from '../../runbook/find-procedure.ts'
import type { Procedure } from '../../runbook/procedure.ts'
import type { Values } from '../../runbook/substitutions.ts'
import type { UserRunbook } from '../../runbook/user-runbook.ts'
import type { Seal } from '../../verdict/record/plan.ts'
import { type Scenario, suites } from '../scenario.ts'

/** The procedures that a scenario runs, each with the variables that the scenario sets. */
export function proceduresOf(scenario: Scenario): Readonly<Record<string, Values>> {
  const { before, repair, body, procedures } = scenario
  const actions = [before, repair, body].flatMap((action) =>
    action?.procedure === undefined ? [] : [[action.procedure, action.values ?? {}] as const],
  )
  return { ...Object.fromEntries(actions), ...procedures }
}

/**
 * Reads the procedures that a scenario runs: those of the user's runbook, and else the built-in ones.
 * @throws {WrongInput} for a procedure that cannot run
 */
export const readProcedures = (
  scenario: Scenario,
  runbook?: UserRunbook,
  operator?: OperatorHost,
  seal?: Seal,
): readonly Procedure[] =>
  Object.entries(proceduresOf(scenario)).map(([name, values]) =>
    findProcedure(name, { runbook, values, operator, seal }),
  )

/**
 * The names of the scenarios that run a procedure. The simplest come first, then those of the most
 * frequent suite, then the shortest. Recorded durations alone would put a rare case before the usual one.
 */
export const scenariosRunning = (
  procedure: string,
  scenarios: ReadonlyMap<string, Scenario>,
): readonly string[] => {
  const running = [...scenarios].filter(([, scenario]) => procedure in proceduresOf(scenario))
  const rank = (scenario: Scenario) => Object.keys(proceduresOf(scenario)).length
  const rarity = ({ suites: its = [] }: Scenario) =>
    [...Object.keys(suites), undefined].indexOf(its[0])
  const length = ({ takesMs = Infinity }: Scenario) => takesMs
  return running
    .toSorted(([, a], [, b]) => rank(a) - rank(b) || rarity(a) - rarity(b) || length(a) - length(b))
    .map(([name]) => name)
}
