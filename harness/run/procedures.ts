import { globSync, statSync } from 'node:fs'
import closestMatch from 'fastest-levenshtein'
import { WrongInput } from '../lib/wrong-input.ts'
import type { ClusterOptions } from '../record/plan.ts'
import { findProcedure, findUserProcedure, procedureNames } from '../runbook/find-procedure.ts'
import type { Procedure } from '../runbook/procedure.ts'
import { siteOf, type Values, valuesOf } from '../runbook/values.ts'
import type { Scenario } from './scenario.ts'

/** The procedures that a scenario types, with the values that are different in this exercise. */
export function proceduresOf(scenario: Scenario): Readonly<Record<string, Values>> {
  const { before, repair, body, procedures } = scenario
  const actions = [before, repair, body].flatMap((action) =>
    action?.procedure === undefined ? [] : [[action.procedure, action.values ?? {}] as const],
  )
  return { ...Object.fromEntries(actions), ...procedures }
}

/**
 * Reads the procedures that a scenario types: those of the team's `folder`, and ours for the rest.
 * @throws {WrongInput} for a procedure that cannot be typed
 */
export const readProcedures = (scenario: Scenario, folder?: string): readonly Procedure[] =>
  Object.entries(proceduresOf(scenario)).map(([procedure, values]) =>
    findProcedure(findUserProcedure(folder, procedure) ?? procedure, values, scenario.on),
  )

/** A team that opens its nodes with key shares gets a cluster that needs them. */
export function sealOf(procedures: readonly Procedure[]): Pick<ClusterOptions, 'seal'> {
  const typed = procedures.filter(({ isFreeForm }) => isFreeForm).flatMap(({ steps }) => steps)
  const needsShares = typed.some(({ blocks }) =>
    /operator unseal|^(?!.*-target=recovery).*-key-shares/m.test(blocks.join()),
  )
  return needsShares ? { seal: 'shamir' } : {}
}

/** @throws {WrongInput} when no scenario would type a procedure of the team's folder. */
export function checkFolder(folder: string, scenarios: readonly Scenario[]): void {
  if (!statSync(folder).isDirectory()) {
    throw new WrongInput(
      `${folder} is a file; name its folder, and the procedure in its values.env`,
    )
  }
  const settings = Object.keys(valuesOf(folder)).filter((name) => name.startsWith('procedure-'))
  const unknown = settings.find(
    (name) => !procedureNames().includes(name.slice('procedure-'.length)),
  )
  if (unknown !== undefined) {
    const known = procedureNames().join(', ')
    throw new WrongInput(
      `values.env has ${unknown}=, and there is no such procedure; there are: ${known}`,
    )
  }
  const wanted = [...new Set(scenarios.flatMap((scenario) => Object.keys(proceduresOf(scenario))))]
  if (wanted.some((procedure) => findUserProcedure(folder, procedure) !== undefined)) return
  if (Object.keys(siteOf(folder)).length > 0) return
  // The procedure that repairs comes last.
  const procedure = scenarios.map(({ repair }) => repair?.procedure).find(Boolean) ?? wanted.at(-1)
  if (procedure === undefined)
    throw new WrongInput('--runbook has no effect: nothing types a procedure')
  const files = globSync('**/*.{md,markdown}', { cwd: folder, exclude: ['**/node_modules'] })
  if (files.length === 0)
    throw new WrongInput(`${folder} has no procedure in Markdown; pandoc converts others`)
  const file = closestMatch.closest(procedure, files)
  const others = files.length > 1 ? `. It has ${files.join(', ')}` : ''
  throw new WrongInput(
    `${folder} has no procedure for ${procedure}; name it in values.env: procedure-${procedure}=${file}${others}`,
  )
}
