import { availableParallelism, totalmem } from 'node:os'
import type { Cluster } from '../cluster/cluster.ts'
import type { ProcedureOptions } from '../runbook/operator.ts'
import type { UserRunbook } from '../runbook/user-runbook.ts'
import type { Engine } from '../sandbox/engine/engine.ts'
import {
  countFittingClusters,
  estimateResources,
  measureFreeResources,
} from '../sandbox/synthetic/capacity.ts'
import type { Event } from '../verdict/record/record.ts'
import type { RunFile } from '../verdict/record/run-file.ts'
import type { RunHeader } from '../verdict/record/run-header.ts'
import { findSecrets } from '../verdict/record/secrets.ts'
import type { StoredVerdict, Verdict } from '../verdict/record/verdict.ts'
import { buildPoolKey, Clusters, countClustersInMemory, type RunImages } from './clusters.ts'
import { needsTwoCores } from './plan/needs.ts'
import type { Plan } from './record/plan.ts'
import type { RunFolder } from './run-folder.ts'
import { runScenario } from './run-scenario.ts'
import type { Scenario } from './scenario/scenario.ts'
import { getFailoverLimitMs } from './timeouts.ts'
import { HostSampler } from './traffic/host-sampler.ts'

/** A plan, with the code and the secret values that a plan cannot hold. */
export type Job = {
  /** The scenario's name in the output, with the product if the run tests both. */
  readonly label: string
  readonly scenario: Scenario
  readonly plan: Plan
  readonly runbook: UserRunbook
}

export type PreparedRun = {
  readonly engine: Engine
  readonly images: RunImages
  readonly folder: RunFolder
  /** One job per plan in the folder. Jobs that already have a result are not run again. */
  readonly jobs: readonly Job[]
}

type RunOptions = PreparedRun & {
  /** How many scenarios run at the same time; those with a load run alone. */
  readonly parallel: number
  /** Called with the cluster of each scenario that did not pass. Returns true to keep the cluster. */
  readonly keep?: ((cluster: Cluster) => boolean) | undefined
  /** Asks who has done a manual step. */
  readonly askWho?: ProcedureOptions['askWho']
  /** Stops the run; its reason says why. */
  readonly signal: AbortSignal
  readonly onEvent?: (job: Job, event: Event) => void
  /** `isFinal` is false if the scenario will run again. `first` is set after a second attempt. */
  readonly onVerdict?: (job: Job, verdict: Verdict, isFinal: boolean, first?: StoredVerdict) => void
}

/**
 * Runs scenarios in parallel, each on its own cluster, and writes their records to the folder. If a
 * busy host may be why one did not pass, it runs again, alone and on a new cluster. Both are kept.
 */
export async function runAll(options: RunOptions): Promise<RunFile> {
  const { engine, images, folder, jobs, signal } = options
  const open = jobs.filter(({ plan }) => folder.getState(plan) === 'open')
  const clusters = new Clusters(engine, images, signal)
  clusters.expect(open.map(({ plan }) => plan))
  const sampler = new HostSampler(engine.docker, images.toolbox)
  const loads = open.filter(({ plan }) => plan.load !== undefined)
  /** @param onWait called with a scenario's cluster if a core is idle after its recovery */
  const runEach = async (queue: Job[], onWait = (_: Cluster) => {}) => {
    for (let job = queue.shift(); job && !signal.aborted; job = queue.shift()) {
      await runJob(job, { ...options, clusters, sampler }, onWait)
    }
  }
  /** @param following the job that runs after these */
  const runTogether = async (some: readonly Job[], parallel: number, following?: Job) => {
    const queue = [...orderJobs(some, parallel)] // shared by all workers
    // A serial run is meant to be quiet, so it starts no cluster during a scenario.
    const mayStartEarly = parallel > 1 && countClustersInMemory(engine) > parallel
    const startNext = (ending: Cluster) => {
      const next = queue[0] ?? following
      if (next && mayStartEarly) clusters.startEarly(next.plan, ending)
    }
    await Promise.all(Array.from({ length: parallel }, () => runEach(queue, startNext)))
  }
  const { small = [], large = [] } = Object.groupBy(
    open.filter(({ plan }) => plan.load === undefined),
    ({ plan }) => (needsTwoCores(plan) ? 'large' : 'small'),
  )
  try {
    await runTogether(small, options.parallel, large.length > 0 ? undefined : loads[0])
    await runTogether(large, countLargeAtOnce(large, options))
    await runEach(loads)
    const again = jobs.filter(({ plan }) => folder.getState(plan) === 'again-alone')
    clusters.expect(again.map(({ plan }) => plan))
    await runEach([...orderJobs(again, 1)])
  } finally {
    await Promise.all([sampler.close(), clusters.close()])
  }
  return folder.close(await findSecrets(folder.path, clusters.secrets))
}

