/** Finds what a restore has undone, from the stores before the disaster and after the repair. */

import { count } from '../../lib/count.ts'
import { hasRole, PROCEDURES } from '../../runbook/procedure-table.ts'
import { PARTS } from '../../verdict/record/changes.ts'
import { type Loss, LossEffect, type Losses } from '../../verdict/record/losses.ts'
import { ABOUT, type About, type Item, isSame } from '../checks/store/item.ts'
import { STORE_PARTS, type StoreItems } from '../checks/store/parts.decide.ts'
import type { Plan } from '../record/plan.ts'

/** Whether a step may restore a whole cluster. After a loss of disks, any unknown procedure may. */
export function mayRestore({ affects, procedures }: Plan['steps'][number]): boolean {
  const restores = (name: string): boolean =>
    PROCEDURES.has(name) ? hasRole(name, 'restore', 'restore-in-place') : affects.includes('disks')
  return affects.includes('region') || (affects.length > 0 && procedures.some(restores))
}

export type States = {
  /** The stores since the scenario began. The last one is from just before the disaster. */
  readonly earlier: readonly StoreItems[]
  readonly restored: StoreItems
  /** The API paths of the items that the drill has created for its routine changes. */
  readonly own: readonly string[]
  /** Unix times in milliseconds, which tell an expiry from a loss. */
  readonly faultAt: number
  readonly now: number
}

/** One item that the restore has removed (`lost`), brought `back`, or `reverted` to an earlier state. */
type Undone = About & {
  readonly part: keyof StoreItems
  /** The name of the item, or of its owner. */
  readonly name: string
  readonly verb: 'lost' | 'back' | 'reverted'
  readonly before: Item | undefined
  readonly after: Item | undefined
}

/** Returns one line for each mount and effect, with the worst effects first. */
export function findLosses(states: States): Pick<Losses, 'lost' | 'reverted'> {
  const locate = createLocator([...states.earlier, states.restored])
  const toLines = (items: readonly Undone[]): readonly Loss[] => {
    const located = items.map((item) => ({ ...item, mount: locate(item), effect: classify(item) }))
    const groups = Map.groupBy(located, ({ mount, effect }) => `${mount} ${effect}`)
    return [...groups.values()]
      .map((all) => {
        const [{ mount, effect }] = all as [(typeof all)[number]]
        return { mount, effect, text: nameItems(all, mount), count: all.length }
      })
      .sort((a, b) => rank(a) - rank(b) || (a.mount < b.mount ? -1 : 1))
  }
  const undone = STORE_PARTS.flatMap((part) => listUndone(part, states))
  const isOfDrill = ({ name }: Undone) => states.own.includes(name) || OWN_NAME.test(name)
  // An item of a later backup is missing as a whole, which is not the routine change.
  const changed = undone.filter(({ name }) => states.own.includes(name))
  const reverted = toLines(changed).filter(({ effect }) => !GENERAL.includes(effect))
  return {
    lost: toLines(omitImplied(undone.filter((item) => !isOfDrill(item)))),
    reverted: reverted.map(({ mount, effect }) => ({ mount, effect })),
  }
}

/** The name of an item that the drill has created, such as the role that issues its certificate. */
const OWN_NAME = /\/vault-drill-[0-9a-f]{6}$/

const GENERAL: readonly LossEffect[] = ['lost', 'reverted', 'back', 'certificate-lost']

const rank = ({ effect }: Loss): number => LossEffect.options.indexOf(effect)

function listUndone(part: keyof StoreItems, states: States): readonly Undone[] {
  const { earlier, restored, faultAt, now } = states
  const last = earlier.at(-1)?.[part] ?? {}
  return Object.keys({ ...last, ...restored[part] })
    .sort()
    .flatMap((key): Undone | [] => {
      const [before, after] = [last[key], restored[part][key]]
      if (isSame(before, after)) return []
      const about = (before ?? after)?.[ABOUT] ?? {}
      // Since the restore, a client may have written another version with the same number.
      const isReplaced = about.noun === 'version' && before !== undefined && after !== undefined
      const verb = !after || isReplaced ? 'lost' : before ? 'reverted' : 'back'
      // A state that the cluster never had is the work of the repair or of a client.
      if (verb !== 'lost' && !earlier.some((items) => isSame(items[part][key], after))) return []
      // With a limited number of uses, an item has no time of expiry.
      if ((about.expiresAt || Infinity) <= (before ? faultAt : now)) return []
      // A write removes the versions beyond `max_versions`, which nobody has deleted.
      const oldestVersion = last[about.owner ?? '']?.[ABOUT]?.oldestVersion ?? 0
      if (isByServer(about) || (about.version ?? Infinity) < oldestVersion) return []
      return { ...about, part, name: about.owner ?? key, verb, before, after }
    })
}

