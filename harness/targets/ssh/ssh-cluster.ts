import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { isIPv6 } from 'node:net'
import type { Partition } from '../../cluster/capabilities.ts'
import type { Capabilities, Server } from '../../cluster/cluster.ts'
import type { Events } from '../../cluster/guest.ts'
import { GuestCluster, refuse } from '../../cluster/guest-cluster.ts'
import type { Visit } from '../../cluster/infrastructure.ts'
import { HostUnreachable } from '../../cluster/shell.ts'
import { maskSecrets } from '../../lib/secret.ts'
import { seconds } from '../../lib/time.ts'
import { messageOf } from '../../lib/until.ts'
import type { EventBody } from '../../record/record.ts'
import type { ProvenHost } from './identify.ts'
import { SSH } from './target.ts'

const PARTITIONS: Readonly<Record<Partition['scope'], readonly string[]>> = {
  everything: ['isolated'],
  peers: ['partition', 'link-cut'],
  outbound: ['one-way'],
}

/** Commands of others that may break or repair a node. */
const INTERFERES =
  /^(\S+) \S+ sudo\S*: +(\S+) : .*COMMAND=(?!.* -s vault-drill ).*?\b(systemctl|service|p?kill|nft|iptables)\b/gm

/** The user's hosts during one scenario. Each has a guard, without which it refuses a fault. */
export class SshCluster extends GuestCluster {
  readonly target = SSH
  readonly #hosts: ReadonlyMap<string, ProvenHost>
  readonly #endGuards: () => Promise<void>
  readonly #withoutData = new Set<string>()
  #isDataKeptAside = false

  constructor(visit: Visit, hosts: readonly ProvenHost[], endGuards: () => Promise<void>) {
    super(visit)
    this.#hosts = new Map(hosts.map((host) => [host.ssh.settings.node, host]))
    this.#endGuards = endGuards
  }

