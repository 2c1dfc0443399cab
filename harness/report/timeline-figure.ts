import { join } from 'node:path'
import { formatMs } from '../lib/time.ts'
import { formatFaultName } from '../verdict/judge/judgement.ts'
import { isService } from '../verdict/judge/timeline.ts'
import { readLines } from '../verdict/record/files.ts'
import { HostSample, LoadLine, type LoadSample, Operation } from '../verdict/record/record.ts'
import type { FaultOnTimeline, InstanceOnTimeline, Timeline } from '../verdict/record/verdict.ts'
import { findTimeOrigin, INSTANCE_NAMES, joinOutages } from './moments.ts'
import type { ScenarioRun } from './run-kind.ts'
import { type Html, html } from './template.ts'

/**
 * Renders faults, steps, leaders, outages, the host's load, latency and throughput on one time
 * axis, for `page.js`.
 * @returns `undefined` when no client sent a request
 */
export async function renderTimeline(scenario: ScenarioRun): Promise<Html | undefined> {
  const { timeline } = scenario.verdict
  const { watched, faults, steps, service } = timeline
  const zero = findTimeOrigin(timeline)
  const { samples, sender } = await readSamples(scenario.folder)
  const seconds = aggregateBySecond(samples, zero)
  if (service.length + seconds.length === 0) return undefined
  const inSeconds = (at: number) => Math.round(at - zero) / 1000
  const end = Math.max(watched.to, ...steps.map(({ to }) => to), samples.at(-1)?.at ?? 0)
  const draw = ({ from, to, text, tone, step }: Bar): Html =>
    html`<span class="bar ${tone}"${step !== undefined && html` data-step="${step}" title="${text}"`} style="--from:${inSeconds(from)};--to:${inSeconds(to)}"><span>${text}</span></span>`
  const responses = sender === 'k6' || service.length === 0 ? seconds : service
  const host = await Array.fromAsync(readLines(join(scenario.folder, 'host.jsonl'), HostSample))
  const slo = scenario.verdict.objectives.find(({ id }) => id === 'p99')
  const inPercent = (share: number) => Math.round(100 * share)
  const data = {
    from: inSeconds(watched.from),
    to: inSeconds(end),
    responses: responses.map(({ at, good, bad }) => [inSeconds(at), good, bad]),
    latency: seconds.map(({ at, p50, p99 }) => [inSeconds(at), p50, p99]),
    latencyLimit: slo?.limit,
    host: host.map(({ at, from = at - 1000, idle, steal = 0, foreign = 0 }) => [
      inSeconds(from),
      inPercent(1 - idle),
      inPercent(steal + foreign),
    ]),
  }
  const stalls = host
    .filter(({ delayMs }) => delayMs >= STALL_MS)
    .map(({ at, delayMs }) => bar(at - delayMs, at, formatMs(delayMs), 'stall'))
  const rows = { ...buildBars(timeline, end), 'Host stalls': stalls }
  const { limit: limitMs, limitAt } = (faults.length > 0 && scenario.recovery) || {}
  const isShortened = limitAt !== undefined && limitAt < zero + (limitMs ?? 0)
  const limit =
    limitMs !== undefined &&
    html`<span class="limit" style="--at:${inSeconds(limitAt ?? zero + limitMs)}">target ${formatMs(limitMs)}${isShortened && ', less the assumed time'}</span>`
  return html`<figure class="timeline${timeline.instances ? ' with-instances' : ''}" style="--min:${data.from};--max:${data.to}" data-series="${JSON.stringify(data)}">
  <div class="plot"></div><div class="chosen-at">${limit}</div>
  <div class="rows">${Object.entries(rows).map(([name, bars]) =>
    stackBars(bars).map(
      (line, i) =>
        html`<div class="row"><span title="${name}">${i === 0 ? name : ''}</span><div class="track">${line.map(draw)}</div></div>`,
    ),
  )}
    ${host.length > 0 && html`<div class="row tall"><span>Host CPU</span><span><i class="own"></i>in use <i class="foreign"></i>by other programs and the hypervisor</span></div>`}
    <div class="row tall"><span>Latency</span><span><i class="p99"></i>p99 <i class="p50"></i>p50 ${slo && html`<i class="target"></i>p99 target ${slo.target} `}· successful requests of ${sender}, log scale</span></div>
    <div class="row tall"><span>Responses/s</span><span><i class="succeeded"></i>successful <i class="errors"></i>failed · requests of ${sender}</span></div>
    <div class="row axis"><span>Since the ${faults.length > 0 ? 'fault' : 'start'}</span></div>
  </div>
</figure>
<p class="hint"><span>Drag to zoom. Click a step for its commands, or a moment for its logs.</span> <button hidden>Reset zoom</button></p>`
}

/** The sampler ends a sample at a stall of this length, so that the time of the stall is known. */
const STALL_MS = 250

type Sample = Omit<LoadSample, 'operation'>

