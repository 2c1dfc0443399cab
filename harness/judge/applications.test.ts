import { expect, test } from 'vitest'
import { allCopies, application, backAfter, type Health } from '../../tests/records/application.ts'
import { crash, event, inRestored, type Spoil, withObjectives } from '../../tests/records/spoil.ts'
import { rto } from '../project/objective-factories.ts'
import { type Copy, SYMPTOMS, type Symptom } from '../record/applications.ts'
import { Verdict } from '../record/verdict.ts'
import { judgeRun } from './judge.ts'

const judged = (...spoils: readonly Spoil[]) =>
  judgeRun(spoils.reduce((run, spoil) => spoil(run), crash))
const rowsOf = ({ objectives }: Verdict) => objectives.filter(({ kind }) => kind === 'application')

const prompt = backAfter(2)
const never = backAfter(Infinity)
const always: Health = () => true
const withNewer = (health: Health) => ({ ...allCopies(prompt), 'after-backup': health })
/** After its recovery, it fails again between these seconds after Vault. */
const relapse =
  (from: number, to: number): Health =>
  (time) =>
    prompt(time) && (time.vault < from || time.vault >= to)
const afterStart: Health = ({ fault }) => fault > 4

test.each<[string, Spoil, Verdict['result'], ...string[]]>([
  ['all copies recover', application(allCopies(prompt)), 'passed'],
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
    'a copy did not run',
    application({ first: prompt, 'in-outage': prompt }),
    'inconclusive',
    'short-watch',
  ],
  ['the check is `true`', application(allCopies(always)), 'inconclusive', 'check-proves-nothing'],
  [
    'the check fails only at the start',
    application({ ...allCopies(always), 'in-outage': afterStart }),
    'inconclusive',
    'check-proves-nothing',
  ],
  [
    'the check passes again before Vault is back',
    application(allCopies(({ fault }) => fault < 0 || fault > 4)),
    'inconclusive',
    'check-proves-nothing',
  ],
  [
    'a cache hides the outage, and a new copy never starts',
    application({ ...allCopies(always), 'in-outage': never }),
    'failed',
    'no-recovery',
    'check-proves-nothing',
  ],
])('after a restore, %s', (_, spoil, result, ...reasons) => {
  const verdict = Verdict.parse(
    JSON.parse(JSON.stringify(judged(inRestored, withObjectives(rto(600_000)), spoil))),
  )
  expect(verdict, verdict.because).toMatchObject({ result, reasons })
})

test('the RTO of a copy is that of Vault and its own delay', () => {
  const verdict = judged(
    inRestored,
    withObjectives(rto(600_000)),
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

test('a copy misses the RTO that Vault meets', () => {
  const limitMs = judged(inRestored, withObjectives(rto(600_000))).objectives[0]?.value ?? 0
  const late = application(withNewer(backAfter(9)))
  const { because, reasons } = judged(inRestored, withObjectives(rto(limitMs + 5000)), late)
  expect(reasons).toEqual(['slow-recovery'])
  expect(because).toMatch(/^The application shop, started after the backup, .*; the RTO is/)
})

test.each([
  ['`true`', always],
  ['one that fails only at the start', afterStart],
])('a failover that %s does not notice proves nothing, and the headline says so', (_, health) => {
  const verdict = judged(application({ first: always, 'in-outage': health }))
  expect(verdict.because).toContain('shop not proven')
  expect(rowsOf(verdict).map(({ result }) => result)).toEqual(['inconclusive', 'inconclusive'])
})

test('a failover that the check notices is measured', () => {
  const verdict = judged(application({ first: prompt, 'in-outage': prompt }))
  expect(verdict).toMatchObject({ result: 'passed', because: expect.stringContaining('slowest') })
  expect(verdict.notChecked).toBeUndefined()
})

const ADVICE: Readonly<Record<Symptom, string>> = {
  'locked-out': 'unlock the role',
  'secret-id-refused': 'may have expired or be used up',
  'login-refused': 'refuses its login',
  'secret-id-missing': 'remove_secret_id_file_after_reading',
  'token-refused': 'which the restore has lost',
  exited: 'retry its login',
  'backing-off': 'max_backoff',
}

test.each(SYMPTOMS)('%s is named before the less specific symptoms', (symptom) => {
  const symptoms = SYMPTOMS.slice(SYMPTOMS.indexOf(symptom)).toReversed()
  const { because } = judged(inRestored, application(withNewer(never), { symptoms }))
  expect(because).toContain(ADVICE[symptom])
})

test.each([
  ['only the newer copy', withNewer(never), 'probably lost its token'],
  ['each copy', allCopies(never), 'the cause is unknown'],
])(
  'without a symptom, the verdict guesses no more than it can when %s fails',
  (_, copies, says) => {
    expect(judged(inRestored, application(copies)).because).toContain(says)
  },
)

test('the back-off of a late copy is named', () => {
  const symptoms = ['token-refused', 'backing-off'] as const
  const { because } = judged(inRestored, application(withNewer(backAfter(34)), { symptoms }))
  expect(because).toContain('max_backoff')
})

test('the restore has not lost the token of a copy from before the backup', () => {
  const copies = { ...allCopies(prompt), first: never }
  const { because } = judged(inRestored, application(copies, { symptoms: ['token-refused'] }))
  expect(because).toContain('which may have expired')
})

test('a check of `true` that fails during a restart proves nothing', () => {
  const stopped: Health = ({ fault }) => fault < 5 || fault > 15
  const restart = (copy: Copy) =>
    event(5000, { type: 'application', application: 'shop', copy, change: 'restarted', saw: '' })
  const copies = application({ first: stopped, 'in-outage': stopped })
  expect(judged(copies, restart('first'), restart('in-outage')).because).toContain('not proven')
})
