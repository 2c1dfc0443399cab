import type { File } from '../lib/files.ts'
import type { Shell } from './shell.ts'

/** The image that has the CLI of the server, with `sh`, curl, jq, Python and hvac. */
export const SERVER_IMAGE = 'vault'

/** Containers that share a network namespace. They reach the load balancer and nothing else. */
export type PodSpec = {
  /** Unique in its cluster. */
  readonly name: string
  /** By name: the files of each, relative to its root. `undefined`: the image fills it. */
  readonly volumes: Readonly<Record<string, readonly File[] | undefined>>
  readonly containers: readonly PodContainerSpec[]
}

/** A missing setting is that of the image. */
export type PodContainerSpec = {
  /** It resolves to the pod's loopback address. */
  readonly name: string
  readonly image: string
  readonly entrypoint?: readonly string[] | undefined
  readonly command?: readonly string[] | undefined
  readonly user?: string | undefined
  readonly workingDir?: string | undefined
  /** As in Compose: `no`, `always`, `unless-stopped`, `on-failure` or `on-failure:3`. */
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
  /** By name. None is started. */
  readonly containers: ReadonlyMap<string, PodContainer>
  /** Idempotent. */
  remove(): Promise<void>
}

export type PodContainer = Pick<Shell, 'exec' | 'open' | 'has'> & {
  start(): Promise<void>
  stop(graceSeconds: number): Promise<void>
  /** A container that waits for its restart is `running`. `image`: the ID of its image. */
  state(): Promise<
    { readonly running: boolean; readonly exitCode: number; readonly image: string } | undefined
  >
  /** Each line begins with its time, in ISO 8601. */
  timedLogs(): Promise<string>
}
