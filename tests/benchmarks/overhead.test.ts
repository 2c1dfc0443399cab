import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { seconds } from '../../harness/lib/time.ts'
import type { Event, Phase } from '../../harness/verdict/record/record.ts'
import { checkRecord } from '../support/check-record.ts'
import { startedAt, writeRun } from '../support/write-run.ts'
import { describeProfile, profileRun } from './overhead.ts'

const home = mkdtempSync(join(tmpdir(), 'overhead-'))
afterAll(() => rmSync(home, { recursive: true }))

const phase = (name: Phase, at: number): Event => ({ type: 'phase', name, at: seconds(at) })

const wait = (from: number, to: number): Event => {
  return { type: 'wait', at: seconds(to), from: seconds(from), to: seconds(to) }
}

function fault(at: number): Event {
  const times = { at: seconds(at), issued: seconds(at), effective: seconds(at) }
  return {
    type: 'fault',
    fault: 1,
    kind: 'kill',
    nodes: ['vault-1'],
    affects: ['nodes'],
    isFinal: false,
    ...times,
  }
}

/** Its body begins after 10 s, and 10 s follow it. */
function record(name: string, inBody: readonly Event[], bodyEnds = 40) {
  const before = [phase('start', 0), phase('steady', 8), phase('body', 10)]
  const after = [phase('hold', bodyEnds), phase('end', bodyEnds + 10)]
  const events = [...before, ...inBody, ...after]
  return startedAt('2026-01-18T02:00:00.000Z', { ...checkRecord(name), events })
}

const profile = (...records: ReturnType<typeof record>[]) =>
  profileRun(writeRun(mkdtempSync(`${home}/`), records))

test('the share of a run weighs each scenario by its time', async () => {
  const run = await profile(record('long', [fault(15)], 140), record('short', [fault(15)]))
  expect(run.scenarios[1]).toMatchObject({
    name: 'short',
    phases: { start: 8, steady: 2, body: 30, heal: 0, hold: 10 },
    total: 50,
    share: 0.4,
  })
  expect(describeProfile(run).at(-1)).toBe(
    'outside of fault and repair: 20.0 %; with the preparing inside of body: 25.0 %',
  )
})

test.each<[what: string, inBody: readonly Event[], preparing: number]>([
  ['the time before the first fault', [fault(17), fault(30)], 7],
  ['none of the stated waits', [wait(12, 14), wait(11, 15), fault(17), wait(20, 30)], 3],
  ['the time before the first wait, without a fault', [wait(12, 14), wait(20, 30)], 2],
])('preparing is %s', async (_, inBody, preparing) => {
  expect((await profile(record('one', inBody))).sum.preparing).toBe(preparing)
})
