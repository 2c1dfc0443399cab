import { KINDS } from '../../harness/cli/kinds.ts'
import type { Plan } from '../../harness/drill/record/plan.ts'
import { readRun } from '../../harness/report/read-run.ts'
import { writeReport } from '../../harness/report/report.ts'
import { RunFolder } from '../../harness/runner/run-folder.ts'
import { recordTasks, type TaskRun } from '../../harness/runner/runner.ts'
import type { EventLog } from '../../harness/verdict/record/event-log.ts'
import type { AnyPlan } from '../../harness/verdict/record/plan.ts'
import { findCanary } from './canary.ts'
import { findKind } from './judge-run.ts'
import { newFolder } from './new-folder.ts'
import { HEADER, HOST } from './write-run.ts'

export type Body = (events: EventLog, folder: string, stop: AbortController) => unknown

/** Records a run whose only task is `body`, with all its files. `shown` is what the terminal gets. */
export async function record(planned: AnyPlan | Plan, body: Body) {
  const kind = findKind(planned)
  const run = RunFolder.create(kind, newFolder(), 'run', HEADER, [planned])
  const [plan] = run.plans as [AnyPlan]
  const [folder, stop] = [run.begin(plan, HOST), new AbortController()]
  let shown = ''
  const setup = ({ events }: TaskRun) => body(events, folder, stop)
  const { verdict } = await recordTasks<unknown>([{ title: 'body', phase: 'body', setup }], {
    plan,
    kind,
    folder,
    signal: stop.signal,
    onEvent: (event) => {
      shown += JSON.stringify(event)
    },
  })
  run.end(plan, verdict)
  run.close([])
  await writeReport(await readRun(run.path, KINDS))
  return { path: run.path, folder, verdict, shown, leaks: await findCanary(run.path) }
}