  readonly can: Partial<Capabilities> = {
    process: {
      find: async (node) => {
        const { pid, isFrozen } = await this.#stateOf(node)
        return pid === '0' ? undefined : { id: pid, isFrozen }
      },
      crash: async () => refuse('"crash"'),
      stop: (node) => this.#inject(node, 'stop', 'stop_server'),
      freeze: (node) => this.#inject(node, 'freeze', 'freeze_server'),
      thaw: (node) => this.#undo(node, 'frozen'),
    },
    machine: {
      exists: async (node) => (await this.#stateOf(node)).disk !== undefined,
      diskOf: async (node) => (await this.#stateOf(node)).disk,
      destroy: async (node) => {
        this.permit(node, 'host-destroyed')
        this.#withoutData.add(node)
        await this.#hostOf(node).ssh.run('data_aside')
      },
      provide: async () => refuse('a new host'),
    },
    partitions: {
      prepare: async () => {},
      add: (node, id, partition) => this.#partition(node, id, partition),
      remove: (node, id) => this.#undo(node, `partition-${id}`),
      connects: async (from, to) => {
        const { host, port } = this.#hostOf(to).raft
        return (await this.#hostOf(from).ssh.run('connects', host, port)).trim() === 'yes'
      },
    },
  }

  server = (node: string): Server => ({
    kill: async (signal) =>
      signal === 'SIGKILL' ? this.#inject(node, 'kill', 'kill_server') : refuse(signal),
    start: () => this.#undo(node, 'server'),
    restart: async () => refuse('a restart'),
    logs: async () => maskSecrets(await this.#logOf(node, 'server_log'), this.secrets),
    state: async () => {
      const { pid, exitCode, startedAt } = await this.#stateOf(node)
      return { running: pid !== '0', exitCode, startedAt }
    },
  })

  /** Only `sudo` is seen, and only while no procedure runs. */
  override async findLeftovers(): Promise<readonly EventBody[]> {
    const isOfProcedure = (at: number) =>
      this.procedures.some(({ from, to }) => at > from - 1000 && at < to + 1000)
    const all = this.nodes.map(async (node) =>
      [...(await this.#logOf(node, 'sudo_log')).matchAll(INTERFERES)]
        .filter(
          ([, at]) => seconds(Number(at)) > this.enteredAt && !isOfProcedure(seconds(Number(at))),
        )
        .map(([, , user, program]) => {
          const text = `${user} ran "sudo ${program}" on ${node}` // its arguments may be secret
          return { type: 'doubt', kind: 'interference', text } as const
        }),
    )
    return (await Promise.all(all)).flat()
  }

  protected override async handOver(events: Events): Promise<void> {
    const nodes = [...this.#withoutData]
    if (nodes.length > 0 && !this.#isDataKeptAside) {
      await Promise.all(nodes.map((node) => this.#hostOf(node).ssh.run('keep_data_aside')))
      this.#isDataKeptAside = true
      // In a disaster, these would be new hosts. So the RTO gets the time that the project states.
      events.add({ type: 'provisioned', nodes })
    }
  }

  findSurvivor = (): string | undefined => this.nodes.find((node) => !this.#withoutData.has(node))

  protected spawnOn(node: string, command: readonly string[]): ChildProcessWithoutNullStreams {
    const host = this.#hosts.get(node)
    if (host === undefined) throw new HostUnreachable(`${node} is no node of this cluster`)
    return host.ssh.spawn(command)
  }

  protected async release(events: Events): Promise<void> {
    await this.#endGuards()
    const isHealthy =
      this.#withoutData.size > 0 &&
      (await this.waitUntilHealthy({ withinMs: 0 }).then(
        () => true,
        () => false,
      ))
    const all = this.nodes.map((node) =>
      this.#recordLeftovers(node, isHealthy, events).catch((error) => {
        const text = `it is unknown what is left on ${node}: ${messageOf(error)}; ${this.#wayOut}`
        events.add({ type: 'doubt', kind: 'doubt', text })
      }),
    )
    await Promise.all(all)
  }

  async #recordLeftovers(node: string, isHealthy: boolean, events: Events): Promise<void> {
    const { ssh } = this.#hostOf(node)
    const { one } = await ssh.facts('leftovers')
    const [undo, aside] = [one('undo'), one('aside')]
    if (aside && isHealthy) {
      await ssh.run('close_aside', aside)
      events.add({ type: 'old-data', node, folder: aside.replace(/\.open$/, '') })
    } else if (aside || undo) {
      const text = `${node} is not as it was: it has ${aside || undo}; ${this.#wayOut}`
      events.add({ type: 'doubt', kind: 'doubt', text })
    }
  }

  get #wayOut(): string {
    return `run "./drill heal ${this.data.options.guest?.cluster}"`
  }

  #hostOf(node: string): ProvenHost {
    return this.#hosts.get(node) ?? refuse(`a command on ${node}`)
  }

  #logOf(node: string, verb: string): Promise<string> {
    return this.#hostOf(node).ssh.run(verb, Math.floor(this.enteredAt / 1000))
  }

  async #stateOf(node: string) {
    const { one } = await this.#hostOf(node).ssh.facts('server_state')
    const [age = '0', state] = one('process').split(' ')
    return {
      pid: one('pid'),
      isFrozen: state === 'T',
      exitCode: Number(one('status')),
      startedAt: new Date(Date.now() - seconds(Number(age))).toISOString(),
      disk: one('disk') || undefined,
    }
  }

  async #inject(node: string, fault: string, verb: string): Promise<void> {
    this.permit(node, fault)
    await this.#hostOf(node).ssh.run(verb)
  }

  /** It undoes only what this drill has done. */
  async #undo(node: string, name: string): Promise<void> {
    await this.#hostOf(node).ssh.run('undo', name)
  }

  async #partition(node: string, id: number, { scope, peers }: Partition): Promise<void> {
    this.permit(node, ...PARTITIONS[scope])
    const fault = PARTITIONS[scope].find((name) => this.visit.faults.includes(name)) ?? ''
    const own = this.#hostOf(node)
    const others = peers.map((peer) => this.#hostOf(peer))
    const portsOf = (hosts: readonly ProvenHost[]) =>
      [...new Set(hosts.flatMap(({ apiPort, raft }) => [apiPort, raft.port]))].join(', ')
    // All hosts may have the same address on a local bridge.
    const addresses = others
      .flatMap((peer) => peer.addresses)
      .filter((each) => !own.addresses.includes(each))
    const rules = rulesOf(scope, addresses)
    const limit = Math.ceil(this.visit.longestMs / 1000)
    await own.ssh.run('partition', fault, id, limit, portsOf([own]), portsOf(others), ...rules)
  }
}

/** Each is a chain and a match of nftables. `@own` and `@peers` are Vault's ports. */
function rulesOf(scope: Partition['scope'], peers: readonly string[]): readonly string[] {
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
  return [...outbound, ...(scope === 'peers' ? peers.flatMap((peer) => inbound(peer)) : inbound())]
}
