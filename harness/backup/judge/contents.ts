import { count } from '../../lib/count.ts'
import type { ObjectiveResult } from '../../verdict/record/verdict.ts'
import type { Contents, Item, SecretCounts, VaultMount } from '../record/contents.ts'

/** The number of destroyed secrets from which one mount can fail a test by itself. */
const MANY_DESTROYED = 10

export const CHECK = { kind: 'check', source: 'snapshot test', isInformational: false } as const

/** The result of one content check. `isShown` is true if the check was complete. */
type ContentResult = {
  readonly measured: string
  readonly problem: string
  /** The lines below the problem. */
  readonly explanation?: readonly string[]
  readonly isShown: boolean
}

/**
 * Judges the entries, the secrets, the other mounts and the policies of a restored server. A row that was not
 * checked in full is informational: it fails no test, and is no evidence.
 */
export function judgeContents(contents: Contents): readonly ObjectiveResult[] {
  const { upgrade } = contents
  const rows = [
    ['entries-read', 'all its entries can be read', 'reads all its entries', judgeEntries],
    ['secrets-read', 'its secrets can be read', 'reads its secrets', judgeSecrets],
    [
      'mounts-used',
      'its engines and auth methods work',
      'runs its engines and auth methods',
      judgeMounts,
    ],
    ['policies-parsed', 'its policies can be parsed', 'accepts its policies', judgePolicies],
  ] as const
  return rows.flatMap(([name, title, titleOfUpgrade, judge]): readonly ObjectiveResult[] => {
    const row = judge(contents)
    if (row === undefined) return []
    const { measured, problem, explanation, isShown } = row
    const label = upgrade ? `${upgrade} ${titleOfUpgrade}` : title
    const id = upgrade ? `upgrade-${name}` : name
    const about = { id, ...CHECK, label }
    if (problem) {
      const because = `${upgrade ? `${upgrade}: ` : ''}${problem}`
      const miss = { result: 'missed', reason: 'check', measured: problem, because } as const
      return [{ ...about, ...miss, ...(explanation && { explanation }) }]
    }
    if (isShown) return [{ ...about, result: 'met', measured }]
    const open = { result: 'inconclusive', isInformational: true, measured } as const
    return [{ ...about, ...open, label: `not fully checked whether ${label}` }]
  })
}

/** The number of damaged entries that a result names. */
const NAMED_ENTRIES = 6

function judgeEntries({ entries }: Contents): ContentResult | undefined {
  if (entries === undefined) return undefined
  const { stored, read, leftOut, removed, sealed, refused, damaged, named } = entries
  const parts = [
    [leftOut, 'belong to the seal or the server'],
    [removed, 'removed by the restored server'],
    [sealed, 'in a sealed namespace'],
    [refused, 'refused'],
  ] as const
  const others = parts.flatMap(([amount, what]) => (amount ? `${formatCount(amount)} ${what}` : []))
  const lines = named.slice(0, NAMED_ENTRIES).map(({ name, why }) => `${name} ${why}`)
  const more = damaged > lines.length ? [`${formatCount(damaged - lines.length)} more`] : []
  const share = `${formatCount(damaged)} of ${formatCount(stored)} stored entries`
  return {
    measured: [`${formatCount(read)} of ${formatCount(stored)} read`, ...others].join(', '),
    problem: damaged > 0 ? `${share} ${damaged > 1 ? 'are' : 'is'} damaged` : '',
    explanation: [...lines, ...more],
    isShown: sealed + refused === 0,
  }
}

function judgeSecrets({ access, mounts, isSample }: Contents): ContentResult {
  const stores = mounts.filter(({ secrets }) => secrets !== undefined)
  const total = sumSecrets(stores)
  const problems = stores.flatMap((mount) => findMountProblem(mount, isSample) ?? [])
  if (problems.length === 0 && isMostlyGone(total, isSample)) problems.push(describeLoss(total))
  const isOnlySealed = countUnread(sumSecrets(stores.filter(({ isSealed }) => !isSealed))) === 0
  const why = isOnlySealed ? 'in a sealed namespace' : WHY_NOT[access]
  const parts = [
    `${formatCount(total.returned)} of ${formatCount(total.stored)} values returned`,
    ...[
      [total.deleted, 'soft-deleted'] as const,
      [total.destroyed, 'destroyed'] as const,
      [countUnread(total), `not read (${isSample ? 'random sample' : why})`] as const,
    ].flatMap(([amount, what]) => (amount > 0 ? `${formatCount(amount)} ${what}` : [])),
  ]
  const seen = stores.filter((mount) => !isUnseen(mount))
  const each = seen.map(
    (mount) => `${formatMountPath(mount)} (${formatCount(sumSecrets([mount]).returned)})`,
  )
  // A sample is representative only if the token could list and read every secret.
  const isFairSample = isSample && total.denied === 0 && seen.every(isListed)
  return {
    measured: `${parts.join(', ')}${seen.length > 0 ? `; in ${joinFirstTen(each)}` : ''}`,
    problem: joinFirstTen(problems, '; '),
    // A mount that the token cannot see may hold uncounted KV v1 secrets.
    isShown:
      total.returned > 0 && !mounts.some(isUnseen) && (countUnread(total) === 0 || isFairSample),
  }
}

const WHY_NOT = {
  none: 'give a token with --token-fd, or recovery keys with --shares-fd',
  limited: 'the token lacks permission',
  mounts: 'the token lacks permission',
} as const

