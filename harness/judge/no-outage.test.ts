import { describe, expect, test } from 'vitest'
import {
  bad,
  clients,
  crash,
  faultOf,
  inUsualCalm,
  type Spoil,
  silent,
  withObjectives,
} from '../../tests/records/spoil.ts'
import { noOutage } from '../project/objective-factories.ts'
import { judgeRun } from './judge.ts'
import { timelineOf } from './timeline.ts'

const calm = withObjectives(noOutage({ source: 'test', ignoreBelowMs: 1000 }))(inUsualCalm(crash))
const judge = (...spoils: readonly Spoil[]) =>
  judgeRun(spoils.reduce((run, spoil) => spoil(run), calm))

describe('no outage lasts 1 s', () => {
  test('two short outages with good service between them pass', () => {
    expect(judge(bad(1000, 1600), bad(2500, 3100)).result).toBe('passed')
  })

  test('a few successful requests between errors do not end an outage', () => {
    const flapping = [0, 900, 1800, 2700, 3600].map((at) => bad(at + 100, at + 800))
    expect(judge(...flapping)).toMatchObject({ result: 'failed', reasons: ['outage'] })
  })

  test('an outage that had not ended when the clients stopped has no known length', () => {
    const end = timelineOf(calm).watched.to - faultOf(calm)
    const verdict = judge(bad(end - 600, end + 1))
    expect(verdict.result).toBe('inconclusive')
    expect(verdict.objectives[0]).toMatchObject({ reason: 'short-watch', hasEnded: false })
  })

  test('an outage may have begun while the clients sent nothing', () => {
    const verdict = judge(silent(1000, 1300), bad(1300, 2000))
    expect(verdict).toMatchObject({ result: 'inconclusive', reasons: ['limit-inside'] })
  })

  test('without reads, the verdict names the missing clients and no interval', () => {
    const verdict = judge(clients({ read: 0 }))
    expect(verdict.objectives[0]).toMatchObject({
      result: 'inconclusive',
      measured: 'not observed',
    })
    expect(verdict.because).not.toContain('Infinity')
  })
})
