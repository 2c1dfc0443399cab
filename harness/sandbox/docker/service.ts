import type { IncomingMessage } from 'node:http'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import type Dockerode from 'dockerode'
import type { RestartDecision } from '../../cluster/cluster.ts'
import type { LastingStop } from '../../cluster/stopped-servers.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { seconds } from '../../lib/time.ts'
import { ignoreTimeout, NotYet, until } from '../../lib/until.ts'
import type { ServicePolicy } from '../../spec/site-names.ts'
import { Container, getMemoryLimit, ignore } from '../engine/containers.ts'
import { timeInContainers } from '../engine/engine.ts'
import { isOomKill, KILLED } from '../engine/oom-kill.ts'

export type ActiveState = 'active' | 'activating' | 'inactive' | 'failed'
type Result = 'success' | 'exit-code' | 'signal' | 'oom-kill' | 'start-limit-hit'

/** A unit's `ActiveState` and `Result`. The state is `activating` while a restart is pending. */
export type UnitStatus = { readonly state: ActiveState; readonly result: Result }

/** A journal line. `isFromSystemd` marks lines from the service manager, not the unit's process. */
export type LogLine = { readonly at: Date; readonly text: string; readonly isFromSystemd?: true }

/** Docker's and Podman's event for the removal of a container. */
const REMOVALS = ['destroy', 'remove']

type Exit = Dockerode.ContainerInspectInfo['State']

/**
 * A container that behaves like a systemd service, with a restart policy and a start limit.
 * The harness calls the methods inherited from `Container`: a start resets the start limit, and
 * SIGKILL keeps the unit down. The `systemctl` stub calls `startWithinLimit` and `signal`, which
 * follow systemd's rules.
 * A vault-drill process supervises the container only after it has started or signalled it.
 */
export class Service extends Container {
  readonly policy: ServicePolicy
  /** Called when a restart is scheduled, and when the start limit refuses a start. */
  readonly listeners = new Set<(decision: RestartDecision) => void>()
  readonly #docker: Dockerode
  readonly #unit: string
  readonly #limit: StartLimit
  readonly #afterStart: (() => Promise<void>) | undefined
  #journal: LogLine[] = []
  #restarts = 0
  /** Set while the process is supervised, which means that its exit triggers the restart policy. */
  #supervised: { readonly isSignalled: boolean } | undefined
  #restartTimer: NodeJS.Timeout | undefined
  #restarting: Promise<void> | undefined
  /** Replaces the status derived from the exit code, until the container starts again. */
  #override: { readonly startedAt: string; readonly status: UnitStatus } | undefined
  #events: Promise<Readable> | undefined
  /** The signals that the container got through Docker, from any client. Times are Docker's, in ms. */
  readonly #signals: { readonly signal: number; readonly at: number }[] = []
  /** The time of the last `die` event. All signals before that exit have then arrived. */
  #diedAt = 0
  /** The `StartedAt` of the last supervised process that an OOM kill has ended. */
  #oomKilledStart: string | undefined

