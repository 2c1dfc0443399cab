import { expect, test } from 'vitest'
import {
  allInstances,
  application,
  backAfter,
  type Health,
} from '../../../tests/records/application.ts'
import { judgeSpoiled } from '../../../tests/records/judge-spoiled.ts'
import {
  BUSY,
  DISTURBED,
  fault,
  type Parts,
  smallFacts,
  step,
  traffic,
  transfer,
} from '../../../tests/records/small-run.ts'
import { inRestored, type Spoil, withObjectives } from '../../../tests/records/spoil.ts'
import { expectJudgement, type Outcome } from '../../../tests/support/verdict-text.ts'
import { joinReason } from '../../lib/sentence.ts'
import { rto } from '../../project/objective-factories.ts'
import { toFigure } from '../../report/figures.ts'
import { listHeadlinePhrases } from '../../verdict/caveats.ts'
import { type InstanceName, SYMPTOMS, type Symptom } from '../../verdict/record/applications.ts'
import type { Event } from '../../verdict/record/record.ts'
import { Verdict } from '../../verdict/record/verdict.ts'
import { judgeApplications } from './applications.ts'

const rowsOf = ({ objectives }: Verdict) => objectives.filter(({ kind }) => kind === 'application')

const prompt = backAfter(2)
const never = backAfter(Infinity)
const always: Health = () => true
const withNewer = (health: Health) => ({ ...allInstances(prompt), 'after-backup': health })
/** After its recovery, it fails again between these seconds after Vault. */
const relapse =
  (from: number, to: number): Health =>
  (time) =>
    prompt(time) && (time.vault < from || time.vault >= to)
const afterStart: Health = ({ fault }) => fault > 4

test.each<[string, Spoil, Verdict['result'], ...string[]]>([
  ['all instances recover', application(allInstances(prompt)), 'passed'],
  ['one stays down', application(withNewer(never)), 'failed', 'no-recovery'],
  ['one is late', application(withNewer(backAfter(34))), 'failed', 'slow-recovery'],
  [
    'one works for 10 s, and then never',
    application(withNewer(relapse(12, 99))),
    'failed',
    'no-recovery',
  ],
  [
    'one never works for 5 s',
    application(withNewer(({ fault, vault }) => fault < 0 || (vault > 0 && vault % 5 < 3))),
    'failed',
    'no-recovery',
  ],
  ['one fails a single check later', application(withNewer(relapse(35, 36))), 'passed'],
  [
    'the watch ends before the limit',
    application(withNewer(never), { watchedMs: 10_000 }),
    'inconclusive',
    'short-watch',
  ],
  [
    'an instance did not run',
    application({ first: prompt, 'in-outage': prompt }),
    'inconclusive',
    'short-watch',
  ],
  [
    'the check is `true`',
    application(allInstances(always)),
    'inconclusive',
    'check-proves-nothing',
  ],
  [
    'the check fails only at the start',
    application({ ...allInstances(always), 'in-outage': afterStart }),
    'inconclusive',
    'check-proves-nothing',
  ],
  [
    'the check passes again before Vault is back',
    application(allInstances(({ fault }) => fault < 0 || fault > 4)),
    'inconclusive',
    'check-proves-nothing',
  ],
  [
    'the check asks only `sys/health`',
    application(allInstances(prompt), { isServed: never }),
    'inconclusive',
    'check-proves-nothing',
  ],
  ['a cache expires in time', application(allInstances(always), { isServed: prompt }), 'passed'],
  [
    'a cache hides the outage, and a new instance never starts',
    application({ ...allInstances(always), 'in-outage': never }),
    'failed',
    'no-recovery',
    'check-proves-nothing',
  ],
])('after a restore, %s', (_, spoil, result, ...reasons) => {
  const verdict = Verdict.parse(
    JSON.parse(JSON.stringify(judgeSpoiled(inRestored, withObjectives(rto('10min')), spoil))),
  )
  expect(verdict, verdict.because).toMatchObject({ result, reasons })
})

test('the RTO of an instance is that of Vault and its own delay', () => {
  const verdict = judgeSpoiled(
    inRestored,
    withObjectives(rto('10min')),
    application(withNewer(backAfter(9))),
  )
  const [vault, rows] = [verdict.objectives[0]?.value ?? 0, rowsOf(verdict)]
  expect(rows.map(({ label }) => label)).toEqual([
    'RTO of shop, started before the backup',
    'RTO of shop, started after the backup',
    'RTO of shop, started during the outage',
  ])
  expect(((rows[1]?.value ?? 0) - vault) % 120_000).toSatisfy((ms) => ms >= 9000 && ms < 10_100)
})

