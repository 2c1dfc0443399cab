import { expect, test } from 'vitest'
import { fault } from '../../../tests/records/small-run.ts'
import { judgeRun } from '../../../tests/support/judge-run.ts'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import {
  expectJudgement,
  formatChanges,
  formatVerdict,
  type Outcome,
} from '../../../tests/support/verdict-text.ts'
import { seconds } from '../../lib/time.ts'
import { listHeadlinePhrases } from '../../verdict/caveats.ts'
import { FORMAT } from '../../verdict/record/format.ts'
import type { Objective, ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Event, Lane, Operation } from '../../verdict/record/record.ts'
import type { WatchPlan } from '../record/plan.ts'

const KEYS = 8
type Store = Map<string, { readonly value: string; readonly version: number }>

/** The history of a watch with two probes a second. Each request takes 10 ms. */
class Story {
  readonly history: Operation[] = []
  readonly events: Event[] = [{ type: 'phase', name: 'steady', at: 0 }]
  store: Store = new Map()
  now = 0
  #next = 0

  serve(ms: number): this {
    for (const end = this.now + ms; this.now < end; this.now += 500) this.#probe('read', 'write')
    return this
  }

  /** Vault itself refuses each probe, by default because it is sealed. */
  fail(ms: number, status = 503, outcome: Operation['outcome'] = 'refused'): this {
    for (const end = this.now + ms; this.now < end; this.now += 500) {
      this.#add({
        lane: 'read',
        f: 'read',
        key: this.#nextKey(),
        outcome,
        status: status || undefined,
        error: status ? undefined : 'ECONNRESET',
      })
    }
    return this
  }

  /** The connections are dropped, or a proxy responds with this status. */
  cut(ms: number, status = 0): this {
    return this.fail(ms, status, 'unknown')
  }

  /** Every second probe fails. */
  flap(ms: number, status: number): this {
    for (const end = this.now + ms; this.now < end; ) this.cut(500, status).serve(500)
    return this
  }

  elect(change: 'replaced' | 'reactivated' = 'replaced'): this {
    this.events.push({ type: 'leader', at: this.now, change })
    return this
  }

  nodes(...states: readonly string[]): this {
    for (const [i, state] of states.entries())
      this.events.push({ type: 'node', at: this.now, node: `kv-${i}`, state })
    return this
  }

  /** The host of the watch is suspended. */
  sleep(ms: number): this {
    this.now += ms
    return this
  }

  backup(): Store {
    return new Map(this.store)
  }

  restore(backup: Store): this {
    this.store = new Map(backup)
    return this
  }

  readBack(): this {
    this.events.push({ type: 'phase', name: 'read-back', at: this.now })
    for (let i = 0; i < KEYS; i++, this.now += 20) this.#probe('read-back', 'read-back')
    return this
  }

  #nextKey = () => `drill/${this.#next++ % KEYS}`

  #probe(readLane: Lane, writeLane: Lane): void {
    const key = this.#nextKey()
    const { value = null, version = 0 } = this.store.get(key) ?? {}
    this.#add({
      lane: readLane,
      f: 'read',
      key,
      value,
      version: version || undefined,
      outcome: 'ok',
    })
    const written = { value: `${key} at ${this.now}`, version: version + 1 }
    this.store.set(key, written)
    this.#add({ lane: writeLane, f: 'write', key, ...written, outcome: 'ok' }, 10)
  }

  #add(request: Pick<Operation, 'lane' | 'f' | 'key' | 'outcome'> & Partial<Operation>, after = 0) {
    const call = this.now + after
    const about = { id: this.history.length, client: 'watch', via: 'balancer', status: 200 }
    this.history.push({ ...about, due: this.now, call, end: call + 10, ...request })
  }
}

const rto = (withinMs: number): Objective => {
  return { kind: 'recovery', id: 'rto', withinMs, includesManualSteps: false }
}
const rpo = (withinMs: number): Objective => ({ kind: 'rpo', id: 'rpo', withinMs })
const NO_LOSS: Objective = { kind: 'no-lost-writes', id: 'lost-writes' }

