import { isDeepStrictEqual } from 'node:util'
import { seconds } from '../../../lib/time.ts'
import { getErrorMessage, ignoreTimeout, isBug, NotYet, until } from '../../../lib/until.ts'
import { PROCEDURES } from '../../../runbook/procedure-table.ts'
import { ofType } from '../../../verdict/judge/timeline.ts'
import { type Change, type ChangeRule, covers, type Part } from '../../../verdict/record/changes.ts'
import type { Event, EventBody } from '../../../verdict/record/record.ts'
import type { Plan } from '../../record/plan.ts'
import { checkSideEffects } from './changes.decide.ts'
import type { Items } from './inventory.decide.ts'
import { IN_SNAPSHOT, READ_PARTS, type Reading } from './inventory.ts'

/** Procedures that have run since a part was last compared, and when the first one began. */
type Window = { readonly from: number; readonly procedures: Set<string> }

type Parts = {
  readonly plan: Pick<Plan, 'sideEffects'>
  readonly events: { all: readonly Event[]; clock: { now(): number }; add(event: EventBody): void }
  readonly read: () => Promise<Reading>
  /** Finds the lasting changes that the user's procedures have written since a time of the run. */
  readonly readWrites: (sinceMs: number, earlier: readonly Reading[]) => Promise<readonly Change[]>
}

/** How long to retry reading the inventory, because a procedure may end during an election. */
export const READABLE_WITHIN_MS = seconds(20)

/** Smoke tests, deployments and applications add data to the mounts, and nothing is lost by that. */
const NEW_DATA: readonly ChangeRule[] = ['adds secrets', 'adds entries']

/**
 * Compares inventories to find what procedures change besides their job. The baseline of a repair is
 * from before its fault, so that nothing is read during the recovery. Changes by faults are ignored.
 * After a restore, an item may also have its state from the snapshot.
 */
export class SideEffects {
  readonly #parts: Parts
  readonly #events: Parts['events']
  readonly #readings: (Reading & { readonly at: number })[] = []
  readonly #baseline: Partial<Record<Part, Items>> = {}
  readonly #windows = new Map<Part, Window>()
  #writes: Window | undefined
  readonly #excluded = [...NEW_DATA]

  constructor(parts: Parts) {
    this.#parts = parts
    this.#events = parts.events
  }

