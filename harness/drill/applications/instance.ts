import type { File } from '../../lib/files.ts'
import { WrongInput } from '../../lib/wrong-input.ts'

/** One deployment of a copy: its containers, or its process on this host. */
export type Instance = {
  /** For the record: the IDs of its images. Empty for a process. */
  readonly images: string
  /** How long it may take to pass its first health check. */
  readonly startsWithinMs: number
  /** What it was configured with: files and variables. They may have credentials. */
  readonly settings: readonly File[]
  /** It may wait for dependencies, until `signal` aborts. It starts again after {@link stop}. */
  start(signal: AbortSignal): Promise<void>
  /** Ends its processes, and keeps its files. */
  stop(): Promise<void>
  /** Runs its health check once. It never throws. */
  check(): Promise<CheckResult>
  /** `shop has exited with 1`, if nothing will restart it. */
  findExit(): Promise<string | undefined>
  /** Each line begins with its time, in ISO 8601. */
  logs(): Promise<string>
  remove(): Promise<void>
}

export type CheckResult = { readonly isHealthy: boolean; readonly output: string }

/** The timeout of a health check that has none. A longer one would blur the recovery time. */
export const CHECK_TIMEOUT_MS = 5000

/** An application does not start on a healthy cluster, so a drill can show nothing about it. */
export class ApplicationFailed extends WrongInput {}

/** Our own variables, without those that may lead to a real cluster or hold its token. */
export const inheritedVariables = (): Readonly<Record<string, string>> =>
  Object.fromEntries(
    Object.entries(process.env).flatMap(([name, value]) =>
      value === undefined || /^(VAULT|BAO)_/.test(name) ? [] : [[name, value]],
    ),
  )
