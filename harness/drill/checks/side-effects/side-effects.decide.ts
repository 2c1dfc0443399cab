import { isDeepStrictEqual } from 'node:util'
import { seconds } from '../../../lib/time.ts'
import { NeverHappened, NotYet, until } from '../../../lib/until.ts'
import { ofType } from '../../../verdict/judge/timeline.ts'
import { type Change, type ChangeRule, covers, Part } from '../../../verdict/record/changes.ts'
import type { Event, EventBody } from '../../../verdict/record/record.ts'
import type { Plan } from '../../record/plan.ts'
import { POSTCONDITIONS } from '../postconditions/table.ts'
import { checkSideEffects } from './changes.decide.ts'
import type { Items } from './inventory.decide.ts'
import { IN_SNAPSHOT, type Inventory } from './inventory.ts'

/** Procedures that have run since a part was last compared, and when the first one began. */
type Window = { readonly from: number; readonly procedures: Set<string> }

type Parts = {
  readonly plan: Pick<Plan, 'sideEffects'>
  readonly events: { all: readonly Event[]; clock: { now(): number }; add(event: EventBody): void }
  readonly read: () => Promise<Inventory>
}

/** A procedure may end during an election. */
export const READABLE_WITHIN_MS = seconds(20)

/**
 * Finds what procedures change besides their job. Nothing is read during a recovery: the baseline of a
 * repair is from before its fault, and the comparison waits until no further procedure follows. What the
 * faults themselves change is left out. After a restore, an item may also be as it was at the snapshot.
 * It needs the root token, so it does nothing on the user's own cluster.
 */
export class SideEffects {
  readonly #parts: Parts
  readonly #events: Parts['events']
  readonly #readings: (Inventory & { readonly at: number })[] = []
  readonly #baseline: Partial<Record<Part, Items>> = {}
  readonly #windows = new Map<Part, Window>()
  readonly #ofFaults: ChangeRule[] = []

  constructor(parts: Parts) {
    this.#parts = parts
    this.#events = parts.events
  }

  /** Reads a new baseline. A part that cannot be read, or is yet to be compared, keeps its old one. */
  async sample(): Promise<void> {
    const { items } = await this.#read()
    for (const part of Part.options) {
      if (items[part] && !this.#windows.has(part)) this.#baseline[part] = items[part]
    }
  }

  /** Leaves out what a fault or its healing changes, for the rest of the run. */
  exclude(changes: readonly ChangeRule[] = []): void {
    this.#ofFaults.push(...changes)
  }

  /** Attributes all changes from now until the next comparison to this procedure. */
  async track(procedure: string, isRepair: boolean): Promise<void> {
    if (!isRepair || this.#readings.length === 0) await this.sample()
    const from = this.#events.clock.now()
    for (const part of Part.options) {
      const window = this.#windows.get(part) ?? { from, procedures: new Set() }
      this.#windows.set(part, window)
      window.procedures.add(procedure)
    }
  }

  /**
   * Compares what can be compared now. Call it before anything but a procedure changes the cluster.
   * Unreadable parts wait for a later call. So do changed Raft peers: a new one votes only after a while.
   */
  async compare(signal: AbortSignal, withinMs: number): Promise<void> {
    if (this.#windows.size === 0) return
    const inventory = await this.#readWithin(withinMs, signal)
    const isReady = (part: Part) =>
      inventory.items[part] &&
      (part !== 'raft-peers' || this.#changesOf(part, inventory).length === 0)
    this.#record([...this.#windows.keys()].filter(isReady), inventory)
  }

  /**
   * Compares all that is left, at the end of a run. What cannot be read is recorded as such.
   * @param isServed `false`: the cluster is broken, and it does not wait for a leader
   */
  async conclude(signal: AbortSignal, isServed: boolean): Promise<void> {
    if (this.#windows.size === 0) return
    const inventory = await this.#readWithin(isServed ? READABLE_WITHIN_MS : 0, signal)
    this.#record([...this.#windows.keys()], inventory)
  }

  async #read(): Promise<Inventory> {
    const inventory = await this.#parts.read()
    this.#readings.push({ ...inventory, at: this.#events.clock.now() })
    return inventory
  }

  /** Returns the last reading, also when it is incomplete. */
  async #readWithin(withinMs: number, signal: AbortSignal): Promise<Inventory> {
    const readAll = async () => {
      const [why] = Object.values((await this.#read()).unread)
      if (why !== undefined) throw new NotYet(why)
    }
    await until('all parts are read', readAll, { withinMs, everyMs: 500, signal }).catch(
      (error) => {
        if (!(error instanceof NeverHappened)) throw error
      },
    )
    return this.#readings.at(-1) as Inventory
  }

  /** Records one event for the parts that the same procedures may have changed. */
  #record(parts: readonly Part[], inventory: Inventory): void {
    const proceduresOf = (part: Part) => [...(this.#windows.get(part)?.procedures ?? [])]
    for (const group of Map.groupBy(parts, (part) => proceduresOf(part).join()).values()) {
      const procedures = proceduresOf(group[0] as Part)
      const unread = group.flatMap((part) => {
        const why = this.#baseline[part] ? inventory.unread[part] : 'it could not be read before'
        return why === undefined ? [] : { part, why }
      })
      const changes = group
        .flatMap((part) => this.#changesOf(part, inventory))
        .map((change) => ({ ...change, meant: this.#whoMeant(change, procedures) }))
      this.#events.add(checkSideEffects({ procedures, changes, unread }))
    }
    for (const part of parts) {
      this.#windows.delete(part)
      if (inventory.items[part]) this.#baseline[part] = inventory.items[part]
    }
  }

  #changesOf(part: Part, { items }: Inventory): readonly Change[] {
    const [before, after] = [this.#baseline[part], items[part]]
    if (before === undefined || after === undefined) return []
    const isScheduled = ofType(this.#events.all, 'cron-jobs').length > 0
    const ofOthers = isScheduled ? [...this.#ofFaults, 'adds backups'] : this.#ofFaults
    return findChanges(part, [before, ...this.#atSnapshots(part)], after)
      .filter((change) => !ofOthers.some((rule) => covers(rule, change)))
      .map((change) => (part === 'kms-keys' ? this.#withAlias(change) : change))
  }

  /** The readings just before and after each snapshot that the procedures have restored. */
  #atSnapshots(part: Part): readonly Items[] {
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

  /** The ID of a key means nothing to a reader. */
  #withAlias(change: Change): Change {
    const aliases = Object.entries(this.#baseline['kms-aliases'] ?? {})
    const [name = change.name] = aliases.find(([, { key }]) => key === change.name) ?? []
    return { ...change, name }
  }

  #whoMeant(change: Change, procedures: readonly string[]): 'job' | 'declared' | 'no' {
    const isIn = (rulesOf: (procedure: string) => readonly string[] | undefined) =>
      procedures.some((procedure) => rulesOf(procedure)?.some((rule) => covers(rule, change)))
    if (isIn((procedure) => POSTCONDITIONS[procedure]?.changes)) return 'job'
    return isIn((procedure) => this.#parts.plan.sideEffects?.[procedure]) ? 'declared' : 'no'
  }
}

/**
 * The items of a part that are as in none of the baselines.
 * @param baselines the states that are no change. A change is described against the first one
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
