/** Finds out what a container engine can do by trying it, because its version does not say. */

import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { settleAll } from '../lib/all-or-none.ts'
import { getErrorMessage } from '../lib/error-message.ts'
import { type Container, createContainer } from './engine/containers.ts'
import { type Engine, EngineMissing } from './engine/engine.ts'
import { KILLED } from './engine/oom-kill.ts'
import { buildRunLabels, removeRun } from './engine/sweep.ts'
import { type ImageOptions, resolveImages } from './images/images.ts'

/** Attaches to the first process of a container with PTRACE_SEIZE, as strace does. */
const TRACE_INIT = `import ctypes, os, sys
if ctypes.CDLL(None, use_errno=True).ptrace(0x4206, 1, None, None) != 0:
    sys.exit(f"ptrace is not available ({os.strerror(ctypes.get_errno())})")`

/**
 * What only some scenarios need. Rootless engines often lack it. `attempt` throws if the feature
 * does not work, and `lack` matches the errors that prove that it never will. `privileges` are those
 * of the fault's container, because a trial with more of them could pass where the fault fails.
 */
export const FEATURES = {
  freezer: {
    title: 'freeze a container',
    privileges: {},
    attempt: (container: Container) => container.pause().then(() => container.unpause()),
    lack: /freezer not supported|cgroups not configured|without a cgroup|with cgroup V1/i,
  },
  hangingWrites: {
    title: 'make writes hang (userfaultfd)',
    privileges: { capabilities: ['SYS_PTRACE'], isUnconfined: true } as const,
    async attempt(container: Container) {
      const content = readFileSync(`${import.meta.dirname}/docker/hang-writes.py`)
      await container.put([{ path: '/hang-writes.py', content }])
      await container.script('python3 /hang-writes.py /mnt', 60_000)
    },
    lack: /userfaultfd is not available \((Operation not permitted|Function not implemented)\)/,
  },
  slowSyncs: {
    title: 'delay the syncs of a process (ptrace)',
    // With this capability, the default seccomp profile allows ptrace.
    privileges: { capabilities: ['SYS_PTRACE'], dropsPrivileges: true } as const,
    attempt: (container: Container) => container.script(`python3 -c '${TRACE_INIT}'`, 60_000),
    lack: /ptrace is not available \((Operation not permitted|Permission denied|Function not implemented)\)/,
  },
  memory: {
    title: "limit a container's memory",
    privileges: {},
    async attempt(container: Container) {
      await container.limitMemory(32 * 2 ** 20)
      const allocate = ['python3', '-c', '"x" * 2**27']
      const { exitCode, output } = await container.exec(allocate, { withinMs: 60_000 })
      if (exitCode === 0) throw new Error('the engine ignores the limit')
      if (exitCode !== KILLED) throw new Error(`the test ended with ${exitCode}: ${output.trim()}`)
    },
    // Podman does not pass on why crun has refused the limit.
    lack: /ignores the limit|could not join or create cgroup|memory\.(swap\.)?max.*(no such file|permission denied)|crun update .* failed: exit status 1/i,
  },
}

export type Feature = keyof typeof FEATURES

/** The engine's error for each feature that it lacks. */
export type MissingFeatures = Partial<Record<Feature, string>>

/**
 * Tries each of these features in its own container, in about 1 s.
 * @throws {EngineMissing} if an attempt fails for another reason than a lack of the feature
 */
export async function findMissingFeatures(
  engine: Engine,
  wanted: readonly Feature[],
  options: ImageOptions,
): Promise<MissingFeatures> {
  if (wanted.length === 0) return {}
  const { base } = await resolveImages(engine, ['base'], options)
  const run = `trial-${randomBytes(3).toString('hex')}`
  await using stack = new AsyncDisposableStack()
  stack.defer(() => removeRun(engine.docker, run))
  const missing: MissingFeatures = {}
  const tryFeature = async (feature: Feature) => {
    const { privileges, attempt } = FEATURES[feature]
    const container = await createContainer(engine.docker, {
      name: `drill-${run}-${feature}`,
      image: base,
      labels: buildRunLabels(run),
      network: { name: 'none' },
      ...privileges,
    })
    await container.start()
    await attempt(container).catch((error) => {
      missing[feature] = requireLack(feature, error)
    })
  }
  await settleAll([...new Set(wanted)].map(tryFeature))
  return missing
}

/**
 * Returns the message of an error that proves the lack of a feature.
 * @throws {EngineMissing} for any other error, because a passing fault must not skip a scenario
 */
export function requireLack(feature: Feature, cause: unknown): string {
  const { title, lack } = FEATURES[feature]
  const message = getErrorMessage(cause).trim()
  if (lack.test(message)) return message
  throw new EngineMissing(
    `the container engine failed to ${title}: ${message}. Run the command again, or name only scenarios that do not need this`,
    { cause },
  )
}
