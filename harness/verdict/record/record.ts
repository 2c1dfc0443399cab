import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { z } from 'zod'
import { list, Ms } from '../../lib/schemas.ts'
import { INSTANCE_FIELDS, SYMPTOMS } from './applications.ts'
import { PathBelow } from './files.ts'
import { Format } from './format.ts'
import { Losses } from './losses.ts'
import { Period } from './objectives.ts'

/**
 * A run of one scenario is a folder:
 *
 * - `plan.json`: the steps and the objectives, written before anything starts
 * - `events.jsonl`: what the harness did and saw
 * - `history.jsonl`: the clients' requests and the responses
 * - `host.jsonl`: once a second, the load of the host on which the containers ran
 * - `load.jsonl.gz`: the samples of k6, where the scenario has a load
 * - `applications.jsonl`: the health checks of applications, where the scenario has some
 * - `verdict.json`: the codes and numbers that are derived from the files above
 * - `logs/`: what servers and clients printed, and the goroutine dumps of unresponsive servers
 *
 * `allow-list.ts` decides what these files may hold.
 *
 * All times are milliseconds since the run's start, on one monotonic clock. Fields with
 * sentences (`message`, `text`, `title`, `saw`) are for display: no code may read their wording.
 */

export const Phase = z.enum([
  'start',
  'steady',
  'body',
  'heal',
  'hold',
  'applications',
  'read-back',
  'collect',
  'control',
  'end',
])
export type Phase = z.infer<typeof Phase>

/** Returns the schema of one type of event. */
export const event = <const Type extends string, Shape extends z.ZodRawShape>(
  type: Type,
  shape: Shape,
) => z.strictObject({ type: z.literal(type), at: Ms, ...shape })

/** An interval on the clock of the run. */
export const Span = z.strictObject({ from: Ms, to: Ms })
export type Span = z.infer<typeof Span>

/**
 * A fault took effect between `issued` (just before the command was given) and `effective`
 * (the first proof that it is in force).
 */
export const InjectedFault = z.strictObject({
  fault: z.number(),
  kind: z.string(),
  /** What the fault can harm; see `EFFECTS` in `drill/record/effects.ts`. No judge reads `kind`. */
  affects: list(z.string()),
  /** The affected nodes or other hosts. A function has none, because they are unknown. */
  nodes: list(z.string()),
  issued: Ms,
  effective: Ms,
  /** The fault is destructive: it cannot be healed, only repaired. */
  isFinal: z.boolean(),
  /** If a procedure or a repair begins while the fault is active, a check `repair` must follow. */
  isRepairable: z.boolean().optional(),
  /** A backup needs this long to reach the place from which it is restored after the fault. */
  backupLagMs: Ms.optional(),
  /** The fault cannot lose an acknowledged write. */
  keepsWrites: z.boolean().optional(),
  /** The servers got no time to step down. A service manager restarts only a server that `crashed`. */
  exit: z.enum(['killed', 'crashed']).optional(),
  /** Restarting the affected servers ends the fault. */
  endsWithRestart: z.boolean().optional(),
  /**
   * The platform ends the fault by restarting the server or replacing the host, so no procedure
   * gets the credit. The timeline also infers this from `service-manager` events.
   */
  endsByItself: z.boolean().optional(),
})

/** One step of a procedure. */
export const PerformedStep = z.strictObject({
  procedure: z.string(),
  /** The name under which the project lists a user's procedure, such as `restore-cluster`. */
  listedAs: z.string().optional(),
  origin: z.enum(['built-in', 'user']),
  number: z.number(),
  title: z.string(),
  /** The file of a user's step. */
  file: z.string().optional(),
  /** The line of the procedure's file on which the step begins. */
  line: z.int().optional(),
  /** The title of a user's step, with the heading and the number that its page gives it. */
  label: z.string().optional(),
  /** The node on which the commands ran. Unset for the operator's host. */
  node: z.string().optional(),
  ...Span.shape,
  outcome: z.enum(['done', 'failed', 'skipped', 'manual', 'interrupted']),
  /** The assumed duration of a manual step. The run did not wait for it. */
  manualMs: Ms.optional(),
  /** A skipped manual step whose duration neither the procedure nor the project states. */
  lacksDuration: z.literal(true).optional(),
  /** A manual step that is declared to follow the recovery. */
  isAfterRecovery: z.literal(true).optional(),
  /** Who has to do a manual step, where the project names them. */
  asked: z.string().optional(),
  /** Who performed the manual step. Unset if it was skipped. */
  by: z.string().optional(),
})

