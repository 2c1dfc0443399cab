import type { File } from '../lib/files.ts'
import type { Endpoint } from '../lib/http.ts'
import type { Shell } from './shell.ts'

/** The image that has the CLI of the server, with `sh`, curl, jq, Python and the cluster's `tools`. */
export const SERVER_IMAGE = 'vault'

/** Containers that share a network namespace. They can reach only the load balancer. */
export type PodSpec = {
  /** Must be unique within the cluster. */
  readonly name: string
  /** Volume name → initial files, with relative paths. If `undefined`, the image provides them. */
  readonly volumes: Readonly<Record<string, readonly File[] | undefined>>
  readonly containers: readonly PodContainerSpec[]
  /** If set, the pod reaches the load balancer through a relay, which reports Vault's responses. */
  readonly onResponse?: OnResponse | undefined
}

/** Vault has `served` data for an authenticated request, or has `refused` the credentials. */
export type OnResponse = (response: 'served' | 'refused') => void

/** Optional settings default to the values of the image. */
export type PodContainerSpec = {
  /** The container's name. Inside the pod, it resolves to the loopback address. */
  readonly name: string
  readonly image: string
  readonly entrypoint?: readonly string[] | undefined
  readonly command?: readonly string[] | undefined
  readonly user?: string | undefined
  readonly workingDir?: string | undefined
  /** A Compose restart policy, such as `no`, `always` or `on-failure:3`. */
  readonly restart: string
  readonly env: Readonly<Record<string, string>>
  readonly mounts: readonly {
    readonly volume: string
    readonly target: string
    readonly isReadOnly: boolean
  }[]
  readonly files: readonly File[]
}

export type Pod = {
  /** The containers by name. The caller starts them. */
  readonly containers: ReadonlyMap<string, PodContainer>
  /** Where a program on this host reaches the load balancer, through the relay if there is one. */
  readonly balancer: Endpoint
  /** Removes the pod. Idempotent. */
  remove(): Promise<void>
}

export type PodContainer = Pick<Shell, 'exec' | 'open' | 'has'> & {
  start(): Promise<void>
  stop(graceSeconds: number): Promise<void>
  /** A container that is waiting to be restarted counts as `running`. `image` is an image ID. */
  state(): Promise<
    { readonly running: boolean; readonly exitCode: number; readonly image: string } | undefined
  >
  /** Returns the log, with an ISO 8601 timestamp at the start of each line. */
  timedLogs(): Promise<string>
}
