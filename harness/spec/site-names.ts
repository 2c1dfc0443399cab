import { z } from 'zod'
import { Texts } from '../lib/schemas.ts'

/** How the hosts of a site are reached. In Kubernetes, only `hostname` applies. */
const NetworkNames = z.strictObject({
  /** The nodes' host names, short or fully qualified. */
  hosts: Texts,
  ipSans: z.boolean().optional(),
  /** The Raft `node_id` of each host, in the order of `hosts`. The default is the host name. */
  nodeIds: Texts,
  /** The API port and the cluster port of the nodes, and whether their API has TLS. */
  port: z.int(),
  clusterPort: z.int(),
  tls: z.boolean(),
  /** Clients reach the load balancer at this name and port, with or without TLS. */
  hostname: z.string(),
  publicPort: z.int(),
  publicTls: z.boolean(),
  /** The load balancer's host, for `ssh`. */
  balancerHost: z.string(),
})
export type NetworkNames = z.infer<typeof NetworkNames>

/** The restart settings of the server's systemd unit. A start limit of 0 means unlimited. */
const ServicePolicy = z.strictObject({
  restart: z.enum(['no', 'on-failure', 'always']),
  restartSec: z.number(),
  startLimitBurst: z.int(),
  startLimitIntervalSec: z.number(),
  timeoutStopSec: z.int(),
})
export type ServicePolicy = z.infer<typeof ServicePolicy>

/** The restart policy of the official systemd units of Vault and OpenBao. */
export const OFFICIAL_SERVICE: ServicePolicy = {
  restart: 'on-failure',
  restartSec: 5,
  startLimitBurst: 3,
  startLimitIntervalSec: 60,
  timeoutStopSec: 30,
}

/** What `systemctl`, `docker` and `terraform` call the servers of a site. */
const ServiceNames = z.strictObject({
  /** The systemd unit of the server, without `.service`. */
  unit: z.string(),
  service: ServicePolicy.default(OFFICIAL_SERVICE),
  /** Other units on the nodes and the load balancer. Only their state is simulated. */
  otherUnits: Texts,
  /** The server's container name and Compose service, if it runs in a container. */
  container: z
    .strictObject({ name: z.string(), service: z.string(), composeFile: z.string().optional() })
    .optional(),
  /** The Terraform resource address of a host, with `{host}` or `{index}` as a placeholder. */
  terraformAddress: z.string(),
})

/** Absolute paths on a node. The operator's host has `ca` and `program` too. */
export const SitePaths = z.strictObject({
  /** The folder of the Raft data. */
  data: z.string(),
  config: z.string(),
  ca: z.string(),
  cert: z.string(),
  key: z.string(),
  /** The audit log. */
  audit: z.string(),
  /** The CLI binary. The defaults are `/usr/bin/vault` and `/usr/bin/bao`. */
  program: z.string().optional(),
})
export type SitePaths = z.infer<typeof SitePaths>

export const DEFAULT_PATHS: SitePaths = {
  data: '/opt/vault/data',
  config: '/etc/vault.d/vault.hcl',
  ca: '/etc/vault.d/tls/ca.pem',
  cert: '/etc/vault.d/tls/cert.pem',
  key: '/etc/vault.d/tls/key.pem',
  audit: '/var/log/vault/audit.log',
}

/** Whether a path is a system folder such as `/etc`, over which no volume can be mounted. */
export const isSystemFolder = (folder: string): boolean =>
  /^\/(etc|opt|root|run|tmp|var|var\/run|usr(\/(local|share))?|(usr\/(local\/)?)?(s?bin|lib)|(proc|sys|dev)(\/.*)?)?$/.test(
    folder,
  )

/** The names from the project file that a sandbox gives to its DNS records, KMS key and bucket. */
export const SiteNames = z.strictObject({
  ...NetworkNames.shape,
  ...ServiceNames.shape,
  /** Alias of the KMS key for auto-unseal. */
  kmsAlias: z.string(),
  /** The AWS region, and the alias of the KMS key for backups. Each is unset for the default. */
  region: z.string().optional(),
  backupKey: z.string().optional(),
  /** S3 bucket of the backups. */
  bucket: z.string(),
  /** The S3 key prefix of the backups, such as `raft/`. If unset, any key matches. */
  backupPrefix: z.string().optional(),
  /** The origins at which the user's procedures may reach S3, such as `https://minio.acme.io:9000`. */
  s3Origins: Texts.optional(),
  /** `backups.every`, in whole minutes, for the built-in job and its alert. */
  backupEveryMinutes: z.number().optional(),
  /** `backups.retention`, in whole days, for the lifecycle rules that the built-in runbook shows. */
  backupRetentionDays: z.number().optional(),
  /** Set if `backups.location` is in a store that the sandbox does not emulate. */
  isStoreMissing: z.boolean().optional(),
  /** An alternative backup location: a folder on the operator's host or on a node. */
  backupFolder: z.string().optional(),
  /** Whether Vault creates database users, which the built-in restores then protect. */
  database: z.boolean().optional(),
  /** The user that runs the server. */
  user: z.string().default('vault'),
  /** The user of `ssh HOST`. */
  login: z.string().default('admin'),
  paths: SitePaths.default(DEFAULT_PATHS),
  /** The environment of a login shell on a node. The default has `VAULT_ADDR` and `VAULT_CACERT`. */
  environment: z.record(z.string(), z.string()).optional(),
})
export type SiteNames = z.infer<typeof SiteNames>

/** The default alias of the KMS key that encrypts backups. */
export const BACKUP_KEY = 'alias/vault-backup-key'

/** The names that apply if the project sets none. */
export const DEFAULT_NAMES: SiteNames = {
  hosts: ['vault-1', 'vault-2', 'vault-3'],
  nodeIds: [],
  port: 8200,
  clusterPort: 8201,
  tls: true,
  hostname: 'vault.example.com',
  publicPort: 8200,
  publicTls: true,
  balancerHost: 'lb',
  unit: 'vault',
  service: OFFICIAL_SERVICE,
  otherUnits: [],
  terraformAddress: 'aws_instance.vault["{host}"]',
  kmsAlias: 'alias/vault-unseal',
  bucket: 'example-vault-backups',
  user: 'vault',
  login: 'admin',
  paths: DEFAULT_PATHS,
}