function judgeStory(
  story: Story,
  objectives: Objective[],
  nodes: readonly string[] = [],
  more: Partial<WatchPlan['watch']> = {},
) {
  const watch = { cluster: 'staging', address: 'https://staging.test', clusterId: 'c1', nodes }
  const plan: WatchPlan = {
    ...{ format: FORMAT, kind: 'watch', name: 'watch-staging', title: 'A drill', source: 'watch' },
    ...{ product: 'vault', version: '2.0.1', changes: [], objectives },
    watch: { ...watch, path: 'secret/drill/', perSecond: 2, ...more },
  }
  const events: Event[] = [...story.events, { type: 'phase', name: 'end', at: story.now }]
  return judgeRun({ folder: '', plan, events, history: story.history, host: [], load: [] })
}

/** The test's snapshot has all that differs from the verdict of a watch without probes. */
function judge(...given: Parameters<typeof judgeStory>) {
  const verdict = judgeStory(...given)
  expect(formatChanges(verdict, judgeStory(new Story(), []))).toMatchSnapshot()
  return verdict
}

const outage = (ms: number) => new Story().serve(seconds(10)).fail(ms).serve(seconds(10))

test.each([
  [seconds(10), 'passed', []],
  [seconds(8), 'inconclusive', ['limit-inside']],
  [seconds(7), 'failed', ['slow-recovery']],
])('an outage of 8 s, with a limit of %d ms, is %s', (limit, result, reasons) => {
  const verdict = judge(outage(seconds(8)).readBack(), [rto(limit), NO_LOSS])
  expect(verdict).toMatchObject({ result, reasons })
})

const FAILOVER = { ...rto(seconds(15)), isFailover: true } as Objective
const LONG = seconds(19)
const UP = ['leader', 'standby']
const GONE = ['unreachable', 'unreachable']

test.each<[string, string, string, (story: Story) => Story]>([
  ['a dropped connection', 'inconclusive', 'inconclusive', (it) => it.cut(1500)],
  ['a short 503 of a proxy', 'inconclusive', 'inconclusive', (it) => it.cut(1500, 503)],
  ['a long 503 of a load balancer', 'failed', 'failed', (it) => it.cut(LONG, 503)],
  [
    'a lost network',
    'inconclusive',
    'inconclusive',
    (it) =>
      it
        .nodes(...UP)
        .nodes(...GONE)
        .cut(LONG)
        .nodes(...UP),
  ],
  [
    'an unreachable standby',
    'inconclusive',
    'inconclusive',
    (it) => it.nodes(...UP).nodes('leader', 'unreachable'),
  ],
  ['redirects', 'inconclusive', 'inconclusive', (it) => it.nodes(...UP).cut(LONG, 307)],
  [
    'a rate limit after an election',
    'inconclusive',
    'inconclusive',
    (it) => it.elect().fail(LONG, 429),
  ],
  ['partial errors after an election', 'failed', 'failed', (it) => it.elect().flap(LONG, 500)],
  ['a fast election', 'passed', 'passed', (it) => it.cut(2000).elect()],
  [
    'an election that only the nodes report',
    'passed',
    'passed',
    (it) =>
      it
        .nodes(...UP)
        .cut(2000)
        .nodes('standby', 'leader'),
  ],
  ['a slow election', 'failed', 'failed', (it) => it.cut(LONG).elect()],
  ['a restart of the leader', 'inconclusive', 'passed', (it) => it.cut(2000).elect('reactivated')],
  [
    'a lost network after an election',
    'inconclusive',
    'inconclusive',
    (it) => it.cut(2000).elect().serve(2000).cut(LONG),
  ],
  [
    'a long 503 after a fast election',
    'failed',
    'failed',
    (it) => it.cut(2000).elect().serve(2000).cut(LONG, 503),
  ],
  [
    'a lost network just before a fast election',
    'inconclusive',
    'inconclusive',
    (it) => it.cut(LONG).serve(2000).fail(2000).elect(),
  ],
  [
    'a relapse after two good probes and a pause',
    'failed',
    'failed',
    (it) => it.fail(12_000).elect().serve(500).sleep(1500).serve(500).fail(12_000),
  ],
  [
    'an election while no node responds',
    'inconclusive',
    'failed',
    (it) =>
      it
        .nodes(...GONE)
        .cut(LONG)
        .elect(),
  ],
])('%s is %s as a failover, and %s by the RTO', (_, asFailover, byRto, act) => {
  const story = act(new Story().serve(5000)).serve(seconds(10)).readBack()
  const results = [FAILOVER, rto(seconds(15))].map((each) => judge(story, [each]).result)
  expect(results).toEqual([asFailover, byRto])
})

