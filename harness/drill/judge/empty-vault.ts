import { formatMs } from '../../lib/time.ts'
import { type Judgement, NO_FAULT } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Operation } from '../../verdict/record/record.ts'
import type { Facts } from './facts.ts'
import { isInside } from './periods.ts'
import { listRecordedRestores } from './timeline.ts'

/** An empty Vault knows no token (403) and no path (404). Before `init`, it may return 501. */
const EMPTY_VAULT_STATUSES = [403, 404, 501]

/**
 * Judges whether an empty Vault responded to clients between the data loss and the restore. Clients
 * retry after a refused connection or a 503. After a 403 they drop their token, and a write that an
 * empty Vault accepts is lost in the restore.
 */
export function judgeEmptyVault(
  _: ObjectiveOf<'no-empty-vault'>,
  { events, history, scope }: Facts,
): Judgement {
  // Until the witness has seen the loss, the old servers may still answer.
  const faults = ofType(events, 'witnessed').filter(({ at }) => isInside(scope, at))
  const restore = listRecordedRestores(events).find(
    ({ from }) => isInside(scope, from) && faults.some(({ at }) => at < from),
  )
  const lost = faults.findLast(({ at }) => restore === undefined || at < restore.from)?.at
  if (lost === undefined) return NO_FAULT
  const since = history.filter(
    ({ lane, call }) => isBalancerLane(lane) && call > lost && call < scope.to,
  )
  // A restore is asynchronous, so it counts as complete only when a later request succeeds.
  const served = since.find(({ outcome, call }) => outcome === 'ok' && restore && call > restore.to)
  const meanwhile = since.filter(({ call }) => served === undefined || call < served.call)
  const answered = meanwhile.filter(({ outcome, status = 0, call, end = call }) => {
    const isAccepted = outcome === 'ok' && restore !== undefined && end < restore.from
    return isAccepted || (outcome !== 'ok' && EMPTY_VAULT_STATUSES.includes(status))
  })
  const measured = `${answered.length} of ${meanwhile.length} requests`
  const about = { measured, unit: 'count', value: answered.length } as const
  const [first] = answered
  if (first !== undefined) {
    const lasted = formatMs((answered.at(-1) ?? first).call - first.call)
    const how = answered.length > 1 ? `within ${lasted}, the first with` : 'with'
    const because = 'clients reached an empty Vault before its data was restored'
    const explanation = [
      `it answered ${measured} ${how} HTTP status ${first.status}`,
      'Block client traffic before "vault operator init", and allow it again after the restore',
    ]
    return { result: 'missed', reason: 'empty-vault', ...about, because, explanation }
  }
  if (meanwhile.length > 0) return { result: 'met', ...about }
  const because =
    'no client sent a request between the data loss and the restore, so the run does not show whether clients can reach an empty Vault'
  return { result: 'inconclusive', reason: 'few-responses', ...about, because }
}

const isBalancerLane = (lane: Operation['lane']): boolean =>
  !['health', 'standby', 'read-back'].includes(lane)
