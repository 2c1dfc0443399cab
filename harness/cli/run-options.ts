import { Command, InvalidArgumentError, Option } from 'commander'
import type { Overrides } from '../drill/plan/system.ts'
import { suites } from '../drill/scenario/scenario.ts'
import { parseBandwidth, parseBytes } from '../lib/bytes.ts'
import { TARGETS } from '../sandbox/targets.ts'
import { type Amounts, syntheticData } from '../spec/amounts.ts'
import { PROJECT } from './project-option.ts'

export type Options = Overrides & {
  readonly suite?: string
  readonly parallel?: number
  readonly seed?: string
  readonly repeat: number
  readonly out: string
  readonly dryRun?: true
  readonly open?: true
  readonly json?: true
  readonly verbose?: true
  readonly offline?: boolean
  readonly operator?: string
  readonly keep?: 'failed'
  readonly notify?: true
  readonly shard: readonly [number, number]
  readonly resume?: string
}

/**
 * Normalizes a version such as `v2.0.1+ent` to `2.0.1`. Refuses `2.0` and `latest`, because
 * procedures compare the version with the server's exact output.
 */
export function parseVersion(text: string): string {
  const version = text.replace(/^v(?=\d)/, '').replace(/^([\d.]+)\+.*/, '$1')
  if (!/^(\d+(\.\d+)?|latest)$/.test(version)) return version
  throw new InvalidArgumentError('Write all three numbers, such as 2.0.1.')
}

export const ON = new Option(
  '--on <target>',
  `where the clusters run; default: ${TARGETS[0].name}`,
).choices(TARGETS.map(({ name }) => name))

export const OPEN = new Option(
  '--open',
  'show the report in your browser while it grows',
).conflicts('dryRun')

/** Builds the `--product` option. Its choices are `vault`, `openbao` and any in `others`. */
export const buildProductOption = (description: string, ...others: readonly string[]): Option =>
  new Option('--product <product>', description).choices(['openbao', 'vault', ...others])

/** Builds `vault-drill run` with its options, but without an action. */
export const buildRunCommand = (): Command =>
  new Command('run')
    .argument('[scenario...]', 'names, or files such as ./my.scenario.ts')
    .addOption(PROJECT)
    .option('--suite <suite>', `${Object.keys(suites).join(', ')}, or one of yours`)
    .addOption(
      buildProductOption('auto prefers server.product, then Vault', 'both', 'auto').default('auto'),
    )
    .option('--vault-version <version>', 'a release such as 2.0.1, or "previous"', parseVersion)
    .option('--upgrade-to <version>', 'the target release of upgrade scenarios', parseVersion)
    .option(
      '--parallel <n>',
      'concurrent scenarios; default: one for each two cores',
      parseCount(32),
    )
    .addOption(
      buildPairsOption(
        '--limit <objective=value>',
        'replace the limit of rto, rpo, failover, application, p99, p99-read, p99-write, p99-list, errors or alert',
        'rto=10min',
      ),
    )
    .option('--data <amounts>', 'override "data": bytes=500MB,secrets=100000', parseAmountsOption)
    .option('--bandwidth <rate>', 'override backups.bandwidth: 100Mbit/s', parseBandwidth)
    .option('--seed <text>', 'repeat the random choices of a run')
    .option('--repeat <n>', 'how many times each scenario runs', parseCount(1000), 1)
    .option('--out <folder>', 'where to save the run', 'reports')
    .addOption(
      new Option('--shard <i/n>', 'run only this shard')
        .argParser(parseShardOption)
        .default([1, 1], '1/1'),
    )
    .option('--resume <folder>', 'continue an interrupted run')
    .option('--offline', 'pull nothing from a container registry')
    .option('--operator <person>', 'who is responsible: "Ada <ada@example.com>"')
    .option('--attended', 'stop at each manual step, and ask who did it')
    .addOption(ON)
    .addOption(
      new Option('--keep <which>', 'keep the first failed cluster as the sandbox').choices([
        'failed',
      ]),
    )
    .option('--notify', 'send the result to the webhook in $DRILL_NOTIFY')
    .addOption(OPEN)
    .addOption(
      new Option('--quick', 'shorten the waits while you write a scenario; no evidence').conflicts(
        'operator',
      ),
    )
    .option('--dry-run', 'show the plan and start nothing')
    .option('--verbose', 'show each step and each check')
    .option('--json', 'print the result as JSON')

/** Returns a parser for an integer from 1 to `max`. */
export function parseCount(max: number): (text: string) => number {
  return (text) => {
    const number = Number(text)
    if (!Number.isInteger(number) || number < 1 || number > max) {
      throw new InvalidArgumentError(`Expected a whole number from 1 to ${max}.`)
    }
    return number
  }
}

function parseAmountsOption(text: string): Amounts {
  const stated = text.split(',').map((part) => {
    const [, name, value = ''] =
      /^(bytes(?==)|(?:secrets|leases|entities)(?==\d{1,12}$))=(.+)$/.exec(part) ?? []
    if (name === undefined)
      throw new InvalidArgumentError('Write it like bytes=500MB,leases=20000.')
    return [name, name === 'bytes' ? parseBytes(value) : Number(value)]
  })
  const byName = Object.fromEntries(stated)
  if (Object.keys(byName).length < stated.length) {
    throw new InvalidArgumentError('Give each amount once.')
  }
  const complete = syntheticData(byName)
  if (complete.bytes === 0) throw new InvalidArgumentError('At least one amount must be above 0.')
  return complete
}

function parseShardOption(text: string): readonly [number, number] {
  const [, i = '0', n = '0'] = /^(\d+)\/(\d{1,3})$/.exec(text) ?? []
  if (Number(i) < 1 || Number(i) > Number(n)) {
    throw new InvalidArgumentError('Write it like 1/3.')
  }
  return [Number(i), Number(n)]
}

/** Builds a repeatable `name=value` option. Each name may occur once. */
export const buildPairsOption = (flags: string, description: string, example: string): Option =>
  new Option(flags, `${description}, such as ${example}`)
    .default({}, 'none')
    .argParser((text, before) => {
      const [, name, value] = /^([^=]+)=(.*)$/s.exec(text) ?? []
      if (name === undefined) throw new InvalidArgumentError(`Write it like ${example}.`)
      if (Object.hasOwn(before as object, name)) {
        throw new InvalidArgumentError(`${name} is given twice.`)
      }
      return { ...(before as object), [name]: value }
    })
