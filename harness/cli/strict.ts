import type { Command, CommanderError } from 'commander'
import { findSimilarNames } from '../lib/nearest.ts'
import { WrongInput } from '../lib/wrong-input.ts'

/**
 * Makes a command and its subcommands throw `WrongInput` for a usage error. An unknown name gets
 * suggestions, and an option that is given twice is refused.
 */
export function strict(command: Command): Command {
  for (const subcommand of command.commands) strict(subcommand)
  refuseRepeatedOptions(command)
  return command.configureOutput({ outputError: () => {} }).exitOverride((error) => {
    const isHelp = error.exitCode === 0 || error.code === 'commander.help'
    throw isHelp ? error : new WrongInput(explain(command, error))
  })
}

function refuseRepeatedOptions(command: Command): void {
  for (const option of command.options) {
    let isGiven = false
    command.on(`option:${option.name()}`, () => {
      const value = command.getOptionValue(option.attributeName())
      // An option that collects its values, such as NAME=VALUE pairs, may be repeated.
      const isCollected = option.variadic || (typeof value === 'object' && !Array.isArray(value))
      if (isGiven && !isCollected && !option.isBoolean()) {
        command.error(`error: ${option.long} is given twice, and only the last one would count`)
      }
      isGiven = true
    })
  }
}

function explain(command: Command, { code, message }: CommanderError): string {
  const { args } = command // the operands, then everything from the first unknown option on
  if (code === 'commander.unknownCommand') return explainCommand(command, args[0] ?? '')
  if (/^error: option '--on /.test(message)) return `${message} ${ON_OWN_CLUSTER}`
  if (code !== 'commander.unknownOption') return message
  const [flag = ''] = args.find((arg) => /^-./.test(arg))?.split('=') ?? []
  return explainOption(command, flag)
}

const ON_OWN_CLUSTER = 'To measure a drill on your own cluster: vault-drill watch CLUSTER'

/** Words that users may try as commands, and the real commands to suggest. */
const COMMAND_SYNONYMS: readonly (readonly [words: string, ...commands: string[]])[] = [
  ['restore recover', 'snapshot test', 'run full-restore'],
  ['backup backups', 'snapshot test', 'snapshot inspect', 'list backup'],
  ['rehearse', 'snapshot test'],
  ['verify check validate', 'evidence verify', 'snapshot inspect', 'run --dry-run'],
  ['failover', 'run leader-crash', 'list failover'],
  ['plan describe', 'run SCENARIO --dry-run'],
  ['scenarios ls', 'list'],
  ['faults', 'list --faults'],
  ['chaos', 'explore', 'inject FAULT TARGET'],
  ['procedure perform', 'runbook run'],
  ['audit', 'evidence report'],
  ['open show-report judge logs', 'report --open'],
  ['config configure setup', 'init'],
  ['start', 'up'],
  ['stop destroy clean', 'down'],
  ['exec ssh', 'shell -- COMMAND'],
]

/** Options that users may try, and the real options to suggest. */
const OPTION_SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  '--rto': ['--limit rto=10min'],
  '--rpo': ['--limit rpo=15min'],
  '--failover': ['--limit failover=15s'],
  '--version': ['--vault-version'],
  '--config': ['--vault-config', '--project'],
  '--runbook': ['--procedure'],
  '--to': ['--out'],
  '--output': ['--out'],
  '--format': ['--json'],
  '--name': ['--operator'],
  '--plan': ['--dry-run'],
  '--kubernetes': ['--on kubernetes'],
}

/** Settings that users may try as options, and their keys in the project file. */
const PROJECT_KEYS: Readonly<Record<string, string>> = {
  '--rto': 'objectives.rto',
  '--rpo': 'objectives.rpo',
  '--config': 'server.config',
  '--vault-config': 'server.config',
  '--nodes': 'server.nodes',
  '--policies': 'server.policies',
  '--runbook': 'runbook.folder',
  '--alerts': 'alerts.rules',
  '--values': 'targets.kubernetes.values',
  '--chart': 'targets.kubernetes.chart',
  '--bucket': 'backups.location',
}

const MAX_SUGGESTIONS = 3

/** Returns the error message for an unknown subcommand of `parent`, with suggestions. */
function explainCommand(parent: Command, word: string): string {
  const root = parent.parent === null
  const synonyms = COMMAND_SYNONYMS.filter(([words]) => words.split(' ').includes(word))
    .flatMap(([, ...commands]) => commands)
    .filter((command) => root || command.startsWith(`${parent.name()} `))
    .map((command) => `vault-drill ${command}`)
  const below = listVisibleCommands(parent)
  const names = below.map((command) => command.name())
  const similar = findSimilarNames(word, names).flatMap((name) =>
    below.filter((command) => command.name() === name).map(formatCommandPath),
  )
  const meant = synonyms.length > 0 ? synonyms : [...new Set(similar)]
  return `unknown command "${word}". ${didYouMean(meant) ?? `See ${formatCommandPath(parent)} --help`}`
}

/** Returns the error message for an unknown option, with suggested options or a project key. */
function explainOption(command: Command, flag: string): string {
  const known = command.options.flatMap(({ long }) => long ?? [])
  const isKnown = (usage: string) => known.includes(usage.split(' ')[0] ?? '')
  const key = isKnown('--project') ? PROJECT_KEYS[flag] : undefined
  const synonyms = OPTION_SYNONYMS[flag]?.filter(isKnown) ?? []
  // Compare without the dashes, which would make any two short names look similar.
  const names = known.map((long) => long.slice(2))
  const similar = findSimilarNames(flag.replace(/^-+/, ''), names).map((name) => `--${name}`)
  const advice = [
    key && `Set ${key} in vault-drill.yaml ("vault-drill init" writes one).`,
    didYouMean(key || synonyms.length > 0 ? synonyms : similar),
  ].filter((sentence) => sentence !== undefined)
  return `unknown option ${flag}. ${advice.join(' ') || `See ${formatCommandPath(command)} --help`}`
}

/** Returns the full name of a command: `vault-drill snapshot test`. */
export const formatCommandPath = (command: Command): string =>
  command.parent === null
    ? command.name()
    : `${formatCommandPath(command.parent)} ${command.name()}`

function listVisibleCommands(parent: Command): readonly Command[] {
  const visible = parent.createHelp().visibleCommands(parent)
  const children = parent.commands.filter((command) => visible.includes(command))
  return [...children, ...children.flatMap(listVisibleCommands)]
}

function didYouMean(meant: readonly string[]): string | undefined {
  const quoted = meant.slice(0, MAX_SUGGESTIONS).map((each) => `"${each}"`)
  return quoted.length === 0 ? undefined : `Did you mean ${quoted.join(' or ')}?`
}
