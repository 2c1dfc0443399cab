import type { Project } from '../project/project.ts'
import type {
  ClusterOptions,
  Product,
  Replacement,
  SiteNames,
  UserAlerts,
  UserConfig,
} from '../verdict/record/plan.ts'
import type { Capability } from './capabilities.ts'
import type { Stub } from './stubs/stub.ts'
import type { Sandbox } from './vault/adapt-config.ts'

/** What manages the servers. The runbook has the verbs of each in `lib/<platform>.sh`. */
export const PLATFORMS = ['systemd', 'kubernetes'] as const
export type Platform = (typeof PLATFORMS)[number]

/** What a procedure finds on the operator's host. */
export type OperatorHost = {
  readonly platform: Platform
  /** The programs that are imitated there, beside those that each target has. */
  readonly stubs: readonly Stub[]
  /** It is the user's own host, with their programs and variables, and without any stub. */
  readonly isReal?: true
}

/** Paths of the user's files that describe the servers. Each target uses some of them. */
export type ServerFiles = {
  readonly config?: string | undefined
  readonly alerts?: string | undefined
  /** `alerts.labels` of the project. */
  readonly labels?: UserAlerts['labels'] | undefined
  readonly values?: string | undefined
  readonly chart?: string | undefined
}

/** What those files say. */
export type Servers = {
  /** They go into each plan. Only the target reads its own. */
  readonly options?: Partial<ClusterOptions>
  readonly config?: UserConfig | undefined
  /** What was changed in reading them. */
  readonly replacements?: readonly Replacement[] | undefined
}

export type Release = { readonly product: Product; readonly version: string }

/** The container engine of this host. */
type Engine = { readonly isLocal: boolean; readonly isRootless: boolean; readonly arch: string }

/** A place where clusters run. This is what is known about it before anything starts. */
export type Target = {
  /** Its name in a plan. */
  readonly name: string
  /** As in "3 nodes in Docker". */
  readonly title: string
  /** Each capability that its clusters have, where their options ask for it. */
  readonly offers: readonly Capability[]
  /** Only for the user's own clusters: the faults that it injects, each with what the owner must know. */
  readonly onlyFaults?: Readonly<Record<string, string>>
  /** What else its plans tell the user. */
  readonly warnings?: readonly string[]
  readonly operator: OperatorHost
  /** A larger cluster of the project gets this many nodes. */
  readonly maxNodes?: 3
  /**
   * How long its load balancer may send requests to a node that does not lead. Missing: open
   * connections stay with such a node.
   */
  readonly dropsStandbyWithinMs?: number
  /** The site's names, without those that its platform decides. */
  namesOf(site: SiteNames): SiteNames
  /** The names of the nodes. */
  nodesOf(product: Product, options: ClusterOptions): readonly string[]
  /** An option that it cannot fulfil, such as `5 nodes`. `undefined`: it can start this cluster. */
  lacks(options: ClusterOptions): string | undefined
  /** Its own choice for the suite `nightly`, where that would take too long. `weekly` gets the rest. */
  readonly nightly?: readonly string[]
  /** How many cores of this host one cluster keeps busy. */
  readonly cores?: number
}

/** A target on which the drill starts its own clusters. `--on` and `targets` of a project have its name. */
export type SandboxTarget = Target & {
  filesOf(project: Project): ServerFiles
  /** @throws {WrongInput} with the file, when the drill cannot use it */
  read(files: ServerFiles, product: string | undefined): Servers
  /** Checks what only the network can tell. @throws {WrongInput} */
  checkOnline?(files: ServerFiles, releases: readonly Release[]): Promise<void>
  /** Its platform adds `disable_mlock` and the addresses of a node to the configuration. */
  readonly completesConfig: boolean
  /** What takes the place of the user's values on a node. What differs between nodes is a placeholder. */
  sandboxOf(release: Release, options: ClusterOptions, plugin: string | undefined): Sandbox
  /** Why this engine cannot run such a cluster, and the way out. `undefined`: it can. */
  obstacle(engine: Engine, options: ClusterOptions): string | undefined
  /** Images that each of its clusters needs, beyond those of all targets. */
  readonly images: readonly string[]
  readonly cores: number
}
