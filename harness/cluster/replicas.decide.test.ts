import { expect } from 'vitest'
import { testDecision } from '../../tests/support/test-decision.ts'
import { NotYet } from '../lib/until.ts'
import * as decide from './replicas.decide.ts'

const END = '\u0100'
const part = (after: string, last: string, sum = 'same') => ({ after, last, sum, entries: 10 })

/** @param exchanges each request that the comparison must make, and the items of each node */
function compare(...exchanges: [decide.DiskRequest, ...unknown[][]][]) {
  const nodes = ['a', 'b', 'c'].slice(0, exchanges[0]?.slice(1).length)
  return decide.compare(nodes, async <Item>(request: decide.DiskRequest) => {
    const [wanted, ...items] = exchanges.shift() ?? []
    expect(request).toEqual(wanted)
    return items as Item[][]
  })
}

const [low, high] = [part('', 'm'), part('m', END)]
const [lowRange, highRange] = [
  { after: '', last: 'm' },
  { after: 'm', last: END },
]
const listed = (...ranges: object[]) => ranges.map((range) => Object.entries(range))
const on = (node: string, entries: number, key: string) => ({
  node,
  entries,
  example: `data/${key}`,
})

testDecision(compare, [
  [
    'all sums are equal',
    [[{ after: '' }, [low, high], [low, high]]],
    { entries: 20, different: [] },
  ],
  [
    'a write ends a scan',
    [
      [{ after: '' }, [low, high], [low]],
      [{ after: 'm' }, [high], [high]],
    ],
    { entries: 20, different: [] },
  ],
  [
    'one node has another value and another key',
    [
      [{ after: '' }, [low, high], [low, part('m', END, 'other')], [low, high]],
      [
        { ranges: [highRange] },
        listed({ x: 1, y: 1 }),
        listed({ x: 1, y: 2, z: 1 }),
        listed({ x: 1, y: 1 }),
      ],
    ],
    { entries: 13, different: [on('b', 2, 'y')] },
  ],
  [
    'one of two nodes lacks the last key of a part, and a write ends its list',
    [
      [{ after: '' }, [part('', END)], [low, high]],
      [{ ranges: [lowRange, highRange] }, listed({}), listed({ m: 1 }, { x: 1 })],
      [{ ranges: [highRange] }, listed({ x: 1 }), listed({ x: 1 })],
    ],
    { entries: 2, different: [on('a', 1, 'm'), on('b', 1, 'm')] },
  ],
])

const at = (position: string | null, ...items: number[]) => ({ position, items })

testDecision(decide.atSameIndex, [
  [
    'the positions are equal',
    [
      ['a', 'b'],
      [at('08041003', 1), at('08041003', 2)],
    ],
    [[1], [2]],
  ],
  [
    'one node is ahead',
    [
      ['a', 'b', 'c'],
      [at('08041003'), at('08800110f701'), at('08041003')],
    ],
    new NotYet('a and c at entry 3 of term 4, b at entry 247 of term 128'),
  ],
  [
    'one node is writing',
    [
      ['a', 'b'],
      [at('08041003'), at(null)],
    ],
    new NotYet('a at entry 3 of term 4, b in a write'),
  ],
])

testDecision(decide.requireProgress, [
  ['each scan has an item', [[[1], [2]]], [[1], [2]]],
  ['one has none', [[[1], []]], new NotYet('the servers keep writing')],
])
