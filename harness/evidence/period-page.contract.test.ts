import { execFileSync } from 'node:child_process'
import { appendFileSync, cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { writeQuarter } from '../../tests/support/write-quarter.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { readRun } from '../report/read-run.ts'
import type { RunRecord } from '../verdict/record/read-record.ts'
import { assessStanding, readDrills } from './drills.ts'
import { listAuditAnswers } from './page.ts'
import { type Reviewed, readReview } from './review.ts'
import type { VerifiedRun } from './verify.ts'

const home = mkdtempSync(join(tmpdir(), 'quarter-'))
const reports = join(home, 'reports')

/** The page of the last quarter of 2026, without tags. */
async function readPage(from: string): Promise<string> {
  const page = join(home, 'quarter.html')
  const period = ['--since', '2026-10-01', '--until', '2026-12-31']
  const { status, stderr } = await callDrill([
    'evidence',
    'report',
    '--from',
    from,
    ...period,
    '--out',
    page,
  ])
  expect({ status, stderr }).toEqual({ status: 1, stderr: '' })
  return readFileSync(page, 'utf8')
    .replace(/.*<body>/s, '')
    .replaceAll(/<[^>]+>|\s+/g, ' ')
    .replaceAll(/&#(\d+);/g, (_, code) => String.fromCharCode(code))
    .replaceAll(/ +/g, ' ')
}

beforeAll(async () => {
  const keys = ['ada', 'grace'].map((name) => join(home, name)) as [string, string]
  for (const key of keys) execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
  await writeQuarter(reports, keys)
}, 120_000)

afterAll(() => rmSync(home, { recursive: true, force: true }))

/** A signed drill, as far as a review can say it. */
async function drillOf(...records: readonly RunRecord[]): Promise<Reviewed> {
  const run = await readRun(writeRun(home, records), KINDS)
  return { run, review: readReview(run) }
}

test('the audit report of a quarter answers the questions of an auditor', async () => {
  const page = await readPage(reports)
  expect(page).toContain(
    '8 of 11 drills passed There was no drill with a result in November 2026. 3 corrective actions are open.',
  )
  for (const [question, answer] of [
    [
      'How much data was lost (RPO)?',
      'The writes of the last 30 min 15 s assumed (with a backup every 30 min; in this run: 14.1–15.3 s, 180 of 397 writes), in full-restore.',
    ],
    [
      'How long did recovery take (RTO)?',
      '4 min 39 s (38.6 s measured + 4 min assumed for manual steps)',
    ],
    ['Which procedures of our runbook were run?', 'None.'],
    ['Who approved?', 'Grace Hopper <grace@example.com> (not verified) Runbook last reviewed'],
    ['What is still open?', '3 corrective actions. 2 manual steps skipped.'],
    ['Which system is in scope?', 'vault.acme.internal, the secrets of the trading desk.'],
  ]) {
    expect(page).toContain(`${question} ${answer}`)
  }
  expect(page).toContain('the phone number of the bank was old Ask the bank Ada 1 December 2026')
  expect(page).toContain('Shorten the timeout Linus 1 March 2027')
  expect(page).toContain(
    'The second region takes over 25 min RB 6.1, 8.2 not drilled region:failover',
  )
  expect(page).toContain('Unsigned runs do not count: 2.')
  expect(page).toMatch(/DORA, art. 12\(2\) .{0,60} snapshot-test , 14 Oct 2026/)
  expect(page).toMatch(/2 Dec 2026 leader-crash sandbox, HashiCorp Vault \S+ Passed/)
})

test('the audit report of a quarter says what does not count, and why', async () => {
  const copy = join(home, 'copy')
  cpSync(reports, copy, { recursive: true })
  const [first = '', second = '', third = '', slow = ''] = (await readDrills(copy, KINDS)).map(
    ({ run }) => run.folder,
  )
  appendFileSync(join(first, 'report.md'), 'All is well.\n')
  rmSync(join(second, 'SHA256SUMS.approver.sig'))
  cpSync(third, `${third}-copy`, { recursive: true })
  rmSync(join(slow, 'SHA256SUMS.operator.sig'))
  const page = await readPage(copy)
  expect(page).toContain('6 of 8 drills passed')
  expect(page).toContain('-full-restore does not count: report.md was changed.')
  expect(page).toMatch(/-leader-crash does not count: Grace Hopper .* has not signed as approver/)
  expect(page).toContain('not count: 3. These did not pass: 20 Oct 2026, leader-crash: Failed')
})

describe('an auditor reads', () => {
  const restored = readKeptRun('full-restore')
  const crash = readKeptRun('leader-crash-2')
  const { at = 0 } = crash.events.find(({ type }) => type === 'fault') ?? {}
  const unread = restored.history.filter(({ lane }) => lane !== 'read-back')
  const unanswered = crash.history.map((operation) =>
    operation.call < at || /read-back|health/.test(operation.lane)
      ? operation
      : ({ ...operation, outcome: 'unknown' } as const),
  )
  const data = "Data: only the drill's own 1 entry."
  const [lost, length] = ['How much data was lost (RPO)?', 'How long did recovery take (RTO)?']
  test.each<[what: string, records: readonly RunRecord[], question: string, answer: string]>([
    [
      'that nothing could be read back after a restore',
      [{ ...restored, history: unread }],
      lost,
      '397 of 397 writes could not be read back, in full-restore.',
    ],
    [
      'of writes that must not be lost, beside those that a restore may',
      [restored, readKeptRun('made-inconsistent-cut')],
      lost,
      'The writes of the last 30 min 15 s assumed (with a backup every 30 min; in this run: 14.1–15.3 s, 180 of 397 writes), in full-restore. 5 of 97 writes, in leader-crash.',
    ],
    [
      'of an outage that did not end before a longer one that did',
      [restored, { ...crash, history: unanswered }],
      length,
      `Longer than 9.63 s, in leader-crash. ${data}`,
    ],
    [
      'of no drill that never began',
      [readKeptRun('never-steady'), crash],
      length,
      `3.26–3.61 s, in leader-crash. ${data}`,
    ],
  ])('%s', async (_, records, question, answer) => {
    expect(listAuditAnswers([await drillOf(...records)], 0)).toContainEqual([question, answer])
  })
})

describe('the last good drill', () => {
  let drills: readonly VerifiedRun[] = []
  beforeAll(async () => {
    drills = await readDrills(reports, KINDS)
  })

  test.each([
    [undefined, '2026-12-07'],
    ['snapshot-test', '2026-10-14'],
    ['region:failback', undefined],
  ])('with %s is that of %s', (scenario, day) => {
    expect(assessStanding(drills, scenario).lastGood?.run.file.started.slice(0, 10)).toBe(day)
  })
})
