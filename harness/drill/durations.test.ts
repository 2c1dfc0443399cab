import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { checkRecord } from '../../tests/support/check-record.ts'
import { startedAt, writeRun } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { minutes } from '../lib/time.ts'
import { readRun } from '../report/read-run.ts'
import { readDurations, recordDurations, splitIntoShards } from './durations.ts'
import type { LoadPlan } from './record/plan.ts'

const home = mkdtempSync(join(tmpdir(), 'durations-'))
afterAll(() => rmSync(home, { recursive: true }))

function fileWith(content: unknown): string {
  const path = join(mkdtempSync(`${home}/`), 'durations.json')
  writeFileSync(path, JSON.stringify(content))
  return path
}

/** `a4` takes 4 min, and `L4` has a load too. `x` has no duration. */
const scenariosOf = (names: string) =>
  new Map(
    names.split(' ').map((name) => {
      const takes = name.length > 1 && { takesMs: minutes(Number(name.slice(1))) }
      return [name, { ...takes, ...(name.startsWith('L') && { load: {} as LoadPlan }) }]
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

test("the user's durations come before the built-in ones, and the target's before others", () => {
  const file = fileWith({ docker: { mine: 1, 'leader-crash': 2 }, kubernetes: { mine: 3 } })
  const [inDocker, inKubernetes] = [
    readDurations('docker', file),
    readDurations('kubernetes', file),
  ]
  expect(['mine', 'leader-crash', 'constructor'].map(inDocker)).toEqual([1000, 2000, undefined])
  expect(inKubernetes('mine')).toBe(3000)
  expect(inDocker('out-of-memory')).toBe(readDurations()('out-of-memory'))
})

test('a malformed file is refused with its field', () => {
  const file = fileWith({ docker: { mine: '1 min' } })
  expect(() => readDurations('docker', file)).toThrow(`${file}: docker.mine: `)
})

test('a run replaces the durations of the scenarios that passed, and no others', async () => {
  const record = (name: string, lastsMs: number, holds = true) => {
    const made = checkRecord(name, { holds })
    const events = made.events.map((event) => ({ ...event, at: event.at + lastsMs }))
    return startedAt('2026-01-18T02:00:00.000Z', { ...made, events })
  }
  const records = [record('one', 9500), record('one', 19_500), record('two', 5000, false)]
  const file = fileWith({ docker: { two: 60, one: 60 }, kubernetes: { one: 90 } })
  recordDurations(file, (await readRun(writeRun(home, records), KINDS)).scenarios)
  expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual({
    docker: { one: 15, two: 60 },
    kubernetes: { one: 90 },
  })
})
