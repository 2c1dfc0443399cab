/**
 * One function for each `<!-- example: NAME -->` in the docs. It gets the cells of a row of the table
 * below that comment, and returns the last cells as the planner and the judges compute them.
 */

import { judgeLocation } from '../../harness/backup/judge/location.ts'
import { findLosses } from '../../harness/backup/judge/losses.ts'
import type { ListedFile } from '../../harness/backup/record/listing.ts'
import { readAlerts } from '../../harness/cluster/user-alerts.ts'
import * as api from '../../harness/index.ts'
import { formatMs, hours, minutes } from '../../harness/lib/time.ts'
import { readDuration } from '../../harness/runbook/durations.ts'
import { describeObjective } from '../../harness/verdict/judge/describe-objective.ts'
import {
  isEnforcedIn,
  LATER_OUTAGE,
  type Objective,
} from '../../harness/verdict/record/objectives.ts'
import type { Event, Operation } from '../../harness/verdict/record/record.ts'
import { getScenarioResult } from '../../harness/verdict/record/run-file.ts'
import type { Verdict } from '../../harness/verdict/record/verdict.ts'
import { fault, period, repairCheck, smallFacts, step, witnessed } from '../records/small-run.ts'
import { match, readMs, readNumber, stateTimes } from './pages.ts'
import {
  buildIncident,
  buildProject,
  evaluate,
  FAULT_AT,
  judgeDrillStory,
  judgeLoadStory,
  judgeWatchStory,
  listRequests,
  listTimes,
  plan,
  restore,
  sampleHost,
  UNDER_LOAD,
} from './stories.ts'

type Row = Record<0 | 1 | 2 | 3 | 4 | 5 | 6, string>
type Runner = (row: Row, below: readonly (readonly string[])[]) => readonly string[]

/** @param below the rows that follow in the table */
export function runExample(
  name: string,
  cells: readonly string[],
  below: Parameters<Runner>[1] = [],
) {
  const run = RUNNERS[name]
  if (run === undefined) throw new Error(`tests/rules/runners.ts cannot run the example ${name}`)
  return run(cells as unknown as Row, below)
}

const getResult = (verdict: Verdict, first?: Verdict) =>
  getScenarioResult(verdict, first).toUpperCase()

/** Returns the cells for the time of the first objective, and for the result. */
function conclude(cell: string, verdict: Verdict, withinMs?: number): readonly string[] {
  const [first, second] = verdict.objectives
  const { value = Number.NaN, low = value, hasEnded, reason } = first ?? {}
  const state = (form: string, ...times: number[]) => [
    stateTimes(cell, form, times, withinMs),
    getResult(verdict),
  ]
  if (reason === 'no-duration' || reason === 'no-schedule') return ['unknown', getResult(verdict)]
  if (hasEnded === false) return state('at least #', value)
  if (reason === 'limit-inside') return state('# to #', low, value)
  const later = second?.id.startsWith(LATER_OUTAGE) ? second.value : undefined
  return later === undefined ? state('#', value) : state('# and #', value, later)
}

function manualStep(at: number, text: string) {
  const stated = readDuration(text).minutes
  const time =
    stated === undefined ? { lacksDuration: true as const } : { manualMs: minutes(stated) }
  return step(at, at, { outcome: 'manual', ...time })
}

function judgeRestore(objective: string, lost: string, every: string, ignored = 0) {
  const backups = every === 'not set' ? {} : { backups: { every: every.replaceAll(' ', '') } }
  const aged: Event[] = ignored
    ? [
        {
          type: 'backups-aged',
          at: FAULT_AT - 1,
          from: FAULT_AT - 1,
          byMs: ignored * readMs(every),
        },
      ]
    : []
  return judgeDrillStory({
    ...restore(FAULT_AT - readMs(lost), aged),
    scenario: buildIncident(`${objective}, rto()`),
    project: buildProject('', backups),
  })
}

