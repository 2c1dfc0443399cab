import { rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { type Audit, hasSameTable, rebuildAudit } from './audit.ts'
import { latest, writeCollection } from './collection.ts'
import { getDay } from './period.ts'
import type { VerifiedRun } from './verify.ts'

/**
 * Deletes the collected runs from before the period that the report does not need, and forgets the
 * explained gaps of that time. Open failures stay. Returns the number of deleted runs.
 */
export function pruneCollected(reports: string, audit: Audit): number {
  const { drills, runs, gaps, period, context } = audit
  const collected = new Set(
    context.collections.flatMap(({ expected }) => expected.map(({ folder }) => folder)),
  )
  const isNeeded = (drill: VerifiedRun) =>
    !collected.has(basename(drill.run.folder)) ||
    getDay(drill) >= period.since ||
    runs.includes(drill) ||
    // A review may accept a difference for good.
    drill.review.actions.some(({ action }) => action !== '')
  if (!hasSameTable(audit, rebuildAudit(audit, drills.filter(isNeeded)))) return 0
  const unneeded = new Set(
    drills.filter((drill) => !isNeeded(drill)).map(({ run }) => basename(run.folder)),
  )
  const start = new Date(period.since).toISOString()
  let deleted = 0
  for (const collection of context.collections) {
    const dropped = collection.expected.filter(
      ({ id, at, folder = '', problem }) =>
        at < start && (problem ? !gaps.some((gap) => gap.id === id) : unneeded.has(folder)),
    )
    const expected = collection.expected.filter((each) => !dropped.includes(each))
    const since = latest(collection.since, start)
    writeCollection(reports, { ...collection, since, expected })
    for (const { folder, problem } of dropped) {
      if (folder === undefined || problem) continue
      rmSync(join(reports, folder), { recursive: true })
      deleted++
    }
  }
  return deleted
}
