/** Decides whether what a fault has changed is back. It does not know how the state was read. */

import { isDeepStrictEqual } from 'node:util'
import { PROCEDURES } from '../../runbook/procedure-table.ts'
import { adviseOnChanges, type Change, covers, PARTS } from '../../verdict/record/changes.ts'
import type { CheckResult } from '../../verdict/record/record.ts'
import type { Plan } from '../record/plan.ts'

/**
 * An item that a fault has added, changed or removed. Each state has only what an operator can set,
 * and no generated ID. It is `undefined` while the item does not exist.
 */
export type TouchedItem = Pick<Change, 'part' | 'name' | 'noun'> & {
  readonly before: unknown
  readonly afterFault: unknown
  /** The state after the repair. */
  readonly now: unknown
  /** The item's state in each restored snapshot. The RPO judges a return to such a state. */
  readonly inSnapshots: readonly unknown[]
}

export type Aftermath = {
  /** The name of the incident, and of the procedures of its repair. */
  readonly incident: string
  readonly procedures: readonly string[]
  readonly items: readonly TouchedItem[]
}

const RESTORED = { kind: 'fact', id: 'fault-undone', title: 'Changes of the fault' } as const

/**
 * Returns a check that is missed if an item is missing, or has settings that it had neither before
 * nor after the fault. A side-effect rule of a procedure or of the incident accepts such an item.
 * The `detail` names the items that are as the fault has left them, which the repair only works around.
 */
export function checkRestored(
  { incident, procedures, items }: Aftermath,
  declared: Plan['sideEffects'] = {},
): CheckResult {
  const { damaged = [], left = [] } = Object.groupBy(items, classify)
  const rules = [
    ...procedures.flatMap((name) => PROCEDURES.get(name)?.changes ?? []),
    ...[incident, ...procedures].flatMap(
      (name) => (Object.hasOwn(declared, name) && declared[name]) || [],
    ),
  ]
  const { accepted = [], open = [] } = Object.groupBy(toChanges(damaged), (change) =>
    rules.some((rule) => covers(rule, change)) ? 'accepted' : 'open',
  )
  const about = { ...RESTORED, ...(left.length > 0 && { detail: listFew(left.map(nameItem)) }) }
  if (open.length > 0) {
    const hint = adviseOnChanges(procedures.at(-1) ?? incident, open)
    return { ...about, outcome: 'missed', saw: describeAll(open), hint }
  }
  const undone = left.length > 0 ? 'nothing is missing' : 'undone'
  const saw = accepted.length > 0 ? `as intended, ${describeAll(accepted)}` : undone
  return { ...about, outcome: 'met', saw }
}

function classify({ before, afterFault, now, inSnapshots }: TouchedItem) {
  if ([before, ...inSnapshots].some((state) => isDeepStrictEqual(state, now))) return 'back'
  if (now !== undefined && isDeepStrictEqual(now, afterFault)) return 'left'
  // The repair may correct what the fault has added, such as a quota, and need not remove it.
  return before === undefined ? 'back' : 'damaged'
}

/** Leaves out the content of a missing mount, and the settings of a missing role. */
function toChanges(items: readonly TouchedItem[]): readonly Change[] {
  const changes = items.map(
    ({ part, name, noun, now }): Change => ({
      verb: now === undefined ? 'removes' : 'changes',
      part,
      name,
      ...(noun && { noun }),
    }),
  )
  const folders = changes.filter(({ verb }) => verb === 'removes').flatMap(listFolders)
  return changes.filter(
    ({ part, name }) =>
      !IN_MOUNTS.includes(part) || !folders.some((folder) => name.startsWith(folder)),
  )
}

const IN_MOUNTS: readonly Change['part'][] = ['secrets', 'entries']

/** Returns the API path below which a mount, a role or a key has its settings. */
export function listFolders({ part, name }: Change): readonly string[] {
  if (part === 'secrets-engines') return [name]
  if (part === 'auth-methods') return [`auth/${name}`]
  return part === 'entries' ? [`${name}/`] : []
}

const nameItem = ({ part, name, noun }: Pick<Change, 'part' | 'name' | 'noun'>): string =>
  `the ${noun ?? PARTS[part]} ${name}`

const describeAll = (changes: readonly Change[]): string =>
  listFew(
    changes.map(
      (each) =>
        `${nameItem(each)} ${each.verb === 'removes' ? 'is missing' : 'is not as before the fault'}`,
    ),
  )

/** Joins the first three items, and counts the others. */
function listFew(items: readonly string[]): string {
  const more = items.length > 3 ? `, and ${items.length - 3} more` : ''
  return `${items.slice(0, 3).join(', ')}${more}`
}
