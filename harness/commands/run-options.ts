import { Command, InvalidArgumentError, Option } from 'commander'
import { HELM_GOT } from '../kube/values.ts'
import type { Product, Site } from '../record/plan.ts'
import type { Suite } from '../run/scenario.ts'
import { suites } from '../run/scenario.ts'

export type Options = {
  readonly suite?: Suite
  readonly product: Product | 'both' | 'auto'
  readonly version?: string
  readonly upgradeTo?: string
  readonly parallel?: number
  readonly limit: Readonly<Record<string, string>>
  readonly seed?: string
  readonly repeat: number
  readonly out: string
  readonly dry?: true
  readonly failFast?: true
  readonly offline?: boolean
  readonly operator?: string
  readonly attended?: boolean
  readonly keep?: 'failed'
  readonly notify?: true
  readonly shard: readonly [number, number]
  readonly resume?: string
  readonly config?: string
  readonly policies?: string
  readonly runbook?: string
  readonly absent?: Site['absent']
  readonly nodes?: 3 | 5
  readonly alerts?: string
  readonly on?: 'kubernetes'
  readonly values?: string
  readonly chart?: string
}

/**
 * Reads `v2.0.1+ent`, as servers print it, as 2.0.1. Refuses `2.0` and `latest`: procedures compare the
 * version with what servers print.
 */
export function release(text: string): string {
  const version = text.replace(/^v(?=\d)/, '').replace(/^([\d.]+)\+.*/, '$1')
  if (!/^(\d+(\.\d+)?|latest)$/.test(version)) return version
  throw new InvalidArgumentError('Write all three numbers, such as 2.0.1.')
}

export const VERSION = new Option(
  '--version <version>',
  'another release of the servers: "previous", or its number',
).argParser(release)
export const VALUES = new Option(
  '--values <file>',
  'Kubernetes: install Vault with your own values of the Helm chart',
).argParser((file, before?: string) => {
  if (before === undefined) return file
  throw new InvalidArgumentError(`It can be only one file, with all that Helm got: ${HELM_GOT}`)
})
export const CHART = new Option(
  '--chart <folder>',
  'Kubernetes: install this chart: a folder, or https://…',
)

/** `./drill run` with all its options, and without what it does. */
export const commandWithOptions = (): Command =>
  new Command('run')
    .description(
      'break clusters, repair them by the runbook, and judge (without names: the smoke suite)',
    )
    .argument(
      '[scenario...]',
      'names, or files of your own: ./my.scenario.ts, or ./my.scenario.ts:one of several',
    )
    .addOption(
      new Option('--suite <suite>', 'all scenarios of a suite').choices(Object.keys(suites)),
    )
    .addOption(
      new Option('--product <product>', 'auto: Vault where it can be had, else OpenBao')
        .choices(['openbao', 'vault', 'both', 'auto'])
        .default('auto'),
    )
    .addOption(VERSION)
    .addOption(
      new Option('--upgrade-to <version>', 'the release to which upgrade scenarios go').argParser(
        release,
      ),
    )
    .option(
      '--parallel <n>',
      'scenarios at the same time (default: by cores and memory)',
      count(32),
    )
    .addOption(pairs('--limit <id=time>', 'another limit for a promise', 'recovery=500ms'))
    .option('--seed <text>', 'repeats the random choices of a run')
    .option('--repeat <n>', 'how many times each scenario runs', count(1000), 1)
    .option('--out <folder>', 'where the folder of the run is made', 'reports')
    .addOption(
      new Option('--shard <i/n>', 'run only this part, for several machines')
        .argParser(shard)
        .default([1, 1], '1/1'),
    )
    .option(
      '--resume <folder>',
      'go on with a run that was stopped; it knows its scenarios and options',
    )
    .option('--fail-fast', 'start no further scenario after one that did not pass')
    .option('--offline', 'pull nothing from a container registry')
    .option(
      '--operator <person>',
      'who is responsible for the run: "Ada Lovelace <ada@example.com>"',
    )
    .option('--attended', 'stop at the steps that people do, and ask who has done them')
    .addOption(
      new Option(
        '--absent <role>',
        'who does not answer: values.env names who is called next',
      ).choices(['commander', 'operator']),
    )
    .addOption(
      new Option('--nodes <n>', 'servers in a cluster: with 5, two may fail').argParser((text) => {
        if (text !== '3' && text !== '5') throw new InvalidArgumentError('It is 3 or 5.')
        return Number(text)
      }),
    )
    .option('--config <file>', 'run the servers with your own configuration')
    .option('--policies <folder>', 'add your own policies, one *.hcl file each')
    .option('--runbook <folder>', 'type the procedures of your own runbook where it has them')
    .option('--alerts <file>', 'test your own alert rules, in scenarios with monitoring')
    .addOption(
      new Option('--on <target>', 'where the clusters run, if not in Docker containers').choices([
        'kubernetes',
      ]),
    )
    .addOption(VALUES)
    .addOption(CHART)
    .addOption(
      new Option('--keep <which>', 'keep the first cluster that fails, to look at it').choices([
        'failed',
      ]),
    )
    .option('--notify', 'send the result to the web hook in the variable DRILL_NOTIFY')
    .option('--dry', 'show the plan and do nothing')

/** Reads a whole number from 1 to `max`. */
export function count(max: number): (text: string) => number {
  return (text) => {
    const number = Number(text)
    if (!Number.isInteger(number) || number < 1 || number > max) {
      throw new InvalidArgumentError(`It is a whole number from 1 to ${max}.`)
    }
    return number
  }
}

function shard(text: string): readonly [number, number] {
  const [, i = '0', n = '0'] = /^(\d+)\/(\d+)$/.exec(text) ?? []
  if (Number(i) < 1 || Number(i) > Number(n)) {
    throw new InvalidArgumentError('Write it like 1/3.')
  }
  return [Number(i), Number(n)]
}

/** An option that can be given several times, each time with another name. */
export const pairs = (flags: string, description: string, example: string): Option =>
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
