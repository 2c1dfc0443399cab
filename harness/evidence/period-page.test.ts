import { execFileSync, spawnSync } from 'node:child_process'
import { appendFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { describeCoverage } from '../commands/print-coverage.ts'
import type { Plan } from '../record/plan.ts'
import type { RunRecord } from '../record/read-record.ts'
import { readRun } from '../report/read-run.ts'
import { readKeptRun } from '../test-support/kept-run.ts'
import { writeQuarter } from '../test-support/write-quarter.ts'
import { writeRun } from '../test-support/write-run.ts'
import { answersOf } from './page.ts'
import { isAnswered, REQUIREMENTS } from './requirements.ts'
import { type Drill, openActions, readDrills, readReview } from './review.ts'

const home = mkdtempSync(join(tmpdir(), 'quarter-'))
const reports = join(home, 'reports')
/** Knows only the key of the operator. */
const signers = join(home, 'allowed_signers')
const history = (from: string, ...args: readonly string[]) =>
  spawnSync(
    process.execPath,
    [join(import.meta.dirname, '../cli.ts'), 'history', '--from', from, ...args],
    { encoding: 'utf8' },
  )

/** The page of the last quarter of 2026, without tags. */
function readPage(from: string): string {
  const page = join(home, 'quarter.html')
  const period = ['--since', '2026-10-01', '--until', '2026-12-31']
  const { status, stderr } = history(from, ...period, '--page', page)
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
  return readFileSync(page, 'utf8')
    .replace(/.*<body>/s, '')
    .replaceAll(/<[^>]+>|\s+/g, ' ')
    .replaceAll(/&#(\d+);/g, (_, code) => String.fromCharCode(code))
    .replaceAll(/ +/g, ' ')
}

beforeAll(async () => {
  const keys = ['ada', 'grace'].map((name) => join(home, name)) as [string, string]
  for (const key of keys) execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
  writeFileSync(signers, `ada@example.com ${readFileSync(`${keys[0]}.pub`, 'utf8')}`)
  await writeQuarter(reports, keys)
}, 120_000)

afterAll(() => rmSync(home, { recursive: true, force: true }))

/** A signed drill, as far as a review can say it. */
function drillOf(...records: readonly RunRecord[]): Drill {
  const run = readRun(writeRun(home, records))
  return { run, review: readReview(run), isSigned: true }
}

test('the page of a quarter answers who did not take part', () => {
  const page = readPage(reports)
  expect(page).toContain(
    '8 of 11 drills passed There was no drill with a result in November 2026. 3 corrections are open.',
  )
  for (const [question, answer] of [
    [
      'What was lost?',
      'What was written in the last 14.1–15.3 s (180 of 397 writes), in full-restore.',
    ],
    ['How long were people without service?', '4 min 39 s (38.6 s measured + 4 min people)'],
    ['Which pages of our own runbook were typed?', 'None.'],
    ['Who approved?', 'Grace Hopper &lt;grace@example.com&gt; Drills'],
    ['What is still open?', '3 corrections, and 2 steps that people did not do.'],
    ['Which system does this stand for?', 'vault.acme.internal, the secrets of the trading desk.'],
  ]) {
    expect(page).toContain(`${question} ${answer}`)
  }
  expect(page).toContain('the phone number of the bank was old Ask the bank Ada 1 December 2026')
  expect(page).toContain('Shorten the timeout Linus 1 March 2027')
  expect(page).toContain('The second region takes over RB 6.1, 8.2 ./drill run region:failover')
  expect(page).toContain('Runs that nobody has signed do not count: 1.')
  expect(page).toMatch(/DORA, art. 12\(2\) .{0,60} rehearse , 14 Oct 2026/)
  expect(page).toMatch(/2 Dec 2026 leader-crash HashiCorp Vault \S+ Passed/)
})

test('the page of a quarter says what does not count, and why', () => {
  const copy = join(home, 'copy')
  cpSync(reports, copy, { recursive: true })
  const [first = '', second = '', third = '', slow = ''] = readDrills(copy).map(
    ({ run }) => run.folder,
  )
  appendFileSync(join(first, 'report.md'), 'All is well.\n')
  rmSync(join(second, 'SHA256SUMS.approver.sig'))
  cpSync(third, `${third}-copy`, { recursive: true })
  rmSync(join(slow, 'SHA256SUMS.operator.sig'))
  const page = readPage(copy)
  expect(page).toContain('7 of 9 drills passed')
  expect(page).toContain('-full-restore does not count: report.md was changed.')
  expect(page).toContain('Who approved? Grace Hopper &lt;grace@example.com&gt;: 8 of 9 drills')
  expect(page).toContain('not count: 2. These did not pass: 20 Oct 2026, leader-crash: Failed')
})

test('a region failover is due, whatever other drill has passed', () => {
  expect(describeCoverage(reports).join('\n')).toContain('due now: a signed region failover')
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
  const [lost, length] = ['What was lost?', 'How long were people without service?']
  test.each<[what: string, records: readonly RunRecord[], question: string, answer: string]>([
    [
      'that nothing could be read back after a restore',
      [{ ...restored, history: unread }],
      lost,
      '397 of 397 writes could not be read back, in full-restore.',
    ],
    [
      'of writes that nobody may lose, beside those that a restore may',
      [restored, readKeptRun('made-inconsistent-cut')],
      lost,
      'What was written in the last 14.1–15.3 s (180 of 397 writes), in full-restore. 5 of 97 writes, in leader-crash.',
    ],
    [
      'of an outage that did not end before a longer one that did',
      [restored, { ...crash, history: unanswered }],
      length,
      'Longer than 9.63 s, in leader-crash.',
    ],
    [
      'of no drill that never began',
      [readKeptRun('never-steady'), crash],
      length,
      '3.26–3.61 s, in leader-crash.',
    ],
  ])('%s', (_, records, question, answer) => {
    expect(answersOf([drillOf(...records)], [])).toContainEqual([question, answer])
  })
})

describe('the last good drill', () => {
  test.each([
    [
      'is young enough',
      ['--max-age', '3000d'],
      0,
      /the last good drill is .* old: .*follower-loss/,
    ],
    [
      'is too old, and named',
      ['--max-age', '1h'],
      1,
      /the last good drill is .* old: .*follower-loss/,
    ],
    ['of a scenario counts alone', ['rehearse', '--max-age', '1h'], 1, /with rehearse .*-rehearse/],
    ['is missing', ['region:failback', '--max-age', '90d'], 1, /there is no signed and good drill/],
    [
      'is none when an unknown key has signed it',
      ['--max-age', '3000d', '--signers', signers],
      1,
      /there is no signed and good drill/,
    ],
  ])('%s', (_, args, status, stdout) => {
    expect(history(reports, ...args)).toMatchObject({
      status,
      stdout: expect.stringMatching(stdout),
    })
  })
})

describe('a correction', () => {
  const drill = (kept: string, change: Partial<Plan> = {}) => {
    const { plan, ...record } = readKeptRun(kept)
    return drillOf({ ...record, plan: { ...plan, ...change } })
  }
  test.each<[string, Partial<Plan>, number]>([
    ['ends when its scenario passes', {}, 0],
    ['ends when it passes on another release', { changes: ['--version 2.7.2'] }, 0],
    ['stays open when it passes on another product', { product: 'vault' }, 1],
    ['stays open when it passes with a longer limit', { changes: ['--limit recovery=1min'] }, 1],
  ])('%s', (_, change, open) => {
    const drills = [drill('made-recovery-too-slow'), drill('leader-crash-2', change)]
    expect(openActions(drills)).toHaveLength(open)
  })

  test('ends when its scenario passes, and the drill that failed lies elsewhere', () => {
    const { review } = drill('made-recovery-too-slow')
    const passed = drill('leader-crash-2')
    expect(openActions([{ ...passed, review }])).toHaveLength(1)
    expect(openActions([{ ...passed, review }, passed])).toEqual([])
  })

  test.each<[string, readonly string[], number]>([
    ['stays open when the review of the drill that failed says "done"', ['done'], 1],
    ['stays open when a later review says "done by 1 March"', ['', 'done by 1 March'], 1],
    ['ends when a later review says "done"', ['', 'done'], 0],
  ])('%s', (_, reviews, open) => {
    const failed = drill('made-recovery-too-slow')
    const drills = reviews.map((until, i) => {
      const corrections = failed.review.corrections.map((each) => ({ ...each, until }))
      const { run, review } = i === 0 ? failed : drill('follower-loss')
      return { run, review: { ...review, corrections }, isSigned: true }
    })
    expect(openActions(drills)).toHaveLength(open)
  })
})

const said = { operator: 'a', approver: 'b', others: 'c', reason: 'd', standsFor: 'e' }
const review = { ...said, reportedTo: 'f', corrections: [] }

/** When a field goes, or gets another name, correct `requirements.md`. */
test('each requirement is answered by some drill', () => {
  const { plan, events, ...restored } = readKeptRun('full-restore')
  const step = {
    at: 0,
    type: 'step',
    origin: 'built-in',
    number: 1,
    title: 'Decide',
    from: 0,
    to: 0,
  } as const
  const done = {
    ...step,
    page: 'team/failover.md',
    origin: 'user',
    outcome: 'by-people',
    by: 'Grace',
  } as const
  const played = { name: 'region:failback', byHand: true, site: { absent: 'commander' } } as const
  const own = drillOf({ ...restored, plan: { ...plan, ...played }, events: [done, ...events] })
  const drills = [...readDrills(reports), { ...own, review }]
  const missing = REQUIREMENTS.filter((each) => !drills.some((drill) => isAnswered(each, drill)))
  expect(missing).toEqual([])
  expect(REQUIREMENTS.length).toBeGreaterThan(10)
})

test('a drill that failed is no evidence that somebody repaired something', () => {
  const { plan, ...slow } = readKeptRun('made-recovery-too-slow')
  const played = { ...slow, plan: { ...plan, name: 'region:failback', byHand: true } as const }
  // Another scenario of the same run has passed.
  const drill = { ...drillOf(played, readKeptRun('leader-crash-2')), review }
  const answered = REQUIREMENTS.filter((each) => isAnswered(each, drill)).map(({ name }) => name)
  expect(answered).toContain('NIST SP 800-53 Rev. 5, CP-4')
  expect(answered).not.toContain('NIST SP 800-53 Rev. 5, CP-3(1)')
  expect(answered).not.toContain('Regulation 2024/1774, art. 25(2)(c)')
})
