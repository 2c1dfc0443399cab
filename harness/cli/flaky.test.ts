import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { second } from '../../tests/records/small-run.ts'
import { bad, busy, disturbed, inUsualCalm, type Spoil } from '../../tests/records/spoil.ts'
import { callDrill } from '../../tests/support/call-drill.ts'
import { checkRecord } from '../../tests/support/check-record.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { replay, writeProject } from '../../tests/support/write-quarter.ts'
import { startedAt, writeRun } from '../../tests/support/write-run.ts'
import type { DrillRecord } from '../drill/record/plan.ts'
import { buildAudit } from '../evidence/audit.ts'
import { renderAuditPage } from '../evidence/audit-page.ts'
import { listFindings } from '../evidence/corrective-actions.ts'
import { readPolicy } from '../evidence/policy.ts'
import { verifyRun } from '../evidence/verify.ts'
import { loadProject } from '../project/project.ts'
import { readRun } from '../report/read-run.ts'
import { RunFolder } from '../runner/run-folder.ts'
import type { Event } from '../verdict/record/record.ts'
import { buildRunFile, mergeRuns, readAttempts, readRunFile } from '../verdict/record/run-file.ts'
import { KINDS } from './kinds.ts'
import { PLANNERS } from './planners.ts'

const home = mkdtempSync(join(tmpdir(), 'flaky-'))
afterAll(() => rmSync(home, { recursive: true }))

const good: DrillRecord = { ...readKeptRun('leader-crash-2'), host: [] }
const slow = bad(0, 7000)(good)

/** Writes a run in which one scenario has these attempts, into a new folder of reports. */
function write(...attempts: readonly DrillRecord[]): string {
  const dated = attempts.map((each, i) => startedAt(`2026-08-18T02:0${i}:00.000Z`, each))
  return writeRun(mkdtempSync(join(home, 'reports-')), [dated])
}

test.each([
  ['passes', good, 'flaky', 0],
  ['misses again', busy(slow), 'failed', 1],
  ['misses on a disturbed host', disturbed(slow), 'inconclusive', 2],
])('a second attempt that %s is final, also in a merged run', async (_, last, result, exitCode) => {
  const folder = write(busy(slow), last)
  const merged = `${folder}-merged`
  mergeRuns([folder], merged, KINDS)
  const { run } = await verifyRun(merged, KINDS)
  expect(run).toMatchObject({ problems: [], file: { exitCode, scenarios: [{ result }] } })
  const resumed = await RunFolder.resume(folder, KINDS)
  expect(resumed.plans.map(resumed.getState)).toEqual(['done'])
  resumed.close([])
})

const stopped: DrillRecord = {
  ...good,
  events: [
    ...good.events.slice(0, 8),
    { at: 9000, type: 'error', blame: 'stopped', kind: 'other', message: 'stopped' },
  ],
}

const calm = inUsualCalm(good)

/** Stops a run just before its last event. */
function stopDuring(run: DrillRecord): DrillRecord {
  const stop = { ...(stopped.events.at(-1) as Event), at: run.events.at(-1)?.at ?? 0 }
  return { ...run, events: run.events.toSpliced(-1, 0, stop) }
}

test.each([
  ['a stop', [stopped, good], 'passed'],
  ['a miss and a stop', [busy(slow), stopped, good], 'flaky'],
  ['a miss that was stopped', [stopDuring(bad(0, 2000)(calm)), calm], 'flaky'],
  ['a stop and a miss', [stopped, busy(slow), good], 'flaky'],
])('the result of a pass after %s', (_, attempts, result) => {
  expect(readRunFile(write(...attempts)).scenarios).toMatchObject([{ result }])
})

test('a pass after an attempt that ended before its fault is not flaky, and mentions it', async () => {
  const events = [
    { type: 'error', blame: 'cluster', kind: 'unsteady', message: 'a timeout' },
  ] as const
  const folder = write(busy(checkRecord('a', { events })), checkRecord('a') as DrillRecord)
  expect(readRunFile(folder).scenarios).toMatchObject([{ result: 'passed' }])
  const { stdout } = await callDrill(['report', folder])
  expect(stdout + readFileSync(join(folder, 'report.md'), 'utf8')).toContain(
    'The first attempt had no result: A timeout.',
  )
})