/** A declared difference between a user's procedure and what ran. Secrets are masked. */
export const Substitution = z.strictObject({
  /**
   * If unset, the text `written` was replaced by `executed`.
   * - `variable`: the shell started with the variable `written`
   * - `login`: the shell started with a token
   * - `failure`: the command `written` failed with the exit status `executed`
   * - `program`: the step runs the program `written`, inside which no failure is seen
   * - `site`: the project states the fact `written` about the site, and the sandbox has it
   * - `time`: the text `written` states a time that is not taken as work before the recovery
   */
  kind: z.enum(['variable', 'login', 'failure', 'program', 'site', 'time']).optional(),
  written: z.string(),
  /** Empty if the text was removed. */
  executed: z.string(),
})
export type Substitution = z.infer<typeof Substitution>

/** An alert's state. `pending` means that its rule matches although the cluster is healthy. */
export const DeliveredAlert = z.strictObject({
  name: z.string(),
  status: z.enum(['pending', 'firing', 'resolved']),
  receiver: z.string(),
})

/** The expected and the observed value of a pass/fail check. */
const CheckResult = z.strictObject({
  /**
   * - `fact`: a value is as a scenario or a task expects
   * - `postcondition`: `procedure` has done its job
   * - `side-effects`: `procedure` has changed nothing else
   * - `repair`: `fault` is gone after its repair; after a function, all nodes are back
   * - `replicas`: all nodes have the same data on disk
   * - `after-restore`: a change made after the backup still holds; reported, but never judged
   */
  kind: z.enum(['fact', 'postcondition', 'side-effects', 'repair', 'replicas', 'after-restore']),
  /** Identifies the check for code, because its title may be reworded. */
  id: z.string().optional(),
  title: z.string(),
  /** The expected value. Unset or `yes` if the title states the expectation. */
  expected: z.string().optional(),
  outcome: z.enum(['met', 'missed', 'not-checked']),
  /** The observation, or why the check was impossible. */
  saw: z.string(),
  /** Additional detail for the reader. It is never used as the reason for a verdict. */
  detail: z.string().optional(),
  /** What to do if the check is missed. */
  hint: z.string().optional(),
  procedure: z.string().optional(),
  fault: z.number().optional(),
  /** When a check of the scenario began, whose function may run a procedure. */
  from: Ms.optional(),
  /** Set if the check was missed because no response came: how long it waited. */
  waitedMs: Ms.optional(),
  /** The number of storage entries compared, and how many differ on the worst replica. */
  entries: z.number().optional(),
  different: z.number().optional(),
})
export type CheckResult = z.infer<typeof CheckResult>

/**
 * A version of a secret. Its times are Unix milliseconds on the server's clock. Equal values have
 * the same `valueId`, which is unset if the version can no longer be read.
 */
const SecretVersion = z.strictObject({
  key: z.string(),
  valueId: z.int().optional(),
  createdMs: z.number(),
  deletedMs: z.number().optional(),
})
export type SecretVersion = z.infer<typeof SecretVersion>

/** Who caused an error. `input` means the user's procedure or application. */
const Blame = z.enum(['cluster', 'harness', 'host', 'input', 'stopped'])
export type Blame = z.infer<typeof Blame>

/** Reasons to distrust the result of a run. */
export const DOUBTS = [
  /** Another person or program changed the cluster. No result can be believed, not even a failure. */
  'interference',
  /**
   * A fault ended before the scenario healed it, so neither a pass nor a failure can be trusted.
   */
  'fault-ended',
  'input-changed',
  /** A snapshot test lacked something, such as a key. */
  'not-tested',
  /** The scenario declared itself inconclusive. */
  'doubt',
] as const

const PerSecond = z.number().nonnegative()

/** The requests per second of a drill's clients; see `Lane`. `health` is the rate for each node. */
const ClientRates = z.strictObject({
  write: PerSecond,
  read: PerSecond,
  fresh: PerSecond,
  register: PerSecond,
  health: PerSecond,
})
export type ClientRates = z.infer<typeof ClientRates>

/** How k6 has judged a threshold. `value` is unset if the metric has no samples. */
const ThresholdResult = z.strictObject({
  id: z.string(),
  isMet: z.boolean(),
  value: z.number().optional(),
  /** The metric is a Trend of times. */
  isTime: z.literal(true).optional(),
})
export type ThresholdResult = z.infer<typeof ThresholdResult>

