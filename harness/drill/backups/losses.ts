import { randomBytes } from 'node:crypto'
import { type Cluster, NAMESPACE, RESERVED } from '../../cluster/cluster.ts'
import { bindPost, findRoutine, type OwnItem, type Post } from '../../cluster/routines.ts'
import { isSeeded } from '../../cluster/seed-mounts.ts'
import { inServingRegion } from '../../cluster/serving-region.ts'
import { VaultError } from '../../cluster/vault/api.ts'
import { listMounts, type Mount } from '../../cluster/vault/mounts.ts'
import { markForeign } from '../../lib/foreign-text.ts'
import { RequestFailed } from '../../lib/http.ts'
import { hasRole, PROCEDURES } from '../../runbook/procedure-table.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Reading } from '../checks/side-effects/inventory.ts'
import { STORE_PARTS, type StoreItems } from '../checks/store/parts.decide.ts'
import type { Plan } from '../record/plan.ts'
import { findLosses, mayRestore } from './losses.decide.ts'

type Parts = {
  readonly plan: Pick<Plan, 'steps'>
  readonly cluster: Cluster
  readonly events: EventLog
  readonly signal: AbortSignal
}

/** Every sandbox has these mounts. The RPO already measures what `secret/` loses. */
const OF_SANDBOX = ['secret/', `${NAMESPACE}/secret/`]

const nameMount = ({ namespace, path }: Mount): string => `${namespace}${path}`

/**
 * Finds out what a restore loses. Before a backup, it creates an item in each of the team's mounts,
 * and before the disaster it changes those items. It reads no store itself, but gets the readings of
 * the comparison of side effects. Each call precedes a new baseline of that comparison.
 */
export class LossWatch {
  readonly #parts: Parts
  readonly #stores: { readonly at: number; readonly items: StoreItems }[] = []
  /** The API paths of all that the drill has created. */
  readonly #own: string[] = []
  /** The items of the newest backup that are not changed yet. */
  #unchanged = new Map<Mount, OwnItem>()
  /** Why a mount has no routine change, by its path. */
  readonly #refusals = new Map<string, string>()
  /** The stores that were read up to the current incident's fault. */
  #earlier:
    | { readonly at: number; readonly count: number; readonly isExpected: boolean }
    | undefined

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Keeps the store of a reading, and returns that reading. */
  observe = (reading: Reading): Reading => {
    if (STORE_PARTS.every((part) => reading.items[part])) {
      const at = this.#parts.events.clock.now()
      this.#stores.push({ at, items: reading.items as StoreItems })
    }
    return reading
  }

  /** Creates the items if this planned procedure may take the backup that a step restores. */
  async beforeProcedure(procedure: string, step = Infinity): Promise<void> {
    const mayBeBackup = !PROCEDURES.has(procedure) && this.#own.length === 0
    if (!hasRole(procedure, 'backup') && !mayBeBackup) return
    if (!this.#parts.plan.steps.slice(step - 1).some(mayRestore)) return
    this.#unchanged = new Map()
    this.#refusals.clear()
    // A cluster may serve several scenarios, and each takes several backups.
    const name = `${RESERVED}-${randomBytes(3).toString('hex')}`
    await this.#inEach(await this.#chooseMounts(), async (mount, post) => {
      const item = await findRoutine(mount)?.(post, name)
      if (item === undefined) return
      this.#unchanged.set(mount, item)
      this.#own.push(`${nameMount(mount)}${item.path}`)
    })
  }

  /**
   * Makes the routine changes if this step may restore a backup.
   * @param read reads the state before the fault
   */
  async beforeFault(step: number | undefined, read: () => Promise<void>): Promise<void> {
    const { plan, events } = this.#parts
    this.afterRepair()
    const planned = plan.steps[(step ?? 0) - 1]
    const isExpected = planned !== undefined && mayRestore(planned)
    if (isExpected) {
      const items = this.#unchanged
      this.#unchanged = new Map()
      await this.#inEach([...items.keys()], async (mount, post) => items.get(mount)?.change(post))
    }
    const { length } = this.#stores
    await read()
    if (this.#stores.length === length) return
    this.#earlier = { at: events.clock.now(), count: this.#stores.length, isExpected }
  }

  /** Records the losses since the last fault, if its repair may have restored a backup. */
  afterRepair(): void {
    const { cluster, events } = this.#parts
    const [earlier, restored] = [this.#earlier, this.#stores.at(-1)]
    this.#earlier = undefined
    if (earlier === undefined || restored === undefined || restored.at <= earlier.at) return
    const restores = ofType(events.all, 'restore').filter(({ from }) => from > earlier.at)
    if (restores.length === 0 ? !earlier.isExpected : restores.some(({ to }) => to > restored.at)) {
      return
    }
    const now = cluster.now()
    const losses = findLosses({
      earlier: this.#stores.slice(0, earlier.count).map(({ items }) => items),
      restored: restored.items,
      own: this.#own,
      faultAt: now - (events.clock.now() - earlier.at),
      now,
    })
    const refused = [...this.#refusals].sort().map(([mount, why]) => ({ mount, why }))
    events.add({ type: 'losses', from: earlier.at, ...losses, refused })
  }

  /** Returns the team's mounts that have a routine, or else the seeded ones. */
  async #chooseMounts(): Promise<readonly Mount[]> {
    const all = await inServingRegion(this.#parts.cluster, (serving) =>
      listMounts(serving.vault('balancer')),
    ).catch((error) => this.#noteRefusal('sys/mounts', error))
    const { own = [], seeded = [] } = Object.groupBy(
      (all ?? []).filter((mount) => findRoutine(mount) && !OF_SANDBOX.includes(nameMount(mount))),
      (mount) => (isSeeded(nameMount(mount)) ? 'seeded' : 'own'),
    )
    return own.length > 0 ? own : seeded
  }

  async #inEach(
    mounts: readonly Mount[],
    act: (mount: Mount, post: Post) => Promise<unknown>,
  ): Promise<void> {
    const { cluster, signal } = this.#parts
    if (mounts.length === 0) return
    await inServingRegion(cluster, (serving) => {
      const actIn = (mount: Mount) =>
        act(mount, bindPost(serving.vault('balancer'), mount.url, { signal })).catch((error) =>
          this.#noteRefusal(nameMount(mount), error),
        )
      return Promise.all(mounts.map(actIn))
    })
  }

  #noteRefusal(mount: string, error: unknown): undefined {
    this.#parts.signal.throwIfAborted()
    if (!(error instanceof VaultError || error instanceof RequestFailed)) throw error
    const said = error instanceof VaultError ? error.errors.join('; ') : ''
    const why = said
      .replace(/^1 error occurred:\s*\*/, '')
      .replaceAll(/\s+/g, ' ')
      .trim()
    this.#refusals.set(mount, why ? markForeign(why) : error.message)
  }
}