test.each([
  ['a miss on a calm host', [slow, good]],
  ['two misses', [busy(slow), busy(slow), good]],
])('a run with a pass after %s is invalid', async (_, attempts) => {
  const { run } = await verifyRun(write(...attempts), KINDS)
  expect(run.problems[0]?.text).toContain('is one attempt too many')
})

test('a run.json that calls a flaky scenario passed is invalid', async () => {
  const path = join(write(busy(slow), good), 'run.json')
  writeFileSync(path, readFileSync(path, 'utf8').replace('"flaky"', '"passed"'))
  const { run } = await verifyRun(dirname(path), KINDS)
  expect(run.problems[0]?.text).toContain('run.json says scenarios')
})

test('a run from which the first attempt was removed is invalid', async () => {
  const folder = write(busy(slow), good)
  const [first, ...others] = readAttempts(folder, KINDS)
  rmSync(join(folder, first?.folder ?? ''), { recursive: true })
  writeFileSync(join(folder, 'run.json'), JSON.stringify(buildRunFile(others, true)))
  const { run } = await verifyRun(folder, KINDS)
  expect(run.problems[0]?.text).toMatch(/an attempt before \S+-again is missing/)
})

/** For one second, the hypervisor takes CPU time, and each request takes 154 ms. */
function buildNoisyLoad(): DrillRecord {
  const real = readKeptRun('load-slo-small')
  const from = (real.load[0]?.at ?? 0) + 5000
  const load = real.load.map((line) =>
    line.at >= from && line.at < from + 1000 ? { ...line, ms: 154 } : line,
  )
  return { ...real, load, host: [second(from + 1000, { steal: 0.1 })] }
}

describe.each([
  ['flaky', write(busy(slow), good), /: 7[.\d]* s in the first attempt, 3[.\d]* s in the second/],
  ['noisy', write(buildNoisyLoad()), /: 154 ms in all seconds, \d\d? ms in the undisturbed ones/],
])('a %s pass', (result, folder, numbers) => {
  const read = (name: string) => readFileSync(join(folder, name), 'utf8')

  test('has the exit code 0, and each report counts it and has both numbers', async () => {
    const { stdout, status } = await callDrill(['report', folder])
    expect(status).toBe(0)
    for (const text of [stdout, read('report.md'), read('report.html')]) {
      expect(text).toContain(text === stdout ? result.toUpperCase() : `1 ${result}`)
      expect(text.replaceAll(/&nbsp;|\s/g, ' ')).toMatch(numbers)
    }
    expect(read('junit.xml')).toMatch(/failures="0" errors="0" skipped="0" flakes="1"/)
    expect(read('junit.xml')).toMatch(numbers)
  })

  test('has its own result and both numbers in the metrics', async () => {
    await callDrill(['report', folder, '--metrics', join(home, 'metrics.prom')])
    const metrics = readFileSync(join(home, 'metrics.prom'), 'utf8')
    expect(metrics.match(/result="\w+"\} 1/g)).toEqual([`result="${result}"} 1`])
    expect(metrics.match(/limit="\w+"/g)).toEqual(['limit="missed"', 'limit="met"'])
  })

  test('is counted apart in the history', async () => {
    const { stdout } = await callDrill(['history', '--from', dirname(folder)])
    expect(stdout).toContain(`0/1 passed, 1 ${result}`)
    expect(stdout).toMatch(numbers)
  })
})

