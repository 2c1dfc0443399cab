import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { bad } from '../../tests/records/spoil.ts'
import { callDrill } from '../../tests/support/call-drill.ts'
import { checkRecord } from '../../tests/support/check-record.ts'
import {
  OBJECTIVES,
  type Replayed,
  replay,
  type Settings,
  writeProject,
} from '../../tests/support/write-quarter.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import { SnapshotPlan } from '../backup/record/plan.ts'
import { KINDS } from '../cli/kinds.ts'
import { PLANNERS } from '../cli/planners.ts'
import type { DrillRecord } from '../drill/record/plan.ts'
import { hours, minutes } from '../lib/time.ts'
import { loadProject } from '../project/project.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import type { ClusterFacts } from '../verdict/record/cluster-facts.ts'
import type { RunRecord } from '../verdict/record/read-record.ts'
import type { Disaster, ObjectiveResult, Verdict } from '../verdict/record/verdict.ts'
import type { WatchPlan } from '../watch/record/plan.ts'
import { buildAudit, summarizeAudit } from './audit.ts'
import { renderAuditPage } from './audit-page.ts'
import { renderFirstPage } from './first-page.ts'
import { readPolicy } from './policy.ts'
import { readReview } from './review.ts'
import { countPasses, type Row } from './row.ts'
import { renderPages } from './sign.ts'
import { renderTrend } from './trend-chart.ts'
import { type VerifiedRun, verifyRun } from './verify.ts'

const home = mkdtempSync(join(tmpdir(), 'audit-'))
afterAll(() => rmSync(home, { recursive: true }))

/** A run that counts as signed. Each run and each audit has its project in another folder. */
async function drill(
  what: Replayed,
  day: string,
  settings?: Settings,
  change = (record: RunRecord) => record,
): Promise<VerifiedRun> {
  const record = await replay(what, `2026-${day}T09:00Z`, writeProject(home, settings))
  return { ...(await verifyRun(writeRun(home, [change(record)]), KINDS)), isSigned: true }
}

const PERIOD = { since: '2026-07-01', until: '2026-09-30' }

/** The policy of each project, as JSON. Planning all its scenarios takes longer than an audit. */
const policies = new Map<string, string>()

/** Returns each row of the third quarter as `status: sentences`, by the first word of its title. */
async function audit(drills: readonly VerifiedRun[], settings?: Settings) {
  const key = JSON.stringify(settings)
  const policy =
    policies.get(key) ??
    JSON.stringify(await readPolicy(loadProject(writeProject(home, settings)), PLANNERS))
  policies.set(key, policy)
  const { rows } = buildAudit(drills, JSON.parse(policy), PERIOD)
  return Object.fromEntries(
    rows.map((row) => [row.title.split(' ')[0], `${row.status}: ${row.sentences.join(' ')}`]),
  )
}

const requiring = (keys: string) => ({
  requirements: 'plan.yaml',
  files: { 'plan.yaml': `# The plan\n- { title: Plan, source: a, ${keys} }` },
})
const MET = /^met/
const restored = await drill('restore', '08-18')

const unsigned = (run: VerifiedRun) => ({ ...run, isSigned: false })

/** The same run, with other parts in each scenario. */
function editRun(
  drill: VerifiedRun,
  edit: (each: ScenarioRun) => Partial<ScenarioRun>,
): VerifiedRun {
  const scenarios = drill.run.scenarios.map((each) => ({ ...each, ...edit(each) }))
  const run = { ...drill.run, scenarios }
  return { ...drill, run, review: readReview(run) }
}

const endedAs = (result: ScenarioRun['entry']['result'], drill: VerifiedRun) =>
  editRun(drill, ({ entry }) => ({ entry: { ...entry, result } }))

test('a killed standby measures neither the RTO nor the RPO, also on its own page', async () => {
  const killed = await drill('standby', '08-18')
  const { RTO, RPO } = await audit([killed])
  const command = 'Run "vault-drill run full-restore --on docker", and sign the run.'
  expect(RTO).toBe(`not measured: No fully signed run has tested it. ${command}`)
  expect(RPO).toBe(RTO)
  const { 'report.html': page } = await renderPages(killed.run)
  expect(page).toMatch(/RTO and RPO of a restore.{0,20}not measured in this run/)
})

test('the signed report of a restore says which scenario has the RTO and the RPO', async () => {
  const { 'report.html': page } = await renderPages(restored.run)
  expect(page).toMatch(/RTO and RPO of a restore.{0,20}see full-restore \(passed\)/)
})

test('the audit report says what the restore behind the RPO has lost', async () => {
  const lost = [{ mount: 'transit/', effect: 'key-lost', text: 'key <a>', count: 1 }] as const
  const reverted = [{ mount: 'pki/', effect: 'revocation-lost' }] as const
  const run = editRun(await drill('restore', '08-18'), ({ verdict }) => ({
    verdict: { ...verdict, losses: { lost, reverted, refused: [] } },
  }))
  writeFileSync(join(run.run.folder, 'SHA256SUMS'), '')
  const policy = await readPolicy(loadProject(writeProject(home)), PLANNERS)
  const page = renderAuditPage(buildAudit([run], policy, PERIOD), { locate: () => '' })
  expect(page).toMatch(
    /What a restore loses.*key &#60;a&#62;: data that.*also reverts these changes of the last \d.*pki\/.*revocations, so/s,
  )
})

test.each(['failed', 'error'] as const)(
  'no cell has the whole of a long reason of a run that is %s',
  async (result) => {
    const because = `k6 exited: ${'level=warning msg="Request Failed" '.repeat(40)}`
    const run = editRun(await drill('failed restore', '08-18'), ({ entry, verdict }) => ({
      entry: { ...entry, result },
      verdict: { ...verdict, result, because },
    }))
    writeFileSync(join(run.run.folder, 'SHA256SUMS'), '')
    const policy = await readPolicy(loadProject(writeProject(home)), PLANNERS)
    const page = renderAuditPage(buildAudit([run], policy, PERIOD), { locate: () => '' })
    const shown = page.replaceAll(/<details>.*?<\/details>/gs, '')
    expect(shown).toContain('exited: level=warning')
    expect(shown).not.toMatch(/(level=warning [^<]*?){9}/)
  },
)

test('a narrow miss has another number than its limit, in the row and on the first page', async () => {
  const hourly = { objectives: { ...OBJECTIVES, rpo: '1h' }, backups: { every: '1h' } }
  const policy = await readPolicy(loadProject(writeProject(home, hourly)), PLANNERS)
  const built = buildAudit([restored], policy, PERIOD)
  const rpo = built.rows.find(({ title }) => title === 'RPO')
  expect(rpo?.sentences[0]).toBe('RPO missed: 1 h 21 s (limit 1 h).')
  expect(renderFirstPage(built).text.replaceAll(/\s/g, ' ')).toContain('<strong>1 h 21 s</strong>')
})

