import { type Capability, REQUIREMENTS } from '../../cluster/capabilities.ts'
import type { Cluster, ClusterWith } from '../../cluster/cluster.ts'
import { settleAll } from '../../lib/all-or-none.ts'
import { findSimilarNames } from '../../lib/nearest.ts'
import { describeLastSeen, NotYet, until, type Wait } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { findNode } from '../../project/network.ts'
import type { Incident } from '../../runbook/stubs/values.ts'
import type { Values } from '../../runbook/substitutions.ts'
import type { NetworkNames } from '../../spec/site-names.ts'
import { formatFaultName } from '../../verdict/judge/judgement.ts'
import type { ChangeRule } from '../../verdict/record/changes.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import type { Effect } from '../record/effects.ts'

/**
 * A fault as a scenario or a user requests it. Nothing happens until it is injected.
 * @example const fault: Fault = kill('leader')
 */
export type Fault = {
  readonly kind: FaultKind
  /** A {@link Selector}, which is resolved to hosts at the time of the injection. */
  readonly selector: string
  readonly settings: Settings
}

/**
 * Selects the hosts of a fault: `leader`, `standby` (one), `standbys`, `majority` (the leader and
 * enough standbys to lose the quorum), `all` (nodes), `first`, `second` or `third` (of
 * `site.hosts`), a node name, `balancer`, `operator`, or a comma-separated list. Each entry of a
 * list selects different hosts, so `standby,standby` selects two standbys. The compiler finds a
 * misspelled word. Node names are checked when the fault is planned.
 * @example const loseNodes = <const S extends string>(selector: Selector<S>) => incident(kill<S>(selector))
 */
export type Selector<S extends string> = [UnknownParts<S>] extends [never] ? S : SelectorPart

type SelectorPart = (typeof ROLES)[number] | `${string}${'-' | '.' | number}${string}`

type UnknownParts<S extends string> = string extends S
  ? never
  : S extends `${infer First},${infer Rest}`
    ? UnknownParts<First> | UnknownParts<Rest>
    : S extends ` ${infer Trimmed}`
      ? UnknownParts<Trimmed>
      : Exclude<S, SelectorPart>

type Settings = Readonly<Record<string, number | string>>

/** A fault whose selector is resolved. Each function of a {@link FaultKind} gets it. */
export type PlannedFault = {
  /** An ID that is unique within the cluster. It names resources such as a firewall chain. */
  readonly id: number
  readonly kind: FaultKind
  /** The selected hosts. Only a function has none. */
  readonly on: readonly string[]
  /** The validated settings, with the defaults filled in. */
  readonly settings: Settings
  /** The result of `prepare`. */
  readonly found: Found
}

type Found = Readonly<Record<string, string | number>>

/** Defines a fault: how to inject it, how to prove that it is active, and how to heal it. */
export type FaultKind<C extends Capability = never> = Needs<C> & {
  readonly name: string
  /** What has happened, as results name an incident: `{target} killed` becomes `leader killed`. */
  readonly incident: string
  /** One sentence that says what the fault does. */
  readonly description: string
  /** What the fault can harm. The plan derives from this which objectives can see it. */
  readonly affects: readonly [Effect, ...Effect[]]
  /** The useful selectors, for the documentation. The first one is the default. */
  readonly selectors: readonly [string, ...string[]]
  /** The settings that the fault accepts, with their defaults and bounds. */
  readonly settings?: Readonly<Record<string, Setting>>
  /** If set, the fault must be gone after the repair. Otherwise mitigating it is enough. */
  readonly isRepairable?: true
  /** Restarting the server ends the fault, so a service manager may end it without a procedure. */
  readonly endsWithRestart?: true
  /** The fault is over only when its hosts serve again. `endsWithRestart` implies that. */
  readonly endsWithService?: true
  /** Returns how old a backup must be to survive the fault. */
  readonly backupLagMs?: (fault: PlannedFault) => number
  /** The servers get no time to step down. A service manager restarts only a server that `crashed`. */
  readonly exit?: 'killed' | 'crashed'
  /** The selected hosts are gone, so a repair has to provision new hosts. */
  readonly destroysHosts?: true
  /** The fault cannot lose acknowledged writes, so clients send no burst of writes before it. */
  readonly keepsWrites?: true
  /** The selected nodes still reach each other and the clients, so the larger side keeps serving. */
  readonly splitsCluster?: true
  /** Whether the fault acts between nodes, and so does not apply to a single-node cluster. */
  isBetweenNodes?(fault: Pick<Fault, 'selector' | 'settings'>): boolean
  /** Returns the affected metric, for a fault that only an alert on that metric can detect. */
  getMetric?(settings: Settings): string
  /**
   * Lists the changes that injecting or healing makes, such as `adds audit-devices remote/`. They
   * do not count as side effects of a procedure.
   */
  changes?(cluster: ClusterWith<C>, fault: PlannedFault): readonly ChangeRule[]
  /** Collects what the other functions need, and starts their tools. Changes nothing else. */
  prepare?(cluster: ClusterWith<C>, fault: PlannedFault): Promise<Found> | Promise<void>
  inject(cluster: ClusterWith<C>, fault: PlannedFault): Promise<void>
  /** Returns one probe for each affected place. The probes must be independent of `inject`. */
  witness(cluster: ClusterWith<C>, fault: PlannedFault): readonly Probe[]
  /**
   * Returns probes for whether the fault is still active; defaults to `witness`. Define this if the
   * witness stays true after a repair, as "the old process is gone" does.
   */
  remains?(cluster: ClusterWith<C>, fault: PlannedFault): readonly Probe[]
  /**
   * Throws `NotYet` while the fault's own mechanism is broken. Define this if a repair can break that
   * mechanism by accident, and would then get the credit for the end of the fault.
   */
  checkMechanism?(cluster: ClusterWith<C>, fault: PlannedFault): Promise<void>
  /** Timeout of the witness in milliseconds; 30 s by default. */
  seenWithinMs?(fault: PlannedFault): number
  /**
   * Undoes the fault. Must be idempotent, and must work after a partial injection. If unset, only a
   * procedure can repair the fault.
   */
  heal?(cluster: ClusterWith<C>, fault: PlannedFault): Promise<void>
}

