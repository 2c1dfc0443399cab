import type { DockerCluster } from '../cluster/docker-cluster.ts'
import { NotYet } from '../lib/until.ts'
import { health, VaultError } from '../vault/api.ts'
import { CONFIG_FILE } from '../vault/config.ts'
import { products } from '../vault/products.ts'
import { aim, type Fault, type FaultKind } from './fault.ts'
import { cutting, deleteRules } from './network.ts'

/** Nothing listens at this port. Until packets are dropped, servers are refused and go on. */
const LOG_PORT = 514
const PATH = 'remote'

const LOG_HOST = cutting({
  name: '',
  does: '',
  targets: ['all'],
  cuts: (_, { on }) =>
    on.map((pod) => ({ pod, chain: 'OUTPUT', condition: `-p tcp --dport ${LOG_PORT}` })),
  proof: () => [],
})

const AUDIT_BLOCKED: FaultKind<DockerCluster> = {
  ...LOG_HOST,
  name: 'audit-blocked',
  does: 'a log host for audit lines no longer answers: a node leads, and every request waits for seconds',
  isRepairable: true,
  keepsWrites: true,
  async inject(cluster, fault) {
    await LOG_HOST.inject(cluster, fault)
    const options = {
      address: `${cluster.ip('operator')}:${LOG_PORT}`,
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
    await configure(cluster, `cat >> ${CONFIG_FILE} << 'END'\n${stanza}\nEND`)
  },
  witness: (cluster) => [
    async () => {
      const api = cluster.vault('balancer')
      const says = await health(api)
      const isAnswered = await api.call('GET', 'secret/data/drill/canary', { withinMs: 3000 }).then(
        () => true,
        (error) => {
          // A server that is sealed or has no leader answers at once, and serves nobody.
          if (error instanceof VaultError && error.status >= 500) throw error
          return error instanceof VaultError
        },
      )
      if (isAnswered) throw new NotYet('requests are answered')
      return `the ${says} says that it is well, and answered no request within 3 s`
    },
  ],
  async heal(cluster, fault) {
    await LOG_HOST.heal?.(cluster, fault)
    // A procedure may have added rules for the same host.
    await deleteRules(cluster, fault.on, `dport ${LOG_PORT}`)
    if (products[cluster.product].auditBy === 'api') {
      await cluster.vault('balancer').call('DELETE', `sys/audit/${PATH}`, { withinMs: 30_000 })
    } else await configure(cluster, `sed -i '/^audit "socket"/,/^}/d' ${CONFIG_FILE}`)
  },
}

/** Changes the configuration of all nodes, and lets the servers read it again. */
async function configure(cluster: DockerCluster, script: string): Promise<void> {
  for (const node of cluster.nodes) {
    await (await cluster.tools(node)).script(script)
    await cluster.server(node).kill('SIGHUP')
  }
}

export const AUDIT_FAULTS = [AUDIT_BLOCKED]

export const auditBlocked = (): Fault => aim(AUDIT_BLOCKED)