const isListed = ({ secrets }: VaultMount): boolean => secrets?.listed !== undefined

function findMountProblem(mount: VaultMount, isSample: boolean): string | undefined {
  const counts = sumSecrets([mount])
  const { stored, unreadable, destroyed } = counts
  const { listed = stored } = mount.secrets ?? {}
  const name = formatMountPath(mount)
  const error = mount.probe === undefined ? '' : `: ${mount.probe.text}`
  if (unreadable > 0) return `${count(unreadable, 'secret')} in ${name} cannot be read${error}`
  if (error) return `${name} cannot be listed${error}`
  if (listed !== stored) return `${name} lists ${listed} of the ${stored} secrets in the snapshot`
  const isLost = destroyed >= MANY_DESTROYED && isMostlyGone(counts, isSample)
  return isLost ? `in ${name}, ${describeLoss(counts)}` : undefined
}

/** Whether most values are destroyed, or none is left. Some soft deletion is normal. */
function isMostlyGone(counts: SecretCounts, isSample: boolean): boolean {
  const mayBeLeft = counts.returned + (isSample ? counts.denied : countUnread(counts))
  return counts.destroyed > mayBeLeft || (counts.deleted > 0 && mayBeLeft === 0)
}

const describeLoss = (counts: SecretCounts): string =>
  `${formatCount(counts.destroyed + counts.deleted)} of ${formatCount(countExamined(counts))} secrets have no value (${formatCount(counts.destroyed)} destroyed, ${formatCount(counts.deleted)} soft-deleted)`

function judgeMounts({ mounts }: Contents): ContentResult | undefined {
  const others = mounts.filter(({ secrets, probe }) => secrets === undefined && probe !== undefined)
  if (others.length === 0) return undefined
  const gaps = others.flatMap((mount) => describeGap(mount) ?? [])
  const used = others.filter(({ probe }) => probe?.outcome === 'used')
  const each = used.map((mount) => `${formatMountPath(mount)} (${mount.probe?.text})`)
  const open = gaps.length > 0 ? `not checked: ${joinFirstTen(gaps)}` : ''
  return {
    measured: [joinFirstTen(each), open].filter(Boolean).join('; '),
    problem: joinFirstTen(others.flatMap(listFailures), '; '),
    isShown: gaps.length === 0 && !mounts.some(isUnseen),
  }
}

function listFailures(mount: VaultMount): readonly string[] {
  const { outcome, text, items = [] } = mount.probe ?? {}
  const path = formatMountPath(mount)
  const failed = items.filter((item) => item.outcome === 'failed')
  if (failed[0]) return failed.map((item) => `the ${item.name} in ${path} fails: ${item.text}`)
  return outcome === 'failed' ? [`${path} cannot be used: ${text}`] : []
}

const isOpen = ({ outcome }: Pick<Item, 'outcome'>): boolean =>
  outcome === 'unchecked' || outcome === 'refused'

/** Names a mount with what was not checked in it, and why: `pki/ (2 roles: …)`. */
export function describeGap(mount: VaultMount): string | undefined {
  const { probe } = mount
  if (probe === undefined) return undefined
  const { items = [], untried = 0, unsuitable = 0, folders = 0 } = probe
  const groups = Map.groupBy(items.filter(isOpen), ({ noun, text }) => `${noun} ${text}`)
  const reasons = [...groups.values()].map((group) => {
    const [{ noun = 'item', text }] = group as [Item]
    return `${count(group.length, noun)}: ${text}`
  })
  if (reasons.length === 0 && isOpen(probe)) reasons.push(probe.text)
  const skipped = untried + unsuitable + folders
  if (skipped > 0) reasons.push(`${skipped} of its keys, roles or users were not tried`)
  return reasons[0] && `${formatMountPath(mount)} (${joinFirstTen(reasons, '; ')})`
}

function judgePolicies({ policies: { stored, parsed, refused } }: Contents): ContentResult {
  return {
    measured: `${parsed} of ${stored} parsed`,
    problem: joinFirstTen(
      refused.map(({ name, why }) => `the policy ${name} is refused: ${why}`),
      '; ',
    ),
    isShown: parsed > 0 && parsed === stored,
  }
}

export const isUnseen = ({ path }: VaultMount): boolean => path === undefined

export const formatMountPath = ({ namespace = '', path, id }: VaultMount): string =>
  `${namespace}${path ?? id}`

export function sumSecrets(mounts: readonly VaultMount[]): SecretCounts {
  const of = (key: keyof SecretCounts) =>
    mounts.reduce((total, { secrets }) => total + (secrets?.[key] ?? 0), 0)
  return {
    stored: of('stored'),
    returned: of('returned'),
    deleted: of('deleted'),
    destroyed: of('destroyed'),
    unreadable: of('unreadable'),
    denied: of('denied'),
  }
}

/** Counts the secrets that were read or found to be deleted, destroyed or unreadable. */
export const countExamined = ({ returned, deleted, destroyed, unreadable }: SecretCounts): number =>
  returned + deleted + destroyed + unreadable

export const countUnread = (counts: SecretCounts): number =>
  Math.max(0, counts.stored - countExamined(counts))

const formatCount = (value: number): string => value.toLocaleString('en')

/** Joins the first ten texts, and counts the rest. */
export const joinFirstTen = (texts: readonly string[], separator = ', '): string =>
  [...texts.slice(0, 10), ...(texts.length > 10 ? [`${texts.length - 10} more`] : [])].join(
    separator,
  )
