import { Command, InvalidArgumentError } from 'commander'
import { formatBytes, parseBytes } from '../lib/bytes.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject } from '../project/project.ts'
import { connectEngine } from '../sandbox/engine/engine.ts'
import { findLargestSize, measureFreeResources } from '../sandbox/synthetic/capacity.ts'
import {
  type Amounts,
  describeAmounts,
  scaleAmounts,
  syntheticData,
} from '../verdict/record/amounts.ts'
import type { ClusterOptions } from '../verdict/record/plan.ts'
import { readSystem } from './check-system.ts'
import { chooseScenarios } from './choose-scenarios.ts'
import { prepareRun } from './prepare-run.ts'
import { print } from './print.ts'
import { runInSandbox } from './run.ts'
import { buildRunCommand, type Options } from './run-options.ts'

const SCENARIOS = ['full-restore', 'node-replacement:standby', 'leader-crash']

/** The default data if the project has none: secrets of 4 kB. */
const DEFAULT_SHAPE = syntheticData({ bytes: 250e6 })

/** The default sizes, as fractions of the largest. Four points show whether growth is linear. */
const STEPS = [0.04, 0.4, 0.7, 1]

/** The options of `run` that apply here too. */
const OF_RUN = [
  'project',
  'product',
  'vaultVersion',
  'on',
  'data',
  'bandwidth',
  'limit',
  'repeat',
  'out',
  'offline',
]

export function scaleCommand(): Command {
  const command = new Command('scale')
    .description('find the amount of data at which an objective is missed')
    .argument('[scenario...]', `names from "vault-drill list" (default: ${SCENARIOS.join(', ')})`)
    .option(
      '--sizes <sizes>',
      'snapshot sizes, such as 10MB,100MB,250MB (default: four sizes, up to your size or what this host can hold)',
      parseSizes,
    )
  for (const option of buildRunCommand().options) {
    if (OF_RUN.includes(option.attributeName())) command.addOption(option)
  }
  return command.action(scale)
}

function parseSizes(text: string): readonly number[] {
  const sizes = [...new Set(text.split(',').map(parseBytes))].sort((a, b) => a - b)
  if (sizes.length < 2) throw new InvalidArgumentError('Name at least two different sizes.')
  if ((sizes[0] as number) < 1e6) throw new InvalidArgumentError('The smallest size is 1MB.')
  return sizes
}

async function scale(
  names: readonly string[],
  given: Omit<Options, 'sizes' | 'shard'> & { readonly sizes?: readonly number[] },
): Promise<void> {
  // A second cluster on the host would distort the measured times.
  const options = { ...given, sizes: [], shard: [1, 1], parallel: 1 } as const
  const project = loadProject(given.project)
  const scenarios =
    names.length > 0 ? names : SCENARIOS.slice(0, project.server.nodes === 1 ? 1 : 3)
  const system = await readSystem(project, options)
  const { nodes, synthetic: own } = system.cluster
  const { chosen } = await chooseScenarios(system, scenarios, options)
  const wanted = [...chosen].map(([name, { cluster }]): ClusterOptions => {
    if (cluster?.synthetic)
      throw new WrongInput(`${name} has its own data; use vault-drill run ${name}`)
    return { nodes, ...cluster }
  })
  const shape = own ?? DEFAULT_SHAPE
  const sizes = given.sizes ?? (await chooseSizes(shape, wanted))
  print(
    `Shape: ${describeAmounts(shape)}${own ? '' : '. For yours, add "data" to the project file'}`,
    `Sizes: ${sizes.map(formatBytes).join(', ')}`,
  )
  const scaled = { ...options, sizes: sizes.map((bytes) => scaleAmounts(shape, bytes)) }
  await runInSandbox(scaled, (signal) => prepareRun(system, scenarios, scaled, signal))
}

/** The minimum for the largest size. Smaller sizes would differ too little to show a trend. */
const LEAST_BYTES = 25e6

async function chooseSizes(shape: Amounts, clusters: readonly ClusterOptions[]) {
  const { memory, disk } = measureFreeResources(await connectEngine())
  // Leave a margin, because free resources may shrink before the run checks them again.
  const free = { memory: 0.9 * memory, disk: 0.9 * disk }
  const fitting = clusters.map((cluster) => findLargestSize(shape, cluster, free))
  const largest = Math.max(LEAST_BYTES, Math.min(...fitting))
  return STEPS.map((share) => (share === 1 ? largest : Number((share * largest).toPrecision(2))))
}
