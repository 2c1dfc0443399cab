import { expect, test } from 'vitest'
import { DEFAULT_NAMES } from '../../spec/site-names.ts'
import { nameSteps } from '../record/plan.ts'
import { incident } from '../scenario/steps.ts'
import { checkSelector, nameIncident, selectHosts } from './fault.ts'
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

test.each([
  ['standby,standby,standby', 'needs more standbys than the cluster has'],
  ['leader,leader', 'selects a host twice'],
  ['first,n-1', 'selects a host twice'],
  ['standbys,standby', 'needs more standbys than the cluster has'],
])('%s is refused', (selector, why) => {
  expect(() => checkSelector(selector, names)).toThrow(why)
})

test('the same fault twice is refused', () => {
  expect(() => incident([kill('standby'), kill('standby')])).toThrow("'standby,standby'")
})

test.each([
  [['leader'], 'leader killed'],
  [['all'], 'all nodes killed'],
  [['standby,standby'], '2 standbys killed'],
  [['first,n-3'], 'first node and n-3 killed'],
  [['leader', 'standby'], 'leader killed + standby killed'],
])('an incident that kills %j is named "%s"', (selectors, name) => {
  expect(nameIncident(selectors.map((each) => kill(each)))).toBe(name)
})

test('only the steps that share a name are numbered', () => {
  const steps = ['leader killed', undefined, 'leader killed'].map((incident) => {
    return { title: 'wait 5s', incident, affects: [], procedures: [] }
  })
  expect(nameSteps({ steps })).toEqual(['leader killed #1', 'wait 5s', 'leader killed #2'])
})
