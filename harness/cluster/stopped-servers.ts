/** Servers that are down, and that the platform will not start. A wait for them cannot succeed. */

import { maskSecrets, type Secret } from '../lib/secret.ts'
import { isFatalEntry, joinEntry, splitLogEntries } from './vault/log-line.ts'

/** Why a server stays down until somebody starts it. */
export type LastingStop =
  | { readonly cause: 'no-host' | 'no-balancer' | 'sealed' }
  | { readonly cause: 'start-limit' | 'no-restart'; readonly exitCode: number }

/** The nodes that a wait needs: `all` of them, or `any` one. */
export type NeededNodes = { readonly all: readonly string[] } | { readonly any: readonly string[] }

export type StoppedServer = LastingStop & { readonly node: string; readonly log: string }

export type Servers = {
  readonly secrets: readonly Secret[]
  readonly server: (node: string) => { logs(tail: number): Promise<string> }
  findLastingStop(node: string): Promise<LastingStop | undefined>
}

/** A server that cannot start prints its error, and then the log lines that it has held back. */
const LOG_LINES = 20
const MAX_QUOTED_CHARS = 400

/**
 * Says which of the needed nodes stay down, and why. Returns `undefined` unless that rules the wait
 * out. The caller must know that no procedure and no code can still start a server.
 */
export async function explainStoppedServers(
  cluster: Servers,
  needed: NeededNodes,
): Promise<string | undefined> {
  const nodes = 'all' in needed ? needed.all : needed.any
  const found = nodes.map(async (node) => {
    const stop = await cluster.findLastingStop(node)
    if (stop === undefined) return []
    const log = 'exitCode' in stop ? await cluster.server(node).logs(LOG_LINES) : ''
    return { ...stop, node, log: maskSecrets(log, cluster.secrets) }
  })
  return describeObstacle(needed, (await Promise.all(found)).flat())
}

/** Decides whether these servers rule a wait out, and if so, describes them in one line. */
export function describeObstacle(
  needed: NeededNodes,
  stopped: readonly StoppedServer[],
): string | undefined {
  if (stopped.length === 0 || ('any' in needed && stopped.length < needed.any.length)) {
    return undefined
  }
  const clauses = [...Map.groupBy(stopped, describeCause)].map(([cause, servers]) => {
    const names = servers.map(({ node }) => node).join(' and ')
    return `${names} ${servers.length === 1 ? 'stays' : 'stay'} down, because ${cause}`
  })
  const quotes = stopped.flatMap((server) => {
    const error = findLastError(server)
    return error === undefined ? [] : `${server.node} last logged "${error}"`
  })
  return [...clauses, ...quotes.slice(0, 1)].join('; ')
}

const describeCause = ({ cause }: LastingStop): string =>
  ({
    'no-host': 'nothing has replaced the lost host',
    'no-balancer': 'nothing has started the load balancer again',
    sealed: 'nothing has unsealed or restarted the sealed server',
    'start-limit': 'the service manager has given up at the start limit',
    'no-restart': 'nothing has started the server again',
  })[cause]

/** Returns the error with which a server has exited. The log of a stopped or killed one has none. */
function findLastError(server: StoppedServer): string | undefined {
  if (!('exitCode' in server) || server.exitCode === 0 || server.exitCode > 128) return undefined
  const entries = splitLogEntries(server.log.trim())
  const entry = entries.findLast(isFatalEntry) ?? entries.at(-1) ?? ''
  return joinEntry(entry).slice(0, MAX_QUOTED_CHARS) || undefined
}
