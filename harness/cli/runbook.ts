import { createInterface } from 'node:readline/promises'
import chalk from 'chalk'
import { Command, InvalidArgumentError } from 'commander'
import { maskSecrets } from '../lib/secret.ts'
import { loadProject } from '../project/project.ts'
import { describeStep } from '../runbook/describe-procedure.ts'
import { findProcedure } from '../runbook/find-procedure.ts'
import { shortenPath } from '../runbook/procedure.ts'
import type { Values } from '../runbook/substitutions.ts'
import { listProcedures, resolveRunbook } from '../runbook/user-runbook.ts'
import { getTarget } from '../sandbox/targets.ts'
import { print } from './print.ts'
import { buildPairsOption, ON, PROJECT } from './run-options.ts'
import { importCommand } from './runbook-import.ts'
import { openSandbox } from './sandbox.ts'

type Options = { readonly project?: string; readonly set: Values }

export const runbookCommand = (): Command =>
  new Command('runbook')
    .description('import, list, show and run the procedures of the runbook')
    .addCommand(importCommand())
    .addCommand(listCommand())
    .addCommand(showCommand())
    .addCommand(runCommand())

const listCommand = (): Command =>
  subcommand('list', 'list the procedures, and say which of them are yours').action(
    ({ project }: Options) => {
      const rows = listProcedures(resolveRunbook(loadProject(project)))
      const width = (key: 'name' | 'title') => Math.max(...rows.map((row) => row[key].length))
      for (const { name, title, file } of rows) {
        const origin = file ?? chalk.dim('built-in')
        print(
          `${chalk.bold(name.padEnd(width('name')))}  ${title.padEnd(width('title'))}  ${origin}`,
        )
      }
    },
  )

const showCommand = (): Command =>
  addProcedureArguments(
    subcommand('show', 'print the numbered steps of a procedure, as they would run'),
  )
    .addOption(ON)
    .action((name: string, { project, set, on }: Options & { readonly on?: string }) => {
      const loaded = loadProject(project)
      const procedure = findProcedure(name, {
        runbook: resolveRunbook(loaded),
        seal: loaded.server.seal,
        values: set,
        operator: getTarget(on).operator,
      })
      const { title, origin, path, isFreeForm, before, steps, secrets } = procedure
      print(`${chalk.bold(title)}  ${origin === 'user' ? shortenPath(path) : 'built-in'}`)
      if (!isFreeForm) {
        const commands = maskSecrets(before.join('\n'), secrets).replaceAll(/^/gm, '   ')
        print(`\n${chalk.cyan('Before you start')}\n${commands}`)
      }
      for (const step of steps) print(`\n${describeStep(step, procedure).join('\n')}`)
    })

const runCommand = (): Command =>
  addProcedureArguments(
    subcommand('run', 'run a procedure in the sandbox of "up", from its first step'),
  )
    .option('--step', 'wait for Enter before each step')
    .option('--last-step <n>', 'stop after this step', parseStepNumber)
    .action(runProcedure)

async function runProcedure(
  name: string,
  options: Options & { readonly step?: true; readonly lastStep?: number },
): Promise<void> {
  const sandbox = await openSandbox({ runbook: resolveRunbook(loadProject(options.project)) })
  const terminal = createInterface({ input: process.stdin, output: process.stdout })
  try {
    await sandbox.runProcedure(name, {
      values: options.set,
      lastStep: options.lastStep,
      onStep: async (step, procedure) => {
        print(describeStep(step, procedure).join('\n'))
        const isManual = step.blocks.length === 0 && process.stdin.isTTY
        if (options.step || isManual) await terminal.question('Enter continues, Ctrl-C stops: ')
      },
    })
    print('done')
  } finally {
    terminal.close()
  }
}

const subcommand = (name: string, description: string): Command =>
  new Command(name).description(description).addOption(PROJECT)

const addProcedureArguments = (command: Command): Command =>
  command
    .argument('<procedure>', 'a name from "runbook list", or a Markdown file: FILE or FILE#HEADING')
    .addOption(
      buildPairsOption('--set <name=value>', 'a variable of the procedure', 'node=vault-2'),
    )

function parseStepNumber(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('Give the number of a step.')
  return Number(text)
}
