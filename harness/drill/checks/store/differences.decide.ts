/** Finds the differences between two readings of a part, and gives them the words of an operator. */

import { isDeepStrictEqual } from 'node:util'
import { count } from '../../../lib/count.ts'
import { seconds } from '../../../lib/time.ts'
import type { Change, Part } from '../../../verdict/record/changes.ts'
import { ABOUT, type About, type Item, type Items, isConcealed, isSame } from './item.ts'

/** One item that differs. */
type Difference = About & Pick<Change, 'verb' | 'name'> & { readonly fields: string }

/** A server rounds times to seconds, and the reading itself takes a moment. */
const EXPIRY_SLACK_MS = seconds(2)

/**
 * Lists each item that differs from all baselines, also those that a login or the time explains.
 * @param baselines the accepted states; a difference is described relative to the first
 */
function listDifferences(
  baselines: readonly [Items, ...Items[]],
  after: Items,
): readonly Difference[] {
  const names = new Set([...baselines, after].flatMap((items) => Object.keys(items)))
  return [...names].sort().flatMap((name): Difference | [] => {
    const [was, is] = [baselines[0][name], after[name]]
    if (baselines.some((items) => isSame(items[name], is))) return []
    // A restore may have undone a renewal.
    const ends = baselines.map((items) => items[name]?.[ABOUT]?.expiresAt ?? Infinity)
    const about = { ...(is ?? was)?.[ABOUT], expiresAt: Math.min(...ends), name }
    if (was && is) return { ...about, verb: 'changes', fields: describeFields(was, is) }
    return { ...about, verb: is ? 'adds' : 'removes', fields: '' }
  })
}

/** Like {@link listDifferences}, without what is free or has expired. An item's owner stands for it. */
export function findChanges(
  part: Part,
  baselines: readonly [Items, ...Items[]],
  after: Items,
): readonly Change[] {
  const expiredUntil = Date.now() + EXPIRY_SLACK_MS
  const isExplained = ({ verb, isFree, expiresAt = Infinity, owner = '', version }: Difference) => {
    if (verb !== 'removes') return verb === 'adds' && isFree
    const isPruned = version !== undefined && version < (after[owner]?.[ABOUT]?.oldestVersion ?? 0)
    return isPruned || expiresAt <= expiredUntil
  }
  const differences = listDifferences(baselines, after).filter((each) => !isExplained(each))
  return [...Map.groupBy(differences, ({ owner, name }) => owner ?? name)].map(([key, all]) => {
    const own = all.find(({ owner }) => owner === undefined)
    const name = (own ?? all[0])?.alone ?? key
    const { noun } = own ?? after[name]?.[ABOUT] ?? {}
    const verb = own?.verb ?? (name in after ? 'changes' : (all[0] as Difference).verb)
    // What a new or a removed item holds needs no words.
    const owned = own && verb !== 'changes' ? [] : all.filter(({ owner }) => owner !== undefined)
    const detail = [own?.fields, ...describeOwned(owned)].filter(Boolean).join('; ')
    return { verb, part, name, ...(noun && { noun }), ...(detail && { detail }) }
  })
}

const FIELD_WORDS: Readonly<Record<string, string>> = {
  role_id: 'role ID',
  PasswordHash: 'password',
}

function describeFields(was: Item, is: Item): string {
  return Object.keys({ ...was, ...is })
    .filter((key) => !isDeepStrictEqual(was[key], is[key]))
    .map((key) => {
      const words = Object.hasOwn(FIELD_WORDS, key) ? FIELD_WORDS[key] : key
      if (isConcealed(is[key])) return `new ${words}`
      if (isConcealed(was[key])) return `no ${words}`
      return `${key} is ${is[key] ?? 'not set'}, was ${was[key] ?? 'not set'}`
    })
    .join('; ')
}

const STATES = { adds: 'new', changes: 'different', removes: 'gone' } as const

/** Returns phrases such as `version 2 is new` and `3 secret IDs are gone`. */
function describeOwned(owned: readonly Difference[]): readonly string[] {
  return [...Map.groupBy(owned, ({ verb, noun }) => `${verb} ${noun}`).values()].map((all) => {
    const [{ verb, noun = 'item', label }] = all as [Difference]
    if (all.length === 1) return `${label ?? count(1, noun)} is ${STATES[verb]}`
    return `${count(all.length, noun)} are ${STATES[verb]}`
  })
}
