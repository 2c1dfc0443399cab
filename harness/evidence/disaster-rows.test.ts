/** The rule of the RTO, the RPO and the failover, as properties of generated quarters. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { afterAll, expect, test } from 'vitest'
import { bad, busy, type Spoil } from '../../tests/records/spoil.ts'
import { judgeRun } from '../../tests/support/judge-run.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { writeProject } from '../../tests/support/write-quarter.ts'
import { HEADER, writeRun } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { PLANNERS } from '../cli/planners.ts'
import type { DrillRecord } from '../drill/record/plan.ts'
import { sum } from '../lib/sum.ts'
import { hours, minutes } from '../lib/time.ts'
import { loadProject } from '../project/project.ts'
import type { Proof, ScenarioRun } from '../report/run-kind.ts'
import type { Objective } from '../verdict/record/objectives.ts'
import { OWN_SETTINGS } from '../verdict/record/plan.ts'
import type { Verdict } from '../verdict/record/verdict.ts'
import { buildAudit } from './audit.ts'
import { GENERAL, type GeneralLimit, type Policy } from './demands.ts'
import { readPolicy } from './policy.ts'
import { getTarget } from './proofs.ts'
import { readReview } from './review.ts'
import { type VerifiedRun, verifyRun } from './verify.ts'

const home = mkdtempSync(join(tmpdir(), 'disaster-rows-'))
afterAll(() => rmSync(home, { recursive: true }))

type Key = GeneralLimit['key']
const KEYS = Object.keys(GENERAL) as Key[]

const read = (name: string, spoil: Spoil = (run) => run): DrillRecord => {
  const kept = readKeptRun(name)
  return spoil({ ...kept, host: [], plan: { ...kept.plan, applications: undefined } })
}

const withApproval: Spoil = (run) => ({
  ...run,
  events: run.events.map((each) =>
    each.type === 'step' && each.outcome === 'manual' && each.number === 1
      ? { ...each, manualMs: minutes(45) }
      : each,
  ),
})

/** Real records, with the times that they show in ms. A record without a time lacks that disaster. */
const STORIES = {
  crash: { record: read('nightly-leader-crash'), failover: 1900 },
  'slow crash': { record: read('nightly-leader-crash', bad(0, 7000)), failover: 7000 },
  'slow crash on a busy host': {
    record: read('nightly-leader-crash', (run) => busy(bad(0, 7000)(run))),
    failover: 7000,
  },
  restore: { record: read('application-restore'), rto: minutes(4.5), rpo: minutes(30.3) },
  'slow restore': {
    record: read('application-restore', withApproval),
    rto: minutes(47),
    rpo: minutes(30.3),
  },
  'failed restore': { record: read('busy-init-refused'), rto: Infinity, rpo: Infinity },
  'lost standby': { record: read('standby-loss') },
}
type Story = keyof typeof STORIES
const getTimeMs = (story: Story, key: Key) => (STORIES[story] as { [Each in Key]?: number })[key]
const isRestore = (story: Story) => getTimeMs(story, 'rto') !== undefined

/** The general limits of a project. */
const LIMITS = {
  usual: { rto: minutes(30), rpo: hours(2), failover: 5000 },
  strict: { rto: minutes(3), rpo: minutes(20), failover: 1000 },
}

/** What a team may do to the limits of its scenarios, from the strictest to the loosest. */
const DEMANDS = ['as the project', 'loosened', 'dropped'] as const
type Demands = (typeof DEMANDS)[number]

async function plan(limits: keyof typeof LIMITS, demands: Demands): Promise<Policy> {
  const general = Object.fromEntries(KEYS.map((key) => [key, `${LIMITS[limits][key]}ms`]))
  const loose = { rto: '5h', rpo: '9h', failover: '1min' }
  const overrides = [
    { scenarios: ['full-restore', 'leader-crash'], ...loose },
    { target: 'kubernetes', ...loose },
  ]
  const [ofRestore, ofCrash] = {
    'as the project': ['rto(), rpo()', 'failover()'],
    loosened: ["rto('5h'), rpo('9h')", "failover('1min')"],
    dropped: ["rto('5h', { informational: true }), rpo('9h')", "rto('5h')"],
  }[demands]
  const file = `import { failover, hostDestroyed, incident, kill, rpo, rto, runbook, scenario } from 'vault-drill'
export default {
  restore: scenario('Ours', {
    steps: [runbook('backup'), incident(hostDestroyed('all'), { repair: runbook('restore-cluster') })],
    objectives: [${ofRestore}],
  }),
  crash: scenario('Ours', { fault: kill('leader'), repair: runbook('start-nodes'), objectives: [${ofCrash}] }),
}`
  const project = writeProject(home, {
    objectives: { ...general, ...(demands !== 'as the project' && { overrides }) },
    scenarios: ['our.scenario.ts'],
    files: { 'our.scenario.ts': file },
  })
  return readPolicy(loadProject(project), PLANNERS)
}

