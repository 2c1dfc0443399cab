import { join } from 'node:path'
import type { Cluster } from '../../cluster/cluster.ts'
import { isBug } from '../../lib/error-message.ts'
import { RequestFailed } from '../../lib/http.ts'
import { replaceFile } from '../../lib/replace-file.ts'
import { seconds } from '../../lib/time.ts'
import { NotYet, pause, until } from '../../lib/until.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'

type Watch = {
  readonly events: EventLog
  /** The folder of the scenario's record. Dumps go into its `logs/`. */
  readonly folder: string
  /** Whether an active fault keeps a running server from responding. */
  readonly isExplained: (node: string) => boolean
  /** Ends the watch. */
  readonly signal: AbortSignal
}

/** A server counts as hung after this long. Even on a saturated host, it responds within 2 s. */
const UNRESPONSIVE_MS = seconds(10)
const PROBE_EVERY_MS = seconds(2)

/**
 * Watches for servers that run and do not respond, although no fault explains it. Each time, it saves
 * the server's goroutine dump and records an event. It returns when `signal` aborts.
 */
export async function watchUnresponsive(cluster: Cluster, watch: Watch): Promise<void> {
  const watches = cluster.nodes.map((node) =>
    watchNode(cluster, node, watch).catch((error) => {
      if (!watch.signal.aborted) throw error
    }),
  )
  await Promise.all(watches)
}

async function watchNode(cluster: Cluster, node: string, watch: Watch): Promise<void> {
  const { events, folder, isExplained, signal } = watch
  let dumps = 0
  let isDumped = false
  while (true) {
    await pause(PROBE_EVERY_MS, signal)
    const from = events.clock.now()
    const isHung = !isExplained(node) && (await hangs(cluster, node, signal)) && !isExplained(node)
    if (isHung && !isDumped) {
      const goroutines = await dumpGoroutines(cluster, node)
      const dump = `logs/${node}-goroutines-${++dumps}.txt`
      if (goroutines !== undefined) replaceFile(join(folder, dump), goroutines)
      events.add({ type: 'unresponsive', node, from, ...(goroutines !== undefined && { dump }) })
    }
    isDumped = isHung
  }
}

/** Returns whether a health check timed out while the same server process kept running. */
async function hangs(cluster: Cluster, node: string, signal: AbortSignal): Promise<boolean> {
  const askedAt = cluster.now()
  const probe = { method: 'GET', path: '/v1/sys/health', withinMs: UNRESPONSIVE_MS, signal }
  try {
    await cluster.vault(node).http.send(probe)
    return false
  } catch (error) {
    if (isBug(error)) throw error
    if (!(error instanceof RequestFailed && error.isTimeout)) return false
  }
  const state = await cluster.server(node).state()
  const isFrozen = (await cluster.process.find(node))?.isFrozen
  return state?.running === true && !isFrozen && Date.parse(state.startedAt) < askedAt
}

/**
 * Sends SIGUSR2, on which Vault and OpenBao log all goroutines and keep running. `sys/pprof` would
 * need the locks that a hung server holds.
 * @returns `undefined` when the server wrote no dump within 10 s
 */
async function dumpGoroutines(cluster: Cluster, node: string): Promise<string | undefined> {
  const server = cluster.server(node)
  const { length } = await server.logs()
  let earlier = ''
  const read = async () => {
    const log = (await server.logs()).slice(length)
    const dump = findCompleteDump(log, earlier)
    earlier = log
    if (dump === undefined) throw new NotYet('the log has no complete dump')
    return dump
  }
  const dumped = server.kill('SIGUSR2').then(() => {
    return until(`${node} dumps its goroutines`, read, { withinMs: seconds(10), everyMs: 500 })
  })
  return dumped.catch((error) => (isBug(error) ? Promise.reject(error) : undefined))
}

/**
 * Returns the goroutine dump in a log, once it has stopped growing. The engine stores a long line in
 * parts of 16 KiB, so a read may end in the middle of the dump.
 * @param earlier the same log at the previous read
 */
export function findCompleteDump(log: string, earlier: string): string | undefined {
  const count = (text: string) => text.split(GOROUTINE).length
  const text = log.split('\n').slice(0, -1).map(readLogMessage).join('\n')
  const start = text.search(GOROUTINE)
  return start !== -1 && count(log) === count(earlier) ? text.slice(start) : undefined
}

const GOROUTINE = /goroutine \d+ \[/

/** A server that logs JSON puts the whole dump into one line. */
function readLogMessage(line: string): string {
  try {
    return JSON.parse(line)['@message'] ?? line
  } catch {
    return line
  }
}