test('standbys that never elect a leader fail the failover', () => {
  const story = new Story()
    .nodes(...UP)
    .serve(5000)
    .nodes('unreachable', 'standby')
    .cut(LONG)
  expect(judge(story, [FAILOVER]).reasons).toEqual(['no-recovery'])
})

test('a rate limit is reported as an error rate, and not as an outage', () => {
  const story = new Story().flap(seconds(24), 429).readBack()
  const { result, explanation, timeline } = judge(story, [FAILOVER])
  expect([result, timeline.outages]).toEqual(['inconclusive', []])
  expect(explanation?.join()).toContain('24 of 56 probes failed (43 %), most often with "HTTP 429"')
})

test('a token that expires after the failover keeps its measurement, and prevents a pass', () => {
  const story = new Story().serve(5000).cut(2000).elect().serve(9000).fail(LONG, 403)
  expect(judge(story, [FAILOVER])).toMatchObject({
    reasons: ['token-refused'],
    objectives: [{ result: 'met', low: 1500 }],
  })
})

test('old versions confirm a restore, and a deleted secret does not', () => {
  const [restored, deleted] = [outage(0), outage(0)]
  const backup = restored.backup()
  restored.serve(5000).restore(backup)
  deleted.store.delete(deleted.history.at(-1)?.key ?? '')
  const results = [restored, deleted].map(
    (story) => judge(story.readBack(), [rto(LONG), rpo(LONG)]).result,
  )
  expect(results).toEqual(['passed', 'inconclusive'])
})

test('a watch in which nothing happened proves nothing', () => {
  const { result, because } = judge(outage(0).readBack(), [rto(seconds(5)), NO_LOSS])
  expect(result).toBe('inconclusive')
  expect(because).toContain('saw no drill')
})

test('one failed request and one slow health check are no drill', () => {
  const story = new Story().serve(seconds(10)).cut(500).serve(seconds(10))
  for (const [at, state] of [
    [0, 'leader'],
    [9000, 'unreachable'],
    [10_000, 'leader'],
  ] as const) {
    story.events.push({ type: 'node', at, node: 'kv-a', state })
  }
  expect(judge(story.readBack(), [rto(seconds(5))], ['kv-a']).reasons).toEqual(['not-tested'])
})

test('a token that ends during a long outage does not excuse it', () => {
  const story = new Story().serve(5000).fail(seconds(20)).fail(5000, 403)
  expect(judge(story, [rto(seconds(10))]).reasons).toEqual(['no-recovery', 'token-refused'])
})

test('a refused token proves no long outage', () => {
  const story = new Story().serve(5000).elect().fail(seconds(20), 403).serve(6000)
  expect(judge(story.readBack(), [rto(seconds(10))]).reasons).toEqual(['limit-inside'])
})

const MINUTE = seconds(61)

test.each<[string, (story: Story) => Story, Outcome]>([
  ['a dropped connection long after', (it) => it.serve(MINUTE).cut(2000), 'met'],
  ['a 502 of a proxy long after', (it) => it.serve(MINUTE).cut(500, 502), 'met'],
  ['a short pause long after', (it) => it.serve(MINUTE).sleep(2000), 'met'],
  ['a dropped connection soon after', (it) => it.serve(seconds(50)).cut(500), 'limit-inside'],
  ['a lost network long after', (it) => it.serve(MINUTE).cut(4000), 'limit-inside'],
  ['a long pause long after', (it) => it.serve(MINUTE).sleep(4000), 'limit-inside'],
  ['a sealed Vault long after', (it) => it.serve(MINUTE).fail(500), 'slow-recovery'],
  ['repeated 502s long after', (it) => it.serve(MINUTE).flap(4000, 502), 'slow-recovery'],
])('the RTO of a watch with %s its outage', (_, act, outcome) => {
  const story = new Story().serve(1000).cut(500).serve(MINUTE).fail(2000)
  const { objectives } = judgeStory(act(story).serve(5000), [rto(seconds(15))])
  expectJudgement(objectives[0], outcome)
})

