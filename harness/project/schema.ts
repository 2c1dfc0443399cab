import { dirname, normalize } from 'node:path/posix'
import parseDuration from 'parse-duration'
import { z } from 'zod'
import { BANDWIDTH, parseBandwidth, parseBytes, SIZE } from '../lib/bytes.ts'
import { DURATION, parseMs } from '../lib/time.ts'
import { DEFAULT_HEALTH_CHECK, NodeCount, Seal } from '../spec/cluster-options.ts'
import { Product } from '../spec/product.ts'
import {
  BACKUP_KEY,
  DEFAULT_NAMES,
  DEFAULT_PATHS,
  isSystemFolder,
  OFFICIAL_SERVICE,
} from '../spec/site-names.ts'
import { CHANGE_RULE, Part } from '../verdict/record/changes.ts'
import { Action, Ending } from '../verdict/record/plan.ts'
import { findEndpointProblem, findProjectLocationProblem } from './location.ts'

/**
 * The schema of `vault-drill.yaml`. `vault-drill.schema.json` and `docs/reference/project-file.md` are generated
 * from it, so each key has a description for users.
 */

/** Whether a quantity is positive. Text that the parser rejects, such as `0.1B`, is not. */
function isAboveZero(text: string, parse: (text: string) => number): boolean {
  try {
    return parse(text) > 0
  } catch {
    return false
  }
}

/** Builds the schema of a string. `error` explains both a wrong type and a wrong form. */
const matching = (pattern: RegExp, error: string) =>
  z.string(error).regex(pattern, { error, abort: true })

/** Builds the schema of a positive number with a unit. */
const quantity = (title: string, pattern: RegExp, parse: (text: string) => number, error: string) =>
  matching(pattern, error)
    .refine((text) => isAboveZero(text, parse), { error, abort: true })
    .transform(parse)
    .meta({ title })

const A_DURATION = 'expected a duration such as 500ms, 5s, 10min or 1h'
export const Duration = quantity('duration', DURATION, parseMs, A_DURATION)
const Size = quantity('size', SIZE, parseBytes, 'expected a size such as 500MB or 2GiB')
const A_BANDWIDTH = 'expected a bandwidth such as 500kbit/s, 100Mbit/s or 1Gbit/s'
const Bandwidth = quantity('bandwidth', BANDWIDTH, parseBandwidth, A_BANDWIDTH)

export const Percentage = matching(/^\d{1,2}(\.\d+)? ?%$/, 'expected a percentage such as 0.1%')
  .transform((text) => Number.parseFloat(text) / 100)
  .meta({ title: 'percentage' })

const AN_AMOUNT = 'expected a whole number such as 100000'
const Amount = z.int(AN_AMOUNT).min(0, AN_AMOUNT)

export const Text = z.string().min(1, 'expected a text')
const Scalar = z.union([z.string(), z.number(), z.boolean()]).transform(String)
const Value = z
  .union([
    Scalar,
    z.strictObject({ secret: Scalar.describe('A value that is masked in all output.') }),
  ])
  .meta({ title: 'text, or { secret: text }' })
const Path = Text.meta({ title: 'path' })

export const Interval = z.enum(['day', 'week', 'month', 'quarter', 'half-year', 'year'])

const ChangeRule = z
  .string()
  .regex(
    CHANGE_RULE,
    `expected "adds", "changes" or "removes", a part, and optionally a name, such as "adds policies app-*"; the parts are ${Part.options.join(', ')}`,
  )

const Count = z.int().min(0)
const KeyCount = z.int().min(1).max(255)
const SecretPath = z
  .string()
  .regex(
    /^(?!(sys|auth|identity|cubbyhole)\/)[\w-]+(\/[\w@-][\w.@-]*)+$/,
    'expected MOUNT/PATH of a KV engine, such as secret/heartbeat',
  )

const A_VERSION = 'expected all three numbers, such as 2.0.1'
const Version = matching(/^(\d+\.\d+\.\d+[\w.-]*|previous|current)$/, A_VERSION)

const checkedBy = (findProblem: (text: string) => string | undefined) =>
  Text.refine((text) => findProblem(text) === undefined, {
    error: ({ input }) => findProblem(String(input)),
  })
const Location = checkedBy(findProjectLocationProblem)

/** Lower-case DNS labels. The last label starts with a letter, which excludes IP addresses. */
const HOST = /(?:[a-z0-9](?:[a-z0-9-]*[a-z0-9])?\.)*[a-z](?:[a-z0-9-]*[a-z0-9])?/.source
const A_HOST =
  'expected a host name in lower case, such as kv-a or kv-a.example.com; map an IP address to it in runbook.substitutions'
const HostName = matching(new RegExp(`^${HOST}$`), A_HOST).max(63, 'expected at most 63 characters')

const AN_ADDRESS =
  'expected an address such as https://vault.example.com:8200, with a host name in lower case that has a domain, and no path'
const ADDRESS = new RegExp(`^https?://(?=.*\\.)${HOST}(:[1-9]\\d*)?/?$`)
const Address = matching(ADDRESS, AN_ADDRESS).refine(URL.canParse, AN_ADDRESS)

