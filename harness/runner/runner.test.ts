import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { HEADER } from '../../tests/support/write-run.ts'
import { DRILL } from '../drill/kind.ts'
import { describeDrillError } from '../drill/session/describe-error.ts'
import { fingerprint } from '../lib/code-version.ts'
import { Secret } from '../lib/secret.ts'
import { WaitTimeoutError } from '../lib/until.ts'
import { hashPlan } from '../verdict/record/record.ts'
import { readRunFile } from '../verdict/record/run-file.ts'
import {
  type RecordOptions,
  recordRun,
  recordTasks,
  type Task,
  type TaskList,
  type TaskRun,
} from './runner.ts'

const ofDocker = (statusCode: number) =>
  Object.assign(new Error(`(HTTP code ${statusCode}) Docker says why`), { statusCode })

/** Runs tasks, and returns their recorded events. */
async function record(tasks: TaskList<unknown>, options: Partial<RecordOptions> = {}, inputs = {}) {
  const { folder = newFolder(), signal = new AbortController().signal } = options
  const run = { ...HEADER, id: 'a', number: 1, of: 1, inputs }
  const plan = { ...readKeptRun('bring-up').plan, run }
  writeFileSync(join(folder, 'plan.json'), JSON.stringify(plan))
  await recordTasks(tasks, {
    describeError: describeDrillError,
    ...options,
    kind: DRILL,
    plan,
    folder,
    signal,
  })
  return readFileSync(join(folder, 'events.jsonl'), 'utf8')
}

const eventsOf = (setup: () => Promise<unknown>, folder = newFolder(), inputs = {}) =>
  record([{ title: 'body', phase: 'body', setup }], { folder }, inputs)

/** Returns tasks that log `+title` at their set-up, and `-title` at their tear-down. */
function trace() {
  const calls: string[] = []
  const task = (title: string, more: Partial<Task<unknown>> = {}): Task<unknown> => ({
    ...more,
    title,
    setup: (run) => calls.push(`+${title}`) && more.setup?.(run),
    teardown: (run) => calls.push(`-${title}`) && more.teardown?.(run),
  })
  return { task, list: () => calls.join(' ') }
}

function fail(): never {
  throw new Error('broken')
}

test.for<[string, Partial<Task<unknown>>, string]>([
  ['succeeds', {}, '+a +b +c -c -b -a'],
  ['fails', { setup: fail }, '+a +b -b -a'],
  ['fails, and may do so', { setup: fail, continuesOnError: true }, '+a +b +c -c -b -a'],
  ['fails in its tear-down', { teardown: fail }, '+a +b +c -c -b -a'],
  ['does not apply', { when: () => false }, '+a +c -c -a'],
])('each task that has begun is torn down when the second %s', async ([, second, calls]) => {
  const { task, list } = trace()
  const events = await record([task('a'), task('b', second), task('c')])
  expect(list()).toBe(calls)
  expect(events.includes('broken')).toBe(Object.values(second).includes(fail))
})

test('a task that is ended early is torn down only once', async () => {
  const { task, list } = trace()
  const first = task('a')
  await record([first, task('b'), { ends: [first, task('unused')] }, task('c')])
  expect(list()).toBe('+a +b -a +c -c -b')
})

test('after a stop, only tear-downs and the tasks for that case run', async () => {
  const { task, list } = trace()
  const stop = new AbortController()
  const setup = () => stop.abort()
  const tasks = [task('a', { setup }), task('b'), task('c', { runsAfterStop: true })]
  expect(await record(tasks, { signal: stop.signal })).toContain('"blame":"stopped"')
  expect(list()).toBe('+a +c -c -a')
})

test('a run that was stopped before it began records that, and runs no task', async () => {
  const { task, list } = trace()
  expect(await record([task('a')], { signal: AbortSignal.abort() })).toContain('"blame":"stopped"')
  expect(list()).toBe('')
})