  /** Reads a new baseline, except for parts that are unreadable or still await their comparison. */
  async sample(): Promise<void> {
    const { items } = await this.#read()
    for (const part of READ_PARTS) {
      if (items[part] && !this.#windows.has(part)) this.#baseline[part] = items[part]
    }
  }

  /** Leaves out what a fault or its healing changes, for the rest of the run. */
  exclude(changes: readonly ChangeRule[] = []): void {
    this.#excluded.push(...changes)
  }

  /** Attributes all changes from now until the next comparison to this procedure. */
  async track(procedure: string, isRepair: boolean): Promise<void> {
    if (!isRepair || this.#readings.length === 0) await this.sample()
    const from = this.#events.clock.now()
    this.#writes ??= { from, procedures: new Set() }
    this.#writes.procedures.add(procedure)
    for (const part of READ_PARTS) {
      const window = this.#windows.get(part) ?? { from, procedures: new Set() }
      this.#windows.set(part, window)
      window.procedures.add(procedure)
    }
  }

  /**
   * Compares the readable parts, and leaves the others for a later call. Changed Raft peers are left
   * too, because a new peer becomes a voter only after a while.
   */
  async compare(signal: AbortSignal, withinMs: number): Promise<void> {
    if (this.#windows.size === 0) return
    const inventory = await this.#readWithin(withinMs, signal)
    await this.#compareWrites(false)
    const isReady = (part: Part) =>
      inventory.items[part] &&
      (part !== 'raft-peers' || this.#listChanges(part, inventory).length === 0)
    this.#record([...this.#windows.keys()].filter(isReady), inventory)
  }

  /**
   * Compares all remaining parts at the end of a run, and records unreadable ones as not checked.
   * @param isServed if `false`, the cluster is broken, so failed reads are not retried
   */
  async conclude(signal: AbortSignal, isServed: boolean): Promise<void> {
    if (this.#windows.size === 0 && this.#writes === undefined) return
    const inventory = await this.#readWithin(isServed ? READABLE_WITHIN_MS : 0, signal)
    await this.#compareWrites(true)
    this.#record([...this.#windows.keys()], inventory)
  }

  /** Records the lasting writes. If they cannot be read, only the last attempt records that. */
  async #compareWrites(isLastAttempt: boolean): Promise<void> {
    if (this.#writes === undefined) return
    const { from } = this.#writes
    const procedures = [...this.#writes.procedures]
    try {
      const earlier = this.#readings.filter(({ at }) => at <= from)
      const changes = (await this.#parts.readWrites(from, earlier)).map((change) => {
        return { ...change, meant: this.#classifyIntent(change, procedures) }
      })
      if (changes.length > 0)
        this.#events.add(checkSideEffects({ procedures, changes, unread: [] }))
    } catch (error) {
      if (isBug(error)) throw error
      if (!isLastAttempt) return
      const unread = [{ part: 'settings', why: getErrorMessage(error) }] as const
      this.#events.add(checkSideEffects({ procedures, changes: [], unread }))
    }
    this.#writes = undefined
  }

  async #read(): Promise<Reading> {
    const inventory = await this.#parts.read()
    this.#readings.push({ ...inventory, at: this.#events.clock.now() })
    return inventory
  }

  /** Retries until all parts are read or the timeout expires, and returns the last reading. */
  async #readWithin(withinMs: number, signal: AbortSignal): Promise<Reading> {
    const readAll = async () => {
      const [why] = Object.values((await this.#read()).unread)
      if (why !== undefined) throw new NotYet(why)
    }
    const wait = { withinMs, everyMs: 500, signal }
    await until('all parts are read', readAll, wait).catch(ignoreTimeout)
    return this.#readings.at(-1) as Reading
  }

  /**
   * Records the side effects, in one event for each set of procedures that may have caused them.
   */
  #record(parts: readonly Part[], inventory: Reading): void {
    const listWindowProcedures = (part: Part) => [...(this.#windows.get(part)?.procedures ?? [])]
    for (const group of Map.groupBy(parts, (part) => listWindowProcedures(part).join()).values()) {
      const procedures = listWindowProcedures(group[0] as Part)
      const unread = group.flatMap((part) => {
        const why = this.#baseline[part]
          ? inventory.unread[part]
          : 'the state before the procedure could not be read'
        return why === undefined ? [] : { part, why }
      })
      const changes = group
        .flatMap((part) => this.#listChanges(part, inventory))
        .map((change) => ({ ...change, meant: this.#classifyIntent(change, procedures) }))
      this.#events.add(checkSideEffects({ procedures, changes, unread }))
    }
    for (const part of parts) {
      this.#windows.delete(part)
      if (inventory.items[part]) this.#baseline[part] = inventory.items[part]
    }
  }

  #listChanges(part: Part, { items }: Reading): readonly Change[] {
    const [before, after] = [this.#baseline[part], items[part]]
    if (before === undefined || after === undefined) return []
    const isScheduled = ofType(this.#events.all, 'cron-jobs').length > 0
    const ofOthers = isScheduled ? [...this.#excluded, 'adds backups'] : this.#excluded
    return findChanges(part, [before, ...this.#findSnapshotStates(part)], after)
      .filter((change) => !ofOthers.some((rule) => covers(rule, change)))
      .map((change) => (part === 'kms-keys' ? this.#withAlias(change) : change))
  }

  /** Returns the readings just before and after each snapshot that the procedures have restored. */
  #findSnapshotStates(part: Part): readonly Items[] {
    if (!(part in IN_SNAPSHOT)) return []
    const { from = 0 } = this.#windows.get(part) ?? {}
    const earlier = this.#readings.filter(({ at, items }) => at <= from && items[part])
    const restores = ofType(this.#events.all, 'restore').filter(({ at }) => at >= from)
    return ofType(this.#events.all, 'snapshot')
      .filter(({ sha256 }) => restores.some((restore) => restore.sha256 === sha256))
      .flatMap(({ to }) => [
        earlier.findLast(({ at }) => at <= to),
        earlier.find(({ at }) => at > to),
      ])
      .map((reading) => reading?.items[part])
      .filter((items) => items !== undefined)
  }

  /** Replaces the ID of a KMS key with its alias, for readability. */
  #withAlias(change: Change): Change {
    const aliases = Object.entries(this.#baseline['kms-aliases'] ?? {})
    const [name = change.name] = aliases.find(([, { key }]) => key === change.name) ?? []
    return { ...change, name }
  }

  #classifyIntent(change: Change, procedures: readonly string[]): 'job' | 'declared' | 'no' {
    const isCovered = (getRules: (procedure: string) => readonly string[] | undefined) =>
      procedures.some((procedure) => getRules(procedure)?.some((rule) => covers(rule, change)))
    if (isCovered((procedure) => PROCEDURES.get(procedure)?.changes)) return 'job'
    return isCovered((procedure) => this.#parts.plan.sideEffects?.[procedure]) ? 'declared' : 'no'
  }
}

/**
 * Returns a change for each item that differs from all baselines.
 * @param baselines the accepted states; changes are described relative to the first
 */
export function findChanges(
  part: Part,
  baselines: readonly [Items, ...Items[]],
  after: Items,
): readonly Change[] {
  const names = new Set([...baselines, after].flatMap((items) => Object.keys(items)))
  return [...names].sort().flatMap((name): Change | [] => {
    const [was, is] = [baselines[0][name], after[name]]
    if (baselines.some((items) => isDeepStrictEqual(items[name], is))) return []
    if (is === undefined) return { verb: 'removes', part, name }
    if (was === undefined) return { verb: 'adds', part, name }
    const detail = Object.keys({ ...was, ...is })
      .filter((key) => !isDeepStrictEqual(was[key], is[key]))
      .map((key) => `${key} is ${is[key] ?? 'not set'}, was ${was[key] ?? 'not set'}`)
      .join('; ')
    return { verb: 'changes', part, name, detail }
  })
}