const NodeId = matching(/^[\w.-]+$/, 'expected an ID such as node1; put a number in quotes')

const A_PORT = 'expected a port from 1 to 65534'
const Port = z.int(A_PORT).min(1, A_PORT).max(65_534, A_PORT)

const Unit = z
  .string()
  .regex(/^\w[\w@:.-]*$/, 'expected the name of a systemd unit, such as vault')
  .transform((name) => name.replace(/\.service$/, ''))

const User = matching(/^[a-z_][a-z0-9_.-]{0,31}$/, 'expected a user name such as svc-vault')

const NodePath = matching(
  /^\/[\w./-]+$/,
  'expected an absolute path of letters, digits and . _ - /',
).overwrite((path) => normalize(path).replace(/\/$/, ''))
const OWN_FOLDER =
  "a node's server and its shell cannot share a system folder such as /etc; use a folder below it, and a substitution for the path"
const NodeFile = NodePath.refine((path) => !isSystemFolder(dirname(path)), OWN_FOLDER)
const nodeFile = (description: string) =>
  NodeFile.meta({ title: 'path' }).optional().describe(description)

const Checks = z.int().min(1).max(10)
const HealthCheck = z.strictObject({
  interval: Duration.default(DEFAULT_HEALTH_CHECK.intervalMs).describe(
    'The time between two checks of a node: `inter` in HAProxy. Default: 2s.',
  ),
  'fast-interval': Duration.optional().describe(
    'The interval while a node is changing its state: `fastinter`. Default: `interval`.',
  ),
  'down-interval': Duration.optional().describe(
    'The interval while a node gets no traffic: `downinter`. Default: `interval`.',
  ),
  timeout: Duration.optional().describe(
    'How long a check may take: `timeout check`. Default: `interval`.',
  ),
  fall: Checks.default(DEFAULT_HEALTH_CHECK.fall).describe(
    'The number of failed checks in a row that remove a node. Default: 3.',
  ),
  rise: Checks.default(DEFAULT_HEALTH_CHECK.rise).describe(
    'The number of passed checks in a row that add a node. Default: 2.',
  ),
  'close-connections': z
    .boolean('expected true or false')
    .default(DEFAULT_HEALTH_CHECK.closesConnections)
    .describe(
      'Whether a removed node loses its connections: `on-marked-down shutdown-sessions`. Default: false.',
    ),
  standbys: z
    .boolean('expected true or false')
    .default(DEFAULT_HEALTH_CHECK.standbys)
    .describe(
      'Whether standbys get traffic too, as with `/v1/sys/health?standbyok=true`. Default: false.',
    ),
})

const Service = z.strictObject({
  restart: z
    .enum(['no', 'on-failure', 'always'])
    .default(OFFICIAL_SERVICE.restart)
    .describe("`Restart=`. Write `always` for Docker's `unless-stopped`."),
  'restart-sec': z
    .int()
    .min(1)
    .max(3600)
    .default(OFFICIAL_SERVICE.restartSec)
    .describe('`RestartSec=`: the seconds between an exit and the restart.'),
  'start-limit-burst': Count.optional().describe(
    `\`StartLimitBurst=\`: how many starts systemd allows in one interval. 0 means no limit. Default: ${OFFICIAL_SERVICE.startLimitBurst}, and 0 with \`site.container\`, because Docker has no limit.`,
  ),
  'start-limit-interval-sec': Count.default(OFFICIAL_SERVICE.startLimitIntervalSec).describe(
    '`StartLimitIntervalSec=`: the interval for `start-limit-burst`, in seconds.',
  ),
  'timeout-stop-sec': z
    .int()
    .min(1)
    .default(OFFICIAL_SERVICE.timeoutStopSec)
    .describe('`TimeoutStopSec=`: `systemctl stop` kills a server that has not exited by then.'),
})

const describeDefault = (name: keyof typeof DEFAULT_PATHS) =>
  `Default: the path in \`server.config\`, else \`${DEFAULT_PATHS[name]}\`.`

export const ProjectPaths = z.strictObject({
  data: NodePath.refine((path) => !isSystemFolder(path), OWN_FOLDER)
    .meta({ title: 'path' })
    .optional()
    .describe(`The folder of the Raft data. ${describeDefault('data')}`),
  config: nodeFile(`The server's configuration file. Default: \`${DEFAULT_PATHS.config}\`.`),
  ca: nodeFile(`The CA certificate, also on the operator's host. ${describeDefault('ca')}`),
  cert: nodeFile(`The node's certificate. ${describeDefault('cert')}`),
  key: nodeFile(`The private key of the node. ${describeDefault('key')}`),
  audit: nodeFile(`The audit log. Default: \`${DEFAULT_PATHS.audit}\`.`),
  program: NodePath.regex(/\/(vault|bao)$/, 'expected a path that ends in /vault or /bao')
    .meta({ title: 'path' })
    .optional()
    .describe(
      "The CLI, also on the operator's host. Default: `/usr/bin/vault` and `/usr/bin/bao`.",
    ),
})

