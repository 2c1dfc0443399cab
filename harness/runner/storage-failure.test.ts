import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { checkRecord } from '../../tests/support/check-record.ts'
import { findKind, judgeRun } from '../../tests/support/judge-run.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { type Body, record } from '../../tests/support/record-body.ts'
import { HEADER, HOST } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { DRILL } from '../drill/kind.ts'
import { replaceFile } from '../lib/replace-file.ts'
import { DISK_FULL, StorageFailed } from '../lib/storage.ts'
import { pause } from '../lib/until.ts'
import { saveLog } from '../verdict/record/allow-list.ts'
import type { RunRecord } from '../verdict/record/read-record.ts'
import type { Event, Operation } from '../verdict/record/record.ts'
import { RunFolder } from './run-folder.ts'
import { recordRun, type TaskList } from './runner.ts'
import { whenWritable } from './storage-failure.ts'

const { plan } = checkRecord('one')

/** Fails to write a file of the record, and tells nobody. */
const failQuietly: Body = (_, folder) =>
  Promise.try(() => replaceFile(join(folder, 'gone', 'a.log'), '')).catch(() => {})

function runTasks(tasks: TaskList<unknown>, out = newFolder()) {
  const { signal } = new AbortController()
  return recordRun(tasks, {
    kind: DRILL,
    plan,
    header: HEADER,
    servers: [],
    secrets: [],
    out,
    signal,
  })
}

describe('a file of the record that cannot be written', () => {
  test.for(['leader-crash', 'watch-failover', 'snapshot-test-with-source', 'snapshot-rpo'])(
    'makes %s an error that names the folder, even if its writer ignores the failure',
    async (name) => {
      const { verdict, folder, path } = await record(readKeptRun(name).plan, failQuietly)
      expect(verdict).toMatchObject({ result: 'error', wasInterrupted: true })
      expect(verdict.because).toContain(`${folder}/gone/a.log cannot be written`)
      expect((await callDrill(['report', path])).status).toBe(10)
    },
  )

  test('stops the tasks, and leaves the scenario open for --resume', async () => {
    const calls: string[] = []
    const { folder } = await runTasks([
      {
        title: 'save a log',
        setup({ folder }) {
          rmSync(join(folder, 'logs'), { recursive: true })
          saveLog(folder, 'vault-1', 'started')
        },
        continuesOnError: true,
        teardown: () => calls.push('tear-down'),
      },
      { title: 'next', setup: () => calls.push('next') },
    ])
    expect(calls).toEqual(['tear-down'])
    const resumed = await RunFolder.resume(folder, KINDS)
    expect(resumed.plans.map(resumed.getState)).toEqual(['open'])
    resumed.close([])
  })

  test('does not stop a scenario in another folder', async () => {
    const { verdict } = await record(plan, (events, folder, stop) =>
      failQuietly(events, `${folder}-again`, stop),
    )
    expect(verdict.reasons).not.toContain('storage-error')
  })
})

test.for<[kept: string, phase: string, result: string]>([
  ['leader-crash-2', 'body', 'error'],
  ['leader-crash-2', 'collect', 'error'],
  ['load-slo', 'body', 'error'],
  ['step-failed-after-edit', 'body', 'error'],
  ['step-failed-after-edit', 'collect', 'failed'],
  ['made-acknowledged-write-lost', 'body', 'failed'],
])('%s, whose disk is full in the phase %s, is judged as %s', ([name, phase, result]) => {
  const kept: RunRecord = readKeptRun(name)
  const events = kept.events.flatMap((event): Event | Event[] => {
    if (event.type !== 'phase' || event.name !== phase) return event
    const { at } = event
    return [event, { at, type: 'error', blame: 'host', kind: 'storage', message: 'full' } as const]
  })
  const verdict = findKind(kept.plan).judge({ ...kept, events, load: [] })
  expect(verdict).toMatchObject({ result, wasInterrupted: result === 'error' })
})

test('a write whose response could not be recorded is no outage', () => {
  const kept: RunRecord = readKeptRun('leader-crash-2')
  const { end: _, ...last } = kept.history.findLast(({ lane }) => lane === 'write') as Operation
  const history = kept.history
    .filter(({ call }) => call < last.call)
    .concat({ ...last, outcome: 'unknown' })
  const countOutages = (record: RunRecord) => judgeRun(record).timeline.outages.length
  expect(countOutages({ ...kept, history })).toBe(countOutages(kept))
})