const policies = new Map<string, Policy>()
for (const limits of ['usual', 'strict'] as const)
  for (const demands of DEMANDS) policies.set(`${limits} ${demands}`, await plan(limits, demands))

const RUN = fc.record({
  /** A second story is a second attempt. */
  stories: fc.oneof(
    fc.constantFrom(...(Object.keys(STORIES) as Story[])).map((story) => [story]),
    fc.constantFrom<Story[]>(
      ...(['crash', 'slow crash'] as const).map((second): Story[] => [
        'slow crash on a busy host',
        second,
      ]),
    ),
  ),
  author: fc.constantFrom('built-in', 'listed', 'unlisted'),
  /** The limits of the run itself, which `--limit` can set apart from those of the project. */
  demands: fc.constantFrom(...DEMANDS),
  target: fc.constantFrom('Docker', 'Docker', 'Kubernetes'),
  system: fc.constantFrom("today's", "today's", "today's", 'earlier', 'own settings'),
  isSigned: fc.constantFrom(true, true, false),
  /** The period begins on day 0. */
  day: fc.integer({ min: -20, max: 91 }),
})
type Run = typeof RUN extends fc.Arbitrary<infer Value> ? Value : never

const QUARTER = fc.record({
  limits: fc.constantFrom('usual', 'usual', 'strict'),
  demands: fc.constantFrom(...DEMANDS),
  runs: fc.array(RUN, { maxLength: 7 }),
})
type Quarter = typeof QUARTER extends fc.Arbitrary<infer Value> ? Value : never

const PERIOD = { since: '2026-07-01', until: '2026-09-30' }
const template = await verifyRun(writeRun(home, [STORIES.crash.record]), KINDS)
const verdicts = new Map<string, Verdict>()

function judge(story: Story, objectives: readonly Objective[]): Verdict {
  const { record } = STORIES[story]
  const key = JSON.stringify([story, objectives])
  const verdict = verdicts.get(key) ?? judgeRun({ ...record, plan: { ...record.plan, objectives } })
  verdicts.set(key, verdict)
  return verdict
}

/** Builds a verified run in memory. Its verdicts come from the real judge, with the run's own limits. */
function toDrill(run: Run, limits: Quarter['limits'], i: number): VerifiedRun {
  const story = run.stories.at(-1) as Story
  const [builtIn, own] = isRestore(story)
    ? ['full-restore', 'our:restore']
    : ['leader-crash', 'our:crash']
  const name = { 'built-in': builtIn, listed: own, unlisted: 'try' }[run.author]
  const { proofs } = policies.get(`${limits} ${run.demands}`) as Policy
  const { objectives, setup } = proofs.find(
    (each) => each.name === (name === 'try' ? own : name) && getTarget(each) === run.target,
  ) as Proof
  const other = {
    "today's": [],
    earlier: [{ part: 'server configuration', value: 'sha256:0' }],
    'own settings': [{ part: OWN_SETTINGS, value: 'nodes' }],
  }[run.system]
  const [first, verdict = first as Verdict] = run.stories.map((each) => judge(each, objectives))
  const base = template.run.scenarios[0] as ScenarioRun
  const header = { ...base.plan.run, ...HEADER, userScenarios: name === builtIn ? [] : [name] }
  const isSecond = run.stories.length > 1
  const scenario = {
    ...base,
    entry: {
      ...base.entry,
      name,
      result: isSecond && verdict.result === 'passed' ? 'flaky' : verdict.result,
    },
    plan: {
      ...STORIES[story].record.plan,
      name,
      objectives,
      setup: [...other, ...setup],
      run: header,
    },
    verdict,
    earlier: isSecond ? [{ folder: '', outcome: first }] : [],
    first: isSecond ? first : undefined,
  } as ScenarioRun
  const started = new Date(Date.parse(PERIOD.since) + hours(24 * run.day) + i).toISOString()
  const file = {
    ...template.run.file,
    id: started,
    started,
    exitCode: 1,
    scenarios: [scenario.entry],
  }
  const built = { ...template.run, file, scenarios: [scenario] }
  return { ...template, run: built, review: readReview(built), isSigned: run.isSigned }
}

/** Returns the row of a general limit, or its row for each target. */
function listRows({ limits, demands, runs }: Quarter, key: Key) {
  const drills = runs.toSorted((a, b) => a.day - b.day).map((run, i) => toDrill(run, limits, i))
  const { rows } = buildAudit(drills, policies.get(`${limits} ${demands}`) as Policy, PERIOD)
  return rows.filter(({ title }) => title.replace(/ on \w+$/, '') === GENERAL[key].title)
}