test.each([
  [false, 'missed'],
  [true, 'met'],
])('if a second fault is known (%s), the RTO of two outages is %s', (isKnown, result) => {
  const story = outage(8000)
  if (isKnown) story.events.push(fault(story.now))
  story.fail(8000).serve(5000)
  const { objectives } = judgeStory(story, [rto(seconds(15))], [], { isSandbox: true })
  expect(objectives[0]?.result).toBe(result)
})

test('the audit report gets the time from the first outage of a restore to the last', () => {
  const story = new Story().nodes('leader', 'standby').serve(seconds(10))
  const backup = story.backup()
  story.serve(5000).nodes('uninitialized', 'uninitialized').fail(seconds(20))
  story.restore(backup).nodes('leader', 'standby').serve(6000).fail(seconds(20)).serve(seconds(10))
  const more = { expects: 'restore' } as const
  const verdict = judgeStory(story.readBack(), [rto(seconds(30))], ['kv-0', 'kv-1'], more)
  expect(verdict).toMatchObject({
    result: 'failed',
    disasters: [{ kind: 'total-loss', rto: { low: 45_500, value: 46_510 } }],
  })
  expect(verdict.explanation?.join()).toContain('from the first of 2 outages to the last')
})

test('a suspended host has a record that lacks that time', () => {
  const story = outage(2000).readBack()
  story.events.unshift({ type: 'clock', at: 0, utc: '2026-01-18T02:00:00.000Z' })
  story.events.push({ type: 'clock', at: story.now, utc: '2026-01-18T04:00:00.000Z' })
  expect(judge(story, [rto(seconds(10))]).reasons).toEqual(['clock-set'])
})

test.each([
  ['was refused', false, 0],
  ['took effect', true, 1],
])('an old value, and a write without a response that %s', (_, tookEffect, writesLost) => {
  const story = new Story().serve(seconds(10))
  const [old, key] = [story.backup(), 'drill/4']
  story.serve(KEYS * 500)
  const current = story.backup()
  story.store.set(key, old.get(key) ?? expect.unreachable())
  story.serve(500)
  story.history.push({ ...(story.history.pop() as Operation), outcome: 'unknown' })
  if (!tookEffect) story.restore(current)
  const { numbers } = judge(story.serve(seconds(10)).readBack(), [NO_LOSS])
  expect(numbers.writesLost).toBe(writesLost)
})

test('one good probe is no recovery', () => {
  const story = new Story().serve(5000).fail(4000).serve(500).fail(4000).serve(10_000).readBack()
  expect(judge(story, [rto(seconds(6))]).result).toBe('failed')
})

test('a slow second of the host widens the outage, and voids nothing', () => {
  const story = new Story().serve(5000).sleep(1000).fail(3000).sleep(1000).serve(9000).readBack()
  const { result, objectives } = judge(story, [rto(seconds(10)), NO_LOSS])
  expect(result).toBe('passed')
  expect(objectives[0]?.value).toBeGreaterThan(seconds(5))
})

test('a time without probes that is longer than the limit could hide an outage', () => {
  const story = outage(1000).sleep(seconds(20)).serve(5000).readBack()
  expect(judge(story, [rto(seconds(10))])).toMatchObject({ reasons: ['limit-inside'] })
})

test.each([
  [seconds(20), 503, 'failed'],
  [seconds(3), 503, 'inconclusive'],
  [seconds(20), 403, 'inconclusive'],
])('a watch that ends in an outage of %d ms, with status %d, is %s', (ms, status, result) => {
  const story = new Story().serve(5000).fail(ms, status)
  expect(judge(story, [rto(seconds(10)), NO_LOSS]).result).toBe(result)
})

test('writes that were not read back do not count as kept', () => {
  const verdict = judge(outage(2000), [rto(seconds(10)), NO_LOSS])
  expect(verdict).toMatchObject({ result: 'inconclusive', reasons: ['not-read-back'] })
})

test('one lost write fails a failover', () => {
  const story = new Story().serve(5000)
  const backup = story.backup()
  story.serve(500).fail(2000).restore(backup).serve(10_000).readBack()
  const { result, numbers } = judge(story, [rto(seconds(10)), NO_LOSS])
  expect([result, numbers.writesLost]).toEqual(['failed', 1])
})

