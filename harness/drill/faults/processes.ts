import type { Cluster } from '../../cluster/cluster.ts'
import { health } from '../../cluster/vault/api.ts'
import { RequestFailed } from '../../lib/http.ts'
import { NotYet } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import {
  aim,
  type Fault,
  type FaultKind,
  findForEach,
  type PlannedFault,
  type Selector,
} from './fault.ts'

/** Faults of server processes and their hosts. The network is not affected. */

/** The common part of faults that end a server process and leave its disk intact. */
const EXITED: Omit<FaultKind, 'name' | 'incident' | 'affects' | 'description' | 'inject'> = {
  selectors: ['leader', 'standby', 'standbys', 'all', '<node>'],
  isRepairable: true,
  endsWithRestart: true,
  prepare: findProcesses,
  // The original process must be gone, even if the platform has started a new one.
  witness: (cluster, { on, found }) =>
    on.map((node) => async () => {
      const now = await cluster.process.find(node)
      if (now?.id === found[node]) throw new NotYet(`${node} is running`)
      return now === undefined ? describeExit(cluster, node) : `${node} exited, and was restarted`
    }),
  remains: (cluster, { on }) =>
    on.map((node) => async () => {
      const { machine, process } = cluster
      if (!(await machine.exists(node))) throw new NotYet(`${node} has no host`)
      if (await process.find(node)) throw new NotYet(`${node} is running`)
      return describeExit(cluster, node)
    }),
  // Skips nodes whose host was destroyed in the meantime.
  heal: (cluster, { on }) =>
    each(on, async (node) => {
      if ((await cluster.server(node).state()) !== undefined) await cluster.server(node).start()
    }),
}

const KILL: FaultKind = {
  ...EXITED,
  name: 'kill',
  incident: '{target} killed',
  exit: 'killed',
  affects: ['nodes'],
  description:
    'kills a server with SIGKILL, without a step-down; it stays down, except in Kubernetes',
  inject: (cluster, { on }) => each(on, (node) => cluster.server(node).kill('SIGKILL')),
}

const CRASH: FaultKind = {
  ...EXITED,
  name: 'crash',
  incident: '{target} crashed',
  exit: 'crashed',
  affects: ['nodes'],
  description: 'kills a server with SIGKILL, and leaves it to its service manager',
  inject: (cluster, { on }) => each(on, cluster.process.crash),
}

const STOP: FaultKind = {
  ...EXITED,
  name: 'stop',
  incident: '{target} stopped',
  affects: ['nodes'],
  description: 'stops a server with SIGTERM: a leader steps down first',
  inject: (cluster, { on }) => each(on, cluster.process.stop),
}

const FREEZE: FaultKind = {
  name: 'freeze',
  incident: '{target} frozen',
  affects: ['nodes'],
  description: 'freezes a server process: it accepts connections, and never responds',
  selectors: ['leader', 'standby', '<node>'],
  isRepairable: true,
  prepare: findProcesses,
  inject: (cluster, { on }) => each(on, cluster.process.freeze),
  witness: (cluster, { on }) =>
    on.map((node) => async () => {
      if (!(await cluster.process.find(node))?.isFrozen) throw new NotYet(`${node} is not frozen`)
      await checkUnreachable(cluster, node)
      return `${node} is frozen, and does not respond`
    }),
  heal: (cluster, { on }) => each(on, cluster.process.thaw),
}

const HOST_DESTROYED: FaultKind = {
  name: 'host-destroyed',
  incident: '{target} destroyed',
  exit: 'killed',
  destroysHosts: true,
  affects: ['nodes', 'disks'],
  description: 'destroys the host of a node, with its disks',
  selectors: ['standby', 'leader', 'all', '<node>'],
  isRepairable: true,
  endsWithRestart: true,
  prepare: (cluster, { on }) => findForEach(on, cluster.machine.findDiskId),
  inject: (cluster, { on }) => each(on, cluster.machine.destroy),
  witness: (cluster, { on, found }) =>
    on.map((node) => async () => {
      const disk = await cluster.machine.findDiskId(node)
      if (disk === found[node]) throw new NotYet(`${node} still has its disk`)
      if (disk === undefined) await checkUnreachable(cluster, node)
      return `the disk of ${node} is gone`
    }),
  remains: (cluster, { on }) =>
    on.map((node) => async () => {
      if (await cluster.machine.exists(node)) throw new NotYet(`${node} has a host`)
      return `${node} has no host`
    }),
}

const STEP_DOWN: FaultKind = {
  name: 'step-down',
  incident: 'leader stepped down',
  affects: ['requests'],
  isBetweenNodes: () => true,
  description: 'makes the leader step down, as before maintenance',
  selectors: ['leader'],
  inject: (cluster, { on }) =>
    each(on, (leader) => cluster.vault(leader).call('PUT', 'sys/step-down')),
  prepare: async (cluster, { on: [leader = ''] }) => ({
    since: await readActiveTime(cluster, leader),
  }),
  witness: (cluster, { on, found }) => [
    async () => {
      const healths = await cluster.healths()
      const now = cluster.nodes.find((node) => healths.get(node) === 'leader')
      if (now === undefined) {
        const left = cluster.nodes.filter((node) => healths.get(node) === 'standby').length
        if (left > cluster.nodes.length / 2) throw new NotYet('there is no leader')
        return `there is no leader, because only ${left} of ${cluster.nodes.length} nodes are left`
      }
      if (!on.includes(now)) return `${now} is the leader`
      const since = await readActiveTime(cluster, now)
      if (since === '' || since === found.since) throw new NotYet(`${now} is still the leader`)
      return `${now} was elected again`
    },
  ],
}

