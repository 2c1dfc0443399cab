import { CLIENT_PATH, type Cluster } from '../../cluster/cluster.ts'
import { deleteRules } from '../../cluster/iptables.ts'
import { health, VaultError } from '../../cluster/vault/api.ts'
import { products } from '../../cluster/vault/products.ts'
import { NotYet } from '../../lib/until.ts'
import { aim, type Fault, type FaultKind } from './fault.ts'
import { dropPackets } from './network.ts'
import { each, runAsRoot } from './processes.ts'

/** Nothing listens on this port. Connections to it block only while their packets are dropped. */
const LOG_PORT = 514
const PATH = 'remote'

const LOG_HOST = dropPackets({
  cuts: ({ on }) =>
    on.map((host) => ({ host, chain: 'OUTPUT', condition: `-p tcp --dport ${LOG_PORT}` })),
  proof: () => [],
})

export const AUDIT_BLOCKED: FaultKind<'logins'> = {
  ...LOG_HOST,
  needs: ['logins'], // `logins`, to edit the configuration file on each host
  name: 'audit-blocked',
  incident: 'audit device blocked',
  affects: ['requests'],
  description:
    'blocks a socket audit device: the leader reports healthy, and every request waits for seconds',
  selectors: ['all'],
  isRepairable: true,
  keepsWrites: true,
  changes: () => [`adds audit-devices ${PATH}/`, `removes audit-devices ${PATH}/`],
  async inject(cluster, fault) {
    await LOG_HOST.inject(cluster, fault)
    const options = {
      address: `${await cluster.firewall.ip('operator')}:${LOG_PORT}`,
      socket_type: 'tcp',
      skip_test: 'true',
    }
    if (products[cluster.product].auditBy === 'api') {
      const body = { type: 'socket', options }
      await cluster.vault('balancer').call('PUT', `sys/audit/${PATH}`, { body, withinMs: 30_000 })
      return
    }
    const lines = Object.entries(options).map(([name, value]) => `    ${name} = "${value}"`)
    const stanza = `audit "socket" "${PATH}" {\n  options {\n${lines.join('\n')}\n  }\n}`
    await configure(cluster, `cat >> ${cluster.paths.config} << 'END'\n${stanza}\nEND`)
  },
  witness: (cluster) => [
    async () => {
      const api = cluster.vault('balancer')
      const status = await health(api)
      const read = api.call('GET', `${CLIENT_PATH}canary`, { withinMs: 3000 })
      const [result] = await Promise.allSettled([read])
      const error = result.status === 'rejected' ? result.reason : undefined
      // A sealed or leaderless server fails at once, which says nothing about the audit device.
      if (error instanceof VaultError && error.status >= 500) throw error
      const hasResponded = error === undefined || error instanceof VaultError
      if (hasResponded) throw new NotYet('requests get a response')
      return `the ${status} reports healthy, and a request got no response within 3 s`
    },
  ],
  async heal(cluster, fault) {
    await LOG_HOST.heal?.(cluster, fault)
    // Delete all rules for the log port, including any that a procedure has added.
    await each(fault.on, (node) => deleteRules(cluster.firewall, node, `dport ${LOG_PORT}`))
    if (products[cluster.product].auditBy === 'api') {
      await cluster.vault('balancer').call('DELETE', `sys/audit/${PATH}`, { withinMs: 30_000 })
    } else await configure(cluster, `sed -i '/^audit "socket"/,/^}/d' ${cluster.paths.config}`)
  },
}

/** Runs a script that edits the configuration on each node, and reloads the server. */
async function configure(cluster: Cluster, script: string): Promise<void> {
  for (const node of cluster.nodes) {
    await runAsRoot(cluster, node, script)
    await cluster.server(node).kill('SIGHUP')
  }
}

/**
 * Adds a socket audit device whose log host drops all packets. Every request waits for seconds,
 * while the health checks pass. A repair can reject the connections to the log host. It cannot
 * restart the log host, because the sandbox has none. Needs `logins`.
 * @example fault: auditBlocked()
 */
export const auditBlocked = (): Fault => aim(AUDIT_BLOCKED)
