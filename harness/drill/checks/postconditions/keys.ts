import {
  createKmsClient,
  createSecretsClient,
  KEY_SHARES_SECRET,
} from '../../../cluster/aws/aws.ts'
import type { Cluster } from '../../../cluster/cluster.ts'
import { restartNode } from '../../../cluster/form-cluster.ts'
import { nameRegion, SECOND_REGION } from '../../../cluster/regions.ts'
import { fetchSnapshot } from '../../../cluster/snapshot/from-server.ts'
import { ignoreStatus } from '../../../cluster/vault/api.ts'
import { generateRootToken } from '../../../cluster/vault/root-token.ts'
import { isTokenAccepted } from '../../../cluster/vault/transit.ts'
import type { Secret } from '../../../lib/secret.ts'
import { minutes } from '../../../lib/time.ts'
import { describeKmsKey } from '../../faults/aws.ts'
import { type Condition, type ProcedureRun, takeSample } from './condition.ts'
import * as decide from './keys.decide.ts'
import { observe } from './service.ts'

export const BARRIER_KEY_NEW: Condition = {
  id: 'barrier-key-new',
  title: 'the barrier key is new',
  async prepare(context) {
    const { cluster } = context
    type Status = { readonly data: { readonly term: number } }
    const findTerm = async () =>
      (await cluster.vault('balancer').call<Status>('GET', 'sys/key-status')).data.term
    const sample = await takeSample(context, findTerm)
    return async (signal) =>
      decide.barrierKeyNew(await sample(), await observe(cluster, signal, findTerm))
  },
}

export const SHARES_ROTATED: Condition = {
  id: 'old-shares-refused',
  title: 'the old key shares are refused, and the stored ones are accepted',
  async prepare(context) {
    const { cluster } = context
    cluster.isReusable = false // the key holders of the next scenario have the old shares
    const sample = await takeSample(context, async () => {
      const stored = await readStoredShares(cluster)
      const accepts = (shares: decide.Shares) => areAccepted(cluster, shares)
      const old = await decide.findValidShares(stored, cluster.data.keys, accepts)
      return { stored, old }
    })
    return async (signal) =>
      decide.sharesRotated(await sample(), {
        accepts: (shares) => observe(cluster, signal, () => areAccepted(cluster, shares)),
        readStored: () => readStoredShares(cluster),
      })
  },
}

async function readStoredShares(cluster: Cluster): Promise<readonly Secret[]> {
  using aws = await createSecretsClient(cluster.data.awsUrl, cluster.names.region)
  const { SecretString = '' } = await aws.getSecretValue({ SecretId: KEY_SHARES_SECRET })
  const shares = decide.parseShares(SecretString)
  cluster.secrets.push(...shares)
  return shares
}

/** Tests key shares by generating a root token, which is revoked at once. */
async function areAccepted(cluster: Cluster, shares: readonly Secret[]): Promise<boolean> {
  const leader = cluster.vault(await cluster.waitForLeader())
  const token = await generateRootToken(leader, shares).catch(ignoreStatus(400))
  if (token) await leader.withToken(token).call('POST', 'auth/token/revoke-self')
  return token !== undefined
}

export const KMS_KEY_REPLACED: Condition = {
  id: 'kms-key-new',
  title: 'the seal has a new KMS key, and a node unseals without the old one',
  isDisruptive: true,
  async prepare(context) {
    const { cluster } = context
    cluster.isReusable = false // the procedure may also replace the key shares
    const sample = await takeSample(context, () => findSealKeys(cluster))
    return async (signal) => {
      const before = await sample()
      const now = await observe(cluster, signal, () => findSealKeys(cluster))
      decide.sealKeysReplaced(before, now)
      if (cluster.can.regions) await checkSecondAlias(cluster, now)
      const node = await withoutKeys(cluster, before, () => restartOneNode(context, signal))
      return `${node} has unsealed with ${now.join(', ')}`
    }
  },
}

async function checkSecondAlias({ data, names }: Cluster, keys: readonly string[]): Promise<void> {
  const region = nameRegion(SECOND_REGION, names)
  using kms = await createKmsClient(data.awsUrl, region)
  const { KeyMetadata } = await kms.describeKey({ KeyId: names.kmsAlias })
  decide.aliasFollows(keys, region, KeyMetadata?.KeyId)
}

/** Returns the KMS keys that encrypt the root key in storage. Only a snapshot shows them. */
async function findSealKeys(cluster: Cluster): Promise<readonly string[]> {
  const { http } = cluster.vault(await cluster.waitForLeader())
  const { status, snapshot } = await fetchSnapshot(http, cluster.data.harnessToken)
  return decide.parseSealKeys(status, snapshot)
}

/** Restarts a standby, or the only node. */
async function restartOneNode({ cluster, events, watchNodes }: ProcedureRun, signal: AbortSignal) {
  const [node = await cluster.waitForLeader(signal)] = await cluster.standbys()
  const from = events.clock.now()
  try {
    const findObstacle = watchNodes?.({ all: cluster.nodes }, cluster)
    await restartNode(cluster, node, { withinMs: minutes(1), signal, findObstacle })
    await cluster.waitUntilHealthy({ signal, findObstacle })
    return node
  } finally {
    events.add({ type: 'restart', node, from, to: events.clock.now() })
  }
}

/** Disables the KMS keys while `act` runs, and then restores their state. */
async function withoutKeys<T>(cluster: Cluster, keys: readonly string[], act: () => Promise<T>) {
  using kms = await createKmsClient(cluster.data.awsUrl, cluster.names.region)
  await using undo = new AsyncDisposableStack()
  for (const KeyId of keys) {
    if ((await describeKmsKey(cluster, KeyId))?.KeyState !== 'Enabled') continue
    undo.defer(async () => void (await kms.enableKey({ KeyId })))
    await kms.disableKey({ KeyId })
  }
  return await act()
}

export const KMS_KEY_ENABLED: Condition = {
  id: 'kms-key-enabled',
  title: 'the KMS key is enabled',
  observe: async ({ cluster }) =>
    decide.kmsKeyEnabled(cluster.names.kmsAlias, (await describeKmsKey(cluster))?.KeyState),
}

/** Reads the server logs, because the token may be revoked, and generate-root is not audited. */
export const ROOT_TOKEN_GENERATED: Condition = {
  id: 'root-token-generated',
  title: 'key shares have generated a root token',
  async prepare(context) {
    const { cluster } = context
    const readLogs = async () => Object.values(await cluster.logs()).join('\n')
    const sample = await takeSample(context, readLogs)
    return async () => decide.rootTokenGenerated(await sample(), await readLogs())
  },
}

export const SEAL_TOKEN_ACCEPTED: Condition = {
  id: 'seal-token-accepted',
  title: 'the unsealing server accepts the token of each node',
  observe: async ({ cluster }) => {
    const { api, getToken } = cluster.need('transit')
    return decide.sealTokensAccepted(cluster.nodes, async (node) => {
      const token = await getToken(node)
      cluster.secrets.push(token)
      return isTokenAccepted(api, token)
    })
  },
}
