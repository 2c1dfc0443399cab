import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import type Dockerode from 'dockerode'
import type { RestartDecision } from '../../cluster/cluster.ts'
import { seconds } from '../../lib/time.ts'
import { messageOf } from '../../lib/until.ts'
import type { ServicePolicy } from '../../verdict/record/plan.ts'
import { Container, ignore } from '../engine/containers.ts'
import { timeInContainers } from '../engine/engine.ts'

export type ActiveState = 'active' | 'activating' | 'inactive' | 'failed'
type Result = 'success' | 'exit-code' | 'signal' | 'oom-kill' | 'start-limit-hit'

/** The properties `ActiveState` and `Result` of a unit. `activating`: it waits for its restart. */
export type UnitStatus = { readonly state: ActiveState; readonly result: Result }

/** @param isOfSystemd the service manager wrote it, and not the unit's process */
export type LogLine = { readonly at: Date; readonly text: string; readonly isOfSystemd?: true }

type Exit = Pick<Dockerode.ContainerInspectInfo['State'], 'ExitCode' | 'OOMKilled' | 'StartedAt'>

/**
 * A container that behaves as a systemd service: it is restarted by its policy, within its start limit.
 *
 * The methods of `Container` are the harness's own. Their starts clear the start limit, and their
 * SIGKILL keeps the unit down. `startWithinLimit` and `signal` are those of `systemctl`.
 *
 * A process supervises a container from the moment that it starts or signals it.
 */
export class Service extends Container {
  readonly policy: ServicePolicy
  /** They are told what the service manager does about each exit. */
  readonly listeners = new Set<(decision: RestartDecision) => void>()
  readonly #docker: Dockerode
  readonly #unit: string
  readonly #limit: StartLimit
  #journal: LogLine[] = []
  #restarts = 0
  /** The process whose exit is still to be handled. Missing: the unit is meant to be down. */
  #supervised: { readonly isSignalled: boolean } | undefined
  #restartTimer: NodeJS.Timeout | undefined
  #restarting: Promise<void> | undefined
  /** Overrides what the exit code says, until the container starts again. */
  #override: { readonly startedAt: string; readonly status: UnitStatus } | undefined
  #events: Promise<Readable> | undefined
  /** When Docker last sent it SIGKILL or SIGTERM, at the request of any process. */
  #signalledAt = 0

  /** @param unit its name in the journal, without `.service` */
  constructor(docker: Dockerode, name: string, unit: string, policy: ServicePolicy) {
    super(docker, name)
    this.#docker = docker
    this.#unit = `${unit}.service`
    this.policy = policy
    this.#limit = new StartLimit(policy)
  }

  override async start(): Promise<void> {
    await this.#release()
    this.#limit.reset()
    await this.#launch(() => super.start())
  }

  override async restart(): Promise<void> {
    await this.#release()
    this.#limit.reset()
    await this.#launch(() => super.restart())
  }

  /** It also cancels a pending restart. */
  override async stop(graceSeconds?: number): Promise<void> {
    const isPending = this.#restartTimer !== undefined
    await this.#release()
    if (isPending) await this.#settle({ state: 'inactive', result: 'success' })
    await super.stop(graceSeconds)
    await this.#release() // a signal may have come meanwhile
  }

  /** SIGKILL keeps the unit down, as `systemctl stop` right after the signal does. */
  override async kill(signal: string): Promise<void> {
    if (signal === 'SIGKILL') await this.#release()
    await super.kill(signal)
  }

  /** Its replacement has a new unit. */
  override async remove(): Promise<void> {
    await this.#forget()
    this.#limit.reset()
    this.#journal = []
    await super.remove()
  }

  /** Starts it, and counts that towards the start limit. `false`: the limit refused the start. */
  async startWithinLimit(): Promise<boolean> {
    await this.#release()
    this.#restarts = 0
    return this.#startIfAllowed()
  }

  /** Sends a signal, and leaves an exit to the restart policy. @throws with 409 if it does not run */
  async signal(name: string): Promise<void> {
    await this.#watch()
    if ((await this.state())?.running) this.#supervised = { isSignalled: true }
    await super.kill(name).catch((error) => {
      // Docker waits for the exit, which a hung disk delays. systemd only sends the signal.
      if (!/is zombie/.test(String(error))) throw error
    })
    await this.#noticeExit()
  }

  /** `systemctl reset-failed`. A pending restart stays. */
  async resetFailed(): Promise<void> {
    this.#limit.reset()
    this.#restarts = 0
    const { state } = await this.status()
    if (state === 'failed') await this.#settle({ state: 'inactive', result: 'success' })
  }

  async status(): Promise<UnitStatus> {
    await this.#restarting
    await this.#noticeExit()
    const { State } = await this.raw.inspect()
    if (State.Running) return { state: 'active', result: 'success' }
    const result = resultOf(State)
    if (this.#restartTimer !== undefined) return { state: 'activating', result }
    if (this.#override?.startedAt === State.StartedAt) return this.#override.status
    return { state: result === 'success' ? 'inactive' : 'failed', result }
  }

  /** What the service manager has logged about it. */
  get journal(): readonly LogLine[] {
    return this.#journal
  }

  /** Ends the supervision of the present process, and cancels a pending restart. */
  async #release(): Promise<void> {
    await this.#restarting
    this.#supervised = undefined
    clearTimeout(this.#restartTimer)
    this.#restartTimer = undefined
  }

  async #launch(start: () => Promise<void>): Promise<void> {
    await this.#watch()
    await start()
    this.#supervised = { isSignalled: false }
    await this.#noticeExit() // its event may have come before the response
  }

  async #startIfAllowed(): Promise<boolean> {
    if (this.#limit.allows(performance.now())) {
      await this.#launch(() => super.start())
      return true
    }
    // systemd keeps the result of an earlier failure.
    const before = resultOf((await this.raw.inspect()).State)
    const result = before === 'success' ? 'start-limit-hit' : before
    await this.#settle({ state: 'failed', result })
    this.#log(`${this.#unit}: Start request repeated too quickly.`)
    this.#log(`${this.#unit}: Failed with result '${result}'.`)
    this.#log(`Failed to start ${this.#unit}.`)
    for (const listener of this.listeners) listener('gives-up')
    return false
  }

