import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Cluster } from '../../cluster/cluster.ts'
import type { Claims, Infrastructure, OldData, Visit } from '../../cluster/infrastructure.ts'
import type { ClusterEntry } from '../../project/clusters.ts'
import type { SiteNames } from '../../record/plan.ts'
import { type Guard, startGuard } from './guard.ts'
import { identifyHost, type ProvenHost } from './identify.ts'
import { Ssh } from './ssh.ts'
import { SshCluster } from './ssh-cluster.ts'
import { SSH } from './target.ts'

/** The hosts of one of the user's clusters. */
export class SshHosts implements Infrastructure {
  readonly target = SSH
  readonly #hosts: readonly Ssh[]
  #proven: readonly ProvenHost[] = []

  constructor(nodes: readonly string[], entry: NonNullable<ClusterEntry['ssh']>, site: SiteNames) {
    const { hosts, config, unit = site.unit, data = site.paths.data } = entry
    this.#hosts = nodes.map(
      (node) => new Ssh({ node, destination: hosts[node] ?? node, config, unit, data }),
    )
  }

  async identify(claims: Claims): Promise<readonly string[]> {
    const proven = await Promise.all(this.#hosts.map((ssh) => identifyHost(ssh, claims)))
    const values = proven.map(({ ssh }) => ssh.settings.key ?? '')
    if (new Set(proven.map(({ raft }) => raft.host)).size < proven.length) {
      throw new Error('two nodes are the same host')
    }
    if (new Set(values).size < values.length) {
      throw new Error('two hosts have the same ssh host key, so no consent can name them')
    }
    this.#proven = proven
    return values
  }

  async enter(visit: Visit): Promise<Cluster> {
    const sockets = mkdtempSync(join(tmpdir(), 'drill-'))
    const hosts = this.#proven.map((host, i) => {
      const ssh = host.ssh.with({ visit: { id: visit.data.run, socket: join(sockets, `${i}`) } })
      return { ...host, ssh }
    })
    const guards: Guard[] = []
    const endGuards = async () => {
      await Promise.all(guards.map((guard) => guard.end()))
      rmSync(sockets, { recursive: true, force: true })
    }
    try {
      // Always in the same order, so that one of two drills gets all locks.
      const keyOf = ({ ssh }: ProvenHost) => ssh.settings.key ?? ''
      for (const { ssh } of hosts.toSorted((a, b) => keyOf(a).localeCompare(keyOf(b)))) {
        guards.push(await startGuard(ssh, visit))
      }
    } catch (error) {
      await endGuards()
      throw error
    }
    visit.signal.addEventListener('abort', endGuards)
    return new SshCluster(visit, hosts, endGuards)
  }

  async undoFaults(say: (line: string) => void): Promise<void> {
    const all = this.#hosts.map(async (ssh) => {
      const { one } = await ssh.facts('leftovers')
      if (!one('guard') && !one('undo')) return
      await ssh.run('undo_leftovers')
      say(`${ssh.settings.node}: ${one('guard') ? `stopped ${one('guard')}` : 'undid a fault'}`)
    })
    // One host that is down must not keep the others broken.
    await Promise.allSettled(all)
    await Promise.all(all)
  }

  async findOldData(): Promise<readonly OldData[]> {
    const found = this.#hosts.map(async (ssh) => {
      const { all, one } = await ssh.facts('leftovers')
      return all('aside').map((open) => ({
        node: ssh.settings.node,
        folder: open.replace(/\.open$/, ''),
        hasSuccessor: one('hasFile') !== '',
        halt: () => ssh.run('halt_server'),
        putBack: () => ssh.run('copy_data_back', open),
        start: () => ssh.run('start_server'),
        close: () => ssh.run('close_aside', open),
      }))
    })
    return (await Promise.all(found)).flat()
  }
}
