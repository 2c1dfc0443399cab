/** What a snapshot test has not read or used, and whether it has read enough to pass. */

import { isDeepStrictEqual } from 'node:util'
import { count } from '../../lib/count.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { notTested } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import { predates } from '../../verdict/record/format.ts'
import type { RunRecord } from '../../verdict/record/read-record.ts'
import type { ObjectiveResult } from '../../verdict/record/verdict.ts'
import {
  type Contents,
  type SealedNamespace,
  type VaultMount,
  wasUsed,
} from '../record/contents.ts'
import type { SnapshotPlan } from '../record/plan.ts'
import {
  CHECK,
  countExamined,
  countUnread,
  describeGap,
  formatMountPath,
  isUnseen,
  joinFirstTen,
  sumSecrets,
} from './contents.ts'

type Recorded = Pick<RunRecord<Pick<SnapshotPlan, 'backup' | 'format'>>, 'plan' | 'events'>

/** Makes a test inconclusive that could read no data, unless the project tests only the unsealing. */
export function requireData({ plan, events }: Recorded): readonly ObjectiveResult[] {
  const [contents] = ofType(events, 'contents')
  const { seal, isUnsealingOnly } = plan.backup
  if (!contents || hasReadData(contents, plan) || isUnsealingOnly) return []
  if (predates(plan, 'stored-entries')) return []
  const hasToken = contents.access !== 'none'
  const keys = seal?.type === 'shamir' ? 'unseal' : 'recovery'
  const because = `the snapshot was unsealed, but ${hasToken ? 'the token may read none of its data' : 'the test had no token to read its data'}`
  const explanation = [
    `pass the ${keys} keys with --shares-fd and no --token-fd, so that the test generates a root token`,
    'or pass a token with --token-fd that is older than the snapshot, and may read the data',
    'to test only the unsealing, set "backups.test: unsealing" in the project file',
  ]
  const about = { id: 'data-read', ...CHECK, label: 'the test can read its data' }
  return [{ ...about, ...notTested({ because, explanation }, 'no') }]
}

function hasReadData({ entries, mounts }: Contents, plan: Recorded['plan']): boolean {
  // An older record does not tell for each item whether it was used.
  const hasUsedItem = ({ probe }: VaultMount) =>
    predates(plan, 'stored-entries')
      ? probe?.outcome === 'used' && probe.listed !== 0
      : probe?.items?.some(wasUsed)
  return entries !== undefined || countExamined(sumSecrets(mounts)) > 0 || mounts.some(hasUsedItem)
}

/** Lists what was not read, checked or compared, and why. A gap that both servers have is listed once. */
export function listContentCaveats({ plan, events }: Recorded): readonly Caveat[] {
  const [restored, upgraded] = ofType(events, 'contents')
  if (restored === undefined) return []
  const ofCluster = (restored.sealedNamespaces ?? []).map(toNamespaceCaveat)
  const isOld = predates(plan, 'stored-entries')
  if (isOld) ofCluster.push({ code: 'older-format', check: 'stored-entries' })
  if (!hasReadData(restored, plan)) {
    const isStated = isOld || plan.backup.isUnsealingOnly
    return isStated ? [{ code: 'unsealing-only' }, ...ofCluster] : ofCluster
  }
  const gaps = listUnread(restored)
  const later = (upgraded ? listUnread(upgraded) : [])
    .filter((gap) => !gaps.some((each) => isDeepStrictEqual(each, gap)))
    .map((gap) => ({ ...gap, upgrade: upgraded?.upgrade }))
  const { refused } = restored.entries ?? {}
  if (refused !== 0 && !isOld) ofCluster.push({ code: 'entries-not-read', refused })
  const external = restored.mounts.filter(isExternal).map(formatMountPath)
  if (external[0]) ofCluster.push({ code: 'external-systems', mounts: joinFirstTen(external) })
  return [...gaps, ...later, ...ofCluster]
}

const toNamespaceCaveat = ({ id, path, threshold, shares }: SealedNamespace): Caveat => ({
  code: 'namespace-sealed',
  name: path ?? `with the UUID ${id}`,
  ...(threshold && { keys: `${threshold} of its ${count(shares ?? threshold, 'key share')}` }),
})

/** The types of mounts that need no other system. */
const SELF_CONTAINED = ['transit', 'pki', 'totp', 'ssh', 'approle', 'userpass', 'cert', 'ns_token']

const isExternal = ({ type, secrets }: VaultMount): boolean =>
  type !== undefined && secrets === undefined && !SELF_CONTAINED.includes(type)

function listUnread({ mounts: all, entries, isSample, policies }: Contents): readonly Caveat[] {
  const mounts = all.filter(({ isSealed }) => !isSealed)
  const total = sumSecrets(mounts)
  const unread = countUnread(total)
  const caveats: Caveat[] = []
  if (unread > 0) {
    // A denied listing has no count. The other causes are a sample and an error of the server.
    const hasError = mounts.some((mount) => mount.secrets && mount.probe)
    const isDenied = total.denied > 0 || !(isSample || hasError)
    const sample = isSample ? countExamined(total) : undefined
    const stores = mounts.filter((mount) => countUnread(sumSecrets([mount])) > 0)
    const names = joinFirstTen(stores.map(formatMountPath))
    const { stored } = total
    caveats.push({ code: 'secrets-not-read', unread, stored, sample, isDenied, mounts: names })
  }
  const unseen = mounts.filter(isUnseen).length
  const gaps = mounts.flatMap((mount) => describeGap(mount) ?? [])
  if (unseen + gaps.length > 0) {
    const who = entries ? 'the server does not list' : 'the token cannot see'
    const why = joinFirstTen([...(unseen > 0 ? [`${who} ${count(unseen, 'mount')}`] : []), ...gaps])
    caveats.push({ code: 'mounts-not-checked', mounts: unseen + gaps.length, why })
  }
  const { stored, parsed, refused } = policies
  const unparsed = stored - parsed - refused.length
  if (unparsed > 0) caveats.push({ code: 'policies-not-checked', unparsed, stored })
  return caveats
}