test.for(['leader-crash-2', 'watch-failover', 'snapshot-test-with-token', 'snapshot-rpo'])(
  '%s does not pass without its end',
  (name) => {
    const kept: RunRecord = readKeptRun(name)
    const events = kept.events.filter((each) => each.type !== 'phase' || each.name !== 'end')
    expect(judgeRun({ ...kept, events }).result).not.toBe('passed')
  },
)

test('a record whose events cannot be written gets no end, and is resumed', async () => {
  const out = newFolder()
  const script = `
    import { DRILL } from ${JSON.stringify(import.meta.resolve('../drill/kind.ts'))}
    import { recordRun } from ${JSON.stringify(import.meta.resolve('./runner.ts'))}
    const setup = ({ events }) => {
      events.check('the key', 'enabled')
      events.add({ type: 'note', text: 'a long note '.repeat(10_000) })
    }
    const options = ${JSON.stringify({ plan, header: HEADER, servers: [], secrets: [], out })}
    const { signal } = new AbortController()
    await recordRun([{ phase: 'body', setup }], { ...options, kind: DRILL, signal })
      .catch(({ exitCode, message }) => console.log(exitCode, message))`
  // The later events would fit below this limit on the size of a file.
  const limited = 'ulimit -f 64 && exec node --input-type=module --eval "$0"'
  const { stdout } = spawnSync('sh', ['-c', limited, script], { encoding: 'utf8' })
  expect(stdout).toMatch(
    /^10 .*one\/events.jsonl cannot be written: file too large\n.*\n.* report /,
  )
  const resumed = await RunFolder.resume(join(out, 'latest'), KINDS)
  expect(resumed.plans.map(resumed.getState)).toEqual(['open'])
  expect(resumed.close([])).toMatchObject({ exitCode: 10, scenarios: [{ result: 'error' }] })
})

describe('a run whose folder is deleted', () => {
  test('stops, and does not blame the user', async () => {
    const out = join(newFolder(), 'reports')
    const setup = ({ signal }: { signal: AbortSignal }) => {
      rmSync(out, { recursive: true })
      return pause(3_600_000, signal)
    }
    await expect(runTasks([{ title: 'wait', setup }], out)).rejects.toMatchObject({
      exitCode: 10,
      message: expect.stringMatching(
        /reports\/.* cannot be written: it or its folder does not exist$/,
      ),
    })
  })

  test('begins no further scenario', () => {
    const run = RunFolder.create(DRILL, newFolder(), 'run', HEADER, [plan])
    rmSync(run.path, { recursive: true })
    expect(() => run.plans.map((each) => run.begin(each, HOST))).toThrow(StorageFailed)
    expect(existsSync(run.path)).toBe(false)
  })
})

test('a run whose record another program damages does not blame the user', async () => {
  const setup = ({ folder }: { folder: string }) =>
    writeFileSync(join(folder, 'history.jsonl'), '{"id\n{}\n')
  const error = await runTasks([{ title: 'damage', setup }]).catch((error) => error)
  expect(error.message).toMatch(/damaged during the run: .*history.jsonl:1 is not valid JSON/)
  expect(error.exitCode).toBeUndefined()
})

test('a run that cannot write its plans leaves no folder', () => {
  const out = newFolder()
  const plans = [plan, { ...plan, name: 'a'.repeat(300) }]
  expect(() => RunFolder.create(DRILL, out, 'run', HEADER, plans)).toThrow('name too long')
  expect(readdirSync(out)).toEqual([])
})

test('a file that cannot be replaced is named', () => {
  const path = join(newFolder(), 'run.json')
  mkdirSync(`${path}.part`)
  expect(() => replaceFile(path, '{}')).toThrow(`${path} cannot be written`)
})

test.for<[string, string, AbortSignal | undefined, number]>([
  ['is repeated while the disk is full', DISK_FULL, undefined, 2],
  ['is not repeated on a read-only disk', 'read-only file system', undefined, 1],
  ['is not repeated after Ctrl-C', DISK_FULL, AbortSignal.abort(), 1],
])('a write %s', async ([, problem, signal, attempts]) => {
  let made = 0
  const write = () => {
    if (++made === 1) throw new StorageFailed('run.json', problem)
  }
  const [{ status }] = await Promise.allSettled([whenWritable(write, signal)])
  expect([made, status]).toEqual([attempts, attempts === 2 ? 'fulfilled' : 'rejected'])
})
