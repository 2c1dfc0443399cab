import { getErrorMessage } from '../lib/error-message.ts'
import { escapeControls } from '../lib/escape.ts'
import { fetchOutside } from '../lib/outside.ts'
import { replaceFile } from '../lib/replace-file.ts'
import { maskCredentials } from '../lib/secret.ts'
import { isPass } from '../verdict/record/run-file.ts'
import { findLargestResult } from './history.ts'
import { listBothNumbers } from './passes.ts'
import { groupByKind, listMissingScenarios, type Run } from './read-run.ts'
import type { Metric, ScenarioRun } from './run-kind.ts'

const METRICS: readonly Metric[] = [
  {
    name: 'recovery_seconds',
    help: 'Recovery time, measured for the RTO or the failover target: from the fault until clients were served again.',
    read: (scenario) => toSeconds(findRecovery(scenario)?.value),
  },
  {
    name: 'recovery_target_seconds',
    help: 'The target for the recovery time, such as the RTO.',
    read: (scenario) => toSeconds(findRecovery(scenario)?.limit),
  },
  {
    name: 'lost_writes',
    help: 'Acknowledged writes that were missing afterwards, more than the scenario allows.',
    read: (scenario) => {
      const { writesLost } = scenario.verdict.numbers
      const lostWrites = findLostWrites(scenario)
      if (lostWrites?.result === 'met' || lostWrites?.reason === 'no-schedule') return 0
      return writesLost > 0 ? writesLost : undefined
    },
  },
  {
    name: 'data_loss_seconds',
    help: 'Data loss after a restore, measured for the RPO: how far back the lost writes reach.',
    read: (scenario) => {
      // If the objective allows no loss, `value` is a number of writes, not a time.
      const { result, reason = '', value } = findLostWrites(scenario) ?? {}
      const isTime = result === 'met' || ['old-loss', 'limit-inside'].includes(reason)
      return isTime ? toSeconds(value) : undefined
    },
  },
  {
    name: 'unread_writes',
    help: 'Acknowledged writes that could not be read back.',
    read: ({ kind, verdict }) => (kind.hasNoServer ? undefined : verdict.numbers.writesUnread),
  },
]

const findRecovery = ({ verdict }: ScenarioRun) =>
  findLargestResult(verdict.objectives, 'recovery', 'restore')

/** Prefers the scenario's own objectives to the check that every run has. */
function findLostWrites({ plan, verdict }: ScenarioRun) {
  const findById = (wanted: string) => verdict.objectives.find(({ id }) => id === wanted)
  const planned = plan.objectives.flatMap(({ id }) => findById(id) ?? [])
  const own = findLargestResult(planned, 'rpo') ?? findLargestResult(planned, 'no-lost-writes')
  return own ?? findById('lost-writes')
}

export const toSeconds = (ms: number | undefined) => (ms === undefined ? undefined : ms / 1000)

/**
 * Renders metrics for the `textfile` collector of node_exporter. If the run has a problem, no
 * scenario is reported as `passed`, so that an alert on the other results fires.
 */
export function renderMetrics(run: Run): string {
  const { file, scenarios, problems } = run
  // A scenario that ran several times is reported once, with its worst result.
  const byResult = scenarios.toSorted(
    (a, b) => RESULTS.indexOf(a.entry.result) - RESULTS.indexOf(b.entry.result),
  )
  const byLabels = new Map(byResult.map((each) => [formatLabels(getLabels(each)), each]))
  const worst = [...byLabels.values()]
  const missing = new Set([...listMissingScenarios(run), ...(file.leftOut ?? [])])
  const results = [
    ...worst.flatMap((each) => {
      const isUnverified = isPass(each.entry.result) && problems.length > 0
      return listResultSamples(getLabels(each), isUnverified ? 'unverified' : each.entry.result)
    }),
    ...[...missing].flatMap((scenario) => listResultSamples({ scenario, product: '' }, 'missing')),
  ]
  // Label the series by kind of run: node_exporter rejects a series that appears in two files.
  const ofRun = scenarios[0]?.kind.labelMetrics?.(scenarios[0].plan) ?? {}
  const metrics = [...METRICS, ...groupByKind(scenarios).flatMap(([kind]) => kind.metrics ?? [])]
  const lines = [
    ...toGauge('result', RESULT_HELP, results),
    ...metrics.flatMap(({ name, help, read }) => {
      const samples = worst.map((each): Sample => [getLabels(each), read(each)])
      return toGauge(name, help, samples)
    }),
    ...toGauge('qualified_pass_value', QUALIFIED_HELP, worst.flatMap(listQualifiedSamples)),
    ...toGauge('run_problems', 'Reasons why the run does not count, such as a missing shard.', [
      [ofRun, problems.length],
    ]),
    ...toGauge('run_started_timestamp_seconds', 'When the run started.', [
      [ofRun, Date.parse(file.started) / 1000],
    ]),
  ]
  return `${lines.join('\n')}\n`
}

