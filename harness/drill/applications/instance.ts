import type { File } from '../../lib/files.ts'
import { WrongInput } from '../../lib/wrong-input.ts'

/** One deployment of an instance: either containers, or a process on this host. */
export type Deployment = {
  /** The image IDs, for the record. Empty for a process. */
  readonly images: string
  /** The timeout for the first successful health check. */
  readonly startsWithinMs: number
  /** The configuration files and variables, which may contain credentials. */
  readonly settings: readonly File[]
  /** Starts the application, also after {@link stop}. `signal` aborts the wait for dependencies. */
  start(signal: AbortSignal): Promise<void>
  /** Stops the processes, and keeps the files. */
  stop(): Promise<void>
  /** Runs the health check once. Never throws. */
  check(): Promise<HealthResult>
  /** Returns a text such as `shop has exited with 1` if a process has failed for good. */
  findExit(): Promise<string | undefined>
  /** Returns the log, with an ISO 8601 timestamp at the start of each line. */
  logs(): Promise<string>
  remove(): Promise<void>
}

export type HealthResult = { readonly isHealthy: boolean; readonly output: string }

/** The default timeout of a health check. A longer one would make the recovery time imprecise. */
export const CHECK_TIMEOUT_MS = 5000

/** An application fails even on a healthy cluster, so a drill cannot test it. */
export class ApplicationFailed extends WrongInput {}

/** Returns this process's environment without VAULT_* and BAO_*, which may be for a real cluster. */
export const getInheritedVariables = (): Readonly<Record<string, string>> =>
  Object.fromEntries(
    Object.entries(process.env).flatMap(([name, value]) =>
      value === undefined || /^(VAULT|BAO)_/.test(name) ? [] : [[name, value]],
    ),
  )
