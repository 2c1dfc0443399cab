import type { Backups } from '../../cluster/backups.ts'
import type { ClusterData } from '../../cluster/cluster.ts'
import type { Health } from '../../cluster/vault/health.ts'
import type { Endpoint } from '../../lib/http.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import type { StopSwitch } from '../stop-switch.ts'

export type Events = Pick<EventLog, 'add'>

/** One confirmed scenario on the user's cluster. */
export type LiveSession = {
  /** `data.run` is the ID of the session, on hosts and in paths. */
  readonly data: ClusterData
  /** The address of each node, and the clients' address as `balancer`. */
  readonly endpoints: Readonly<Record<string, Endpoint>>
  /** The names of the faults of the confirmed plan. Any other is refused. */
  readonly faults: readonly string[]
  /** After this time, each host undoes its fault. */
  readonly longestMs: number
  readonly clientPath: string
  readonly backups: Backups
  /** The environment of a procedure on this host. */
  readonly environment: NodeJS.ProcessEnv
  readonly stop: StopSwitch
  /** Stops the drill if a procedure or the project file has changed since the confirmation. */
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
  /** The `active_time` of each node. It identifies the leader, and is empty for a standby. */
  readonly leadsSince: Readonly<Record<string, string>>
}

/** What a host reports about its own server and data. Reading it needs no token. */
export type HostState = {
  readonly node: string
  /** The fingerprint of the ssh host key. */
  readonly key: string
  /** `unresponsive` means that the process runs but does not respond. */
  readonly health: Health | 'stopped' | 'unresponsive'
  /** Only an unsealed server reports its cluster ID. */
  readonly clusterId?: string | undefined
  /** The ID of the drill that is running on the host. */
  readonly runningDrill?: string | undefined
  /** Whether the host has a drill's undo folder, so that a fault may still be active. */
  readonly hasUndo: boolean
  /** What the data folder holds. `old` is the copy of `oldData` that `heal` has installed. */
  readonly data: 'none' | 'old' | 'other'
  readonly oldData?: OldData | undefined
}

/** Raft data that a drill has moved aside, and that no healthy cluster has replaced yet. */
type OldData = {
  /** The ID of the drill that has moved the data. */
  readonly drill: string
  /** The final path of the data. Until the cluster is healthy, the name also ends in `.open`. */
  readonly folder: string
  readonly clusterId: string
  readonly bytes: number
  /** The free space on the folder's file system. */
  readonly freeBytes: number
}

/** The ID of a session, such as `drill-20270131t180000-5e1f07c2`. It names folders and secrets. */
export const SESSION_ID = /^drill-\d{8}t\d{6}-[0-9a-f]{8}$/

/** Returns `active_time` of a `sys/leader` response, or an empty string for a standby. */
export const leadsSince = (leader: { is_self?: boolean; active_time?: string }): string =>
  leader.is_self ? (leader.active_time ?? '') : ''
