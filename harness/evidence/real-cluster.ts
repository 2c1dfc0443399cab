/** The row of the audit report that compares the drills with the cluster that the backups show. */

import { ACTION_FILE } from '../project/file-names.ts'
import { compareClusters } from '../verdict/record/cluster-facts.ts'
import { isDone } from './action-fields.ts'
import { shortHash } from './corrective-actions.ts'
import type { Policy } from './demands.ts'
import { countsAsEvidence } from './drills.ts'
import { describeCommit, type Entry, isComplete } from './entries.ts'
import { getPart, listDisasters } from './proofs.ts'
import type { Row, Sample } from './row.ts'

/**
 * Judges whether the drills of the other rows have tested the real cluster.
 * @returns no row if no run has read a real backup, or if no row cites a sandbox
 */
export function judgeRealCluster(
  rows: readonly Row[],
  samples: readonly Sample[],
  policy: Policy,
  entries: readonly Entry[],
): readonly Row[] {
  const backups = findNewestBackups(samples, policy)
  const drilled = listDrilledClusters(rows)
  if (backups.length === 0 || drilled.length === 0) return []
  const differences = backups
    .flatMap(({ scenario }) => scenario.verdict.realCluster?.facts ?? [])
    .flatMap((real) => drilled.flatMap((each) => compareClusters(real, each)))
    .filter(({ identity }) => identity !== undefined)
  const accepted = samples
    .flatMap(({ drill }) => (countsAsEvidence(drill) ? drill.review.actions : []))
    .filter(({ action, due }) => action !== '' && isDone(due))
  const byId = new Map(differences.map((each) => [shortHash([each.key, each.identity]), each]))
  const judged = [...byId].map(([id, { real, drilled }]) => {
    const reason = accepted.findLast((each) => each.id === id)?.action
    const text = `The newest backup has ${real}, but the drills used ${drilled}`
    const entry = entries.findLast(
      (each) => each.differences.includes(id) && isComplete(each) && isDone(each.due),
    )
    if (entry)
      return {
        isOpen: false,
        text: `${text}. Accepted: “${entry.cause}” (${describeCommit(entry)}).`,
      }
    if (reason === undefined) return { isOpen: true, text: `${text} (ID ${id}).` }
    return { isOpen: false, text: `${text}. A signed review accepts that: “${reason}”` }
  })
  const isOpen = judged.some((each) => each.isOpen)
  const texts = judged.map(({ text }) => text)
  return [
    {
      title: 'Drills match the real cluster',
      status: isOpen ? 'not met' : 'met',
      sentences: isOpen ? [...texts, WAY_OUT] : [texts.join(' ') || MATCH],
      evidence: backups,
      results: [],
    },
  ]
}

const MATCH =
  'The drills had the product, minor release, seal and voters of the newest backup, and at least half of its data.'
const WAY_OUT = `Correct the project file and repeat the drills, or accept each ID in ${ACTION_FILE}.`

/** An unsigned run can show a difference, but it cannot hide the difference of a signed run. */
function findNewestBackups(
  samples: readonly Sample[],
  { backupLocation }: Policy,
): readonly Sample[] {
  const isOwn = ({ scenario }: Sample) =>
    backupLocation === undefined ||
    mayBeFrom(backupLocation, getPart(scenario.plan.setup ?? [], 'backup location'))
  const all = samples
    .filter(isOwn)
    .flatMap((sample) => {
      const { realCluster } = sample.scenario.verdict
      return realCluster ? { sample, savedAt: realCluster.savedAt } : []
    })
    .sort((a, b) => a.savedAt - b.savedAt)
    .map(({ sample }) => sample)
  const signed = all.filter(({ drill }) => countsAsEvidence(drill))
  return [...new Set([...signed.slice(-1), ...all.slice(-1)])]
}

/** Whether a run has read this location, a file in it, or a pipe, which may come from it. */
function mayBeFrom(location: string, read = ''): boolean {
  const [[folder, ownEndpoint], [path, endpoint]] = [location.split(' at '), read.split(' at ')]
  return /(^|\/)-$/.test(read) || (endpoint === ownEndpoint && `${path}/`.startsWith(`${folder}/`))
}

/** A further requirement may ask for another cluster on purpose, such as five nodes. */
const listDrilledClusters = (rows: readonly Row[]) =>
  rows
    .flatMap(({ evidence }) => evidence)
    .filter(({ scenario }) => listDisasters(scenario).length > 0)
    .flatMap(({ scenario }) => scenario.kind.describeTested?.(scenario.plan).facts ?? [])
