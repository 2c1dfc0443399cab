import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Verdict } from '../../harness/record/verdict.ts'
import type { Edit, Failure } from './controls.ts'

/**
 * Applies edits to the files below `root`, in memory.
 * @returns the new text of each edited file, by its relative path
 * @throws when the text to replace is not in its file exactly once
 */
export function sabotage(root: string, edits: readonly Edit[]): ReadonlyMap<string, string> {
  const texts = new Map<string, string>()
  for (const [file, from, to] of edits) {
    const parts = (texts.get(file) ?? readFileSync(join(root, file), 'utf8')).split(from)
    if (parts.length !== 2) {
      throw new Error(
        `${file} has ${JSON.stringify(from)} ${parts.length - 1} times instead of once: update the edit`,
      )
    }
    texts.set(file, parts.join(to))
  }
  return texts
}

/** All that went wrong in a run, in the form in which a control expects it. */
export const failuresOf = ({ objectives, timeline }: Verdict): readonly Failure[] => [
  ...objectives.flatMap(({ id, result, isInformational, reason }): readonly Failure[] => {
    if (result !== 'missed' || isInformational || reason === undefined) return []
    return [reason === 'check' ? { check: id } : { objective: id, reason }]
  }),
  ...timeline.steps
    .filter(({ outcome }) => outcome === 'failed')
    .map(({ procedure, number }) => ({ procedure: procedure, step: number })),
]
