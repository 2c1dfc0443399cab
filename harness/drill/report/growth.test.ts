import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { crash } from '../../../tests/records/spoil.ts'
import { writeRun } from '../../../tests/support/write-run.ts'
import { KINDS } from '../../cli/kinds.ts'
import { seconds } from '../../lib/time.ts'
import { buildTrends, readPastResults } from '../../report/history.ts'
import { renderHtmlReport } from '../../report/html.ts'
import { renderMarkdownReport } from '../../report/markdown.ts'
import { readRun } from '../../report/read-run.ts'
import type { ScenarioRun } from '../../report/run-kind.ts'
import { syntheticData } from '../../verdict/record/amounts.ts'
import type { Plan } from '../record/plan.ts'
import { buildCurves, type Curve, describeCrossing, fitEstimate, tabulateCurve } from './growth.ts'

/** @param times seconds, by megabytes */
const curve = (times: Record<number, number>, limit: number, gaps: Curve['gaps'] = []): Curve => ({
  title: '',
  limitMs: seconds(limit),
  points: Object.entries(times).map(([mb, s]) => ({ bytes: Number(mb) * 1e6, ms: seconds(s) })),
  gaps,
})

const LINE = { 50: 35, 100: 40, 200: 50 }

test.each<[string, Curve, string | RegExp]>([
  [
    'between two measured sizes',
    curve(LINE, 45),
    'The target of 45 s is met at 100 MB, and missed at 200 MB. Both were measured.',
  ],
  ['below all of them', curve(LINE, 30), 'is missed at 50 MB, the smallest measured size'],
  [
    'beyond them, with a range even for a perfect line',
    curve(LINE, 130),
    'met up to 200 MB. Estimate: it is missed at about 1 GB (range: 840 MB to 1.3 GB).',
  ],
  [
    'nowhere, when the time only scatters',
    curve({ 50: 3, 100: 2.2, 150: 3.1, 200: 2.4 }, 5),
    /it is not missed below 200 GB \(range: from \d+ MB\)/,
  ],
  ['below your size', { ...curve(LINE, 130), ownBytes: 5e9 }, 'Your size, 5 GB, is not proven.'],
  ['unknown, with two sizes', curve({ 50: 35, 100: 40 }, 130), 'An estimate needs times at three'],
  [
    'at a failure, even if a larger size has passed',
    curve(LINE, 130, [{ bytes: 100e6, because: 'Step 8 failed.', hasFailed: true }]),
    /^The target of 2 min 10 s is met up to 50 MB. It fails at 100 MB: Step 8 failed\.$/,
  ],
  [
    'unknown, if the largest size has no time',
    curve(LINE, 130, [{ bytes: 400e6, because: 'The host was busy.', hasFailed: false }]),
    'met up to 200 MB. An estimate needs times at three sizes, including the largest. No time at 400 MB',
  ],
  [
    'not at a size whose time may be within the limit',
    { ...curve({}, 45), points: [{ bytes: 50e6, ms: seconds(45.2), isClose: true }] },
    'is too close to decide at 50 MB',
  ],
  ['never below a size that has met it', curve({ 52: 40, 152: 50, 252: 60 }, 60), 'about 252 MB'],
])('the crossing is %s', (_, given, expected) => {
  expect(describeCrossing(given)).toMatch(expected)
})

test('the range is the prediction interval of the line', () => {
  // By hand: the line is 30.5 s + 0.1 s/MB, its deviation 0.71 s, and t is 2.92.
  const estimate = fitEstimate(curve({ 100: 41, 200: 50, 300: 60, 400: 71 }, 999))
  const { low = 0, likely = 0, high = 0 } = estimate?.(450e6) ?? {}
  expect([low, likely, high].map((ms) => Math.round(ms / 100) / 10)).toEqual([72.5, 75.5, 78.5])
})

test('each time beyond the measured sizes is labelled as an estimate', () => {
  const rows = tabulateCurve({ ...curve(LINE, 130), ownBytes: 5e9 })
  expect(rows.map(([size, , how]) => `${size} ${how.split(',')[0]}`)).toEqual([
    ...['50 MB', '100 MB', '200 MB'].map((size) => `${size} measured`),
    ...['400 MB', '800 MB', '2 GB', '5 GB (yours)'].map((size) => `${size} estimate`),
  ])
})

function runAt(
  megabytes: readonly number[],
  { withoutReadBack = 0, bandwidth = 1e9 } = {},
): string {
  const out = mkdtempSync(join(tmpdir(), 'growth-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const records = megabytes.map((mb) => {
    const cluster = {
      ...crash.plan.cluster,
      bandwidth,
      synthetic: syntheticData({ bytes: mb * 1e6 }),
    }
    const history = crash.history.filter(
      ({ lane }) => lane !== 'read-back' || mb !== withoutReadBack,
    )
    return { ...crash, history, plan: { ...crash.plan, cluster } }
  })
  return writeRun(out, records)
}

const readDrills = async (folder: string) =>
  (await readRun(folder, KINDS)).scenarios as ScenarioRun<Plan>[]

test('a run at several sizes has a table, and each time has its amount of data', async () => {
  const run = await readRun(runAt([10, 20, 40]), KINDS)
  expect(await renderHtmlReport(run)).toMatch(
    /Recovery time by amount of data.*40 MB.*?measured.*?80 MB.*?estimate, range/s,
  )
  expect(await renderMarkdownReport(run)).toMatch(/target 5 s<br>Data: 20 MB: [\d,]+ secrets/)
  expect(buildTrends(readPastResults(run.folder))).toHaveLength(3)
})

test('a run at one size has no curve', async () => {
  expect(buildCurves(await readDrills(runAt([10, 10])))).toEqual([])
})

test('runs with another bandwidth are not on the same curve', async () => {
  const slow = await readDrills(runAt([10], { bandwidth: 1e6 }))
  const [only] = buildCurves([...slow, ...(await readDrills(runAt([20, 40])))])
  expect(only?.points.map(({ bytes }) => bytes)).toEqual([20e6, 40e6])
})

test.each([
  ['a limit that a busy host leaves open keeps its time', [], { points: [{}, { isClose: true }] }],
  ['a stall of the host gives no time', ['The host stalled.'], { gaps: [{ bytes: 20e6 }] }],
])('%s', async (_, doubts, expected) => {
  const scenarios = (await readDrills(runAt([10, 20]))).map((run, i) => {
    const objectives = run.verdict.objectives.map((each) =>
      each.kind === 'recovery' ? { ...each, reason: 'busy-host' as const } : each,
    )
    const caveats = doubts.map((text) => ({ code: 'doubt', reason: 'busy-host', text }) as const)
    const verdict = { ...run.verdict, objectives, caveats, reasons: ['busy-host' as const] }
    return i === 0 ? run : { ...run, verdict }
  })
  expect(buildCurves(scenarios)[0]).toMatchObject(expected)
})

test('a recovery whose data was not read back gives no time', async () => {
  const [only] = buildCurves(await readDrills(runAt([10, 20, 40], { withoutReadBack: 40 })))
  expect(only).toMatchObject({
    points: [{ bytes: 10e6 }, { bytes: 20e6 }],
    gaps: [{ bytes: 40e6 }],
  })
})