/** Returns the cells `Enforced` and `Informational`. */
const listLimits = (objectives: readonly Objective[]) =>
  [false, true].map((isShown) => {
    const own = objectives.filter(({ isInformational = false }) => isInformational === isShown)
    const described = own.map(describeObjective).map(({ label, target }) => `${label} ${target}`)
    return described.join(', ') || 'none'
  })

const override = (limits: string) => buildProject(`overrides: [{ scenarios: [region], ${limits} }]`)

const toClock = (time: string) => Date.parse(`2027-01-04T${time}:00Z`)

export const RUNNERS: Readonly<Record<string, Runner>> = {
  recovery: (row) =>
    conclude(row[2], judgeDrillStory({ scenario: buildIncident(row[0]), clients: row[1] })),

  incidents(row) {
    const steps = [api.incident(api.kill('leader')), api.incident(api.kill('leader'))]
    const second = FAULT_AT + readMs(row[1]) + 10_000
    const verdict = judgeDrillStory({
      scenario: api.scenario('', { steps, objectives: evaluate(row[0]) }),
      clients: `down ${row[1]}, served 10 s, down ${row[2]}`,
      events: [period(second - 1, 'fault', 2), fault(second, { isFinal: true }), witnessed(second)],
    })
    return conclude(row[3], verdict)
  },

  'assumed-time'(row) {
    const at = FAULT_AT + 1000
    const verdict = judgeDrillStory({
      scenario: buildIncident(row[0]),
      clients: `down ${row[1]}`,
      plan: { site: { provisioningMs: readMs(row[3]) } },
      events: [
        period(at, 'repair'),
        { type: 'provisioned', at, nodes: ['a'] },
        manualStep(at, row[2]),
      ],
    })
    return conclude(row[4], verdict)
  },

  'other-times'(row) {
    const [alerted, ended] = [FAULT_AT + readMs(row[2]), FAULT_AT + readMs(row[4])]
    const { objectives } = judgeDrillStory({
      scenario: buildIncident('', { repair: api.runbook('start-nodes') }),
      project: override(`${row[0]}: 7h`),
      clients: `down ${row[3]}`,
      lastsMs: ended - FAULT_AT,
      events: [
        { type: 'alert', at: alerted, name: 'A', status: 'firing' } as Event,
        period(alerted, 'repair'),
        manualStep(alerted, row[5]),
        step(alerted, ended, { number: 2 }),
        { ...repairCheck(FAULT_AT), at: ended },
      ],
    })
    return [stateTimes(row[6], '#', [objectives[0]?.value ?? Number.NaN])]
  },

  applications(row) {
    const back = FAULT_AT + readMs(row[2])
    const applications = [{ name: 'shop', compose: 'compose.yaml' }]
    const instances = [
      { application: 'shop', instance: 'first', at: 0 },
      { application: 'shop', instance: 'in-outage', at: FAULT_AT + 1000 },
    ] as const
    const checkAll = (from: number) => {
      const isHealthy = from < FAULT_AT || from >= back
      const check = { from, to: from + 10, isHealthy, ...(isHealthy && { servedAt: from }) }
      return instances.flatMap(({ at, ...about }) => (at <= from ? { ...about, ...check } : []))
    }
    const verdict = judgeDrillStory({
      scenario: buildIncident(row[0], { applications }),
      clients: `down ${row[1]}`,
      lastsMs: back - FAULT_AT,
      plan: { applications },
      events: instances.map((each) => ({
        type: 'application',
        ...each,
        change: 'started',
        saw: '',
      })),
      parts: (endMs) => ({ healthChecks: listTimes(endMs, 1000).flatMap(checkAll) }),
    })
    const [ofVault = Number.NaN, ofApplication = Number.NaN] = verdict.objectives.map(
      ({ value }) => value,
    )
    return [stateTimes(row[3], '#', [ofApplication - ofVault]), getResult(verdict)]
  },

  rpo: (row) => conclude(row[3], judgeRestore(row[0], row[1], row[2])),

  'older-backup': (row) => conclude(row[4], judgeRestore(row[0], row[1], row[2], Number(row[3]))),

  'point-in-time'(row) {
    const toCall = (number: string) => FAULT_AT - 100 * (1 + Number(row[0]) - Number(number))
    const [last, other] = row[2] === 'none' ? [] : match(row[2], /^1 to (\d+)(?:, and (\d+))?$/)
    const isKept = (call: number) =>
      call >= FAULT_AT || (last && call <= toCall(last)) || (other && call === toCall(other))
    const { result, reasons } = judgeDrillStory({
      ...restore(toCall(row[1])),
      scenario: buildIncident("rpo('1min'), rto()"),
      project: buildProject('', { backups: { every: '1min' } }),
      readBack: ({ call }) => !isKept(call) && { value: null },
    })
    return [reasons.join() === 'old-loss' ? 'judged by the RPO' : result.toUpperCase()]
  },

  writes(row) {
    const responses: Record<string, Partial<Operation>> = {
      acknowledged: { outcome: 'ok' },
      refused: { outcome: 'refused', status: 503 },
      'none, such as a timeout': { outcome: 'unknown' },
    }
    const found: Record<string, Partial<Operation>> = {
      missing: { value: null },
      present: { value: 'a' },
      'cannot be read': { outcome: 'unknown' },
      'a value that nobody wrote': { value: 'b' },
    }
    const verdict = judgeDrillStory({
      scenario: buildIncident('rto()'),
      clients: 'down 5 s',
      write: (call) => call === FAULT_AT && { status: undefined, ...responses[row[0]] },
      readBack: ({ call }) => call === FAULT_AT && (found[row[1]] ?? false),
    })
    return [getResult(verdict)]
  },

  'second-attempt'(row) {
    const judgeAttempt = (cell: string) => {
      const [time, host, disturbed = 'none'] = match(
        cell,
        /^(.+), (calm host|busy host|disturbed for (.+))$/,
      )
      const isDisturbed = (from: number) => from >= FAULT_AT && from < FAULT_AT + readMs(disturbed)
      const noise = (from: number) =>
        host === 'busy host' ? { idle: 0 } : isDisturbed(from) && { steal: 0.04 }
      const parts = (endMs: number) => ({ host: sampleHost(endMs, noise) })
      return judgeDrillStory({ scenario: buildIncident(row[0]), clients: `down ${time}`, parts })
    }
    const first = judgeAttempt(row[1])
    return first.runAgainAlone
      ? [getResult(judgeAttempt(row[2]), first)]
      : ['none', getResult(first)]
  },

  /** The row competes with all rows below it, which come later in the project file. */
  sources(row, below) {
    const rows = [[row[0], row[1]], ...below]
    const find = (source: RegExp) =>
      rows.filter(([name = '']) => source.test(name)).map(([, text = '']) => text)
    const limit = Object.fromEntries(
      find(/command line/).map((text) => match(text, /^--limit (.+)=(.+)$/)),
    )
    const steps = [
      api.incident(api.kill('leader'), { objectives: evaluate(find(/step/)[0] ?? '') }),
    ]
    const scenario = api.scenario('', {
      steps,
      objectives: evaluate(find(/^the scenario/)[0] ?? 'rto()'),
    })
    const project = buildProject(`${find(/project file/)}, overrides: [${find(/override/)}]`)
    return [describeObjective(plan(scenario, project, limit).at(-1) as Objective).target ?? '']
  },

  overrides: (row) => listLimits(plan(buildIncident(row[0]), override(row[1]))),

  'slo-limits': (row) =>
    listLimits(
      plan(
        buildIncident(row[1], UNDER_LOAD),
        buildProject(row[0] === 'not set' ? '' : `latency: ${row[0]}`),
      ),
    ),

  'slo-replaced'(row) {
    const steps = [api.incident(api.kill('standby'), { objectives: evaluate(row[0]) })]
    const [general] = plan(api.scenario('', { steps, objectives: evaluate(row[1]) }))
    return [
      general && isEnforcedIn(general, { kind: 'fault', step: 1 })
        ? 'still applies'
        : 'is replaced',
    ]
  },

  'slo-periods'(row) {
    const periods = [row[1], row[2], row[3]].map((each) => listRequests(1000, readMs(each)))
    return conclude(row[4], judgeLoadStory(row[0], periods), 0)
  },

  'slo-requests'(row) {
    const [fast = 0, failed = 0, dropped = 0] = [row[1], row[2], row[3]].map(readNumber)
    const lines = [
      ...listRequests(fast, 1),
      ...listRequests(failed, 1, false),
      ...(dropped ? [{ dropped }] : []),
    ]
    return [getResult(judgeLoadStory(row[0], [lines]))]
  },

  'slo-samples'(row) {
    const needed = readNumber(row[1])
    const results = [needed - 1, needed].map(
      (length) => judgeLoadStory(row[0], [listRequests(length, 1)]).result,
    )
    return [results.join() === 'inconclusive,passed' ? row[1] : results.join()]
  },

  'load-noise'(row) {
    const share = readNumber(row[1]) / 100
    const lines = [
      ...listRequests(2000 * share, readMs(row[2])),
      ...listRequests(2000 * (1 - share), readMs(row[3])),
    ]
    const host = sampleHost(
      60_000,
      (from) => from >= 5000 && from < 5000 + 10_000 * share && { steal: 0.04 },
    )
    return [getResult(judgeLoadStory(row[0], [lines], { host }))]
  },

  'alert-limit'(row) {
    const rules = [{ alert: 'A', expr: 'vault_core_unsealed == 0', for: row[0] }]
    const text = JSON.stringify({ groups: [{ name: 'vault', interval: row[1], rules }] })
    return [formatMs(readAlerts(text, 'alerts.yml').alerts.withinMs.A ?? Number.NaN)]
  },

  watch: (row) =>
    conclude(row[3], judgeWatchStory(row[0] === 'failover' ? row[0] : undefined, row[1], row[2])),

  shrinking(row) {
    const toInventory = (cell: string) => {
      const counts = cell.split(' and ').map(readNumber)
      return {
        policies: 0,
        mounts: counts.map((secrets, i) => ({ id: `${i}`, items: {}, secrets })),
      }
    }
    return [
      findLosses(toInventory(row[0]), toInventory(row[1])).length === 0
        ? 'is complete enough'
        : 'has shrunk',
    ]
  },

  gaps(row) {
    const files = row[1].split(', ').map((cell): ListedFile => {
      const [time = '', note, arrival = time] = match(
        cell,
        /^(\S+)(?: \((truncated|encrypted|arrives (.+))\))?$/,
      )
      const listed = { name: `${time}.snap`, bytes: 1, listedAt: toClock(arrival) }
      if (note === 'encrypted') return { ...listed, content: 'locked', is: note }
      return { ...listed, savedAt: toClock(time), content: note === 'truncated' ? note : 'valid' }
    })
    const listing = {
      role: 'primary',
      location: 's3://a',
      ignored: 0,
      downloads: { full: 0, ranged: 0 },
    } as const
    const events: Event[] = [
      { type: 'clock', at: 0, utc: new Date(toClock(row[2])).toISOString() },
      { type: 'listing', at: 0, files, ...listing },
    ]
    const [gap, ofFiles] = (['gap', 'files'] as const).map((measure) => {
      const limits = { limitMs: readMs(row[0]), periodMs: hours(24) }
      return judgeLocation(
        { id: measure, kind: 'location', measure, ...limits },
        smallFacts({ events }),
      )
    })
    const time =
      gap?.result === 'inconclusive'
        ? 'unknown'
        : stateTimes(row[3], '#', [gap?.value ?? Number.NaN])
    return [time, `${ofFiles?.result === 'missed' ? 'missed' : gap?.result}`]
  },
}
