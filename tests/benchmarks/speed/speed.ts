/** The benchmark `speed`: this checkout against an earlier commit, on the same server release. */

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { KINDS } from '../../../harness/cli/kinds.ts'
import { settleAll } from '../../../harness/lib/all-or-none.ts'
import { formatMs } from '../../../harness/lib/time.ts'
import { pause } from '../../../harness/lib/until.ts'
import { findLargestResult } from '../../../harness/report/history.ts'
import { readRun } from '../../../harness/report/read-run.ts'
import { connectEngine } from '../../../harness/sandbox/engine/engine.ts'
import { createUnstarted } from '../../../harness/sandbox/images/assemble.ts'
import { resolveImages, resolveRelease } from '../../../harness/sandbox/images/images.ts'
import type { Product } from '../../../harness/spec/product.ts'
import { type Arm, createProject, drill, execute, prepareArms } from './arms.ts'
import { compareMeans, mean, median, variance } from './statistics.ts'

export type SpeedOptions = {
  /** The commit of the other arm. */
  readonly against: string
  /** Replaces the number of pairs of each row. */
  readonly pairs?: number | undefined
}

/** Takes one measurement, in milliseconds. `folder` is temporary, and shared by the row. */
type Measure = (arm: Arm, folder: string) => Promise<number>

type Row = {
  readonly pairs: number
  /** The images that each arm gets before anything is timed. */
  readonly images: readonly string[]
  /** Returns the lines of the result. */
  compare(arms: readonly [Arm, Arm], pairs: number, folder: string): Promise<readonly string[]>
}

const SANDBOX = ['localstack', 'toxiproxy', 'base', 'operator']
const VAULT = [...SANDBOX, 'vault']
const OF_NIGHT = ['k6', 'monitoring', 'dns', 'database']

const ROWS: Readonly<Record<string, Row>> = {
  incident: { pairs: 5, images: VAULT, compare: inTurn(0.75, timeRun(['./policy.scenario.ts'])) },
  up: { pairs: 5, images: VAULT, compare: inTurn(0.35, timeUp) },
  fixture: { pairs: 5, images: VAULT, compare: inTurn(0.35, timeFixture) },
  'leader-crash': {
    pairs: 5,
    images: VAULT,
    compare: inTurn(0.6, timeRun(['leader-crash']), timePlainScript),
  },
  'nightly:vault': { pairs: 1, images: [...VAULT, ...OF_NIGHT], compare: inTurn(0.7, timeNight()) },
  'nightly:openbao': {
    pairs: 1,
    images: [...SANDBOX, 'openbao', 'awskms', ...OF_NIGHT],
    compare: inTurn(0.9, timeNight('openbao')),
  },
  'nightly:kubernetes': {
    pairs: 1,
    images: [...VAULT, 'k6', 'kubernetes'],
    compare: inTurn(0.9, timeNight('vault', 'kubernetes')),
  },
  smoke: { pairs: 5, images: [...VAULT, 'k6'], compare: inTurn(0.85, timeSmoke) },
  install: { pairs: 5, images: [], compare: inTurn(0.2, timeInstall) },
  test: { pairs: 1, images: [...VAULT, 'k6'], compare: inTurn(0.7, timeTests()) },
  // The tests of a shard are not chosen by their time, so one of ten estimates the whole.
  'test-all': { pairs: 1, images: [], compare: inTurn(0.4, timeTests('--all', '--shard', '1/10')) },
  // A failover only waits for timers. A restore also works, so it gets a core of its own.
  failovers: { pairs: 20, images: VAULT, compare: sideBySide(2.5, measureFailover) },
  restores: { pairs: 5, images: VAULT, compare: sideBySide(1, measureRestore) },
}

export const SPEED_ROWS = Object.keys(ROWS)

export async function benchmarkSpeed(name: string, options: SpeedOptions) {
  const { pairs, images, compare } = ROWS[name] as Row
  const arms = await prepareArms(options.against)
  for (const arm of images.length > 0 ? arms : []) {
    await drill(arm, ['images', 'get', ...images], arm.root)
  }
  const folder = mkdtempSync(join(tmpdir(), 'vault-drill-speed-'))
  const lines = await compare(arms, options.pairs ?? pairs, folder)
  rmSync(folder, { recursive: true }) // after a failure, it keeps the reports
  return lines
}

/**
 * Times the arms one after the other, and changes their order with each pair.
 * @param goal the ratio that this checkout should not exceed
 * @param baseline times a third contender after each pair
 */
function inTurn(goal: number, measure: Measure, baseline?: (folder: string) => Promise<number>) {
  return async (arms: readonly [Arm, Arm], pairs: number, folder: string) => {
    const [before, now, script]: [number[], number[], number[]] = [[], [], []]
    for (let pair = 0; pair < pairs; pair++) {
      for (const arm of pair % 2 === 0 ? arms : arms.toReversed()) {
        ;(arm === arms[0] ? before : now).push(await measure(arm, folder))
      }
      if (baseline) script.push(await baseline(folder))
    }
    const describe = (name: string, times: readonly number[]) =>
      `${name}: median ${formatMs(median(times))} of ${times.map(formatMs).join(', ')}`
    const describeRatio = (name: string, others: readonly number[], limit: number) => {
      const ratio = median(now.map((time, pair) => time / (others[pair] as number)))
      return `ratio to ${name}: ${ratio.toFixed(2)}, which ${ratio <= limit ? 'meets' : 'misses'} the goal of ${limit}`
    }
    return [
      describe(arms[0].name, before),
      describe(arms[1].name, now),
      describeRatio(arms[0].name, before, goal),
      ...(baseline
        ? [describe('plain script', script), describeRatio('the script', script, 1)]
        : []),
    ]
  }
}