test('an instance misses the RTO that Vault meets', () => {
  const limitMs = judgeSpoiled(inRestored, withObjectives(rto('10min'))).objectives[0]?.value ?? 0
  const late = application(withNewer(backAfter(9)))
  const { reasons, ...verdict } = judgeSpoiled(
    inRestored,
    withObjectives(rto(`${limitMs + 5000}ms`)),
    late,
  )
  expect(reasons).toEqual(['slow-recovery'])
  expect(joinReason(verdict)).toMatch(
    /^Application RTO missed: 4 min 48 s \(limit 4 min 44 s\)\. .* after the backup/,
  )
  expect(joinReason(verdict)).not.toContain('Vault itself')
})

test.each([
  [29, { result: 'met', value: '5 min 8 s', limit: '10 min' }],
  [34, { result: 'missed', value: '34.5 s', limit: '30 s' }],
  [Infinity, { result: 'missed', value: 'more than 39.5 s', limit: '30 s' }],
])('the tile of an instance that takes %d s shows the limit that decides', (seconds, figure) => {
  const late = application(withNewer(backAfter(seconds)))
  const rows = rowsOf(judgeSpoiled(inRestored, withObjectives(rto('10min')), late))
  expect(rows.map(toFigure)[1]).toMatchObject(figure)
})

test('an instance that misses both of its limits has both in its reason and its tile', () => {
  const late = application(withNewer(backAfter(34)))
  const verdict = judgeSpoiled(inRestored, withObjectives(rto('5min')), late)
  expect(joinReason(verdict)).toMatch(/5 min 13 s \(limit 5 min\)\. .* 34.5 s .* \(limit 30 s\)/)
  expect(rowsOf(verdict).map(toFigure)[1]).toMatchObject({
    label: 'Recovery delay of shop, started after the backup',
    note: 'RTO 5 min 13 s (limit 5 min; 4 min of it assumed)',
  })
})

test('an instance is not blamed for an RTO that Vault has missed', () => {
  const late = application(withNewer(backAfter(9)))
  const [, row] = rowsOf(judgeSpoiled(inRestored, withObjectives(rto('250s')), late))
  expect(row?.explanation).toContain('Vault itself was back too late')
})

test.each([
  ['`true`', always],
  ['one that fails only at the start', afterStart],
])('a failover that %s does not notice is inconclusive', (_, health) => {
  const verdict = judgeSpoiled(
    application({ first: always, 'in-outage': health }, { isServed: never }),
  )
  expect(verdict).toMatchObject({ result: 'inconclusive', reasons: ['check-proves-nothing'] })
  expect(rowsOf(verdict).map(({ result }) => result)).toEqual(['inconclusive', 'inconclusive'])
})

test('a failover that the check notices is measured', () => {
  const verdict = judgeSpoiled(application({ first: prompt, 'in-outage': prompt }))
  expect(verdict).toMatchObject({ result: 'passed', because: expect.stringContaining('slowest') })
  expect(listHeadlinePhrases(verdict.caveats)).toEqual([])
})

const ADVICE: Readonly<Record<Symptom, string>> = {
  'locked-out': 'unlock the role',
  'secret-id-refused': 'may have expired or be used up',
  'login-refused': 'refuses its login',
  'secret-id-missing': 'remove_secret_id_file_after_reading',
  'token-refused': 'which the restore has lost',
  exited: 'retry while Vault is unavailable',
  'backing-off': 'max_backoff',
}

test.each(SYMPTOMS)('%s is named before the less specific symptoms', (symptom) => {
  const symptoms = SYMPTOMS.slice(SYMPTOMS.indexOf(symptom)).toReversed()
  const { explanation } = judgeSpoiled(inRestored, application(withNewer(never), { symptoms }))
  expect(explanation?.join()).toContain(ADVICE[symptom])
})

test.each([
  ['only the newer instance', withNewer(never), 'probably lost the token of this newer instance'],
  ['each instance', allInstances(never), 'the cause is unknown'],
])(
  'without a symptom, the verdict guesses no more than it can when %s fails',
  (_, instances, says) => {
    expect(judgeSpoiled(inRestored, application(instances)).explanation?.join()).toContain(says)
  },
)

test('the back-off of a late instance is named', () => {
  const symptoms = ['token-refused', 'backing-off'] as const
  const { explanation } = judgeSpoiled(
    inRestored,
    application(withNewer(backAfter(34)), { symptoms }),
  )
  expect(explanation?.join()).toContain('max_backoff')
})

test('the restore has not lost the token of an instance from before the backup', () => {
  const instances = { ...allInstances(prompt), first: never }
  const { explanation } = judgeSpoiled(
    inRestored,
    application(instances, { symptoms: ['token-refused'] }),
  )
  expect(explanation?.join()).toContain('which may have expired')
})

