/** What the old release did with the data, the new release must do too. */

import { count } from '../../lib/count.ts'
import { sum } from '../../lib/sum.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Event } from '../../verdict/record/record.ts'
import type { ObjectiveResult } from '../../verdict/record/verdict.ts'
import type { Contents, VaultMount } from '../record/contents.ts'
import { CHECK, formatMountPath, joinFirstTen } from './contents.ts'

/** Compares the readings before and after an upgrade. Without a token, there is nothing to compare. */
export function judgeUpgrade([before, after]: readonly Contents[]): readonly ObjectiveResult[] {
  if (before === undefined || after === undefined || before.access === 'none') return []
  const later = new Map(after.mounts.map((mount) => [mount.id, mount]))
  const isComplete = !before.isSample && !after.isSample
  const unparsed = before.policies.parsed - after.policies.parsed - after.policies.refused.length
  const refusals = [
    ...before.mounts.flatMap((mount) => listRefusals(mount, later.get(mount.id), isComplete)),
    ...(unparsed > 0 ? [`${count(unparsed, 'policy', 'policies')} can no longer be read`] : []),
  ]
  const about = {
    id: 'upgrade-requests',
    ...CHECK,
    label: `${after.upgrade} refuses nothing that worked before`,
  }
  if (refusals.length === 0) {
    const tried = sum(
      before.mounts.map((each) => listUsed(each).length + (each.secrets?.returned ?? 0)),
    )
    return [{ ...about, result: 'met', measured: `${tried} secrets, keys and roles still work` }]
  }
  const measured = joinFirstTen(refusals, '; ')
  const because = `some requests no longer work after the upgrade to ${after.upgrade}`
  return [
    { ...about, result: 'missed', reason: 'check', measured, because, explanation: [measured] },
  ]
}

const listUsed = ({ probe }: VaultMount) =>
  probe?.items?.filter(({ outcome }) => outcome === 'used') ?? []

/** @param isComplete false if a reading is a random sample, whose counts cannot be compared */
function listRefusals(before: VaultMount, after: VaultMount | undefined, isComplete: boolean) {
  const path = formatMountPath(before)
  const { returned = 0, denied = 0, listed } = before.secrets ?? {}
  if (returned === 0 && listUsed(before).length === 0) return []
  if (after?.path === undefined) return [`${path} is no longer listed`]
  if (returned > 0 && after.secrets === undefined) return [`no secret in ${path} was read`]
  // A secret may expire between the readings, so only refusals count.
  const newlyDenied = (after.secrets?.denied ?? 0) - denied
  if (newlyDenied > 0 && (isComplete || denied === 0)) {
    return [`${count(newlyDenied, 'secret')} in ${path}: permission denied`]
  }
  if (isComplete && listed !== undefined && after.secrets?.listed === undefined) {
    return [`the secrets in ${path} can no longer be listed`]
  }
  return listUsed(before).flatMap(({ id, name }) => {
    const now = after.probe?.items ? after.probe.items.find((each) => each.id === id) : after.probe
    return now?.outcome === 'used' ? [] : `the ${name} in ${path}: ${now?.text ?? 'it is gone'}`
  })
}

/** Lists what an upgrade test has not shown. */
export function listUpgradeCaveats(events: readonly Event[]): readonly Caveat[] {
  if (ofType(events, 'contents').every(({ upgrade }) => upgrade === undefined)) return []
  const hasChecks = ofType(events, 'step').some(
    ({ origin, number, outcome }) => origin === 'user' && number > 0 && outcome === 'done',
  )
  return [
    ...(hasChecks ? [] : [{ code: 'no-client-request' } as const]),
    { code: 'entrypoint-not-tested' },
  ]
}
