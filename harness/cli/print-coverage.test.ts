import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { checkRecord } from '../../tests/support/check-record.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { startedAt, writeRun } from '../../tests/support/write-run.ts'
import { readCoverage, wasLooser } from '../evidence/coverage.ts'
import { assessStanding, readDrills } from '../evidence/drills.ts'
import { renderPeriodPage } from '../evidence/period-page.ts'
import { signRun } from '../evidence/sign.ts'
import { minutes } from '../lib/time.ts'
import { applyProjectLimits } from '../project/objectives.ts'
import { loadProject } from '../project/project.ts'
import type { Objective } from '../verdict/record/objectives.ts'
import { KINDS } from './kinds.ts'
import { describeCoverage } from './print-coverage.ts'

const home = mkdtempSync(join(tmpdir(), 'coverage-'))
afterAll(() => rmSync(home, { recursive: true }))
const newFolder = () => mkdtempSync(join(home, 'case-'))
const on = (day: number) => `2026-01-0${day}T02:00:00.000Z`

const PROJECT = `objectives:
  rto: { limit: 10min, source: DR policy 4.2 }
  rpo: 15min
backups: { every: 5min }
`

function projectOf(more = '', requirements?: string) {
  const folder = newFolder()
  const named = requirements === undefined ? '' : 'requirements: plan.yaml\n'
  writeFileSync(join(folder, 'plan.yaml'), requirements ?? '')
  writeFileSync(join(folder, 'vault-drill.yaml'), `${PROJECT}${named}${more}`)
  return loadProject(folder)
}

/** A full restore that was judged against the objectives of `PROJECT`, with changes by their ids. */
function restore(day: number, changes: Readonly<Record<string, object>> = {}) {
  const record = startedAt(on(day), readKeptRun('full-restore'))
  const listed = (['rto', 'rpo'] as const).map((name) => ({ kind: 'project', name }) as const)
  const objectives = applyProjectLimits('full-restore', listed, projectOf()).map(
    (each): Objective => ({ ...each, ...changes[each.id] }),
  )
  return { ...record, plan: { ...record.plan, source: '', objectives, site: {} } }
}

const coverageOf = (reports: string, project = projectOf()) =>
  describeCoverage(reports, project, Date.parse(on(8)))

const resultOf = (lines: readonly string[], title: string) =>
  lines[lines.findIndex((line) => line.startsWith(title)) + 1]?.trim()

test('an informational objective is listed as not tested, and not left out', async () => {
  const file = join(newFolder(), 'vault-drill.yaml')
  writeFileSync(file, 'objectives: { rto: { limit: 10min, informational: true }, rpo: 1h }')
  const lines = await coverageOf(newFolder(), loadProject(file))
  expect(resultOf(lines, 'RTO: 10 min')).toMatch(/^not tested: .*informational/)
})

test('a project gets its own objectives and dates, and nothing else', async () => {
  const lines = await coverageOf(newFolder(), projectOf('site: { keys-rotated: 2025-09-28 }'))
  expect(lines.filter((line) => /^\S/.test(line)).slice(1)).toEqual([
    'RTO: 10 min  DR policy 4.2',
    expect.stringMatching(/^RPO: 15 min .*vault-drill.yaml$/),
    'Recovery keys last rotated: 2025-09-28, 102 days ago',
  ])
  expect(resultOf(lines, 'RTO')).toBe('never run')
  expect(lines.join('\n')).toContain('full-restore')
})

test('an earlier pass of a scenario that no longer applies is no evidence', async () => {
  const reports = newFolder()
  const { plan, ...record } = restore(1)
  writeRun(reports, [{ ...record, plan: { ...plan, name: 'kms-outage:key-disabled-restart' } }])
  expect(resultOf(await coverageOf(reports), 'RTO')).toContain('1 passed')
  const lines = await coverageOf(reports, projectOf('server: { seal: shamir }'))
  expect(resultOf(lines, 'RTO')).toBe('never run')
  expect(lines.join('\n')).toMatch(/not applicable: needs KMS.*\n.*key-disabled-restart/)
})