/** Reads the requests of k6, or of the drill's clients if k6 did not run, in chronological order. */
async function readSamples(folder: string) {
  const samples: Sample[] = []
  for await (const line of readLines(join(folder, 'load.jsonl.gz'), LoadLine)) {
    if ('ms' in line) samples.push(line)
  }
  const sender = samples.length > 0 ? 'k6' : 'the clients'
  if (sender === 'the clients') {
    for await (const operation of readLines(join(folder, 'history.jsonl'), Operation)) {
      const { call, end, outcome } = operation
      if (end === undefined || !isService(operation)) continue
      samples.push({ at: call, ms: end - call, ok: outcome === 'ok' })
    }
  }
  return { sender, samples: samples.sort((a, b) => a.at - b.at) }
}

/**
 * Computes counts and latency percentiles (ms) for each second since `zero`. A second without a
 * successful request has `null` percentiles, which the chart shows as a gap.
 */
function aggregateBySecond(samples: readonly Sample[], zero: number) {
  const bySecond = Map.groupBy(samples, ({ at }) => Math.floor((at - zero) / 1000))
  const all = [...bySecond.keys()]
  const [first = 0, last = -1] = [all[0], all.at(-1)]
  // Keep only seconds next to a sample, so that a forged timestamp cannot create a huge array.
  const near = all.flatMap((second) => [second - 1, second, second + 1])
  const seconds = [...new Set(near)].filter((second) => second >= first && second <= last)
  return seconds.map((second) => {
    const sent = bySecond.get(second) ?? []
    const times = sent.flatMap(({ ok, ms }) => (ok ? ms : [])).sort((a, b) => a - b)
    const percentile = (share: number) => {
      const ms = times[Math.ceil(times.length * share) - 1]
      return ms === undefined ? null : Number(ms.toPrecision(3))
    }
    const [good, bad] = [times.length, sent.length - times.length]
    return { at: zero + second * 1000, good, bad, p50: percentile(0.5), p99: percentile(0.99) }
  })
}

const bar = (from: number, to: number, text: string, tone: string) => ({ from, to, text, tone })
type Bar = ReturnType<typeof bar> & { readonly step?: number }

/** Returns the bars of the timeline, keyed by the name of their row. */
function buildBars(timeline: Timeline, end: number): Readonly<Record<string, readonly Bar[]>> {
  const { faults, steps, leaders, outages, regions, instances = [], remarks = [] } = timeline
  const { deletions = [] } = timeline
  /** A step-down ends when a node leads, and a deletion when its secrets are back. */
  const findEnd = ({ fault, kind, effective, healed = end }: FaultOnTimeline) => {
    if (kind === 'step-down') return leaders.find(({ from }) => from > effective)?.from ?? healed
    return deletions.find((each) => each.fault === fault && !each.isOpen)?.to ?? healed
  }
  const listOutages = (lane: string): readonly Bar[] =>
    joinOutages(outages.filter((outage) => outage.lane === lane)).map(({ from, to }) =>
      bar(from, to, formatMs(to - from), 'bad'),
    )
  const nodes = [...new Set(leaders.map(({ node }) => node))]
  return {
    Faults: faults.map((fault) =>
      bar(fault.issued, findEnd(fault), formatFaultName(fault), 'fault'),
    ),
    Runbook: steps.map(({ number, title, from, to, outcome }, step) => ({
      ...bar(from, to, `${number} ${title}`, outcome === 'failed' ? 'bad' : 'step'),
      step,
    })),
    Notes: remarks.map(({ at, text }, i) => bar(at, remarks[i + 1]?.at ?? end, text, 'step')),
    Leader: leaders.map(({ node, from, to }) =>
      bar(from, to, node, `node-${nodes.indexOf(node) % 3}`),
    ),
    Region: regions.map(({ text, from, to }) =>
      bar(from, to, text, text === regions[0]?.text ? 'node-0' : 'node-1'),
    ),
    'Writes fail': listOutages('write'),
    'Reads fail': listOutages('read'),
    'Connects fail': listOutages('fresh'),
    'Secrets gone': deletions.map(({ path, from, to, isOpen }) =>
      bar(from, to, `${path}: ${isOpen ? 'not recovered' : formatMs(to - from)}`, 'bad'),
    ),
    ...Object.fromEntries(
      instances.map((each) => [
        `${each.application}, ${INSTANCE_NAMES[each.instance]}`,
        buildInstanceBars(each),
      ]),
    ),
  }
}

/** Divides the lifetime of an application instance into healthy and unhealthy periods. */
function buildInstanceBars({ from, to, downtimes }: InstanceOnTimeline): readonly Bar[] {
  const down = downtimes.map((each) =>
    bar(each.from, each.to, each.isOpen ? 'still down' : formatMs(each.to - each.from), 'bad'),
  )
  const up = [from, ...down.map((each) => each.to)]
    .map((start, i) => bar(start, down[i]?.from ?? to, 'healthy', 'node-0'))
    .filter((each) => each.to - each.from > 100)
  return [...down, ...up]
}

/** Distributes bars over lines, so that none overlap. */
function stackBars(bars: readonly Bar[]): readonly (readonly Bar[])[] {
  const lines: Bar[][] = []
  for (const bar of bars.toSorted((a, b) => a.from - b.from)) {
    const free = lines.find((line) => (line.at(-1)?.to ?? 0) <= bar.from)
    if (free === undefined) lines.push([bar])
    else free.push(bar)
  }
  return lines
}