/** A server creates a salt at its first use, and an entity at a login. It does so again. */
const isByServer = ({ noun, isFree }: About): boolean =>
  noun === 'internal key' || (noun === 'entity' && isFree === true)

/** A role stands for its secret IDs, and the lost version of a secret for the secret's new value. */
function omitImplied(all: readonly Undone[]): readonly Undone[] {
  const whole = new Set(all.flatMap((it) => (!it.owner && it.verb !== 'reverted' ? it.name : [])))
  const owners = new Set(all.flatMap(({ owner }) => owner ?? []))
  return all.filter(({ part, name, owner, verb }) =>
    owner ? !whole.has(owner) : !(part === 'secrets' && verb === 'reverted' && owners.has(name)),
  )
}

function classify({ part, noun, verb, before, after }: Undone): LossEffect {
  if (noun === 'certificate' && before?.state === 'revoked') return 'revocation-lost'
  if (noun === 'certificate' && verb === 'lost') return 'certificate-lost'
  if (noun === 'token' || noun === 'secret ID') return verb === 'lost' ? 'login-lost' : 'login-back'
  if (noun === 'lease' && verb === 'lost') return 'lease-lost'
  if (part === 'secrets') return verb === 'back' ? verb : 'secret-lost'
  // Besides a secret, only a transit key has versions.
  if (verb === 'lost' && (noun === 'version' || before?.['key material'])) return 'key-lost'
  const hasNewPassword = verb === 'reverted' && before?.PasswordHash !== after?.PasswordHash
  return hasNewPassword ? 'password-back' : verb
}

/** Returns a function that finds the API path of an item's mount. */
function createLocator(stores: readonly StoreItems[]): (item: Undone) => string {
  const list = (part: keyof StoreItems) => new Set(stores.flatMap((it) => Object.keys(it[part])))
  // The name of an auth method does not tell where its namespace ends.
  const methods = [...list('auth-methods')].flatMap((name) =>
    [...name.matchAll(/(?<=^|\/)(?!$)/g)].map(
      ({ index }) => `${name.slice(0, index)}auth/${name.slice(index)}`,
    ),
  )
  const mounts = [...list('secrets-engines'), ...methods].sort((a, b) => b.length - a.length)
  return ({ part, name }) => {
    if (part === 'root-tokens') return 'auth/token/'
    if (part !== 'entries' && part !== 'secrets' && part !== 'leases') return 'sys/'
    const builtIn = /^.*?\b(auth\/token|identity|sys)\//.exec(name)?.[0]
    return mounts.find((mount) => name.startsWith(mount)) ?? builtIn ?? 'sys/'
  }
}

const NAMED = 3

/** Returns a text such as `version 2 of "cards", 3 secret IDs of "shop", and 4 more`. */
function nameItems(items: readonly Undone[], mount: string): string {
  const groups = [...Map.groupBy(items, ({ part, name }) => `${part} ${name}`).values()]
  const named = groups.slice(0, NAMED).map((all) => {
    const [{ part, name, owner, label, noun = PARTS[part] }] = all as [Undone]
    const below = name.startsWith(mount) ? name.slice(mount.length) : name
    if (part === 'root-tokens') return count(all.length, 'root token')
    if (part === 'leases') return `${count(all.length, noun)} from ${below}`
    if (noun === 'certificate') return `${noun} ${below.replace('cert/', '').replaceAll('-', ':')}`
    const short = part === 'entries' ? below.replace(COLLECTION, '') : below
    if (owner === undefined) return `${noun} "${short}"`
    return `${all.length === 1 && label ? label : count(all.length, noun)} of "${short}"`
  })
  const more = groups.slice(NAMED).flat().length
  return [...named, ...(more > 0 ? [`and ${more.toLocaleString('en')} more`] : [])].join(', ')
}

/** The folder of a name, which its noun already says. */
const COLLECTION = /^(keys|roles?|users|groups|(entity|group)\/name)\//
