import { expect, test } from 'vitest'
import { describeLeftOut, type Selection, select } from './selection.ts'

const ITEMS = [
  { project: 'unit', name: 'cases.test.ts' },
  { project: 'e2e', name: 'watch.test.ts' },
  { project: 'contract', name: 'watch.contract.test.ts' },
  { project: 'cases', name: 'controls/rate-limit' },
  { project: 'cases', name: 'controls/rate-limit-after-failover' },
  { project: 'cases', name: 'known-bugs/old', isOnDemand: true },
]

test.for<[Partial<Selection>, readonly number[]]>([
  [{}, [0, 1]],
  [{ all: true }, [0, 1, 2, 3, 4]],
  [{ filters: ['cases'] }, [3, 4]],
  [{ filters: ['watch', 'unit', 'e2e'] }, [0, 1, 2]],
  [{ filters: ['controls/rate-limit'], all: true }, [3]],
  [{ filters: ['known-bugs/'] }, [5]],
  [{ all: true, shard: '1/2' }, [0, 2, 4]],
  [{ all: true, shard: '2/2' }, [1, 3]],
])('%j selects the items %j', ([selection, expected]) => {
  expect(select(ITEMS, { filters: [], ...selection })).toEqual(expected.map((i) => ITEMS[i]))
})

test('a filter without a match is refused, also beside one that matches', () => {
  expect(() => select(ITEMS, { filters: ['unit', 'contrct'] })).toThrow('Did you mean "contract"?')
})

test.for(['0/2', '3/2', '1/0', '1', '3/3'])('the shard %s is refused', (shard) => {
  expect(() => select(ITEMS, { filters: [], shard })).toThrow('has no tests')
})

test.for<[Partial<Selection>, string | undefined]>([
  [{}, 'contract (1), cases (2), known-bugs/ (1)'],
  [{ all: true, shard: '1/2' }, 'known-bugs/ (1)'],
  [{ filters: ['cases'] }, 'known-bugs/ (1)'],
  [{ filters: ['unit'] }, undefined],
])('%j says that it leaves out %s', ([selection, expected]) => {
  const text = describeLeftOut(ITEMS, { filters: [], ...selection }).join('')
  expect(/Not part of this run: (.*)\. To run/.exec(text)?.[1]).toBe(expected)
})
