import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { tableRows } from '../lib/markdown-table.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { isBuiltIn, type ScenarioRun } from '../report/read-run.ts'
import type { Reviewed } from './page.ts'

const FILE = readFileSync(join(import.meta.dirname, 'requirements.md'), 'utf8')

/** What is said above the table. */
export const ABOUT_REQUIREMENTS = FILE.slice(0, FILE.indexOf('\n'))

/** What a law or a standard asks for, and where the record of a drill answers it. */
export type Requirement = {
  /** `DORA, art. 12(2)`. */
  readonly name: string
  readonly asksFor: string
  readonly shown: string
  /** One scenario must show all of these. */
  readonly needs: readonly Fact[]
}

/** Something that the record of a scenario shows. `where` tells an auditor which field to read. */
type Fact = {
  readonly where: string
  readonly holds: (scenario: ScenarioRun, drill: Reviewed) => boolean
}

const isMet = ({ verdict }: ScenarioRun, wanted: string): boolean =>
  verdict.objectives.some(({ id, result }) => id === wanted && result === 'met')

const builtIn = (name: string): Fact => ({
  where: `plan.name (built-in ${name})`,
  holds: (scenario) => isBuiltIn(scenario) && scenario.plan.name === name,
})

const reviewSays = (field: 'operator' | 'approver' | 'reason' | 'reportedTo'): Fact => ({
  where: `review.${field}`,
  holds: (_, { review }) => review[field] !== '',
})

/** By the names that `requirements.md` uses. */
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
  backup: { where: 'plan.backup', holds: ({ plan }) => plan.backup?.sha256 !== undefined },
  isolated: { where: 'verdict.objectives (isolated)', holds: (each) => isMet(each, 'isolated') },
  'secrets-read': {
    where: 'verdict.objectives (secrets-read)',
    holds: (each) => isMet(each, 'secrets-read'),
  },
  'own-procedure': {
    where: 'verdict.timeline.steps.origin',
    holds: ({ verdict }) =>
      verdict.timeline.steps.some(
        ({ origin, outcome }) => origin === 'user' && (outcome === 'done' || outcome === 'failed'),
      ),
  },
  'stand-in': {
    where: 'plan.site.absent, verdict.timeline.steps.by',
    holds: ({ plan, verdict }) =>
      plan.site?.absent !== undefined && verdict.timeline.steps.some(({ by }) => Boolean(by)),
  },
  // A hint names the fault or its procedure, and `perform` lets the harness repair it.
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
  corrections: {
    where: 'review.corrections',
    holds: (_, { review }) => review.corrections.every(({ action }) => action !== ''),
  },
}

export const REQUIREMENTS: readonly Requirement[] = tableRows(FILE).map(
  ([name = '', asksFor = '', shown = '', needs = '']) => ({
    name,
    asksFor,
    shown,
    needs: needs.split(/, */).map((fact) => factNamed(fact, name)),
  }),
)

function factNamed(name: string, requirement: string): Fact {
  const fact = FACTS[name]
  if (fact !== undefined) return fact
  const known = Object.keys(FACTS).join(', ')
  throw new WrongInput(`requirements.md, ${requirement}: "${name}" is not one of ${known}`)
}

/** The scenarios that have shown something, good or bad. An error or a doubt shows nothing. */
export const shownIn = ({ run }: Reviewed): readonly ScenarioRun[] =>
  run.scenarios.filter(({ entry: { result } }) => result === 'passed' || result === 'failed')

/** Whether one scenario shows all facts. That another one has passed shows nothing about it. */
export const isAnswered = ({ needs }: Requirement, drill: Reviewed): boolean =>
  shownIn(drill).some((scenario) => needs.every(({ holds }) => holds(scenario, drill)))
