import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { KINDS } from '../../harness/cli/kinds.ts'
import { prepareEvidence, signRun } from '../../harness/evidence/sign.ts'
import type { RunRecord } from '../../harness/verdict/record/read-record.ts'
import { readKeptRun } from './kept-run.ts'
import { startedAt, writeRun } from './write-run.ts'

const ADA = 'Ada Lovelace <ada@example.com>'
const GRACE = 'Grace Hopper <grace@example.com>'

/** A kept run as if it had been made on this day. */
const kept = (name: string, day: string): RunRecord => startedAt(`${day}T02:00Z`, readKeptRun(name))

/**
 * Eleven signed drills from October to December 2026. That of November ended in an error. One
 * failure came twice, and three corrective actions are open. Another run is not signed, and of one more
 * there is only a shard.
 * @param keys of the operator and of the approver
 */
export async function writeQuarter(out: string, keys: readonly [string, string]): Promise<void> {
  const slow = 'made-recovery-too-slow'
  const tested = kept('made-snapshot-test', '2026-10-14')
  const runs: readonly (readonly [RunRecord, string?])[] = [
    [kept('full-restore', '2026-10-05')],
    [kept('leader-crash', '2026-10-06')],
    [{ ...tested, plan: { ...tested.plan, name: 'snapshot-test' } }],
    [kept(slow, '2026-10-20')],
    [kept('leader-crash-2', '2026-10-21'), 'the phone number of the bank was old'],
    [kept('standby-loss', '2026-10-30')],
    [kept('made-harness-died', '2026-11-15')],
    [kept('quorum-loss-disks-kept', '2026-12-01')],
    [kept('vault-leader-crash', '2026-12-02')],
    [kept('standby-loss-2', '2026-12-07')],
    [kept(slow, '2026-12-21')],
  ]
  for (const [record, more] of runs) {
    const folder = writeRun(out, [record], { suite: record.plan.name })
    await prepareEvidence(folder, KINDS, ADA)
    const review = join(folder, 'review.md')
    const filled = readFileSync(review, 'utf8')
      .replace('- Approver:', `- Approver: ${GRACE}`)
      .replace(/in scope:/, '$& vault.acme.internal, the secrets of the trading desk')
      .replace('- Reported to:', '$& the board, on 4 January 2027')
      .replace(/(leader-crash: .*?\|) \| \| \|/, '$1 Shorten the timeout | Linus | 1 March 2027 |')
    writeFileSync(review, filled)
    if (more !== undefined)
      appendFileSync(review, `| ${more} | Ask the bank | Ada | 1 December 2026 |\n`)
    await signRun(folder, KINDS, { key: keys[0], role: 'operator', name: ADA })
    await signRun(folder, KINDS, { key: keys[1], role: 'approver' })
  }
  writeRun(out, [kept('leader-crash', '2026-12-22')])
  writeRun(out, [kept('leader-crash', '2026-12-23')], { shard: { index: 1, count: 2 } })
}
