import { formatMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Lane, Span } from '../record/record.ts'
import { wasBusy } from './busy-host.ts'
import type { Facts } from './facts.ts'

/**
 * Compares the requests of all clients and of k6 with their plan, second by second, also while
 * requests fail. Where clearly fewer were sent, it is unknown what clients would have seen.
 */
export function findUnsent(facts: Facts) {
  const { plan, history, load, events } = facts
  const { watched } = facts.timeline
  const { write, read, fresh, register, health } = plan.clients
  const nodes = events.find((event) => event.type === 'cluster')?.nodes ?? []
  const callsOf = (lane: Lane, node?: string) =>
    history
      .filter((each) => each.lane === lane && each.key === (node ?? each.key))
      .map(({ call }) => ({ from: call, to: call }))
  // Before the first acknowledged write there is nothing to read.
  const first = history.find(({ lane, outcome }) => lane === 'write' && outcome === 'ok')
  const reading = { from: Math.max(watched.from, first?.end ?? watched.to), to: watched.to }
  // These clients wait for a response before they ask again.
  const shared = history
    .filter(({ lane }) => lane === 'register')
    .map(({ call, end = watched.to }) => ({ from: call, to: end }))
  const k6 = load.flatMap((line) => ('ms' in line ? [{ from: line.at, to: line.at }] : []))
  const start = k6[0]?.from ?? watched.from
  const { perSecond = 0, lengthMs = 0 } = plan.load ?? {}
  return [
    ...compare('writes', write, callsOf('write'), watched),
    ...compare('reads', read, callsOf('read'), reading),
    ...compare('new connections', fresh, callsOf('fresh'), reading),
    ...nodes.flatMap((node) =>
      compare(`health checks of ${node}`, health, callsOf('health', node), watched),
    ),
    ...compare('requests for shared secrets', register, shared, watched, 0.5),
    ...compare('requests of k6', perSecond, k6, { from: start, to: start + lengthMs }),
  ].map(({ because, from, to }) => {
    const reason = wasBusy(facts, { from, to }) ? 'busy-host' : 'hole'
    return { reason, because, about: 'met' } as const
  })
}

/**
 * @param requests from when to when each one was under way
 * @param enough share of the planned requests. Without any idle CPU the clients still sent 80 %.
 */
function compare(
  what: string,
  perSecond: number,
  requests: readonly Span[],
  { from, to }: Span,
  enough = 0.75,
) {
  // One request more or less in a second depends on where the second begins.
  const lengthMs = Math.max(1000, 4000 / perSecond)
  if ((to - from) / lengthMs > requests.length + MAX_EMPTY_INTERVALS) {
    throw new WrongInput(
      `the record spans ${formatMs(to - from)}, but has only ${requests.length} ${what}`,
    )
  }
  const planned = (perSecond * lengthMs) / 1000
  const found: (Span & { readonly because: string })[] = []
  const countBegunBefore = counterOf(requests.map((each) => each.from))
  const countEndedBefore = counterOf(requests.map((each) => each.to))
  for (let start = from; perSecond > 0 && start + lengthMs <= to; start += lengthMs) {
    const end = start + lengthMs
    const sent = countBegunBefore(end) - countEndedBefore(start)
    if (sent < enough * planned) {
      const count = `only ${sent} of ${Math.round(planned)} ${what} were sent in ${formatMs(lengthMs)}`
      const because = `${count}, ${formatMs(start)} after the start of the run`
      found.push({ because, from: start, to: end })
    }
  }
  return found
}

/** Counts the times before an instant, in one pass: each instant must be later than the last one. */
function counterOf(times: readonly number[]): (instant: number) => number {
  const sorted = times.toSorted((a, b) => a - b)
  let count = 0
  return (instant) => {
    while ((sorted[count] ?? instant) < instant) count++
    return count
  }
}

/** More than a day. A forged time in a record must not keep the judge busy. */
const MAX_EMPTY_INTERVALS = 100_000
