import { expect, test } from 'vitest'
import { OFFICIAL_SERVICE, type ServicePolicy } from '../../spec/site-names.ts'
import { StartLimit } from './service.ts'

test.each<[string, Partial<ServicePolicy>, readonly (number | 'reset')[], readonly number[]]>([
  ['refuses the fourth start in a minute', {}, [0, 5, 10, 15, 60], [15, 60]],
  ['counts anew a minute after the first start', {}, [0, 58, 59, 61, 62, 63, 64], [64]],
  ['counts anew after reset-failed', {}, [0, 1, 2, 'reset', 3, 4, 5, 6], [6]],
  ['is off with a burst of 0', { startLimitBurst: 0 }, [0, 1, 2, 3], []],
  ['is off with an interval of 0', { startLimitIntervalSec: 0 }, [0, 0, 0, 0], []],
])('the start limit %s', (_, policy, seconds, refused) => {
  const limit = new StartLimit({ ...OFFICIAL_SERVICE, ...policy })
  const isRefused = (at: number | 'reset') =>
    at === 'reset' ? limit.reset() : !limit.allows(at * 1000)
  expect(seconds.filter(isRefused)).toEqual(refused)
})
