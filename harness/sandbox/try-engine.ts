/** Finds out what a container engine can do by trying it, because its version does not say. */

import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { fetchDirect } from '../lib/http.ts'
import { getErrorMessage, until } from '../lib/until.ts'
import { type Container, type ContainerSpec, createContainer } from './engine/containers.ts'
import { type Engine, EngineMissing } from './engine/engine.ts'
import { createNetwork } from './engine/network.ts'
import { buildRunLabels, removeRun } from './engine/sweep.ts'
import { type ImageOptions, resolveImages } from './images/images.ts'

/**
 * What only some scenarios need. Rootless engines often lack it. `attempt` throws if the feature
 * does not work, and `lack` matches the errors that prove that it never will.
 */
export const FEATURES = {
  freezer: {
    title: 'freeze a container',
    attempt: (container: Container) => container.pause().then(() => container.unpause()),
    lack: /freezer not supported|cgroups not configured|without a cgroup|with cgroup V1/i,
  },
  hangingWrites: {
    title: 'make writes hang (userfaultfd)',
    async attempt(container: Container) {
      const content = readFileSync(`${import.meta.dirname}/docker/hang-writes.py`)
      await container.put([{ path: '/hang-writes.py', content }])
      await container.script('python3 /hang-writes.py /mnt', 60_000)
    },
    lack: /userfaultfd is not available \((Operation not permitted|Function not implemented)\)/,
  },
  memory: {
    title: "limit a container's memory",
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

/** The exit status after SIGKILL. */
const KILLED = 137

export type Feature = keyof typeof FEATURES

/** The engine's error for each feature that it lacks. */
export type MissingFeatures = Partial<Record<Feature, string>>

/**
 * Tries these features, in about 1 s.
 * @throws {EngineMissing} if an attempt fails for another reason than a lack of the feature
 */
export async function findMissingFeatures(
  engine: Engine,
  wanted: readonly Feature[],
  options: ImageOptions,
): Promise<MissingFeatures> {
  if (wanted.length === 0) return {}
  await using trial = await beginTrial(engine, options)
  const container = await trial.launch('features', {
    capabilities: ['SYS_PTRACE'],
    isUnconfined: true,
  })
  const missing: MissingFeatures = {}
  // The memory limit comes last, because it stays.
  for (const feature of Object.keys(FEATURES) as Feature[]) {
    if (!wanted.includes(feature)) continue
    await FEATURES[feature].attempt(container).catch((error) => {
      missing[feature] = requireLack(feature, error)
    })
  }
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

/**
 * Does what every run does, on a small scale.
 * @param onStep gets the title of each step before it begins
 * @throws the engine's error for the first step that fails
 */
export async function tryEssentials(engine: Engine, onStep: (title: string) => void) {
  onStep('pull or build an image')
  await using trial = await beginTrial(engine, {})
  onStep('start a container with a fixed address')
  const { name, address } = await createNetwork(engine.docker, trial.run)
  const owner = await trial.launch('owner', {
    entrypoint: ['python3', '-m', 'http.server', '--directory=/mnt', '8200'],
    network: { name, ip: address(1000) },
    publish: engine.isLocal ? [] : [8200],
  })
  onStep(`reach a container ${engine.isLocal ? 'by its address' : 'through a published port'}`)
  const { host, port } = await owner.endpoint(8200)
  await until('the container responds', () => fetchDirect(`http://${host}:${port}`), {
    withinMs: 30_000,
  })
  onStep('share namespaces, and mount a volume in memory')
  const DriverOpts = { type: 'tmpfs', device: 'tmpfs' }
  await engine.docker.createVolume({ Name: name, Labels: buildRunLabels(trial.run), DriverOpts })
  const member = await trial.launch('member', {
    network: { of: owner.name },
    endsWith: owner.name,
    volumes: { [name]: '/memory' },
    capabilities: ['NET_ADMIN'],
  })
  onStep('set firewall rules in a container')
  await member.script('iptables -A OUTPUT -j REJECT && iptables -t nat -L -n')
  onStep('remove containers')
  await member.remove()
  await owner.remove()
}

async function beginTrial(engine: Engine, options: ImageOptions) {
  const { toolbox: image } = await resolveImages(engine, ['toolbox'], options)
  const run = `trial-${randomBytes(3).toString('hex')}`
  const common = { image, labels: buildRunLabels(run), network: { name: 'none' } }
  return {
    run,
    async launch(name: string, spec: Partial<ContainerSpec>): Promise<Container> {
      const whole = { ...common, ...spec, name: `drill-${run}-${name}` }
      const container = await createContainer(engine.docker, whole)
      await container.start()
      return container
    },
    [Symbol.asyncDispose]: () => removeRun(engine.docker, run),
  }
}
