import { isDeepStrictEqual } from 'node:util'
import type { Change, Part } from '../../record/changes.ts'
import type { Items } from './inventory.ts'

/**
 * The items of a part that are as in none of the baselines.
 * @param baselines the states that are no change. A change is described against the first one
 */
export function findChanges(
  part: Part,
  baselines: readonly [Items, ...Items[]],
  after: Items,
): readonly Change[] {
  const names = new Set([...baselines, after].flatMap((items) => Object.keys(items)))
  return [...names].sort().flatMap((name): Change | [] => {
    const [was, is] = [baselines[0][name], after[name]]
    if (baselines.some((items) => isDeepStrictEqual(items[name], is))) return []
    if (is === undefined) return { verb: 'removes', part, name }
    if (was === undefined) return { verb: 'adds', part, name }
    const detail = Object.keys({ ...was, ...is })
      .filter((key) => !isDeepStrictEqual(was[key], is[key]))
      .map((key) => `${key} is ${is[key] ?? 'not set'}, was ${was[key] ?? 'not set'}`)
      .join('; ')
    return { verb: 'changes', part, name, detail }
  })
}
