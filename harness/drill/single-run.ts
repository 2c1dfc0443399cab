import { codeVersion } from '../lib/code-version.ts'
import { type Progress, withProgress } from '../lib/progress.ts'
import type { Secret } from '../lib/secret.ts'
import type { Clock } from '../lib/time.ts'
import { messageOf } from '../lib/until.ts'
import type { EventLog } from '../verdict/record/event-log.ts'
import { FORMAT } from '../verdict/record/files.ts'
import type { AnyPlan } from '../verdict/record/plan.ts'
import { type RecordKind, readRecord } from '../verdict/record/read-record.ts'
import type { Blame, Event } from '../verdict/record/record.ts'
import type { RunHeader } from '../verdict/record/run-header.ts'
import { findSecrets } from '../verdict/record/secrets.ts'
import type { Verdict } from '../verdict/record/verdict.ts'
import { RunFolder } from './run-folder.ts'
import { PhaseLog } from './run-scenario.ts'

/** The plan of a run that starts no cluster, and injects no fault. */
export type SinglePlan<Kind> = Omit<Kind, 'format' | 'changes'>

type SingleRun = Pick<RunHeader, 'options' | 'settings' | 'inputs' | 'host'> & {
  readonly kind: RecordKind
  readonly plan: SinglePlan<AnyPlan>
  readonly servers: RunHeader['selection']['servers']
  /** Where the folder of the run is created. */
  readonly out: string
  /** Who is at fault when the body throws. */
  readonly blame: Blame
  readonly signal: AbortSignal
  readonly onEvent?: (event: Event) => void
  /** Started when the work began, if that was before this run. */
  readonly clock?: Clock
}

type Recorded = {
  readonly folder: string
  readonly verdict: Verdict
  /** Returns the verdict with the foreign text that the record omits. It is only for the terminal. */
  readonly explain: () => Verdict
}

/**
 * Runs `body`, judges its events, and leaves a record like that of any run. An error of the body is
 * recorded, not thrown.
 * @param body adds to `secrets` what must not appear in the record
 */
export async function recordRun(
  {
    kind,
    plan: planned,
    servers,
    out,
    blame,
    signal,
    onEvent = () => {},
    clock,
    ...about
  }: SingleRun,
  body: (events: EventLog, secrets: Secret[], folder: string) => Promise<void>,
): Promise<Recorded> {
  const selection = { scenarios: [planned.name], servers }
  const header = { ...about, selection, userScenarios: [], seed: '', code: codeVersion() }
  const run = RunFolder.create(kind, out, planned.name, header, [
    { format: FORMAT, ...planned, changes: [] },
  ])
  const [plan] = run.plans as [AnyPlan]
  const folder = run.begin(plan, about.host)
  const log = new PhaseLog({ kind, folder, signal, onEvent }, clock)
  const secrets: Secret[] = []
  await log.phase('body', blame, () => body(log.events, secrets, folder))
  log.close()
  const record = await readRecord(folder, kind)
  const verdict = kind.judge(record)
  run.end(plan, verdict)
  run.close(await findSecrets(run.path, secrets))
  const explain = () => kind.judge({ ...record, plan, events: log.events.all })
  return { folder: run.path, verdict, explain }
}

/** Runs one step. @param from by the clock of the run, for a step that began earlier */
export type Step = <T>(
  title: string,
  act: (progress: Progress) => Promise<T>,
  from?: number,
) => Promise<T>

/** Records how long each step of a procedure takes, and shows the progress of a long one. */
export function stepsIn(events: EventLog, procedure: string): Step {
  let number = 0
  return async (title, act, from = events.clock.now()) => {
    const step = {
      type: 'step',
      procedure,
      origin: 'built-in',
      number: ++number,
      title,
      from,
    } as const
    try {
      const result = await withProgress(title, act)
      events.add({ ...step, to: events.clock.now(), outcome: 'done' })
      return result
    } catch (error) {
      events.add({ ...step, to: events.clock.now(), outcome: 'failed', why: messageOf(error) })
      throw error
    }
  }
}
