/** What one run of the user's backup job says about its later runs. */

import type { LoggedRequest } from '../../cluster/aws/aws.ts'
import { count } from '../../lib/count.ts'
import { formatMs, seconds } from '../../lib/time.ts'
import type { EventBody } from '../../verdict/record/record.ts'
import { isRoot } from '../checks/postconditions/requests.decide.ts'
import { findJobToken, hasRenewed } from './job-credentials.decide.ts'

type Job = {
  readonly requests: readonly LoggedRequest[]
  /** When the job began, in Unix milliseconds. */
  readonly begunMs: number
  /** The names of the snapshots that it has stored, such as `vault-1:/var/backups/1.snap`. */
  readonly stored: readonly string[]
  readonly nodes: readonly string[]
}

/** Returns the event that describes the job's token, and the place of its snapshot. */
export function describeJob({
  requests,
  begunMs,
  stored,
  nodes,
}: Job): Extract<EventBody, { type: 'backup-job' }> {
  const token = findJobToken(requests)
  // The log has whole seconds. A token that the job gets by a login is new at each run.
  const isKept = Date.parse(token?.token_issue_time ?? '') < begunMs - seconds(1)
  const isRenewed = hasRenewed(requests)
  const isOnNode = (name: string) => nodes.some((node) => name.startsWith(`${node}:`))
  return {
    type: 'backup-job',
    hasRootToken: isRoot(token),
    ...(isKept && token?.token_ttl && { tokenTtlMs: seconds(token.token_ttl), isRenewed }),
    isOnlyOnNodes: stored.length > 0 && stored.every(isOnNode),
  }
}

/** A snapshot of the sandbox's history. */
export type AgedBackup = { readonly path: string; readonly ageMs: number }

/**
 * Judges what a job has deleted from a history. It may thin the history out, but the backups must
 * still reach as far back as `retentionMs`, if they did before.
 * @param remaining the paths in the backup location after the job
 * @returns the check, or `undefined` if there is nothing to judge
 */
export function checkRetention(
  history: readonly AgedBackup[],
  remaining: readonly string[],
  retentionMs: number | undefined,
): EventBody | undefined {
  // A job may move or compress an older backup.
  const isKept = ({ path }: AgedBackup) =>
    remaining.some((each) => each.includes(path.replace(/.*\/(?=[^/]*\d{6})/, '')))
  const removed = history.filter((each) => !isKept(each))
  const about = { type: 'check', kind: 'fact', id: 'retention', title: 'the retention' } as const
  if (history.length === 0 && retentionMs !== undefined) {
    return {
      ...about,
      outcome: 'not-checked',
      saw: 'the drill could not simulate older backups, for example because the file name has no date',
    }
  }
  if (removed.length === 0 && retentionMs === undefined) return undefined
  if (removed.length === 0) {
    const saw = `the job deleted none of ${count(history.length, 'older backup')}, but it may keep a larger number of files, or delete by upload time, which the drill cannot backdate in S3`
    return { ...about, outcome: 'not-checked', saw }
  }
  const deleted = `the job deleted ${count(removed.length, 'older backup')}`
  if (retentionMs === undefined) {
    return {
      ...about,
      outcome: 'not-checked',
      saw: `${deleted}; to check these deletions, set backups.retention in the project file`,
    }
  }
  const reachMs = Math.max(0, ...history.filter(isKept).map(({ ageMs }) => ageMs))
  const early = removed.findLast(({ ageMs }) => reachMs < ageMs && ageMs < retentionMs)
  if (early === undefined) return { ...about, outcome: 'met', saw: deleted }
  const saw = `${deleted}, such as ${early.path} at the age of ${formatMs(early.ageMs)}, and kept no older one (backups.retention is ${formatMs(retentionMs)})`
  return { ...about, outcome: 'missed', saw }
}
