import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { PassThrough } from 'node:stream'
import type { Endpoint } from '../lib/http.ts'
import type { Secret } from '../lib/secret.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { EventBody } from '../record/record.ts'
import { Cluster, type ClusterData } from './cluster.ts'
import type { Events, Guest, ShellPlace } from './guest.ts'
import type { Visit } from './infrastructure.ts'
import { HostUnreachable, type OpenProcess, type Shell } from './shell.ts'

/** One of the user's clusters, during one scenario. It refuses all that the confirmed plan lacks. */
export abstract class GuestCluster extends Cluster implements Guest {
  override readonly guest: Guest = this
  override readonly clientPath: string
  readonly data: ClusterData
  readonly nodes: readonly string[]
  readonly secrets: Secret[]
  readonly mountId: string
  readonly backups: Visit['backups']
  readonly now = Date.now
  readonly isPlatformError = (error: unknown): boolean => error instanceof HostUnreachable
  protected readonly visit: Visit
  protected readonly enteredAt = Date.now()
  /** When procedures ran, in milliseconds since 1970. */
  protected readonly procedures: { readonly from: number; to: number }[] = []
  #left: Promise<void> | undefined

  constructor(visit: Visit) {
    super()
    this.visit = visit
    this.data = visit.data
    this.clientPath = visit.clientPath
    this.mountId = visit.mountId
    this.backups = visit.backups
    this.nodes = this.names.hosts
    this.secrets = [visit.data.clientsToken]
  }

  /** Undoes the faults that are still active, and gives up the lock. It must not throw. */
  protected abstract release(events: Events): Promise<void>

  abstract findSurvivor(): string | undefined

  /** Runs a command on a node, for a step of a procedure. */
  protected abstract spawnOn(
    node: string,
    command: readonly string[],
  ): ChildProcessWithoutNullStreams

  /** @throws {WrongInput} unless the plan has one of these faults, and the cluster has this node */
  protected permit(node: string, ...faults: readonly string[]): void {
    this.visit.signal.throwIfAborted()
    if (!this.nodes.includes(node)) refuse(`a fault on ${node}`)
    if (!faults.some((fault) => this.visit.faults.includes(fault))) refuse(`"${faults[0]}"`)
  }

  endpoint(name: string): Endpoint {
    return this.visit.endpoints[name] ?? refuse(`a request to ${name}`)
  }

  tools = async (node: string): Promise<Shell> => refuse(`a root shell on ${node}`)

  operator = async (): Promise<Shell> => refuse('a root shell on this host')

  isUp = async (): Promise<boolean> => true

  watch = async (): Promise<() => void> => () => {}

  override async findLeftovers(): Promise<readonly EventBody[]> {
    return []
  }

  async runningOn(node: string): Promise<{ readonly version: string }> {
    const { version } = await this.vault(node).call<{ version: string }>('GET', 'sys/seal-status')
    return { version }
  }

  async logs(): Promise<Readonly<Record<string, string>>> {
    const all = this.nodes.map(async (node) => [node, await this.server(node).logs()] as const)
    return Object.fromEntries(await Promise.all(all))
  }

  get isInProcedure(): boolean {
    return this.procedures.some(({ to }) => to === Number.POSITIVE_INFINITY)
  }

  /** Changes what a dead drill would undo. */
  protected async handOver(_events: Events): Promise<void> {}

  async beginProcedure(events: Events): Promise<Disposable> {
    this.visit.checkInputs()
    this.visit.signal.throwIfAborted()
    await this.handOver(events)
    const span = { from: Date.now(), to: Number.POSITIVE_INFINITY }
    this.procedures.push(span)
    return { [Symbol.dispose]: () => void Object.assign(span, { to: Date.now() }) }
  }

  async findDown(): Promise<readonly string[]> {
    const healths = await this.healths()
    return this.nodes.filter((node) => !['leader', 'standby'].includes(healths.get(node) ?? ''))
  }

  async spawn(
    command: readonly string[],
    { node, folder, user }: ShellPlace,
  ): Promise<OpenProcess> {
    const words = user === undefined ? command : ['sudo', '-n', '-H', '-u', user, ...command]
    const [program = '', ...args] = words
    // In its own process group, the shell can end all that it has started when this process dies.
    const here = { cwd: folder, env: this.visit.environment, detached: true }
    const child = node === '' ? spawn(program, args, here) : this.spawnOn(node, words)
    const output = new PassThrough({ encoding: 'utf8' })
    for (const stream of [child.stdout, child.stderr]) stream.pipe(output, { end: false })
    child.on('error', ({ message }) => output.write(message)).on('close', () => output.end())
    return { stream: child.stdin, output }
  }

  leave(events: Events): Promise<void> {
    this.#left ??= this.release(events).then(() => this.visit.end(events))
    return this.#left
  }
}

/** @throws {WrongInput} always */
export function refuse(what: string): never {
  throw new WrongInput(`${what} is not part of the confirmed plan`)
}