/** A binary, such as `vault` or `k6`. Its `source` is an image with its digest, or a package. */
export const Program = z.strictObject({ name: z.string(), version: z.string(), source: z.string() })
export type Program = z.infer<typeof Program>

/** A call of a probe, from `from` to `at`. It has passed unless it has an `error`. */
const ProbeCall = z.strictObject({ from: Ms, at: Ms, error: z.string().optional() })

/** The events that any kind of run may record. */
export const CommonEvent = z.discriminatedUnion('type', [
  /** The first line. It has the SHA-256 of `plan.json`, which reveals a later change of the plan. */
  event('plan', { format: Format, sha256: z.string() }),
  /** The newest earlier run in which the scenario passed, how this run's plan differs, and the programs of that run. */
  event('last-pass', {
    run: z.string(),
    changes: list(z.string()),
    programs: list(Program).optional(),
  }),
  event('phase', { name: Phase }),
  /** A period of the scenario begins, and the previous one ends. */
  event('period', Period.shape),
  /** The clients change to these requests per second, such as fewer while an SLO is sampled. */
  event('client-rates', ClientRates.shape),
  /** The wall-clock time, which aligns server logs and k6 samples with the run's clock. */
  event('clock', { utc: z.iso.datetime() }),
  event('cluster', {
    nodes: list(z.string()),
    leader: z.string(),
    /** The cluster's start-up time, or 0 for a reused cluster. */
    bootMs: Ms.optional(),
    /** The scenarios that have used this cluster before, in their order. */
    usedBy: list(z.string()).optional(),
    /** Name and version of the user's chart, such as `vault-0.31.0`. */
    chart: z.string().optional(),
  }),
  /** The version that a node's server reports, and the ID of its image. `product` is set after a migration. */
  event('server', {
    node: z.string(),
    version: z.string(),
    image: z.string().optional(),
    product: z.string().optional(),
  }),
  /**
   * The Raft timing of each running server before the faults of a step, from the server's own log:
   * its configured heartbeat timeout and leader lease, and the time since Raft started and since
   * it was reloaded. A server triples its timeouts after a start, until a reload or for at most six
   * heartbeat timeouts.
   */
  event('raft-timing', {
    step: z.int(),
    servers: list(
      z.strictObject({
        node: z.string(),
        ageMs: Ms,
        reloadAgeMs: Ms.optional(),
        heartbeatMs: Ms.optional(),
        leaseMs: Ms.optional(),
      }),
    ),
  }),
  /** The server binaries that the run was given, and k6, each with its source. */
  event('programs', { programs: list(Program) }),
  /** The version that the load generator reports, and the thresholds that it has judged. */
  event('k6', { version: z.string(), thresholds: list(ThresholdResult).optional() }),
  /** The scenario restarted a node outside of a procedure. The node served again at `to`. */
  event('restart', { node: z.string(), ...Span.shape }),
  /** A server has exited, and its service manager has scheduled a restart, or refuses further starts. */
  event('service-manager', { node: z.string(), decision: z.enum(['restarts', 'gives-up']) }),
  event('fault', InjectedFault.shape),
  /** A check that is independent of the injection confirmed the fault. */
  event('witnessed', { fault: z.number(), saw: z.string() }),
  event('not-witnessed', { fault: z.number(), saw: z.string() }),
  /** The harness began to heal a fault at `from`. `left` describes what it could not undo. */
  event('healed', { fault: z.number(), from: Ms, left: list(z.string()) }),
  /** One call of an incident's probe, which began at `from`. It has passed unless it has an `error`. */
  event('probe', { step: z.int(), from: Ms, error: z.string().optional() }),
  /** The probe keeps failing with `error` after the repair, and the run waits up to `withinMs` for it. */
  event('probe-wait', { step: z.int(), error: z.string(), withinMs: Ms }),
  /**
   * The scenario was repeated on a new cluster up to the incident `step`, without its repair. The
   * probe made these `calls` after the fault. `problem` says why that control did not get to its end.
   */
  event('control', {
    step: z.int(),
    issued: Ms.optional(),
    calls: list(ProbeCall),
    problem: list(z.string()).optional(),
  }),
  /** The probe has not passed for the hold time, although the run has waited for it since `from`. */
  event('probe-timeout', { step: z.int(), from: Ms }),
  /** A step of a procedure begins. Only the live report reads this event. */
  event('step-begun', {
    ...PerformedStep.pick({ procedure: true, origin: true, number: true, title: true }).shape,
    ...PerformedStep.pick({ file: true, label: true }).shape,
    line: z.int(),
  }),
  /**
   * A procedure of the user has stopped. These commands bring a new sandbox to the same state, and
   * the last command runs that procedure. With `needsScenario`, only the scenario leads there.
   */
  event('replay', {
    commands: list(
      z.strictObject({ name: z.enum(['inject', 'heal', 'runbook run']), args: list(z.string()) }),
    ),
    needsScenario: z.boolean(),
  }),
  event('step', {
    ...PerformedStep.shape,
    /** The exit status with which the step has failed. */
    exitCode: z.int().optional(),
    /** Why the step has failed. Further lines are advice. */
    why: z.string().optional(),
    /** The file and the numbered lines around a failure, with secrets masked. */
    excerpt: z.string().optional(),
    /** What the terminal showed, without secrets. */
    output: z.string().optional(),
    /** The commands of the step, before and after substitution, with secrets masked. */
    written: z.string().optional(),
    executed: z.string().optional(),
    substitutions: list(Substitution).optional(),
    /** When the commands below `!` ran, in Unix milliseconds on their host. */
    negated: list(Span).optional(),
  }),
  /** `vault-drill shell` begins to run this command in the sandbox. Its possible secrets are masked. */
  event('command', { text: z.string() }),
  /** A command of `vault-drill shell` has ended with an exit code other than 0. */
  event('command-failed', { text: z.string(), exitCode: z.int() }),
  /**
   * What `vault-drill status` would say about a watched sandbox, as read since `from`: its active
   * faults, its number of voters if a leader has told it, and its clusters if it has several.
   */
  event('sandbox-state', {
    from: Ms,
    faults: list(z.string()),
    voters: z.int().optional(),
    clusters: list(z.strictObject({ id: z.string(), nodes: list(z.string()) })).optional(),
  }),
  /** The log of a leader says that it gave up at `from`, because no quorum had responded within its lease. */
  event('lease-lost', { node: z.string(), from: Ms }),
  /** A fixed sleep in a scenario or procedure. */
  event('wait', Span.shape),
  /** A time in which vault-drill only prepared, checked or waited. The RPO leaves it out. */
  event('overhead', Span.shape),
  /** A time in which the drill read all that the cluster stores. Its latencies count toward no SLO. */
  event('inventory', Span.shape),
  /** Such a wait is taking some seconds. `what` is the condition that ends it. */
  event('waiting', { what: z.string() }),
  /**
   * A running server has not responded since `from`, and no fault explains that. `dump` is the path
   * of its goroutine dump in the scenario's folder, if it wrote one.
   */
  event('unresponsive', { node: z.string(), from: Ms, dump: PathBelow.optional() }),
  /**
   * A Raft snapshot was saved or restored; `sha256` ties a restore to the snapshot it used. A backup
   * that is older than the run has negative times.
   */
  event('snapshot', { ...Span.shape, sha256: z.string() }),
  event('restore', { ...Span.shape, sha256: z.string() }),
  /**
   * What the state before a fault has, at `from`, and the state after its repair lacks. `lost` has
   * the items of the scenario and the applications, and `reverted` the drill's own routine changes.
   */
  event('losses', { from: Ms, ...Losses.shape }),
  /** The backups that were saved before `from` count as `byMs` older: a drill waits for no schedule. */
  event('backups-aged', { from: Ms, byMs: Ms }),
  /**
   * The user's backup job has run. `tokenTtlMs` is set for a token that it keeps between runs, and
   * `secretIdTtlMs` for a secret ID that runs out, by its TTL or its number of uses.
   */
  event('backup-job', {
    hasRootToken: z.boolean(),
    tokenTtlMs: Ms.optional(),
    isRenewed: z.boolean().optional(),
    hasMaxTtl: z.boolean().optional(),
    secretIdTtlMs: Ms.optional(),
    isOnlyOnNodes: z.boolean(),
  }),
  /** A fault has destroyed these Kubernetes claims, which held backups. */
  event('backups-lost', { claims: list(z.string()) }),
  /** A write to a folder that will be deleted. It has the server's time if it was acknowledged. */
  event('marker-write', {
    folder: z.string(),
    from: Ms,
    valueId: z.int(),
    createdMs: z.number().optional(),
  }),
  /** A fault is about to delete this folder, with these versions. Paths include the mount. */
  event('deletion', { fault: z.number(), folder: z.string(), versions: list(SecretVersion) }),
  /** A client has read the folder that a fault deleted. `secrets` is unset if a request failed. */
  event('folder-read', {
    fault: z.number(),
    from: Ms,
    secrets: list(z.strictObject({ key: z.string(), valueId: z.int() })).optional(),
  }),
  /** These CronJobs existed after a procedure. They may store a backup at any time. */
  event('cron-jobs', {
    jobs: list(z.strictObject({ namespace: z.string(), name: z.string(), schedule: z.string() })),
  }),
  /** New hosts were provisioned. */
  event('provisioned', { nodes: list(z.string()) }),
  /** DNS leads clients to this region from now on. */
  event('dns', { region: z.string(), nodes: list(z.string()) }),
  event('check', CheckResult.shape),
  /**
   * An application instance changed its state. `saw` holds the output of its health check, or the
   * images of a new instance.
   */
  event('application', {
    ...INSTANCE_FIELDS,
    change: z.enum(['started', 'restarted', 'redeployed', 'passes', 'fails']),
    saw: z.string(),
  }),
  /** The symptoms of an instance's last downtime. `saw` holds its output at that time. */
  event('application-end', {
    ...INSTANCE_FIELDS,
    symptoms: list(z.enum(SYMPTOMS)),
    saw: z.string(),
  }),
  /** An alert changed its state. `procedure` is the runbook procedure to which it links. */
  event('alert', { ...DeliveredAlert.shape, procedure: z.string() }),
  event('note', { text: z.string() }),
  /** The target's explanation of the current outage, with a hint. */
  event('diagnosis', { text: z.string() }),
  /** A server has logged this error, or Kubernetes this warning about its pod, from `from` to `to`. A verdict quotes it for a failure. */
  event('server-error', {
    node: z.string(),
    ...Span.shape,
    text: z.string(),
    /** It is a warning, or an error that every outage causes, such as an unreachable peer. */
    isSymptom: z.literal(true).optional(),
  }),
  event('doubt', {
    kind: z.enum(DOUBTS),
    text: z.string(),
    explanation: list(z.string()).optional(),
  }),
  /**
   * What ended a phase early. `assertion`: an `assert` in the code of the scenario failed.
   * `unsteady`: a request failed just before a fault, which was therefore not injected.
   */
  event('error', {
    blame: Blame,
    kind: z.enum([
      'timeout',
      'step-failed',
      'postcondition',
      'assertion',
      'unsteady',
      'storage',
      'other',
    ]),
    /** One line on what has happened, and where. */
    message: z.string(),
    /** The details of `message`. Each item becomes a sentence. */
    explanation: list(z.string()).optional(),
    /** The error came out of a function of the user's scenario. */
    isOfUserCode: z.literal(true).optional(),
    /** The step's output says that Vault had no leader, or did not respond. */
    showsOutage: z.literal(true).optional(),
    /** The length of the wait that ran out, if it is known. */
    waitedMs: Ms.optional(),
    /** The last lines that the failed command has printed, or the further lines of a message. */
    output: z.string().optional(),
    /** The numbered lines around the failed command or statement. */
    excerpt: z.string().optional(),
    /** What to do. */
    hint: z.string().optional(),
  }),
])
export type CommonEvent = z.infer<typeof CommonEvent>

