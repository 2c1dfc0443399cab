import { KEY_SHARES_SECRET, kmsClient, secretsClient } from '../../aws/aws.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { restartNode } from '../../cluster/form-cluster.ts'
import { Secret } from '../../lib/secret.ts'
import { minutes } from '../../lib/time.ts'
import { NotYet } from '../../lib/until.ts'
import { fetchSnapshot } from '../../snapshot/from-server.ts'
import { VaultError } from '../../vault/api.ts'
import { generateRootToken } from '../../vault/root-token.ts'
import { type Condition, type Context, takeSample, Unchecked } from './condition.ts'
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
    return async (signal) => {
      const before = await sample()
      const term = await observe(cluster, signal, findTerm)
      if (term <= before) throw new Error(`new data is still encrypted with key ${term}`)
      return `key ${term} has replaced key ${before}`
    }
  },
}

export const SHARES_ROTATED: Condition = {
  id: 'old-shares-refused',
  title: 'the old key shares are refused, and the stored ones are accepted',
  async prepare(context) {
    const { cluster } = context
    cluster.isReusable &&= cluster.data.options.seal !== 'shamir'
    const sample = await takeSample(context, async () => {
      const stored = await readStoredShares(cluster)
      // An earlier rotation on this cluster has replaced the first ones, and may have stored its own.
      for (const old of [stored, cluster.data.keys]) {
        if (await areAccepted(cluster, old)) return { stored, old }
      }
      throw new Error('an earlier rotation has not stored its shares')
    })
    return async (signal) => {
      const { stored, old } = await sample()
      const accepts = (shares: readonly Secret[]) =>
        observe(cluster, signal, () => areAccepted(cluster, shares))
      if (await accepts(old)) throw new Error('the old shares still generate a root token')
      const now = await readStoredShares(cluster)
      // They may be with people, or lost.
      if (now[0]?.reveal() === stored[0]?.reveal()) {
        throw new Unchecked(
          `the old shares are refused, but ${KEY_SHARES_SECRET} in Secrets Manager has no new ones to try`,
        )
      }
      if (!(await accepts(now)))
        throw new Error(`the new shares in ${KEY_SHARES_SECRET} are refused`)
      return 'refused; the new ones generate a root token'
    }
  },
}

async function readStoredShares(cluster: Cluster): Promise<readonly Secret[]> {
  const { GetSecretValueCommand } = await import('@aws-sdk/client-secrets-manager')
  using aws = await secretsClient(cluster.data.awsUrl)
  const { SecretString = '' } = await aws.send(
    new GetSecretValueCommand({ SecretId: KEY_SHARES_SECRET }),
  )
  // A procedure may store them in any format: in base64 or hex, a share has 33 bytes.
  const found = SecretString.match(/\b[0-9a-f]{66}\b|(?<![\w+/])[A-Za-z0-9+/]{44}(?![\w+/])/g)
  const shares = (found ?? []).map((share) => new Secret(share))
  cluster.secrets.push(...shares)
  return shares
}

/** Whether these shares generate a root token. It is revoked at once. */
async function areAccepted(cluster: Cluster, shares: readonly Secret[]): Promise<boolean> {
  const leader = cluster.vault(await cluster.waitForLeader())
  const token = await generateRootToken(leader, shares).catch((error) => {
    if (error instanceof VaultError && error.status === 400) return undefined
    throw error
  })
  if (token) await leader.withToken(token).call('POST', 'auth/token/revoke-self')
  return token !== undefined
}

export const KMS_KEY_REPLACED: Condition = {
  id: 'kms-key-new',
  title: 'the seal has a new KMS key, and a node unseals without the old one',
  isDisruptive: true,
  async prepare(context) {
    const { cluster } = context
    const sample = await takeSample(context, () => findSealKeys(cluster))
    return async (signal) => {
      const before = await sample()
      const now = await observe(cluster, signal, () => findSealKeys(cluster))
      if (now.length === 0) throw new Error('the seal has no KMS key')
      const kept = now.find((key) => before.includes(key))
      if (kept) throw new Error(`the root key is still encrypted with ${kept}`)
      const node = await withoutKeys(cluster, before, () => restartOneNode(context, signal))
      return `${node} has unsealed with ${now.join(', ')}`
    }
  },
}

/** The KMS keys that encrypt the root key in storage. Only a snapshot shows them. */
async function findSealKeys(cluster: Cluster): Promise<readonly string[]> {
  const { http } = cluster.vault(await cluster.waitForLeader())
  const { status, snapshot } = await fetchSnapshot(http, cluster.data.rootToken)
  if (status !== 200) throw new NotYet(`the leader returned ${status} for a snapshot`)
  const { seal, problem } = snapshot
  if (problem !== undefined) throw new NotYet(`the leader returned ${problem}`)
  return seal?.keyIds ?? []
}

/** Restarts a standby, or the only node. */
async function restartOneNode({ cluster, events }: Context, signal: AbortSignal): Promise<string> {
  const [node = await cluster.waitForLeader(signal)] = await cluster.standbys()
  const from = events.clock.now()
  try {
    await restartNode(cluster, node, { withinMs: minutes(1), signal })
    await cluster.waitUntilHealthy({ signal })
    return node
  } finally {
    events.add({ type: 'restart', node, from, to: events.clock.now() })
  }
}

/** Disables those of the keys that are enabled, for as long as `act` takes. */
async function withoutKeys<T>(cluster: Cluster, keys: readonly string[], act: () => Promise<T>) {
  const { DisableKeyCommand, EnableKeyCommand } = await import('@aws-sdk/client-kms')
  using kms = await kmsClient(cluster.data.awsUrl)
  await using undo = new AsyncDisposableStack()
  for (const KeyId of keys) {
    if ((await stateOfKey(cluster, KeyId)) !== 'Enabled') continue
    undo.defer(async () => void (await kms.send(new EnableKeyCommand({ KeyId }))))
    await kms.send(new DisableKeyCommand({ KeyId }))
  }
  return await act()
}

/** `Enabled`, `Disabled` or `PendingDeletion`. @param key its alias, or its ARN in any region */
export async function stateOfKey({ data }: Cluster, key: string): Promise<string | undefined> {
  const { DescribeKeyCommand } = await import('@aws-sdk/client-kms')
  using kms = await kmsClient(data.awsUrl, /^arn:aws:kms:([^:]+)/.exec(key)?.[1])
  return (await kms.send(new DescribeKeyCommand({ KeyId: key }))).KeyMetadata?.KeyState
}

export const KMS_KEY_ENABLED: Condition = {
  id: 'kms-key-enabled',
  title: 'the KMS key is enabled',
  prepare:
    ({ cluster }) =>
    async () => {
      const state = await stateOfKey(cluster, cluster.names.kmsAlias)
      if (state !== 'Enabled') throw new Error(`its state is ${state}`)
      return cluster.names.kmsAlias
    },
}

/** A careful procedure revokes the token, and the audit log omits these endpoints. */
export const ROOT_TOKEN_GENERATED: Condition = {
  id: 'root-token-generated',
  title: 'key shares have generated a root token',
  async prepare(context) {
    const { cluster } = context
    const readLogs = async () => Object.values(await cluster.logs()).join('\n')
    const count = (log: string) => log.match(/\broot generation finished\b/g)?.length ?? 0
    const sample = await takeSample(context, readLogs)
    return async () => {
      const before = count(await sample())
      const log = await readLogs()
      if (count(log) > before) return 'the leader has logged it'
      if (!/\[INFO\]|"@level":"info"/.test(log)) throw new Unchecked('it needs log_level "info"')
      throw new Error('no server has logged a completed generation')
    }
  },
}