test('a value that the watch did not write is a failure, also after a restore', () => {
  const story = outage(2000)
  story.store.set('drill/3', { value: 'garbage', version: 9 })
  expect(judge(story.readBack(), [rpo(seconds(60))]).reasons).toEqual(['damaged-write'])
})

/** The ring has been overwritten several times since the backup. */
function restoredAfter(ms: number): Story {
  const story = new Story().serve(seconds(10))
  const backup = story.backup()
  return story.serve(ms).fail(seconds(4)).restore(backup).serve(seconds(10)).readBack()
}

test('the RPO is the time from the backup to the outage, and each write in it is lost', () => {
  const { result, objectives, numbers } = judge(restoredAfter(seconds(30)), [rpo(seconds(31))])
  expect([result, numbers.writesLost]).toEqual(['passed', 60])
  expect(objectives[0]?.value).toBeCloseTo(seconds(30.5), -2)
  expect(judge(restoredAfter(seconds(30)), [rpo(seconds(29))]).reasons).toEqual(['old-loss'])
})

test('an RPO whose interval contains the limit is not met', () => {
  expect(judge(restoredAfter(seconds(30)), [rpo(seconds(30))]).reasons).toEqual(['limit-inside'])
})

test('the worse of two restores counts', () => {
  const story = new Story().serve(seconds(10))
  const old = story.backup()
  story.serve(seconds(30))
  const recent = story.backup()
  story.serve(2000).fail(2000).restore(recent).serve(seconds(10))
  story.fail(2000).restore(old).serve(seconds(10)).readBack()
  expect(judge(story, [rpo(seconds(20))]).result).toBe('failed')
})

test('a restore that was expected, and lost nothing, was not seen', () => {
  expect(judge(outage(2000).readBack(), [rpo(seconds(60))]).reasons).toEqual(['not-tested'])
})

test.each([
  ['no canary', undefined, seconds(60), 'inconclusive', /^at least/],
  ['no canary, and a watch beyond the limit', undefined, seconds(5), 'failed', /^at least/],
  ['a canary of 30 s before', -seconds(30), seconds(60), 'passed', /40 s/],
  ['a canary of 90 s before', -seconds(90), seconds(60), 'failed', /1 min 40 s/],
])('a backup from before the watch, with %s', (_, writtenAt, limit, result, measured) => {
  const story = new Story().serve(seconds(10)).fail(2000).restore(new Map()).serve(seconds(10))
  if (writtenAt)
    story.events.push({ type: 'canary', at: story.now, writtenAt, nextBy: writtenAt + 5000 })
  const verdict = judge(story.readBack(), [rpo(limit)])
  expect(verdict.result).toBe(result)
  expect(verdict.objectives[0]?.measured).toMatch(measured)
})

test('the headline names a node that does not serve at the end', () => {
  const story = outage(2000)
  story.events.push({ type: 'node', at: story.now, node: 'kv-a', state: 'sealed' })
  const { caveats } = judge(story.readBack(), [rto(seconds(10))], ['kv-a'])
  expect(listHeadlinePhrases(caveats)).toEqual(['kv-a is sealed at the end of the watch'])
})

test('the verdict of a watch names its cluster, its remarks, and what it cannot see', () => {
  const story = outage(2000).readBack()
  story.events.push({ type: 'remark', at: story.now, text: 'kv-a is unsealed' })
  story.events.push({ type: 'left-behind', at: story.now, path: 'secret/drill/', why: '403' })
  expect(formatVerdict(judgeStory(story, [rto(LONG)]))).toMatchSnapshot()
})

test.each<[string, Story, Objective, Outcome]>([
  ['the upper end of an outage', outage(2000), rto(2510), 'met'],
  ['the lower end of an outage', outage(2000), rto(1500), 'limit-inside'],
  ['the time between two probes', outage(0).elect(), rto(500), 'met'],
  ['the upper end of a loss', restoredAfter(5000), rpo(5490), 'met'],
  ['the lower end of a loss', restoredAfter(5000), rpo(4500), 'limit-inside'],
])('a limit that equals %s is not missed', (_, story, objective, outcome) => {
  expectJudgement(judgeStory(story, [objective]).objectives[0], outcome)
})

