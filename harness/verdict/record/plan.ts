import { z } from 'zod'
import { Amounts } from './amounts.ts'
import { Application } from './applications.ts'
import { Format, list, Ms } from './files.ts'
import { Objective } from './objectives.ts'
import { ClientsPlan } from './rates.ts'
import { RunHeader } from './run-header.ts'

export const Product = z.enum(['vault', 'openbao'])
export type Product = z.infer<typeof Product>

export const Texts = list(z.string())
const TextsByName = z.record(z.string(), z.string()).readonly()

/** What a drill cannot measure: `site` of the project file. */
const Site = z.strictObject({
  /** How long a new host takes. */
  provisioningMs: Ms.optional(),
  /** Who makes the decisions in manual steps, and who does the other ones. */
  commander: z.string().optional(),
  operator: z.string().optional(),
})
export type Site = z.infer<typeof Site>

const Share = z.number().min(0).max(1)

/** What k6 sends. */
export const LoadPlan = z.strictObject({
  perSecond: z.number().positive(),
  lengthMs: Ms.positive(),
  /** Shares of writes and of lists; the rest are reads. */
  writes: Share,
  lists: Share.optional(),
  /** How often the load doubles afterwards. Each one lasts `lengthMs` too. */
  doublings: z.int().nonnegative().max(64).optional(),
})
export type LoadPlan = z.infer<typeof LoadPlan>

/** Vault in Kubernetes, as an official chart installs it. */
const KubernetesOptions = z.strictObject({
  /** YAML for the chart, without what only the user's cloud has. */
  values: z.string(),
  /** Paths of the user's values that `values` replaces or leaves out. A procedure's are too. */
  replaced: Texts.optional(),
  /**
   * By path: what the user has where a procedure may choose another value, such as the image's
   * tag. For the server configuration, which may hold secrets, its SHA-256.
   */
  written: z.record(z.string(), z.string()).readonly().optional(),
  /** Folder with the chart, or the address of its repository. Without it, the built-in chart is used. */
  chart: z.string().optional(),
})
export type KubernetesOptions = z.infer<typeof KubernetesOptions>

/** A setting or a block. With neither `value` nor `settings`, it is a secret. */
export type ConfigSetting = {
  readonly name: string
  readonly labels: readonly string[]
  /** Counts from 1. 0: it is not from the file. */
  readonly line: number
  /** In HCL, with its quotes. */
  readonly value?: string | undefined
  readonly settings?: readonly ConfigSetting[] | undefined
}

const ConfigSetting: z.ZodType<ConfigSetting> = z.strictObject({
  name: z.string(),
  labels: Texts,
  line: z.int(),
  value: z.string().optional(),
  settings: z.lazy(() => list(ConfigSetting)).optional(),
})

/** The user's server configuration as they wrote it, without secrets. */
const UserConfig = z.strictObject({ file: z.string(), settings: list(ConfigSetting) })
export type UserConfig = z.infer<typeof UserConfig>

/** A difference between one of the user's files and what the sandbox runs. */
export const Replacement = z.strictObject({
  file: z.string(),
  line: z.int().optional(),
  /** Its path in the file: `storage.node_id`, `server.ha.replicas`. */
  setting: z.string(),
  /** With its name: `node_id = "a"`. `…` hides what may be a secret. Missing: the file lacks it. */
  written: z.string().optional(),
  /** `<host>` and `<ip>` differ from node to node. Missing: it is left out. */
  used: z.string().optional(),
  reason: z.enum([
    'address',
    'certificate',
    'clients',
    'compose',
    'logs',
    'mlock',
    'node-id',
    'outside-service',
    'path',
    'sandbox',
    'scenario',
    'seal',
    'secret',
    'unread',
  ]),
})
export type Replacement = z.infer<typeof Replacement>

