import { CLIENT_PATH, type Cluster } from '../../cluster/cluster.ts'
import { type Duration, formatMs, parseMs } from '../../lib/time.ts'
import { NotYet, pause } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { aim, type Fault, type FaultKind, findForEach, type Selector } from './fault.ts'
import { each } from './processes.ts'

/** The witness could not tell a shorter delay from the noise of a shared host. */
const MIN_DELAY_MS = 10
const MAX_DELAY_MS = 5000

/** A node syncs a write at least twice: to the Raft log, and to its data file. */
const SYNCS_PER_WRITE = 2

export const DISK_SLOW: FaultKind<'disk'> = {
  needs: ['disk'],
  name: 'disk-slow',
  incident: 'disk of {target} slow',
  affects: ['latency'],
  description: 'delays each sync of a server: its writes get slow, and it still reports healthy',
  keepsWrites: true,
  selectors: ['leader', 'standby', 'all', '<node>'],
  settings: {
    ms: {
      default: 100,
      description: 'the delay of each sync in milliseconds',
      min: MIN_DELAY_MS,
      max: MAX_DELAY_MS,
    },
  },
  prepare: (cluster, { on }) =>
    findForEach(on, async (node) => {
      if (await cluster.process.find(node)) return String(await timeBestWrite(cluster, node, 5000))
      throw new WrongInput(`cannot inject "disk-slow": ${node} is not running`)
    }),
  inject: ({ can }, { on, settings }) =>
    each(on, (node) => can.disk.delaySyncs(node, Number(settings.ms))),
  witness: (cluster, { on, found, settings }) =>
    on.map((node) => async () => {
      const why = await cluster.can.disk.whyNotDelayed(node)
      if (why !== undefined) throw new NotYet(why)
      const beforeMs = Number(found[node])
      const leastMs = beforeMs + SYNCS_PER_WRITE * Number(settings.ms)
      // The repair begins after the witness, so do not wait for the end of a very slow write.
      const limitMs = leastMs + 1000
      const tookMs = await timeBestWrite(cluster, node, limitMs)
      const took = tookMs < limitMs ? formatMs(tookMs) : `more than ${formatMs(limitMs)}`
      const saw = `${node} took ${took} to store a write, and ${formatMs(beforeMs)} before the fault`
      if (tookMs < leastMs) throw new NotYet(saw)
      return saw
    }),
  seenWithinMs: ({ settings }) => 30_000 + SYNCS_PER_WRITE * Number(settings.ms),
  // No write can be measured while the node is stopped or sealed, but its disk is still slow.
  remains: ({ can }, { on }) =>
    on.map((node) => async () => {
      const why = await can.disk.whyNotDelayed(node)
      if (why !== undefined) throw new NotYet(why)
      return `the syncs of ${node} are delayed`
    }),
  checkMechanism: ({ can }, { on }) =>
    each(on, async (node) => {
      const why = await can.disk.whyDelayIsLost(node)
      if (why !== undefined) throw new NotYet(why)
    }),
  heal: ({ can }, { on }) => each(on, can.disk.endSyncDelay),
}

/** Returns the time of the fastest write within 1 s, because a busy host delays some writes. */
async function timeBestWrite(cluster: Cluster, node: string, limitMs: number): Promise<number> {
  const leader = await cluster.waitForLeader()
  const endMs = performance.now() + 1000
  const times: number[] = []
  while (times.length < 5 && performance.now() < endMs) {
    const startMs = performance.now()
    const signal = AbortSignal.timeout(Math.ceil(limitMs))
    const tookMs = await storeWrite(cluster, { leader, node }, signal).then(
      () => Math.round(performance.now() - startMs),
      (error) => {
        if (signal.aborted) return limitMs
        throw error
      },
    )
    times.push(tookMs)
  }
  return Math.min(...times)
}

/** Sends a write to the leader, and waits until a node has applied it to its data file. */
async function storeWrite(
  cluster: Cluster,
  { leader, node }: { readonly leader: string; readonly node: string },
  signal: AbortSignal,
): Promise<void> {
  const wait = { signal, withinMs: 60_000 }
  const write = () =>
    cluster.vault(leader).call('POST', `${CLIENT_PATH}canary`, { body: { data: {} }, ...wait })
  const readAppliedIndex = async (name: string) => {
    type Status = { readonly raft_applied_index: number }
    return (await cluster.vault(name).call<Status>('GET', 'sys/leader', wait)).raft_applied_index
  }
  await write()
  if (node === leader) return
  const index = await readAppliedIndex(leader)
  // Without a next write, a standby learns only up to 100 ms later that this one is committed.
  await write()
  while (!((await readAppliedIndex(node)) >= index)) await pause(5, signal)
}

/**
 * Delays each sync of a server (default: the leader). A write needs several syncs, and reads need
 * none. A repair can move the leadership, or replace the host. After a restart, the server's syncs
 * are slow again within about a second. The fault traces the server, which also slows its other
 * system calls a little. Needs `disk`, and an engine that allows ptrace.
 * @param delay from 10 ms to 5 s; 100 ms by default
 * @throws {WrongInput} for a delay out of bounds
 * @example fault: diskSlow('leader', '100ms')
 */
export function diskSlow<const S extends string>(selector?: Selector<S>, delay?: Duration): Fault {
  if (delay === undefined) return aim(DISK_SLOW, selector)
  const ms = parseMs(delay)
  if (ms >= MIN_DELAY_MS && ms <= MAX_DELAY_MS) return aim(DISK_SLOW, selector, { ms })
  throw new WrongInput(
    `diskSlow takes a delay from ${MIN_DELAY_MS}ms to ${MAX_DELAY_MS / 1000}s, not '${delay}'`,
  )
}
