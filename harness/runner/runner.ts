import { join } from 'node:path'
import { findChanged, isReadAgain, readCodeVersion } from '../lib/code-version.ts'
import { getErrorMessage } from '../lib/error-message.ts'
import type { Secret } from '../lib/secret.ts'
import { createFolder } from '../lib/storage.ts'
import { Clock } from '../lib/time.ts'
import { timeInContainers } from '../sandbox/engine/engine.ts'
import { judgeRecord } from '../verdict/judge/judge.ts'
import { EventLog } from '../verdict/record/event-log.ts'
import { FORMAT } from '../verdict/record/format.ts'
import type { AnyPlan } from '../verdict/record/plan.ts'
import { type RecordKind, readRecord } from '../verdict/record/read-record.ts'
import {
  type Blame,
  type Event,
  type EventBody,
  hashPlan,
  type Phase,
} from '../verdict/record/record.ts'
import type { RunHeader } from '../verdict/record/run-header.ts'
import { findSecrets } from '../verdict/record/secrets.ts'
import { buildErrorEvent } from './error-event.ts'
import { compareWithLastPass } from './last-pass.ts'
import { RunFolder } from './run-folder.ts'
import { adviseOnStorage, blameStorage, RecordGuard, whenWritable } from './storage-failure.ts'

/**
 * One step of a run. Each kind of run is a list of tasks, as in Playwright's task runner. `State` is
 * what the tasks of a list share: a set-up adds to it, and later tasks read it.
 */
export type Task<State> = {
  readonly title: string
  /** The phase of the record that begins with this task. */
  readonly phase?: Phase
  /** Who is at fault if the task throws. The default is the cluster. */
  readonly blame?: Blame
  readonly when?: (run: TaskRun & Partial<State>) => boolean
  /** Later tasks run even if this task's set-up throws. By default they are skipped. */
  readonly continuesOnError?: true
  /** The task runs even after the run was stopped. By default it is skipped. */
  readonly runsAfterStop?: true
  readonly setup?: (run: TaskRun & State) => unknown
  /** Runs even if the set-up has failed halfway, or the run was stopped. */
  readonly teardown?: (run: TaskRun & Partial<State>) => unknown
}

/** Tear-downs run in reverse order after the last task, unless an entry `ends` them earlier. */
export type TaskList<State> = readonly (Task<State> | { readonly ends: readonly Task<State>[] })[]

/** What every task gets. */
export type TaskRun = {
  readonly folder: string
  readonly events: EventLog
  /** Aborts when the run is stopped, or a file of its record cannot be written. */
  readonly signal: AbortSignal
  readonly onError: (blame: Blame, error: unknown) => void
}

/**
 * Runs tasks in order, and passes their errors to `run.onError`.
 * @throws what `onError` throws, but only after all tear-downs have run
 */
export async function runTasks<State>(
  tasks: TaskList<State>,
  run: TaskRun & NoInfer<Partial<State>>,
): Promise<void> {
  const begun = new Set<Task<State>>()
  const attempt = async (task: Task<State>, part: 'setup' | 'teardown') => {
    try {
      await task[part]?.(run as TaskRun & State)
      return true
    } catch (error) {
      run.onError(task.blame ?? 'cluster', error)
      return false
    }
  }
  const tearDown = async ([task, ...others]: readonly Task<State>[]): Promise<void> => {
    if (task === undefined) return
    try {
      if (begun.delete(task)) await attempt(task, 'teardown')
    } finally {
      await tearDown(others)
    }
  }
  try {
    for (const task of tasks) {
      if ('ends' in task) await tearDown(task.ends)
      else if ((!run.signal.aborted || task.runsAfterStop) && task.when?.(run) !== false) {
        begun.add(task)
        if (task.phase) run.events.add({ type: 'phase', name: task.phase })
        if (!(await attempt(task, 'setup')) && !task.continuesOnError) break
      }
    }
  } finally {
    await tearDown([...begun].reverse())
  }
}

export type RecordOptions = {
  readonly kind: RecordKind
  readonly plan: AnyPlan
  /** Contains `plan.json`, and nothing else yet. */
  readonly folder: string
  readonly signal: AbortSignal
  readonly onEvent?: (event: Event) => void
  /** Pass a clock if the work began before the run had a folder. */
  readonly clock?: Clock
  readonly describeError?: (blame: Blame, error: unknown) => EventBody
}