describe('a full restore that passed', () => {
  const [passed, looser] = [
    /^openbao: 1 passed, 7 days/,
    /^openbao: full-restore ran with a looser limit/,
  ]
  test.each<[string, string, Record<string, object>, RegExp, more?: string]>([
    ['is evidence with the same limit', 'RTO', {}, passed],
    ['is evidence with a stricter limit', 'RTO', { rto: { withinMs: minutes(5) } }, passed],
    ['is evidence for another objective', 'RPO', { rto: { withinMs: minutes(11) } }, passed],
    ['is none with a higher limit', 'RTO', { rto: { withinMs: minutes(11) } }, looser],
    ['is none with an informational one', 'RTO', { rto: { isInformational: true } }, looser],
    ['is none with more frequent backups', 'RPO', { rpo: { backupEveryMs: 1000 } }, looser],
    ['is none with less data', 'RTO', {}, looser, 'data: { bytes: 500MB }'],
    ['is none without the provisioning', 'RTO', {}, looser, 'site: { provisioning-time: 3min }'],
  ])('%s', async (...[, title, changes, result, more]) => {
    const reports = newFolder()
    writeRun(reports, [restore(1, changes)])
    expect(resultOf(await coverageOf(reports, projectOf(more)), title)).toMatch(result)
  })

  test('with a looser limit does not hide an earlier failure', async () => {
    const reports = newFolder()
    writeRun(reports, [restore(1, { rto: { withinMs: 1000 } })])
    writeRun(reports, [restore(2, { rto: { withinMs: minutes(60) } })])
    expect(resultOf(await coverageOf(reports), 'RTO')).toContain('full-restore failed')
  })

  test.each([
    [10, true, 'Objectives drilled: 2 of 2.'],
    [11, false, "a looser limit, or with less data, than the project's: full-restore."],
  ])('with an RTO of %i min makes the audit report green: %s', async (limit, isGood, says) => {
    const [folder, key] = [newFolder(), join(newFolder(), 'key')]
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
    const run = writeRun(folder, [restore(1, { rto: { withinMs: minutes(limit) } })])
    await signRun(run, KINDS, { key, role: 'operator', name: 'ada@example.com' })
    const options = { folder, coverage: await readCoverage(projectOf()) }
    const period = { since: '2026-01-01', until: '2026-01-31' }
    const drills = await readDrills(folder, KINDS)
    const { lastGood } = assessStanding(
      drills,
      undefined,
      (each) => !wasLooser(each, options.coverage),
    )
    expect(lastGood !== undefined).toBe(isGood)
    const page = renderPeriodPage(drills, period, options)
    expect(page).toMatchObject({ isGood, summary: expect.stringContaining(says) })
    expect(page.html).not.toMatch(/\b(RB|HLD|alphapulse|claims?)\b/)
  })
})

test('each requirement has the last results of its scenarios', async () => {
  const reports = newFolder()
  const both = ['balancer-lost', 'region:failover']
  writeRun(
    reports,
    both.map((name) => checkRecord(name, { started: on(3) })),
  )
  writeRun(reports, [checkRecord('balancer-lost', { started: on(4), holds: false })])
  const project = projectOf(
    '',
    `
- { title: Balancer, source: a, scenarios: [balancer-lost] }
- { title: Region, source: a, scenarios: [region:failover, region:failback] }
- { title: Fast region, source: a, limit: 10min, scenarios: [region:failover] }
- { title: Safe, source: a, not-tested: it is physical, scenarios: [region:failover] }`,
  )
  const lines = await coverageOf(reports, project)
  expect(['Balancer', 'Region', 'Fast', 'Safe'].map((title) => resultOf(lines, title))).toEqual([
    'openbao: balancer-lost failed, 4 days ago',
    'openbao: 1 passed, 5 days ago; 1 of 2 never run',
    'openbao: region:failover ran with a looser limit or less data, 5 days ago',
    'not tested: it is physical',
  ])
})

test.each([
  ['scenarios: [leader-crsh]', 'there is no scenario "leader-crsh"; did you mean "leader-crash"?'],
  ['limit: 7s, scenarios: [leader-crash]', 'leader-crash enforces no limit of 7 s'],
  ['limit: soon, scenarios: [leader-crash]', 'expected a duration'],
  ['scenarios: []', 'name the "scenarios" that test it'],
  ['scenario: [leader-crash]', 'did you mean "scenarios"?'],
])('a requirement with "%s" is refused, with its line', async (keys, why) => {
  const project = projectOf('', `# The plan\n- { title: A, source: a, ${keys} }`)
  await expect(readCoverage(project)).rejects.toThrow(
    new RegExp(`plan.yaml:2: .*${RegExp.escape(why)}`),
  )
})
