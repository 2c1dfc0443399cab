import { getErrorMessage, getErrorReason } from '../lib/error-message.ts'
import { ExplainedError } from '../lib/explained-error.ts'
import { quoteLastLines } from '../lib/quote-lines.ts'
import { maskSecrets, type Secret } from '../lib/secret.ts'
import { NotYet, until, type Wait } from '../lib/until.ts'
import { CLIENT_PATH, type Cluster } from './cluster.ts'
import { checkReplication } from './replication.ts'
import { explainStoppedServers } from './stopped-servers.ts'
import { health, type Initialized, initialize, type VaultApi } from './vault/api.ts'
import { describeMissingSealPlugin } from './vault/weaknesses.ts'

/** Initializes the running server of a node, and waits until it is the leader. */
export async function initializeLeader(
  cluster: Cluster,
  node: string,
  signal: AbortSignal | undefined,
): Promise<Initialized> {
  const { seal = 'awskms', keyShares } = cluster.data.options
  const api = cluster.vault(node)
  await waitForNodeHealth(cluster, node, 'uninitialized', signal)
  const initialized = await initialize(api.withToken(undefined), seal, signal, keyShares)
  if (seal === 'shamir') await unseal(api, initialized.keys, signal)
  await waitForNodeHealth(cluster, node, 'leader', signal)
  return initialized
}

/** Waits until a node has a health status. @throws with its last log lines on exit or timeout */
export async function waitForNodeHealth(
  cluster: Cluster,
  node: string,
  wanted: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const server = cluster.server(node)
  const probe = async () => {
    const seen = (await cluster.healths()).get(node)
    if (seen === wanted) return undefined
    const state = seen === undefined ? await server.state() : undefined
    if (state?.running === false) return state.exitCode
    throw new NotYet(`${node} is ${seen ?? 'unreachable'}`)
  }
  const wait = { withinMs: 60_000 + cluster.loadMs, everyMs: cluster.loadMs > 0 ? 250 : 20, signal }
  await withLastLines(cluster, node, signal, async () => {
    const exitCode = await until(`${node} is ${wanted}`, probe, wait)
    if (exitCode !== undefined) throw new Error(`the server of ${node} has exited with ${exitCode}`)
  })
}

/** Runs `act`, and adds the platform's warnings and the node's last log lines to any error. */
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
    const [log, warnings] = await Promise.all([
      cluster
        .server(node)
        .logs(5)
        .catch(() => ''),
      cluster.readWarnings().catch(() => []),
    ])
    const { because, explanation = [] } = getErrorReason(error)
    const causes = warnings.filter((each) => each.node === node && !each.isSymptom)
    const reason = {
      because,
      explanation: [...explanation, ...new Set(causes.map(({ text }) => text).slice(-2))],
      hint: describeMissingSealPlugin({ ...cluster.data.options, ...cluster.setup }),
      output: quoteLastLines(maskSecrets(log, cluster.secrets)),
    }
    throw new ExplainedError(reason, { cause: error, separator: '; ' })
  }
}

/** Waits until all nodes are voters and a write through the load balancer is acknowledged. */
export async function waitUntilClusterServes(
  cluster: Cluster,
  signal: AbortSignal | undefined,
): Promise<void> {
  const findObstacle = () => explainStoppedServers(cluster, { all: cluster.nodes })
  await cluster.waitUntilHealthy({ signal, findObstacle })
  if (cluster.loadMs > 0) {
    // A new cluster has a short Raft log, so autopilot may promote a node that is still syncing.
    const wait = { withinMs: 30_000 + cluster.loadMs, everyMs: 250, signal }
    await until('all nodes have the data', () => checkReplication(cluster, signal), wait)
  }
  await until(
    'a write through the load balancer is acknowledged',
    () => cluster.vault('balancer').call('POST', `${CLIENT_PATH}ready`, { body: { data: {} } }),
    { withinMs: 30_000, signal },
  ).catch(async (error) => {
    signal?.throwIfAborted()
    // All nodes are healthy, so even a failed readiness probe is a cause here.
    const warnings = await cluster.readWarnings().catch(() => [])
    const last = warnings.toSorted((a, b) => a.toUtc - b.toUtc).at(-1)
    if (last === undefined) throw error
    const { because, explanation = [] } = getErrorReason(error)
    const reason = { because, explanation: [...explanation, `${last.node}: ${last.text}`] }
    throw new ExplainedError(reason, { cause: error, separator: '; ' })
  })
}