/**
 * Runs tasks, and judges their record. Errors of tasks are recorded, not thrown.
 * @throws {StorageFailed} if the record cannot be ended. It is then like that of a killed run.
 */
export async function recordTasks<State>(
  tasks: TaskList<State>,
  options: RecordOptions & NoInfer<Partial<State>>,
) {
  const { kind, plan, folder, signal: stop, onEvent }: RecordOptions = options
  const describeError = options.describeError ?? buildErrorEvent
  const events = await whenWritable(() => {
    createFolder(join(folder, 'logs'))
    return new EventLog(folder, options.clock ?? new Clock(), onEvent, kind)
  }, stop)
  using guard = new RecordGuard(folder, events)
  const signal = AbortSignal.any([stop, guard.failed])
  const addTime = () =>
    events.add({ type: 'clock', utc: new Date(timeInContainers()).toISOString() })
  const addStop = () => {
    const message = getErrorMessage(stop.reason)
    events.add({ type: 'error', blame: 'stopped', kind: 'other', message })
  }
  const onError = (blame: Blame, error: unknown) => {
    if (!signal.aborted) events.add(describeError(blame, error))
  }
  events.add({ type: 'plan', format: plan.format, sha256: hashPlan(folder) })
  addTime()
  const lastPass = plan.run && compareWithLastPass(folder, kind)
  if (lastPass) events.add(lastPass)
  if (stop.aborted) addStop()
  stop.addEventListener('abort', addStop)
  await runTasks<State>(tasks, { ...options, signal, events, onError })
  stop.removeEventListener('abort', addStop)

  const changed = findChangedInput(plan)
  if (changed !== undefined) {
    const text = `${changed} has changed since the run began`
    events.add({ type: 'doubt', kind: 'input-changed', text })
  }
  addTime()
  // No record passes without this event, and it reaches the file only after all earlier ones. So a
  // damaged record does not pass, even if the error of its storage could not be written.
  events.add({ type: 'phase', name: 'end' })
  await whenWritable(() => events.flush(), stop)
  events.close()
  guard.requireRecord()
  const record = await readRecord(folder, kind).catch(blameStorage)
  return {
    verdict: judgeRecord(kind, record),
    /**
     * Returns the verdict with the external output that the record omits, for the terminal only.
     */
    explain: () => judgeRecord(kind, { ...record, plan, events: events.all }),
  }
}

/** Returns an input file, such as a procedure, that no longer has the hash in the plan. */
function findChangedInput({ run }: Pick<AnyPlan, 'run'>): string | undefined {
  const inputs = Object.entries(run?.inputs ?? {}).filter(([name]) => isReadAgain(name))
  try {
    return findChanged(Object.fromEntries(inputs))
  } catch {
    return 'a file of this run' // the file was replaced while it was being read
  }
}

export type SinglePlan<Kind> = Omit<Kind, 'format' | 'changes'>

type SingleRun = Omit<RecordOptions, 'plan' | 'folder'> & {
  readonly plan: SinglePlan<AnyPlan>
  readonly header: Pick<RunHeader, 'options' | 'settings' | 'inputs' | 'host'>
  readonly servers: RunHeader['selection']['servers']
  /** Where the folder of the run is created. */
  readonly out: string
  /** The finished record is searched for these secrets. Tasks may add to them. */
  readonly secrets: readonly Secret[]
}

/** Creates the folder of a run that has only one plan, and calls {@link recordTasks} in it. */
export async function recordRun<State>(
  tasks: TaskList<State>,
  options: SingleRun & NoInfer<Partial<State>>,
) {
  const { kind, plan: planned, header, servers, out, secrets, signal }: SingleRun = options
  const selection = { scenarios: [planned.name], servers }
  const whole = { ...header, selection, userScenarios: [], seed: '', code: readCodeVersion() }
  const plans = [{ format: FORMAT, ...planned, changes: [] }] as const
  const run = RunFolder.create(kind, out, planned.name, whole, plans)
  const [plan] = run.plans as [AnyPlan]
  try {
    const folder = run.begin(plan, header.host)
    const result = await recordTasks(tasks, { ...options, plan, folder })
    await whenWritable(() => run.end(plan, result.verdict), signal)
    const leaks = await findSecrets(run.path, secrets)
    await whenWritable(() => run.close(leaks), signal)
    return { ...result, folder: run.path }
  } catch (error) {
    throw adviseOnStorage(error, run.path, 'report')
  }
}
