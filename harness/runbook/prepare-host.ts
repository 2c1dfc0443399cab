import { createSecretsClient, KEY_SHARES_SECRET } from '../cluster/aws/aws.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { listRegions, nameRegion } from '../cluster/regions.ts'
import { PATH, type Shell } from '../cluster/shell.ts'
import { type File, HOME } from '../lib/files.ts'
import { shellQuote } from '../lib/quoted.ts'
import { Secret } from '../lib/secret.ts'
import { until } from '../lib/until.ts'
import type { EventLog } from '../verdict/record/event-log.ts'
import { BACKUP_TOKEN } from './built-in.ts'
import { givesFilesTo } from './setup-script.ts'
import { JOB_TOKENS } from './stubs/values.ts'
import type { UserRunbook } from './user-runbook.ts'
import { addDefaults, listPolicyNames, nameJobPolicy } from './vault-defaults.ts'

const LOCAL_BACKUPS = '/var/vault/backups'

/** Returns the facts about a cluster on which its procedures depend. */
export const describeSite = ({ names, data, target: { operator } }: Cluster) => ({
  names,
  operator,
  platform: operator.platform,
  seal: data.options.seal ?? 'awskms',
  product: data.product,
})

/**
 * Creates tokens for the operator and for the backup job, and stores the key shares in Secrets
 * Manager. It also adds Vault's default entries. It needs a healthy cluster.
 * @returns the files that the operator's host needs
 */
export async function prepareHost(cluster: Cluster, shell: Shell, runbook?: UserRunbook) {
  const wait = { withinMs: 30_000 }
  const files = listTokens(cluster, runbook).map(
    async ({ name, path, ...wanted }): Promise<File> => {
      // Retry, because on a busy host the load balancer may mark a node as down and drop connections.
      const token = await until(
        `there is a token for ${name}`,
        () => makeToken(cluster, wanted),
        wait,
      )
      cluster.secrets.push(token)
      return { path, content: token.reveal(), mode: 0o600 }
    },
  )
  // The copy in the second region stands in for the replication of the secret.
  const regions = listRegions(cluster.data.options.secondRegion)
  const shares = regions.map((region) => storeKeyShares(cluster, nameRegion(region, cluster.names)))
  const defaults = addDefaults(cluster, runbook, 'before-setup')
  const [all] = await Promise.all([Promise.all(files), defaults, ...shares])
  const { backupFolder = LOCAL_BACKUPS } = cluster.names
  const script = `mkdir -p ${LOCAL_BACKUPS} ${shellQuote(backupFolder)} && echo "$VAULT_PUBLIC_ADDR"`
  const address = await shell.script(script, 60_000)
  return [
    ...all,
    { path: `${HOME}/runbook/staging`, content: address }, // monthly-drill may destroy this cluster
    { path: `${HOME}/.bashrc`, content: `PATH=${PATH}\n` }, // for interactive shells
  ]
}

/** Adds the service user of the nodes to the operator's host, if the setup gives files to that user. */
export async function addServiceUser({ names }: Cluster, shell: Shell, runbook: UserRunbook) {
  if (!givesFilesTo(names.user, runbook)) return
  const user = shellQuote(names.user)
  await shell.script(`id ${user} > /dev/null 2>&1 || useradd -r -U -s /bin/false ${user}`, 60_000)
}

/**
 * Provisions an empty host for each lost one, as an Auto Scaling group does. Unless its server
 * stays stopped, waits until it responds. Returns whether any host was lost.
 */
export async function replaceLostHosts(
  cluster: Cluster,
  events: EventLog,
  server?: 'stopped',
): Promise<boolean> {
  if (cluster.restartsServers) return false
  const machine = cluster.machine
  const exists = await Promise.all(cluster.nodes.map(machine.exists))
  const nodes = cluster.nodes.filter((_, i) => !exists[i])
  if (nodes.length === 0) return false
  await Promise.all(nodes.map((node) => machine.provide(node, server)))
  events.add({ type: 'provisioned', nodes })
  if (server === 'stopped') return true
  const ask = () =>
    Promise.all(nodes.map((node) => cluster.vault(node).call('GET', 'sys/seal-status')))
  await until('the servers of the new hosts respond', ask, { withinMs: 60_000 })
  return true
}

/** Lists the periodic tokens of the built-in runbook and of the user's jobs, each with its file on the host. */
function listTokens(cluster: Cluster, runbook?: UserRunbook) {
  const builtIn = { oncall: `${HOME}/.vault-token`, backup: BACKUP_TOKEN }
  return [
    ...Object.entries(builtIn).map(([name, path]) => {
      return { name, path, policies: listPolicyNames(name, cluster, runbook), period: '768h' }
    }),
    ...Object.entries(runbook?.procedures ?? {}).flatMap(([name, { token }]) => {
      if (token === undefined) return []
      const period = `${Math.ceil(token.period / 1000)}s`
      return { name, path: `${JOB_TOKENS}/${name}`, policies: [nameJobPolicy(name)], period }
    }),
  ]
}

async function makeToken(cluster: Cluster, body: object): Promise<Secret> {
  const { auth } = await cluster
    .vault('balancer')
    .call<{ auth: { client_token: string } }>('POST', 'auth/token/create-orphan', { body })
  return new Secret(auth.client_token)
}

/** Stores the key shares in Secrets Manager, as their first generation. */
async function storeKeyShares(cluster: Cluster, region: string): Promise<void> {
  using aws = await createSecretsClient(cluster.data.awsUrl, region)
  const shares = cluster.data.keys.map((key) => key.reveal())
  const threshold = cluster.data.options.keyShares?.threshold
  try {
    await aws.createSecret({ Name: KEY_SHARES_SECRET })
    await aws.putSecretValue({
      SecretId: KEY_SHARES_SECRET,
      SecretString: JSON.stringify({ generation: 1, shares, threshold }),
      VersionStages: ['AWSCURRENT', 'generation-1'],
    })
  } catch (error) {
    // Keep the secret of an earlier scenario, in which a procedure may have stored newer shares.
    if ((error as Error).name !== 'ResourceExistsException') throw error
  }
}