  async #settle(status: UnitStatus): Promise<void> {
    const startedAt = (await this.state())?.startedAt ?? ''
    this.#override = { startedAt, status }
  }

  /** Applies the restart policy, once for each exit. */
  async #noticeExit(): Promise<void> {
    const supervised = this.#supervised
    if (supervised === undefined) return
    const exit = (await this.raw.inspect().catch(ignore(404)))?.State
    if (exit === undefined || exit.Running || supervised !== this.#supervised) return
    this.#supervised = undefined
    const result = resultOf(exit)
    if (result !== 'success') {
      this.#log(`${this.#unit}: Main process exited, ${describeExit(exit)}`)
      this.#log(`${this.#unit}: Failed with result '${result}'.`)
    }
    const { restart, restartSec } = this.policy
    if (restart === 'no' || (restart === 'on-failure' && result === 'success')) return
    this.#restartTimer = setTimeout(() => {
      this.#restartTimer = undefined
      // In the sandbox, another command may have stopped it, such as `inject kill`.
      if (!supervised.isSignalled && this.#signalledAt > Date.parse(exit.StartedAt)) return
      this.#restarting = this.#restartByPolicy()
    }, seconds(restartSec))
    for (const listener of this.listeners) listener('restarts')
  }

  async #restartByPolicy(): Promise<void> {
    this.#log(`${this.#unit}: Scheduled restart job, restart counter is at ${++this.#restarts}.`)
    // It fails when the cluster is being removed. No caller waits for it.
    await this.#startIfAllowed().catch((error) => {
      this.#log(`Failed to start ${this.#unit}: ${messageOf(error)}`)
    })
  }

  #log(text: string): void {
    this.#journal.push({ at: new Date(timeInContainers()), text, isOfSystemd: true })
  }

  /** Follows Docker's events about the container, until it is removed. */
  async #watch(): Promise<void> {
    const filters = { container: [this.name], event: ['kill', 'die', 'destroy'] }
    this.#events ??= this.#docker.getEvents({ filters }).then((stream) => {
      // Without Docker, each other call fails too, and says why.
      this.#follow(stream).catch(() => {})
      return stream as Readable
    })
    await this.#events
  }

  async #follow(input: NodeJS.ReadableStream): Promise<void> {
    for await (const line of createInterface({ input })) {
      const { Action, Actor, timeNano } = JSON.parse(line)
      // The filter also matches longer names, such as that of the node's tools.
      if (Actor.Attributes.name !== this.name) continue
      if (Action === 'die') await this.#noticeExit()
      if (Action === 'destroy') return this.#forget()
      if (['9', '15'].includes(Actor.Attributes.signal)) this.#signalledAt = timeNano / 1e6
    }
  }

  /** A pending restart, or the stream of events, would keep this process alive. */
  async #forget(): Promise<void> {
    await this.#release()
    const events = this.#events
    this.#events = undefined
    ;(await events)?.destroy()
  }
}

/** systemd's rate limit: its interval begins with the first start, and does not slide. */
export class StartLimit {
  readonly #policy: ServicePolicy
  #begunMs = Number.NEGATIVE_INFINITY
  #starts = 0

  constructor(policy: ServicePolicy) {
    this.#policy = policy
  }

  /** Counts a start at this time, and says whether it is within the limit. */
  allows(nowMs: number): boolean {
    const { startLimitBurst, startLimitIntervalSec } = this.#policy
    if (startLimitBurst === 0 || startLimitIntervalSec === 0) return true
    if (nowMs - this.#begunMs > seconds(startLimitIntervalSec)) {
      this.#begunMs = nowMs
      this.#starts = 0
    }
    return ++this.#starts <= startLimitBurst
  }

  reset(): void {
    this.#begunMs = Number.NEGATIVE_INFINITY
  }
}

/** A normal end, and the ends by SIGHUP, SIGINT, SIGPIPE and SIGTERM, which systemd counts as clean. */
const CLEAN_EXIT_CODES = [0, 129, 130, 141, 143]

function resultOf({ ExitCode, OOMKilled }: Exit): Result {
  if (CLEAN_EXIT_CODES.includes(ExitCode)) return 'success'
  if (OOMKilled) return 'oom-kill'
  return ExitCode > 128 ? 'signal' : 'exit-code'
}

const STATUS_NAMES: Readonly<Record<number, string>> = {
  1: 'FAILURE',
  2: 'INVALIDARGUMENT',
  137: 'KILL',
}

/** `code=killed, status=9/KILL`. Docker reports a signal as 128 plus its number. */
function describeExit({ ExitCode }: Exit): string {
  const name = STATUS_NAMES[ExitCode] ?? 'n/a'
  return ExitCode > 128
    ? `code=killed, status=${ExitCode - 128}/${name}`
    : `code=exited, status=${ExitCode}/${name}`
}
