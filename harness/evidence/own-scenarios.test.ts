import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { writeProject } from '../../tests/support/write-quarter.ts'
import { startedAt, writeRun } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { loadProject } from '../project/project.ts'
import type { Proof } from '../report/run-kind.ts'
import { buildAudit } from './audit.ts'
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

/** The fields of each scenario, and the rows that it proves. */
const SCENARIOS = {
  restore: [restore('all'), 'RTO RPO'],
  strict: [restore('first,second,third', undefined, "rto('10min', { id: 'ours' })"), 'RTO'],
  loose: [restore('all', undefined, "rto('31min'), rpo()"), 'RPO'],
  majority: [restore('majority'), ''],
  code: [restore('all', '() => {}'), ''],
  small: [`${restore('all')}, cluster: { nodes: 1 }`, ''],
  old: [`${restore('all')}, cluster: { version: 'previous' }`, ''],
  killed: ["fault: kill('leader'), objectives: [failover()]", 'Failover'],
  stopped: ["fault: stop('leader'), objectives: [failover()]", ''],
  named: ["fault: kill('first'), objectives: [failover()]", ''],
  twice: ["fault: [kill('leader'), awsUnreachable('all')], objectives: [failover()]", ''],
} as const

const entries = Object.entries(SCENARIOS).map(
  ([name, [fields]]) => `${name}: scenario('Ours', { ${fields} })`,
)
const text = `import { awsUnreachable, failover, hostDestroyed, incident, kill, rpo, rto, runbook, scenario, stop } from 'vault-drill'
export default { ${entries.join(', ')} }`
const project = writeProject(home, {
  objectives: { rto: '30min', rpo: '2h', failover: '5s' },
  scenarios: ['our.scenario.ts'],
  files: { 'our.scenario.ts': text },
})
const policy = await readPolicy(loadProject(project), KINDS)

test.each(Object.entries(SCENARIOS))(
  'the rows that the scenario "%s" proves',
  (name, [, wanted]) => {
    const rows = policy.demands.filter(({ proofs }) =>
      proofs.some((each) => each.name === `our:${name}`),
    )
    expect(rows.map(({ title }) => title.split(' ')[0]).join(' ')).toBe(wanted)
  },
)

/** Audits a kept record as a signed run of one of the scenarios. */
async function audit(name: string, file: string) {
  const { objectives, setup } = policy.proofs.find((each) => each.name === name) as Proof
  const kept = startedAt('2026-08-18T09:00Z', readKeptRun(file))
  const record = {
    ...kept,
    plan: { ...kept.plan, name, objectives, setup, applications: undefined },
  }
  const run = await verifyRun(writeRun(home, [record], { userScenarios: [name] }), KINDS)
  return buildAudit(
    [{ ...run, isSigned: true, review: { ...run.review, operator: 'Ada <ada@example.com>' } }],
    policy,
    {
      since: '2026-07-01',
      until: '2026-09-30',
    },
  )
}

test.each([
  ['our:restore', 'application-restore', 'met, met, not measured'],
  ['our:strict', 'application-restore', 'met, not measured, not measured'],
  ['our:killed', 'vault-leader-crash', 'not measured, not measured, met'],
  // The scenario's file had another fault at the time of the run.
  ['our:restore', 'vault-leader-crash', 'system changed, system changed, not measured'],
])('a run of %s with the record %s', async (name, file, wanted) => {
  const { rows, otherScenarios } = await audit(name, file)
  expect(
    rows
      .slice(0, 3)
      .map(({ status }) => status)
      .join(', '),
  ).toBe(wanted)
  expect(otherScenarios).toEqual([])
})

test('a scenario that proves no row is listed with its result', async () => {
  const page = renderAuditPage(await audit('our:named', 'vault-leader-crash'), {
    locate: () => '',
    hasSigners: false,
  })
  expect(page).toMatch(/other scenarios.*our:named.*passed.*1 of 1/s)
})
