import { expect, test } from 'vitest'
import { DEFAULT_NAMES } from '../../verdict/record/plan.ts'
import { incident } from '../scenario/steps.ts'
import { checkSelector, selectHosts } from './fault.ts'
import { kill } from './processes.ts'

const names = { ...DEFAULT_NAMES, hosts: ['n-1', 'n-2', 'n-3'] }

test.each([
  ['standby,standby', 'n-2 n-3'],
  ['standby,second', 'n-3 n-2'],
  ['leader,standby', 'n-1 n-2'],
])('%s selects %s', (selector, wanted) => {
  checkSelector(selector, names)
  expect(selectHosts(selector, names, { leader: 'n-1', standbys: ['n-2', 'n-3'] }).join(' ')).toBe(
    wanted,
  )
})

test.each(['standby,standby,standby', 'leader,leader', 'first,n-1', 'standbys,standby'])(
  '%s is refused',
  (selector) => {
    expect(() => checkSelector(selector, names)).toThrow('names a host twice, or more hosts')
  },
)

test('the same fault twice is refused', () => {
  expect(() => incident([kill('standby'), kill('standby')])).toThrow("'standby,standby'")
})
