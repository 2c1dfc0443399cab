import type { Command, CommanderError } from 'commander'
import { WrongInput } from '../lib/wrong-input.ts'
import { explainCommand, explainOption } from './suggest.ts'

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
  if (code !== 'commander.unknownOption') return message
  const [flag = ''] = args.find((arg) => /^-./.test(arg))?.split('=') ?? []
  return explainOption(command, flag)
}
