/**
 * Applies each piece of advice that proposes an edit, and sees that its message is gone. A dry run
 * plans the edited project, and a kept record is judged with the objectives of that plan.
 * `stopped-procedures.ts` has the advice of a procedure that stops, and `weaknesses.test.ts` that
 * about the servers' settings. `harness/cli/snapshot-rpo.test.ts` gives each cluster its own location.
 * `harness/watch/judge/judge.test.ts` judges a backup with a canary, and one from during the watch.
 */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { checkRetention } from '../../harness/drill/backups/backup-job.decide.ts'
import { checkFileNames } from '../../harness/drill/backups/file-names.decide.ts'
import { checkSideEffects } from '../../harness/drill/checks/side-effects/changes.decide.ts'
import { judgePart } from '../../harness/drill/judge/latency.ts'
import { MAX_SAMPLING_MS } from '../../harness/drill/load/load.decide.ts'
import { resolvePlan } from '../../harness/drill/plan/resolve-plan.ts'
import { resolveSystem } from '../../harness/drill/plan/system.ts'
import type { DrillRecord, Plan } from '../../harness/drill/record/plan.ts'
import { k6, scenario, slo } from '../../harness/index.ts'
import { joinReason } from '../../harness/lib/sentence.ts'
import { hours, minutes } from '../../harness/lib/time.ts'
import { DEFAULT_PROJECT, loadProject } from '../../harness/project/project.ts'
import { ADVICE } from '../../harness/report/advice.ts'
import { listFailureSections } from '../../harness/report/failure.ts'
import { findProcedure } from '../../harness/runbook/find-procedure.ts'
import { explainLoss, findLeftovers } from '../../harness/runbook/leftovers.ts'
import { ADVICE as STEP_ADVICE } from '../../harness/runbook/run-block.ts'
import { resolveRunbook } from '../../harness/runbook/user-runbook.ts'
import { SYMPTOMS, type Symptom } from '../../harness/verdict/record/applications.ts'
import { covers } from '../../harness/verdict/record/changes.ts'
import type { EventBody } from '../../harness/verdict/record/record.ts'
import type { Reason } from '../../harness/verdict/record/verdict.ts'
import { ALL_CASES } from '../driver/all-cases.ts'
import { step } from '../records/small-run.ts'
import {
  clients,
  crash,
  event,
  faultOf,
  inCalm,
  inRestored,
  operations,
  type Spoil,
  without,
} from '../records/spoil.ts'
import { callDrill } from '../support/call-drill.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { judgeRun } from '../support/judge-run.ts'
import { readKeptRun } from '../support/kept-run.ts'
import { addToProject, type Files, PROJECT, replaceIn, take, toPage, writeFiles } from './files.ts'
import { STOPPED_PROCEDURES } from './stopped-procedures.ts'

const SCENARIO = 'own.scenario.ts'

/** Returns a project whose scenario has these options. */
const withScenario = (options: string, more: Files = {}): Files => ({
  [PROJECT]: `objectives: { rto: 1h, rpo: 1h }
server: { raft: { performance-multiplier: 1 } }`,
  [SCENARIO]: `import {
  failover, hostDestroyed, incident, kill, noLostWrites, noOutage, rpo, rto, runbook, scenario,
  secretsDeleted, step,
} from 'vault-drill'

export default scenario('Own', { ${options} })`,
  ...more,
})

/** The plan of a project, and the folder that has its files. */
type Planned = { readonly plan: Plan; readonly folder: string }

type Row = {
  readonly title: string
  readonly reason: Reason
  readonly files: Files
  /** Changes the kept run of a leader crash into a run of this project. */
  readonly record: (planned: Planned) => readonly Spoil[]
  /** Applies the advice of the result. */
  readonly apply: Edit
  /** Applies the warning of the dry run. Unset if the plan does not determine the result. */
  readonly applyWarning?: Edit
}

type Edit = (advice: string, files: Files) => Files

const addSchedule: Edit = (advice, files) =>
  addToProject(files, '', take(advice, /such as (backups: \{.*?\})/)[0])

const raiseLimit: Edit = (advice, files) =>
  replaceIn(files, SCENARIO, '50ms', take(advice, /longer limit, such as (\w+)/)[0])

