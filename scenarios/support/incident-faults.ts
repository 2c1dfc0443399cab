import {
  aim,
  type Cluster,
  type Fault,
  NotYet,
  type OwnFault,
  type PlannedFault,
} from 'vault-drill'

const RATE_LIMITED: OwnFault = {
  name: 'rate-limited',
  affects: ['requests'],
  description: 'adds a rate limit quota of one request a second to the mount secret/',
  selectors: ['leader'],
  isRepairable: true,
  keepsWrites: true,
  async inject(cluster, { on: [leader] }) {
    const body = { path: 'secret/', rate: 1 }
    await cluster.vault(leader).call('POST', 'sys/quotas/rate-limit/too-low', { body })
  },
  witness: (cluster) => [
    async () => {
      try {
        for (let i = 0; i < 3; i++) await cluster.vault('balancer').call('GET', 'secret/config')
      } catch (error) {
        if (error instanceof Error && 'status' in error && error.status === 429)
          return error.message
        throw error
      }
      throw new NotYet('three requests in a row were served')
    },
  ],
}

const DATA_OF_ROOT: OwnFault = {
  name: 'data-of-root',
  affects: ['nodes'],
  description: 'stops the servers, gives their data to root, and starts them again',
  selectors: ['all'],
  isRepairable: true,
  prepare: prepareOwnerChange,
  async inject(cluster, { on }) {
    await each(on, cluster.process.stop)
    await runOn(cluster, on, `chown -R 0:0 ${cluster.paths.data}`)
    await each(on, (node) => cluster.server(node).start())
  },
  witness: (cluster, { on }) =>
    on.map((node) => async () => {
      const health = (await cluster.healths()).get(node)
      if (health !== undefined) throw new NotYet(`${node} is ${health}`)
      return findDenial(cluster, [node], `${cluster.paths.data}/vault.db`)
    }),
}

/** @throws when the servers run as root, who may open every file */
export async function prepareOwnerChange(cluster: Cluster, fault: PlannedFault) {
  if (cluster.names.user === 'root') {
    throw new Error(`"${fault.kind.name}" needs servers that do not run as root (site.user)`)
  }
  // Open the shells now, so that they take no CPU during the fault.
  await each(fault.on, (node) => cluster.rootShell(node))
}

async function each(nodes: readonly string[], act: (node: string) => Promise<unknown>) {
  await Promise.all(nodes.map((node) => act(node)))
}

export const runOn = (cluster: Cluster, nodes: readonly string[], script: string): Promise<void> =>
  each(nodes, async (node) => (await cluster.rootShell(node)).script(script))

/** @throws {NotYet} unless one of the nodes has logged "permission denied" for the file */
export async function findDenial(cluster: Cluster, nodes: readonly string[], file: string) {
  const denial = `${file}: permission denied`
  for (const node of nodes) {
    if ((await cluster.server(node).logs(300)).includes(denial)) return `${node} logs "${denial}"`
  }
  throw new NotYet(`no log has "${denial}"`)
}

/** A quota rejects almost all requests for secrets. */
export const rateLimited = (): Fault => aim(RATE_LIMITED)

/** No server can open its data, so none starts. */
export const dataOfRoot = (): Fault => aim(DATA_OF_ROOT)

const DAMAGED_LEASE: OwnFault = {
  name: 'damaged-lease',
  affects: ['nodes'],
  description: 'stores a lease that cannot be decoded, and makes the leader step down',
  selectors: ['all'],
  isRepairable: true,
  async inject(cluster) {
    const leader = cluster.vault(await cluster.waitForLeader())
    const body = { value: 'AAAAAAAAAAA=', encoding: 'base64' }
    await leader.call('PUT', 'sys/raw/sys/expire/id/auth/token/create/hffffffff', { body })
    await leader.call('PUT', 'sys/step-down')
  },
  witness: (cluster) => [
    async () => {
      const states = [...(await cluster.healths()).values()]
      const serving = states.filter((state) => state === 'standby')
      if (states.includes('leader') || 2 * serving.length > states.length)
        throw new NotYet(states.join())
      return `the nodes are ${states.map((state) => state ?? 'down').join(', ')}`
    },
  ],
}

/** Each node that becomes the leader seals itself. */
export const damagedLease = (): Fault => aim(DAMAGED_LEASE)
