import { isIPv6 } from 'node:net'
import type { Partition } from '../../cluster/capabilities.ts'
import { type Capabilities, Cluster, type ClusterData, type Server } from '../../cluster/cluster.ts'
import { HostUnreachable, type Shell, STEP_LIMIT_MS } from '../../cluster/shell.ts'
import { readVersion } from '../../cluster/vault/products.ts'
import type { Endpoint } from '../../lib/http.ts'
import { maskSecrets, type Secret } from '../../lib/secret.ts'
import { seconds } from '../../lib/time.ts'
import { getErrorMessage } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import type { ProcedureHost } from '../../runbook/procedure-host.ts'
import { Terminal } from '../../runbook/terminal.ts'
import type { EventBody } from '../../verdict/record/record.ts'
import { onAbort } from '../stop-switch.ts'
import { checkDataCanMove, observeHost } from './host-state.ts'
import type { ProvenHost } from './identify.ts'
import { type Ssh, spawnShell } from './ssh.ts'
import { SSH } from './target.ts'
import type { Events, LiveSession } from './types.ts'

const PARTITIONS: Readonly<Record<Partition['scope'], readonly string[]>> = {
  everything: ['isolated'],
  peers: ['partition', 'link-cut'],
  outbound: ['one-way'],
}

/** Matches the `sudo` log lines of other people's commands that may break or repair a node. */
const INTERFERES =
  /^(\S+) \S+ sudo\S*: +(\S+) : .*COMMAND=(?!.* -s vault-drill ).*?\b(systemctl|service|p?kill|nft|iptables)\b/gm

/**
 * A live cluster during one scenario. It refuses any operation outside the confirmed plan. In
 * addition, each host refuses faults unless its guard is running.
 */
export class SshCluster extends Cluster {
  readonly target = SSH
  override readonly clientPath: string
  readonly data: ClusterData
  readonly nodes: readonly string[]
  readonly secrets: Secret[]
  override readonly backups: LiveSession['backups']
  readonly now = Date.now
  readonly isPlatformError = (error: unknown): boolean => error instanceof HostUnreachable
  readonly stop: LiveSession['stop']
  readonly #session: LiveSession
  readonly #hosts: ReadonlyMap<string, ProvenHost>
  readonly #connections: readonly Ssh[]
  readonly #endGuards: () => Promise<void>
  readonly #enteredAt = Date.now()
  /** When procedures ran, in milliseconds since 1970. */
  readonly #procedures: { readonly from: number; to: number }[] = []
  readonly #withoutData = new Set<string>()
  #isChecked = false
  #hasFault = false
  #left: Promise<void> | undefined

  constructor(session: LiveSession, hosts: readonly ProvenHost[], endGuards: () => Promise<void>) {
    super()
    this.#session = session
    this.data = session.data
    this.clientPath = session.clientPath
    this.backups = session.backups
    this.nodes = this.names.hosts
    this.secrets = [session.data.clientsToken]
    this.stop = session.stop
    this.#connections = hosts.map(({ ssh }) => ssh)
    this.#hosts = new Map(hosts.map((host) => [host.ssh.settings.node, host]))
    this.#endGuards = endGuards
  }

