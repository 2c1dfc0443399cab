import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer, text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import type { Cluster } from '../../cluster/cluster.ts'
import type { LoadGenerator } from '../../cluster/controls.ts'
import { replaceFile } from '../../lib/replace-file.ts'
import { formatMs, hours, minutes } from '../../lib/time.ts'
import { pause } from '../../lib/until.ts'
import { ignore } from '../../sandbox/engine/containers.ts'
import { connectEngine } from '../../sandbox/engine/engine.ts'
import { reuseImage } from '../../sandbox/images/images.ts'
import { saveLog } from '../../verdict/record/allow-list.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import type { HostSample, LoadLine } from '../../verdict/record/record.ts'
import { findWarmUpEnd, isLongEnough, WARM_UP_MS } from '../judge/latency.ts'
import type { LoadPlan, Plan } from '../record/plan.ts'
import { Redactor } from '../secrets/redactor.ts'
import { Unsteady } from '../traffic/start-clients.ts'
import { buildK6Container, quoteLog, readVersion, SUMMARY } from './container.ts'
import { dateUncaught, findTeardownException, listUncaught } from './exceptions.ts'
import { inspectScript, ScriptFailed } from './inspect.ts'
import { estimateSamplingMs, findBaselineProblem } from './load.decide.ts'
import { confineToBalancer, extendScenarios } from './options.ts'
import { type BothClocks, createClockConverter, readSamples } from './samples.ts'
import { hashScript } from './script-files.ts'
import { buildMetricOptions, readThresholds } from './thresholds.ts'

const SAMPLES = '/load/samples.csv'
const START_MS = minutes(2)
/** Fewer iterations do not show that a script fails, unless its baseline has no more. */
const MIN_ITERATIONS = 20

type PlanWithLoad = Pick<Plan, 'objectives' | 'deadlineMs' | 'attended'> & {
  readonly load: LoadPlan
}

type LoadOptions = {
  readonly folder: string
  readonly events: EventLog
  /** The samples of the host. The list grows during the run. */
  readonly host: readonly HostSample[]
  readonly signal: AbortSignal
}

type Measurement = {
  /** The start, on the run's clock. The warm-up and the script's ramp-up never count. */
  readonly from: number
  readonly atLeastMs: number
  /** Only the enforced objectives for latency and errors matter. */
  readonly objectives: readonly Objective[]
}

/**
 * Starts k6 in the cluster's network, and waits until its `setup()` is done and it sends requests to
 * the load balancer. It sends them until it is stopped.
 * @throws {ImageMissing} without the k6 image; {ScriptFailed} if the user's script sends nothing
 */
export async function startLoad(
  cluster: Cluster,
  plan: PlanWithLoad,
  options: LoadOptions,
): Promise<Load> {
  const generator = await createGenerator(cluster, plan, options.signal)
  const load = new Load(generator, cluster, plan, options)
  try {
    await load.start()
    return load
  } catch (error) {
    await load.stop()
    throw error
  }
}

async function createGenerator(cluster: Cluster, plan: PlanWithLoad, signal: AbortSignal) {
  const engine = await connectEngine()
  const k6 = await reuseImage(engine, 'k6')
  const { script } = plan.load
  if (script && script.sha256 !== hashScript(script.name)) {
    throw new ScriptFailed(`${script.name} has changed since it was checked; start a new run`)
  }
  const { balancer } = cluster.load
  // A script's `setup()` may enable engines and auth methods.
  const access = { ...balancer, token: script ? cluster.data.rootToken : cluster.data.clientsToken }
  const env = script?.rate === undefined ? {} : { RATE: String(script.rate) }
  const own = script && (await inspectScript(engine, k6, script.name, { access, env, signal }))
  const forMs = plan.deadlineMs + (plan.attended ? hours(2) : 0)
  const output = `csv=fileName=${SAMPLES},timeFormat=unix_milli,saveInterval=200ms`
  const container = buildK6Container(k6, script?.name ?? 'kv', access, {
    command: ['run', '--quiet', '--out', output],
    options: {
      ...(own && extendScenarios(own, forMs)),
      ...confineToBalancer(balancer.ip),
      ...buildMetricOptions(plan.objectives),
    },
    functions: Object.values(own?.scenarios ?? {}).flatMap(({ exec }) => exec || []),
    env: {
      ...(script === undefined ? buildKeyValueEnvironment(plan.load, forMs) : env),
      // By default, k6 collects garbage for 3 % of the time, which is enough to raise the p99.
      GOGC: '800',
      GOMEMLIMIT: '2GiB',
    },
  })
  // The file is followed from the start, so it must exist.
  const files = [...container.files, { path: SAMPLES, content: '' }]
  return cluster.load.create({ ...container, files })
}