/** Replaces the first objective by the one that a piece of advice names. */
const useObjective: Edit = (advice, files) => {
  const [objective] = take(advice, /(?:use|such as) (no\w+\(\))/i)
  return replaceIn(files, SCENARIO, /(?<=objectives: \[)\w+\(.*?\)/, objective)
}

const runByName: Edit = (advice, files) =>
  replaceIn(files, SCENARIO, /runbook\('\..*?'\)/, take(advice, /write (runbook\('.*?'\))/)[0])

/** The warning has the names of the project. The user supplies only the time. */
const addManualTime: Edit = (advice, files) => {
  const [entry, key] = take(advice, /add "(.+?)" to (\S+) in the project file/)
  const edited = addToProject(files, key, entry.replace('DURATION', '10min'))
  return advice.includes("write runbook('") ? runByName(advice, edited) : edited
}

/** The result has placeholders, and a part that only a page without a name needs. */
const addManualTimeOf =
  (name: string, page?: string): Edit =>
  (advice, files) => {
    const [always, ofPath] = take(advice.replaceAll('NAME', name), /(.*) If the scenario(.*)/)
    const edited = addManualTime(always, files)
    if (page === undefined) return edited
    const entry = take(ofPath, /also add "(.+?)" there/)[0].replace('PAGE', page)
    return runByName(ofPath, addToProject(edited, `runbook.procedures.${name}`, entry))
  }

const repairedBy = (reference: string) =>
  `fault: kill('leader'), repair: runbook('${reference}'), objectives: [rto()]`

const UNTIMED = toPage('true', 'Symptom: `permission denied`.')

/** Adds the manual steps of the repair to the outage, as the operator records them. */
function listManualSteps({ plan, folder }: Planned): readonly Spoil[] {
  const runbook = resolveRunbook(loadProject(folder))
  const [name = ''] = plan.steps[0]?.procedures ?? []
  const reference = name in runbook.procedures ? name : join(folder, name)
  const manual = findProcedure(reference, { runbook }).steps.filter(({ blocks }) => !blocks[0])
  const at = faultOf(crash) + 1000
  return manual.map(({ number, title, minutes: count }) =>
    event(1000, {
      ...{ type: 'step', origin: 'user', outcome: 'manual', procedure: name, number, title },
      ...{ from: at, to: at, manualMs: minutes(count ?? 0) },
      ...(count === undefined && { lacksDuration: true }),
    }),
  )
}

const untimed = {
  reason: 'no-duration',
  record: listManualSteps,
  applyWarning: addManualTime,
} as const

const inOwnIncident: Spoil = () => readKeptRun('probe-recovered')

/** The steps of the kept run `probe-recovered`, whose third step is a fault that is a function. */
const ownIncident = (objectives: string) => `steps: [
  step('setup', () => {}),
  step('curl', () => {}),
  incident('overwritten', { inject() {}, probe() {}, repair() {}, objectives: [${objectives}] }),
]`

const allNodesUp = operations(({ lane }) => (lane === 'health' ? { outcome: 'ok' } : undefined))
const withoutFault = [inCalm, without('fault'), allNodesUp]

/** Clients are served 2 s after the loss of the leader, and its repair begins after 5 s. */
const inFailover: Spoil = () => ({ ...readKeptRun('nightly-leader-crash'), host: [] })

/** The probe fails during the election, and passes from then on. */
const probeFailsOver: Spoil = (run) => {
  const calls = Array.from({ length: 80 }, (_, i) => 250 * i - 2000).map((afterMs) => {
    const error = afterMs > 0 && afterMs < 1500 ? { error: 'no leader' } : {}
    return event(afterMs + 5, { type: 'probe', step: 1, from: faultOf(run) + afterMs, ...error })
  })
  return calls.reduce((all, spoil) => spoil(all), run)
}

/** The folder that the second step of the kept run `deleted-tenant` deletes and recovers. */
const TENANT = 'secret/tenants/acme'

/** The drill writes only to the folders that the plan deletes. */
const deleteTenant = ({ plan }: Planned): readonly Spoil[] => [
  () => readKeptRun('deleted-tenant'),
  ...(plan.deletedFolders?.includes(`${TENANT}/`) ? [] : [without('marker-write')]),
]

const withBackups = (options: string): Files =>
  addToProject(withScenario(options), 'backups.every', '20min')

const ROWS: readonly Row[] = [
  {
    ...untimed,
    title: 'a page that is named by its path has a manual step without a duration',
    files: withScenario(repairedBy('./repair.md'), { 'repair.md': UNTIMED }),
    apply: addManualTimeOf('repair', 'repair.md'),
  },
  {
    ...untimed,
    title: 'the path of that page has spaces and a section',
    files: withScenario(repairedBy('./pages of 2026.md#Repair'), { 'pages of 2026.md': UNTIMED }),
    apply: addManualTimeOf('repair', 'pages of 2026.md#Repair'),
  },
  {
    ...untimed,
    title: 'a page of the runbook has a manual step with an unclear duration',
    files: addToProject(
      withScenario(repairedBy('repair'), { 'repair.md': toPage('true', 'Wait for a few hours.') }),
      'runbook.folder',
      '.',
    ),
    apply: addManualTimeOf('repair'),
  },
  {
    ...untimed,
    title: 'a program needs key holders',
    files: addToProject(
      withScenario(repairedBy('repair')),
      '',
      `server: { seal: shamir }
runbook:
  procedures: { repair: { run: vault operator unseal $(drill-value key-share-1), hosts: down } }`,
    ),
    apply: addManualTimeOf('repair'),
  },
  {
    title: 'an RPO has no backup schedule',
    reason: 'no-schedule',
    files: withScenario(`objectives: [rpo(), rto()], steps: [
      runbook('backup'),
      incident(hostDestroyed('all'), { repair: runbook('restore-cluster') }),
    ]`),
    record: () => [inRestored],
    apply: addSchedule,
    applyWarning: addSchedule,
  },
  {
    title: 'a limit is shorter than the time between two requests',
    reason: 'too-few-requests',
    files: withScenario(`fault: kill('standby'), objectives: [noOutage({ ignoreBelow: '50ms' })]`),
    record: () => [inCalm],
    apply: raiseLimit,
    applyWarning: raiseLimit,
  },
  {
    title: 'the fault of a failover has hit a standby',
    reason: 'not-tested',
    files: withScenario(`fault: kill('second'), objectives: [failover()]`),
    record: () => [inCalm],
    apply: useObjective,
  },
  {
    title: 'the fault of a failover was meant for the leader',
    reason: 'not-tested',
    files: withScenario(
      `fault: kill('second'), repair: runbook('start-nodes'), objectives: [failover()]`,
    ),
    record: ({ plan }) => [plan.steps[0]?.title.includes('leader') ? inFailover : inCalm],
    apply: (advice, files) =>
      replaceIn(files, SCENARIO, "'second'", take(advice, /select ('\w+')/i)[0]),
  },
  {
    title: 'an RTO has neither a fault nor an outage',
    reason: 'not-tested',
    files: withScenario(`steps: [runbook('start-nodes')], objectives: [rto()]`),
    record: () => withoutFault,
    apply: useObjective,
  },
  {
    title: 'an RPO has neither a fault nor a restore',
    reason: 'not-tested',
    files: addToProject(
      withScenario(`steps: [runbook('start-nodes')], objectives: [rpo()]`),
      'backups.every',
      '30min',
    ),
    record: () => withoutFault,
    apply: useObjective,
  },
  {
    title: 'an RPO cannot see what a function has lost',
    reason: 'not-tested',
    files: addToProject(withScenario(ownIncident('rpo(), rto()')), 'backups.every', '30min'),
    record: () => [inOwnIncident],
    apply: (advice, files) =>
      replaceIn(files, SCENARIO, `${take(advice, /remove (\w+\(\)) from/i)[0]},`, ''),
  },
  {
    title: 'an RPO cannot see the secrets that a function has deleted',
    reason: 'not-tested',
    files: withBackups(ownIncident('rpo(), rto()')),
    record: (planned) => (planned.plan.deletedFolders ? deleteTenant(planned) : [inOwnIncident]),
    apply: (advice, files) => {
      const fault = `${take(advice, /or use (\w+)\(\)/)[0]}('${TENANT}')`
      const steps = `runbook('backup'), incident(${fault}, { repair: runbook('recover-secrets'), `
      return replaceIn(files, SCENARIO, /step\('setup'.*repair\(\) \{\}, /s, steps)
    },
  },
  {
    title: 'the code deletes another folder than it has declared',
    reason: 'not-tested',
    files: withBackups(`objectives: [rpo(), rto()], steps: [
      runbook('backup'),
      step('delete', () => {}, { uses: [secretsDeleted('secret/shop'), runbook('recover-secrets')] }),
    ]`),
    record: deleteTenant,
    apply: (advice, files) => {
      const [fault, option] = take(advice, /add (\S+) to the option "(\w+)"/i)
      return replaceIn(files, SCENARIO, `${option}: [`, `${option}: [${fault}, `)
    },
  },
  {
    title: 'the probe of an RTO has recovered before the repair',
    reason: 'not-tested',
    files: withScenario(`fault: kill('leader'), probe() {}, repair() {}, objectives: [rto()]`),
    record: () => [inFailover, probeFailsOver],
    apply: (advice, files) => {
      const [better, wrong] = take(advice, /use (\w+\(\)) in place of (\w+\(\))/)
      return replaceIn(files, SCENARIO, wrong, better)
    },
  },
  {
    title: 'a failover misses its limit',
    reason: 'slow-recovery',
    files: addToProject(
      withScenario(`fault: kill('leader'), objectives: [failover()]`),
      'objectives.failover',
      '1s',
    ),
    record: () => [inFailover],
    apply: (advice, files) => {
      const [, file] = take(advice, /review the limit of (.+?) \(source: \S*?([\w-]+\.yaml)\)/)
      return replaceIn(files, file, 'failover: 1s', 'failover: 5s')
    },
  },
]

/** Plans a project with a dry run. */
async function dryRun(files: Files) {
  const folder = writeFiles(files)
  const args = ['run', join(folder, SCENARIO), '--project', folder, '--dry-run', '--json']
  const { stdout, stderr, status } = await callDrill(args)
  expect(status, stderr).toBe(0)
  const [plan] = JSON.parse(stdout) as [Plan]
  return { plan, folder, stderr }
}

/** Judges the record of a row with the plan of a project. */
async function drill(files: Files, record: Row['record']) {
  const { plan, folder, stderr } = await dryRun(files)
  const run = record({ plan, folder }).reduce((all, spoil) => spoil(all), crash)
  const steps = run.plan.steps.map((step, i) => ({ ...step, ...plan.steps[i] }))
  const verdict = judgeRun({ ...run, plan: { ...run.plan, steps, objectives: plan.objectives } })
  const next = listFailureSections(verdict).flatMap(({ paragraphs = [] }) => paragraphs)
  return {
    reasons: verdict.reasons,
    advice: [joinReason(verdict), ...next].join(' '),
    warnings: stderr.split('\n').filter((line) => line.startsWith('warning')),
  }
}

describe.for(ROWS)('if $title', ({ reason, files, record, apply, applyWarning }) => {
  const passed = { reasons: [], warnings: [] }

  test('the advice of the result makes the run pass', async () => {
    const { reasons, advice, warnings } = await drill(files, record)
    expect(reasons).toEqual([reason])
    expect(warnings).toHaveLength(applyWarning ? 1 : 0)
    expect(await drill(apply(advice, files), record)).toMatchObject(passed)
  })

  if (applyWarning === undefined) return
  test('the warning of the dry run makes the run pass', async () => {
    const { warnings } = await drill(files, record)
    expect(await drill(applyWarning(warnings.join(), files), record)).toMatchObject(passed)
  })
})

test('the name that a warning proposes for a page replaces no built-in procedure', async () => {
  const files = withScenario(repairedBy('./start-nodes.md'), { 'start-nodes.md': UNTIMED })
  const edited = addManualTime((await drill(files, listManualSteps)).warnings.join(), files)
  expect(edited[SCENARIO]).toContain("runbook('own-start-nodes')")
  expect(await drill(edited, listManualSteps)).toMatchObject({ reasons: [], warnings: [] })
})

test('an entry for a page that is named by its path gets a warning, which applies the entry', async () => {
  const files = addToProject(
    withScenario(repairedBy('./repair.md'), { 'repair.md': UNTIMED }),
    'runbook.procedures.cards',
    '{ file: repair.md, manual-time: 10min }',
  )
  const { warnings } = await drill(files, listManualSteps)
  expect(warnings).toEqual([
    expect.stringMatching(/yaml:\d+: runbook\.procedures\.cards does not apply .*'cards'/),
    expect.stringMatching(/repair\.md:3: the RTO will be inconclusive.*'cards'/),
  ])
  const edited = await drill(runByName(warnings.join(), files), listManualSteps)
  expect(edited).toMatchObject({ reasons: [], warnings: [] })
})

describe('a side effect', () => {
  const change = { verb: 'changes', part: 'raft-peers', name: 'vault-2:8201' } as const
  const files = withScenario(`fault: kill('leader'), objectives: [rto()]`)
  const changedBy =
    (procedure: string): Row['record'] =>
    ({ plan }) => {
      const isDeclared = plan.sideEffects?.[procedure]?.some((rule) => covers(rule, change))
      const changes = [{ ...change, meant: isDeclared ? 'declared' : 'no' }] as const
      return [event(14_000, checkSideEffects({ procedures: [procedure], changes, unread: [] }))]
    }

  test.for(['start-nodes', 'repair.md', 'DR.md#Step 1: restore'])(
    'of %s is allowed by the entry that the result names',
    async (procedure) => {
      const { advice } = await drill(files, changedBy(procedure))
      const [key, entry] = take(advice, /add this entry to (\S+) in the project file: (.*\])/)
      const edited = await drill(addToProject(files, key, entry), changedBy(procedure))
      expect(edited.reasons).toEqual([])
    },
  )

  const check = { type: 'check', procedure: 'start-nodes', title: 'it is done', saw: '' } as const
  test.for<[string, EventBody, boolean]>([
    ['a met postcondition', { ...check, kind: 'postcondition', outcome: 'met' }, true],
    ['a missed postcondition', { ...check, kind: 'postcondition', outcome: 'missed' }, false],
    ['a fault that is not repaired', { ...check, kind: 'repair', outcome: 'missed' }, false],
    [
      'a stopped step',
      { type: 'error', blame: 'cluster', kind: 'step-failed', message: '' },
      false,
    ],
    ['a stop that the scenario has caught', step(13_000, 14_000, { outcome: 'failed' }), false],
  ])('after %s has advice only if the procedure has done its job', ([, body, hasAdvice]) => {
    const spoils = [...changedBy('start-nodes')(crash), event(14_000, body)]
    const verdict = judgeRun(spoils.reduce<DrillRecord>((run, spoil) => spoil(run), crash))
    expect(JSON.stringify(verdict)).toContain('changed the Raft peer vault-2:8201')
    expect(JSON.stringify(verdict).includes('runbook.side-effects')).toBe(hasAdvice)
  })
})

test('a file that a disaster has destroyed is kept once the project names it', () => {
  const path = '/mnt/share/vault.snap'
  const [advice = ''] = explainLoss(`cat: ${path}: No such file or directory`, [path])
  const [left, key] = take(advice, /left (\S+) on .* add it to (\S+)/)
  const findLost = (files: Files) => {
    const { survives: kept } = resolveRunbook(loadProject(writeFiles(files)))
    const history = { provisioned: new Map(), spans: [{ from: 0, to: 2 }], kept }
    return findLeftovers(new Map([[path, 1]]), history)
  }
  expect(findLost(withScenario(''))).toEqual([path])
  expect(findLost(addToProject(withScenario(''), key, `[${left}]`))).toEqual([])
})

test('a run without an enforced objective passes with the objective that the result names', async () => {
  // Every plan has clients, which bring enforced objectives. Only an edited record has none.
  const record = () => [inCalm, clients({ write: 0, register: 0 }), without('repair')]
  const files = withScenario(`fault: kill('standby'), objectives: []`)
  const { reasons, advice } = await drill(files, record)
  expect(reasons).toEqual(['no-objective'])
  const [objective] = take(advice, /such as (\w+\(\))/)
  const edited = await drill(replaceIn(files, SCENARIO, '[]', `[${objective}]`), () => [inCalm])
  expect(edited.reasons).toEqual([])
})

test('the deletions of a backup job are checked with the key that the result names', async () => {
  const files = addToProject(
    withBackups(`steps: [runbook('backup')], objectives: [noOutage()]`),
    'runbook.procedures.backup',
    '{ run: vault operator raft snapshot save vault.snap }',
  )
  const history = [{ path: 'vault-20260101.snap', ageMs: hours(48) }]
  const check = async (project: Files) =>
    checkRetention(history, [], (await dryRun(project)).plan.backups?.retentionMs)
  const [key] = take(JSON.stringify(await check(files)), /set (\S+) in the project file/)
  expect(await check(addToProject(files, key, '24h'))).toMatchObject({ outcome: 'met' })
})

test('a job with one file name is accepted with the key that the result names', async () => {
  const files = addToProject(
    withBackups(`steps: [runbook('backup')], objectives: [noOutage()]`),
    'runbook.procedures.backup',
    '{ run: vault operator raft snapshot save vault.snap }',
  )
  const runAt = async (atMs: number) => [{ name: 'a.snap', path: 'a.snap', backup: `${atMs}` }]
  const job = { nowMs: 0, everyMs: undefined, retentionMs: hours(48), stored: [], runAt }
  const [key, value] = take(JSON.stringify(await checkFileNames(job)), /set (\S+) to (\w+) in/)
  const { plan } = await dryRun(addToProject(files, key, String(value)))
  expect(plan.backups?.isVersioned).toBe(true)
})

test('a slow script has enough samples with the option that the result names', () => {
  /** Judges as many requests as the run would wait for, at one request a second. */
  function judge(options: object) {
    // A dry run would compile the script in a container.
    const plan = resolvePlan(
      scenario('Own', { load: k6('approle', { rate: 1, ...options }), objectives: [slo()] }),
      { name: 'own', product: 'vault', version: '2.0.1', seed: '' },
      resolveSystem(DEFAULT_PROJECT, {}),
    )
    const lengthMs = Math.max(plan.load?.lengthMs ?? 0, MAX_SAMPLING_MS)
    const lines = Array.from({ length: lengthMs / 1000 }, (_, i) => {
      return { at: 1000 * i, ms: 4, operation: 'login', ok: true }
    })
    const objectives = plan.objectives.filter((each) => each.kind === 'latency')
    return objectives.flatMap((each) => judgePart(each, { host: [] }, { lines }).reason ?? [])
  }
  expect(judge({})).toEqual(['few-samples'])
  const [option] = take(getAction('few-samples'), /give k6\(\) a longer "(\w+)"/)
  expect(judge({ [option]: '20min' })).toEqual([])
})

const getAction = (reason: Reason): string =>
  ADVICE.find(({ reasons }) => reasons.includes(reason))?.action ?? ''

/** The files of the advice that is part of a result's reason, and not of the table `ADVICE`. */
const SOURCES = {
  'refused-request': 'drill/checks/postconditions/requests.decide.ts',
  'restart-after-restore': 'drill/checks/restart-after-restore.ts',
  weakness: 'cluster/vault/weaknesses.ts',
  'slow-election': 'drill/judge/recovery.ts',
  'sealed-alert': 'drill/judge/alerts.ts',
  'failing-script': 'drill/load/load.decide.ts',
  overload: 'drill/load/load.decide.ts',
  'missing-store': 'drill/checks/postconditions/backups.decide.ts',
  ...Object.fromEntries(SYMPTOMS.map((symptom) => [symptom, 'drill/judge/applications.ts'])),
}

type About = Reason | Symptom | keyof typeof SOURCES

/** Returns the text that has the advice about a reason, a symptom or a check. */
function readAdvice(about: About): string {
  const source: string | undefined = Reflect.get(SOURCES, about)
  if (source === undefined) return getAction(about as Reason)
  return readFileSync(join(CHECKOUT, 'harness', source), 'utf8')
}

/** Only a cluster shows that this advice helps. Each of these runs has the edit, and passes. */
const IN_CASES: readonly (readonly [about: About, says: string, run: string])[] = [
  ['not-repaired', 'give the incident a "repair"', 'credit/built-in-by-page-right'],
  ['not-repaired', 'set "lasts" if the fault is temporary', 'advice/applied'],
  ['not-repaired', 'add "await drill.served()" after the fault', 'advice/applied'],
  ['short-watch', 'give the incident a "lasts" that is as long as the limit', 'advice/applied'],
  ['no-witness', 'check that its "probe" fails after "inject"', 'own-incident/examples'],
  ['ends-by-itself', 'the repair undoes what "inject" has done', 'idle-repair/corrected'],
  ['no-control', 'let a step create what they need', 'idle-repair/corrected'],
  ['not-tested', 'such as a token or an unseal key, provide it', 'scenarios/manual-unseal'],
  ['check-proves-nothing', 'health check so that it reads a secret', 'logs-in-again/1'],
  ['refused-request', 'add the request to runbook.may-be-refused', 'script-fails/declared'],
  ['restart-after-restore', 'that restarts each node', 'restore-then-restart/corrected'],
  ['weakness', 'add leader_tls_servername', 'join-mistakes/corrected'],
  ['weakness', 'set server.service.publishNotReadyAddresses=false', 'stale-leader/2'],
  ['weakness', 'set server.readinessProbe.path=/v1/sys/health?standbyok=true', 'stale-leader/2'],
  ['slow-election', 'a value of 1 would shorten the outage', 'scenarios/leader-crash'],
  ['sealed-alert', 'unless on (instance) vault_core_unsealed == 1', 'scenarios/monitoring:sealed'],
  ['failing-script', 'uses __ENV.VAULT_ADDR and __ENV.VAULT_TOKEN', 'k6-throws/corrected'],
  ['failing-script', 'its setup() creates the data that it needs', 'k6-throws/corrected'],
  ['overload', 'Lower the rate of the load', 'advice/load'],
  ['early-outage', 'lower the rate of that load', 'advice/load'],
  ['few-samples', 'check its metric name and tags', 'advice/load'],
  ['missing-store', 'a stand-in that uploads there', 'advice/upload'],
  ['token-refused', 'log in again after a 403', 'logs-in-again/1'],
  ['token-refused', 'shorten token_ttl', 'agent-token-file/short-ttl'],
  ['secret-id-refused', 'redeploy it with a new secret ID', 'scenarios/applications:repaired'],
  ['locked-out', 'then unlock the role', 'scenarios/applications:repaired'],
  ['backing-off', 'set max_backoff = "5s"', 'scenarios/applications:resilient'],
  ['exited', 'retry while Vault is unavailable', 'scenarios/applications:resilient'],
]

test.for(IN_CASES)('%s: the advice "%s" has the passing run %s', ([about, says, id]) => {
  expect(readAdvice(about)).toContain(says)
  expect(ALL_CASES.find((run) => run.id === id)?.result).toBe('passed')
})

test('each piece of advice for an inconclusive run is applied, or listed as an exception', () => {
  const withoutEdit: readonly Reason[] = [
    'clock-set',
    'disturbed',
    'doubt',
    'fault-ended',
    'few-writes',
    'foreign-snapshot',
    'input-changed',
    'interference',
    'limit-inside',
    'no-fault',
    'node-down',
    'not-healed',
    'not-read-back',
    'raft-timing',
    'stopped',
  ]
  const applied = [...ROWS.map(({ reason }) => reason), ...IN_CASES.map(([about]) => about)]
  const known = [...applied, 'no-objective', ...withoutEdit]
  expect(ADVICE.filter(({ reasons }) => !reasons.some((each) => known.includes(each)))).toEqual([])
})

test('each piece of advice for a failed command is applied, or only explains the failure', () => {
  const explanations = ['"exec" passes no variable', 'token as unknown', 'Check which token']
  const known = [...STOPPED_PROCEDURES.map(({ says }) => says), ...explanations]
  expect(STEP_ADVICE.filter(({ says }) => !known.some((part) => says.includes(part)))).toEqual([])
})

test('the advice for each symptom of an application is applied, or proposes no edit', () => {
  // applications.contract.test.ts applies the advice for a missing secret ID.
  const known = [...IN_CASES.map(([about]) => about), 'secret-id-missing', 'login-refused']
  expect(SYMPTOMS.filter((symptom) => !known.includes(symptom))).toEqual([])
})
