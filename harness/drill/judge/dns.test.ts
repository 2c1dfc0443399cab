import { test } from 'vitest'
import { probe, request, smallFacts } from '../../../tests/records/small-run.ts'
import { expectJudgement, type Outcome } from '../../../tests/support/verdict-text.ts'
import type { Event, Operation } from '../../verdict/record/record.ts'
import { judgeDns } from './dns.ts'

const move = (at: number, region: string): Event => ({ type: 'dns', at, region, nodes: [] })
const east = (call: number) => request('read', call, { region: 'east' })
const west = (call: number) => request('read', call, { region: 'west' })
const MOVED = [move(1000, 'west')]

test.each<[string, readonly Event[], readonly Operation[], Outcome]>([
  ['follow at once', MOVED, [east(900), west(1100), probe('a', 5000)], 'met'],
  ['follow at the limit', MOVED, [east(1500), east(2000), west(2100)], 'met'],
  ['follow after the limit', MOVED, [east(2001), west(2100)], 'slow-dns'],
  ['stop before they follow', MOVED, [east(2000)], 'short-watch'],
  ['send nothing after the change', MOVED, [west(1000)], 'short-watch'],
  [
    'follow two changes',
    [...MOVED, move(5000, 'east')],
    [west(1100), east(5000), east(5100)],
    'met',
  ],
  ['have no change to follow', [], [east(1)], 'no-fault'],
])('a DNS failover whose clients %s', (_, events, history, outcome) => {
  const facts = smallFacts({ events, history })
  expectJudgement(judgeDns({ id: 'dns', kind: 'dns', withinMs: 1000 }, facts), outcome)
})
