import type { Secret } from '../lib/secret.ts'
import { NotYet, until } from '../lib/until.ts'
import { type Initialized, initialize, type VaultApi } from '../vault/api.ts'
import type { Cluster } from './cluster.ts'
import type { DockerCluster } from './docker-cluster.ts'
import { API_PORT, FIRST_REGION } from './layout.ts'

/** Initialises the first node, whose server runs. Returns when it leads. */
export async function firstLeader(
  cluster: Cluster,
  node: string,
  signal: AbortSignal | undefined,
): Promise<Initialized> {
  const seal = cluster.data.options.seal ?? 'awskms'
  const api = cluster.vault(node)
  await nodeIs(cluster, node, 'uninitialized', signal)
  const initialized = await initialize(api.withToken(undefined), seal, signal)
  if (seal === 'shamir') await unseal(api, initialized.keys, signal)
  await nodeIs(cluster, node, 'leader', signal)
  return initialized
}

/** Waits for a state, as long as the server runs. Its last lines of log say why it does not come. */
export async function nodeIs(
  cluster: Cluster,
  node: string,
  wanted: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const server = cluster.server(node)
  try {
    const hasEnded = await until(
      `${node} is ${wanted}`,
      async () => {
        const seen = (await cluster.healths()).get(node)
        if (seen === wanted) return false
        if (seen === undefined && (await server.state())?.running === false) return true
        throw new NotYet(`it is ${seen ?? 'silent'}`)
      },
      { withinMs: 60_000, everyMs: 20, signal },
    )
    if (hasEnded) throw new Error(`the server of ${node} has ended`)
  } catch (error) {
    signal?.throwIfAborted()
    const log = await server.logs(5).catch(() => '')
    throw new Error(`${(error as Error).message}; its last lines: ${log.trim()}`, { cause: error })
  }
}

/** Waits until all nodes vote, and a write of a client is acknowledged. */
export async function clusterServes(
  cluster: Cluster,
  signal: AbortSignal | undefined,
): Promise<void> {
  await cluster.healthy({ signal })
  await until(
    'a write through the balancer is acknowledged',
    () => cluster.vault('balancer').call('POST', 'secret/data/drill/ready', { body: { data: {} } }),
    { withinMs: 30_000, signal },
  )
}

async function unseal(
  api: VaultApi,
  keys: readonly Secret[],
  signal?: AbortSignal | undefined,
): Promise<void> {
  for (const key of keys.slice(0, 3)) {
    await api.call('PUT', 'sys/unseal', { body: { key: key.reveal() }, signal })
  }
}

export async function joinLeader(
  cluster: DockerCluster,
  node: string,
  { keys }: Initialized,
  signal: AbortSignal | undefined,
): Promise<void> {
  const api = cluster.vault(node)
  const isShamir = cluster.data.options.seal === 'shamir'
  const body = {
    leader_api_addr: `https://${FIRST_REGION.nodes[0]}:${API_PORT}`,
    leader_ca_cert: cluster.data.authority.ca,
  }
  await until(
    `${node} joins`,
    async () => {
      await api.call('POST', 'sys/storage/raft/join', { body, signal })
      if (isShamir) return
      // Restarted before its seal configuration has arrived, it could never join again.
      const { n = 0 } = await api.call<{ n?: number }>('GET', 'sys/seal-status', { signal })
      if (n === 0) throw new NotYet('it has no seal configuration yet')
    },
    { withinMs: 30_000, everyMs: 20, signal },
  )
  if (isShamir) await openJoined(cluster, node, keys, signal)
  else await cluster.server(node).restart()
  await nodeIs(cluster, node, 'standby', signal)
  await until(
    `${node} knows the leader`,
    async () => {
      const { leader_address } = await api.call<{ leader_address?: string }>('GET', 'sys/leader', {
        signal,
      })
      if (!leader_address) throw new NotYet('it names none')
    },
    { withinMs: 30_000, signal },
  )
}

/** With a Shamir seal, key shares make a node join. It forgets shares that came too early. */
async function openJoined(
  cluster: DockerCluster,
  node: string,
  keys: readonly Secret[],
  signal: AbortSignal | undefined,
): Promise<void> {
  await until(
    `${node} is unsealed by its shares`,
    async () => {
      await unseal(cluster.vault(node), keys, signal)
      await until(
        `${node} is a standby`,
        async () => {
          if ((await cluster.healths()).get(node) !== 'standby') throw new NotYet('it is sealed')
        },
        { withinMs: 5000, signal },
      )
    },
    { withinMs: 60_000, signal },
  )
}
