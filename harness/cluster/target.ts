import type { ClusterOptions, Product } from '../record/plan.ts'
import type { Capability } from './capabilities.ts'
import type { Stub } from './stubs/stub.ts'

/** What manages the servers. The runbook has the verbs of each in `lib/<platform>.sh`. */
export const PLATFORMS = ['systemd', 'kubernetes'] as const
export type Platform = (typeof PLATFORMS)[number]

/** What a procedure finds on the operator's host. */
export type OperatorHost = {
  readonly platform: Platform
  /** The programs that are imitated there, beside those that each target has. */
  readonly stubs: readonly Stub[]
}

/** A place where clusters run. This is what is known about it before anything starts. */
export type Target = {
  /** For `--on`, and its key below `targets` in the project file. */
  readonly name: string
  /** As in "3 nodes in Docker". */
  readonly title: string
  /** Each capability that its clusters have, where their options ask for it. */
  readonly offers: readonly Capability[]
  readonly operator: OperatorHost
  /** The number of nodes, where the project cannot choose it. */
  readonly nodes?: 3
  /** The names of the nodes. */
  nodesOf(product: Product, options: ClusterOptions): readonly string[]
  /** An option that it cannot fulfil, such as `5 nodes`. `undefined`: it can start this cluster. */
  lacks(options: ClusterOptions): string | undefined
  /** The cores that one cluster keeps busy. */
  readonly cores: number
  /** Its own choice for the suite `nightly`, where that would take too long. `weekly` gets the rest. */
  readonly nightly?: readonly string[]
}
