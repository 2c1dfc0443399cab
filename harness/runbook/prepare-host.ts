import { join } from 'node:path'
import { createSecretsClient, KEY_SHARES_SECRET } from '../cluster/aws/aws.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { listRegions, nameRegion } from '../cluster/regions.ts'
import { seedSecrets } from '../cluster/seed-secrets.ts'
import { PATH, type Shell } from '../cluster/shell.ts'
import { VaultError } from '../cluster/vault/api.ts'
import { type File, HOME } from '../lib/files.ts'
import { readPolicyFile } from '../lib/hcl.ts'
import { shellQuote } from '../lib/quoted.ts'
import { Secret } from '../lib/secret.ts'
import { until } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { EventLog } from '../verdict/record/event-log.ts'
import { RUNBOOK } from './built-in.ts'
import { JOB_TOKENS } from './stubs/values.ts'
import type { UserRunbook } from './user-runbook.ts'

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
 * Manager. It also writes the project's secrets. It needs a healthy cluster.
 * @returns the files that the operator's host needs
 */
export async function prepareHost(cluster: Cluster, shell: Shell, runbook?: UserRunbook) {
  const wait = { withinMs: 30_000 }
  const files = listTokens(runbook).map(async ({ path, ...wanted }): Promise<File> => {
    // Retry, because on a busy host the load balancer may mark a node as down and drop connections.
    const token = await until(
      `there is a token for ${wanted.name}`,
      () => makeToken(cluster, wanted),
      wait,
    )
    cluster.secrets.push(token)
    return { path, content: token.reveal(), mode: 0o600 }
  })
  // The copy in the second region stands in for the replication of the secret.
  const regions = listRegions(cluster.data.options.secondRegion)
  const shares = regions.map((region) => storeKeyShares(cluster, nameRegion(region, cluster.names)))
  // Do not write this project's secrets to a kept cluster that another project has started.
  const isSameProject = runbook?.project === cluster.data.options.secrets?.project
  const seeding = seedSecrets(cluster, isSameProject ? runbook?.seeded : undefined)
  const [all] = await Promise.all([Promise.all(files), seeding, ...shares])
  await until('the backup job has a role', () => createBackupRole(cluster), wait)
  const { backupFolder = LOCAL_BACKUPS } = cluster.names
  const script = `mkdir -p ${LOCAL_BACKUPS} ${shellQuote(backupFolder)} && echo "$VAULT_PUBLIC_ADDR"`
  const address = await shell.script(script, 60_000)
  return [
    ...all,
    { path: `${HOME}/runbook/staging`, content: address }, // monthly-drill may destroy this cluster
    { path: `${HOME}/.bashrc`, content: `PATH=${PATH}\n` }, // for interactive shells
  ]
}

/**
 * Provisions an empty host for each lost one, as an Auto Scaling group does, and waits until its
 * server responds. Returns whether any host was lost.
 */
export async function replaceLostHosts(cluster: Cluster, events: EventLog): Promise<boolean> {
  if (cluster.restartsServers) return false
  const machine = cluster.machine
  const exists = await Promise.all(cluster.nodes.map(machine.exists))
  const nodes = cluster.nodes.filter((_, i) => !exists[i])
  if (nodes.length === 0) return false
  await Promise.all(nodes.map(machine.provide))
  events.add({ type: 'provisioned', nodes })
  const ask = () =>
    Promise.all(nodes.map((node) => cluster.vault(node).call('GET', 'sys/seal-status')))
  await until('the servers of the new hosts respond', ask, { withinMs: 60_000 })
  return true
}

/** A periodic token. `policy` is the path of the policy that gets the name `name`. */
type Token = { readonly name: string; readonly policy: string; readonly period: string }

/** Lists the tokens of the built-in runbook and of the user's jobs, each with its file on the host. */
function listTokens(runbook?: UserRunbook): readonly (Token & { readonly path: string })[] {
  const builtIn = { oncall: `${HOME}/.vault-token`, backup: '/etc/vault.d/backup-token' }
  return [
    ...Object.entries(builtIn).map(([name, path]) => {
      return { name, path, policy: join(RUNBOOK, `${name}-policy.hcl`), period: '768h' }
    }),
    ...Object.entries(runbook?.procedures ?? {}).flatMap(([name, { token }]) => {
      if (token === undefined) return []
      const period = `${Math.ceil(token.period / 1000)}s`
      return { name: `job-${name}`, path: `${JOB_TOKENS}/${name}`, policy: token.policy, period }
    }),
  ]
}

async function makeToken(cluster: Cluster, { name, policy, period }: Token): Promise<Secret> {
  const root = cluster.vault('balancer')
  const body = { policy: readPolicyFile(policy) }
  await root.call('PUT', `sys/policies/acl/${name}`, { body }).catch((cause) => {
    if (!(cause instanceof VaultError && cause.status === 400)) throw cause
    throw new WrongInput(`${policy}: the server refuses this policy: ${cause.errors.join('; ')}`)
  })
  const { auth } = await root.call<{ auth: { client_token: string } }>(
    'POST',
    'auth/token/create-orphan',
    { body: { policies: [name], period } },
  )
  return new Secret(auth.client_token)
}

/** Creates the auth role of the backup CronJob, as runbook/backup.md does. */
async function createBackupRole(cluster: Cluster): Promise<void> {
  const { workloads } = cluster.can
  if (workloads === undefined) return
  const root = cluster.vault('balancer')
  const post = (path: string, body: object) => root.call('POST', path, { body })
  const { data } = await root.call<{ data: object }>('GET', 'sys/auth')
  if (!('kubernetes/' in data)) await post('sys/auth/kubernetes', { type: 'kubernetes' })
  await post('auth/kubernetes/config', { kubernetes_host: 'https://kubernetes.default.svc' })
  await post('auth/kubernetes/role/backup', {
    token_policies: 'backup',
    token_ttl: '15m',
    bound_service_account_names: 'vault-backup',
    bound_service_account_namespaces: workloads.namespace,
  })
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
