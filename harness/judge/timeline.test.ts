import { expect, test } from 'vitest'
import { USUAL_CLIENTS } from '../record/rates.ts'
import type { Operation } from '../record/record.ts'
import type { JudgedRecord } from './judged-record.ts'
import { dataLossesOf, timelineOf } from './timeline.ts'

/** One request; `second` is when it was sent. */
const asked = (second: number, rest: Partial<Operation>): Operation => {
  const call = 1000 * second
  const about = { id: 0, client: 'a', lane: 'read', f: 'read', key: 'a', via: 'balancer' } as const
  return { ...about, due: call, call, end: call + 10, outcome: 'ok', ...rest }
}

const timeline = (history: readonly Operation[]) =>
  timelineOf({ plan: { clients: USUAL_CLIENTS }, events: [], history } as unknown as JudgedRecord)

test('each second has the share of each region', () => {
  const { regions } = timeline([
    asked(0, { region: 'east' }),
    asked(1, { region: 'east' }),
    asked(2, { region: 'east' }),
    asked(2.1, { region: 'west' }),
  ])
  expect(regions).toEqual([
    { text: 'east 100 %', from: 0, to: 2000 },
    { text: 'east 50 %, west 50 %', from: 2000, to: 3000 },
  ])
})

test('a node leads from the first response that says so to the last one', () => {
  const says = (second: number, key: string, value: string) =>
    asked(second, { lane: 'health', f: 'health', key, value })
  const { leaders } = timeline([
    says(0, 'vault-1', 'leader'),
    says(0, 'vault-2', 'standby'),
    says(1, 'vault-1', 'leader'),
    says(2, 'vault-1', 'standby'),
    says(2, 'vault-2', 'leader'),
    says(3, 'vault-1', 'leader'),
    says(3, 'vault-2', 'leader'),
  ])
  expect(leaders).toEqual([
    { node: 'vault-1', from: 10, to: 1010 },
    { node: 'vault-2', from: 2010, to: 3010 },
    { node: 'vault-1', from: 3010, to: 3010 },
  ])
})

test('data losses are in the order of their times, also where a restore was recorded late', () => {
  const restore = (at: number, from: number) => ({ type: 'restore', at, from, to: from + 5 })
  const record = { events: [restore(60, 50), restore(90, 10)] } as unknown as JudgedRecord
  expect(dataLossesOf(record, timeline([]), []).map(({ from }) => from)).toEqual([10, 50])
})