/** The capabilities that a fault uses. Its functions find them in `cluster.can`. */
type Needs<C extends Capability> = [C] extends [never]
  ? { readonly needs?: readonly Capability[] }
  : { readonly needs: readonly C[] }

/**
 * Checks that a fault is active in one place, and returns the evidence as a sentence for the report.
 * @throws {NotYet} if it is not active. Any other error means that the state is unknown.
 */
type Probe = () => Promise<string>

type Setting = {
  readonly default: number | string
  readonly description: string
  /** For a string setting, the values that the user may choose from. */
  readonly choices?: readonly string[]
  readonly min?: number
  readonly max?: number
}

/**
 * Creates a fault of a kind. The kind provides the defaults for the `Selector` and the settings.
 * @throws {WrongInput} for an unknown setting, or a value out of bounds
 */
export function aim(kind: FaultKind, selector = kind.selectors[0], settings: Settings = {}): Fault {
  const known = kind.settings ?? {}
  for (const name of Object.keys(settings)) {
    if (!(name in known)) {
      const names = Object.keys(known).join(', ')
      const hint = names ? `its settings are: ${names}` : 'this fault takes no settings'
      throw new WrongInput(`${kind.name} has no setting "${name}"; ${hint}`)
    }
  }
  const values = Object.entries(known).map(([name, setting]) => {
    const value = settings[name] ?? setting.default
    const { choices, min = 0, max = Number.MAX_SAFE_INTEGER } = setting
    if (choices?.includes(String(value)) === false) {
      throw new WrongInput(
        `the setting "${name}" of ${kind.name} must be ${choices.join(' or ')}, not "${value}"`,
      )
    }
    if (typeof setting.default === 'string') return [name, String(value)]
    const number = Number(value)
    if (value === '' || !(number >= min && number <= max)) {
      throw new WrongInput(
        `${kind.name} ${name}=${value}: give a number ${setting.max ? `from ${min} to ${max}` : `of at least ${min}`}`,
      )
    }
    return [name, number]
  })
  return { kind, selector, settings: Object.fromEntries(values) }
}

const ORDER = ['first', 'second', 'third'] as const

const ROLES = [
  'leader',
  'standby',
  'standbys',
  'majority',
  'all',
  ...ORDER,
  'balancer',
  'operator',
] as const

/**
 * Checks a selector against the nodes of a cluster, which are `names.hosts`.
 * @throws {WrongInput} with the nearest valid selector
 */
export function checkSelector(selector: string, names: NetworkNames): void {
  const known: readonly string[] = [...ROLES, ...names.hosts]
  const unknown = splitSelector(selector).find(
    (part) => !known.includes(findNode(part, names) ?? part),
  )
  if (unknown === undefined) {
    checkOverlap(selector, names)
    return
  }
  const [near] = findSimilarNames(unknown, ROLES)
  const hint = near === undefined ? 'use' : `did you mean ${near}? Use`
  throw new WrongInput(`unknown selector "${unknown}"; ${hint} one of: ${known.join(', ')}`)
}