describe('after a restore', async () => {
  const files = {
    'DR.md':
      '# Restore\n\n## Fetch\n\nThis gets the file.\n\n```sh\n./fetch.sh BUCKET\n```\n\n# Other\n\nText.\n',
    'fetch.sh': '#!/bin/sh\nset -e\n. ./common.sh\n',
    'common.sh': 'echo one\n',
    'roles/restore/tasks/main.yml': '- command: /bin/true\n',
    'vault.hcl':
      'ui = true\nstorage "raft" {\n  path = "/opt/vault/data"\n}\nlistener "tcp" {\n  address = "0.0.0.0:8200"\n  tls_disable = true\n}\nseal "awskms" {}\n',
    'values.yaml': 'server:\n  ha: { enabled: true, replicas: 3, raft: { enabled: true } }\n',
  }
  const runbook = {
    procedures: { 'restore-cluster': 'DR.md#Restore' },
    substitutions: { BUCKET: 'a' },
  }
  const server = { config: 'vault.hcl' }
  const team = { files, runbook, server }
  const helm = { server: {}, targets: { kubernetes: { values: 'values.yaml' } } }
  const edit = (name: keyof typeof files, from: string, to: string) => ({
    files: { ...files, [name]: files[name].replace(from, to) },
  })
  const drills = [await drill('restore', '08-18', team)]

  test.each<[string, Settings]>([
    ['a moved folder', {}],
    [
      'a report and a list of signers',
      { files: { ...files, 'reports/a.html': '', allowed_signers: '' } },
    ],
    ['a README', { files: { ...files, 'README.md': '', LICENSE: '' } }],
    ['a corrective action', { files: { ...files, 'corrective-actions.yaml': '' } }],
    ['an allowed refusal', { runbook: { ...runbook, 'may-be-refused': ['CreateAlias *'] } }],
    ['an allowed failure', { runbook: { ...runbook, 'may-fail': { './other.sh': [1] } } }],
    [
      'an unused substitution',
      { runbook: { ...runbook, substitutions: { BUCKET: 'a', ZZ: 'b' } } },
    ],
    [
      'defaults that are spelled out',
      { server: { ...server, product: 'vault', nodes: 3, seal: 'awskms' } },
    ],
    ['a new scenario', { files: { ...files, 'mine.scenario.ts': "rto('5h')" } }],
    ['another contact', { site: { operator: 'Linus' } }],
    ['a looser limit', { objectives: { ...OBJECTIVES, rto: '1h' } }],
    ['another RPO', { objectives: { ...OBJECTIVES, rpo: '45min' } }],
  ])('the RTO stays met with %s', async (_, change) => {
    expect((await audit(drills, { ...team, ...change })).RTO).toMatch(MET)
  })

  test.each<[string, Settings]>([
    ['product was vault and is now openbao', { server: { ...server, product: 'openbao' } }],
    ['release was 2.0.1 and is now 2.1.0', { server: { ...server, version: '2.1.0' } }],
    ['number of nodes was 3 and is now 5', { server: { ...server, nodes: 5 } }],
    ['seal was awskms and is now shamir', edit('vault.hcl', 'seal "awskms" {}', '')],
    ['server configuration has changed', edit('vault.hcl', 'ui = true', 'disable_cache = true')],
    ['multiplier was 5 and is now 1', { server: { raft: { 'performance-multiplier': 1 } } }],
    ['sandbox was Docker and is now Kubernetes', helm],
    ['host layout has changed', { site: { unit: 'bao' } }],
    ['restart policy has changed', { site: { service: { restart: 'no' } } }],
    ['restore-cluster has changed', edit('DR.md', 'BUCKET', 'BUCKET --oldest')],
    ['file common.sh has changed', edit('common.sh', 'one', 'two')],
    ['folder roles has changed', edit('roles/restore/tasks/main.yml', 'true', 'false')],
    ['file ansible.cfg was added', { files: { ...files, 'ansible.cfg': '' } }],
    ['restore-cluster has changed', { runbook: { ...runbook, substitutions: { BUCKET: 'b' } } }],
    ['restore-cluster has changed', { runbook: {} }],
    [
      'file c was added; 2 more files changed; it had less data',
      { files: { ...files, a: '', b: '', c: '', d: '', e: '' }, data: { bytes: '500MB' } },
    ],
    ['less data', { data: { bytes: '500MB' } }],
    ['provisioning time was not set and is now 3 min', { site: { 'provisioning-time': '3min' } }],
  ])('the row says: %s', async (says, change) => {
    const rows = await audit(drills, { ...team, ...change })
    expect(rows.RTO).toMatch(new RegExp(`^system changed: .*${says}`))
  })

  test.each<[string, RegExp, Settings]>([
    ['RTO', /^met: RTO: 4 min 35 s/, { objectives: { ...OBJECTIVES, rto: '5min' } }],
    ['RTO', /^not met: RTO missed: .*limit 4 min/, { objectives: { ...OBJECTIVES, rto: '4min' } }],
    ['RPO', /^met: RPO: 1 h/, { backups: { every: '1h' } }],
    ['RPO', /^not met: RPO missed: 3 h/, { backups: { every: '3h' } }],
  ])("the %s is judged by today's limit and backup interval: %s", async (key, says, change) => {
    expect((await audit(drills, { ...team, ...change }))[key]).toMatch(says)
  })

  test('a README counts if it is the page of the procedure', async () => {
    const withPage = (prose: string) => ({
      runbook: { ...runbook, procedures: { 'restore-cluster': 'README.md#Restore' } },
      files: { ...files, 'README.md': files['DR.md'].replace('\n', `\n\n${prose}\n`) },
    })
    const drills = [await drill('restore', '08-18', withPage('Call Ada.'))]
    expect((await audit(drills, withPage('Call nobody.'))).RTO).toContain('README.md has changed')
  })

  test('with the built-in procedures, the configuration counts by its meaning', async () => {
    const drills = [await drill('restore', '08-18', { server, files })]
    const { files: edited } = edit('vault.hcl', 'ui = true', '# Why\n\nui   = true // so')
    const renamed = { server: { config: 'a.hcl' }, files: { 'a.hcl': edited['vault.hcl'] } }
    expect((await audit(drills, renamed)).RTO).toMatch(MET)
  })

  test('a changed policy needs a new run, also with the built-in procedures', async () => {
    const allowing = (capability: string) => ({
      server: { policies: 'acl' },
      files: { 'acl/app.hcl': `path "secret/*" { capabilities = ["${capability}"] }` },
    })
    const drills = [await drill('restore', '08-18', allowing('read'))]
    expect((await audit(drills, allowing('read'))).RTO).toMatch(MET)
    expect((await audit(drills, allowing('deny'))).RTO).toContain('policies has changed')
  })

  test('Helm values count by their meaning', async () => {
    const drills = [await drill('restore', '08-18', { ...helm, files })]
    const read = async (to: string) =>
      (await audit(drills, { ...helm, ...edit('values.yaml', 'server:', to) })).RTO
    expect(await read('server: # Vault')).toMatch(MET)
    expect(await read('server:\n  updateStrategyType: RollingUpdate')).toContain(
      'Helm values has changed',
    )
  })
})

test('each objective has its own result when an application never recovers', async () => {
  const shop = { command: 'node shop.js', url: 'http://localhost:$PORT/' }
  const team = { objectives: { ...OBJECTIVES, application: '5s' }, applications: { shop } }
  const recover = (isHealthy: boolean) =>
    drill('restore', '08-18', team, ({ healthChecks = [], ...record }) => {
      const fault = record.events.find(({ type }) => type === 'fault')?.at ?? 0
      const checks = healthChecks.map((each) =>
        each.to < fault || !each.isHealthy ? each : { ...each, isHealthy, servedAt: each.from },
      )
      return { ...record, host: [], healthChecks: checks }
    })
  expect(await audit([await recover(false)], team)).toMatchObject({
    RTO: expect.stringMatching(MET),
    RPO: expect.stringMatching(MET),
    Recovery: expect.stringMatching(/^not met: Application recovery missed: .* shop/),
  })
  expect((await audit([await recover(true)], team)).Recovery).toMatch(MET)
  const edited = { ...team, files: { 'shop.js': 'logInOnce()' } }
  expect((await audit([await recover(true)], edited)).Recovery).toContain('shop has changed')
  expect((await audit([restored], team)).Recovery).toMatch(/^system changed/)
})