/** Returns 2 if a limit is met, 0 if it is missed, and otherwise 1. Also counts its passes. */
function rate(quarter: Quarter, key: Key) {
  const rows = listRows(quarter, key)
  const ranks = rows.map(({ status }) => (status === 'met' ? 2 : Number(status !== 'not met')))
  const results = rows.flatMap((row) => row.results)
  return {
    rank: Math.min(...ranks),
    passes: results.filter((each) => each.status === 'met').length,
  }
}

function expectNoBetter(changed: Quarter, quarter: Quarter, key: Key): void {
  const [is, was] = [rate(changed, key), rate(quarter, key)]
  expect(is.rank).toBeLessThanOrEqual(was.rank)
  expect(is.passes).toBeLessThanOrEqual(was.passes)
}

const KEY = fc.constantFrom(...KEYS)
const SEARCH = { numRuns: Number(process.env.FUZZ_RUNS ?? 300), seed: 142 }
const misses = (story: Story, { limits }: Quarter, key: Key) =>
  (getTimeMs(story, key) ?? 0) > LIMITS[limits][key]

test('a run that misses the limit of a row, signed or not, never improves that row', async () => {
  const property = fc.property(QUARTER, RUN, KEY, (quarter, run, key) => {
    fc.pre(run.stories.every((story) => misses(story, quarter, key)))
    expectNoBetter({ ...quarter, runs: [...quarter.runs, run] }, quarter, key)
  })
  await fc.assert(property, SEARCH)
})

test("the newest run of today's system that misses the limit of a row makes that row not met", async () => {
  const property = fc.property(QUARTER, RUN, KEY, (quarter, run, key) => {
    fc.pre(run.stories.every((story) => misses(story, quarter, key)))
    const runs = [...quarter.runs, { ...run, system: "today's", day: 91 } as const]
    expect(rate({ ...quarter, runs }, key).rank).toBe(0)
  })
  await fc.assert(property, SEARCH)
})

test('a looser or dropped limit of a scenario, an override or a run never improves a row', async () => {
  const STEPS = fc.array(fc.nat(2), { minLength: 8, maxLength: 8 })
  const loosen = <Part extends { demands: Demands }>(part: Part, steps = 0): Part => ({
    ...part,
    demands: DEMANDS[DEMANDS.indexOf(part.demands) + steps] ?? 'dropped',
  })
  const property = fc.property(QUARTER, STEPS, KEY, (quarter, [ofProject, ...ofRuns], key) => {
    const runs = quarter.runs.map((run, i) => loosen(run, ofRuns[i]))
    expectNoBetter({ ...loosen(quarter, ofProject), runs }, quarter, key)
  })
  await fc.assert(property, SEARCH)
})

test('in "5 of 9", 9 counts the attempts on today\'s system that recorded the disaster', async () => {
  const property = fc.property(QUARTER, KEY, (quarter, key) => {
    const attempts = quarter.runs
      .filter(({ system, day }) => system === "today's" && day >= 0)
      .flatMap(({ stories }) => stories.filter((story) => getTimeMs(story, key) !== undefined))
    expect(sum(listRows(quarter, key).map(({ results }) => results.length))).toBe(attempts.length)
    const withinLimit = attempts.filter((story) => !misses(story, quarter, key))
    expect(rate(quarter, key).passes).toBe(withinLimit.length)
  })
  await fc.assert(property, SEARCH)
})

test('a run of an earlier system in Kubernetes adds no row', () => {
  const run = {
    stories: ['crash'],
    author: 'built-in',
    demands: 'as the project',
    isSigned: true,
    day: 9,
  } as const
  const listTitles = (system: Run['system']) => {
    const runs = [
      { ...run, stories: [...run.stories], target: 'Docker', system: "today's" },
      { ...run, stories: [...run.stories], target: 'Kubernetes', system },
    ] satisfies Run[]
    return listRows({ limits: 'usual', demands: run.demands, runs }, 'failover').map(
      ({ title }) => title,
    )
  }
  expect(listTitles("today's")).toEqual(['Failover on Docker', 'Failover on Kubernetes'])
  expect(listTitles('earlier')).toEqual(['Failover'])
})

test('the generated quarters have met, missed, unproven and split rows', async () => {
  const quarters = await fc.sample(QUARTER, SEARCH)
  for (const key of KEYS) {
    expect(new Set(quarters.map((each) => rate(each, key).rank))).toEqual(new Set([0, 1, 2]))
    expect(quarters.some((each) => listRows(each, key).length === 2)).toBe(true)
  }
})