/**
 * A kind of run adds the types of its own events to this interface, with `declare module`.
 * @public
 */
export interface EventGroups {
  common: CommonEvent
}

/** One line of `events.jsonl`. */
export type Event = EventGroups[keyof EventGroups]
export type EventOf<Type extends Event['type']> = Extract<Event, { type: Type }>
/** An event without its timestamp, which `EventLog` adds. */
export type EventBody = { [Type in Event['type']]: Omit<EventOf<Type>, 'at'> }[Event['type']]

/**
 * - `write`: creates one new secret after the other through the balancer; each must survive
 * - `read`: reads the newest of these through the balancer
 * - `fresh`: reads through the balancer with a new connection each time
 * - `register`: reads, writes, conditional writes and deletes on shared secrets
 * - `standby`: reads the secrets of `write` directly at each standby
 * - `health`: asks each node's `sys/health`
 * - `read-back`: after recovery another process reads every secret from the leader
 */
const Lane = z.enum(['write', 'read', 'fresh', 'register', 'standby', 'health', 'read-back'])
export type Lane = z.infer<typeof Lane>

/** One request of a client. */
export const Operation = z.strictObject({
  id: z.number(),
  /** The client's name. Each client has at most one request in flight. */
  client: z.string(),
  /** The workload of the client; see `drill/traffic/clients.ts`. */
  lane: Lane,
  f: z.enum(['write', 'read', 'delete', 'health']),
  /** Path below the folder of the clients, or the node's name for `health`. */
  key: z.string(),
  /** The recipient of the request: `balancer` or a node. */
  via: z.string(),
  /**
   * The Raft ID of the node that served the request, from the header `X-Vault-Raft-Node-ID`. A
   * forwarded request has the leader's ID. The `health` requests link each ID to a node's name.
   * Only drills record it.
   */
  nodeId: z.string().optional(),
  /** The region that DNS returned, if the cluster has two. */
  region: z.string().optional(),
  /** The value written or read, or `null` if the secret is absent or deleted. */
  value: z.string().nullish(),
  /** KV version that the response named. */
  version: z.number().optional(),
  /** The check-and-set version. With 0, the secret must not exist yet. */
  cas: z.number().optional(),
  /** The scheduled send time. `call - due` is the delay caused by the client's host. */
  due: Ms,
  call: Ms,
  /** When the request completed. Unset if the run ended first. */
  end: Ms.optional(),
  /**
   * Whether the request was applied (`ok`), failed its check-and-set (`conflict`), was certainly
   * not applied (`refused`), or may have been applied (`unknown`). See `runner/outcome.ts`.
   */
  outcome: z.enum(['ok', 'conflict', 'refused', 'unknown']),
  status: z.number().optional(),
  error: z.string().optional(),
})
export type Operation = z.infer<typeof Operation>

