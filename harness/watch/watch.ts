import { existsSync } from 'node:fs'
import { platform } from 'node:os'
import { dirname } from 'node:path'
import { settleAll } from '../lib/all-or-none.ts'
import { maskSecrets } from '../lib/secret.ts'
import { describeRunHost } from '../runner/run-host.ts'
import { recordRun, type SinglePlan, type TaskList } from '../runner/runner.ts'
import type { Event } from '../verdict/record/record.ts'
import { buildHeaderSettings } from '../verdict/record/run-header.ts'
import { WATCH } from './kind.ts'
import type { WatchPlan } from './record/plan.ts'
import { followSandbox, pollSandboxState } from './sandbox.ts'
import { Watcher, type WatcherOptions } from './watcher.ts'

type Watch = WatcherOptions & {
  /** The cluster's key below `clusters`, or `sandbox`. */
  readonly name: string
  readonly setup?: WatchPlan['setup']
  /** Where the folder of the run is created. */
  readonly out: string
  /** The command line. */
  readonly options: readonly string[]
  /** Ends the watch normally. */
  readonly end: AbortSignal
  /** Called once, with the run's folder and the function that adds a person's note to the record. */
  readonly onStart: (runFolder: string, addNote: (text: string) => void) => Promise<void>
  readonly onEvent: (event: Event) => void
}

/** Measures a cluster while people run a drill on it. Returns the folder of the run. */
export async function watch(options: Watch): Promise<string> {
  const { name, watched, expects } = options
  const { product, version, address } = watched
  const { folder } = await recordRun(TASKS, {
    ...options,
    kind: WATCH,
    plan: buildWatchPlan(options),
    servers: [{ product, version }],
    header: {
      options: options.options,
      settings: buildHeaderSettings({ cluster: name, address, expects }),
      inputs: {},
      host: describeRunHost({ os: platform(), title: 'no containers' }),
    },
    secrets: watched.token.all,
    // Ctrl-C ends a watch normally, through `end`. A watch never counts as stopped.
    signal: new AbortController().signal,
  })
  return folder
}

const TASKS: TaskList<Watch & { watcher: Watcher }> = [
  {
    title: "accept the operator's notes",
    phase: 'body',
    blame: 'harness',
    setup: ({ onStart, folder, events, watched }) =>
      onStart(dirname(folder), (text) =>
        events.add({ type: 'remark', text: maskSecrets(text, watched.token.all) }),
      ),
  },
  {
    title: 'probe the cluster',
    phase: 'steady',
    blame: 'harness',
    async setup(run) {
      run.watcher = new Watcher(run)
      const { sandbox, sandboxFolder } = run.watched
      // `signal` aborts if the record cannot be written.
      const stop = AbortSignal.any([run.end, run.signal])
      if (sandbox === undefined || sandboxFolder === undefined) return run.watcher.probe(stop)
      // Whichever of the two ends first ends the other.
      const ended = new AbortController()
      const end = AbortSignal.any([stop, ended.signal])
      // A reading can take many seconds, for which the end of the watch must not wait.
      void pollSandboxState(sandbox, run.events, end)
      const work = [run.watcher.probe(end), followSandbox(sandboxFolder, run.events, end)]
      await settleAll(work.map((each) => each.finally(() => ended.abort())))
    },
    teardown: ({ watcher }) => watcher?.close(),
  },
  {
    title: 'read the last writes back',
    phase: 'read-back',
    blame: 'harness',
    when: ({ watched }) =>
      watched?.sandboxFolder === undefined || existsSync(watched.sandboxFolder),
    setup: ({ watcher }) => watcher.readBack(),
  },
]

function buildWatchPlan({
  name,
  watched,
  expects,
  perSecond,
  setup,
}: Watch): SinglePlan<WatchPlan> {
  const { product, version, address, clusterId, folder, nodes, objectives } = watched
  const isSandbox = watched.sandboxFolder !== undefined
  return {
    kind: 'watch',
    name: `watch-${name}`,
    title: `A drill by hand on ${isSandbox ? 'the sandbox' : `${name}, ${address}`}`,
    source: 'watch',
    product,
    version,
    objectives,
    setup,
    watch: {
      ...{ cluster: name, address, clusterId, nodes: Object.keys(nodes) },
      ...{ path: `${folder.mount}${folder.path}/`, perSecond, expects },
      ...(isSandbox && { isSandbox }),
    },
  }
}