const ABOUT_OBJECTIVE = {
  source: Text.optional().describe('Where the number comes from. Reports quote it.'),
  informational: z
    .boolean()
    .optional()
    .describe('The objective is measured and reported, but cannot fail a run.'),
}

/** Builds the schema of a limit: `30min`, or `{ limit: 30min, source: DR policy 4.2 }`. */
const limit = (description: string) =>
  z
    .union([
      Duration.transform((ms) => ({ limit: ms })),
      z.strictObject({ limit: Duration, ...ABOUT_OBJECTIVE }),
    ])
    .meta({ title: 'limit', description })

const OBJECTIVES = {
  rto: limit(
    'Recovery time objective: from the failure until clients are served again, including manual steps and the provisioning of hosts.',
  ),
  rpo: limit(
    'Recovery point objective: how far back a restore may lose writes, including the time between two backups.',
  ),
  failover: limit(
    'How long clients may be without service when the leader is lost and another node takes over. Default: the RTO.',
  ),
  latency: z
    .strictObject({
      p99: Duration.optional().describe('Limit for the 99th percentile of the latency.'),
      read: Duration.optional().describe('Limit for the 99th percentile of reads.'),
      write: Duration.optional().describe('Limit for the 99th percentile of writes.'),
      list: Duration.optional().describe(
        'Limit for the 99th percentile of list requests. If the load has no list requests, this key adds 5% of them.',
      ),
      rate: z
        .int()
        .min(1)
        .max(10_000)
        .optional()
        .describe(
          "Requests per second, from 1 to 10000. Default: the scenario's rate, 90 or 180. Scenarios that double their load ignore it.",
        ),
      errors: Percentage.optional().describe('Limit for the error rate.'),
      ...ABOUT_OBJECTIVE,
    })
    .describe('The SLO for the k6 load. A measurement without a limit is only reported.'),
  application: limit(
    'How long each application may take to work again after Vault recovers or a procedure ends. Each application must also meet the RTO. Default: 2min.',
  ),
  alert: limit(
    "Limit for the time from the failure until an alert is delivered. Default: the `for` of the alert's rule plus the delivery time.",
  ),
}

const ScenarioNames = z.array(Text).min(1).meta({ title: 'list of scenarios' })

/** The names of the sandbox targets. */
export const SANDBOXES: readonly string[] = ['docker', 'kubernetes']

const KubernetesName = z
  .string()
  .regex(/^[a-z\d]([a-z\d-]{0,51}[a-z\d])?$/, 'expected a name such as vault-prod')

/** The settings of the sandbox targets that have any. */
const TARGETS = {
  kubernetes: z
    .strictObject({
      values: Path.optional().describe('All your values of the Helm chart, in one file.'),
      chart: Text.optional().describe(
        'A folder with the official chart, or the address of its repository. Default: a small built-in chart.',
      ),
      namespace: KubernetesName.optional().describe(
        'The namespace of the servers. Default: as in `values`, or else `vault`.',
      ),
      release: KubernetesName.optional().describe(
        'The name of the Helm release. Default: as in `values`, or else the product.',
      ),
    })
    .prefault({})
    .describe('For `--on kubernetes`.'),
}

const Override = z
  .strictObject({
    ...OBJECTIVES,
    'automated-rto': limit('The recovery time without manual steps and provisioning.'),
    'rto-after-alert': limit(
      'The automated recovery time, counted from the delivery of the alert.',
    ),
    'repair-time': limit(
      'Limit for the time from the failure until the procedure ends. Default: the RTO.',
    ),
    dns: limit(
      'Limit for the time from a DNS change until all clients follow it. Default: the RTO.',
    ),
    'backup-every': Duration.describe('Overrides `backups.every` for the `rpo` of this entry.'),
  })
  .partial()
  .extend({
    scenarios: ScenarioNames.optional().describe(
      'The entry applies only to these scenarios. `region` means each `region:…`.',
    ),
    target: Text.optional().describe(
      'The entry applies only on `docker`, on `kubernetes`, or on one of your `clusters`.',
    ),
  })
  .refine(({ scenarios, target }) => scenarios ?? target, 'an entry needs "scenarios" or "target"')
  .refine(
    ({ scenarios, target: _, ...limits }) =>
      scenarios ?? Object.keys(limits).every((key) => key in OBJECTIVES),
    `without "scenarios", an entry can set only ${Object.keys(OBJECTIVES).join(', ')}`,
  )

const Objectives = z
  .strictObject(OBJECTIVES)
  .partial({ failover: true, latency: true, application: true, alert: true })
  .extend({
    overrides: z
      .array(Override)
      .default([])
      .describe(
        'Different limits for some scenarios or for one target, such as `{ scenarios: [leader-crash], failover: 5s }`. If several entries match, the most specific entry applies.',
      ),
  })

const Hosts = Text.describe(
  "The nodes on which commands without `ssh` run, such as `vault-1 vault-2`. `down` is each node that does not serve, `leader` is the active node, `survivor` is the first node that `ssh` reaches when the procedure begins, and `operator` is the operator's host.",
)

