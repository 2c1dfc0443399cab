import { type Cluster, type IncidentOptions, NotYet } from 'vault-drill'

/** A title, and the functions of its incident. */
type Incident = IncidentOptions & { readonly fault: string }

const readConfig: IncidentOptions['probe'] = ({ vault }) => vault.read('secret/config')

/** A quota rejects almost all requests for secrets. */
export const rateLimited: Incident = {
  fault: 'a quota allows one request a second',
  inject: ({ vault }) => vault.write('sys/quotas/rate-limit/too-low', { path: 'secret/', rate: 1 }),
  probe: readConfig,
}

/** No server can open its data, so none starts. */
export const dataOfRoot: Incident = {
  fault: 'the data belongs to root',
  async inject({ cluster, until }) {
    const { nodes, paths } = cluster
    await prepareOwnerChange(cluster)
    await each(nodes, cluster.process.stop)
    await runOn(cluster, nodes, `chown -R 0:0 ${paths.data}`)
    await each(nodes, async (node) => {
      await cluster.server(node).start()
      await until(`${node} fails to start`, () =>
        findDenial(cluster, [node], `${paths.data}/vault.db`),
      )
    })
  },
  probe: readConfig,
}

/** Each node that becomes the leader seals itself. */
export const damagedLease: Incident = {
  fault: 'a lease is damaged',
  async inject({ vault, cluster, until }) {
    const lease = { value: 'AAAAAAAAAAA=', encoding: 'base64' }
    await vault.write('sys/raw/sys/expire/id/auth/token/create/hffffffff', lease)
    await vault.write('sys/step-down', {})
    await until('too few nodes are left for an election', async () => {
      const states = [...(await cluster.healths()).values()]
      const serving = states.filter((state) => state === 'standby')
      if (states.includes('leader') || 2 * serving.length > states.length)
        throw new NotYet(states.join())
      return true
    })
  },
  probe: readConfig,
}

/** @throws when the servers run as root, who may open every file */
export async function prepareOwnerChange(cluster: Cluster) {
  if (cluster.names.user === 'root') {
    throw new Error('this fault needs servers that do not run as root (site.user)')
  }
  // Open the shells now, so that they take no CPU during the outage.
  await each(cluster.nodes, (node) => cluster.rootShell(node))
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