/** @throws {WrongInput} if a list selects fewer hosts than it names, whichever node is the leader */
function checkOverlap(selector: string, names: NetworkNames): void {
  const selections = names.hosts.map((leader) => {
    const standbys = names.hosts.filter((node) => node !== leader)
    return selectHosts(selector, names, { leader, standbys })
  })
  if (selections.some(areDistinct) || splitSelector(selector).length === 1) return
  throw new WrongInput(
    selections.every(findRepeatedHost)
      ? `the selector "${selector}" selects a host twice; remove one of the entries that overlap`
      : `the selector "${selector}" needs more standbys than the cluster has, because each entry must select a different node; remove an entry`,
  )
}

const findRepeatedHost = (selected: readonly (readonly string[])[]): string | undefined =>
  selected.flat().find((host, i, all) => all.indexOf(host) < i)

const areDistinct = (selected: readonly (readonly string[])[]): boolean =>
  selected.every((hosts) => hosts.length > 0) &&
  new Set(selected.flat()).size === selected.flat().length

const BY_STANDBYS: readonly string[] = ['standby', 'standbys', 'majority']
const PEER_SELECTORS: readonly string[] = [...BY_STANDBYS, 'second', 'third']

/** Whether a fault needs a cluster of several nodes. */
export const needsPeers = (fault: Fault): boolean =>
  fault.kind.isBetweenNodes?.(fault) === true ||
  splitSelector(fault.selector).some((part) => PEER_SELECTORS.includes(part))

/** Splits a list such as `leader,standby`. */
const splitSelector = (selector: string): readonly string[] =>
  selector.split(',').map((part) => part.trim())

/**
 * Resolves the selector and prepares the fault, without changing the cluster.
 * @throws {WrongInput} if the fault cannot be injected, or is already active, in which case its
 * witness would prove nothing
 */
export async function planFault(cluster: Cluster, fault: Fault, id: number): Promise<PlannedFault> {
  const { kind, selector, settings } = fault
  const lacking = kind.needs?.find((name) => cluster.can[name] === undefined)
  if (lacking !== undefined) {
    const need = `the capability "${lacking}", which this cluster lacks: ${REQUIREMENTS[lacking]}`
    throw new WrongInput(`"${kind.name}" needs ${need}`)
  }
  if (cluster.nodes.length === 1 && needsPeers(fault)) {
    throw new WrongInput(
      `"${kind.name} ${selector}" needs at least 3 nodes, and this cluster has 1`,
    )
  }
  const chosen = { id, kind, on: await resolveSelector(cluster, selector), settings, found: {} }
  const planned = { ...chosen, found: (await kind.prepare?.(cluster, chosen)) ?? {} }
  const what = `the witness can tell whether ${formatPlannedFault(planned)} is active already`
  const { seen, missing } = await until(what, () => probe(cluster, planned), { withinMs: 15_000 })
  if (missing.length > 0) return planned
  throw new WrongInput(
    `${formatPlannedFault(planned)} is active already: ${summarizeProbes(seen)}. Heal or repair the fault before you inject it again`,
  )
}

/** Checks once where a fault is active. @throws if a probe cannot determine the state */
export const probe = (cluster: Cluster, fault: PlannedFault): Promise<ProbeResults> =>
  runProbes(fault.kind.remains?.(cluster, fault) ?? fault.kind.witness(cluster, fault))

type ProbeResults = { readonly seen: readonly string[]; readonly missing: readonly string[] }

async function runProbes(probes: readonly Probe[]): Promise<ProbeResults> {
  const results = probes.map(async (check) => {
    try {
      return { saw: await check() }
    } catch (error) {
      if (error instanceof NotYet) return { missing: error.message }
      throw error
    }
  })
  const all = await Promise.all(results)
  return {
    seen: all.flatMap(({ saw }) => saw ?? []),
    missing: all.flatMap(({ missing }) => missing ?? []),
  }
}

/** Waits until a fault is no longer active anywhere. @throws {WaitTimeoutError} on timeout */
export function waitUntilFaultGone(cluster: Cluster, fault: PlannedFault, wait: Wait) {
  const checkGone = async () => {
    const { seen } = await probe(cluster, fault)
    if (seen.length > 0) throw new NotYet(summarizeProbes(seen))
  }
  return until(`${formatPlannedFault(fault)} is over`, checkGone, wait)
}