const ManualTime = z
  .union([matching(DURATION, A_DURATION), z.literal(0)], A_DURATION)
  .transform((time) => parseDuration(String(time)) ?? 0)
  .meta({ title: 'duration' })

const ACTIONS = `(${Action.options.join('|')})`

const Actions = z
  .string()
  .regex(
    new RegExp(`^(nothing|${ACTIONS}(,? +${ACTIONS})*)$`),
    `expected some of ${Action.options.join(', ')}, with spaces between them, or nothing`,
  )
  .transform((text) => text.split(/,? +/).flatMap((word) => Action.safeParse(word).data ?? []))
  .meta({ title: 'actions' })

const STEP_KEYS = {
  hosts: Hosts.optional(),
  does: Actions.optional().describe(
    'The built-in actions that perform a manual step, in this order: any of `initialize`, `unseal`, `log-in` and `join`, or `nothing`. The result lists the step as not tested.',
  ),
  commands: Text.optional().describe(
    'Commands that run in place of the step. They count as a substitution.',
  ),
  follow: Scalar.meta({ title: 'text' })
    .optional()
    .describe('The title of another section of the file, whose steps replace this step.'),
  takes: ManualTime.optional().describe(
    'How long a manual step takes. The time is added to the RTO. It must not be shorter than the time that the procedure states.',
  ),
  'after-recovery': z
    .boolean()
    .optional()
    .describe('Clients do not wait for this manual step, so it is not added to the RTO.'),
}

function renameStepKeys<Keys extends z.infer<z.ZodObject<typeof STEP_KEYS>>>(keys: Keys) {
  const { takes, 'after-recovery': isAfterRecovery, ...entry } = keys
  return {
    ...entry,
    ...(isAfterRecovery && { isAfterRecovery }),
    ...(takes !== undefined && { takesMs: takes }),
  }
}

const StepEntry = z.strictObject(STEP_KEYS).transform(renameStepKeys)
const LineAnswer = z.enum(['run', 'output', 'prose', 'manual', 'skip'])

/** The keys of a comment in a page. They are those of a procedure and of a step. */
export const PAGE_KEYS = {
  ...STEP_KEYS,
  'manual-time': ManualTime.optional(),
  'ends-with': Ending.optional(),
  lines: z
    .union(
      [LineAnswer, z.record(Text, LineAnswer)],
      `expected one of ${LineAnswer.options.join(', ')}, or a map from the text of a line to one of them`,
    )
    .optional(),
}
export const PageAnswers = z.strictObject(PAGE_KEYS).transform(renameStepKeys)
export type PageAnswers = z.infer<typeof PageAnswers>

const Procedure = z.union([
  Path.transform((file) => ({ file })),
  z.strictObject({
    file: Path.optional().describe(
      'A Markdown file, or the manifest of a Job or CronJob. Default: the name of the procedure, with `.md`.',
    ),
    run: Text.optional().describe(
      "In place of `file`: a command, such as `./scripts/backup.sh`. It runs in a copy of the project's folder.",
    ),
    'manual-time': ManualTime.optional().describe(
      'The total time of the manual work before the recovery. Steps then need no `takes`. The total must not be shorter than the times that the procedure states.',
    ),
    'ends-with': Ending.optional().describe(
      'With `fewer-servers`, a restore or `recover-quorum` need not bring back the lost servers. The drill checks the remaining cluster, and then adds them itself. Default: `all-servers`.',
    ),
    token: z
      .strictObject({
        policy: Path.describe('The file with the ACL policy of the token.'),
        period: Duration.describe('The token expires unless it is renewed within this time.'),
      })
      .optional()
      .describe('The periodic token of a job. The procedure gets it as `VAULT_TOKEN`.'),
    hosts: Hosts.optional(),
    steps: z
      .record(Text, StepEntry)
      .optional()
      .describe('Settings of single steps, by the title that `runbook import` prints.'),
    lines: z
      .record(Text, LineAnswer)
      .optional()
      .describe(
        'How to treat each line that `runbook import` does not understand, keyed by its text: `run`, `output`, `prose`, `manual` or `skip`. A skipped command counts as a substitution. If a listed line mentions a duration, the duration is not counted.',
      ),
  }),
])

const ApplicationEntry = z.strictObject({
  compose: Path.optional().describe('A Compose file. One of its services needs a `healthcheck`.'),
  services: z
    .array(Text)
    .min(1)
    .meta({ title: 'list of services' })
    .optional()
    .describe('Which services of the Compose file to start. Default: all.'),
  command: Text.optional().describe(
    'In place of `compose`: a command that runs on this host, in the folder of the project file. The command is not isolated from this host. Its text appears in the record.',
  ),
  url: Text.optional().describe(
    'The health check of `command`, such as `http://localhost:$PORT/ready`. A 2xx status passes.',
  ),
  setup: Path.optional().describe(
    'A Bash script that runs once with the root token, before the backup. Each instance gets the files that the script writes.',
  ),
  deploy: Path.optional().describe(
    'A Bash script that runs with the root token for each new instance, as your deployment does. Use it to deliver a new secret ID.',
  ),
  scenarios: ScenarioNames.optional().describe(
    'The scenarios in which the application runs. Default: each scenario with a fault, except under load.',
  ),
})

