/** The exit code of a container whose process got SIGKILL: 128 + 9. */
export const KILLED = 137

type Exit = {
  readonly exitCode: number
  /** The signals that any client has sent through the engine since the start. Podman gives NaN. */
  readonly signals: readonly number[]
  /** Whether the container had a memory limit. */
  readonly isLimited: boolean
  /** The engine's `OOMKilled`, which some engines keep set after the next start. */
  readonly isReported?: boolean
}

/** SIGKILL, SIGTERM, which a stop follows with SIGKILL, and an unknown signal. */
const ENDING_SIGNALS = [9, 15, Number.NaN]

/**
 * Whether the kernel has killed a container for lack of memory. On cgroup v2, Docker can miss such a
 * kill (containerd #8893), so a SIGKILL under a memory limit counts, unless it came through the
 * engine. A `kill -9` on the engine's host looks the same.
 */
export const isOomKill = ({ exitCode, signals, isLimited, isReported = false }: Exit): boolean =>
  exitCode === KILLED &&
  (isLimited || isReported) &&
  !signals.some((signal) => ENDING_SIGNALS.includes(signal))