/** The user's alert rules. */
const UserAlerts = z.strictObject({
  /** A file of rules as Prometheus reads it. */
  rules: z.string(),
  /** By the name of each alert: the limit until it is delivered. */
  withinMs: z.record(z.string(), Ms).readonly(),
  /** `alerts.labels` of the project: the labels of each server's scrape target. */
  labels: TextsByName,
})
export type UserAlerts = z.infer<typeof UserAlerts>

/** How the hosts of a site are reached. In Kubernetes, only `hostname` applies. */
const NetworkNames = z.strictObject({
  /** The nodes, short or fully qualified. */
  hosts: Texts,
  /** The Raft `node_id` of the hosts, in their order. A host without one has its name as its ID. */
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

/** The settings of the server's systemd unit, by systemd's names. A start limit of 0 is none. */
const ServicePolicy = z.strictObject({
  restart: z.enum(['no', 'on-failure', 'always']),
  restartSec: z.number(),
  startLimitBurst: z.int(),
  startLimitIntervalSec: z.number(),
  timeoutStopSec: z.int(),
})
export type ServicePolicy = z.infer<typeof ServicePolicy>

/** Those of the units in the packages of HashiCorp and OpenBao. */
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
  /** Further units of the nodes and the load balancer. They have a state and no process. */
  otherUnits: Texts,
  /** The server's container and its service in Compose. Missing: it does not run in one. */
  container: z.strictObject({ name: z.string(), service: z.string() }).optional(),
  /** The resource of a node's host, with `{host}` or `{index}`. */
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
  /** The CLI. Missing: `/usr/bin/vault` and `/usr/bin/bao`. */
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

/** Whether each container needs its own copy of a folder, so that no disk can be mounted there. */
export const isSystemFolder = (folder: string): boolean =>
  /^\/(etc|opt|root|run|tmp|var|var\/run|usr(\/(local|share))?|(usr\/(local\/)?)?(s?bin|lib)|(proc|sys|dev)(\/.*)?)?$/.test(
    folder,
  )

/** The project's names, which a cluster uses for its own DNS records, KMS key and bucket. */
export const SiteNames = z.strictObject({
  ...NetworkNames.shape,
  ...ServiceNames.shape,
  /** Alias of the KMS key for auto-unseal. */
  kmsAlias: z.string(),
  /** S3 bucket of the backups. */
  bucket: z.string(),
  /** The keys of the backups begin with this, such as `raft/`. Missing: any key. */
  backupPrefix: z.string().optional(),
  /** `backups.every`, in whole minutes, for the built-in job and its alert. */
  backupEveryMinutes: z.number().optional(),
  /** Where a backup may be instead: a folder of the operator's host or of a node. */
  backupFolder: z.string().optional(),
  /** The user that runs the server. */
  user: z.string().default('vault'),
  /** The user of `ssh HOST`. */
  login: z.string().default('admin'),
  paths: SitePaths.default(DEFAULT_PATHS),
  /** Variables of a login on a node. Missing: `VAULT_ADDR` and `VAULT_CACERT`. */
  environment: z.record(z.string(), z.string()).optional(),
})
export type SiteNames = z.infer<typeof SiteNames>

/** Alias of the KMS key that encrypts backups. It is the same in every project. */
export const BACKUP_KEY = 'alias/vault-backup-key'

/** runbook/lib.sh has the same defaults. */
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

export const Seal = z.enum(['awskms', 'shamir', 'transit'])
export type Seal = z.infer<typeof Seal>

export const DEFAULT_KEY_SHARES = { shares: 5, threshold: 3 }

/** The sizes of a Raft cluster. An even number tolerates no more failures than the one below it. */
export const NodeCount = z.literal([1, 3, 5])

export type NodeCount = z.infer<typeof NodeCount>

/** The user's cluster on which a live drill runs. */
const LiveClusterPlan = z.strictObject({
  /** Its key below `clusters` in the project file. */
  cluster: z.string(),
  address: z.string(),
  clusterId: z.string(),
  /** The owner's consent, as the cluster has stored it. */
  consent: TextsByName,
})

/** What a scenario may want to be different about its cluster. */
export const ClusterOptions = z.strictObject({
  /** Where it runs, as `--on` names it. Missing: the default target. */
  target: z.string().optional(),
  /** How its cluster differs from a real one. The verdict shows each sentence. */
  caveats: Texts.optional(),
  /** Missing: the cluster is a sandbox. */
  live: LiveClusterPlan.optional(),
  /** Settings that only this target reads. */
  kubernetes: KubernetesOptions.optional(),
  /** From the project, never from a scenario. Missing: `DEFAULT_NAMES`. */
  names: SiteNames.optional(),
  /** 5: two may fail. 3 unless given. */
  nodes: NodeCount.optional(),
  /** In a scenario: the seal that it needs. Missing: any, and in a plan `awskms`. */
  seal: Seal.optional(),
  /** Of a Shamir seal. Missing: `DEFAULT_KEY_SHARES`. */
  keyShares: z.strictObject({ shares: z.int(), threshold: z.int() }).optional(),
  /** `server.secrets`: only their paths. The values stay in the project file. */
  secrets: z.strictObject({ project: z.string(), paths: Texts }).optional(),
  /** The data that it starts with. In a scenario, it replaces `data` of the project file. */
  synthetic: Amounts.optional(),
  /** Of the operator's host, which carries backups between their location and the nodes. In bits a second. */
  bandwidth: z.int().positive().optional(),
  /** `performance_multiplier` of Raft, 1 unless given. */
  raftMultiplier: z.number().optional(),
  /** Size limits of a node's disks, which are then tmpfs. */
  dataMiB: z.number().optional(),
  auditMiB: z.number().optional(),
  /** A second audit device keeps the cluster serving when the first one fails. */
  secondAudit: z.boolean().optional(),
  /**
   * Prometheus, Alertmanager and Pushgateway. `quick`: every `for`, interval and wait of their
   * configuration is a tenth as long. That suits only the built-in rules and telemetry: no other time,
   * such as `[5m]` in an expression or a setting of the servers, becomes shorter.
   */
  monitoring: z.enum(['quick', 'real-time']).optional(),
  /** Other rules in place of the built-in ones. */
  alerts: UserAlerts.optional(),
  /**
   * The same again in another region: hosts without servers, a load balancer, a KMS and a bucket.
   * DNS says to which region clients go.
   */
  secondRegion: z.boolean().optional(),
  /** PostgreSQL beside the nodes, in which Vault can create dynamic credentials. */
  database: z.boolean().optional(),
  /** Changes to the built-in server configuration. Such a scenario does not run with the user's. */
  settings: z
    .strictObject({
      /** The default of Vault 2. */
      generateRootNeedsToken: z.boolean().optional(),
      /** `prometheus_retention_time`, such as `30s`. */
      metricsRetention: z.string().optional(),
      /** The leader truncates its Raft log to this many entries, every few seconds. */
      trailingLogs: z.int().positive().optional(),
    })
    .optional(),
  /** The user's server configuration. */
  config: UserConfig.optional(),
  /** Policies by name, written when the cluster is set up. */
  policies: TextsByName.optional(),
})
export type ClusterOptions = z.infer<typeof ClusterOptions>

/** The user's file that replaces a built-in procedure. */
const UserProcedure = z.strictObject({
  path: z.string(),
  /** The title of its section; `*` is the whole file. */
  heading: z.string().optional(),
  /** The nodes for commands without `ssh`, such as `vault-1 vault-2`. Or `down`, `survivor` or `operator`. */
  hosts: z.string().optional(),
  /** By the title of the step. `commands` run in its place. */
  steps: z
    .record(
      z.string(),
      z.strictObject({
        hosts: z.string().optional(),
        commands: z.string().optional(),
        takesMs: z.number().optional(),
      }),
    )
    .optional(),
  /** What a line is, by its text. */
  lines: z.record(z.string(), z.enum(['run', 'output', 'prose', 'skip'])).optional(),
})
export type UserProcedure = z.infer<typeof UserProcedure>

/** The user's runbook. Paths are relative to the working directory. */
const RunbookPlan = z.strictObject({
  /** Path of the project file. */
  project: z.string(),
  /** The entry of `clusters` whose settings apply. */
  cluster: z.string().optional(),
  folder: z.string().optional(),
  /** By the name of the built-in procedure that each replaces. */
  procedures: z.record(z.string(), UserProcedure).readonly(),
  /** Only their names. The values may be secrets, and stay in the project file. */
  substitutions: Texts,
  /** Built-in procedures that the scenario runs, because the runbook has none of that name. */
  builtIn: Texts,
})
export type RunbookPlan = z.infer<typeof RunbookPlan>

/** The fields that `plan.json` has in every kind of run. Each kind extends this schema. */
export const AnyPlan = z.strictObject({
  format: Format,
  /** The name of the run's `RunKind`. */
  kind: z.string(),
  /** `leader-crash`, or `file:name` where a file has several scenarios. */
  name: z.string(),
  title: z.string(),
  source: z.string().optional(),
  product: Product,
  version: z.string(),
  objectives: list(Objective),
  /** Options that changed this plan, as given: `--limit rto=10min`. */
  changes: Texts,
  /** Set when the run begins. */
  run: RunHeader.optional(),
})
export type AnyPlan = z.infer<typeof AnyPlan>

/** A plan that was written to the folder of a run. */
export type BegunPlan = AnyPlan & { readonly run: RunHeader }

/**
 * The plan of a scenario and its objectives, as plain data. It is made once, from the scenario and the
 * options of the command line, and written to `plan.json` before anything starts.
 * The clients, k6, `--dry-run` and the judge read only this. Only the scenario's code is not in it.
 */
export const Plan = AnyPlan.extend({
  /** The release that its nodes get during the run, where it upgrades them. */
  upgradeTo: z.string().optional(),
  /** Decides every random choice of the run. */
  seed: z.string(),
  clients: ClientsPlan,
  load: LoadPlan.optional(),
  /** How long clients are watched before the fault, and after service is back. */
  steadyMs: Ms,
  holdMs: Ms,
  /** Limit for everything between the two. */
  deadlineMs: Ms,
  /** `raftMultiplier` is always set. */
  cluster: ClusterOptions,
  /**
   * Its standbys serve reads from their own copy, which may lag. Missing: they forward all requests.
   * `reachableMs`: how long the load balancer may leave clients at a standby. Missing: without a limit.
   */
  standbyReads: z.strictObject({ reachableMs: Ms.optional() }).optional(),
  /** A person repairs at the operator's shell, and is not told what is broken. */
  isGameDay: z.literal(true).optional(),
  /** The run stops at each manual step, and asks who has done it. */
  attended: z.literal(true).optional(),
  /**
   * It is a list of steps in any order. So one fault may end another, and no procedure has to bring clients
   * back.
   */
  isSequence: z.literal(true).optional(),
  /** Copies of each run through the scenario. */
  applications: list(Application).optional(),
  /** Applications of the project that cannot run in it, and why. */
  applicationsLeftOut: list(z.strictObject({ name: z.string(), why: z.string() })).optional(),
  /** Missing: the project has no runbook, and all procedures are built-in. */
  runbook: RunbookPlan.optional(),
  /** `runbook.side-effects`: by procedure, the changes that it may make besides its job. */
  sideEffects: z.record(z.string(), Texts).readonly().optional(),
  /** What the team says of its site. */
  site: Site.optional(),
  /** All differences from the user's configuration, Helm values, alert rules and Compose files. */
  replacements: list(Replacement).optional(),
  /** The user's alert that `alerts.scenarios` names for this scenario. */
  alert: z.string().optional(),
  /** In a run at several sizes: that of the project's data. */
  projectBytes: z.number().optional(),
})
export type Plan = z.infer<typeof Plan>