type Case = Parts & {
  /** When Vault is down. By default, from the fault at 10 s to 12 s. */
  readonly vault?: readonly (readonly [number, number])[]
  /** When the health checks fail. By default, from 10 s to 15 s. */
  readonly down?: readonly [number, number]
  readonly instance?: InstanceName
  readonly checks?: number
  /** When Vault serves the instance. By default, it does so with each check that passes. */
  readonly served?: readonly number[]
  readonly refused?: readonly number[]
}

/** Judges one instance that starts after 5 s, and may need 3 s longer than Vault. */
function judgeInstance({
  vault = [[10_000, 12_000]],
  down = [10_000, 15_000],
  instance = 'first',
  checks = 55,
  served,
  refused,
  ...parts
}: Case) {
  const about = { application: 'shop', instance }
  const { plan, history } = traffic(...vault)
  const facts = smallFacts({
    ...parts,
    history,
    plan: {
      ...plan,
      applications: [{ name: 'shop', compose: '', deploy: 'deploy.sh' }],
      ...parts.plan,
    } as Parts['plan'] & {},
    events: [
      fault(10_000),
      { type: 'application', at: 5000, ...about, change: 'started', saw: '' },
      ...(parts.events ?? []),
    ],
    healthChecks: Array.from({ length: checks }, (_, i) => {
      const from = 5000 + 1000 * i
      const isHealthy = from < down[0] || from >= down[1]
      const servedAt = (served ?? (isHealthy ? [from] : [])).findLast((at) => at <= from)
      const refusedAt = refused?.findLast((at) => at <= from)
      const own = { ...about, from, to: from + 10, isHealthy, servedAt, refusedAt }
      // Vault always serves the others, which must not count for this instance.
      const other = { ...own, servedAt: from, refusedAt: undefined }
      return [own, { ...other, application: 'other' }, { ...other, instance: 'in-outage' as const }]
    }).flat(),
  })
  const rows = judgeApplications({ id: 'a', kind: 'application', withinMs: 3000 }, facts)
  return rows.find(({ id }) => id.endsWith(instance))
}

const LATE = { vault: [[10_000, 11_900]], down: [10_000, 16_000] } as const
const LONG = { vault: [[10_000, 30_100]] } as const
const UNTIMED = [step(11_000, 11_000, { outcome: 'manual', lacksDuration: true })]
const restoreOf = (savedAt: number) => [
  transfer('snapshot', 1, savedAt),
  transfer('snapshot', 1, 9000, 'other'),
  transfer('restore', 11_000, 12_000),
]
const ended = (symptom: Symptom): Event => ({
  type: 'application-end',
  at: 59_000,
  application: 'shop',
  instance: 'after-backup',
  symptoms: [symptom],
  saw: 'it logs 403',
})
const redeployed = (at: number, application = 'shop'): Event => ({
  type: 'application',
  at,
  application,
  instance: 'first',
  change: 'redeployed',
  saw: '',
})
const moved = (at: number): Event => ({ type: 'dns', at, region: 'west', nodes: [] })

test('Vault is not blamed for a manual step that only an instance has needed', () => {
  const manual = { outcome: 'manual', manualMs: 60_000, isAfterRecovery: true } as const
  const events = [step(13_000, 13_000, manual), step(13_500, 14_000)]
  const row = judgeInstance({ plan: { objectives: [rto('30s')] }, events })
  expect(row).toMatchObject({ reason: 'slow-recovery' })
  expect(row?.explanation?.join()).not.toContain('Vault itself')
})

