import { randomUUID } from 'node:crypto'
import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { getErrorMessage } from '../../lib/error-message.ts'
import { JsonLines } from '../../lib/json-lines.ts'
import { NotYet, until } from '../../lib/until.ts'
import { type Container, createContainer } from '../../sandbox/engine/containers.ts'
import { buildRunLabels, RUN, removeRun, STARTED } from '../../sandbox/engine/sweep.ts'
import type { ImageRef } from '../../sandbox/images/images.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import type { HostSample } from '../../verdict/record/record.ts'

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
  /** CPU time by container ID. The key `harness` also covers the engine's daemons and the kernel. */
  readonly usedMs: Readonly<Record<string, number>>
}

const NOBODY = 65534

/** The samples of one scenario. `stop` resolves when its `host.jsonl` is complete. */
export type HostRecording = {
  readonly samples: readonly HostSample[]
  readonly stop: () => Promise<void>
}

type Readings = { reading: [line: SamplerLine]; failure: [error: unknown] }

/**
 * Samples the load of the container host for all scenarios of a run. The sampler runs in a
 * container, because with Docker Desktop that host is a VM. If the sampler fails, the running
 * scenarios record that, and their judges attribute nothing to host noise. The next scenario starts
 * a new sampler.
 */
export class HostSampler {
  readonly #docker: Dockerode
  readonly #image: ImageRef
  readonly #run = `sampler-${randomUUID()}`
  readonly #readings = new EventEmitter<Readings>().setMaxListeners(0)
  readonly #starts: Promise<Container>[] = []
  #state: 'starting' | 'reporting' | 'failed' = 'starting'

  /** Starts the container, without waiting for it. */
  constructor(docker: Dockerode, image: ImageRef) {
    this.#docker = docker
    this.#image = image
    this.#launch()
  }

  #launch(): void {
    const started = this.#start(`drill-${this.#run}-${this.#starts.length + 1}`)
    this.#starts.push(started)
    this.#state = 'starting'
    this.#follow(started).catch((error) => {
      this.#state = 'failed'
      this.#readings.emit('failure', error)
    })
  }

  /**
   * Writes the samples from now on to `host.jsonl` in a scenario's folder. A failure is recorded, not
   * thrown.
   * @param cluster the ID in the labels of the cluster's containers
   */
  async record(cluster: string, folder: string, events: EventLog): Promise<HostRecording> {
    const samples: HostSample[] = []
    const file = new JsonLines<HostSample>(join(folder, 'host.jsonl'))
    const findOwn = createOwnerFinder(async () => {
      const filters = { label: [`${RUN}=${cluster}`] }
      return (await this.#docker.listContainers({ all: true, filters })).map(({ Id }) => Id)
    })
    let written = Promise.resolve()
    const detach = () => {
      this.#readings.off('reading', add).off('failure', giveUp)
    }
    const giveUp = (error: unknown) => {
      detach()
      events.notChecked("the host's load", getErrorMessage(error))
    }
    let offsetMs = Number.POSITIVE_INFINITY
    const add = (line: SamplerLine) => {
      // The line with the least delay gives the offset between the clocks. Allow 0.1 % of drift.
      offsetMs = Math.min(offsetMs + 1, events.clock.now() - line.at)
      const at = line.at + offsetMs
      const write = async () => {
        const sample = toSample(line, at, await findOwn(Object.keys(line.usedMs)))
        samples.push(sample)
        file.append(sample)
      }
      written = written.then(write).catch(giveUp)
    }
    this.#readings.on('reading', add).on('failure', giveUp)
    const hasReported = () => {
      if (this.#state === 'starting') throw new NotYet('no sample has arrived')
    }
    if (this.#state === 'failed') this.#launch()
    await until('the sampler reports', hasReported, { withinMs: 30_000 }).catch(giveUp)
    const stop = async () => {
      detach()
      await written.finally(() => file.close())
    }
    return { samples, stop }
  }

  /** Removes the containers. A failure is printed, not thrown. */
  async close(): Promise<void> {
    await Promise.allSettled(this.#starts) // the records say why one has failed
    await removeRun(this.#docker, this.#run)
  }

  async #start(name: string): Promise<Container> {
    const script = readFileSync(join(import.meta.dirname, 'sample-host.py'), 'utf8')
    const container = await createContainer(this.#docker, {
      name,
      image: this.#image,
      entrypoint: ['python3', '-c', script, String(process.pid), STARTED ?? ''],
      labels: buildRunLabels(this.#run),
      network: { name: 'none' },
      user: NOBODY,
      dropsPrivileges: true,
      seesHostProcesses: true,
    })
    await container.start()
    return container
  }

  async #follow(started: Promise<Container>): Promise<never> {
    for await (const text of (await started).followLog()) {
      this.#readings.emit('reading', JSON.parse(text))
      this.#state = 'reporting'
    }
    throw new Error('the sampler has exited')
  }
}

/**
 * Returns a function that takes the keys of a sample's `usedMs`, and returns those of the cluster in
 * all samples so far. A cluster that gets no CPU time at all is missing from its sample.
 * @param listIds lists the IDs of the cluster's containers
 */
export function createOwnerFinder(listIds: () => Promise<readonly string[]>) {
  const isInCluster = new Map<string, boolean>()
  return async (owners: readonly string[]): Promise<readonly string[]> => {
    const unknown = owners.filter((owner) => !isInCluster.has(owner))
    if (unknown.length > 0) {
      const ids = await listIds()
      for (const owner of unknown) {
        const isOurs = ids.some((id) => owner.includes(id))
        isInCluster.set(owner, isOurs)
      }
    }
    return [...isInCluster.keys()].filter((owner) => isInCluster.get(owner))
  }
}

/**
 * Converts CPU times to shares. Time that is not idle, stolen or used by the drill is `foreign`,
 * including the time of processes that were too short-lived to be sampled.
 * @param at the end of the interval, on the run's clock
 * @param ours the keys of `usedMs` that belong to the cluster. If empty, the engine does not show
 * which container a process belongs to, and the foreign share is unknown.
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
