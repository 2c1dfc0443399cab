import { expect, test } from 'vitest'
import { minutes } from '../lib/time.ts'
import { splitIntoShards } from './durations.ts'
import { k6 } from './load/k6.ts'

/** `a4` takes 4 min, and `L4` has a load too. `x` has no duration. */
const scenariosOf = (names: string) =>
  new Map(
    names.split(' ').map((name) => {
      const takes = name.length > 1 && { takesMs: minutes(Number(name.slice(1))) }
      return [name, { ...takes, ...(name.startsWith('L') && { load: k6() }) }]
    }),
  )

test.each<[what: string, names: string, cores: number, shards: readonly string[]]>([
  ['a long scenario weighs as much as several short ones', 'a1 b4 c1 d2', 1, ['b4', 'a1 c1 d2']],
  ['a load weighs twice: it runs alone', 'a3 L3 b2 c1', 1, ['L3', 'a3 b2 c1']],
  ['a load weighs once where all run alone', 'a3 L3 b2 c1', 2, ['a3 b2', 'L3 c1']],
  ['scenarios without a duration are dealt out in turn', 'x y z', 1, ['x z', 'y']],
  ['a shard too many is empty', 'a1', 1, ['a1', '']],
])('in two shards, %s', (_, names, cores, shards) => {
  const split = splitIntoShards(scenariosOf(names), 2, cores)
  expect(split.map((shard) => shard.join(' '))).toEqual(shards)
})
