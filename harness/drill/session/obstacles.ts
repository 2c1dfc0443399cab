/** Ends a wait for servers that stay down or sealed, but only when nothing is left that could help. */

import type { Cluster, Server } from '../../cluster/cluster.ts'
import {
  explainStoppedServers,
  type NeededNodes,
  type Servers,
} from '../../cluster/stopped-servers.ts'
import type { Health } from '../../cluster/vault/health.ts'
import type { FindObstacle } from '../../lib/until.ts'
import type { PlannedFault } from '../faults/fault.ts'

type Region = Pick<Cluster, 'nodes' | 'can' | 'now' | 'healths' | 'restartsServers'> &
  Omit<Servers, 'server'> & {
    readonly server: (node: string) => Pick<Server, 'logs'> & {
      state(): Promise<{ readonly running: boolean; readonly startedAt: string } | undefined>
    }
  }

/** What may start a server. `steps` is the scenario's code, or the remaining parts of a repair. */
type Work = 'steps' | 'procedure'

/** Knows what may still start a server in a session, and returns the `findObstacle` of each wait. */
export class Obstacles {
  readonly #cluster: Region
  readonly #hasBackgroundJobs: () => Promise<boolean>
  readonly #running: Record<Work, number> = { steps: 0, procedure: 0 }
  /** When all nodes were last known to serve, on the cluster's clock. */
  #steadyAt: number | undefined

  constructor(cluster: Region, hasBackgroundJobs: () => Promise<boolean>) {
    this.#cluster = cluster
    this.#hasBackgroundJobs = hasBackgroundJobs
  }

  /** Notes that all nodes serve. A server that is sealed later, without a restart, stays sealed. */
  markSteady(): void {
    this.#steadyAt = this.#cluster.now()
  }

  /** Notes that vault-drill may stand in for the key holders, so a sealed server need not stay so. */
  expectKeyHolders(): void {
    this.#steadyAt = undefined
  }

  /** Runs something that may start a server. No wait ends early meanwhile. */
  async during<T>(work: Work, run: () => Promise<T>): Promise<T> {
    this.#running[work]++
    try {
      return await run()
    } finally {
      this.#running[work]--
    }
  }

  /** For a wait that needs these nodes. @param region the cluster that has them */
  ofNodes(needed: NeededNodes, region = this.#cluster): FindObstacle {
    return this.#watch(needed, region, ['steps', 'procedure'])
  }

  /** For `restart()`. Its step is waiting for this very start, so only a procedure can interfere. */
  ofRestart = (node: string): FindObstacle =>
    this.#watch({ all: [node] }, this.#cluster, ['procedure'])

  /** For a wait until each node is healthy. */
  ofAllNodes = (region = this.#cluster): FindObstacle => this.ofNodes({ all: region.nodes }, region)

  /** For a wait until clients are served. The second region may serve in place of this one. */
  ofService(): FindObstacle | undefined {
    const ofData = this.ofData()
    const ofBalancer = this.ofNodes({ all: ['balancer'] })
    return ofData && (async () => (await ofData()) ?? ofBalancer())
  }

  /**
   * For a wait until any node serves. One can be enough, as after a recovery with `peers.json`, and
   * so can the second region.
   */
  ofData(): FindObstacle | undefined {
    const { can, nodes } = this.#cluster
    return can.regions ? undefined : this.ofNodes({ any: nodes })
  }

  /** For a wait until a fault is over. */
  ofFault = ({ kind, on }: PlannedFault): FindObstacle | undefined =>
    kind.endsWithRestart || kind.endsWithService ? this.ofNodes({ all: on }) : undefined

  #watch(needed: NeededNodes, region: Region, helpers: readonly Work[]): FindObstacle {
    const isHelped = () => helpers.some((work) => this.#running[work] > 0)
    const explain = async () => (isHelped() ? undefined : this.#explain(needed, region))
    return async () => {
      if ((await explain()) === undefined || (await this.#hasBackgroundJobs())) return undefined
      // Look again, because a job may have started the server just before it ended.
      return explain()
    }
  }

  async #explain(needed: NeededNodes, region: Region): Promise<string | undefined> {
    // Kubernetes may restart a pod that runs and does not serve.
    const isKnown = this.#steadyAt !== undefined && !region.restartsServers
    const healths = isKnown ? await region.healths() : new Map<string, Health>()
    const isStuck = async (node: string, health: Health) =>
      healths.get(node) === health && (await this.#hasRunSinceSteady(node))
    const servers: Servers = {
      secrets: region.secrets,
      server: region.server,
      // Only a server that has just started unseals itself.
      findLastingStop: async (node) =>
        (await isStuck(node, 'sealed')) ? { cause: 'sealed' } : region.findLastingStop(node),
    }
    const stopped = await explainStoppedServers(servers, needed)
    if (stopped !== undefined || !('any' in needed)) return stopped
    // Without a restart, a standby has no new list of peers, and so needs the vote of another node.
    const [last, another] = needed.any.filter((node) => healths.get(node) === 'standby')
    if (last === undefined || another !== undefined || !(await isStuck(last, 'standby'))) return
    const others = await explainStoppedServers(servers, {
      any: needed.any.filter((node) => node !== last),
    })
    return others && `${last} has no quorum: ${others}`
  }

  async #hasRunSinceSteady(node: string): Promise<boolean> {
    if (!this.#cluster.nodes.includes(node)) return false
    const state = await this.#cluster.server(node).state()
    return state?.running === true && Date.parse(state.startedAt) < (this.#steadyAt ?? 0)
  }
}