/** The load of the container host during about one second. Shares range from 0 to 1. */
export const HostSample = z.strictObject({
  /** The start of the sampled interval. The default is one second before `at`. */
  from: Ms.optional(),
  at: Ms,
  /** The worst delay of a timer in a container. If it exceeds 250 ms, `at` is the stall's end. */
  delayMs: Ms,
  /** The idle share of all CPUs. */
  idle: z.number(),
  /** The share of all CPUs that the hypervisor took. */
  steal: z.number().optional(),
  /** The CPU share of unrelated processes: not this cluster, vault-drill, Docker or the kernel. */
  foreign: z.number().optional(),
  /** The share of the time in which any task waited for a CPU (Linux PSI). */
  pressure: z.number().optional(),
  /** The latency of a small synchronous disk write, typically 1 ms. */
  diskMs: Ms,
})
export type HostSample = z.infer<typeof HostSample>

/** One request of k6, sent at `at`. */
const LoadSample = z.strictObject({
  at: Ms,
  ms: Ms,
  /** The request's tag `operation`, or else `read`, `write` or `list`. */
  operation: z.string(),
  ok: z.boolean(),
  /** Why the request has failed: an HTTP status, `timeout`, or `error` with the code of k6. */
  failure: z.string().optional(),
  /** The tag filters of the script's thresholds that select this request. */
  filters: list(z.string()).optional(),
})
export type LoadSample = z.infer<typeof LoadSample>

