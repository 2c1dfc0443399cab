import { describe, expect, test } from 'vitest'
import { crash, event, faultOf, operations, withObjectives } from '../../../tests/records/spoil.ts'
import { judgeRun } from '../../../tests/support/judge-run.ts'
import { failover } from '../../project/objective-factories.ts'
import { findPhaseStart } from '../../verdict/judge/timeline.ts'
import { buildDrillTimeline } from './timeline.ts'

const collecting = (findPhaseStart(buildDrillTimeline(crash), 'collect') ?? 0) - faultOf(crash) + 1
const harnessError = (after: number, kind: 'timeout' | 'other') =>
  event(after, { type: 'error', blame: 'harness', kind, message: 'no logs' })
const tooSlow = withObjectives(failover('500ms', { source: 'test' }))(crash)

describe('an error of the harness after data was read back', () => {
  test('hides no missed objective, and gives it no second attempt', () => {
    const verdict = judgeRun(harnessError(collecting, 'timeout')(tooSlow))
    expect(verdict).toMatchObject({ result: 'failed', runAgainAlone: false })
    expect(verdict.reasons[0]).toBe('slow-recovery')
  })

  test('hides no step that failed before it', () => {
    const failed = event(4000, {
      type: 'error',
      blame: 'cluster',
      kind: 'step-failed',
      message: 'refused',
    })
    const verdict = judgeRun(harnessError(collecting, 'other')(failed(crash)))
    expect(verdict).toMatchObject({ result: 'failed', because: 'Refused.' })
  })

  test('is an error when nothing else went wrong', () => {
    expect(judgeRun(harnessError(collecting, 'other')(crash)).result).toBe('error')
  })
})

test('an error of the harness during the outage may have caused the miss', () => {
  expect(judgeRun(harnessError(500, 'other')(tooSlow)).result).toBe('error')
})

test('a host that fails during the outage may be noticed only when nothing can be read back', () => {
  const unread = operations(({ lane }) => (lane === 'read-back' ? 'drop' : undefined))(tooSlow)
  expect(judgeRun(harnessError(collecting, 'other')(unread)).result).toBe('error')
})
