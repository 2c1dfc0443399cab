import type { Endpoint } from '../lib/http.ts'
import type { Cluster, ClusterData } from './cluster.ts'
import type { Backups, Events } from './guest.ts'
import type { Target } from './target.ts'

/** One confirmed scenario on the user's cluster. */
export type Visit = {
  /** Its `run` names the visit on hosts and in paths. */
  readonly data: ClusterData
  /** Of each node, and of the clients' address as `balancer`. */
  readonly endpoints: Readonly<Record<string, Endpoint>>
  /** The names of the faults of the confirmed plan. Any other is refused. */
  readonly faults: readonly string[]
  /** After this time, each host undoes its fault. */
  readonly longestMs: number
  readonly clientPath: string
  readonly mountId: string
  readonly backups: Backups
  /** That of a procedure on this host. */
  readonly environment: NodeJS.ProcessEnv
  /** Aborts when the drill is stopped. */
  readonly signal: AbortSignal
  stop(why: string): void
  /** Stops the drill if a procedure or the project file is no longer the confirmed one. */
  checkInputs(): void
  /** Ends the watch for stop conditions, and removes the clients' secrets. */
  end(events: Events): Promise<void>
}

/** What the cluster's API says about its nodes. */
export type Claims = {
  readonly clusterId: string
  readonly seal: string
  /** `host:port` of each Raft peer. */
  readonly peers: readonly string[]
  /** By node: its API, and since when it leads. That time is unique, and empty for a standby. */
  readonly nodes: Readonly<Record<string, { readonly url: URL; readonly leadsSince: string }>>
}

/** The Raft data of one node, from before a fault. */
export type OldData = {
  readonly node: string
  /** Where it stays for good. */
  readonly folder: string
  /** A procedure has started the node without it. */
  readonly hasSuccessor: boolean
  /** Kills the server. */
  halt(): Promise<unknown>
  /** Gives a copy to the halted server. Its present data is kept in `FOLDER.newer`. */
  putBack(): Promise<unknown>
  start(): Promise<unknown>
  /** Marks it as no longer needed. */
  close(): Promise<unknown>
}

/** The hosts or pods of one of the user's clusters. */
export type Infrastructure = {
  readonly target: Target
  /**
   * Lets each host or pod prove that it is that node. It changes nothing.
   * @throws with what is wrong
   */
  identify(claims: Claims): Promise<readonly string[]>
  /** Takes the lock, on what {@link identify} has found. @throws if another drill has it */
  enter(visit: Visit): Promise<Cluster>
  /** Stops a drill, and undoes what it has left, except for data. It needs no API. */
  undoFaults(say: (line: string) => void): Promise<void>
  /** The data that a drill has moved aside, and that no healthy cluster has replaced yet. */
  findOldData(): Promise<readonly OldData[]>
}

/** `active_time` of `sys/leader`, if that node leads. */
export const leadsSince = (leader: { is_self?: boolean; active_time?: string }): string =>
  leader.is_self ? (leader.active_time ?? '') : ''
