import type { Secret } from '../lib/secret.ts'
import { NotYet, until, type Wait } from '../lib/until.ts'
import type { Cluster } from './cluster.ts'
import { checkReplication } from './replication.ts'
import { health, type Initialized, initialize, type VaultApi } from './vault/api.ts'

/** Initializes the first node, whose server is running. Returns when it is the leader. */
export async function firstLeader(
  cluster: Cluster,
  node: string,
  signal: AbortSignal | undefined,
): Promise<Initialized> {
  const { seal = 'awskms', keyShares } = cluster.data.options
  const api = cluster.vault(node)
  await nodeIs(cluster, node, 'uninitialized', signal)
  const initialized = await initialize(api.withToken(undefined), seal, signal, keyShares)
  if (seal === 'shamir') await unseal(api, initialized.keys, signal)
  await nodeIs(cluster, node, 'leader', signal)
  return initialized
}

/** Waits for a health status while the server runs. An error has its last log lines. */
export async function nodeIs(
  cluster: Cluster,
  node: string,
  wanted: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const server = cluster.server(node)
  await withLastLines(cluster, node, signal, async () => {
    const hasExited = await until(
      `${node} is ${wanted}`,
      async () => {
        const seen = (await cluster.healths()).get(node)
        if (seen === wanted) return false
        if (seen === undefined && (await server.state())?.running === false) return true
        throw new NotYet(`it is ${seen ?? 'unreachable'}`)
      },
      { withinMs: 60_000 + cluster.loadMs, everyMs: cluster.loadMs > 0 ? 250 : 20, signal },
    )
    if (hasExited) throw new Error(`the server of ${node} has exited`)
  })
}

/** Adds the last log lines of a node to an error of `act`. */
export async function withLastLines(
  cluster: Cluster,
  node: string,
  signal: AbortSignal | undefined,
  act: () => Promise<unknown>,
): Promise<void> {
  try {
    await act()
  } catch (error) {
    signal?.throwIfAborted()
    const log = await cluster
      .server(node)
      .logs(5)
      .catch(() => '')
    throw new Error(`${(error as Error).message}; last log lines: ${log.trim()}`, { cause: error })
  }
}

/** Waits until all nodes are voters and a write through the load balancer is acknowledged. */
export async function clusterServes(
  cluster: Cluster,
  signal: AbortSignal | undefined,
): Promise<void> {
  await cluster.waitUntilHealthy({ signal })
  if (cluster.loadMs > 0) {
    // The log of a new cluster is short, so autopilot promotes a node that still receives the data.
    const wait = { withinMs: 30_000 + cluster.loadMs, everyMs: 250, signal }
    await until('all nodes have the data', () => checkReplication(cluster, signal), wait)
  }
  await until(
    'a write through the load balancer is acknowledged',
    () => cluster.vault('balancer').call('POST', 'secret/data/drill/ready', { body: { data: {} } }),
    { withinMs: 30_000, signal },
  )
}

/**
 * Restarts the server of a node, and waits until it serves. With a Shamir seal, it gets the cluster's key
 * shares. A node that waits for a seal migration does not.
 */
export async function restartNode(cluster: Cluster, node: string, wait: Wait): Promise<void> {
  await cluster.server(node).restart()
  await nodeServes(cluster, node, wait)
}

/** Waits until a server that has just started serves, and unseals it as {@link restartNode} does. */
export async function nodeServes(cluster: Cluster, node: string, wait: Wait): Promise<void> {
  const api = cluster.vault(node)
  const serves = async () => {
    const state = await health(api)
    if (state === 'leader' || state === 'standby') return
    type Status = { readonly type: string; readonly migration?: boolean }
    const { type, migration } = await api.call<Status>('GET', 'sys/seal-status')
    if (state === 'sealed' && type === 'shamir' && !migration) {
      await unseal(api, cluster.data.keys, wait.signal)
    }
    throw new NotYet(`it is ${state}`)
  }
  await until(`${node} serves again`, serves, { ...wait, withinMs: wait.withinMs + cluster.loadMs })
}

/** With a Shamir seal, unsealing completes the join. Shares that arrive too early are dropped. */
export async function unsealJoined(
  cluster: Cluster,
  node: string,
  keys: readonly Secret[],
  signal: AbortSignal | undefined,
): Promise<void> {
  await until(
    `${node} is unsealed with key shares`,
    async () => {
      await unseal(cluster.vault(node), keys, signal)
      await until(
        `${node} is a standby`,
        async () => {
          if ((await cluster.healths()).get(node) !== 'standby') throw new NotYet('it is sealed')
        },
        // A node that gets its shares again while it receives the data would unseal twice.
        { withinMs: 5000 + cluster.loadMs, signal },
      )
    },
    { withinMs: 60_000 + 2 * cluster.loadMs, signal },
  )
}

/** Gives a node key shares until it has as many as its threshold. */
export async function unseal(
  api: VaultApi,
  keys: readonly Secret[],
  signal?: AbortSignal | undefined,
): Promise<void> {
  for (const key of keys) {
    const body = { key: key.reveal() }
    const { progress } = await api.call<{ progress: number }>('PUT', 'sys/unseal', { body, signal })
    if (progress === 0) return
  }
}
