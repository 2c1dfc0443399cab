import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseTableRows } from '../lib/markdown-table.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { isBuiltIn } from '../report/read-run.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import type { Reviewed } from './review.ts'

const FILE = readFileSync(join(import.meta.dirname, 'standards.md'), 'utf8')

/** The disclaimer at the top of `standards.md`. */
export const ABOUT_STANDARDS = FILE.slice(0, FILE.indexOf('\n'))

/** A requirement of a regulation or a standard, and the facts in a record that are evidence for it. */
export type Standard = {
  /** The citation, such as `DORA, art. 12(2)`. */
  readonly name: string
  readonly requires: string
  readonly shown: string
  /** The facts that a single scenario must show to be evidence for the requirement. */
  readonly needs: readonly Fact[]
}

/** Something that the record of a scenario shows. `where` tells an auditor which field to read. */
type Fact = {
  readonly where: string
  readonly holds: (scenario: ScenarioRun, drill: Reviewed) => boolean
}

const met = (wanted: string): Fact => ({
  where: `verdict.objectives (${wanted})`,
  holds: ({ verdict }) =>
    verdict.objectives.some(({ id, result }) => id === wanted && result === 'met'),
})

const builtIn = (name: string): Fact => ({
  where: `plan.name (built-in ${name})`,
  holds: (scenario) => isBuiltIn(scenario) && scenario.plan.name === name,
})

const reviewSays = (field: 'operator' | 'approver' | 'reason' | 'reportedTo'): Fact => ({
  where: `review.${field}`,
  holds: (_, { review }) => review[field] !== '',
})

/** The facts, keyed by their names in `standards.md`. */
const FACTS: Readonly<Record<string, Fact>> = {
  result: { where: 'verdict.result', holds: () => true },
  passed: { where: 'verdict.result', holds: ({ verdict }) => verdict.result === 'passed' },
  version: { where: 'verdict.version', holds: ({ verdict }) => verdict.version !== '' },
  objectives: { where: 'plan.objectives', holds: ({ plan }) => plan.objectives.length > 0 },
  limits: {
    where: 'verdict.objectives.limit',
    holds: ({ verdict }) =>
      verdict.objectives.some((each) => !each.isInformational && each.limit !== undefined),
  },
  writes: {
    where: 'verdict.numbers',
    holds: ({ verdict }) => verdict.numbers.writesAcknowledged > 0,
  },
  backup: {
    where: 'plan.backup',
    holds: ({ kind, plan }) => kind.describeSubject?.(plan).sha256 !== undefined,
  },
  isolated: met('isolated'),
  'secrets-read': met('secrets-read'),
  'user-procedure': {
    where: 'events.step.origin',
    holds: ({ verdict }) =>
      verdict.timeline.steps.some(
        ({ origin, outcome }) => origin === 'user' && (outcome === 'done' || outcome === 'failed'),
      ),
  },
  // A game day is unaided if the player took no hint, and left no procedure to vault-drill.
  unaided: {
    where: 'verdict.gameDay',
    holds: ({ verdict: { gameDay } }) =>
      gameDay?.isTerminal === true &&
      gameDay.commands > 0 &&
      gameDay.hints + gameDay.performed === 0,
  },
  'full-restore': builtIn('full-restore'),
  failback: builtIn('region:failback'),
  operator: reviewSays('operator'),
  approver: reviewSays('approver'),
  reason: reviewSays('reason'),
  reported: reviewSays('reportedTo'),
  actions: {
    where: 'review.actions',
    holds: (_, { review }) => review.actions.every(({ action }) => action !== ''),
  },
}

export const STANDARDS: readonly Standard[] = parseTableRows(FILE).map(
  ([name = '', requires = '', shown = '', needs = '']) => ({
    name,
    requires,
    shown,
    needs: needs.split(/, */).map((fact) => findFact(fact, name)),
  }),
)

function findFact(name: string, standard: string): Fact {
  const fact = FACTS[name]
  if (fact !== undefined) return fact
  const known = Object.keys(FACTS).join(', ')
  throw new WrongInput(`standards.md, ${standard}: "${name}" is not one of ${known}`)
}

/** Lists the scenarios that tested a server, and either passed or failed. */
export const listConclusive = ({ run }: Reviewed): readonly ScenarioRun[] =>
  run.scenarios.filter(
    ({ entry: { result }, kind }) =>
      !kind.hasNoServer && (result === 'passed' || result === 'failed'),
  )

/** Returns whether a single scenario shows all facts. Facts from several scenarios do not add up. */
export const supportsStandard = ({ needs }: Standard, drill: Reviewed): boolean =>
  listConclusive(drill).some((scenario) => needs.every(({ holds }) => holds(scenario, drill)))