  readonly can: Partial<Capabilities> = {
    process: {
      find: async (node) => {
        const { pid, isFrozen } = await this.#readState(node)
        return pid === '0' ? undefined : { id: pid, isFrozen }
      },
      crash: async () => refuse('"crash"'),
      stop: (node) => this.#inject(node, 'stop', 'stop_server'),
      freeze: (node) => this.#inject(node, 'freeze', 'freeze_server'),
      thaw: (node) => this.#undo(node, 'frozen'),
    },
    machine: {
      exists: async (node) => (await this.#readState(node)).disk !== undefined,
      findDiskId: async (node) => (await this.#readState(node)).disk,
      destroy: async (node) => {
        this.#permit(node, 'host-destroyed')
        this.#withoutData.add(node)
        await this.#getHost(node).ssh.run('data_aside', this.data.options.live?.clusterId ?? '')
      },
      provide: async () => refuse('a new host'),
    },
    partitions: {
      prepare: async () => {},
      add: (node, id, partition) => this.#partition(node, id, partition),
      remove: (node, id) => this.#undo(node, `partition-${id}`),
      connects: async (from, to) => {
        const { host, port } = this.#getHost(to).raft
        return (await this.#getHost(from).ssh.run('connects', host, port)).trim() === 'yes'
      },
    },
  }

  server = (node: string): Server => ({
    kill: async (signal) =>
      signal === 'SIGKILL' ? this.#inject(node, 'kill', 'kill_server') : refuse(signal),
    start: () => this.#undo(node, 'server'),
    restart: async () => refuse('a restart'),
    logs: async () => maskSecrets(await this.#readLog(node, 'server_log'), this.secrets),
    state: async () => {
      const { pid, exitCode, startedAt } = await this.#readState(node)
      return { running: pid !== '0', exitCode, startedAt }
    },
  })

  endpoint(name: string): Endpoint {
    return this.#session.endpoints[name] ?? refuse(`a request to ${name}`)
  }

  operator = async (): Promise<Shell> => refuse('a root shell on this host')

  isUp = async (): Promise<boolean> => true

  watch = async (): Promise<() => void> => () => {}

  async readRelease(node: string): Promise<{ readonly version: string }> {
    const { version } = await this.vault(node).call<{ version: string }>('GET', 'sys/seal-status')
    return { version: readVersion(version) }
  }

  async logs(): Promise<Readonly<Record<string, string>>> {
    const all = this.nodes.map(async (node) => [node, await this.server(node).logs()] as const)
    return Object.fromEntries(await Promise.all(all))
  }

  /** Finds interference in the `sudo` logs. Commands that ran during a procedure are ignored. */
  override async findLeftovers(): Promise<readonly EventBody[]> {
    const isUnexplained = (at: number) =>
      at > this.#enteredAt &&
      !this.#procedures.some(({ from, to }) => at > from - 1000 && at < to + 1000)
    const all = this.nodes.map(async (node) =>
      [...(await this.#readLog(node, 'sudo_log')).matchAll(INTERFERES)]
        .filter(([, at]) => isUnexplained(seconds(Number(at))))
        .map(([, , user, program]) => {
          const text = `${user} ran "sudo ${program}" on ${node}` // its arguments may be secret
          return { type: 'doubt', kind: 'interference', text } as const
        }),
    )
    return (await Promise.all(all)).flat()
  }

  /** Rechecks the inputs, disk space and cluster health. Faults are refused until this has run. */
  async checkBeforeFault(): Promise<void> {
    this.#session.checkInputs()
    if (this.#session.faults.includes('host-destroyed')) {
      await checkDataCanMove(this.#connections).catch((error) =>
        this.stop.automatically(getErrorMessage(error)),
      )
    }
    // The quorum check of the consent assumes that all other nodes are healthy.
    await this.waitUntilHealthy({ withinMs: seconds(10), signal: this.stop.signal })
    this.#isChecked = true
  }

  get isInProcedure(): boolean {
    return this.#procedures.some(({ to }) => to === Number.POSITIVE_INFINITY)
  }

  /** Returns a host that runs procedures on the user's machines, with the user's own rights. */
  createProcedureHost(events: Events): ProcedureHost {
    const { environment } = this.#session
    return {
      secrets: this.secrets,
      names: this.names,
      operator: this.target.operator,
      seal: this.data.options.seal,
      isReal: true,
      beginProcedure: () => this.#beginProcedure(events),
      openTerminal: (place) => {
        const spawn = async (command: readonly string[]) =>
          spawnShell(command, place, environment, this.#connections)
        return Terminal.open(spawn, { isPrivate: true })
      },
      findDown: async () => {
        const healths = await this.healths()
        return this.nodes.filter((node) => !['leader', 'standby'].includes(healths.get(node) ?? ''))
      },
      findLeader: () => this.waitForLeader(),
      findSurvivor: async () => this.nodes.find((node) => !this.#withoutData.has(node)),
      // A timeout must never end the repair of a real cluster.
      getStepTimeoutMs: () => (this.stop.isRepairing ? Number.POSITIVE_INFINITY : STEP_LIMIT_MS),
    }
  }

  async #beginProcedure(events: Events): Promise<Disposable> {
    this.#session.checkInputs()
    this.stop.signal.throwIfAborted()
    if (this.#hasFault) await this.#beginRepair(events)
    const span = { from: Date.now(), to: Number.POSITIVE_INFINITY }
    this.#procedures.push(span)
    return { [Symbol.dispose]: () => void Object.assign(span, { to: Date.now() }) }
  }

  /** Tells the hosts that the repair has begun, so that none puts its old data back by itself. */
  async #beginRepair(events: Events): Promise<void> {
    this.stop.beginRepair()
    const results = await this.#runOnAll('begin_repair')
    const failure = results.find((each) => each.status === 'rejected')
    if (failure !== undefined) {
      // The failed host will undo its fault, so cancel the repair and undo the faults everywhere.
      await this.#runOnAll('cancel_repair')
      await this.#endGuards()
      throw failure.reason
    }
    onAbort(this.stop.noFurtherFault, () => this.#disarm(events))
    // A real disaster would need new hosts, so the RTO includes the project's provisioning time.
    if (this.#withoutData.size > 0)
      events.add({ type: 'provisioned', nodes: [...this.#withoutData] })
  }

  /** Handles an automatic stop during the repair: the faults end, and the procedure goes on. */
  #disarm(events: Events): void {
    if (this.stop.signal.aborted || this.#left !== undefined) return
    const why: string = this.stop.noFurtherFault.reason
    events.add({ type: 'no-further-fault', why })
    // The hosts now undo every fault except `host-destroyed`. Record a doubt, because a recovery no
    // longer proves that the procedure works.
    if (this.#session.faults.some((fault) => fault !== 'host-destroyed')) {
      const text = `the hosts have undone any remaining fault during the repair, because ${why}`
      events.add({ type: 'doubt', kind: 'fault-ended', text })
    }
    void this.#runOnAll('disarm')
  }

  #runOnAll(verb: string) {
    return Promise.allSettled(this.#connections.map((ssh) => ssh.run(verb)))
  }

  /** Makes systemd forget the recent starts of a running server, which count towards its start limit. */
  async resetStartLimit(node: string): Promise<void> {
    await this.#getHost(node).ssh.run('start_server')
  }

  /** Undoes active faults, removes the clients' secrets, and records what is left. Idempotent. */
  leave(events: Events): Promise<void> {
    this.#left ??= this.#release(events).then(() => this.#session.end(events))
    return this.#left
  }

  /** Undoes the faults that are still active, and gives up the lock. It does not throw. */
  async #release(events: Events): Promise<void> {
    await this.#endGuards()
    const isHealthy =
      this.#withoutData.size > 0 &&
      (await this.waitUntilHealthy({ withinMs: 0 }).then(
        () => true,
        () => false,
      ))
    const all = this.nodes.map((node) =>
      this.#recordLeftovers(node, isHealthy, events).catch((error) => {
        const text = `could not check ${node} for leftover faults or old data: ${getErrorMessage(error)}; ${this.#healHint}`
        events.add({ type: 'doubt', kind: 'doubt', text })
      }),
    )
    await Promise.all(all)
  }

  async #recordLeftovers(node: string, isHealthy: boolean, events: Events): Promise<void> {
    const { ssh } = this.#getHost(node)
    const { hasUndo, oldData } = await observeHost(ssh)
    if (oldData && isHealthy) {
      await ssh.run('close_aside')
      events.add({ type: 'old-data', node, folder: oldData.folder })
    } else if (oldData || hasUndo) {
      const left = oldData ? 'its old data has not been moved back' : 'a fault could not be undone'
      const text = `${node} needs a clean-up: ${left}; ${this.#healHint}`
      events.add({ type: 'doubt', kind: 'doubt', text })
    }
  }

  get #healHint(): string {
    return `run "vault-drill heal ${this.data.options.live?.cluster}"`
  }

  #getHost(node: string): ProvenHost {
    return this.#hosts.get(node) ?? refuse(`a command on ${node}`)
  }

  #readLog(node: string, verb: string): Promise<string> {
    return this.#getHost(node).ssh.run(verb, Math.floor(this.#enteredAt / 1000))
  }

  async #readState(node: string) {
    const { one } = await this.#getHost(node).ssh.facts('server_state')
    const [age = '0', state] = one('process').split(' ')
    return {
      pid: one('pid'),
      isFrozen: state === 'T',
      exitCode: Number(one('status')),
      startedAt: new Date(Date.now() - seconds(Number(age))).toISOString(),
      disk: one('disk') || undefined,
    }
  }

  /** @throws unless the plan has one of these faults, and the drill was not stopped */
  #permit(node: string, ...faults: readonly string[]): void {
    this.stop.signal.throwIfAborted()
    if (this.stop.isRepairing) refuse('a fault during the repair')
    if (!this.#isChecked) refuse('a fault without a health check')
    if (!this.nodes.includes(node)) refuse(`a fault on ${node}`)
    if (!faults.some((fault) => this.#session.faults.includes(fault))) refuse(`"${faults[0]}"`)
    this.#hasFault = true
  }

  async #inject(node: string, fault: string, verb: string): Promise<void> {
    this.#permit(node, fault)
    await this.#getHost(node).ssh.run(verb)
  }

  /** Undoes a fault, but only if this drill has injected it. */
  async #undo(node: string, name: string): Promise<void> {
    await this.#getHost(node).ssh.run('undo', name)
  }

  async #partition(node: string, id: number, { scope, peers }: Partition): Promise<void> {
    this.#permit(node, ...PARTITIONS[scope])
    const fault = PARTITIONS[scope].find((name) => this.#session.faults.includes(name)) ?? ''
    const own = this.#getHost(node)
    const others = peers.map((peer) => this.#getHost(peer))
    const listPorts = (hosts: readonly ProvenHost[]) =>
      [...new Set(hosts.flatMap(({ apiPort, raft }) => [apiPort, raft.port]))].join(', ')
    // Skip addresses that this host has too, such as that of Docker's bridge.
    const addresses = others
      .flatMap((peer) => peer.addresses)
      .filter((each) => !own.addresses.includes(each))
    const rules = buildFirewallRules(scope, addresses)
    const limit = Math.ceil(this.#session.longestMs / 1000)
    await own.ssh.run('partition', fault, id, limit, listPorts([own]), listPorts(others), ...rules)
  }
}

/** Builds nftables rules, each a chain and a match. `@own` and `@peers` are sets of Vault's ports. */
function buildFirewallRules(
  scope: Partition['scope'],
  peers: readonly string[],
): readonly string[] {
  const match = (side: string, peer?: string) =>
    peer === undefined ? '' : `${isIPv6(peer) ? 'ip6' : 'ip'} ${side} ${peer}`
  const inbound = (peer?: string) => [
    `input ${match('saddr', peer)} tcp dport @own`,
    `output ${match('daddr', peer)} tcp sport @own`,
  ]
  const outbound = peers.flatMap((peer) => [
    `output ${match('daddr', peer)} tcp dport @peers`,
    `input ${match('saddr', peer)} tcp sport @peers`,
  ])
  if (scope === 'outbound') return outbound
  return [...outbound, ...(scope === 'peers' ? peers.flatMap(inbound) : inbound())]
}

function refuse(what: string): never {
  throw new WrongInput(`${what} is not part of the confirmed plan`)
}