function buildKeyValueEnvironment(load: LoadPlan, forMs: number) {
  const { perSecond = 1, lengthMs, writes = 0, lists = 0, doublings = 0 } = load
  return {
    RATE: String(perSecond),
    WRITES: String(writes),
    LISTS: String(lists),
    DOUBLINGS: String(doublings),
    DURATION: `${doublings > 0 ? lengthMs : forMs}ms`,
    // Idle Go threads spin, and would take CPU time from the servers.
    GOMAXPROCS: String(Math.ceil((perSecond * 2 ** doublings) / 500)),
  }
}

async function* concat(first: AsyncIterable<LoadLine>, second: Iterable<LoadLine>) {
  yield* first
  yield* second
}

/** A running k6. */
export class Load {
  readonly #generator: LoadGenerator
  readonly #cluster: Cluster
  readonly #plan: PlanWithLoad
  readonly #options: LoadOptions
  readonly #begun: BothClocks
  /** The requests so far. They decide only how long to wait; the record is read at the end. */
  readonly #lines: LoadLine[] = []
  readonly #exceptions: string[] = []
  #iterations = 0
  #exitStatus: number | undefined

  constructor(
    generator: LoadGenerator,
    cluster: Cluster,
    plan: PlanWithLoad,
    options: LoadOptions,
  ) {
    this.#generator = generator
    this.#cluster = cluster
    this.#plan = plan
    this.#options = options
    this.#begun = this.#readClocks()
  }

