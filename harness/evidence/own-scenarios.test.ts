import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { describeKind } from '../../tests/records/describe-kind.ts'
import { fault, type Spoil, plan as spoilPlan } from '../../tests/records/spoil.ts'
import { judgeRun } from '../../tests/support/judge-run.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { type Settings, writeProject } from '../../tests/support/write-quarter.ts'
import { startedAt, writeRun } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { PLANNERS } from '../cli/planners.ts'
import { loadProject } from '../project/project.ts'
import type { Proof } from '../report/run-kind.ts'
import { ofType } from '../verdict/record/find-events.ts'
import type { Event } from '../verdict/record/record.ts'
import { type Audit, buildAudit } from './audit.ts'
import { renderAuditPage } from './audit-page.ts'
import { readPolicy } from './policy.ts'
import { verifyRun } from './verify.ts'

const home = mkdtempSync(join(tmpdir(), 'own-scenarios-'))
afterAll(() => rmSync(home, { recursive: true }))

const restore = (
  selector: string,
  repair = "runbook('restore-cluster')",
  objectives = 'rto(), rpo()',
) =>
  `steps: [runbook('backup'), incident(hostDestroyed('${selector}'), { repair: ${repair} })], objectives: [${objectives}]`

/** The fields of each scenario. */
const SCENARIOS = {
  restore: restore('all'),
  loose: restore('all', undefined, "rto('2h'), rpo('9h')"),
  monitored: `${restore('all')}, cluster: { monitoring: 'quick' }`,
  small: `${restore('all')}, cluster: { nodes: 1 }`,
  old: `${restore('all')}, cluster: { version: 'previous' }`,
  other: restore('all', "runbook('./quick.md')"),
  killed: "fault: kill('leader'), objectives: [failover()]",
}

const entries = Object.entries(SCENARIOS).map(
  ([name, fields]) => `${name}: scenario('Ours', { ${fields} })`,
)
const text = `import { failover, hostDestroyed, incident, kill, rpo, rto, runbook, scenario } from 'vault-drill'
export default { ${entries.join(', ')} }`
const PAGE = '# Restore\n\n```sh\nvault operator raft snapshot restore a\n```\n'

const plan = (settings: Settings = {}) =>
  readPolicy(
    loadProject(
      writeProject(home, {
        objectives: { rto: '30min', rpo: '2h', failover: '5s' },
        scenarios: ['our.scenario.ts'],
        files: { 'our.scenario.ts': text, 'quick.md': PAGE, 'DR.md': PAGE },
        ...settings,
      }),
    ),
    PLANNERS,
  )
const usual = await plan()

/** Audits a kept record as a signed run of one of the scenarios. */
async function audit(name: string, file: string, spoil: Spoil = (run) => run, policy = usual) {
  const { objectives, setup } = policy.proofs.find((each) => each.name === name) as Proof
  const kept = startedAt('2026-08-18T09:00Z', readKeptRun(file))
  const plan = { ...kept.plan, name, objectives, setup, applications: undefined }
  const record = spoil({ ...kept, plan })
  const folder = writeRun(home, [record], { userScenarios: [record.plan.name] })
  const run = await verifyRun(folder, KINDS)
  // The page shows the hash of this file.
  writeFileSync(join(folder, 'SHA256SUMS'), '')
  const review = { ...run.review, operator: 'Ada <ada@example.com>' }
  const period = { since: '2026-07-01', until: '2026-09-30' }
  return buildAudit([{ ...run, isSigned: true, review }], policy, period)
}

const listProven = ({ rows }: Audit) =>
  rows
    .flatMap(({ demand, status }) => (status === 'met' ? (demand?.general?.key ?? []) : []))
    .join(' ')

const changeEvents =
  (change: (event: Event) => object | false): Spoil =>
  (run) => ({ ...run, events: run.events.map((each) => ({ ...each, ...change(each) })) })

const [RESTORE, CRASH] = ['application-restore', 'vault-leader-crash']

test.each<[string, string, string, proven: string, Spoil?]>([
  ['our:restore', 'a restore', RESTORE, 'rto rpo'],
  ['our:loose', 'a restore', RESTORE, 'rto rpo'],
  ['our:monitored', 'a restore', RESTORE, 'rto rpo'],
  ['our:small', 'a restore', RESTORE, ''],
  ['our:old', 'a restore', RESTORE, ''],
  [
    'our:restore',
    'the loss of two disks',
    RESTORE,
    '',
    changeEvents((each) => each.type === 'fault' && { nodes: ['vault-1', 'vault-2'] }),
  ],
  ['our:restore', 'another name', RESTORE, '', spoilPlan(() => ({ name: 'unlisted' }))],
  ['our:killed', 'a killed leader', CRASH, 'failover'],
  // The scenario's file had another fault at the time of the run.
  ['our:restore', 'a killed leader', CRASH, 'failover'],
  ['our:killed', 'a killed standby', 'standby-loss', ''],
  [
    'our:killed',
    'a stopped leader',
    CRASH,
    '',
    changeEvents((each) => each.type === 'fault' && { ...describeKind('stop'), exit: undefined }),
  ],
  ['our:killed', 'a second fault', CRASH, '', fault(10, 'aws-unreachable', 'vault-2')],
])('the rows that %s proves with %s', async (...[name, , file, proven, spoil]) => {
  expect(listProven(await audit(name, file, spoil))).toBe(proven)
})

test("only a scenario that runs the team's restore-cluster proves the RTO", async () => {
  const team = await plan({ runbook: { procedures: { 'restore-cluster': 'DR.md' } } })
  const runPage = (procedure: string, listedAs?: string) =>
    changeEvents(
      (each) =>
        each.type === 'step' &&
        each.procedure === 'restore-cluster' && { procedure, listedAs, origin: 'user' },
    )
  const [own, quick] = [runPage('DR.md', 'restore-cluster'), runPage('DR.md')]
  expect(listProven(await audit('our:restore', RESTORE, own, team))).toBe('rto rpo')
  expect(listProven(await audit('our:other', RESTORE, quick))).toBe('rto rpo')
  const other = await audit('our:other', RESTORE, quick, team)
  expect(listProven(other)).toBe('rpo')
  expect(other.rows[0]?.sentences.join()).toContain("did not run the team's restore-cluster")
})

test.each([
  ['before', -1, 'missed'],
  ['after', 1, 'inconclusive'],
])('a check that fails %s the next fault leaves the failover %s', (_, offsetMs, result) => {
  const record = readKeptRun('bad-day')
  const { issued = 0 } = ofType(record.events, 'fault')[1] ?? {}
  const check = { type: 'check', kind: 'fact', title: 'a', outcome: 'missed', saw: '' } as const
  const events = [...record.events, { ...check, at: issued + offsetMs }].sort((a, b) => a.at - b.at)
  expect(judgeRun({ ...record, events }).disasters).toMatchObject([{ failover: { result } }])
})

test('a scenario that proves no row is listed with its result', async () => {
  const options = { locate: () => '' }
  expect(renderAuditPage(await audit('our:small', RESTORE), options)).toMatch(
    /other scenarios.*our:small.*passed.*1 of 1/s,
  )
  expect((await audit('our:restore', RESTORE)).otherScenarios).toEqual([])
})
