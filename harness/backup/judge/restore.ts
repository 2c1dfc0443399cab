import type { Facts } from '../../drill/judge/facts.ts'
import { duration, type Judgement } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/judge/timeline.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'

/** Met when a server has restored this exact file and become the leader with its data. */
export function judgeRestore(_: ObjectiveOf<'restore'>, { plan, events }: Facts): Judgement {
  const { sha256, opensWith } = plan.backup ?? {}
  const restore = ofType(events, 'restore').find((event) => event.sha256 === sha256)
  if (restore === undefined) {
    const error = ofType(events, 'error').find(({ blame }) => blame === 'cluster')
    if (error !== undefined) {
      return { result: 'missed', reason: 'no-recovery', measured: 'no', because: error.message }
    }
    const because = 'the backup was not restored'
    return { result: 'inconclusive', reason: 'not-tested', measured: 'not tried', because }
  }
  const value = restore.to - restore.from
  const detail = `with ${opensWith ?? 'its keys'}`
  return { result: 'met', ...duration(value), detail }
}
