import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { JsonLines } from '../../lib/json-lines.ts'
import { getErrorMessage, NotYet, until } from '../../lib/until.ts'
import { Container, createContainer } from '../../sandbox/engine/containers.ts'
import { buildRunLabels, RUN, STARTED } from '../../sandbox/engine/sweep.ts'
import type { ImageRef } from '../../sandbox/images/images.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import type { HostSample } from '../../verdict/record/record.ts'

/** The engine on which a cluster runs, and the image for the sampler. */
export type SampledHost = { readonly docker: Dockerode; readonly toolbox: ImageRef }

/** One line of `sample-host.py`. CPU times are summed over all cores. */
export type SamplerLine = {
  /** The end of the interval, on the monotonic clock of the engine's host. */
  readonly at: number
  readonly lengthMs: number
  readonly cores: number
  readonly idleMs: number
  readonly stealMs: number
  readonly pressureMs?: number
  readonly delayMs: number
  readonly diskMs: number
  /** CPU time by container ID. The key `harness` also covers the engine and kernel threads. */
  readonly usedMs: Readonly<Record<string, number>>
}

const NOBODY = 65534

/**
 * Records the load of the container host in `host.jsonl`. The sampler runs in a container, because
 * with Docker Desktop that host is a VM. If the sampler fails, this is recorded, and the judges
 * attribute nothing to host noise.
 */
export class HostSampler {
  /** All samples so far. */
  readonly samples: HostSample[] = []
  readonly #host: SampledHost
  readonly #run: string
  readonly #container: Container
  /** Whether each key of `usedMs` belongs to this cluster. */
  readonly #isInCluster = new Map<string, boolean>()
  #isStopping = false
  #sampling: Promise<unknown> | undefined

  /** @param run the ID in the labels of the cluster's containers */
  constructor(host: SampledHost, run: string) {
    this.#host = host
    this.#run = run
    this.#container = new Container(host.docker, `drill-${run}-sampler`)
  }

  /** Starts the sampler, and waits for its first sample. A failure is recorded, not thrown. */
  async start(folder: string, events: EventLog): Promise<void> {
    const giveUp = (error: unknown) => events.notChecked("the host's load", getErrorMessage(error))
    try {
      const script = readFileSync(join(import.meta.dirname, 'sample-host.py'), 'utf8')
      await createContainer(this.#host.docker, {
        name: this.#container.name,
        image: this.#host.toolbox,
        entrypoint: ['python3', '-c', script, String(process.pid), STARTED ?? ''],
        labels: buildRunLabels(this.#run),
        network: { name: 'none' },
        user: NOBODY,
        dropsPrivileges: true,
        seesHostProcesses: true,
      })
      await this.#container.start()
      this.#sampling = this.#record(folder, events).catch(giveUp)
      const hasSample = async () => {
        if (this.samples.length === 0) throw new NotYet('no sample has arrived')
      }
      await until('the sampler reports', hasSample, { withinMs: 30_000 })
    } catch (error) {
      giveUp(error)
    }
  }

  /** Removes the container, and resolves when the file is complete. */
  async stop(): Promise<void> {
    this.#isStopping = true
    // If the removal fails, the clean-up of the cluster tries again.
    await this.#container.remove().then(
      () => this.#sampling,
      () => {},
    )
  }

  async #record(folder: string, { clock }: EventLog): Promise<void> {
    const file = new JsonLines<HostSample>(join(folder, 'host.jsonl'))
    let offsetMs = Number.POSITIVE_INFINITY
    try {
      for await (const line of this.#container.followLog()) {
        if (this.#isStopping) break
        const reading: SamplerLine = JSON.parse(line)
        // The line with the least delay gives the offset between the clocks. Allow 0.1 % of drift.
        offsetMs = Math.min(offsetMs + 1, clock.now() - reading.at)
        const owners = await this.#findClusterOwners(Object.keys(reading.usedMs))
        const sample = toSample(reading, reading.at + offsetMs, owners)
        this.samples.push(sample)
        file.append(sample)
      }
      if (!this.#isStopping) throw new Error('the sampler has exited')
    } finally {
      file.close()
    }
  }

  async #findClusterOwners(owners: readonly string[]): Promise<readonly string[]> {
    const unknown = owners.filter((owner) => !this.#isInCluster.has(owner))
    if (unknown.length > 0) {
      const filters = { label: [`${RUN}=${this.#run}`] }
      const containers = await this.#host.docker.listContainers({ all: true, filters })
      for (const owner of unknown) {
        const isOurs = containers.some(({ Id }) => owner.includes(Id))
        this.#isInCluster.set(owner, isOurs)
      }
    }
    return owners.filter((owner) => this.#isInCluster.get(owner))
  }
}

/**
 * Converts CPU times to shares. Time that is not idle, stolen or used by the drill is `foreign`,
 * including the time of processes that were too short-lived to be sampled.
 * @param at the end of the interval, on the run's clock
 * @param ours the keys of `usedMs` that belong to the cluster. If empty, the engine does not show
 * its containers in cgroups, and the foreign share is unknown.
 */
export function toSample(reading: SamplerLine, at: number, ours: readonly string[]): HostSample {
  const { lengthMs, idleMs, stealMs, pressureMs, usedMs } = reading
  const allMs = reading.cores * lengthMs
  const share = (ms: number, of = allMs) =>
    Math.round(1000 * Math.min(1, Math.max(0, ms / of))) / 1000
  const ownMs = ['harness', ...ours].reduce((sum, owner) => sum + (usedMs[owner] ?? 0), 0)
  return {
    from: Math.round(at - lengthMs),
    at: Math.round(at),
    delayMs: Math.round(reading.delayMs),
    diskMs: Math.round(reading.diskMs),
    idle: share(idleMs),
    steal: share(stealMs),
    ...(ours.length > 0 && { foreign: share(allMs - idleMs - stealMs - ownMs) }),
    ...(pressureMs !== undefined && { pressure: share(pressureMs, lengthMs) }),
  }
}