/** Counts how many scenarios can have two cores each, and the memory and disk for their data. */
function countLargeAtOnce(jobs: readonly Job[], { engine, parallel }: RunOptions): number {
  const fitting = jobs.flatMap(({ plan: { cluster } }) => {
    if (!cluster.synthetic) return []
    const needed = estimateResources(cluster.synthetic, cluster)
    return countFittingClusters(needed, measureFreeResources(engine))
  })
  return Math.max(1, Math.min(Math.floor(parallel / 2), ...fitting))
}

/**
 * Orders jobs longest first. A serial run instead groups the jobs that can share a cluster, and
 * keeps their order, so that a command line can reproduce a cluster's history.
 */
function orderJobs(jobs: readonly Job[], parallel: number): readonly Job[] {
  if (parallel > 1) return jobs.toSorted((a, b) => estimateJobDuration(b) - estimateJobDuration(a))
  return [...Map.groupBy(jobs, ({ plan }) => buildPoolKey(plan)).values()].flat()
}

/** Estimates the duration of a job. The deadline stands in for an unknown duration. */
const estimateJobDuration = ({ scenario, plan }: Job): number => scenario.takesMs ?? plan.deadlineMs

/** Describes the host of a run. On macOS, this is Docker's virtual machine. */
export const describeRunHost = ({
  os,
  title,
  cores = availableParallelism(),
  memoryBytes = totalmem(),
}: Pick<Engine, 'os' | 'title'> & Partial<Engine>): RunHeader['host'] => ({
  cores: Math.min(availableParallelism(), cores),
  memoryGiB: Math.round(Math.min(totalmem(), memoryBytes) / 2 ** 30),
  os,
  engine: title,
})

/** Runs one attempt of a scenario, and returns its cluster to the pool. */
async function runJob(
  job: Job,
  options: RunOptions & { readonly clusters: Clusters; readonly sampler: HostSampler },
  onWait: (cluster: Cluster) => void,
): Promise<void> {
  const { engine, folder, clusters, sampler, keep, signal, askWho, onEvent, onVerdict } = options
  const { plan } = job
  const mustBeNew = folder.getState(plan) === 'again-alone'
  let timer: NodeJS.Timeout | undefined
  let isLastStep = false
  const ended = new AbortController()
  // Without a spare core, the start of a third cluster made requests of other scenarios time out.
  const beginWait = (): void => {
    Promise.all([run.started, sampler.waitForSpareCore(ended.signal)]).then(
      ([{ cluster }]) => onWait(cluster),
      () => {}, // the scenario has ended first
    )
  }
  const run = {
    ...job,
    folder: folder.begin(plan, describeRunHost(engine)),
    started: clusters.take(plan, { mustBeNew }),
    sampler,
    signal,
    askWho,
    onEvent(event: Event) {
      onEvent?.(job, event)
      if (event.type === 'period') isLastStep = event.step === plan.steps.length
      if (!isLastStep) return
      if (event.type === 'period' && event.kind === 'hold') beginWait()
      else if (event.type === 'phase' && event.name === 'heal') beginWait()
      else if (event.type === 'witnessed' && !measuresRepair(plan)) {
        clearTimeout(timer)
        timer = setTimeout(beginWait, getFailoverLimitMs(plan))
      }
    },
  }
  run.started.catch(() => {}) // on a full disk, the run ends before this is awaited
  const verdict = await runScenario(run).finally(() => {
    clearTimeout(timer)
    ended.abort()
  })
  folder.end(plan, verdict)
  const isFinal = signal.aborted || folder.getState(plan) === 'done'
  onVerdict?.(job, verdict, isFinal, folder.findFirstVerdict(plan))
  const isPassed = verdict.result === 'passed'
  const { cluster } = await run.started.catch(() => ({ cluster: undefined })) // the record says why
  if (cluster === undefined) return
  if (!isPassed && isFinal && !signal.aborted && keep?.(cluster)) clusters.forget(cluster)
  else await clusters.giveBack(cluster, verdict)
}

/** Whether a scenario times a recovery that takes longer than a failover. */
const measuresRepair = ({ objectives }: Plan): boolean =>
  objectives.some((each) => each.kind === 'recovery' && !each.isFailover)