test.each([
  ['quarter', ['07-01'], MET],
  ['quarter', ['06-30'], /^overdue/],
  ['quarter', ['10-01'], /^not measured/],
  ['year', ['01-05'], MET],
  ['month', ['07-01', '08-31', '09-01'], MET],
  ['month', ['07-01', '09-01'], /^overdue: .*1 Aug 2026/],
  ['week', ['09-20'], /^overdue: .*more than a week old/],
  ['week', ['07-06', '08-03', '09-28'], /^overdue: .*10 weeks, beginning on 13 Jul 2026/],
])('every %s, with restores on %j', async (every, days, status) => {
  const drills = await Promise.all(days.map((day) => drill('restore', day)))
  expect((await audit(drills, { evidence: { every } })).RTO).toMatch(status)
})

describe('a failed restore', async () => {
  const [early, late] = [
    await drill('failed restore', '08-11'),
    await drill('failed restore', '08-25'),
  ]
  const actions = early.review.actions.map((row) => ({ ...row, action: 'Wait for the node' }))
  const explained = { ...early, review: { ...early.review, actions } }
  const shamir = { server: { seal: 'shamir' } }
  const other = await drill('restore', '08-18', shamir)
  const openbao = await drill('restore', '08-18', {}, (record) => ({
    ...record,
    plan: { ...record.plan, product: 'openbao' },
  }))
  const edited = await drill('restore', '08-26', { site: { unit: 'bao' } })
  test.each<[string, VerifiedRun[], RegExp, Settings?]>([
    ['is closed by a pass after a signed corrective action', [explained, restored], MET],
    [
      'is closed by an explanation and a pass of the changed system',
      [explained, other],
      MET,
      shamir,
    ],
    ['stays after a pass of another system', [early, other], /^not met/],
    ['stays after a pass on another product', [explained, openbao], /^not met/],
    ['stays after an unsigned pass', [explained, unsigned(restored)], /^not met/],
    ['stays after a pass with a reverted edit', [restored, unsigned(late), edited], /^not met/],
    ['replaces an earlier pass', [restored, late], /^not met/],
    ['is not hidden by leaving it unsigned', [restored, unsigned(late)], /^not met/],
  ])('%s', async (...[, drills, status, settings]) => {
    const { RTO, Failures } = await audit(drills, settings)
    expect([RTO, Failures]).toEqual(Array(2).fill(expect.stringMatching(status)))
  })

  test.each([
    ['is signed', early],
    ['is unsigned, like its explanation', unsigned(explained)],
  ])('that %s stays open after a pass that nothing explains', async (_, failed) => {
    expect((await audit([failed, restored])).Failures).toMatch(/^not met: Passed again, but/)
  })

  test('does not make up for the drill of its month', async () => {
    const drills = [await drill('restore', '07-01'), explained, await drill('restore', '09-01')]
    expect((await audit(drills, { evidence: { every: 'month' } })).RTO).toMatch(/^overdue: .*1 Aug/)
  })

  const incomplete = (drill: VerifiedRun): VerifiedRun => ({
    ...drill,
    run: { ...drill.run, problems: [{ kind: 'incomplete', text: 'shard 2/2 is missing' }] },
  })

  test.each([
    ['flaky', endedAs('flaky', restored)],
    ['incomplete', incomplete(restored)],
  ] as const)('stays open after a pass that is %s', async (_, pass) => {
    expect((await audit([explained, pass])).Failures).toMatch(/^not met: Not corrected/)
  })

  test('is a new finding when it returns after its correction', async () => {
    expect((await audit([explained, restored, late])).Failures).toMatch(/^not met: Not corrected/)
  })

  test('is not replaced by a later run that has measured nothing', async () => {
    const unsure = endedAs('error', await drill('restore', '08-26'))
    expect((await audit([restored, late, unsure])).RTO).toMatch(/^not met/)
  })

  test('is not replaced by a second attempt that has measured nothing', async () => {
    const earlier = late.run.scenarios.map(({ verdict }) => ({ folder: '', outcome: verdict }))
    const twice = editRun(endedAs('error', restored), () => ({ earlier }))
    expect((await audit([restored, twice])).RTO).toMatch(/^not met/)
  })

  test('is not closed by a pass in the same run', async () => {
    const scenarios = [...explained.run.scenarios, ...restored.run.scenarios]
    const both = { ...explained, run: { ...explained.run, scenarios } }
    expect((await audit([both])).Failures).toMatch(/^not met: Not corrected/)
  })

  test('is not excused by a due date', async () => {
    const planned = actions.map((row) => ({ ...row, due: '1 March 2027' }))
    const drills = [{ ...early, review: { ...early.review, actions: planned } }]
    expect((await audit(drills)).Failures).toMatch(/^not met: Not corrected/)
  })

  test('is not closed by the review of an unsigned or incomplete run', async () => {
    const done = actions.map((row) => ({ ...row, due: 'done' }))
    const later = { ...restored, review: { ...restored.review, actions: done } }
    expect((await audit([early, later])).Failures).toMatch(MET)
    expect((await audit([early, unsigned(later)])).Failures).toMatch(/^not met/)
    expect((await audit([early, incomplete(later)])).Failures).toMatch(/^not met/)
  })

  test('is still reported in the period of its correction', async () => {
    expect((await audit([explained, restored])).Failures).toContain('1 closed')
  })

  test('stays open after a pass of a changed system that nothing explains', async () => {
    expect((await audit([early, other], shamir)).Failures).toMatch(/^not met: Passed again, but/)
  })

  test('stays open after a pass whose only change is a stricter limit', async () => {
    const stricter = await drill('restore', '08-18', {
      objectives: { ...OBJECTIVES, rto: '29min' },
    })
    expect((await audit([early, stricter])).Failures).toMatch(/^not met: Passed again, but/)
  })

  test.each([{ rpo: '3h' }, { rto: '3h' }])(
    'stays open after a pass with %o, because a step has failed',
    async (limit) => {
      const team = { objectives: { ...OBJECTIVES, ...limit } }
      const drills = [early, await drill('restore', '08-18', team)]
      expect((await audit(drills, team)).Failures).toMatch(/^not met: Passed again, but/)
    },
  )

  test('that was an error of vault-drill is no finding, and hides no pass', async () => {
    expect(await audit([restored, endedAs('error', late)])).toMatchObject({
      RTO: expect.stringMatching(MET),
      Failures: 'met: There is no finding.',
    })
  })
})

describe('a time beyond its limit on a busy host', async () => {
  const server = { raft: { 'performance-multiplier': 1 } }
  const team = { server, objectives: { ...OBJECTIVES, failover: '5s' } }
  const slow = (record: RunRecord) => bad(0, 9000)(record as DrillRecord)
  const busy = { ...(await drill('busy failover', '08-10', team, slow)), isSigned: false }

  test('is not hidden behind an older pass, even if it is unsigned', async () => {
    const { Failover } = await audit([await drill('failover', '08-01', team), busy], team)
    expect(Failover).toMatch(/^not met: Failover.*limit 5 s/)
  })

  test('counts if it is a later outage', async () => {
    const relapse = (record: RunRecord) => bad(8500, 14_500)(record as DrillRecord)
    const failed = await drill('failover', '08-10', team, relapse)
    expect((await audit([failed], team)).Failover).toMatch(/^not met: Failover missed.*limit 5 s/)
    const looser = { ...team, objectives: { ...OBJECTIVES, failover: '30s' } }
    const passed = await drill('failover', '08-10', looser, relapse)
    expect((await audit([passed], team)).Failover).toMatch(/^not met: Failover missed.*limit 5 s/)
  })

  test.each(['4s', '6s'])('counts too if its run had a limit of %s', async (failover) => {
    const other = { ...team, objectives: { ...OBJECTIVES, failover } }
    const drills = [
      await drill('failover', '08-01', team),
      await drill('busy failover', '08-10', other, slow),
    ]
    expect((await audit(drills, team)).Failover).toMatch(/^not met/)
  })

  test('is replaced by a newer signed pass, and still counted', async () => {
    const drills = [busy, await drill('failover', '08-20', team)]
    const policy = await readPolicy(loadProject(writeProject(home, team)), PLANNERS)
    const row = buildAudit(drills, policy, PERIOD).rows[2] as Row
    expect([row.status, countPasses(row)]).toEqual(['met', '1 of 2'])
  })
})