  async start(): Promise<void> {
    const { events, signal } = this.#options
    await this.#generator.start()
    void this.#watchExit()
    this.#follow().catch(() => {}) // the stream breaks off when k6 exits
    const isLate = () => events.clock.now() > this.#begun.at + START_MS
    while (this.#lines.length === 0 && this.#exitStatus === undefined && !isLate()) {
      await pause(100, signal)
      // A script may throw before its first request.
      if (this.#lines.length === 0 && this.#iterations >= MIN_ITERATIONS) await this.checkBaseline()
    }
    if (this.#lines.length > 0) return
    const { script } = this.#plan.load
    const when = isLate() ? `within ${formatMs(START_MS)}` : 'before it exited'
    const problem = `k6 did not begin its load ${when}: ${quoteLog(await this.#readLog())}`
    throw script ? new ScriptFailed(`${script.name}: ${problem}`) : new Error(problem)
  }

  /**
   * Waits until there are `atLeastMs` without host noise, and enough requests for the objectives.
   * Noise makes it wait at most twice as long. For a doubling load, it waits for the last stage.
   * @throws if k6 has ended early
   */
  async measure({ from, atLeastMs, objectives }: Measurement): Promise<void> {
    const { events, host, signal } = this.#options
    const { doublings } = this.#plan.load
    const warm = findWarmUpEnd(this.#plan.load, this.#lines) ?? from
    const isEnough = () => {
      // Exclude the last second: it has no host sample yet, and may turn out to be noisy.
      const span = { from: Math.max(from, warm), to: events.clock.now() - 1000 }
      if (doublings || !isLongEnough(host, span, atLeastMs)) return false
      return isLongEnough(host, span, estimateSamplingMs(objectives, this.#lines, span))
    }
    while (this.#exitStatus === undefined && !isEnough()) await pause(250, signal)
    if (this.#hasEndedEarly) {
      throw new Error(
        `k6 exited early with ${this.#exitStatus}: ${quoteLog(await this.#readLog())}`,
      )
    }
  }

  /** Waits for the warm-up, in which nothing is measured, and then does {@link checkBaseline}. */
  async checkWarmUp(): Promise<void> {
    await pause(WARM_UP_MS, this.#options.signal)
    if (this.#iterations >= MIN_ITERATIONS) await this.checkBaseline()
  }

  /**
   * Ends the run if most requests or iterations have failed so far. Call it before the first step.
   * @throws {ScriptFailed} with the status or the exception; {Unsteady} for timeouts
   */
  async checkBaseline(): Promise<void> {
    const { script, doublings } = this.#plan.load
    if (doublings) return // this load is meant to overwhelm the cluster
    const uncaught = listUncaught(await this.#readLog()).map(({ text }) => text)
    const problem = findBaselineProblem({
      lines: this.#lines,
      iterations: this.#iterations,
      exceptions: [...this.#exceptions, ...uncaught],
    })
    if (problem === undefined) return
    if (problem.isOverload) throw new Unsteady(problem.why)
    // Errors of the built-in load are errors of the cluster, which the SLO judges.
    if (script) throw new ScriptFailed(`${script.name}: ${problem.why}`)
  }

  /** Ends k6, and records its log, version, summary and samples. */
  async stop(): Promise<void> {
    const hasEndedEarly = this.#hasEndedEarly
    const { folder, events } = this.#options
    await this.#generator.stop(30)
    const over = this.#readClocks()
    const log = await this.#readLog()
    saveLog(folder, 'k6', log)
    // Without this condition, the missing samples would hide why k6 has not started.
    if (this.#lines.length > 0) {
      if (hasEndedEarly) {
        events.add({ type: 'doubt', kind: 'doubt', text: 'k6 ended early; see logs/k6.log' })
      }
      const thrown = findTeardownException(log)
      if (thrown !== undefined) events.check('teardown() of the k6 script', 'no exception', thrown)
      events.add({ type: 'k6', version: readVersion(log), ...(await this.#saveSummary()) })
      const lines = this.#readSamples(await this.#generator.openFile(SAMPLES), { over })
      const onRunClock = createClockConverter({ begun: this.#begun, over })
      const packed = await pipeline(
        Readable.from(concat(lines, dateUncaught(log, this.#lines, onRunClock))).map(
          (line) => `${JSON.stringify(line)}\n`,
        ),
        createGzip(),
        buffer,
      )
      // Half of a gzip file would make the whole record unreadable.
      replaceFile(join(folder, 'load.jsonl.gz'), packed)
    }
    await this.#generator.discard()
  }

  get hasTimeouts(): boolean {
    return this.#lines.some((line) => 'ms' in line && line.failure === 'timeout')
  }

  /** Only a doubling load ends by itself. */
  get #hasEndedEarly(): boolean {
    if (this.#exitStatus === undefined) return false
    return this.#exitStatus !== 0 || !this.#plan.load.doublings
  }

  async #watchExit(): Promise<void> {
    this.#exitStatus = await this.#generator.wait().catch(() => -1)
  }

  async #follow(): Promise<void> {
    const command = ['sh', '-c', `exec tail -n +1 -f ${SAMPLES} 2>/dev/null`]
    const { output } = await this.#generator.open(command, { env: {}, cwd: '/' })
    const onIteration = () => void this.#iterations++
    for await (const line of this.#readSamples(output, { onIteration })) {
      if (!('problem' in line)) this.#lines.push(line)
      else if (line.problem === 'exception') this.#exceptions.push(line.text)
    }
  }

  #readSamples(csv: Readable, more: { over: BothClocks } | { onIteration: () => void }) {
    const { objectives } = this.#plan
    return readSamples(csv, { objectives, redact: this.#redact, begun: this.#begun, ...more })
  }

  /** Returns the results of the thresholds. A k6 that was killed has no summary. */
  async #saveSummary() {
    const summary = await this.#generator.openFile(SUMMARY).then(text, ignore(404))
    if (!summary) return {}
    saveLog(this.#options.folder, 'k6-summary', this.#redact(summary))
    const thresholds = readThresholds(JSON.parse(summary).metrics)
    return thresholds.length > 0 ? { thresholds } : {}
  }

  /** k6 escapes its messages, which would hide some secrets from the patterns that mask them. */
  async #readLog(): Promise<string> {
    const log = await this.#generator.logs()
    return this.#redact(log.replaceAll(/\\+"/g, '"').replaceAll(/\\+[nt]/g, ' '))
  }

  readonly #redact = (log: string): string => new Redactor(this.#cluster.secrets).redact(log)

  #readClocks(): BothClocks {
    return { at: this.#options.events.clock.now(), utc: this.#cluster.now() }
  }
}