test('the audit report shows both numbers of a flaky pass', async () => {
  const project = writeProject(home, { objectives: { rto: '30min', rpo: '2h', failover: '5s' } })
  const record = (await replay('failover', '2026-08-18T09:00Z', project)) as DrillRecord
  const folder = write(busy(bad(0, 7000)(record)), record)
  const drill = { ...(await verifyRun(folder, KINDS)), isSigned: true }
  const policy = await readPolicy(loadProject(project), PLANNERS)
  const audit = buildAudit([drill], policy, { since: '2026-08-18', until: '2026-08-18' })
  expect(audit.findings).toEqual([])
  expect(audit.rows.find(({ title }) => title.startsWith('Failover'))).toMatchObject({
    status: 'met',
    sentences: expect.arrayContaining([expect.stringMatching(/was flaky.* 7.* s in the first/)]),
  })
  cpSync(join(folder, 'run.json'), join(folder, 'SHA256SUMS'))
  expect(renderAuditPage(audit, { locate: () => '' })).toMatch(/1 of 2 attempts.*worst: 7/)
})

test.each([
  ['is stopped', 'stopped'],
  ['ends with an error', 'harness'],
] as const)('a miss counts although the second attempt %s', async (_, blame) => {
  const project = writeProject(home, { objectives: { rto: '30min', rpo: '2h', failover: '5s' } })
  const record = (await replay('failover', '2026-08-18T09:00Z', project)) as DrillRecord
  const error: Event = { at: 1, type: 'error', blame, kind: 'other', message: 'no' }
  const second = { ...record, history: [], events: [...record.events.slice(0, 3), error] }
  const drill = await verifyRun(write(busy(bad(0, 7000)(record)), second), KINDS)
  const policy = await readPolicy(loadProject(project), PLANNERS)
  const { rows } = buildAudit([drill], policy, { since: '2026-08-18', until: '2026-08-18' })
  expect(rows[2]).toMatchObject({ title: 'Failover', status: 'not met' })
})

test('a signed review closes the finding of a flaky scenario', async () => {
  const nights = await readNights([busy, busy, busy, undefined])
  const actions = listFindings(nights).map(({ id, failure }) => {
    return { id, failure, action: 'Use a larger runner', owner: 'Ada', due: 'done' }
  })
  const reviewed = nights.map((each, i) =>
    i < 3 ? each : { ...each, isSigned: true, review: { actions } },
  )
  expect(listFindings(reviewed).map(({ closedBy }) => closedBy)).toEqual([reviewed[3]])
})

const TOO_SLOW = [
  { type: 'restart', node: 'a', from: 0, to: 0 },
  { type: 'error', blame: 'cluster', kind: 'timeout', message: 'slow' },
] as const

/** A wait for a restarted node runs out in the first attempt of each night with a host, and the second attempt passes. */
async function readNights(hosts: readonly (Spoil | undefined)[]) {
  const out = mkdtempSync(join(tmpdir(), 'nights-'))
  const nights = []
  for (const [i, host] of hosts.entries()) {
    const at = (minute: number) => new Date(Date.UTC(2026, 0, i + 1, 2, minute)).toISOString()
    const first = host ? [host(checkRecord('a', { started: at(0), events: TOO_SLOW }))] : []
    const folder = writeRun(out, [[...first, checkRecord('a', { started: at(1) })]])
    nights.push({ run: await readRun(folder, KINDS), isSigned: false, review: { actions: [] } })
  }
  rmSync(out, { recursive: true })
  return nights
}

const plain = (length: number) => Array<undefined>(length).fill(undefined)

test.each([
  ['twice', [busy, undefined, busy], []],
  ['three times, once with outside noise', [busy, disturbed, busy], ['open']],
  ['three times in 31 runs', [busy, ...plain(28), busy, busy], []],
  ['three times in 30 runs', [busy, ...plain(27), busy, busy], ['open']],
  ['four times', [busy, busy, busy, busy], ['open']],
  ['three times, long ago', [busy, busy, busy, ...plain(28)], ['closed']],
])('the findings of a scenario that was flaky %s', async (_, hosts, expected) => {
  const findings = listFindings(await readNights(hosts))
  expect(findings.map(({ closedBy }) => (closedBy ? 'closed' : 'open'))).toEqual(expected)
})
