import { createInterface } from 'node:readline'
import type { Cluster } from '../../cluster/cluster.ts'
import { getHostRegion } from '../../cluster/regions.ts'
import { BIN, type Login, type OpenProcess, type Shell } from '../../cluster/shell.ts'
import {
  type Context,
  failed,
  type Place,
  type Response,
  Unsupported,
} from '../../cluster/stubs/stub.ts'
import { getErrorMessage, isBug } from '../../lib/error-message.ts'
import { maskSecrets } from '../../lib/secret.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import { ProcedureAttempt } from '../attempt.ts'
import { hasRejectedCa, listUnknownLogins, type Observed, UNKNOWN_LOGINS } from '../hints.ts'
import { openProcess, Terminal } from '../terminal.ts'
import { createDeploymentState, type Deployments } from './applications.ts'
import { hasBackgroundJob } from './background-jobs.ts'
import { createObservations, listUnresolved } from './observations.ts'
import { buildStubFiles, findStub } from './table.ts'
import { createKnowledge, type Incident, Keyring } from './values.ts'

/** A request from `bin/relay`. `input` is Latin-1, and is sent only after the stub asks for it. */
type Request = {
  readonly tool: string
  readonly args: readonly string[]
  readonly uid: number
  readonly cwd: string
  readonly input?: string
  /** The caller's call stack (`$DRILL_CALLS`), if it runs under `strict.sh`. */
  readonly calls?: string
}

/**
 * Called for an unsupported stub call, which gets its response only when the listener has ended.
 * `words` holds the program and its arguments.
 */
type Listener = (words: readonly string[], error: Unsupported) => Promise<void>

/** Handles the stub calls from all hosts on which procedures run. */
export class Stubs {
  readonly #cluster: Cluster
  readonly #events: EventLog
  /** Relays by the boot ID of their host. */
  readonly #relays = new Map<string, OpenProcess>()
  /** One terminal per host, keyed by boot ID, which reports failed commands in an ssh session. */
  readonly #reporters = new Map<string, Promise<Terminal>>()
  #getActiveTerminal: () => Terminal | undefined = () => undefined
  /** The name of each host that has the stubs, by its shell. */
  readonly #hosts = new Map<Shell, string>()
  #attempt: ProcedureAttempt | undefined
  readonly #listeners = new Set<Listener>()
  readonly #states = new Map<unknown, unknown>()

  constructor(cluster: Cluster, events: EventLog, deployments?: Deployments) {
    this.#cluster = cluster
    this.#events = events
    this.#state(createDeploymentState).deployments = deployments
    this.#state(createKnowledge).keyring = new Keyring(cluster.data, () => '')
  }