/**
 * Injects planned faults concurrently, and waits until each one is witnessed everywhere. Events
 * record when each was issued and when it took effect.
 */
export async function injectFaults(
  cluster: Cluster,
  faults: readonly PlannedFault[],
  events: EventLog,
  signal?: AbortSignal,
): Promise<void> {
  const injections = faults.map(async (fault) => {
    const { id, kind, on } = fault
    for (const node of on) cluster.touched.add(node)
    const issued = events.clock.now()
    await kind.inject(cluster, fault)
    events.add({
      type: 'fault',
      fault: id,
      kind: kind.name,
      affects: kind.affects,
      nodes: on,
      issued,
      effective: events.clock.now(),
      isFinal: kind.heal === undefined,
      ...(kind.isRepairable && { isRepairable: true }),
      ...(kind.exit && { exit: kind.exit }),
      ...(kind.backupLagMs && { backupLagMs: kind.backupLagMs(fault) }),
      ...(kind.keepsWrites && { keepsWrites: true }),
      ...(kind.endsWithRestart && { endsWithRestart: true }),
      ...(kind.endsWithRestart && cluster.restartsServers && { endsByItself: true }),
    })
    const probeEverywhere = async () => {
      const { seen, missing } = await runProbes(kind.witness(cluster, fault))
      if (missing.length > 0) throw new NotYet(summarizeProbes(missing))
      return summarizeProbes(seen)
    }
    const wait = { withinMs: kind.seenWithinMs?.(fault) ?? 30_000, signal }
    await until(`a witness sees ${formatPlannedFault(fault)}`, probeEverywhere, wait).then(
      (saw) => events.add({ type: 'witnessed', fault: id, saw }),
      (error) => {
        signal?.throwIfAborted()
        events.add({ type: 'not-witnessed', fault: id, saw: describeLastSeen(error) })
      },
    )
  })
  // Wait for all, even if one fails: a pending injection could finish after the healing.
  await settleAll(injections)
}

/**
 * Heals all faults, and only then waits until each is gone, because one active fault can trigger
 * the witness of another. Never throws: failures are recorded and returned.
 * @param watchFault ends the wait for a fault that cannot end
 */
export async function healFaults(
  cluster: Cluster,
  faults: readonly PlannedFault[],
  events: EventLog,
  signal?: AbortSignal,
  watchFault?: (fault: PlannedFault) => Wait['findObstacle'],
): Promise<readonly string[]> {
  const healing: { fault: PlannedFault; from: number; undone: Promise<void> }[] = []
  // A server that starts without its KMS or its network exits again, so heal those first.
  for (const fault of faults.toSorted((a, b) => rank(a) - rank(b))) {
    const from = events.clock.now()
    const undone = fault.kind.heal?.(cluster, fault)
    if (undone !== undefined) healing.push({ fault, from, undone })
    await undone?.catch(() => {}) // reported below
  }
  const wait = { withinMs: 60_000, signal }
  const left = healing.map(async ({ fault, from, undone }) => {
    // Retry, because a fault may be healable only after healing another has started the server.
    const undo = async () => fault.kind.heal?.(cluster, fault)
    const again = () =>
      until(`${formatPlannedFault(fault)} is undone`, undo, { ...wait, everyMs: 1000 })
    const findObstacle = watchFault?.(fault)
    const gone = undone
      .catch(again)
      .then(() => waitUntilFaultGone(cluster, fault, { ...wait, findObstacle }))
    const failures = await gone.then(() => []).catch((error) => [describeLastSeen(error)])
    events.add({ type: 'healed', fault: fault.id, from, left: failures })
    return failures
  })
  return (await Promise.all(left)).flat()
}

const rank = ({ kind }: PlannedFault): number => (kind.isRepairable ? 1 : 0)

/** One for each node of a usual cluster. A partition has a probe for each link. */
const SHOWN_PROBES = 3

/** Joins what the first few probes have seen, and counts the rest. */
export function summarizeProbes(seen: readonly string[]): string {
  const hidden = seen.length - SHOWN_PROBES
  return [...seen.slice(0, SHOWN_PROBES), ...(hidden > 0 ? [`and ${hidden} more`] : [])].join('; ')
}

/** Formats a fault for messages, such as `"kill vault-1, vault-2"`. */
export const formatPlannedFault = ({ kind, on }: PlannedFault): string =>
  `"${formatFaultName({ kind: kind.name, affects: kind.affects, nodes: on })}"`