test.each([
  [20, 'met', '1 of 1'],
  [40, 'not met', '0 of 1'],
])('after a pass in %i min with a looser limit, the RTO is %s', async (took, status, passes) => {
  const team = { site: { 'provisioning-time': `${took}min` } }
  const slow = await drill('restore', '08-20', {
    ...team,
    objectives: { ...OBJECTIVES, rto: '2h' },
  })
  const policy = await readPolicy(loadProject(writeProject(home, team)), PLANNERS)
  // The first restore had no provisioning time, so it is no attempt on today's system.
  const row = buildAudit([restored, slow], policy, PERIOD).rows[0] as Row
  expect([row.status, countPasses(row), row.time?.limitMs]).toEqual([status, passes, minutes(30)])
})

test.each([
  ['an unsigned pass before the period', '06-20', false, 0, MET],
  ['an unsigned pass in the period', '07-20', false, 0, /^not met/],
  ['a signed pass before the period', '06-20', true, 0, /^not met/],
  ['an unsigned failure before the period', '06-20', false, 1, /^not met/],
  ['a run after the period', '10-20', false, 0, /^not met/],
] as const)('the records, if %s is invalid', async (_, day, isSigned, exitCode, status) => {
  const file = { ...restored.run.file, started: `2026-${day}T09:00:00Z`, exitCode }
  const problems = [{ kind: 'invalid', text: 'review.md was changed' } as const]
  const invalid = { ...restored, isSigned, run: { ...restored.run, file, problems } }
  expect((await audit([invalid, restored])).Records).toMatch(status)
})

test('a project that names its backups has a row for their restore', async () => {
  const team = { backups: { every: '30min', location: 's3://acme/' } }
  expect((await audit([restored])).Restore).toBeUndefined()
  expect((await audit([restored], team)).Restore).toMatch(/^not measured/)
  const tested = await drill('snapshot', '08-03', team)
  expect((await audit([tested], team)).Restore).toMatch(/^met: Restore: 7.76 s/)
  expect((await audit([await drill('snapshot', '08-03')], team)).Restore).toMatch(/^system changed/)
})

describe('the RPO of a project that names its backups', async () => {
  const backups = { every: '30min', location: 's3://acme/' }
  const team = { ...requiring('scenarios: [full-restore]'), backups }
  const [restore, gaps] = [
    await drill('restore', '08-18', team),
    await drill('gaps', '09-01', team),
  ]
  const UNMEASURED = /^not measured: .*Run "vault-drill snapshot rpo", and sign the run.$/

  test.each<[string, VerifiedRun[], RegExp]>([
    ['needs a measurement', [restore], UNMEASURED],
    ['needs a signed one', [restore, unsigned(gaps)], UNMEASURED],
    ['needs one of its own location', [restore, await drill('gaps', '09-01')], UNMEASURED],
    ['is met with the real gap', [restore, gaps], /^met: .*RPO: 1 h/],
  ])('%s', async (_, drills, says) => {
    const { RPO, Plan, RTO } = await audit(drills, team)
    expect([RPO, Plan, RTO]).toEqual([says, says, MET].map((each) => expect.stringMatching(each)))
  })

  test('is still missed by the stated interval', async () => {
    const slow = { ...team, backups: { ...backups, every: '3h' } }
    expect((await audit([restore], slow)).RPO).toMatch(/^not met/)
  })
})

