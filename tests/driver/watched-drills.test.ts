import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { KINDS } from '../../harness/cli/kinds.ts'
import { PLANNERS } from '../../harness/cli/planners.ts'
import { buildAudit } from '../../harness/evidence/audit.ts'
import { readPolicy } from '../../harness/evidence/policy.ts'
import { verifyRun } from '../../harness/evidence/verify.ts'
import { loadProject } from '../../harness/project/project.ts'
import type { RunRecord } from '../../harness/verdict/record/read-record.ts'
import type { WatchPlan } from '../../harness/watch/record/plan.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { readKeptRun } from '../support/kept-run.ts'
import { startedAt, writeRun } from '../support/write-run.ts'

/** The rows of RB 8.1 and 8.2 in the example project's audit report. */

const home = mkdtempSync(join(tmpdir(), 'watched-drills-'))
afterAll(() => rmSync(home, { recursive: true }))

const policy = await readPolicy(loadProject(CHECKOUT), PLANNERS)

/** A real watch whose leader stops after 2.5 s. Each secret is read again 16 s after its write. */
const kept = readKeptRun<WatchPlan>('watch-failover')

/** The same requests, as if a restore had lost the two writes before the outage. */
const RESTORED: RunRecord['history'] = kept.history.map((each) =>
  each.lane === 'read' && each.call > 17_500
    ? { ...each, status: 404, value: null, version: undefined }
    : each,
)

/** The old leader has not come back in that watch, and a restore must bring back all listed nodes. */
const ALL_SERVE: RunRecord['events'] = kept.events.map((each) =>
  each.type === 'node' && each.state === 'unreachable' ? { ...each, state: 'standby' } : each,
)

/** Returns the record of `watch CLUSTER --expect restore`, with the example project's limits. */
function watch(
  cluster: string,
  day: string,
  real = { ...kept, history: RESTORED, events: ALL_SERVE },
) {
  const { objectives, setup } =
    policy.proofs.find((each) => each.name === 'watch:restore' && each.cluster === cluster) ??
    expect.unreachable()
  const watched = { ...real.plan.watch, cluster, expects: 'restore' } as const
  const plan = { ...real.plan, name: `watch-${cluster}`, objectives, setup, watch: watched }
  return startedAt(`2026-${day}T09:00Z`, { ...real, plan })
}

/** Returns the row whose title begins with `start`, as `status: sentences`. All runs count as signed. */
async function findRow(start: string, records: readonly RunRecord[]): Promise<string> {
  const runs = []
  for (const record of records) {
    runs.push({ ...(await verifyRun(writeRun(home, [record]), KINDS)), isSigned: true })
  }
  const { rows } = buildAudit(runs, policy, { since: '2026-07-01', until: '2026-09-30' })
  const row = rows.find(({ title }) => title.startsWith(start)) ?? expect.unreachable()
  return `${row.status}: ${row.sentences.join(' ')}`
}

const MONDAYS = ['07-06', '08-03', '09-07']

test.for<[string, string, readonly string[], RegExp]>([
  ['staging is restored in each month', 'staging', MONDAYS, /^met/],
  ['August is left out', 'staging', ['07-06', '09-07'], /^overdue.*Aug/],
  ['another cluster is restored', 'production', MONDAYS, /^not measured/],
])('the monthly drill of RB 8.1, when %s', async ([, cluster, days, row]) => {
  const records = days.map((day) => watch(cluster, day))
  expect(await findRow('Each month', records)).toMatch(row)
})

test.for([
  ['is restored into empty nodes', 'watch-total-loss', 'production', /^met/],
  ['is only rolled back', 'watch-rollback', 'production', /^not measured.*work of people/],
  ['is left out', 'watch-total-loss', 'staging', /^not measured/],
] as const)('the quarterly drill of RB 8.2, when production %s', async ([, name, cluster, row]) => {
  const record = watch(cluster, '08-15', readKeptRun<WatchPlan>(name))
  expect(await findRow('RTO of the cluster on production', [record])).toMatch(row)
})
