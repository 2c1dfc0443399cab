import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { rewindRun } from '../../../tests/support/growing-run.ts'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { writeRun } from '../../../tests/support/write-run.ts'
import { KINDS } from '../../cli/kinds.ts'
import { joinOutages } from '../../verdict/availability/outages.ts'
import type { Event } from '../../verdict/record/record.ts'
import type { Timeline } from '../../verdict/record/verdict.ts'
import { renderHtmlReport } from '../html.ts'
import { addInterruptedAttempts, readRun } from '../read-run.ts'
import { renderProgress } from './frame.ts'
import { GrowingRecord } from './growing-record.ts'
import { LiveReport } from './live-report.ts'

async function rewind(name = 'watch-sandbox') {
  const out = mkdtempSync(join(tmpdir(), 'live-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const run = await readRun(writeRun(out, [readKeptRun(name)]), KINDS)
  const timeline = run.scenarios[0]?.verdict.timeline as Timeline
  return { run, timeline, ...rewindRun(run.folder) }
}

test('a record that is read while it grows has the leaders and outages of the final report', async () => {
  const { folder, timeline, growTo } = await rewind()
  const record = new GrowingRecord(folder, KINDS)
  for (let ms = 0; ms < timeline.watched.to + 9000; ms += 3000) {
    growTo(ms)
    await record.update()
  }
  const live = record.summarize().timeline
  expect(live.leaders).toEqual(timeline.leaders)
  const [outage, judged] = [live, timeline].map(({ outages }) => joinOutages(outages)[0])
  expect(outage?.from).toBe(judged?.from)
  expect(outage?.to).toBeCloseTo(judged?.to ?? 0, -3)
})

test('a line that is half written is read when it is complete', async () => {
  const { folder } = await rewind()
  const record = new GrowingRecord(folder, KINDS)
  const line = Buffer.from('{"at":1,"type":"remark","text":"é"}\n')
  for (const part of [line.subarray(0, -4), line.subarray(-4)]) {
    appendFileSync(join(folder, 'events.jsonl'), part)
    await record.update()
  }
  expect(record.summarize().timeline.remarks).toEqual([{ at: 1, text: 'é' }])
})

test('the page names the running step, and no verdict', async () => {
  const { run, timeline, growTo } = await rewind()
  using live = await LiveReport.serve(run.folder, KINDS)
  const step = timeline.steps.find(({ number, from, to }) => number > 0 && to - from > 1000)
  growTo((step?.from ?? 0) + 900)
  const frame = await live.renderFrame()
  expect(frame).toContain(`${step?.procedure} is at `)
  expect(frame).not.toMatch(/class="[^"]*\b(passed|failed|met|missed)\b/)
})

/** Returns the page of a kept run at an instant, after these further events. */
async function renderAt(name: string, findMs: (timeline: Timeline) => number, ...more: Event[]) {
  const { run, folder, timeline, growTo } = await rewind(name)
  using live = await LiveReport.serve(run.folder, KINDS)
  growTo(findMs(timeline))
  appendFileSync(
    join(folder, 'events.jsonl'),
    more.map((each) => `${JSON.stringify(each)}\n`).join(''),
  )
  return await live.renderFrame()
}

const afterFault =
  (ms: number, i = 0) =>
  ({ faults }: Timeline) =>
    (faults[i]?.issued ?? 0) + ms
const afterOutage = ({ outages }: Timeline) => (outages[0]?.to ?? 0) + 2000
const getHeadline = (frame: string) => /<h1[^>]*>(.*)<\/h1>/.exec(frame)?.[1]

test.for([
  ['watch-sandbox', afterFault(-500), 'Running'],
  ['watch-sandbox', afterFault(10_000), 'No leader: 1 of 3 voters is up'],
  ['full-restore', afterFault(3000), 'No leader: 0 of 3 voters are up'],
  ['standby-loss', afterFault(1500), 'Degraded: 2 of 3 nodes are up'],
  ['probe-recovered', afterFault(2000), 'The probe fails'],
  ['bad-day', afterFault(5000, 3), 'The secrets below secret/tenants/acme are gone'],
] as const)(
  'case %#: the page of %s has the headline of its state',
  async ([name, findMs, headline]) => {
    expect(getHeadline(await renderAt(name, findMs))).toBe(headline)
  },
)

test('the page of a sandbox has the voters and the faults that status lists', async () => {
  const faults = ['host-destroyed vault-2']
  const state: Event = { type: 'sandbox-state', at: 1, from: 0, faults, voters: 1 }
  const frame = await renderAt('watch-sandbox', afterOutage, state)
  expect(getHeadline(frame)).toBe('Degraded: 1 of 3 nodes is up; Raft has 1 voter')
  expect(frame).toContain('Active fault: host-destroyed vault-2.')
})

test('the timeline has the commands of a repair by hand, and the end of its fault', async () => {
  const frame = await renderAt('watch-repaired-by-hand', afterFault(20_000))
  expect(frame).toContain('class="bar mark" title="ssh vault-2 sudo systemctl start vault"')
  expect(frame).toContain('no longer active: kill vault-2')
  expect(frame).not.toContain('Active fault')
})

test('the page shows the limits and the steps while the cluster starts', async () => {
  expect(await renderAt('bad-day', () => 1000)).toMatch(
    /RTO \(secrets deleted\).*<li>leader killed/s,
  )
})

test('only the random path is served', async () => {
  using live = await LiveReport.serve((await rewind()).run.folder, KINDS)
  const get = async (path: string) => (await fetch(new URL(path, live.url))).status
  expect(live.url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/[\da-f]{32}\/$/)
  expect(await Promise.all(['', '/', '/events', 'run.json'].map(get))).toEqual([200, 404, 404, 404])
})

test('the report of a killed drill has its timeline, and no result', async () => {
  const { run, timeline, growTo } = await rewind('script-stopped')
  growTo((timeline.faults[0]?.effective ?? 0) + 500)
  const path = join(run.folder, 'run.json')
  const { ended, exitCode, ...file } = JSON.parse(readFileSync(path, 'utf8'))
  writeFileSync(path, JSON.stringify({ ...file, scenarios: [] }))
  const killed = await addInterruptedAttempts(await readRun(run.folder, KINDS), KINDS)
  expect(await renderHtmlReport(killed)).toMatch(
    /Not finished.*<figure class="timeline.*bar fault/s,
  )
})

test.each([
  ['an RTO counts from the first outage', false, 20_000, 50],
  ['an RTO leaves out a blip long before', false, 1000, 10],
  ['a failover limit counts from the last outage', true, 20_000, 10],
])('the gauge of %s', async (_, isFailover, firstMs, used) => {
  const { folder, growTo } = await rewind()
  growTo(10_000)
  const record = new GrowingRecord(folder, KINDS)
  await record.update()
  const progress = record.summarize()
  const about = { lane: 'write', isHole: false, hasErrors: true } as const
  const outages = [
    { ...about, from: 0, noticed: 0, to: firstMs, isOpen: false },
    { ...about, from: 80_000, noticed: 80_000, to: 100_000, isOpen: true },
  ]
  const limit = {
    id: 'rto',
    kind: 'recovery',
    includesManualSteps: false,
    ...(isFailover && { isFailover }),
  } as const
  const page = renderProgress({
    ...progress,
    plan: { ...progress.plan, objectives: [{ ...limit, withinMs: 200_000 }] },
    timeline: { ...progress.timeline, faults: [], outages },
    now: 100_000,
  })
  expect(JSON.stringify(page)).toContain(`--used:${used}%`)
})