/** Asks a node for the leader. That makes a standby send its heartbeat at once, which autopilot needs. */
export async function waitUntilLeaderIsKnown(
  cluster: Cluster,
  node: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const api = cluster.vault(node)
  const knowsLeader = async () => {
    const leader = await api.call<{ leader_address?: string }>('GET', 'sys/leader', { signal })
    if (!leader.leader_address) throw new NotYet('the node reports no leader')
  }
  // An OpenBao standby also loads all entities, and does not respond until it is done.
  const withinMs = 30_000 + cluster.loadMs
  const findObstacle = () => explainStoppedServers(cluster, { all: [node] })
  await until(`${node} knows the leader`, knowsLeader, { withinMs, signal, findObstacle })
}

/** Restarts the server of a node, and then waits for it with {@link waitUntilNodeServes}. */
export async function restartNode(cluster: Cluster, node: string, wait: Wait): Promise<void> {
  await cluster.server(node).restart()
  await waitUntilNodeServes(cluster, node, wait)
}

/**
 * Waits until a starting server is the leader or a standby. A server with a Shamir seal is
 * unsealed, unless it is waiting for a seal migration.
 */
export async function waitUntilNodeServes(
  cluster: Cluster,
  node: string,
  wait: Wait,
): Promise<void> {
  const api = cluster.vault(node)
  const serves = async () => {
    const state = await health(api)
    if (state === 'leader' || state === 'standby') return
    type Status = { readonly type: string; readonly migration?: boolean }
    const { type, migration } = await api.call<Status>('GET', 'sys/seal-status')
    if (state === 'sealed' && type === 'shamir' && !migration) {
      await unseal(api, cluster.data.keys, wait.signal)
    }
    throw new NotYet(`${node} is ${state}`)
  }
  const withinMs = wait.withinMs + cluster.loadMs + cluster.electionSlackMs
  await until(`${node} serves again`, serves, { ...wait, withinMs })
}

/** Tells an empty node to join a leader, as an operator would. The request is idempotent. */
export async function requestJoin(
  cluster: Cluster,
  node: string,
  leader: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const body = {
    leader_api_addr: cluster.locatePeer(leader),
    leader_ca_cert: cluster.endpoint(node).ca,
  }
  await cluster.vault(node).call('POST', 'sys/storage/raft/join', { body, signal })
}

/**
 * Unseals a Shamir node that vault-drill has joined. A leader accepts only one answer to its challenge,
 * and forgets the challenge in an election. So a node whose answer is refused joins again.
 */
export async function completeJoin(
  cluster: Cluster,
  node: string,
  keys: readonly Secret[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const joinIfRefused = async (error: unknown) => {
    if (!getErrorMessage(error).includes('raft/bootstrap/answer')) return
    await requestJoin(cluster, node, await cluster.waitForLeader(signal), signal)
  }
  await withLastLines(cluster, node, signal, () =>
    unsealJoined(cluster, node, keys, signal, joinIfRefused),
  )
}

/** Unseals a Shamir node until it is a standby. Retries, as early shares are ignored. */
export async function unsealJoined(
  cluster: Cluster,
  node: string,
  keys: readonly Secret[],
  signal: AbortSignal | undefined,
  beforeRetry?: (error: unknown) => Promise<void>,
): Promise<void> {
  const isStandby = async () => {
    if ((await cluster.healths()).get(node) !== 'standby') throw new NotYet(`${node} is sealed`)
  }
  const attempt = async () => {
    await unseal(cluster.vault(node), keys, signal).catch(async (error) => {
      await beforeRetry?.(error)
      throw error
    })
    // Allow time for the data: a retry during the transfer would unseal the node twice.
    await until(`${node} is a standby`, isStandby, { withinMs: 5000 + cluster.loadMs, signal })
  }
  const withinMs = 60_000 + 2 * cluster.loadMs
  await until(`${node} is unsealed with key shares`, attempt, { withinMs, signal })
}

/** Submits key shares to a node until the threshold is reached. */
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
