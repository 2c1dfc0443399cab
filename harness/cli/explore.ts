import { Command, Option } from 'commander'
import { chooseServers, resolveClusterImages } from '../drill/clusters.ts'
import { Search } from '../drill/explore/search.ts'
import { type Overrides, resolveSystem } from '../drill/plan/system.ts'
import { KINDS, type Kind } from '../drill/sequence.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject } from '../project/project.ts'
import { connectEngine } from '../sandbox/engine/engine.ts'
import { readSystem } from './check-system.ts'
import { prepareRun } from './prepare-run.ts'
import { buildDurationOption, buildProductOption, PROJECT, VERSION } from './run-options.ts'
import { stayAwake } from './stay-awake.ts'
import { createStopSignal } from './stop-signal.ts'

type Options = Overrides & {
  readonly for: number
  readonly seed: string
  readonly kinds: readonly Kind[]
  readonly procedures?: true
}

export const exploreCommand = (): Command =>
  new Command('explore')
    .description('chaos testing: run random fault sequences, and shrink failures')
    .addOption(buildDurationOption('--for', 'how long to search, such as 8h', '1h'))
    .option('--seed <text>', 'random seed; reuse it to resume a search', 'a')
    .addOption(
      new Option('--kinds <kinds...>', 'kinds of faults').choices(KINDS).default(KINDS, 'all'),
    )
    .option('--procedures', 'also run procedures of the runbook')
    .addOption(buildProductOption('"both" splits the time evenly', 'both', 'auto').default('auto'))
    .addOption(VERSION)
    .addOption(PROJECT)
    .action(explore)

async function explore(options: Options): Promise<void> {
  const project = loadProject(options.project)
  if (project.server.nodes === 1) {
    throw new WrongInput(
      'explore tests elections, so it needs at least 3 nodes, and your cluster has 1. Run what applies: vault-drill run --suite nightly',
    )
  }
  const signal = createStopSignal()
  const system = await readSystem(project, options)
  stayAwake()
  const engine = await connectEngine()
  const products = await chooseServers(engine, system, { signal })
  // Get the images of both products now, so that a missing image does not fail hours later.
  const clusters = products.map((each) => ({ ...each, cluster: {} }))
  await resolveClusterImages(engine, clusters, { version: system.version, signal })
  const searches = products
    .map(({ product, version }) => {
      const single = resolveSystem(project, { ...options, product }, system.cluster.synthetic)
      const prepare = (file: string, out: string, repeat: number) =>
        prepareRun(single, [file], { ...options, repeat, out, shard: [1, 1] }, signal)
      return new Search(engine, { ...options, product, prepare }, version, signal)
    })
    // The user may stop at any time, so the product with fewer completed rounds goes first.
    .sort((a, b) => a.rounds - b.rounds)
  const codes: number[] = []
  for (const search of searches) {
    if (!signal.aborted) codes.push(await search.run(options.for / searches.length))
  }
  // A failure (exit code 1) takes precedence over an inconclusive search (2).
  const code = codes.includes(1) ? 1 : Math.max(...codes)
  process.exitCode = signal.aborted ? signal.reason.exitCode : code
}