test.each<[string, Case, Outcome]>([
  ['recovers at the limit', {}, 'met'],
  ['recovers after the limit', LATE, 'slow-recovery'],
  ['recovers between two checks around the limit', { down: [10_000, 16_000] }, 'limit-inside'],
  ['is late on a busy host', { ...LATE, host: BUSY }, 'slow-recovery'],
  ['is late on a disturbed host', { ...LATE, host: DISTURBED }, 'disturbed'],
  ['recovers soon after a step', { ...LATE, events: [step(10_000, 13_010)] }, 'met'],
  [
    'recovers soon after a failed step',
    { ...LATE, events: [step(13_000, 14_000, { outcome: 'failed' })] },
    'met',
  ],
  [
    'recovers soon after a skipped step',
    { ...LATE, events: [step(13_000, 14_000, { outcome: 'skipped' })] },
    'slow-recovery',
  ],
  [
    'owes nothing to earlier or later steps',
    { ...LATE, events: [step(9000, 14_000), step(16_010, 17_000)] },
    'slow-recovery',
  ],
  ['misses only the RTO', { plan: { objectives: [rto('3999ms')] } }, 'slow-recovery'],
  ['may miss the RTO', { plan: { objectives: [rto('5009ms')] } }, 'limit-inside'],
  ['has not held for a long hold time', { plan: { holdMs: 20_000 }, checks: 27 }, 'short-watch'],
  [
    'misses an informational RTO',
    { plan: { objectives: [rto('5009ms', { informational: true })] } },
    'met',
  ],
  [
    'has an RTO with an untimed step',
    { plan: { objectives: [rto('9s')] }, events: UNTIMED },
    'no-duration',
  ],
  ['has an untimed step, and no RTO', { events: UNTIMED }, 'met'],
  [
    'is down at the limit when the checks end',
    { down: [10_000, 16_000], checks: 11 },
    'short-watch',
  ],
  ['is healthy, and watched for 4 s', { down: [0, 0], checks: 12 }, 'short-watch'],
  ['is healthy, and watched for 5 s', { down: [0, 0], checks: 13 }, 'met'],
  ['has no Vault until the end', { vault: [[10_000, 70_000]] }, 'short-watch'],
  [
    'fails while Vault serves',
    { vault: [], down: [11_000, 15_000], events: [fault(30_000)] },
    'slow-recovery',
  ],
  ['fails 1 s before the fault', { down: [9000, 15_000] }, 'met'],
  ['fails 2 s before the fault', { down: [8000, 15_000] }, 'met'],
  [
    'fails in the first of two outages',
    {
      vault: [
        [10_000, 12_000],
        [30_000, 32_000],
      ],
      events: [fault(30_000)],
    },
    'met',
  ],
  [
    'fails in the second of two outages',
    {
      vault: [
        [10_000, 12_000],
        [30_000, 32_000],
      ],
      down: [29_000, 33_000],
      events: [fault(30_000)],
    },
    'met',
  ],
  [
    'fails only in a much later step',
    { down: [33_000, 35_000], events: [step(33_000, 35_000)] },
    'met',
  ],
  ['is served only before the fault', { served: [9000] }, 'check-proves-nothing'],
  [
    'is served only before a restore',
    { served: [11_500], events: restoreOf(2) },
    'check-proves-nothing',
  ],
  [
    'is served only before its redeployment',
    { served: [13_000], events: [redeployed(14_000)] },
    'check-proves-nothing',
  ],
  [
    'is served before another is redeployed',
    { served: [13_000], events: [redeployed(14_000, 'other')] },
    'met',
  ],
  ['is served just before our clients', { ...LONG, served: [29_500] }, 'met'],
  [
    'is served only seconds before our clients',
    { ...LONG, served: [27_000] },
    'check-proves-nothing',
  ],
  [
    'follows DNS before our clients do',
    { ...LONG, served: [15_000], events: [moved(9000), moved(14_010)] },
    'met',
  ],
  ['asks Vault only after the limit', { ...LONG, served: [40_000] }, 'check-proves-nothing'],
  ['is healthy, and refused', { served: [], refused: [13_000] }, 'no-recovery'],
  [
    'is healthy, and refused for too long',
    { served: [20_000], refused: [13_000] },
    'slow-recovery',
  ],
  ['is refused once, and logs in again', { refused: [13_000] }, 'met'],
  ['is served, and still refused', { refused: [13_000, 58_000] }, 'check-proves-nothing'],
  ['was refused at its start, and is still', { refused: [5000, 58_000] }, 'check-proves-nothing'],
  ['is served, and then refused', { served: [13_000], refused: [30_000] }, 'check-proves-nothing'],
  ['is served, and refused as before the fault', { refused: [6000, 58_000] }, 'met'],
  [
    'is newer than the restored snapshot',
    { instance: 'after-backup', events: restoreOf(4999) },
    'met',
  ],
  [
    'is older than the restored snapshot',
    { instance: 'after-backup', events: restoreOf(5000) },
    'short-watch',
  ],
  ['follows a backup that is not restored', { instance: 'after-backup' }, 'met'],
  [
    'has lost its secret ID',
    { ...LATE, instance: 'after-backup', events: [...restoreOf(2), ended('secret-id-refused')] },
    'slow-recovery',
  ],
  [
    'has lost its token',
    { ...LATE, instance: 'after-backup', events: [...restoreOf(2), ended('token-refused')] },
    'slow-recovery',
  ],
  [
    "does not have another instance's symptom",
    { ...LATE, events: [ended('exited')] },
    'slow-recovery',
  ],
])('an instance that %s', (_, given, outcome) => expectJudgement(judgeInstance(given), outcome))