test.each<[string, Story, Outcome]>([
  ['a sealed node', outage(0).nodes('sealed'), 'met'],
  ['an uninitialized node', outage(0).nodes('uninitialized'), 'met'],
  ['a removed node', outage(0).nodes('removed'), 'met'],
  ['a 500 of Vault', outage(0).fail(500, 500).serve(3000), 'met'],
  ['less than the hold time', outage(0).fail(500, 500).serve(2000), 'short-watch'],
  ['two separate outages', outage(1000).fail(2000).serve(3000), 'met'],
  ['an election 4.5 s after an outage', outage(0).cut(LONG).serve(4500).elect(), 'slow-recovery'],
  ['an election 5.5 s after an outage', outage(0).cut(LONG).serve(5500).elect(), 'limit-inside'],
  ['failing nodes until the end', outage(0).nodes('failing').cut(LONG), 'not-tested'],
  [
    'a leader that clients cannot reach',
    outage(0)
      .nodes(...UP)
      .cut(LONG),
    'not-tested',
  ],
  ['a 500 of a proxy until the end', outage(0).cut(LONG, 500), 'no-recovery'],
  ['conflicts only', outage(0).fail(500, 400, 'conflict').serve(500), 'not-tested'],
])('the RTO of a watch that sees %s', (_, story, outcome) => {
  expectJudgement(judgeStory(story, [rto(seconds(15))]).objectives[0], outcome)
})

test('a refused write that took effect fails a watch', () => {
  const story = outage(0)
  story.history.push({ ...(story.history.pop() as Operation), outcome: 'refused' })
  expect(judge(story.readBack(), [NO_LOSS]).reasons).toEqual(['refused-write'])
})

test('a restore that keeps a write between two lost ones mixes two moments', () => {
  const story = outage(0)
  for (const key of ['drill/1', 'drill/3']) story.store.delete(key)
  expect(judge(story.readBack(), [rpo(LONG)]).reasons).toEqual(['mixed-data'])
})

test('a watch without a write does not show that none is lost', () => {
  expect(judge(new Story().fail(500), [NO_LOSS]).reasons).toEqual(['not-read-back'])
})

test.each<[number, ObjectiveOf<'latency'>['operation'], Outcome]>([
  [100, undefined, 'missed'],
  [95, undefined, 'met'],
  [95, 'read', 'missed'],
  [100, 'write', 'met'],
  [100, 'list', 'inconclusive'],
])('with one slow read in ten probes, p%i of %s is %s', (percentile, operation, outcome) => {
  const story = new Story().serve(5000).fail(500).readBack()
  story.history[0] = { ...(story.history[0] as Operation), end: 90 }
  const objective = { id: 'p', kind: 'latency', percentile, withinMs: 10, operation } as const
  expectJudgement(judgeStory(story, [objective]).objectives[0], outcome)
})

test.each([
  ['dropped connections', new Story().serve(5000).cut(4000), 'passed'],
  ['dropped connections beyond the limit', new Story().serve(5000).cut(12_000), 'failed'],
  ['an outage that began before the watch', new Story().cut(4000), 'inconclusive'],
  ['such an outage beyond the limit', new Story().cut(12_000), 'failed'],
  ['no outage and no election', new Story(), 'inconclusive'],
])('a watch of the sandbox judges %s', (_, story, result) => {
  const verdict = judgeStory(story.serve(10_000).readBack(), [rto(10_000), NO_LOSS], [], {
    isSandbox: true,
  })
  expect(verdict.result).toBe(result)
  expect(verdict.caveats).toContainEqual({ code: 'watched-sandbox' })
})

test('a killed watch ends with its last request, and not at its start', () => {
  const record = readKeptRun('watch-sandbox')
  const events = record.events.filter(({ at }) => at < 10_000)
  const history = record.history.filter(({ call }) => call < 10_000)
  const { started, ended } = judgeRun({ ...record, events, history })
  expect(Date.parse(ended) - Date.parse(started)).toBeCloseTo(10_000, -3)
})