  /**
   * @param unit the unit's name, without `.service`
   * @param afterStart runs after each start, like systemd's `ExecStartPost`
   */
  constructor(
    docker: Dockerode,
    name: string,
    unit: string,
    policy: ServicePolicy,
    afterStart?: () => Promise<void>,
  ) {
    super(docker, name)
    this.#docker = docker
    this.#unit = `${unit}.service`
    this.policy = policy
    this.#limit = new StartLimit(policy)
    this.#afterStart = afterStart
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

  /** Stops the container, and cancels a pending restart. */
  override async stop(graceSeconds?: number): Promise<void> {
    const isPending = this.#restartTimer !== undefined
    await this.#release()
    if (isPending) await this.#settle({ state: 'inactive', result: 'success' })
    await super.stop(graceSeconds)
    await this.#release() // a signal may have come meanwhile
  }

  /** Sends a signal. After SIGKILL, the restart policy does not apply and the unit stays down. */
  override async kill(signal: string): Promise<void> {
    if (signal === 'SIGKILL') await this.#release()
    await super.kill(signal)
  }

  /** Also clears the journal and the start limit, because a replacement host starts afresh. */
  override async remove(): Promise<void> {
    await this.#forget()
    this.#limit.reset()
    this.#journal = []
    await super.remove()
  }

  /** Starts the unit as `systemctl start` does. Returns false if the start limit is reached. */
  async startWithinLimit(): Promise<boolean> {
    await this.#release()
    this.#restarts = 0
    return this.#startIfAllowed()
  }

  /** Sends a signal; the restart policy handles an exit. @throws status 409 if it is not running */
  async signal(name: string): Promise<void> {
    await this.#watch()
    if ((await this.state())?.running) this.#supervised = { isSignalled: true }
    await super.kill(name).catch((error) => {
      // Docker waits for the exit, which a hung disk delays. systemd only sends the signal.
      if (!/is zombie/.test(String(error))) throw error
    })
    await this.#noticeExit()
  }

  /** Implements `systemctl reset-failed`, which does not cancel a pending restart. */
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
    const result = this.#classifyExit(State)
    if (this.#restartTimer !== undefined) return { state: 'activating', result }
    if (this.#override?.startedAt === State.StartedAt) return this.#override.status
    return { state: result === 'success' ? 'inactive' : 'failed', result }
  }

  /**
   * Whether the process is down after an OOM kill. If this vault-drill process did not supervise it,
   * only a kill that Docker has reported is known.
   */
  async wasOomKilled(): Promise<boolean> {
    await this.#noticeExit()
    const { State } = await this.raw.inspect()
    return !State.Running && this.#classifyExit(State) === 'oom-kill'
  }

  /** Returns why the unit stays down, or `undefined` if it runs or the policy may restart it. */
  async findLastingStop(): Promise<LastingStop | undefined> {
    const restarting = this.#restarting
    await restarting
    const mayRestart = () =>
      this.#supervised !== undefined ||
      this.#restartTimer !== undefined ||
      this.#restarting !== restarting
    if (mayRestart()) return undefined
    const state = await this.state()
    if (state?.running || mayRestart()) return undefined
    if (state === undefined) return { cause: 'no-host' }
    // Only the start limit overrides the status with `failed`.
    const hasGivenUp =
      this.#override?.startedAt === state.startedAt && this.#override.status.state === 'failed'
    return { cause: hasGivenUp ? 'start-limit' : 'no-restart', exitCode: state.exitCode }
  }

  /** The lines that the service manager has logged about this unit. */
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
    await this.#noticeExit() // the `die` event may arrive before the start returns
    await this.#afterStart?.()
  }

  async #startIfAllowed(): Promise<boolean> {
    if (this.#limit.allows(performance.now())) {
      await this.#launch(() => super.start())
      return true
    }
    // Like systemd, report `start-limit-hit` only if the last exit was clean.
    const before = this.#classifyExit((await this.raw.inspect()).State)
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
    const seen = await this.raw.inspect().catch(ignore(404))
    if (seen === undefined || seen.State.Running) return
    const exit = seen.State
    const isOom = await this.#recognizeOomKill(seen)
    if (supervised !== this.#supervised) return
    this.#supervised = undefined
    if (isOom) this.#oomKilledStart = exit.StartedAt
    const result = this.#classifyExit(exit)
    if (result !== 'success') {
      this.#log(`${this.#unit}: Main process exited, ${describeExit(exit)}`)
      this.#log(`${this.#unit}: Failed with result '${result}'.`)
    }
    const { restart, restartSec } = this.policy
    if (restart === 'no' || (restart === 'on-failure' && result === 'success')) return
    this.#restartTimer = setTimeout(() => {
      this.#restartTimer = undefined
      // Do not undo a stop by another vault-drill process, such as `inject kill`.
      const isStopped = this.#listSignals(exit).some((signal) => signal === 9 || signal === 15)
      if (isStopped && !supervised.isSignalled) return
      this.#restarting = this.#restartByPolicy()
    }, seconds(restartSec))
    for (const listener of this.listeners) listener('restarts')
  }

  /** Whether a supervised process was OOM-killed. Waits for the events that could rule that out. */
  async #recognizeOomKill(seen: Dockerode.ContainerInspectInfo): Promise<boolean> {
    const { State } = seen
    if (State.ExitCode !== KILLED || getMemoryLimit(seen) === undefined) return false
    const hasAllSignals = () => {
      if (this.#events === undefined) return false // the container was removed
      if (this.#diedAt < Date.parse(State.StartedAt)) throw new NotYet('no die event has arrived')
      return true
    }
    const wait = { withinMs: seconds(10), everyMs: 10 }
    if (!(await until(`${this.name} has exited`, hasAllSignals, wait).catch(ignoreTimeout))) {
      return false
    }
    return isOomKill({ exitCode: KILLED, signals: this.#listSignals(State), isLimited: true })
  }

  #classifyExit(exit: Exit): Result {
    const { ExitCode: exitCode, OOMKilled: isReported, StartedAt } = exit
    if (CLEAN_EXIT_CODES.includes(exitCode)) return 'success'
    if (StartedAt === this.#oomKilledStart) return 'oom-kill'
    // A limit proves nothing here: it may be newer than the exit, and signals may be unknown.
    const signals = this.#listSignals(exit)
    if (isOomKill({ exitCode, signals, isLimited: false, isReported })) return 'oom-kill'
    return exitCode > 128 ? 'signal' : 'exit-code'
  }

  /** Lists the signals that a process has got through Docker. */
  #listSignals({ StartedAt }: Exit): readonly number[] {
    return this.#signals.filter(({ at }) => at > Date.parse(StartedAt)).map(({ signal }) => signal)
  }

  async #restartByPolicy(): Promise<void> {
    this.#log(`${this.#unit}: Scheduled restart job, restart counter is at ${++this.#restarts}.`)
    // The start fails while the cluster is being removed. No caller awaits it, so log the error.
    await this.#startIfAllowed().catch((error) => {
      this.#log(`Failed to start ${this.#unit}: ${getErrorMessage(error)}`)
    })
  }

  #log(text: string): void {
    this.#journal.push({ at: new Date(timeInContainers()), text, isFromSystemd: true })
  }

  /** Follows Docker's events about the container, until it is removed. */
  async #watch(): Promise<void> {
    const filters = { container: [this.name], event: ['kill', 'die', ...REMOVALS] }
    this.#events ??= this.#docker.getEvents({ filters }).then((stream) => {
      // The removal may fail or go unreported, and this process must still be able to exit.
      ;(stream as IncomingMessage).socket.unref()
      // If Docker is gone, the next API call reports that.
      this.#follow(stream).catch(() => {})
      return stream as Readable
    })
    await this.#events
  }

  async #follow(input: NodeJS.ReadableStream): Promise<void> {
    for await (const line of createInterface({ input })) {
      const { Action, Actor, timeNano } = JSON.parse(line)
      // The filter also matches longer names, such as `vault-1-tools`.
      if (Actor.Attributes.name !== this.name) continue
      if (REMOVALS.includes(Action)) return this.#forget()
      const at = timeNano / 1e6
      if (Action === 'kill') this.#signals.push({ signal: Number(Actor.Attributes.signal), at })
      if (Action !== 'die') continue
      this.#diedAt = at
      // Not awaited, because it may wait for a later event. Podman may fail to inspect a container
      // during its removal.
      this.#noticeExit().catch(() => {})
    }
  }

  /** Cancels a pending restart and closes the event stream. */
  async #forget(): Promise<void> {
    await this.#release()
    const events = this.#events
    this.#events = undefined
    ;(await events)?.destroy()
  }
}

/** systemd's start rate limit: a fixed window that begins with the first start. */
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

/** The exits that systemd counts as clean: status 0, SIGHUP, SIGINT, SIGPIPE and SIGTERM. */
const CLEAN_EXIT_CODES = [0, 129, 130, 141, 143]

const STATUS_NAMES: Readonly<Record<number, string>> = {
  1: 'FAILURE',
  2: 'INVALIDARGUMENT',
  137: 'KILL',
}

/** Formats an exit as systemd does: `code=killed, status=9/KILL`. Docker adds 128 to a signal. */
function describeExit({ ExitCode }: Exit): string {
  const name = STATUS_NAMES[ExitCode] ?? 'n/a'
  return ExitCode > 128
    ? `code=killed, status=${ExitCode - 128}/${name}`
    : `code=exited, status=${ExitCode}/${name}`
}
