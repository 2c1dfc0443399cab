import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { hours } from '../../lib/time.ts'
import { getErrorMessage } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { getClusterEntry } from '../../project/clusters.ts'
import { type Project, resolveSiteNames } from '../../project/project.ts'
import { onAbort } from '../stop-switch.ts'
import { type Guard, startGuard } from './guard.ts'
import { observeHost } from './host-state.ts'
import { identifyHost, type ProvenHost } from './identify.ts'
import { Ssh } from './ssh.ts'
import { SshCluster } from './ssh-cluster.ts'
import type { Claims, HostState, LiveSession } from './types.ts'

/** The functions of `host.sh` that `heal` calls. */
export type HealVerb =
  | 'undo_leftovers'
  | 'copy_old_data'
  | 'halt_sealed_server'
  | 'keep_newer_data'
  | 'install_old_data'
  | 'start_server'
  | 'close_aside'

/** The hosts of one of the user's clusters. */
export class SshHosts {
  readonly connections: readonly Ssh[]
  #proven: readonly ProvenHost[] = []

  /** Contacts no host. @throws {WrongInput} unless the entry of `clusters` has `ssh` */
  constructor(name: string, project: Project) {
    const { ssh, nodes } = getClusterEntry(name, project)
    if (!ssh) {
      throw new WrongInput(
        `${project.citeKey(['clusters', name])}: a live drill needs "ssh": see docs/own-cluster.md. In Kubernetes, run "vault-drill watch ${name}" and delete the pod yourself`,
      )
    }
    const site = resolveSiteNames(project)
    const { hosts, config, unit = site.unit, data = site.paths.data } = ssh
    this.connections = Object.entries(nodes).map(
      ([node, url]) =>
        new Ssh({ node, url: new URL(url), destination: hosts[node] ?? node, config, unit, data }),
    )
  }

  /**
   * Verifies that each host is the configured node, and returns the host keys. It changes nothing.
   * @throws if a host fails the verification
   */
  async identify(claims: Claims): Promise<readonly string[]> {
    const proven = await Promise.all(this.connections.map((ssh) => identifyHost(ssh, claims)))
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

  /** Takes the lock on the hosts that {@link identify} has found. @throws if another drill has it */
  async enter(session: LiveSession): Promise<SshCluster> {
    const sockets = mkdtempSync(join(tmpdir(), 'drill-'))
    const hosts = this.#proven.map((host, i) => {
      const shared = { id: session.data.run, socket: join(sockets, `${i}`) }
      return { ...host, ssh: host.ssh.with({ session: shared }) }
    })
    const guards: Guard[] = []
    const endGuards = async () => {
      await Promise.all(guards.map((guard) => guard.end()))
      rmSync(sockets, { recursive: true, force: true })
    }
    try {
      // Lock the hosts in a fixed order, so that one of two concurrent drills gets all locks.
      const getHostKey = ({ ssh }: ProvenHost) => ssh.settings.key ?? ''
      for (const { ssh } of hosts.toSorted((a, b) => getHostKey(a).localeCompare(getHostKey(b)))) {
        guards.push(await startGuard(ssh, session))
      }
    } catch (error) {
      await endGuards()
      throw error
    }
    onAbort(session.stop.signal, endGuards)
    return new SshCluster(session, hosts, endGuards)
  }

  /** Asks each host for its state. `failures` has a message for each host whose state is unknown. */
  async observe(): Promise<{ readonly hosts: HostState[]; readonly failures: string[] }> {
    const results = await Promise.allSettled(this.connections.map(observeHost))
    return {
      hosts: results.flatMap((each) => (each.status === 'fulfilled' ? each.value : [])),
      failures: results.flatMap((each) =>
        each.status === 'rejected' ? getErrorMessage(each.reason) : [],
      ),
    }
  }

  /** Runs a step of `heal` on a host, pinned to its ssh host key. @throws {HostUnreachable} */
  async apply(verb: HealVerb, { node, key, oldData }: HostState): Promise<void> {
    const ssh = this.connections.find(({ settings }) => settings.node === node) as Ssh
    const session = oldData && { id: oldData.drill }
    await ssh.with({ key, session, withinMs: hours(2) }).run(verb, ssh.settings.url.origin)
  }
}