const QUALIFIED_HELP =
  'Both numbers of a flaky or noisy pass: the one that missed the limit, and the one that met it. In seconds, or a share.'

const listQualifiedSamples = (scenario: ScenarioRun): readonly Sample[] =>
  listBothNumbers(scenario.verdict, scenario.first).flatMap(({ objective, ...numbers }) =>
    Object.entries(numbers).map(
      ([limit, value]): Sample => [
        { ...getLabels(scenario), objective: objective.id, limit },
        objective.unit === 'ms' ? toSeconds(value) : value,
      ],
    ),
  )

const RESULT_HELP = 'How the scenario ended: 1 for its result, 0 for the others.'

/** Renders the metrics of a command that has no record. */
export const renderResult = (labels: Labels, result: (typeof RESULTS)[number]): string =>
  `${toGauge('result', RESULT_HELP, listResultSamples(labels, result)).join('\n')}\n`

/** Replaces a file, or the group at a Pushgateway's URL. @throws if that fails */
export async function publishMetrics(place: string, body: string): Promise<void> {
  if (!/^https?:/.test(place)) return replaceFile(place, body)
  const request = { method: 'PUT', body, signal: AbortSignal.timeout(30_000) }
  const problem = await fetchOutside(place, request).then(
    ({ ok, status }) => !ok && `status ${status}`,
    (error) => maskCredentials(getErrorMessage(error.cause ?? error)),
  )
  if (problem) throw new Error(`the request to the Pushgateway failed: ${problem}`)
}

/** Sorted from best to worst. */
const RESULTS = [
  'passed',
  'noisy',
  'flaky',
  'unverified',
  'missing',
  'inconclusive',
  'error',
  'failed',
] as const

/** Returns a scenario's labels. The version is left out, so that series survive an upgrade. */
const getLabels = ({ entry, kind, plan, verdict }: ScenarioRun) => ({
  scenario: entry.name,
  // Only --data becomes a label. The project's data may grow, which must not start a new series.
  ...(plan.run?.settings.data !== undefined && { data: verdict.data?.setting ?? '' }),
  ...(kind.labelMetrics?.(plan) ?? { product: plan.product }),
})

type Labels = Readonly<Record<string, string>>
type Sample = readonly [Labels, value: number | undefined]

const listResultSamples = (labels: Labels, actual: string): readonly Sample[] =>
  RESULTS.map((result) => [{ ...labels, result }, Number(result === actual)])

const toGauge = (name: string, help: string, samples: readonly Sample[]): readonly string[] => [
  `# HELP vault_drill_${name} ${help}`,
  `# TYPE vault_drill_${name} gauge`,
  ...samples
    .filter(([, value]) => value !== undefined)
    .map(([labels, value]) => `vault_drill_${name}${formatLabels(labels)} ${value}`),
]

function formatLabels(labels: Labels): string {
  // JSON escapes backslash, quote and line break as Prometheus does, which allows no other escape.
  const pairs = Object.entries(labels).map(
    ([label, text]) => `${label}=${JSON.stringify(escapeControls(text).replaceAll('\t', ' '))}`,
  )
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`
}