/** Maps each node to the result of `find`, or to ''. A helper for `prepare`. */
export async function findForEach(
  nodes: readonly string[],
  find: (node: string) => Promise<string | undefined>,
): Promise<Found> {
  const found = nodes.map(async (node) => [node, (await find(node)) ?? ''] as const)
  return Object.fromEntries(await Promise.all(found))
}

/** Starts the nodes' tool containers in `prepare`, so that they take no CPU during the fault. */
export async function startTools(cluster: Cluster, { on }: PlannedFault): Promise<void> {
  await Promise.all(on.map((host) => cluster.rootShell(host)))
}

async function resolveSelector(cluster: Cluster, selector: string): Promise<PlannedFault['on']> {
  const names = { ...cluster.names, hosts: cluster.nodes }
  checkSelector(selector, names)
  const parts = splitSelector(selector)
  // The other selectors must also work in a cluster that has no leader.
  const leader = parts.includes('leader') ? await cluster.waitForLeader() : ''
  const standbys = parts.some((part) => BY_STANDBYS.includes(part)) ? await cluster.standbys() : []
  const selected = selectHosts(selector, names, { leader, standbys })
  if (areDistinct(selected)) return selected.flat()
  if (selected.flat().length === 0) throw new WrongInput(`no running node matches "${selector}"`)
  const repeated = findRepeatedHost(selected)
  throw new WrongInput(
    repeated
      ? `the selector "${selector}" selects ${repeated} twice, because of that node's current role; use only roles, such as "leader,standby", or only node names`
      : `the selector "${selector}" needs more standbys than are running; start any stopped node, or remove an entry`,
  )
}

type Roles = { readonly leader: string; readonly standbys: readonly string[] }

/** Returns the hosts of each entry of a selector. `standby` takes a node that no other entry has. */
export function selectHosts(
  selector: string,
  names: NetworkNames,
  roles: Roles,
): readonly (readonly string[])[] {
  const fixed = splitSelector(selector).map((part) =>
    part === 'standby' ? undefined : selectFixedHosts(part, names, roles),
  )
  const free = roles.standbys.filter((node) => !fixed.flat().includes(node))
  return fixed.map((hosts) => hosts ?? free.splice(0, 1))
}

function selectFixedHosts(
  part: string,
  names: NetworkNames,
  { leader, standbys }: Roles,
): readonly string[] {
  const nodes = names.hosts
  if (part === 'all') return nodes
  if (part === 'standbys') return standbys
  if (part === 'leader') return [leader]
  if (part === 'majority') {
    const left = standbys.slice(0, (nodes.length - 1) / 2)
    return nodes.filter((node) => !left.includes(node))
  }
  return [nodes[(ORDER as readonly string[]).indexOf(part)] ?? findNode(part, names) ?? part]
}

/** Formats a fault as `inject` reads it, such as `latency leader ms=500`. */
export function describeFault({ kind, selector, settings }: Fault): string {
  // The first setting is the fault's main number, so it is shown even if it has its default.
  const pairs = Object.entries(settings)
    .filter(([name, value], i) => i === 0 || value !== kind.settings?.[name]?.default)
    .map(([name, value]) => `${name}=${value}`)
  return [formatFaultName({ ...kind, kind: kind.name, nodes: [selector] }), ...pairs].join(' ')
}

const TARGET_NAMES: Readonly<Record<string, string>> = {
  all: 'all nodes',
  first: 'first node',
  second: 'second node',
  third: 'third node',
  balancer: 'load balancer',
  operator: "operator's host",
}

/** Names an incident by its faults, such as `leader killed` or `2 standbys frozen + backup damaged`. */
export const nameIncident = (faults: readonly Fault[]): string =>
  faults
    .map(({ kind, selector }) => kind.incident.replace('{target}', nameTarget(selector)))
    .join(' + ')

function nameTarget(selector: string): string {
  const parts = Map.groupBy(splitSelector(selector), (part) => TARGET_NAMES[part] ?? part)
  const names = [...parts].map(([name, { length }]) => (length > 1 ? `${length} ${name}s` : name))
  return names.join(' and ')
}

/** Returns what the person on call is told about these faults. `values` are the procedure's. */
export function describeIncident(
  { nodes }: Cluster,
  faults: readonly PlannedFault[],
  values: Values,
): Incident {
  const deletion = faults.find(({ kind }) => kind.affects.includes('secrets'))
  return {
    failedNodes: nodes.filter((node) =>
      faults.some((each) => each !== deletion && each.on.includes(node)),
    ),
    deletedSecret: Object.keys(deletion?.found ?? {})[0]?.replace(/^[^/]+\//, '') ?? values.path,
  }
}