test('an error that a stop causes is not blamed on the cluster', async () => {
  const stop = new AbortController()
  const setup = () => [stop.abort(), fail()]
  expect(await record([{ title: 'a', setup }], { signal: stop.signal })).not.toContain('broken')
})

test('a record has the hash of its plan, its phases, and its start and end time', async () => {
  const folder = newFolder()
  const events = (await eventsOf(async () => {}, folder)).trim().split('\n')
  expect(events.map((line) => JSON.parse(line))).toMatchObject([
    { type: 'plan', sha256: hashPlan(folder) },
    { type: 'clock' },
    { type: 'phase', name: 'body' },
    { type: 'clock' },
    { type: 'phase', name: 'end' },
  ])
})

test('a run with one plan ends with its result, and the files that have one of its secrets', async () => {
  const secrets: Secret[] = []
  const setup = ({ folder }: TaskRun) => {
    secrets.push(new Secret('correct horse battery'))
    writeFileSync(join(folder, 'logs/a.log'), 'correct horse battery')
  }
  const { plan } = readKeptRun('bring-up')
  const { signal } = new AbortController()
  const run = { kind: DRILL, plan, header: HEADER, servers: [], secrets, out: newFolder(), signal }
  const { folder, verdict } = await recordRun([{ title: 'leak', setup }], run)
  expect(readRunFile(folder)).toMatchObject({
    scenarios: [{ result: verdict.result }],
    leaks: [`${plan.name}/logs/a.log`],
  })
})

test('all tear-downs run even if errors cannot be recorded', async () => {
  const { task, list } = trace()
  const tasks = [task('a'), task('b', { setup: fail, teardown: fail })]
  await expect(record(tasks, { describeError: fail })).rejects.toThrow('broken')
  expect(list()).toBe('+a +b -b -a')
})

test.each([
  ['Docker fails', ofDocker(500), 'harness'],
  [
    'Docker fails while something is awaited',
    new WaitTimeoutError('', 0, ofDocker(500)),
    'harness',
  ],
  ['a container is not there', ofDocker(404), 'cluster'],
  ['a step of a procedure fails', new Error('it is sealed'), 'cluster'],
])('when %s, the record names the cause', async (_, error, blame) => {
  expect(await eventsOf(() => Promise.reject(error))).toContain(`"blame":"${blame}"`)
})

test.each([
  ['a failed assertion fails the run', 'assert.equal(2, 3)', 'cluster', 'assertion', '2 !== 3'],
  ['a programming error is blamed on the harness', 'undefined.x', 'harness', 'other', "'x'"],
])('in a scenario, %s, with its file and line', async (_, code, blame, kind, says) => {
  const file = join(newFolder(), 'my drill.scenario.mjs')
  const lines = [
    "import assert from 'node:assert/strict'",
    `export const body = async () => ${code}`,
  ]
  writeFileSync(file, lines.join('\n'))
  const { body } = await import(pathToFileURL(file).href)
  const events = (await eventsOf(body))
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  expect(events.find(({ type }) => type === 'error')).toMatchObject({
    blame,
    kind,
    message: expect.stringMatching(`/my drill.scenario.mjs:2: .*${says}`),
    excerpt: expect.stringContaining(`>   2 | ${lines[1]}`),
  })
})

test.each([
  ['a procedure that was edited during the run', 'start-nodes.md', true],
  ['no record that the run itself has written', 'reports/20260118T020000Z-a/run.json', false],
])('the record names %s', async (_, file, isNamed) => {
  const runbook = newFolder()
  const run = join(runbook, 'reports/20260118T020000Z-a')
  mkdirSync(run, { recursive: true })
  symlinkSync(run, join(runbook, 'reports/latest'))
  const edit = async () => writeFileSync(join(runbook, file), 'new')
  const events = await eventsOf(edit, run, { [runbook]: fingerprint(runbook) })
  expect(events.includes(`${runbook} has changed since the run began`)).toBe(isNamed)
})