/** Returns when a node became the leader, or '' if it has just stepped down. */
async function readActiveTime(cluster: Cluster, node: string): Promise<string> {
  type Leader = { readonly is_self: boolean; readonly active_time: string }
  const { is_self, active_time } = await cluster.vault(node).call<Leader>('GET', 'sys/leader')
  return is_self ? active_time : ''
}

const SEAL: FaultKind = {
  name: 'seal',
  incident: '{target} sealed',
  affects: ['nodes'],
  description: 'seals the leader through the API: it serves no request until it is restarted',
  selectors: ['leader'],
  isRepairable: true,
  endsWithService: true,
  inject: (cluster, { on }) =>
    each(on, async (node) => {
      try {
        await cluster.vault(node).call('PUT', 'sys/seal')
      } catch (error) {
        // Vault sometimes hangs while it seals. The witness then reports that the node is not sealed.
        if (!(error instanceof RequestFailed && error.isSent)) throw error
      }
    }),
  witness: (cluster, { on }) =>
    on.map((node) => async () => {
      const status = await health(cluster.vault(node))
      if (status === 'sealed') return `${node} reports that it is sealed`
      if (status === 'leader' || status === 'standby') throw new NotYet(`${node} is ${status}`)
      throw new Error(`${node} is ${status}`)
    }),
  heal: (cluster, { on }) =>
    each(on, async (node) => {
      const status = await health(cluster.vault(node)).catch(() => undefined)
      if (status === undefined || status === 'sealed') await cluster.server(node).restart()
    }),
}

const BALANCER_KILLED: FaultKind<'balancer'> = {
  needs: ['balancer'],
  name: 'balancer-killed',
  incident: 'load balancer killed',
  affects: ['requests'],
  description: 'kills the load balancer: the cluster is healthy, and no client can reach it',
  keepsWrites: true,
  selectors: ['balancer'],
  isRepairable: true,
  endsWithService: true,
  inject: ({ can }) => can.balancer.kill(),
  witness: (cluster) => [
    async () => {
      await checkUnreachable(cluster, 'balancer')
      return 'the load balancer is unreachable'
    },
  ],
  heal: ({ can }) => can.balancer.start(),
}

export const PROCESS_FAULTS = [
  KILL,
  CRASH,
  STOP,
  FREEZE,
  HOST_DESTROYED,
  STEP_DOWN,
  SEAL,
  BALANCER_KILLED,
]

/**
 * Kills a server (default: the leader) with SIGKILL, leaving its disk intact. Its systemd unit is
 * stopped too, so that a procedure has something to repair.
 * @example fault: kill('leader')
 */
export const kill = <const S extends string>(selector?: Selector<S>): Fault => aim(KILL, selector)

/**
 * Kills a server (default: the leader) with SIGKILL. The service manager restarts it according to
 * `site.service`, which does not count as a repair by a procedure.
 * @example fault: crash('leader')
 */
export const crash = <const S extends string>(selector?: Selector<S>): Fault => aim(CRASH, selector)

/**
 * Stops a server (default: the leader) gracefully with SIGTERM.
 * @example fault: stop('standbys')
 */
export const stop = <const S extends string>(selector?: Selector<S>): Fault => aim(STOP, selector)

/**
 * Freezes a server (default: the leader). It accepts connections, and never responds. A repair can
 * restart the server. In Docker, `kill -CONT` cannot work, because shells do not see its process.
 * @example fault: freeze('leader')
 */
export const freeze = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(FREEZE, selector)

/**
 * Destroys the host of a node (default: one standby), with its disks and data. In Kubernetes, this
 * deletes the pod and its volume claim.
 * @example fault: hostDestroyed('all')
 */
export const hostDestroyed = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(HOST_DESTROYED, selector)

/**
 * Makes the leader step down, as `vault operator step-down` does.
 * @example fault: stepDown()
 */
export const stepDown = (): Fault => aim(STEP_DOWN)

/**
 * Seals the leader, as `vault operator seal` does. It stays sealed until it is restarted.
 * @example fault: seal()
 */
export const seal = (): Fault => aim(SEAL)

/**
 * Kills the load balancer. The cluster stays healthy. Needs `balancer`.
 * @example fault: balancerKilled()
 */
export const balancerKilled = (): Fault => aim(BALANCER_KILLED)

/** Calls `act` for all hosts in parallel. */
export async function each(hosts: readonly string[], act: (host: string) => Promise<unknown>) {
  await Promise.all(hosts.map((host) => act(host)))
}

/** Runs a script as root on the host of a node, and returns its trimmed output. */
export async function runAsRoot(cluster: Cluster, node: string, script: string, withinMs?: number) {
  const shell = await cluster.rootShell(node)
  return (await shell.script(script, withinMs)).trim()
}

function findProcesses(cluster: Cluster, { on, kind }: PlannedFault) {
  return findForEach(on, async (node) => {
    const process = await cluster.process.find(node)
    if (process !== undefined) return process.id
    throw new WrongInput(`cannot inject "${kind.name}": ${node} is not running`)
  })
}

/**
 * Describes how a server exited. The code is 137 if a stop took more than 10 s and ended in a kill.
 * @throws {NotYet} if the node responds
 */
async function describeExit(cluster: Cluster, node: string): Promise<string> {
  await checkUnreachable(cluster, node)
  const state = await cluster.server(node).state()
  const code = state?.running === false ? ` with code ${state.exitCode}` : ''
  return `${node} exited${code}, and is unreachable`
}

/** @throws {NotYet} if the host responds */
export async function checkUnreachable(cluster: Cluster, name: string): Promise<void> {
  const status = await health(cluster.vault(name)).catch(() => undefined)
  if (status !== undefined) throw new NotYet(`${name} responds`)
}
