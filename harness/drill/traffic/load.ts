import { createWriteStream, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import type { Cluster } from '../../cluster/cluster.ts'
import { minutes } from '../../lib/time.ts'
import { NotYet, pause, until } from '../../lib/until.ts'
import { connectEngine } from '../../sandbox/engine/engine.ts'
import { resolveImages } from '../../sandbox/images/images.ts'
import { saveLog } from '../../verdict/record/allow-list.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import type { HostSample, LoadDropped, LoadSample } from '../../verdict/record/record.ts'
import { computeMaxLoadMs, isLongEnough, WARM_UP_MS } from '../judge/latency.ts'
import type { LoadPlan } from '../record/plan.ts'

const SCRIPT = join(import.meta.dirname, '../../../load/kv.ts')
const SAMPLES = '/load/samples.csv'
const TENANTS = 100
/** `kv.ts` logs this with its first request. */
const BEGINS = 'the load begins'
/** The output of `k6 version`. */
const VERSION = /^k6 v(\d\S*).*/m

/**
 * Logs the version of k6, which is `$0`, and starts it. A summary would keep every sample in
 * memory. k6 1.2 and k6 2 refuse each other's option to disable it.
 */
const LAUNCH = `"$0" version
if "$0" run --help | grep -q -e --no-summary; then export K6_NO_SUMMARY=true
else export K6_SUMMARY_MODE=disabled; fi
exec "$0" "$@"`

type Load = {
  /**
   * Waits until k6 has measured for `ms` without host noise, or for twice that time in total.
   * @param from the start on the run's clock; by default the end of k6's warm-up
   * @throws if k6 fails
   */
  readonly measure: (ms: number, from?: number) => Promise<void>
  /** Resolves when k6 has measured for as long as its plan says. */
  readonly finish: () => Promise<void>
  /** Ends k6 if it still runs, records its version, and writes `load.jsonl.gz`. */
  readonly stop: () => Promise<void>
}

type LoadOptions = {
  readonly folder: string
  readonly events: EventLog
  /** The samples of the host. The list grows during the run. */
  readonly host: readonly HostSample[]
  readonly signal: AbortSignal
}

/**
 * Starts k6 in the cluster's network. Its requests go to the load balancer.
 * @throws {ImageMissing} without the k6 image; any other error means that k6 could not start
 */
export async function startLoad(
  cluster: Cluster,
  plan: LoadPlan,
  { folder, events, host, signal }: LoadOptions,
): Promise<Load> {
  const { clock } = events
  const load = cluster.load
  const { k6 } = await resolveImages(await connectEngine(), ['k6'], { offline: true })
  await seedTenants(cluster, signal)
  const { doublings = 0 } = plan
  // Schedule a constant load for the longest possible time. It is stopped once enough is measured.
  const lengthMs = doublings > 0 ? plan.lengthMs : WARM_UP_MS + computeMaxLoadMs(plan.lengthMs)
  const { url, ip, ca } = load.balancer
  const generator = await load.create({
    image: { ...k6, entrypoint: ['sh', '-ec', LAUNCH, ...k6.entrypoint] },
    command: [
      'run',
      '--quiet',
      '--no-thresholds',
      '--out',
      `csv=fileName=${SAMPLES},timeFormat=unix_milli,saveInterval=200ms`,
      '/load/kv.ts',
    ],
    env: {
      LOAD: JSON.stringify({ ...plan, lengthMs, url, ip }),
      // Idle Go threads spin, and would take CPU time from the servers.
      GOMAXPROCS: String(Math.ceil((plan.perSecond * 2 ** doublings) / 500)),
      // By default, k6 collects garbage for 3 % of the time, which is enough to raise the p99.
      GOGC: '800',
      GOMEMLIMIT: '2GiB',
      SSL_CERT_FILE: '/load/ca.pem',
      K6_NO_USAGE_REPORT: 'true',
      K6_AUTO_EXTENSION_RESOLUTION: 'false',
    },
    files: [
      { path: '/load/kv.ts', content: readFileSync(SCRIPT) },
      { path: '/load/token', content: cluster.data.clientsToken.reveal(), mode: 0o600 },
      { path: '/load/ca.pem', content: ca },
    ],
  })
  const bothClocks = (): BothClocks => ({ at: clock.now(), utc: cluster.now() })
  const begun = bothClocks()
  await generator.start()
  const untilEnded = async () => {
    const status = await generator.wait()
    if (status !== 0 && !signal.aborted) {
      const last = (await generator.logs(5)).replace(VERSION, '').trim()
      throw new Error(`k6 exited with ${status}: ${last}`)
    }
  }
  const stopped = new AbortController()
  const waits = AbortSignal.any([signal, stopped.signal])
  const ended = Promise.race([untilEnded(), pause((1 + doublings) * lengthMs + 60_000, waits)])
  const findStart = async () => {
    if (!(await generator.logs()).includes(BEGINS)) throw new NotYet('k6 is starting')
    return clock.now()
  }
  const sending = until('k6 sends requests', findStart, { withinMs: 60_000, signal: waits })
  const started = Promise.race([sending, ended.then(findStart)])
  started.catch(() => {}) // `measure` throws the error, unless the scenario has failed before
  const measure = async (ms: number, since = 0) => {
    const from = Math.max(since, (await started) + WARM_UP_MS)
    // Exclude the last second: it has no host sample yet, and may turn out to be noisy.
    while (!isLongEnough(host, { from, to: clock.now() - 1000 }, ms)) {
      if (await Promise.race([ended.then(() => true), pause(250, signal)])) return
    }
  }
  return {
    measure,
    finish: () => (doublings > 0 ? ended : measure(plan.lengthMs)),
    async stop() {
      stopped.abort()
      await generator.stop(30)
      const over = bothClocks()
      const log = await generator.logs()
      saveLog(folder, 'k6', log)
      // Without this condition, the missing samples would hide why k6 has not started.
      if (log.includes(BEGINS)) {
        events.add({ type: 'k6', version: readVersion(log) })
        await pipeline(
          Readable.from(convert(await generator.openFile(SAMPLES), begun, over)),
          createGzip(),
          createWriteStream(join(folder, 'load.jsonl.gz')),
        )
      }
      await generator.discard()
    },
  }
}

/** Writes the secrets that the load reads. Raft commits concurrent writes together. */
async function seedTenants(cluster: Cluster, signal: AbortSignal): Promise<void> {
  const tenants = Array(TENANTS).keys() // shared by all writers
  const write = async () => {
    for (const tenant of tenants) {
      const path = `secret/data/tenants/load-${tenant}/credentials`
      const data = { api_key: 'key', secret: `load-${tenant}` }
      await cluster.vault('balancer').call('POST', path, { body: { data }, signal })
    }
  }
  await Promise.all(Array.from({ length: 8 }, write))
}

/**
 * Returns the version in the output of `k6 version`, such as `1.2.3`.
 * @throws {Error} if the log has none
 */
export function readVersion(log: string): string {
  const [, version] = VERSION.exec(log) ?? []
  if (version === undefined) throw new Error(`k6 did not print its version: ${log.slice(0, 200)}`)
  return version
}

/** The same instant on the clock of the run and on the wall clock, which k6 uses; in ms. */
type BothClocks = { readonly at: number; readonly utc: number }

/**
 * Converts the output of k6 to lines of `load.jsonl`. The two clocks drift, so they are compared
 * before and after the load.
 */
export async function* convert(
  samples: Readable,
  begun: BothClocks,
  over: BothClocks,
): AsyncGenerator<string> {
  const speed = (over.at - begun.at) / (over.utc - begun.utc)
  const onRunClock = (utc: number): number =>
    Math.round(1000 * (begun.at + speed * (utc - begun.utc))) / 1000
  let columns: readonly string[] | undefined
  for await (const line of createInterface({ input: samples })) {
    // Splitting at commas is safe, because the k6 script chooses all tag values.
    columns ??= line.split(',')
    if (!/^(http_req_duration|dropped_iterations),/.test(line)) continue
    const values = line.split(',')
    const row = Object.fromEntries(columns.map((name, i) => [name, values[i]]))
    const value = Number(row.metric_value)
    const end = Number(row.timestamp)
    const sent = Number(new URLSearchParams(row.metadata).get('sent'))
    if (row.metric_name === 'http_req_duration' && !(end - sent < minutes(60))) {
      throw new Error(`k6's output is truncated: ${line}`)
    }
    const sample: LoadSample | LoadDropped =
      row.metric_name === 'dropped_iterations'
        ? { at: onRunClock(end), dropped: value }
        : {
            at: onRunClock(sent),
            // k6 reports a duration of 0 if the request never got a connection.
            ms: value || end - sent,
            operation: new URLSearchParams(row.extra_tags).get('operation') as 'read',
            ok: row.expected_response === 'true',
          }
    yield `${JSON.stringify(sample)}\n`
  }
}
