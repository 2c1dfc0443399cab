import { rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { type Audit, hasSameTable, rebuildAudit } from './audit.ts'
import { latest, writeCollection } from './collection.ts'
import { findEntry } from './entries.ts'
import { getDay } from './period.ts'
import { isInvalid, type VerifiedRun } from './verify.ts'

/**
 * Deletes the collected runs from before the period that the report does not need, and forgets the
 * explained gaps of that time. Open failures stay. So does an invalid run, because the mistake may
 * be in the list of signers: only an entry for its job turns it into a gap. Returns the number of
 * deleted runs.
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
  // What an invalid run needs is not known.
  const isSame =
    !drills.some(isInvalid) && hasSameTable(audit, rebuildAudit(audit, drills.filter(isNeeded)))
  const listFolders = (some: readonly VerifiedRun[]) =>
    new Set(some.map(({ run }) => basename(run.folder)))
  const unneeded = listFolders(drills.filter((drill) => isSame && !isNeeded(drill)))
  const invalid = listFolders(drills.filter(isInvalid))
  const start = new Date(period.since).toISOString()
  const deleted: string[] = []
  for (const collection of context.collections) {
    const expected = collection.expected.flatMap((each) => {
      const { id, at, folder = '', problem } = each
      if (at >= start) return each
      if (problem) return gaps.some((gap) => gap.id === id) ? each : []
      const isGivenUp = invalid.has(folder) && findEntry(context.entries, id) !== undefined
      if (!unneeded.has(folder) && !isGivenUp) return each
      deleted.push(folder)
      return isGivenUp ? { ...each, problem: 'its run was invalid' } : []
    })
    writeCollection(reports, { ...collection, since: latest(collection.since, start), expected })
  }
  for (const folder of deleted) rmSync(join(reports, folder), { recursive: true })
  return deleted.length
}
