import { once } from 'node:events'
import { connect } from 'node:tls'
import type { Cluster } from '../../cluster/cluster.ts'
import { inServingRegion } from '../../cluster/serving-region.ts'
import { NotYet } from '../../lib/until.ts'
import { compareVersions } from '../../vault/products.ts'
import { type Condition, type Context, takeSample, Unchecked } from './condition.ts'
import { eventually } from './service.ts'

/** One fact of each node. */
const ofNodes = async <T>(nodes: readonly string[], find: (node: string) => Promise<T>) =>
  new Map(await Promise.all(nodes.map(async (node) => [node, await find(node)] as const)))

export const NODES_RESTARTED: Condition = {
  id: 'nodes-restarted',
  title: 'every server was restarted',
  prepare({ cluster }) {
    const begun = cluster.now()
    return () =>
      inServingRegion(cluster, async ({ nodes, server }) => {
        const starts = await ofNodes(nodes, async (node) => (await server(node).state())?.startedAt)
        const old = nodes.filter((node) => !(Date.parse(starts.get(node) ?? '') >= begun))
        if (old.length > 0) throw new Error(`these were not: ${old.join(', ')}`)
        return nodes.join(', ')
      })
  },
}

/** A restore replaces `vault.db`. Only a node that starts without data creates `raft.db`. */
const disksAre = (
  wanted: 'new' | 'old',
  title: string,
  nodesOf: (context: Context) => string[],
): Condition => ({
  id: `${wanted}-disks`,
  title,
  isForGuests: true,
  prepare(context) {
    const { cluster } = context
    const nodes = nodesOf(context)
    if (nodes.length === 0) return undefined
    const begunSeconds = Math.floor(cluster.now() / 1000)
    return async () => {
      if (cluster.guest !== undefined) throw new Unchecked('the drill has no shell on your hosts')
      const births = await ofNodes(nodes, async (node) => {
        const shell = await cluster.tools(node)
        return Number(await shell.script(`stat -c %W ${cluster.paths.data}/raft/raft.db`))
      })
      if (![...births.values()].every(Boolean)) {
        throw new Unchecked('the file system does not say when a file was created')
      }
      const ageOf = (node: string) => ((births.get(node) ?? 0) < begunSeconds ? 'old' : 'new')
      const wrong = nodes.filter((node) => ageOf(node) !== wanted)
      if (wrong.length === 0) return nodes.join(', ')
      const verb = wanted === 'new' ? 'have' : 'have lost'
      throw new Error(`these ${verb} their old data: ${wrong.join(', ')}`)
    }
  },
})

const allNodes = ({ cluster }: Context) => [...cluster.nodes]

export const DISKS_KEPT = disksAre('old', 'every node has kept its disk', allNodes)
export const ALL_DISKS_NEW = disksAre('new', 'every node has a new disk', allNodes)

/** After a fault, its witness knows better which node was broken. */
export const NAMED_DISKS_NEW = disksAre(
  'new',
  'the named node has a new disk',
  ({ values: { node = '' }, isRepair }) => (isRepair ? [] : node.split(' ').filter(Boolean)),
)

/** @param direction 1: an upgrade; -1: a rollback */
const versionIs = (title: string, direction: 1 | -1): Condition => ({
  id: 'version-installed',
  title,
  async prepare(context) {
    const { cluster, values } = context
    const findVersions = () =>
      ofNodes(cluster.nodes, async (node) => (await cluster.runningOn(node)).version)
    // A package has a revision: 2.0.1-1.
    const wanted = values.version?.replace(/-\d+$/, '')
    const sample = wanted ? undefined : await takeSample(context, findVersions)
    return async (signal) => {
      const before = [...((await sample?.())?.values() ?? [])]
      return eventually(cluster, signal, async () => {
        const now = await findVersions()
        const [version = '', ...others] = new Set(now.values())
        const isRight = wanted
          ? version === wanted
          : before.some((old) => Math.sign(compareVersions(version, old)) === direction)
        if (isRight && others.length === 0) return version
        throw new NotYet([...now].map(([node, its]) => `${node} runs ${its}`).join(', '))
      })
    }
  },
})

export const UPGRADED = versionIs('all nodes run the new version', 1)
export const DOWNGRADED = versionIs('all nodes run the old version', -1)

export const SEAL_MIGRATED: Condition = {
  id: 'seal-migrated',
  title: 'all nodes have the new seal',
  async prepare(context) {
    const { cluster, values } = context
    type Status = { readonly type: string; readonly migration: boolean }
    const statusOf = (name: string) => cluster.vault(name).call<Status>('GET', 'sys/seal-status')
    const sample = values.seal ? undefined : await takeSample(context, () => statusOf('balancer'))
    return async (signal) => {
      const wanted = values.seal || ((await sample?.())?.type === 'shamir' ? 'awskms' : 'shamir')
      return eventually(cluster, signal, async () => {
        for (const [node, { type, migration }] of await ofNodes(cluster.nodes, statusOf)) {
          if (migration) throw new NotYet(`${node} is still migrating`)
          if (type !== wanted) throw new NotYet(`the seal of ${node} is ${type}`)
        }
        return wanted
      })
    }
  },
}

export const CERTIFICATE_RENEWED: Condition = {
  id: 'certificate-renewed',
  title: 'the node presents a new certificate that clients trust',
  async prepare(context) {
    const { cluster, values } = context
    const nodes = values.node ? [values.node] : cluster.nodes
    const findAll = () => ofNodes(nodes, (node) => certificateOf(cluster, node))
    const sample = await takeSample(context, findAll)
    return async (signal) => {
      const before = await sample()
      return eventually(cluster, signal, async () => {
        const renewed = [...(await findAll())].filter(([node, now]) => {
          const old = before.get(node)
          return now && old && now.fingerprint !== old.fingerprint
        })
        if (renewed.length === 0) throw new NotYet(`nothing is new on ${nodes.join(', ')}`)
        for (const [node, now] of renewed) {
          if (now?.problem) throw new NotYet(`they reject that of ${node}: ${now.problem}`)
        }
        return renewed.map(([node]) => node).join(', ')
      })
    }
  },
}

/** What a node presents to a new connection. `undefined`: there is no handshake within 3 s. */
async function certificateOf(cluster: Cluster, node: string) {
  const { host, port, ca, servername } = cluster.endpoint(node)
  const socket = connect({ host, port, ca, servername, rejectUnauthorized: false })
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(3000) })
    const problem = socket.authorized ? undefined : String(socket.authorizationError)
    return { fingerprint: socket.getPeerCertificate().fingerprint256, problem }
  } catch {
    return undefined
  } finally {
    socket.destroy()
  }
}