describe('a project with a runbook of its own', () => {
  const owning = (name: string, more?: Settings) => ({
    runbook: { procedures: { [name]: 'a.md' } },
    files: { 'a.md': '# Ours\n\n```sh\ntrue\n```\n' },
    evidence: { standards: ['soc2'] },
    ...more,
  })

  test.each([
    ['start-nodes', /^not measured: .*built-in restore-cluster, but the team has its own runbook/],
    ['restore-cluster', /^met: .*The team's own restore-cluster ran, with the built-in backup/],
    ['check-backup', /^met: .*The built-in .* ran, and no procedure of the team/],
  ])('that has %s', async (name, says) => {
    const { RTO, RPO } = await audit([await drill('restore', '08-18', owning(name))], owning(name))
    expect([RTO, RPO]).toEqual(Array(2).fill(expect.stringMatching(says)))
  })

  test('has evidence of a tested recovery while another row is open', async () => {
    const team = owning('restore-cluster', { backups: { every: '30min', location: 's3://acme/' } })
    const policy = await readPolicy(loadProject(writeProject(home, team)), PLANNERS)
    const { clauses, isMet } = buildAudit([await drill('restore', '08-18', team)], policy, PERIOD)
    expect([isMet, ...clauses.map(({ evidence }) => Boolean(evidence))]).toEqual([
      false,
      true,
      false,
    ])
  })
})

test('a night that could not be collected is an attempt, and proves nothing', async () => {
  const night = { job: 'drill', isNight: true, conclusion: 'success' }
  const expected = [
    { ...night, id: 'a', at: '2026-08-17T03:17:00.000Z', problem: 'it has expired' },
    { ...night, id: 'b', at: '2026-08-18T03:17:00.000Z', folder: basename(restored.run.folder) },
    {
      ...night,
      id: 'c',
      at: '2026-08-19T03:17:00.000Z',
      job: 'backups',
      problem: 'it has expired',
    },
  ]
  const collections = [{ format: 4, source: '', lastNumbers: {}, expected, ...PERIOD } as const]
  const policy = await readPolicy(loadProject(writeProject(home)), PLANNERS)
  const judge = (...drills: VerifiedRun[]) =>
    buildAudit(drills, policy, PERIOD, { collections }).rows[0] as Row
  expect([countPasses(judge(restored)), judge().status]).toEqual(['1 of 2', 'not measured'])
})

test.each([
  ['an empty location', 'backups/.keep'],
  ['an empty file', 'backups/a.snap'],
])('%s replaces an earlier restore of the real backup', async (_, file) => {
  const backups = { location: 'backups' }
  const team = { server: { product: 'openbao' }, backups, files: { [file]: '' } }
  const project = writeProject(home, team)
  await callDrill(['snapshot', 'test', '--project', project, '--out', join(project, 'reports')])
  const failed = await verifyRun(join(project, 'reports/latest'), KINDS)
  Object.assign(failed.run.file, { started: '2026-08-10T09:00:00Z' })
  const pass = (day: string) =>
    drill('snapshot', day, team, (record) => ({
      ...record,
      plan: { ...record.plan, product: 'openbao' },
    }))
  expect((await audit([await pass('08-03'), failed], team)).Restore).toMatch(/^not met/)
  // The failed test knows no release, which is not a change.
  expect(await audit([failed, await pass('08-20')], team)).toMatchObject({
    Restore: expect.stringMatching(MET),
    Failures: expect.stringMatching(/^not met: Passed again, but/),
  })
})

test.each([
  ['2026-09-30', MET],
  ['1 March 2027', MET],
  ['2026-09-29', /^not met/],
  ['soon', /^not met/],
])('a finding that is due on "%s"', async (due, status) => {
  const actions = [{ failure: 'an old phone list', action: '', owner: '', due, id: '' }]
  expect(
    (await audit([{ ...restored, review: { ...restored.review, actions } }])).Failures,
  ).toMatch(status)
})

test.each<[string, rpo: string, day: string, Settings, RegExp]>([
  ['replaces the assumed interval', '2h', '09-01', {}, /^met: RPO: 1 h.*real backups/],
  ['can miss the RPO', '45min', '09-01', {}, /^not met: RPO missed: 1 h/],
  [
    'of another location is ignored',
    '2h',
    '09-01',
    { backups: { location: 's3://other/' } },
    /assumed/,
  ],
  [
    'at another endpoint is ignored',
    '2h',
    '09-01',
    { backups: { endpoint: 'http://localhost:9000' } },
    /assumed/,
  ],
  ['of long ago is ignored', '2h', '01-01', {}, /assumed/],
])('the measured gap %s', async (_, rpo, day, measured, row) => {
  const team = { objectives: { ...OBJECTIVES, rpo } }
  const drills = [await drill('restore', '08-18', team), await drill('gaps', day, measured)]
  expect((await audit(drills, team)).RPO).toMatch(row)
})

test.each([
  ['a single file does not shorten the assumed interval', 1, /30 min assumed between.*cover only/],
  ['an empty location misses the RPO', 0, /^not met: The real backups/],
])('%s', async (_, kept, row) => {
  const listed = await drill('gaps', '09-02', {}, (record) => ({
    ...record,
    events: record.events.map((each) =>
      each.type === 'listing'
        ? { ...each, files: each.files.slice(each.files.length - kept) }
        : each,
    ),
  }))
  expect((await audit([restored, await drill('gaps', '09-01'), listed])).RPO).toMatch(row)
})

test.each([
  [11, /assumed between/],
  [12, /real backups/],
])('a period of %i h may replace the assumed interval only from 12 h', async (length, row) => {
  const listed = await drill('gaps', '09-01')
  for (const { plan } of listed.run.scenarios) {
    plan.objectives = plan.objectives.map((each) =>
      each.kind === 'location' ? { ...each, periodMs: length * 3_600_000 } : each,
    )
  }
  const team = { backups: { every: '2h' }, objectives: { ...OBJECTIVES, rpo: '3h' } }
  expect((await audit([await drill('restore', '08-18', team), listed], team)).RPO).toMatch(row)
})

describe('of several listings of the real backups', async () => {
  /** The kept listing, with this longest gap in this period. */
  const list = async (day: string, gapMs: number, periodMs = hours(24)) =>
    editRun(await drill('gaps', day), ({ plan, verdict }) => ({
      plan: {
        ...plan,
        objectives: plan.objectives.map((each) =>
          each.kind === 'location' ? { ...each, periodMs } : each,
        ),
      },
      verdict: {
        ...verdict,
        objectives: verdict.objectives.map((each) =>
          each.id === 'gap' ? { ...each, value: gapMs } : each,
        ),
      },
    }))
  const [long, short] = [await list('09-01', hours(3)), await list('09-02', hours(1))]
  const [brief, longAgain] = [
    await list('09-02', hours(1), hours(12)),
    await list('09-03', hours(3)),
  ]
  const [SHORT, LONG] = [/^met: RPO: 1 h/, /^not met: RPO missed: 3 h/]

  test.each<[string, VerifiedRun[], RegExp]>([
    ['a newer signed one shortens the gap', [long, short], SHORT],
    ['an unsigned one does not shorten the gap', [long, unsigned(short)], LONG],
    ['one of a shorter period does not shorten the gap', [long, brief], LONG],
    [
      'one that ended with an error does not shorten the gap',
      [long, endedAs('error', short)],
      LONG,
    ],
    ['an unsigned one lengthens the gap', [short, unsigned(longAgain)], LONG],
  ])('%s', async (_, listings, row) => {
    expect((await audit([restored, ...listings])).RPO).toMatch(row)
  })

  test.each([
    ['short', short, MET],
    ['long', long, /^not met: .*3 h/],
  ])('a %s gap also decides a requirement with an RPO', async (_, listing, row) => {
    expect((await audit([restored, listing], requiring('scenarios: [full-restore]'))).Plan).toMatch(
      row,
    )
  })
})

describe('a requirement for a restore', async () => {
  const team = requiring('scenarios: [full-restore]')
  const failed = await drill('failed restore', '08-25')
  const withVerdict = (change: Partial<Verdict>) =>
    editRun(restored, ({ verdict }) => ({ verdict: { ...verdict, ...change } }))
  const withPlan = (edit: (plan: ScenarioRun['plan']) => object) =>
    editRun(restored, ({ plan }) => ({ plan: { ...plan, ...edit(plan) } }))
  const informational = withPlan(({ objectives }) => ({
    objectives: objectives.map((each) => ({ ...each, isInformational: true })),
  }))

  test.each<[string, VerifiedRun[], RegExp, Settings?]>([
    ['a pass', [restored], MET],
    ['a later failure', [restored, failed], /^not met/],
    ['a later error of vault-drill', [restored, endedAs('error', failed)], MET],
    ['a failure that met each limit', [withVerdict({ result: 'failed' })], /^not met/],
    [
      'an inconclusive run that met each limit',
      [withVerdict({ result: 'inconclusive' })],
      /^not measured/,
    ],
    [
      'a run without its setup',
      [withPlan(() => ({ setup: [] }))],
      /^system changed: .*which system/,
    ],
    ['a run with informational limits', [informational], /^system changed: .*did not enforce/],
    ['a shorter backup interval', [restored], MET, { backups: { every: '20min' } }],
    [
      'a longer backup interval',
      [restored],
      /^system changed: .*backup interval/,
      { backups: { every: '1h' } },
    ],
    [
      'a new provisioning time',
      [restored],
      /^system changed: .*provisioning time/,
      { site: { 'provisioning-time': '3min' } },
    ],
    ['a looser limit', [restored], MET, { objectives: { ...OBJECTIVES, rto: '1h' } }],
    [
      'a stricter limit',
      [restored],
      /^system changed: .*limit for/,
      { objectives: { ...OBJECTIVES, rto: '20min' } },
    ],
  ])('after %s', async (...[, drills, status, change]) => {
    expect((await audit(drills, { ...team, ...change })).Plan).toMatch(status)
  })
})

describe('the SLO', async () => {
  const at = (rate: number) => ({ objectives: { ...OBJECTIVES, latency: { p99: '50ms', rate } } })
  const passed = await drill('load', '08-18', at(90))
  /** The same run with another verdict, in which the last latency has another result. */
  const ended = (change: Partial<Verdict>, latency: Partial<ObjectiveResult> = {}) =>
    editRun(passed, ({ verdict }) => {
      const last = verdict.objectives.findLast(({ kind }) => kind === 'latency')
      const objectives = verdict.objectives.map((each) =>
        each === last ? { ...each, ...latency } : each,
      )
      return { verdict: { ...verdict, ...change, objectives } }
    })
  const UNSURE = { result: 'inconclusive' } as const
  const SLOW = { value: 900, low: 900 }

  test.each<[string, VerifiedRun, RegExp, rate?: number]>([
    ['a pass', passed, MET],
    ['a pass at a lower rate', passed, /^system changed: .*lower request rate/, 900],
    ['one missed latency', ended({ result: 'failed' }, { result: 'missed' }), /^not met/],
    ['one inconclusive latency', ended(UNSURE, UNSURE), /^not measured/],
    ['a slow latency in an inconclusive run', ended(UNSURE, { ...UNSURE, ...SLOW }), /^not met/],
    [
      'a failure for another reason',
      ended({ result: 'failed', reasons: ['lost-write'] }),
      /^not met/,
    ],
  ])('after %s', async (...[, run, status, rate = 90]) => {
    expect((await audit([run], at(rate))).SLO).toMatch(status)
  })
})

type TotalLoss = Exclude<Disaster, { kind: 'leader-loss' }>
const LOST = { result: 'missed', because: 'the data is lost' } as const

test.each<[string, string, (real: TotalLoss) => TotalLoss[], RegExp]>([
  ['RTO', 'no procedure', (real) => [{ ...real, procedures: [] }], /^not measured: .*no procedure/],
  [
    'RPO',
    'lost data',
    (real) => [{ ...real, rpo: { ...real.rpo, ...LOST } }],
    /^not met: The data/,
  ],
  [
    'RTO',
    'a second, failed restore',
    (real) => [real, { ...real, rto: { ...real.rto, ...LOST, value: 1 } }],
    /^not met/,
  ],
])('the %s of a run with %s', async (key, _, edit, status) => {
  const edited = editRun(restored, ({ verdict }) => ({
    verdict: { ...verdict, disasters: edit(verdict.disasters?.[0] as TotalLoss) },
  }))
  expect((await audit([edited]))[key]).toMatch(status)
})

test('a watch that expected no failover does not prove the failover', async () => {
  const clusters = { staging: { address: 'https://secrets:8443', path: 'apps/drill' } }
  const team = { clusters, objectives: { ...OBJECTIVES, failover: '30s' } }
  const watched = editRun(await drill('watched crash', '09-15', team), ({ plan }) => ({
    plan: { ...plan, watch: { ...(plan as WatchPlan).watch, expects: undefined } },
  }))
  expect((await audit([watched], team)).Failover).toMatch(/^not measured: .*--expect failover/)
})

test('a failed measurement is closed by an explanation and a pass', async () => {
  const failed = await drill('gaps', '09-01', { objectives: { ...OBJECTIVES, rpo: '45min' } })
  expect((await audit([failed])).Failures).toMatch(/^not met/)
  const passed = await drill('gaps', '09-02')
  // The kept record is older than this objective.
  for (const { plan } of passed.run.scenarios) {
    plan.objectives = [...plan.objectives, { id: 'expected-data', kind: 'expected-data' }]
  }
  const actions = failed.review.actions.map((row) => ({ ...row, action: 'Raise the RPO' }))
  const explained = { ...failed, review: { ...failed.review, actions } }
  expect((await audit([failed, passed], { backups: {} })).Failures).toMatch(/^not met/)
  expect((await audit([explained, passed], { backups: {} })).Failures).toMatch(MET)
})

test('a cluster of unknown size proves no objective of a project that states its data', async () => {
  const clusters = { staging: { address: 'https://secrets:8443', path: 'apps/drill' } }
  const team = { clusters, objectives: { ...OBJECTIVES, failover: '30s' } }
  const drills = [await drill('watched crash', '09-15', team)]
  expect((await audit(drills, team)).Failover).toMatch(MET)
  const large = { ...team, data: { bytes: '1GB' } }
  expect((await audit(drills, large)).Failover).toMatch(/^not measured: .*sets "data"/)
  const strict = { ...large, objectives: { ...OBJECTIVES, failover: '5s' } }
  expect((await audit(drills, strict)).Failover).toMatch(/^not met/)
})

describe('a watched cluster', () => {
  const staging = { address: 'https://secrets:8443', path: 'apps/drill' }
  const team = { clusters: { staging }, objectives: { ...OBJECTIVES, failover: '5s' } }

  test('keeps its miss under a new name', async () => {
    const drills = [
      await drill('watched crash', '09-15', team),
      await drill('failover', '09-16', team),
    ]
    expect((await audit(drills, { ...team, clusters: { stage: staging } })).Failover).toMatch(
      /^not met/,
    )
    expect((await audit(drills, { ...team, clusters: {} })).Failover).toMatch(MET)
  })

  test('is not hidden behind a newer and faster sandbox', async () => {
    const loose = { ...team, objectives: { ...OBJECTIVES, failover: '30s' } }
    const drills = [
      await drill('watched crash', '09-15', loose),
      await drill('failover', '09-16', loose),
    ]
    expect((await audit(drills, loose)).Failover).toMatch(/^met: Failover: 9–10 s/)
  })

  test.each([
    ['2.0.1', MET],
    ['1.21.4', /^system changed: .*release was 2.0.1/],
  ])('must have run the release %s of the project', async (version, says) => {
    const pinned = { ...team, objectives: OBJECTIVES, server: { version } }
    const drills = [await drill('watched total loss', '09-15', pinned)]
    expect((await audit(drills, pinned)).RTO).toMatch(says)
  })

  // The outage took 70 s, with or without the provisioning of hosts.
  test.each([
    ['28min', /^met: RTO: 28 min to 29 min 10 s/],
    ['29min', /^not measured: RTO inconclusive.*provisioning/],
    ['40min', /^not met: RTO missed/],
  ])('is held to a provisioning time of %s', async (time, says) => {
    const drills = [await drill('watched total loss', '09-15', team)]
    expect((await audit(drills, { ...team, site: { 'provisioning-time': time } })).RTO).toMatch(
      says,
    )
  })
})

test('a watched crash is known by the Raft timing of vault.hcl', async () => {
  const clusters = { staging: { address: 'https://secrets:8443', path: 'apps/drill' } }
  const judge = async (multiplier: number) => {
    const config = `storage "raft" {\n  path = "/opt/vault/data"\n  performance_multiplier = ${multiplier}\n}\nlistener "tcp" {\n  address = "0.0.0.0:8200"\n  tls_disable = true\n}\n`
    const objectives = { ...OBJECTIVES, failover: '30s' }
    const team = { clusters, objectives, server: { config: 'a.hcl' }, files: { 'a.hcl': config } }
    return (await audit([await drill('watched crash', '09-15', team)], team)).Failover
  }
  // The election took 8.5 s.
  expect(await judge(9)).toMatch(MET)
  expect(await judge(10)).toMatch(/^not measured: .*performance_multiplier/)
})

describe('the miss of a scenario that the project does not list', async () => {
  const server = { raft: { 'performance-multiplier': 1 } }
  const team = { server, objectives: { ...OBJECTIVES, failover: '5s' } }
  const mine = (day: string, change = (record: DrillRecord) => record) =>
    drill('failover', day, team, (record) => {
      const { plan, ...rest } = change({ ...(record as DrillRecord), host: [] })
      return { ...rest, plan: { ...plan, name: 'mine' } }
    })
  const [missed, passed] = [await mine('07-10', bad(0, 7000)), await mine('09-10')]
  const usual = await Promise.all(
    ['07-20', '08-20', '09-20'].map((day) => drill('failover', day, team)),
  )

  test('does not expire within the period', async () => {
    const monthly = { ...team, evidence: { every: 'month' } }
    expect((await audit(usual, monthly)).Failover).toMatch(MET)
    expect((await audit([missed, ...usual], monthly)).Failover).toMatch(/^not met/)
  })

  test('is replaced by its own signed pass, which proves nothing', async () => {
    const judge = async (...drills: VerifiedRun[]) =>
      (await audit([missed, ...drills], team)).Failover
    expect(await judge(passed)).toMatch(/^not measured: .*not listed/)
    expect(await judge(passed, ...usual.slice(-1))).toMatch(MET)
    expect(await judge({ ...passed, isSigned: false }, ...usual.slice(-1))).toMatch(/^not met/)
  })
})

test('a snapshot test proves a requirement only with a limit on the age of the snapshot', async () => {
  const team = requiring('scenarios: [snapshot-test]')
  const anyAge = await drill('snapshot', '08-03', {}, ({ plan, ...record }) => {
    const objectives = plan.objectives.map((each) =>
      each.kind === 'snapshot-age' ? { ...each, maxAgeMs: undefined } : each,
    )
    return { ...record, plan: { ...plan, objectives } }
  })
  expect((await audit([anyAge], team)).Plan).toContain('"Snapshot age" was not set')
  expect((await audit([await drill('snapshot', '08-03')], team)).Plan).toMatch(MET)
})

test.each([
  [{ kind: 'newest' }, /^not met: Snapshot age: .* looser limit/],
  [{ kind: 'random', of: 9 }, MET],
])('a later test of an old snapshot, %o, with a long --max-age', async (choice, status) => {
  const stale = await drill('snapshot', '09-20', {}, ({ plan, ...record }) => {
    const objectives = plan.objectives.map((each) =>
      each.kind === 'snapshot-age' ? { ...each, maxAgeMs: hours(720) } : each,
    )
    const backup = { ...SnapshotPlan.parse(plan).backup, choice, savedAt: '2026-09-01T00:00:00Z' }
    return { ...record, plan: { ...plan, objectives, backup } }
  })
  const drills = [await drill('snapshot', '08-03'), stale]
  expect((await audit(drills, requiring('scenarios: [snapshot-test]'))).Plan).toMatch(status)
})

test.each([
  ['on: staging, scenarios: [watch:failover]', MET],
  ['on: staging, scenarios: [watch:restore]', /^not measured/],
  ['on: production, scenarios: [watch:failover]', /^not measured/],
])('a watched failover of staging, for "%s"', async (keys, status) => {
  const staging = { address: 'https://secrets:8443', path: 'apps/drill' }
  const team = { ...requiring(keys), clusters: { staging, production: staging } }
  expect((await audit([await drill('watched step-down', '09-15', team)], team)).Plan).toMatch(
    status,
  )
})

test.each([
  [{ scenarios: ['leader-crash'], failover: '5s' }, ['Failover in leader-crash on docker']],
  [{ scenarios: ['leader-crash'], failover: '31s' }, []],
  [{ failover: '5s' }, ['Failover on docker, by its own limit']],
  [{ failover: '31s' }, []],
])('only an override that is stricter than 30 s adds a row: %j', async (override, added) => {
  const objectives = {
    ...OBJECTIVES,
    failover: '30s',
    overrides: [{ ...override, target: 'docker' }],
  }
  const { demands } = await readPolicy(loadProject(writeProject(home, { objectives })), PLANNERS)
  expect(demands.slice(2).map(({ title }) => title)).toEqual(['Failover', ...added])
  expect(demands[2]?.target).toBe('30 s')
})

test.each<[Replayed, string, RegExp]>([
  ['watched crash', 'Failover', /^met: Failover: /],
  ['watched step-down', 'Failover', /^not measured: .*did not see the leader crash.*SIGKILL/],
  ['watched total loss', 'RTO', /^met: RTO: /],
  ['watched total loss', 'RPO', /^met: RPO: /],
  ['watched rollback', 'RTO', /^not measured: .*delete the data of all nodes/],
  ['watched rollback', 'RPO', /^not measured/],
])('after a %s, the row %s is %s', async (what, key, says) => {
  const clusters = { staging: { address: 'https://secrets:8443', path: 'apps/drill' } }
  const team = { clusters, objectives: { ...OBJECTIVES, failover: '30s' } }
  expect((await audit([await drill(what, '09-15', team)], team))[key]).toMatch(says)
})

test('a run in Docker is no result for a limit in Kubernetes', async () => {
  const overrides = [{ scenarios: ['full-restore'], target: 'kubernetes', rto: '20min' }]
  const project = loadProject(writeProject(home, { objectives: { ...OBJECTIVES, overrides } }))
  const { rows } = buildAudit([restored], await readPolicy(project, PLANNERS), PERIOD)
  const rtos = rows.filter(({ title }) => title.startsWith('RTO'))
  expect(rtos.map((row) => [row.title, row.status, countPasses(row)])).toEqual([
    ['RTO of the cluster', 'met', '1 of 1'],
    ['RTO of the cluster in full-restore on kubernetes', 'not measured', '0 of 0'],
  ])
})

test('an informational RTO keeps its row, which is never met', async () => {
  const objectives = { ...OBJECTIVES, rto: { limit: '30min', informational: true } }
  expect((await audit([restored], { objectives })).RTO).toMatch(/^not measured: .*informational/)
})

test("a user's scenario is no evidence for the built-in one of its name", async () => {
  const record = await replay('restore', '2026-08-18T09:00Z', writeProject(home))
  const own = await verifyRun(writeRun(home, [record], { userScenarios: ['full-restore'] }), KINDS)
  expect((await audit([{ ...own, isSigned: true }])).RTO).toMatch(/^not measured/)
})

test.each([
  ['scenarios: [leader-crsh]', 'there is no scenario "leader-crsh"; did you mean "leader-crash"?'],
  [
    'limit: 7s, scenarios: [leader-crash]',
    'leader-crash has no limit that equals the required 7 s',
  ],
  ['limit: soon, scenarios: [leader-crash]', 'expected a duration'],
  ['scenarios: []', 'name the "scenarios" that test it'],
  ['scenarios: [watch:failover]', 'needs "on"'],
])('a requirement with "%s" is refused, with its line', async (keys, why) => {
  await expect(audit([], requiring(keys))).rejects.toThrow(
    new RegExp(`plan.yaml:2: .*${RegExp.escape(why)}`),
  )
})

test('a required snapshot test asks for the location that the project does not name', async () => {
  const tested = await drill('snapshot', '09-01', { backups: { location: 's3://acme/' } })
  const rows = await audit([tested], requiring('scenarios: [snapshot-test]'))
  expect(Object.values(rows)).toContainEqual(
    expect.stringMatching(/^system changed: .*s3:..acme.*has no backups.location/),
  )
})

describe('the newest real backup', async () => {
  const SAME = { product: 'vault', version: '2.0.1', voters: 3, seal: 'awskms' } as const
  const backup = (day: string, facts: ClusterFacts = {}, settings?: Settings) =>
    drill('snapshot', day, settings, (record) => {
      const plan = record.plan as SnapshotPlan
      return {
        ...record,
        plan: { ...plan, backup: { ...plan.backup, cluster: { ...SAME, ...facts } } },
      }
    })
  const [five, later] = [await backup('09-01', { voters: 5 }), await backup('09-02')]
  const judge = async (...backups: VerifiedRun[]) => (await audit([restored, ...backups])).Drills

  test('holds back the report while the drills had another cluster', async () => {
    expect(await judge(five)).toMatch(/^not met: .* has 5 voters, but the drills used 3 voters/)
    expect(await judge({ ...five, isSigned: false })).toMatch(/^not met/)
    expect(await judge(five, { ...later, isSigned: false })).toMatch(/^not met/)
    expect(await judge(five, later)).toMatch(MET)
    expect(await judge(await backup('09-01', { version: '2.0.3' }))).toMatch(MET)
  })

  test('holds back the clauses of a standard too', async () => {
    const team = { evidence: { standards: ['iso27001'] } }
    const policy = await readPolicy(loadProject(writeProject(home, team)), PLANNERS)
    const isShown = (backup: VerifiedRun) =>
      buildAudit([restored, backup], policy, PERIOD).clauses[0]?.evidence !== undefined
    expect([isShown(later), isShown(five)]).toEqual([true, false])
  })

  test('is that of the location of the project', async () => {
    const at = (location: string) => ({ backups: { every: '30min', location } })
    const drills = [
      await drill('restore', '08-18', at('s3://acme/')),
      await backup('09-01', { voters: 5 }, at('s3://acme-test/')),
    ]
    expect((await audit(drills, at('s3://acme/'))).Drills).toBeUndefined()
  })

  test.each([
    ['s3://acme/', true],
    ['s3://acme/a.snap', true],
    ['-', true],
    ['s3://acme/ at http://localhost:9000', false],
  ])('that was read from "%s" is compared with the drills: %s', async (value, isCompared) => {
    const team = { backups: { every: '30min', location: 's3://acme/' } }
    const read = editRun(five, ({ plan }) => ({
      plan: { ...plan, setup: [{ part: 'backup location', value }] },
    }))
    const rows = await audit([await drill('restore', '08-18', team), read], team)
    expect('Drills' in rows).toBe(isCompared)
  })

  test("may differ as far as the project's file accepts it", async () => {
    const [, id = ''] = /ID (\w+)/.exec((await judge(five)) ?? '') ?? []
    const policy = await readPolicy(loadProject(writeProject(home)), PLANNERS)
    const entry = { place: '', runs: [], differences: [id], action: '', owner: 'Ada', due: 'done' }
    const isMet = (cause: string) =>
      buildAudit([restored, five], policy, PERIOD, { entries: [{ ...entry, cause }] }).isMet
    expect([isMet('A small runner'), isMet('TBD')]).toEqual([true, false])
  })

  test('may differ as far as a signed review accepts it', async () => {
    const [, id = ''] = /ID (\w+)/.exec((await judge(five)) ?? '') ?? []
    const actions = [{ id, failure: 'Voters', action: 'Small runner', owner: 'Ada', due: 'done' }]
    const accepted = { ...five, review: { ...five.review, actions } }
    expect(await judge(accepted)).toMatch(/^met: .*5 voters.*Small runner/)
    expect(await judge({ ...accepted, isSigned: false })).toMatch(/^not met/)
    for (const cell of [{ action: '' }, { due: '1 March 2027' }]) {
      const review = { ...five.review, actions: actions.map((row) => ({ ...row, ...cell })) }
      expect(await judge({ ...five, review })).toMatch(/^not met/)
    }
    expect(await judge(accepted, await backup('09-03', { voters: 7 }))).toMatch(/^not met/)
  })
})

test.each([
  [{ backups: { every: '30min', location: 's3://other/' } }, 'backup location'],
  [{ site: { hosts: ['a', 'b', 'c'] } }, 'list of hosts'],
])('a drill does not count after the project got %j', async (settings, part) => {
  expect((await audit([restored], settings)).RTO).toContain(`does not count: the ${part} was`)
})

test('the first sentence of a row says what was not measured', async () => {
  const policy = await readPolicy(loadProject(writeProject(home)), PLANNERS)
  const [first] = buildAudit([restored], policy, PERIOD).rows[0]?.sentences ?? []
  expect(first).toMatch(/% of this time is assumed\. The built-in .*restore-cluster.* ran/)
})

describe('the summary of an audit', async () => {
  const policy = await readPolicy(loadProject(writeProject(home)), PLANNERS)
  const failed = await drill('failed restore', '08-25')

  test.each<[string, VerifiedRun[], string]>([
    ['All 4 requirements are met', [restored], 'All results come from a sandbox'],
    ['3 of 4 requirements are not met', [restored, failed], 'Not met: “RTO of the cluster”, “RPO”'],
  ])('has the headline "%s"', (title, drills, says) => {
    const sentence = expect.stringContaining(says)
    expect(summarizeAudit(buildAudit(drills, policy, PERIOD))).toEqual({ title, sentence })
  })

  test('has the unsigned failure of a scenario without a row, and not its unsigned pass', async () => {
    const mine = async (holds: boolean) => {
      const record = checkRecord('mine', { holds, started: '2026-08-20T09:00:00.000Z' })
      return verifyRun(writeRun(home, [record], { userScenarios: ['mine'] }), KINDS)
    }
    const { otherScenarios } = buildAudit([await mine(false), await mine(true)], policy, PERIOD)
    expect(otherScenarios.map(({ passed }) => passed)).toEqual(['0 of 1'])
  })
})

describe('the first page', async () => {
  const team = { objectives: { ...OBJECTIVES, failover: '30s' } }
  const read = async (drills: readonly VerifiedRun[], settings: Settings = team) => {
    const policy = await readPolicy(loadProject(writeProject(home, settings)), PLANNERS)
    const { text } = renderFirstPage(buildAudit(drills, policy, PERIOD))
    return text.replaceAll(/<svg.*?<\/svg>|<[^>]+>/gs, ' ').replaceAll(/\s+/g, ' ')
  }
  const failed = await drill('failed restore', '08-11')

  test('has each number beside its limit, and says what was real', async () => {
    const page = await read([restored])
    expect(page).toContain('4 min 35 s met on 18 Aug 2026 limit 30 min · worst attempt 4 min 35 s')
    expect(page).toContain('Failover no result not measured limit 30 s')
    expect(page).toContain(
      'a sandbox of HashiCorp Vault 2.0.1, with the built-in procedures and almost no data; 87 % of the RTO and 99 % of the RPO are assumed',
    )
  })

  test('never shows the short time of a failed restore as a result', async () => {
    expect(await read([failed])).toContain('RTO of the cluster failed not met')
    expect(await read([failed, restored])).toContain('30 min · worst attempt failed · 1 of 2 met')
  })

  test('names a watched cluster', async () => {
    const clusters = { staging: { address: 'https://secrets:8443', path: 'apps/drill' } }
    const watched = await drill('watched crash', '09-15', { ...team, clusters })
    expect(await read([watched], { ...team, clusters })).toContain(
      'the real cluster staging, with an unknown amount of data; no time is assumed',
    )
    expect(await read([restored, watched], { ...team, clusters })).toMatch(
      /The RTO and the RPO come from a sandbox.*; the Failover comes from the real cluster staging/,
    )
  })
})

test('a restore that takes twice as long has twice the bar, whatever is assumed', () => {
  const results = [30_000, 60_000].map((ms) => {
    const [assumedMs, limitMs] = [minutes(20), minutes(30)]
    const time = { label: 'RTO', ms: assumedMs + ms, assumedMs, hasEnded: true, limitMs }
    return { day: PERIOD.since, status: 'met', time } as const
  })
  const chart = renderTrend(
    { title: '', status: 'met', sentences: [], evidence: [], results },
    PERIOD,
  )
  expect(chart ? chart.text : chart).toMatch(
    /enlarged[^>]*height="12.0".*enlarged[^>]*height="24.0"/s,
  )
})

test('a watch of the sandbox is neither evidence nor a finding', async () => {
  const team = {
    clusters: { sandbox: { address: 'https://a:8200', path: 'apps/drill' } },
    objectives: { ...OBJECTIVES, failover: '1ms' },
  }
  const watch = (isSandbox?: true) =>
    drill('watched crash', '09-15', team, (record) => {
      const plan = record.plan as WatchPlan
      return {
        ...record,
        plan: { ...plan, watch: { ...plan.watch, cluster: 'sandbox', isSandbox } },
      }
    })
  expect(await audit([await watch(true)], team)).toEqual(await audit([], team))
  expect(await audit([await watch()], team)).not.toEqual(await audit([], team))
})