/** Each phase has the states of three nodes, and how long they last. Probes fail without a leader. */
function findDisasters(...phases: readonly (readonly [states: string, ms: number])[]) {
  const story = new Story().nodes('leader', 'standby', 'standby').serve(seconds(10))
  for (const [states, ms] of phases) {
    story.nodes(...states.split(' '))
    if (states.includes('leader')) story.elect().serve(ms)
    else story.fail(ms)
  }
  const { disasters = [] } = judgeStory(story.readBack(), [rto(60_000)], ['kv-0', 'kv-1', 'kv-2'])
  return disasters.map(({ kind }) => kind).join()
}

const DOWN = ['unreachable standby standby', 5000] as const
const ELECTED = ['unreachable leader standby', 9000] as const
const AS_BEFORE = ['leader standby standby', 9000] as const

test.each<[string, string, ...(readonly [string, number])[]]>([
  ['a killed leader', 'leader-loss', DOWN, ELECTED],
  ['a killed leader behind a proxy', 'leader-loss', ['failing standby standby', 5000], ELECTED],
  ['a killed leader without a successor', 'leader-loss', DOWN],
  [
    'a killed leader that is elected again',
    'leader-loss',
    DOWN,
    ['standby standby standby', 2000],
    AS_BEFORE,
  ],
  [
    'a killed leader, and a later missed poll',
    'leader-loss',
    DOWN,
    ELECTED,
    ['unreachable leader unreachable', 500],
    ELECTED,
  ],
  ['a leader that pauses', '', DOWN, AS_BEFORE],
  ['a step-down', '', ['standby standby standby', 5000], ['standby leader standby', 9000]],
  ['a regular stop with a slow handover', '', ['unreachable standby standby', 4000], ELECTED],
  ['a killed standby', '', ['leader unreachable standby', 9000]],
  ['two lost nodes', '', DOWN, ['unreachable unreachable standby', 5000], ELECTED],
  ['empty nodes', 'total-loss', ['uninitialized uninitialized unreachable', 5000], AS_BEFORE],
  ['empty nodes beside a sealed node', '', ['uninitialized uninitialized sealed', 5000], AS_BEFORE],
  ['a restart of all nodes', '', ['unreachable unreachable unreachable', 5000], AS_BEFORE],
])('the disaster of %s is "%s"', (_, disaster, ...phases) => {
  expect(findDisasters(...phases)).toBe(disaster)
})

test.each([
  ['all nodes have the backup', true, 'leader standby standby', 'met'],
  ['nobody has restored the backup', false, 'leader standby standby', 'inconclusive'],
  ['other hosts have the backup', true, 'unreachable unreachable unreachable', 'met'],
  ['each node has its own copy', true, 'leader leader leader', 'inconclusive'],
  ['a node has not joined', true, 'leader standby uninitialized', 'inconclusive'],
])('the RTO of a total loss, if %s', (_, isRestored, states, result) => {
  const story = new Story().nodes('leader', 'standby', 'standby').serve(seconds(10))
  const backup = isRestored ? story.backup() : new Map()
  story.serve(seconds(5)).nodes('uninitialized', 'uninitialized', 'uninitialized').fail(seconds(5))
  story
    .restore(backup)
    .nodes(...states.split(' '))
    .serve(seconds(10))
  const nodes = ['kv-0', 'kv-1', 'kv-2']
  const verdict = judgeStory(story.readBack(), [rto(60_000)], nodes, { expects: 'restore' })
  expect(verdict.disasters).toMatchObject([{ kind: 'total-loss', rto: { result } }])
  expect(verdict.result).toBe(/(uninitialized|leader)$/.test(states) ? 'inconclusive' : 'passed')
})

test.each([
  [seconds(4), ''],
  [seconds(6), 'total-loss'],
])('clients that are served for %i ms without any listed node show "%s"', (ms, kind) => {
  const story = new Story().nodes('leader', 'standby', 'standby').serve(seconds(10))
  story.nodes('unreachable', 'unreachable', 'unreachable').fail(seconds(5)).serve(ms)
  story.nodes('leader', 'standby', 'standby').serve(seconds(10))
  const { disasters = [] } = judgeStory(story.readBack(), [rto(60_000)], ['kv-0', 'kv-1', 'kv-2'])
  expect(disasters.map((each) => each.kind).join()).toBe(kind)
})
