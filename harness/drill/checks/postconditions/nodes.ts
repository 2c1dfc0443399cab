import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'node:tls'
import type { Cluster } from '../../../cluster/cluster.ts'
import { inServingRegion } from '../../../cluster/serving-region.ts'
import { health } from '../../../cluster/vault/api.ts'
import { RequestFailed } from '../../../lib/http.ts'
import { type Condition, type ProcedureRun, takeSample } from './condition.ts'
import * as decide from './nodes.decide.ts'
import { eventually } from './service.ts'

/** Calls `find` for all nodes in parallel, and returns the results by node. */
const mapNodes = async <T>(nodes: readonly string[], find: (node: string) => Promise<T>) =>
  new Map(await Promise.all(nodes.map(async (node) => [node, await find(node)] as const)))

export const NODES_RESTARTED: Condition = {
  id: 'nodes-restarted',
  title: 'every server was restarted',
  prepare({ cluster }) {
    const begun = cluster.now()
    return () =>
      inServingRegion(cluster, async ({ nodes, server }) => {
        const readStart = async (node: string) => (await server(node).state())?.startedAt
        return decide.nodesRestarted(begun, await mapNodes(nodes, readStart))
      })
  },
}

export const QUORUM_KEPT: Condition = {
  id: 'quorum-kept',
  title: 'a majority of the nodes was unsealed at all times',
  prepare({ cluster, isRepair, ended }) {
    if (isRepair || cluster.nodes.length === 1) return undefined
    const downtimes: decide.Downtime[] = []
    // Each node has its own loop, because a request to a stopping server can hang for seconds.
    const poll = async (node: string) => {
      let current: decide.Downtime | undefined
      while (!ended.aborted) {
        const asked = performance.now()
        if (!(await isOut(cluster, node))) current = undefined
        else if (current) current.to = asked
        else {
          current = { node, from: performance.now(), to: performance.now() }
          downtimes.push(current)
        }
        await sleep(50)
      }
    }
    for (const node of cluster.nodes) void poll(node)
    return async () => decide.quorumKept(cluster.nodes, downtimes)
  },
}

/** Whether a node is certainly down or sealed. A timeout may only mean that the host is busy. */
const isOut = (cluster: Cluster, node: string): Promise<boolean> =>
  health(cluster.vault(node)).then(
    (state) => state === 'sealed' || state === 'uninitialized',
    (error) => error instanceof RequestFailed && !error.isTimeout,
  )

/** Builds a condition on disk age. It dates `raft.db`, because a restore replaces `vault.db`. */
const disksAre = (
  wanted: 'new' | 'old',
  title: string,
  listNodes: (context: ProcedureRun) => string[],
): Condition => ({
  id: `${wanted}-disks`,
  title,
  prepare(context) {
    const { cluster } = context
    const nodes = listNodes(context)
    if (nodes.length === 0) return undefined
    const begun = cluster.now()
    return async () => {
      const births = await mapNodes(nodes, async (node) => {
        const shell = await cluster.rootShell(node)
        return Number(await shell.script(`stat -c %W ${cluster.paths.data}/raft/raft.db`))
      })
      return decide.disksAre(wanted, begun, births)
    }
  },
})

const allNodes = ({ cluster }: ProcedureRun) => [...cluster.nodes]

export const DISKS_KEPT = disksAre('old', 'every node has kept its disk', allNodes)
export const ALL_DISKS_NEW = disksAre('new', 'every node has a new disk', allNodes)
export const NAMED_DISKS_NEW = disksAre('new', 'the named node has a new disk', decide.namedNodes)

/** @param direction 1 for an upgrade, -1 for a rollback */
const versionIs = (title: string, direction: 1 | -1): Condition => ({
  id: 'version-installed',
  title,
  async prepare(context) {
    const { cluster, values } = context
    const findVersions = () =>
      mapNodes(cluster.nodes, async (node) => (await cluster.readRelease(node)).version)
    const wanted = decide.stripPackageRevision(values.version)
    const sample = wanted ? undefined : await takeSample(context, findVersions)
    return async (signal) => {
      const before = [...((await sample?.())?.values() ?? [])]
      return eventually(cluster, signal, async () =>
        decide.versionInstalled({ wanted, direction, before }, await findVersions()),
      )
    }
  },
})

export const UPGRADED = versionIs('all nodes run the new version', 1)
export const DOWNGRADED = versionIs('all nodes run the old version', -1)

export const CERTIFICATE_RENEWED: Condition = {
  id: 'certificate-renewed',
  title: 'the node presents a new certificate that clients trust',
  async prepare(context) {
    const { cluster, values } = context
    const nodes = values.node ? [values.node] : cluster.nodes
    const findAll = () => mapNodes(nodes, (node) => fetchCertificate(cluster, node))
    const sample = await takeSample(context, findAll)
    return async (signal) => {
      const before = await sample()
      return eventually(cluster, signal, async () =>
        decide.certificateRenewed(before, await findAll()),
      )
    }
  },
}

/** Returns a node's TLS certificate, or `undefined` if no handshake succeeds within 3 s. */
async function fetchCertificate(cluster: Cluster, node: string) {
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
