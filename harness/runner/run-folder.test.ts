import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { findKind, judgeRun } from '../../tests/support/judge-run.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { HEADER, HOST, writeRecord } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { DRILL } from '../drill/kind.ts'
import type { RunRecord } from '../verdict/record/read-record.ts'
import { readAttempts, readRunFile } from '../verdict/record/run-file.ts'
import { signatureFile } from '../verdict/record/signature.ts'
import { RunFolder, rememberPlans, requireOwnPlans } from './run-folder.ts'

const crash = readKeptRun('leader-crash-2')
/** Until the fault was seen. */
const half: RunRecord = { ...crash, events: crash.events.slice(0, 8) }
const lost = readKeptRun('made-acknowledged-write-lost')
/** The process died after the data was read back. */
const lostAndDied: RunRecord = {
  ...lost,
  events: lost.events.filter((event) => event.type !== 'phase' || event.name !== 'end'),
}
const stopped: RunRecord = {
  ...crash,
  events: [
    ...half.events,
    { at: 9e9, type: 'error', blame: 'stopped', kind: 'other', message: 'stopped by you' },
  ],
}

function newRun(plans: readonly RunRecord['plan'][] = [crash.plan]): RunFolder {
  const out = mkdtempSync(join(tmpdir(), 'run-folder-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  return RunFolder.create(findKind(plans[0] ?? crash.plan), out, 'smoke', HEADER, plans)
}

/** Runs the first scenario. `isKilled`: before it has a verdict. */
function attempt(run: RunFolder, record: RunRecord, isKilled = false): void {
  const plan = run.plans[0] as RunRecord['plan']
  writeRecord(run.begin(plan, HOST), record)
  if (!isKilled) run.end(plan, judgeRun({ ...record, plan }))
}

/** The same folder, as a killed process leaves it. */
function killed({ path }: RunFolder): string {
  const copy = `${path}-copy`
  cpSync(path, copy, { recursive: true })
  return copy
}

describe('a run that is resumed', () => {
  test.each<[what: string, done: (run: RunFolder) => void, state: string, next: string]>([
    ['runs what had not begun', () => {}, 'open', 'leader-crash'],
    ['runs what was stopped', (run) => attempt(run, stopped), 'open', 'leader-crash-again'],
    ['runs what was killed', (run) => attempt(run, half, true), 'open', 'leader-crash-again'],
    ['does not repeat what passed', (run) => attempt(run, crash), 'done', 'leader-crash-again'],
    [
      'does not repeat what failed',
      (run) => attempt(run, readKeptRun('made-recovery-too-slow')),
      'done',
      'leader-crash-again',
    ],
    [
      'does not repeat what had lost data before its process died',
      (run) => attempt(run, lostAndDied),
      'done',
      'leader-crash-again',
    ],
    [
      'runs alone what has missed a time on a busy host',
      (run) => attempt(run, readKeptRun('vault-leader-crash-overloaded')),
      'again-alone',
      'leader-crash-again',
    ],
  ])('%s', async (_, act, state, next) => {
    const run = newRun()
    act(run)
    const resumed = await RunFolder.resume(killed(run), KINDS)
    const [plan] = resumed.plans
    if (plan === undefined) throw new Error('it has no plan')
    expect(resumed.getState(plan)).toBe(state)
    expect(resumed.begin(plan, HOST)).toBe(join(resumed.path, next))
  })
})

test('a record that was truncated anywhere stays, and the scenario runs again', async () => {
  const run = newRun()
  attempt(run, crash, true)
  const events = readFileSync(join(run.path, 'leader-crash/events.jsonl'))
  const end = events.indexOf('"end"') / events.length
  for (let part = 0; part < end; part += 0.05) {
    const left = killed(run)
    writeFileSync(join(left, 'leader-crash/events.jsonl'), events.subarray(0, part * events.length))
    const resumed = await RunFolder.resume(left, KINDS)
    attempt(resumed, crash)
    const { scenarios, exitCode } = resumed.close([])
    expect(exitCode).toBe(0)
    const all = scenarios.map(({ attempts }) => attempts?.map(({ result }) => result))
    expect(all, `${part}`).toEqual([part === 0 ? undefined : ['error', 'passed']])
    rmSync(left, { recursive: true })
  }
})

test('a living run is not resumed, and a killed one is', async () => {
  const { path } = newRun()
  const left = `${path}-copy`
  cpSync(path, left, { recursive: true })
  const script = `
    const { lockFile } = await import(${JSON.stringify(join(import.meta.dirname, '../lib/lock.ts'))})
    console.log(lockFile(${JSON.stringify(join(left, 'lock'))}) !== undefined)
    setInterval(() => {}, 1000)`
  const living = spawn(process.execPath, ['--input-type=module', '--eval', script])
  onTestFinished(() => void living.kill('SIGKILL'))
  const [printed] = await once(living.stdout, 'data')
  expect(String(printed)).toBe('true\n')
  await expect(RunFolder.resume(left, KINDS)).rejects.toThrow('is still running')
  living.kill('SIGKILL')
  await once(living, 'close')
  expect((await RunFolder.resume(left, KINDS)).plans).toHaveLength(1)
})

test('a run without one of its scenarios is not resumed', async () => {
  const run = newRun([crash.plan, readKeptRun('standby-loss').plan])
  const left = killed(run)
  rmSync(join(left, 'standby-loss'), { recursive: true })
  await expect(RunFolder.resume(left, KINDS)).rejects.toThrow('scenario 2 of 2 is missing')
})

test.for<[string, RunRecord, (path: string) => void, string]>([
  [
    'is signed',
    half,
    (path) => writeFileSync(join(path, signatureFile('operator')), ''),
    'is signed',
  ],
  ['is a watch', readKeptRun('watch-failover'), () => {}, 'repeat its command'],
])('a run that %s is not resumed, and stays as it is', async ([, record, change, refusal]) => {
  const run = newRun([record.plan])
  attempt(run, record, true)
  const left = killed(run)
  change(left)
  await expect(RunFolder.resume(left, KINDS)).rejects.toThrow(refusal)
  expect(readAttempts(left, KINDS).map(({ outcome }) => outcome)).toEqual([undefined])
})

test('a run that was killed after it had lost data is not repeated', async () => {
  const run = newRun()
  attempt(run, lostAndDied, true)
  expect((await RunFolder.resume(killed(run), KINDS)).close([]).exitCode).toBe(1)
})

test('a resumed run keeps its stored verdicts', async () => {
  const run = newRun()
  attempt(run, crash)
  const left = killed(run)
  writeFileSync(join(left, 'leader-crash/history.jsonl'), '')
  expect((await RunFolder.resume(left, KINDS)).close([]).exitCode).toBe(0)
})

test('a resumed run keeps the leaks that it has found before', async () => {
  const run = newRun()
  attempt(run, stopped)
  run.close(['first.log'])
  const resumed = await RunFolder.resume(run.path, KINDS)
  expect(resumed.close(['second.log']).leaks).toEqual(['first.log', 'second.log'])
})

test('a second attempt has its number, so that the first cannot be removed unnoticed', () => {
  const run = newRun()
  attempt(run, stopped)
  attempt(run, crash)
  expect(readAttempts(run.path, KINDS).map(({ plan }) => plan.run.attempt)).toEqual([undefined, 2])
  expect(readRunFile(run.path).scenarios[0]?.attempts).toHaveLength(2)
})

test.for<[string, RunRecord, boolean, boolean]>([
  ['a watch', readKeptRun('watch-failover'), false, true],
  ['a signed watch', readKeptRun('watch-failover'), true, false],
  ['a drill, which can be resumed', half, false, false],
])('whether a report ends %s that was killed', async ([, record, isSigned, isEnded]) => {
  const run = newRun([record.plan])
  attempt(run, record, true)
  const left = killed(run)
  if (isSigned) writeFileSync(join(left, signatureFile('operator')), '')
  await RunFolder.endKilledRun(left, KINDS)
  const { ended, scenarios } = readRunFile(left)
  expect([ended !== undefined, scenarios.length > 0]).toEqual([isEnded, isEnded])
})

test('a report does not end a watch again, which would lose its verdict and its leaks', async () => {
  const watch = readKeptRun('watch-failover')
  const run = newRun([watch.plan])
  attempt(run, watch)
  const file = run.close(['a.log'])
  await RunFolder.endKilledRun(run.path, KINDS)
  expect(readRunFile(run.path)).toEqual(file)
})

test('only the plans that this installation has written may run', () => {
  const own = newRun([{ ...crash.plan, title: randomUUID() }])
  expect(() => requireOwnPlans(own.path, own.plans)).toThrow('cannot be resumed')
  rememberPlans(own.plans)
  expect(() => requireOwnPlans(own.path, own.plans)).not.toThrow()
  const edited = own.plans.map((plan) => ({ ...plan, version: '9.9.9' }))
  expect(() => requireOwnPlans(own.path, edited)).toThrow('cannot be resumed')
})

test('two runs that start in the same second have two folders', () => {
  const { path } = newRun()
  const out = join(path, '..')
  const both = [0, 1, 2].map(() => RunFolder.create(DRILL, out, 'smoke', HEADER, [crash.plan]).path)
  expect(new Set([path, ...both]).size).toBe(4)
})

test('each scenario has a folder, on both products and repeated', () => {
  const vault = { ...crash.plan, product: 'vault' } as const
  const run = newRun([crash.plan, vault, crash.plan, vault])
  const folders = run.plans.map((plan) => run.begin(plan, HOST).slice(run.path.length + 1))
  expect(folders).toEqual([
    'leader-crash-openbao',
    'leader-crash-vault',
    'leader-crash-openbao-2',
    'leader-crash-vault-2',
  ])
})
