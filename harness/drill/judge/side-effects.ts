import { ofType } from '../../verdict/judge/timeline.ts'
import { type Change, PARTS } from '../../verdict/record/changes.ts'
import type { EventOf } from '../../verdict/record/record.ts'
import type { ObjectiveResult } from '../../verdict/record/verdict.ts'
import type { Facts } from './facts.ts'

type Compared = EventOf<'side-effects'>

/** One result for the run: no procedure changed what it was not meant to change. */
export function judgeSideEffects({ events }: Pick<Facts, 'events'>): readonly ObjectiveResult[] {
  const all = ofType(events, 'side-effects')
  if (all.length === 0) return []
  const about = {
    id: 'side-effects',
    kind: 'check',
    label: 'Side effects of procedures',
    source: 'every run',
    isInformational: false,
  } as const
  const unmeant = all.filter((compared) => changesOf(compared, 'no').length > 0)
  if (unmeant.length > 0) {
    const measured = unmeant.map((each) => describeAll(changesOf(each, 'no'))).join(', ')
    const because = unmeant.map(describeUnmeant).join('. ')
    return [{ ...about, result: 'missed', reason: 'check', measured, because }]
  }
  const blind = all.find(({ unread }) => unread.length > 0)
  if (blind === undefined) {
    const declared = describeDeclared(all).join('; ')
    return [{ ...about, result: 'met', measured: declared || 'none' }]
  }
  const parts = blind.unread.map(({ part }) => part).join(', ')
  const because = `it is unknown whether ${whoOf(blind)} changed ${parts}: ${blind.unread[0]?.why}`
  return [{ ...about, result: 'inconclusive', reason: 'not-tested', measured: 'not read', because }]
}

/** The changes that only the project file allows. */
const describeDeclared = (all: readonly Compared[]): readonly string[] =>
  all.flatMap((compared) => {
    const changes = changesOf(compared, 'declared')
    return changes.length === 0
      ? []
      : `declared in runbook.side-effects: ${whoOf(compared)} ${describeAll(changes)}`
  })

const changesOf = ({ changes }: Compared, wanted: Compared['changes'][number]['meant']) =>
  changes.filter(({ meant }) => meant === wanted)

const whoOf = ({ procedures }: Compared): string => procedures.join(' or ')

function describeUnmeant(compared: Compared): string {
  const changes = changesOf(compared, 'no')
  const rules = [...new Set(changes.map(ruleFor))].map((rule) => JSON.stringify(rule))
  const entry = `${compared.procedures.at(-1)}: [${rules.join(', ')}]`
  return `side effects of ${whoOf(compared)}: it ${describeAll(changes)}. If that is intended, add to runbook.side-effects in the project file: ${entry}`
}

/** These names differ from run to run, so a rule cannot have them. */
const hasRandomName = ({ verb, part }: Change): boolean =>
  part === 'backups' || (part === 'kms-keys' && verb === 'adds')

const ruleFor = (change: Change): string =>
  `${change.verb} ${change.part}${hasRandomName(change) ? '' : ` ${change.name}`}`

const PAST = { adds: 'added', changes: 'changed', removes: 'removed' } as const

const describeAll = (changes: readonly Change[]): string =>
  changes
    .map(({ verb, part, name, detail }) => {
      return `${PAST[verb]} the ${PARTS[part]} ${name}${detail ? ` (${detail})` : ''}`
    })
    .join(', ')