  /**
   * Installs the stubs on a host and serves their calls.
   * @param host `operator`, a node, or a region's balancer
   * @param setUp a script that prepares the host once it has the stubs
   */
  async install(shell: Shell, host = 'operator', setUp?: string): Promise<void> {
    const key = await shell.bootId()
    if (this.#relays.has(key)) return
    await shell.put(buildStubFiles(this.#cluster.target.operator.stubs, this.#cluster.paths))
    const relay = await openProcess(shell, [`${BIN}/relay`])
    const lines = createInterface({ input: relay.output })
    await new Promise<void>((resolve, reject) => {
      lines.on('line', (line) => {
        if (line === 'ready') return resolve()
        const [, outcome, name] = /^(resolved|unresolved) (.+)/.exec(line) ?? []
        if (name !== undefined) {
          const { lookups } = this.#state(createObservations)
          return void lookups.set(name, lookups.get(name) || outcome === 'resolved')
        }
        const [, number, json] = /^(\d+) (\{.*)$/.exec(line) ?? []
        if (json === undefined) return reject(new Error(`${shell.name}: ${line}`))
        const request = JSON.parse(json) as Request
        this.#handle(request, shell, host)
          .catch((error) => this.#fail(request, error))
          .then((response) => relay.stream.write(`${number} ${JSON.stringify(response)}\n`))
          .catch(reject)
      })
      lines.on('close', () => reject(new Error(`the stubs in ${shell.name} have ended`)))
    })
    this.#relays.set(key, relay)
    this.#state(createKnowledge).hosts.set(shell.name, shell)
    if (setUp !== undefined) await shell.script(setUp, 60_000)
    this.#hosts.set(shell, host)
    await this.#attempt?.include(shell, host)
  }

  /** Begins an attempt of a procedure, which includes each host that the procedure reaches. */
  async beginAttempt(procedure: string): Promise<ProcedureAttempt> {
    const attempt = new ProcedureAttempt(procedure, this.#events)
    this.#attempt = attempt
    await Promise.all([...this.#hosts].map(([shell, host]) => attempt.include(shell, host)))
    return attempt
  }

  /**
   * Connects the stubs to a procedure that is about to start.
   * @param screen returns the procedure's output so far, for `drill-value`
   * @param typing returns the terminal in which a block is running
   */
  watch(screen: () => string, typing: () => Terminal | undefined, incident?: Incident): void {
    this.#getActiveTerminal = typing
    const keyring = new Keyring(this.#cluster.data, screen, this.#cluster.data.transit?.keys)
    Object.assign(this.#state(createKnowledge), { keyring, incident, begunMs: this.#cluster.now() })
  }

  /** Calls and awaits `listener` before each key share, until the returned value is disposed. */
  onKeyShare(listener: () => Promise<unknown> | undefined): Disposable {
    const known = this.#state(createKnowledge)
    known.onKeyShare = listener
    return { [Symbol.dispose]: () => void Object.assign(known, { onKeyShare: undefined }) }
  }

  /** Begins to observe a step. Call the result when the step has ended. */
  observe(): (hasFailed: boolean) => Promise<Observed> {
    const { programs, lookups } = this.#state(createObservations)
    programs.clear()
    lookups.clear()
    const begunMs = this.#cluster.now()
    return async (hasFailed) => {
      // Reading the logs also gives a late report of a lookup the time to arrive.
      const logs = hasFailed ? Object.values(await this.#cluster.logs()) : []
      // A node that is down has no log to read.
      const audit = hasFailed
        ? await this.#cluster.filterAuditLogs(UNKNOWN_LOGINS).catch(() => '')
        : ''
      return {
        logins: listUnknownLogins(audit, begunMs),
        programs: [...programs],
        unresolved: listUnresolved(lookups),
        isCaRejected: logs.some((log) => hasRejectedCa(log, begunMs)),
      }
    }
  }

  /** Whether a procedure may have left a running process on any host. */
  async hasBackgroundJobs(): Promise<boolean> {
    const hosts = this.#state(createKnowledge).hosts.values()
    // A host that is gone has no jobs. After a failure of the platform, nothing is known.
    const answers = hosts.map((host) =>
      hasBackgroundJob(host).catch((error) => this.#cluster.isPlatformError(error)),
    )
    return (await Promise.all(answers)).includes(true)
  }

  /** Closes the remote terminals, which kills failed `ssh` commands that wait for the harness. */
  async endSessions(): Promise<void> {
    const open = [...this.#reporters.values()]
    this.#reporters.clear()
    await Promise.allSettled(open.map(async (reporter) => (await reporter).kill()))
  }

  /** Logs in to a node. @throws {HostUnreachable} with the message of ssh */
  logIn = async (host: string, user?: string): Promise<Login> =>
    this.#cluster.need('logins').logIn(host, this.#shared(), user)

  /** Calls `listener` for each unsupported stub call, until the returned value is disposed. */
  onUnsupported(listener: Listener): Disposable {
    this.#listeners.add(listener)
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) }
  }

  close(): void {
    for (const { stream } of this.#relays.values()) stream.end()
  }

  async #handle(
    { tool, args, uid, cwd, input, calls }: Request,
    shell: Shell,
    host: string,
  ): Promise<Response | { readonly needsInput: true | 'line' }> {
    const stub = findStub(tool, this.#cluster.target.operator.stubs)
    if (stub?.run === undefined) return failed(`${tool}: command not found`, 127)
    const kind =
      host === 'operator' ? host : host === getHostRegion(host).balancer ? 'balancer' : 'node'
    const place: Place = { site: this.#cluster.names, host: kind, isVariable: () => false }
    const call = stub.parse(args, place, tool)
    const needsInput = input === undefined && stub.readsInput?.(call)
    if (needsInput) return { needsInput }
    const caller = {
      node: kind === 'node' ? host : undefined,
      balancer: kind === 'balancer' ? host : undefined,
      uid,
      cwd,
      shell,
      input: Buffer.from(input ?? '', 'latin1'),
      withCallersRules: (script: string, target: Shell) => this.#withRules(script, target, calls),
    }
    return stub.run(call, Object.assign(this.#shared(), caller))
  }

  async #withRules(script: string, shell: Shell, calls?: string): Promise<string> {
    const caller = this.#getActiveTerminal()
    if (!caller || !calls) return script
    const key = await shell.bootId()
    const reporter =
      this.#reporters.get(key) ?? Terminal.open((command) => openProcess(shell, command))
    this.#reporters.set(key, reporter)
    return (await reporter).buildStrictCommand(script, caller, calls)
  }

  /** The part of a stub's context that is the same for all callers. */
  #shared(): Pick<Context<Cluster>, 'cluster' | 'events' | 'install' | 'state'> {
    return {
      cluster: this.#cluster,
      events: this.#events,
      install: (shell, host, setUp) => this.install(shell, host, setUp),
      state: (create) => this.#state(create),
    }
  }

  #state<State>(create: () => State): State {
    if (!this.#states.has(create)) this.#states.set(create, create())
    return this.#states.get(create) as State
  }

  /** Turns an error into a failed command. Platform errors and bugs are also recorded as events. */
  async #fail({ tool, args }: Request, error: unknown): Promise<Response> {
    const why = maskSecrets(getErrorMessage(error), this.#cluster.secrets)
    if (error instanceof Unsupported) {
      for (const listener of this.#listeners) await listener([tool, ...args], error)
      return failed(`vault-drill: ${why}`, 64)
    }
    if (this.#cluster.isPlatformError(error) || isBug(error)) {
      const message = `vault-drill could not run the command ${tool} of a procedure: ${why}`
      this.#events.add({ type: 'error', blame: 'harness', kind: 'other', message })
    }
    return failed(why, 1)
  }
}
