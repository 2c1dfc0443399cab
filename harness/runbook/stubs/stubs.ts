import { createInterface } from 'node:readline'
import type { Cluster } from '../../cluster/cluster.ts'
import { regionOf } from '../../cluster/regions.ts'
import { type Container, isOfDocker } from '../../docker/containers.ts'
import { maskSecrets } from '../../lib/secret.ts'
import { isBug, messageOf } from '../../lib/until.ts'
import type { EventLog } from '../../record/record.ts'
import { BIN, type OpenProcess, openProcess, Terminal } from '../terminal.ts'
import { currentKeyring, Keyring } from './keys.ts'
import { type Login, logIn } from './login.ts'
import { type Context, done, failed, type Place, type Response, Unsupported } from './stub.ts'
import { installedFiles, stubOf } from './table.ts'

/** What `bin/relay` sends. `input` is Latin-1, and missing until the stub has asked for it. */
type Request = {
  readonly tool: string
  readonly args: readonly string[]
  readonly uid: number
  readonly cwd: string
  readonly input?: string
  /** `$DRILL_CALLS`, if the caller is a strict shell. */
  readonly calls?: string
}

/** A program of the operator's shell. It gets its arguments, and returns what it prints. */
export type Tool = (args: readonly string[]) => Promise<string>

/** @param words the program and its arguments */
type Listener = (words: readonly string[], error: Unsupported) => void

/** Serves the calls of the stubs in the containers in which procedures run. */
export class Stubs {
  readonly #cluster: Cluster
  readonly #events: EventLog
  readonly #tools: Readonly<Record<string, Tool>>
  /** Relays by the container in which they run. */
  readonly #relays = new Map<string, OpenProcess>()
  /** By container: what reports the failures of `ssh HOST 'a; b'` to the step that is running. */
  readonly #reporters = new Map<string, Promise<Terminal>>()
  #typing: () => Terminal | undefined = () => undefined
  readonly #listeners = new Set<Listener>()
  readonly #states = new Map<unknown, unknown>()

  constructor(cluster: Cluster, events: EventLog, tools: Readonly<Record<string, Tool>> = {}) {
    this.#cluster = cluster
    this.#events = events
    this.#tools = tools
  }

  /**
   * Installs the stubs in a container and serves their calls.
   * @param host `operator`, a node, or a region's balancer
   */
  async install(container: Container, host = 'operator'): Promise<void> {
    const { pid = 0 } = (await container.state()) ?? {}
    const key = `${container.name} ${pid}`
    if (this.#relays.has(key)) return
    await container.put(installedFiles(this.#cluster.paths))
    const relay = await openProcess(container, [`${BIN}/relay`])
    const lines = createInterface({ input: relay.output })
    await new Promise<void>((resolve, reject) => {
      lines.on('line', (line) => {
        if (line === 'ready') return resolve()
        const [, number, json] = /^(\d+) (\{.*)$/.exec(line) ?? []
        if (json === undefined) return reject(new Error(`${container.name}: ${line}`))
        const request = JSON.parse(json) as Request
        this.#handle(request, container, host)
          .catch((error) => this.#fail(request, error))
          .then((response) => relay.stream.write(`${number} ${JSON.stringify(response)}\n`))
          .catch(reject)
      })
      lines.on('close', () => reject(new Error(`the stubs in ${container.name} have ended`)))
    })
    this.#relays.set(key, relay)
  }

  /**
   * Begins a procedure.
   * @param screen all that it has printed so far, for `drill-secret`
   * @param typing the terminal in which a block is running
   */
  watch(screen: () => string, typing: () => Terminal | undefined): void {
    this.#typing = typing
    this.#state(currentKeyring).keyring = new Keyring(this.#cluster.data, screen)
  }

  /** Ends a procedure, with the commands behind `ssh` that have failed and wait for an answer. */
  async endSessions(): Promise<void> {
    const open = [...this.#reporters.values()]
    this.#reporters.clear()
    await Promise.allSettled(open.map(async (reporter) => (await reporter).kill()))
  }

  /** Logs in to a node. @throws {HostUnreachable} with the message of ssh */
  logIn = (host: string, user?: string): Promise<Login> => logIn(host, this.#shared(), user)

  /** Reports each call that no stub supports, until it is disposed. */
  onUnsupported(listener: Listener): Disposable {
    this.#listeners.add(listener)
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) }
  }

  close(): void {
    for (const { stream } of this.#relays.values()) stream.end()
  }

  async #handle(
    { tool, args, uid, cwd, input, calls }: Request,
    container: Container,
    host: string,
  ): Promise<Response | { readonly needsInput: true | 'line' }> {
    const stub = stubOf(tool)
    if (stub?.run === undefined) {
      return this.#tools[tool]?.(args).then(done) ?? failed(`${tool}: command not found`, 127)
    }
    const kind = host === 'operator' ? host : host === regionOf(host).balancer ? 'balancer' : 'node'
    const place: Place = { site: this.#cluster.names, host: kind, isVariable: () => false }
    const call = stub.parse(args, place, tool)
    const needsInput = input === undefined && stub.readsInput?.(call)
    if (needsInput) return { needsInput }
    const node = kind === 'node' ? host : undefined
    const balancer = kind === 'balancer' ? this.#cluster.need('logins').serviceOf(host) : undefined
    const caller = {
      node,
      balancer,
      uid,
      cwd,
      container,
      input: Buffer.from(input ?? '', 'latin1'),
      withCallersRules: (script: string, target: Container) =>
        this.#withRules(script, target, calls),
    }
    return stub.run(call, Object.assign(this.#shared(), caller))
  }

  async #withRules(script: string, container: Container, calls?: string): Promise<string> {
    const caller = this.#typing()
    if (!caller || !calls) return script
    const key = `${container.name} ${(await container.state())?.pid}`
    const reporter =
      this.#reporters.get(key) ?? Terminal.open((command) => openProcess(container, command))
    this.#reporters.set(key, reporter)
    return (await reporter).strictCommand(script, caller, calls)
  }

  /** The part of a stub's context that is the same for all callers. */
  #shared(): Pick<Context, 'cluster' | 'events' | 'install' | 'state'> {
    return {
      cluster: this.#cluster,
      events: this.#events,
      install: (container, host) => this.install(container, host),
      state: (create) => this.#state(create),
    }
  }

  #state<State>(create: (cluster: Cluster) => State): State {
    if (!this.#states.has(create)) this.#states.set(create, create(this.#cluster))
    return this.#states.get(create) as State
  }

  /** The procedure sees a failed command. An error of the harness is also recorded as one. */
  #fail({ tool, args }: Request, error: unknown): Response {
    const why = maskSecrets(messageOf(error), this.#cluster.secrets)
    if (error instanceof Unsupported) {
      for (const listener of this.#listeners) listener([tool, ...args], error)
      return failed(`vault-drill: ${why}`, 64)
    }
    if (isOfDocker(error) || isBug(error)) {
      const message = `vault-drill could not run the command ${tool} of a procedure: ${why}`
      this.#events.add({ type: 'error', blame: 'harness', kind: 'other', message })
    }
    return failed(why, 1)
  }
}
