/** Gives the same value to settings that mean the same, however an operator has written them. */

import { type ConfigSetting, HclError, readHcl, unquoteHcl } from '../../lib/hcl.ts'

/**
 * Returns the rules of an ACL policy, without their layout, order and comments. HCL and JSON give the
 * same result. A text that cannot be parsed is only trimmed.
 */
export function canonicalPolicy(text: string): string {
  try {
    return [...new Set(listRules(readHcl(text).settings, []))].sort().join('\n')
  } catch (error) {
    if (error instanceof HclError) return text.trim()
    throw error
  }
}

/** Returns a line for each value. Vault also merges the capabilities of blocks with the same path. */
function listRules(settings: readonly ConfigSetting[], above: readonly string[]): string[] {
  return settings.flatMap(({ name, labels, value = '{}', settings: inner }) => {
    const keys = [...above, name, ...labels]
    if (inner?.length) return listRules(inner, keys)
    const values = (value.startsWith('[') && value.match(LIST_ITEM)) || [value]
    return values.map((each) => JSON.stringify([...keys, unquoteHcl(each)]))
  })
}

const LIST_ITEM = /"(?:\\.|[^"\\])*"|[\w.+-]+/g

/**
 * Returns what Vault has returned for a role, a user or a configuration, with sorted lists. Vault
 * repeats `token_policies` as `policies` only if that older name was used, so such a copy is left out.
 */
export function canonicalSetting(data: object): object {
  const fields = Object.entries(data).filter(([key]) => !(`token_${key}` in data))
  return Object.fromEntries(
    fields.map(([key, value]) => [key, isSet(key, value) ? value.toSorted() : value]),
  )
}

/** The order of these lists has a meaning, as that of the SQL statements of a database role. */
const ORDERED = /statements|chain|urls?$/

const isSet = (key: string, value: unknown): value is readonly unknown[] =>
  Array.isArray(value) && !ORDERED.test(key)