/** The time between two starts, so that no two clusters load their programs at once. */
const START_GAP_MS = 6000

/** Compares a measured time of the arms. Their runs alternate, so both meet the same load. */
function sideBySide(perCore: number, measure: Measure) {
  return async (arms: readonly [Arm, Arm], pairs: number, folder: string) => {
    const times: [number[], number[]] = [[], []]
    const queue = Array.from({ length: 2 * pairs }, (_, i) => (i % 2) as 0 | 1)
    const work = async (worker: number) => {
      await pause(worker * START_GAP_MS)
      for (let arm = queue.shift(); arm !== undefined; arm = queue.shift()) {
        times[arm].push(await measure(arms[arm], folder))
      }
    }
    const workers = Math.min(queue.length, Math.floor(perCore * availableParallelism()))
    await settleAll(Array.from({ length: workers }, (_, i) => work(i)))
    const [before, now] = times
    const lines = arms.map(({ name }, i) => {
      const own = times[i] as number[]
      const spread = pairs > 1 ? `, standard deviation ${formatMs(Math.sqrt(variance(own)))}` : ''
      const all = own.toSorted((a, b) => a - b).map((ms) => (ms / 1000).toFixed(1))
      return `${name}: mean ${formatMs(mean(own))}${spread} (${all.join(' ')})`
    })
    if (pairs === 1) return lines
    const { difference, low, high } = compareMeans(now, before)
    const signed = (ms: number) => `${ms < 0 ? '-' : '+'}${formatMs(Math.abs(ms))}`
    const verdict = low <= 0 && high >= 0 ? 'within chance' : 'NOT within chance'
    return [
      ...lines,
      `difference: ${signed(difference)}, 95 % confidence interval ${signed(low)} to ${signed(high)}: ${verdict}`,
      `${workers} clusters ran side by side`,
    ]
  }
}

function timeRun(args: readonly string[], product: Product = 'vault'): Measure {
  return async (arm, folder) =>
    (await drill(arm, ['run', ...args], createProject(folder, product))).wallMs
}

function timeNight(product: Product = 'vault', target = 'docker'): Measure {
  return timeRun(['--suite', 'nightly', '--on', target], product)
}

async function timeUp(arm: Arm, folder: string): Promise<number> {
  const project = createProject(folder, 'vault')
  const { wallMs } = await drill(arm, ['up'], project)
  await drill(arm, ['down'], project)
  return wallMs
}

/** Returns the time that Vitest reports for an empty test with the fixture `vault`. */
async function timeFixture({ root }: Arm, folder: string): Promise<number> {
  const project = createProject(folder, 'vault')
  const source = `import { test } from ${JSON.stringify(join(root, 'harness/vitest.ts'))}
test('a cluster serves', { timeout: 300_000 }, ({ vault }) => vault.waitUntilServing())\n`
  writeFileSync(join(project, 'fixture.test.mjs'), source)
  const vitest = join(root, 'node_modules/vitest/vitest.mjs')
  await execute(
    [process.execPath, vitest, 'run', '--reporter=json', '--outputFile=r.json'],
    project,
  )
  const { testResults } = JSON.parse(readFileSync(join(project, 'r.json'), 'utf8'))
  return testResults[0].assertionResults[0].duration
}

async function timePlainScript(folder: string): Promise<number> {
  const program = join(folder, 'vault')
  if (!existsSync(program)) {
    const engine = await connectEngine()
    const { vault: image } = await resolveImages(engine, ['vault'])
    await using container = await createUnstarted(engine.docker, image.id)
    writeFileSync(program, await container.read('/bin/vault'), { mode: 0o755 })
  }
  return (await execute([join(import.meta.dirname, 'plain-failover.sh'), program], folder)).wallMs
}

/** Runs the default suite with the tuned project of the checkout. */
async function timeSmoke(arm: Arm, folder: string): Promise<number> {
  const release = ['--product', 'vault', '--vault-version', resolveRelease('vault')]
  return (await drill(arm, ['run', ...release, '--out', join(folder, 'reports')], arm.root)).wallMs
}

/** Installs the packed file as the generated CI job does, with an empty npm cache. */
async function timeInstall({ name, root }: Arm, folder: string): Promise<number> {
  const packed = join(folder, name)
  if (!existsSync(packed)) {
    mkdirSync(packed)
    await execute(['npm', 'pack', '--loglevel', 'error', '--pack-destination', packed], root)
  }
  const prefix = mkdtempSync(join(folder, 'tools-'))
  const options = ['--global', '--ignore-scripts', '--prefix', prefix, '--cache', `${prefix}/cache`]
  const file = join(packed, readdirSync(packed)[0] ?? '')
  return (await execute(['npm', 'install', ...options, file], folder)).wallMs
}

function timeTests(...args: readonly string[]): Measure {
  return async (arm) => (await drill(arm, ['test', ...args], arm.root)).wallMs
}

async function measureFailover({ root }: Arm, folder: string): Promise<number> {
  const script = join(import.meta.dirname, 'first-failover.ts')
  const { output } = await execute([process.execPath, script, root], createProject(folder, 'vault'))
  return Number(output.split('\n').at(-1))
}

/** Returns the measured part of the RTO of `full-restore`: from the fault until clients are served. */
async function measureRestore(arm: Arm, folder: string): Promise<number> {
  const project = createProject(folder, 'vault')
  await drill(arm, ['run', 'full-restore', '--out', 'reports'], project)
  const { scenarios } = await readRun(realpathSync(join(project, 'reports/latest')), KINDS)
  const rto = findLargestResult(scenarios.at(-1)?.verdict.objectives ?? [], 'recovery')
  if (rto?.value === undefined) throw new Error(`the run in ${project} has measured no RTO`)
  return rto.value - (rto.assumedMs ?? 0)
}