/** Iterations that k6 could not start in time: all its users were still waiting for responses. */
const LoadDropped = z.strictObject({ at: Ms, dropped: z.number() })

/**
 * A check (1 if it has passed) or a value of a Trend, if a threshold judges that metric. It belongs
 * to the time from the virtual user's last request, at `at`, until k6 has recorded it.
 */
const LoadMetric = z.strictObject({
  at: Ms,
  to: Ms,
  metric: z.string(),
  value: z.number(),
  /** The name of a check that has failed, masked and shortened. */
  check: z.string().optional(),
  filters: list(z.string()).optional(),
})

/**
 * An `exception` of an iteration that began at `at`, or a failed `check` that no threshold covers.
 * `text` is the exception or the name of the check, masked and shortened.
 */
const LoadProblem = z.strictObject({
  at: Ms,
  to: Ms,
  problem: z.enum(['exception', 'check']),
  text: z.string(),
})
export type LoadProblem = z.infer<typeof LoadProblem>

/** One line of `load.jsonl.gz`. */
export const LoadLine = z.union([LoadSample, LoadDropped, LoadMetric, LoadProblem])
export type LoadLine = z.infer<typeof LoadLine>

export const hashPlan = (folder: string): string =>
  hash('sha256', readFileSync(join(folder, 'plan.json')))

/** The title of a check, with an id where code has to find the check. */
export type CheckTitle = string | { readonly id: string; readonly title: string }

export const normalizeCheckTitle = (about: CheckTitle): Pick<EventOf<'check'>, 'id' | 'title'> =>
  typeof about === 'string' ? { title: about } : about
