import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { hours, minutes, seconds } from '../../lib/time.ts'
import { DEFAULT_PROJECT, loadProject } from '../../project/project.ts'
import { DEFAULT_HEALTH_CHECK } from '../../spec/cluster-options.ts'
import type { Plan } from '../record/plan.ts'
import type { Scenario } from '../scenario/scenario.ts'
import { getFailoverWaitMs, getRecoveryWaitMs } from '../session/timeouts.ts'
import { readCatalogue } from './catalogue.ts'
import { findFirstTarget } from './needs.ts'
import { planScenarios, resolvePlan } from './resolve-plan.ts'
import { resolveSystem } from './system.ts'

const checkout = loadProject(join(import.meta.dirname, '../../..'))
const { scenarios } = await readCatalogue([], checkout)
const server = { product: 'vault', version: '2.0.1' } as const

function projectWith(text: string) {
  const folder = mkdtempSync(join(tmpdir(), 'project-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'vault-drill.yaml'), text)
  return loadProject(folder)
}

function plan(name: string, project = checkout, limit = {}, on?: string) {
  const chosen = new Map([[name, scenarios.get(name) as Scenario]])
  return planScenarios(chosen, resolveSystem(project, { limit, on }), [server], 'a')[0] as Plan
}

/** The enforced limits of a plan, by the id of their objective. */
const limitsOf = ({ objectives }: Plan) =>
  Object.fromEntries(
    objectives.flatMap((each) => {
      if (each.isInformational) return []
      if ('withinMs' in each) return [[each.id, each.withinMs]]
      if ('atMost' in each) return [[each.id, each.atMost]]
      return 'ignoreBelowMs' in each ? [[each.id, each.ignoreBelowMs]] : []
    }),
  )

const rpo = hours(1)

describe("the checkout's project", () => {
  test.each([
    ['leader-crash', { failover: seconds(5) }],
    ['full-restore', { rto: minutes(15), 'automated-rto': seconds(90), rpo }],
    ['region:failback', { rto: minutes(25), 'automated-rto': minutes(4), dns: minutes(5), rpo }],
    ['node-replacement:two-of-five', { failover: seconds(5), 'repair-time': minutes(15) }],
    ['network:one-way', { rto: minutes(30), 'automated-rto': seconds(20) }],
    ['load-slo:small', { p99: 200, errors: 0.001 }],
    ['runbook:rolling-restart', { failover: seconds(5) }],
    ['upgrade:cannot-lead', { failover: seconds(15) }],
  ])('enforces the limits of %s', (name, limits) => {
    expect(limitsOf(plan(name))).toEqual(limits)
  })
})

test('no built-in scenario has a limit or a source of its own, except for an alert rule or added latency', async () => {
  const project = projectWith(
    `objectives: { rto: 7h, rpo: 7h, failover: 7h, application: 7h, latency: { p99: 7h, errors: 7% } }
applications: { shop: { command: shop, url: "http://localhost:$PORT/" } }`,
  )
  for (const [name, each] of (await readCatalogue()).scenarios) {
    if (name === 'runbook:verify-backup') continue // it needs a user's procedure
    const system = resolveSystem(project, { on: findFirstTarget(each).name })
    const { objectives, ...rest } = resolvePlan(each, { ...server, name, seed: '' }, system)
    const others = objectives.filter(
      ({ source, step = 0 }) =>
        source !== 'the rule' && !rest.steps[step - 1]?.affects.includes('latency'),
    )
    const limits = Object.values(limitsOf({ ...rest, objectives: others }))
    expect(
      limits.filter((limit) => ![0, 0.07, hours(7)].includes(limit as number)),
      name,
    ).toEqual([])
    expect(each.source, name).toBeUndefined()
  }
})

test('the deadline leaves the whole RTO to the recovery', () => {
  const project = projectWith('objectives: { rto: 4h, rpo: 24h }')
  expect(plan('manual-unseal', project).deadlineMs).toBeGreaterThan(hours(4) + minutes(5))
})

test('a run waits as long as its enforced objectives allow', () => {
  const project = projectWith('objectives: { rto: 4h, rpo: 24h, failover: 3min }')
  expect(getFailoverWaitMs(plan('network:leader-isolated', project).objectives)).toBe(
    minutes(3) + seconds(5),
  )
  expect(getFailoverWaitMs(plan('full-restore', project).objectives)).toBe(0)
  expect(getRecoveryWaitMs(plan('full-restore', project).objectives)).toBe(hours(4))
  expect(getRecoveryWaitMs(plan('leader-crash').objectives)).toBe(seconds(5))
})

test('the site and the backup schedule of the project are in the plan', () => {
  const project = projectWith(`objectives: { rto: 1h, rpo: 1h }
site: { provisioning-time: 4min, operator: Ada, incident-commander: Grace }
backups: { every: 10min }`)
  const { site, objectives } = plan('full-restore', project)
  expect(site).toEqual({ provisioningMs: minutes(4), operator: 'Ada', commander: 'Grace' })
  expect(objectives.find(({ id }) => id === 'rpo')).toMatchObject({ backupEveryMs: minutes(10) })
})

test.each([
  ['the project', 'alert: 3min', {}],
  ['--limit', '', { alert: '3min' }],
])('an alert limit of %s is judged in real time', (_, text, limits) => {
  const project = projectWith(`objectives: { rto: 1h, rpo: 1h, ${text} }`)
  const planned = plan('monitoring:sealed', project, limits)
  expect(planned.cluster.monitoring).toBe('real-time')
  expect(limitsOf(planned)).toMatchObject({ 'alert-VaultSealedOrDown': minutes(3) })
})

describe('--limit', () => {
  test.each([
    ['manual-unseal', 'rto', '45min', minutes(45)],
    ['full-restore', 'rpo', '2h', hours(2)],
    ['leader-crash', 'failover', '500ms', 500],
    ['runbook:backup', 'failover', '9s', seconds(9)],
    ['load-slo:limits', 'p99', '200ms', 200],
    ['load-slo:small', 'errors', '1%', 0.01],
  ])('in %s enforces %s=%s', (name, id, text, limit) => {
    const planned = plan(name, checkout, { [id]: text })
    expect(limitsOf(planned)[id]).toBe(limit)
    expect(planned.changes).toEqual([`--limit ${id}=${text}`])
  })

  test.each([
    [
      { rpo: '1h' },
      'no chosen scenario has this objective; choose a scenario that has it, such as full-restore',
    ],
    [{ p90: '1s' }, 'there is no objective "p90"; did you mean "p99"?'],
    [{ errors: '0.01' }, 'expected a percentage'],
  ])('refuses %o', (limits, message) => {
    expect(() => plan('load-slo:small', checkout, limits)).toThrow(message)
  })
})

test.each([
  ['docker', { 'leader-crash': seconds(5), 'step-down:api': seconds(5) }],
  ['kubernetes', { 'leader-crash': seconds(10), 'step-down:api': seconds(7) }],
])('%s has its own limits', (target, limits) => {
  const project = projectWith(`
objectives:
  rto: 30min
  rpo: 1h
  failover: 5s
  overrides: [{ scenarios: [step-down], target: kubernetes, failover: 7s }, { target: kubernetes, failover: 10s }]`)
  for (const [name, failover] of Object.entries(limits)) {
    expect(limitsOf(plan(name, project, {}, target))).toEqual({ failover })
  }
})

test('the default failover limit allows for a slow election with the default Raft timing', () => {
  const planned = plan('leader-crash', DEFAULT_PROJECT)
  expect(planned.cluster.raftMultiplier).toBe(5)
  // A standby notices the loss within three timeouts, and a split vote costs up to two more.
  const electionMs = (3 + 2) * seconds(5)
  const { rise, intervalMs } = DEFAULT_HEALTH_CHECK
  expect(limitsOf(planned).failover).toBeGreaterThan(electionMs + rise * intervalMs)
})