const A_URL = 'expected a URL without a path, such as https://vault.example.com:8200'
const ClusterUrl = matching(/^https?:\/\/[^/?#@\s]+\/?$/, A_URL).refine(URL.canParse, A_URL)

/** The path of a Vault namespace. */
export const Namespace = z
  .string()
  .regex(/^[\w-]+(\/[\w-]+)*$/, 'expected a namespace such as team/app')

const A_KV_PATH = 'expected MOUNT/PATH of a KV engine, such as secret/vault-drill'
const KvPath = matching(/^[\w-]+(\/[\w@-][\w.@-]*)+$/, A_KV_PATH)

const VariableName = z.string().regex(/^[A-Za-z_]\w*$/, 'expected the name of a variable')
const Variables = z.record(VariableName, Value)
const Procedures = z.record(Text, Procedure).default({})
const Substitutions = z.record(Text, Value).default({})

const ClusterEntry = z.strictObject({
  address: ClusterUrl.describe(
    'Where clients reach the cluster. With an `http` address, the token is sent unencrypted.',
  ),
  ca: Path.optional().describe(
    'The CA certificate of the cluster. Default: `VAULT_CACERT`, `VAULT_CAPATH`, or the CAs of the system.',
  ),
  'token-command': Text.optional().describe(
    'A command that prints the token. It runs again when the token is refused or expires. Default: `VAULT_TOKEN`.',
  ),
  path: KvPath.describe('A folder in a KV engine of version 2. `watch` writes only there.'),
  namespace: Namespace.optional().describe(
    'The namespace of `path` and `canary`. Default: `VAULT_NAMESPACE`.',
  ),
  nodes: z
    .record(Text, ClusterUrl)
    .default({})
    .describe('The address of each node, by name. `watch` sends no token to these addresses.'),
  'cluster-id': Text.optional().describe('If set, a cluster with any other ID is refused.'),
  canary: KvPath.optional().describe(
    'A secret that you write every few seconds. After a restore, it shows the age of a backup that was taken before the watch began.',
  ),
})

const KmsAlias = z
  .string()
  .regex(/^alias\/(?!aws\/)[\w/-]+$/, 'expected an alias such as alias/vault-unseal')

/** The content of `vault-drill.yaml`. Durations become milliseconds, and percentages fractions. */
export const ProjectFile = z.strictObject({
  server: z
    .strictObject({
      product: Product.optional().describe('Default: Vault where it is available, else OpenBao.'),
      version: Version.optional().describe('Default: the newest release that vault-drill pins.'),
      nodes: NodeCount.optional().describe(
        'Size of the Raft cluster. With 1, scenarios that need a standby do not apply. Default: the number of `site.hosts`, else 3.',
      ),
      seal: Seal.optional().describe(
        'How your servers unseal. A scenario that needs another seal is refused. Default: `awskms`, except in scenarios about another seal.',
      ),
      'key-shares': KeyCount.optional().describe(
        'Number of unseal keys with `shamir`. Default: 5.',
      ),
      'key-threshold': KeyCount.optional().describe('How many keys unseal a node. Default: 3.'),
      secrets: z
        .record(SecretPath, z.record(Text, z.union([z.string(), z.number(), z.boolean()])))
        .optional()
        .describe(
          'KV version 2 secrets that your procedures read: `secret/heartbeat: { at: today }`. They are written before the first procedure, so a scenario without a procedure lacks them. Use test values.',
        ),
      config: Path.optional().describe('Your server configuration, HCL or JSON.'),
      raft: z
        .strictObject({
          'performance-multiplier': z.int().min(1).max(10).optional().describe('Default: 5.'),
          'autopilot-interval': Duration.optional().describe(
            '`autopilot_reconcile_interval` and `autopilot_update_interval`. Default: 10 s and 2 s.',
          ),
        })
        .optional()
        .describe("Your servers' Raft timing, for a target without `config` or Helm values."),
      policies: Path.optional().describe('A folder with one `NAME.hcl` for each ACL policy.'),
    })
    .prefault({})
    .describe('The cluster that each scenario starts.'),
  site: z
    .strictObject({
      hosts: z
        .array(HostName)
        .refine(
          ({ length }) => NodeCount.safeParse(length).success,
          'expected 1, 3 or 5 host names',
        )
        .optional()
        .describe('The nodes, short or fully qualified. Default: `vault-1`, `vault-2` and so on.'),
      'ip-sans': z
        .boolean()
        .optional()
        .describe("Whether the nodes' certificates have IP addresses. Default: as `api_addr`."),
      'node-ids': z
        .array(NodeId)
        .optional()
        .describe('The Raft `node_id` of each host, in their order. Default: the host names.'),
      address: Address.optional().describe(
        'Where clients reach the load balancer, such as `https://secrets.example.com:8443`. Default: `vault.example.com`, with the scheme and the port of the nodes.',
      ),
      balancer: HostName.default(DEFAULT_NAMES.balancerHost).describe(
        "The load balancer's host, for `ssh`.",
      ),
      'health-check': HealthCheck.optional().describe(
        "How your load balancer finds the leader. The delay of the health check is part of each failover time. Default: HAProxy's defaults. Kubernetes uses its Service instead.",
      ),
      port: Port.optional().describe(
        'The API port of the nodes. Default: the port of the listener in `server.config`, else 8200.',
      ),
      'cluster-port': Port.optional().describe(
        'The port for Raft and request forwarding. Default: the port of the listener, else the API port plus 1.',
      ),
      tls: z
        .boolean('expected true or false')
        .optional()
        .describe(
          'Whether the API of the nodes has TLS. Default: the setting of the listener, or else the scheme of `address`. If the nodes and `address` differ, the load balancer terminates or adds TLS.',
        ),
      database: z
        .boolean('expected true or false')
        .optional()
        .describe(
          'Whether Vault creates users in PostgreSQL. If true, the built-in restore procedures protect these users, and drills of your own restore procedures include a database. Default: false.',
        ),
      unit: Unit.default(DEFAULT_NAMES.unit).describe(
        'The systemd unit of the server, for `systemctl`, `service` and `journalctl`.',
      ),
      service: Service.prefault({}).describe(
        'The restart policy of the systemd unit. The defaults match the official packages.',
      ),
      'other-units': z
        .array(Unit)
        .default([])
        .meta({ title: 'list of units' })
        .describe(
          'Further units that your procedures start or stop, such as `node_exporter`. The sandbox tracks whether each unit is active, but starts no process for it.',
        ),
      container: z
        .union([
          Text.transform((name) => ({ name, service: name })),
          z.strictObject({
            name: Text.describe('The name of the container.'),
            service: Text.describe('The Compose service, if it differs from the container name.'),
            'compose-file': Text.optional().describe(
              "The Compose file that defines the server: its absolute path on a node, or its path in the project's folder. Without it, `docker compose` needs the name of the service, and takes no `-f`, `up` or `down`.",
            ),
          }),
        ])
        .optional()
        .describe(
          'The container in which the server runs on each node. Without it, procedures cannot call `docker` or `podman`.',
        ),
      'terraform-address': z
        .string()
        .regex(
          /^[^\s*?]*\{(host|index)\}[^\s*?]*$/,
          'expected an address with {host} or {index}, such as aws_instance.vault[{index}]',
        )
        .default(DEFAULT_NAMES.terraformAddress)
        .describe(
          "The Terraform resource of a node's host. `{host}` is its name, and `{index}` its position in `hosts`, from 0.",
        ),
      region: z
        .string()
        .regex(/^[a-z]{2}-[a-z]+-\d$/, 'expected an AWS region such as eu-west-1')
        .optional()
        .describe('The AWS region of the nodes, the KMS keys and the bucket. Default: us-east-1.'),
      'kms-alias': KmsAlias.refine(
        (alias) => alias !== BACKUP_KEY,
        'this is the default of backups.kms-alias',
      )
        .optional()
        .describe(
          `Alias of the KMS key for auto-unseal. A snapshot test expects that key. Default in drills: \`${DEFAULT_NAMES.kmsAlias}\`.`,
        ),
      user: User.default(DEFAULT_NAMES.user).describe(
        'The service user. It runs the server, and owns its data, configuration and certificates.',
      ),
      login: User.default(DEFAULT_NAMES.login).describe(
        'The user of `ssh HOST`. It may use `sudo` without a password. `root` is allowed.',
      ),
      paths: ProjectPaths.prefault({}).describe('Where the files are on a node.'),
      environment: z
        .record(VariableName, z.string())
        .optional()
        .describe(
          'The variables that a login on a node has, as in `/etc/environment`. Default: `VAULT_ADDR` for that node, and `VAULT_CACERT`.',
        ),
      'replaces-hosts': z
        .union([z.boolean(), z.literal('stopped')])
        .optional()
        .describe(
          'Whether lost hosts are replaced automatically, as in an Auto Scaling group. A new host has empty disks, so your procedures need not provision it. With `true`, its server runs. With `stopped`, a step must start it.',
        ),
      'provisioning-time': Duration.optional().describe(
        'How long it takes to provision a new host. It is added to the RTO, because a container takes only seconds.',
      ),
      'incident-commander': Text.optional().describe('Who makes the decisions in manual steps.'),
      operator: Text.optional().describe('Who does the other manual steps.'),
    })
    .prefault({})
    .describe('Your host and key names, roles, and provisioning time.'),
  data: z
    .strictObject({
      bytes: Size.optional().describe(
        'The size of a snapshot, such as `500MB`. Default: computed from the other keys, with 200 bytes per secret value.',
      ),
      secrets: Amount.optional().describe(
        'The number of KV version 2 secrets. Default: enough secrets of 4 kB to fill `bytes`.',
      ),
      leases: Amount.optional().describe('The number of leases of service tokens.'),
      entities: Amount.optional().describe('The number of entities, each with one alias.'),
    })
    .optional()
    .describe('How much data your cluster has. Each sandbox starts with as much synthetic data.'),
  objectives: Objectives.describe('What each scenario is judged against.'),
  backups: z
    .strictObject({
      location: Location.default(`s3://${DEFAULT_NAMES.bucket}/`).describe(
        'Where your Raft snapshots are: a folder, `s3://BUCKET/PREFIX`, `gs://BUCKET/FOLDER`, or `https://ACCOUNT.blob.core.windows.net/CONTAINER/FOLDER`. The `snapshot` commands read this location. Scenarios never access your location. They use a bucket of the same name in LocalStack, or a folder of the same path in their containers. In Kubernetes, that folder may be in a volume claim of your Job or of a server. For GCS and Azure, scenarios use the default bucket in LocalStack.',
      ),
      endpoint: checkedBy(findEndpointProblem)
        .optional()
        .describe(
          'The URL of the server, if `location` is in an S3-compatible store such as MinIO or Ceph. Procedures and pods reach LocalStack at this address, which must have a DNS name.',
        ),
      names: Text.regex(/^(?!\/|\w+:\/\/)/, 'leave out the part that backups.location has')
        .optional()
        .describe(
          'The names that your backup job gives its files after `location`, in the formats of `date`, such as `%Y/%m/vault-%s.snap.gz`. `*` matches any text without a slash. A built-in procedure selects only these backups and those of the built-in job. Default: the pattern in the `aws s3 cp` command of your job.',
        ),
      'kms-alias': KmsAlias.optional().describe(
        `Alias of the KMS key that encrypts the backups in S3. Default: ${BACKUP_KEY}.`,
      ),
      every: Duration.optional().describe(
        'The time between two backups. A drill adds this time to the RPO, because a disaster can happen just before the next backup. If this key is unset, the RPO of a drill is inconclusive.',
      ),
      bandwidth: Bandwidth.optional().describe(
        "The bandwidth between `location`, the operator's host and the nodes, such as `100Mbit/s`. Default: no limit.",
      ),
      copy: Location.optional().describe(
        'Where the snapshots are replicated to, such as a bucket in the second region. `snapshot rpo` measures its lag.',
      ),
      'copy-lag': Duration.optional().describe(
        'How long a snapshot may take to reach the copy. Default: the RPO.',
      ),
      retention: Duration.optional().describe(
        'How far the snapshots must reach back, such as `90d`. `snapshot rpo` checks the retention of your real backups. A drill checks which snapshots your backup job deletes or overwrites.',
      ),
      versioned: z
        .boolean()
        .optional()
        .describe(
          'Whether your real bucket keeps the older versions of a file for the whole `retention`. Your backup job may then use a file name again. Default: false.',
        ),
      accept: z
        .strictObject({
          'token-expires': Text.optional().describe(
            'Why the backup job need not renew its token: `Vault Agent renews it`.',
          ),
          'only-on-node': Text.optional().describe(
            'Why a backup on a Vault node outlasts that node: `the folder is an NFS share`.',
          ),
          'stopped-job': Text.optional().describe(
            'Why one of several jobs in the location has stopped: `replaced by the CronJob`.',
          ),
        })
        .optional()
        .describe(
          'Findings that are intended at your site, each with its reason. They then do not prevent a pass.',
        ),
      test: z
        .enum(['contents', 'unsealing'])
        .optional()
        .describe(
          'What `snapshot test` must show. With `unsealing`, it can pass without a token or recovery keys, and its result and the audit report claim no more than that. Default: `contents`.',
        ),
      expect: z
        .strictObject({
          'cluster-id': Text.optional().describe('The `Cluster ID` that `vault status` prints.'),
          mounts: z
            .array(Text.transform((path) => path.replace(/^\/|\/$/g, '').concat('/')))
            .meta({ title: 'list of paths' })
            .optional()
            .describe(
              'Engines and auth methods that a snapshot must have: `[secret/, auth/approle/]`.',
            ),
          secrets: Count.optional().describe(
            'The minimum number of KV secrets. 0 allows an empty snapshot.',
          ),
        })
        .optional()
        .describe('What `snapshot test` expects of each snapshot.'),
    })
    .refine(({ versioned, location }) => !versioned || location.includes('://'), {
      path: ['versioned'],
      error: 'a folder keeps no versions; remove this key, and put the date into the file names',
    })
    .prefault({})
    .describe('Your backups.'),
  runbook: z
    .strictObject({
      folder: Path.optional().describe(
        'Your procedures, in Markdown. `NAME.md` is the procedure NAME, and replaces a built-in procedure of that name.',
      ),
      procedures: Procedures.describe(
        'The file or command of each procedure, under a built-in name or your own: `restore-cluster: "DR.md#Everything is gone"`.',
      ),
      substitutions: Substitutions.describe(
        'Text to replace in your procedures before they run, such as a placeholder: `"<root token>": $(drill-value root-token)`. The verdict lists each substitution that was applied.',
      ),
      environment: Variables.default({}).describe(
        "Variables that an operator's shell has at your site. A value is expanded as in double quotes. Each variable counts as a substitution.",
      ),
      'logged-in': z
        .boolean()
        .default(false)
        .describe(
          "Set this key if your procedures assume that the operator is already logged in. `~/.vault-token` on the operator's host then contains the root token of the original cluster. This login counts as a substitution.",
        ),
      'may-fail': z
        .record(Text, z.array(z.int().min(1).max(255)).min(1).meta({ title: 'exit statuses' }))
        .default({})
        .describe(
          'Exit codes that do not stop a procedure. Name each command by its first words: `vault status: [2]`. Each ignored failure counts as a substitution.',
        ),
      'may-be-refused': z
        .array(Text)
        .default([])
        .meta({ title: 'list of requests' })
        .describe(
          'Write requests that Vault or AWS may refuse without failing the procedure. Copy each name from the result: `CreateBucket s3://acme`. `*` matches any text.',
        ),
      tools: z
        .array(
          matching(/^[a-z0-9][a-z0-9.+-]+$/, 'expected a Debian package, such as ansible-core'),
        )
        .default([])
        .meta({ title: 'list of packages' })
        .describe(
          'Debian packages that your procedures need. Every host of the sandbox gets them.',
        ),
      setup: Text.optional().describe(
        "Commands that create what your site already has, such as a folder, a token file or an auth role. They run once on the operator's host with the root token, before the first step of each scenario. They count as a substitution.",
      ),
      survives: z
        .array(NodePath)
        .default([])
        .meta({ title: 'list of paths' })
        .describe(
          "Files and folders of the operator's host that outlast a disaster, such as a network share. Anything else that a procedure has left there is lost, except `backups.location`.",
        ),
      'side-effects': z
        .record(Text, z.array(ChangeRule).min(1).meta({ title: 'list of changes' }))
        .optional()
        .describe(
          'The allowed side effects of each procedure or incident: `start-nodes: [adds policies app-*]`. The verdict lists each side effect that occurred.',
        ),
    })
    .prefault({})
    .describe('Your runbook. If it lacks a procedure, the built-in procedure runs.'),
  alerts: z
    .strictObject(
      {
        rules: Path.describe('Your Prometheus alert rules.'),
        scenarios: z
          .record(Text, Text)
          .default({})
          .describe(
            'The alert that has to fire in each scenario: `"monitoring:sealed": VaultSealed`. No other alert counts.',
          ),
        labels: z
          .record(z.string().regex(/^[a-z]\w*$/i, 'expected the name of a label'), z.string())
          .default({})
          .describe(
            'The labels that your Prometheus gives to each server, such as `namespace: security`. Default: `job: vault`.',
          ),
      },
      { error: ({ code }) => (code === 'invalid_type' ? 'expected { rules: FILE }' : undefined) },
    )
    .optional()
    .describe('Your alerts. They replace the built-in alerts in scenarios with monitoring.'),
  applications: z
    .record(
      z.string().regex(/^[a-z][a-z0-9-]{0,29}$/, 'expected a name in lower case, such as shop'),
      ApplicationEntry,
    )
    .default({})
    .describe(
      'Your applications. A scenario runs several instances of each application, and measures an RTO for each application.',
    ),
  clusters: z
    .record(
      z
        .string()
        .regex(/^[a-z][a-z0-9-]*$/, 'expected a name such as staging')
        .refine((name) => !SANDBOXES.includes(name), 'this name is reserved for a sandbox target'),
      ClusterEntry,
    )
    .default({})
    .describe('Your own clusters, for `watch`.'),
  targets: z.strictObject(TARGETS).prefault({}).describe('Settings for each target of `--on`.'),
  evidence: z
    .strictObject({
      organization: Text.optional().describe('Your company, for the first page of the report.'),
      system: Text.optional().describe(
        'The system in scope, such as `Vault of the trading platform`.',
      ),
      every: Interval.default('quarter').describe('How often each objective must be proved.'),
      standards: z
        .array(z.enum(['dora', 'soc2', 'iso27001', 'iso22301', 'pci-dss', 'nist', 'nis2']))
        .default([])
        .meta({ title: 'list of standards' })
        .describe('Any of `dora`, `soc2`, `iso27001`, `iso22301`, `pci-dss`, `nist` and `nis2`.'),
    })
    .prefault({})
    .describe('Your policy for the audit report.'),
  load: Path.optional().describe(
    'Your k6 script. It replaces the key-value load, except in scenarios that name a script or double their load. Its thresholds become objectives.',
  ),
  requirements: Path.optional().describe(
    'A YAML file with further requirements of your DR plan, and the scenarios that test them. Each requirement is a row of the audit report.',
  ),
  scenarios: z
    .array(Path)
    .default([])
    .describe('Your own scenarios: files `NAME.scenario.ts`, or folders with such files.'),
  suites: z
    .record(z.string().regex(/^[\w-]+$/, 'expected a name such as quarterly'), ScenarioNames)
    .default({})
    .describe(
      'Your suites for `run --suite`. A suite replaces the built-in suite of the same name.',
    ),
})
export type ProjectFile = z.output<typeof ProjectFile>
