import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DRILL } from '../../harness/drill/kind.ts'
import type { DrillRecord } from '../../harness/drill/record/plan.ts'
import { writeJson } from '../../harness/lib/replace-file.ts'
import { formatMs } from '../../harness/lib/time.ts'
import { findLargestResult } from '../../harness/report/history.ts'
import { readRun } from '../../harness/report/read-run.ts'
import {
  buildRunId,
  type RunFile,
  type ScenarioEntry,
} from '../../harness/verdict/record/run-file.ts'
import { toStoredVerdict, type Verdict } from '../../harness/verdict/record/verdict.ts'
import { judgeRun } from './judge-run.ts'
import { readKeptRun } from './kept-run.ts'
import { writeRecord } from './write-run.ts'

/** Kept runs that passed. */
const STORIES = {
  crash: 'made-leader-crash-passed',
  restore: 'full-restore',
  load: 'made-load-met',
} as const

/** One scenario of a made run, for tests of what reads run folders. */
export type ExampleScenario = {
  readonly name: string
  readonly result?: Verdict['result']
  readonly because?: string
  readonly recoveryMs?: number
  readonly story?: keyof typeof STORIES
}

const examples = new Map<string, Verdict>()

/** Reads a run of drills. The scenarios of an example run keep the results that the test chose. */
export function readExampleRun(folder: string) {
  const judge = (record: DrillRecord) => examples.get(record.folder) ?? DRILL.judge(record)
  return readRun(folder, [{ ...DRILL, judge }])
}

/** Writes a run folder as `vault-drill run` leaves it, and returns its path. */
export function writeExampleRun(
  reports: string,
  scenarios: readonly ExampleScenario[],
  change: Partial<RunFile> = {},
): string {
  const { started = '2026-01-18T02:00:00.000Z', suite = 'nightly' } = change
  const id = buildRunId(suite, new Date(started))
  const folder = join(reports, id)
  const entries = scenarios.map((scenario): ScenarioEntry => {
    const { name, result } = writeScenario(join(folder, scenario.name), scenario, started)
    return { folder: name, name, result }
  })
  mkdirSync(folder, { recursive: true })
  writeJson(join(folder, 'run.json'), {
    format: 2,
    id,
    started,
    ended: new Date(Date.parse(started) + 95_000).toISOString(),
    products: [{ product: 'openbao', version: '2.6.2', images: ['sha256:7f3a'] }],
    code: { commit: 'cc43d69a1f0b2c3d4e5f60718293a4b5c6d7e8f9', isChanged: false },
    host: { cores: 2, memoryGiB: 23.5, os: 'Debian 12, Linux 6.1', engine: 'Docker 29.1.2' },
    suite,
    asked: scenarios.map(({ name }) => name),
    seed: '3f2a91',
    inputs: {},
    exitCode: entries.every(({ result }) => result === 'passed') ? 0 : 1,
    scenarios: entries,
    ...change,
  } satisfies RunFile)
  return folder
}

/** The record is that of a kept run; recovery time and result are those of the test. */
function writeScenario(
  folder: string,
  { name, story = 'crash', recoveryMs = 2240, ...asked }: ExampleScenario,
  started: string,
): Verdict {
  const record = readKeptRun(STORIES[story])
  const judged = judgeRun(record)
  const objective = findLargestResult(judged.objectives, 'recovery', 'restore')
  const isSlow = recoveryMs > (objective?.limit ?? Number.POSITIVE_INFINITY)
  const { result = isSlow ? 'failed' : 'passed' } = asked
  const measured = { measured: formatMs(recoveryMs), value: recoveryMs } as const
  const verdict: Verdict = {
    ...judged,
    name,
    result,
    because:
      result === 'inconclusive'
        ? 'The host was too busy to time the recovery.'
        : `Clients were served again after ${formatMs(recoveryMs)}.`,
    ...asked,
    objectives: judged.objectives.map((each) =>
      each === objective ? { ...each, ...measured, result: isSlow ? 'missed' : 'met' } : each,
    ),
    started,
    ended: started,
  }
  mkdirSync(folder, { recursive: true })
  writeJson(join(folder, 'plan.json'), { ...record.plan, name })
  writeJson(join(folder, 'verdict.json'), toStoredVerdict(verdict))
  examples.set(folder, verdict)
  const clock = { at: 0, type: 'clock', utc: started } as const
  writeRecord(folder, { ...record, events: [clock, ...record.events] })
  const log = Array.from({ length: judged.timeline.watched.to / 640 }, (_, i) => {
    const time = new Date(Date.parse(started) + 640 * i).toISOString()
    return `${time} [INFO]  expiration: revoked lease: number=${i}`
  })
  writeFileSync(join(folder, 'logs', 'vault-1.log'), log.join('\n'))
  return verdict
}
