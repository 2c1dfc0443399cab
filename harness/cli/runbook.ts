import { once } from 'node:events'
import { createInterface, type Interface } from 'node:readline/promises'
import chalk from 'chalk'
import { Command } from 'commander'
import { findSandboxSeal } from '../drill/plan/system.ts'
import { align } from '../lib/columns.ts'
import { maskSecrets } from '../lib/secret.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject } from '../project/project.ts'
import { describeStep } from '../runbook/describe-procedure.ts'
import { findProcedure, getProcedureOrigin } from '../runbook/find-procedure.ts'
import type { Operator } from '../runbook/operator.ts'
import { shortenPath } from '../runbook/procedure.ts'
import type { Values } from '../runbook/substitutions.ts'
import {
  listNameWarnings,
  listProcedures,
  resolveRunbook,
  type UserRunbook,
} from '../runbook/user-runbook.ts'
import { getTarget } from '../sandbox/targets.ts'
import { print, printWarnings } from './print.ts'
import { PROJECT } from './project-option.ts'
import { buildPairsOption, ON } from './run-options.ts'
import { importCommand } from './runbook-import.ts'
import { openSandbox } from './sandbox.ts'
import { createStopSignal } from './stop-signal.ts'

type Options = { readonly project?: string; readonly set: Values }

export function runbookCommand(): Command {
  const runbook = new Command('runbook').addCommand(importCommand())
  const add = (name: string, description: string) =>
    runbook.command(name).description(description).addOption(PROJECT)
  add('list', 'list the procedures, and say which of them are yours').action(list)
  add('show', 'print the numbered steps of a procedure, as they would run')
    .argument('<procedure>', PROCEDURE)
    .addOption(SET)
    .addOption(ON)
    .action(show)
  add('run', 'run a procedure in the sandbox of "up", from its first step')
    .argument('<procedure>', PROCEDURE)
    .addOption(SET)
    .option('--step', 'wait for Enter before each step')
    .action(run)
  return runbook
}

const PROCEDURE = 'a name from "runbook list", or a Markdown file: FILE or FILE#HEADING'
const SET = buildPairsOption('--set <name=value>', 'a variable of the procedure', 'node=vault-2')

function list({ project }: Options): void {
  const runbook = resolveRunbook(loadProject(project))
  const all = listProcedures(runbook)
  const builtIn = chalk.dim('built-in')
  const rows = all.map(({ name, title, file }) => [chalk.bold(name), title, file ?? builtIn])
  print(...align(rows, Infinity))
  printWarnings(listNameWarnings(runbook))
}

function show(name: string, { project, set, on }: Options & { readonly on?: string }): void {
  const loaded = loadProject(project)
  const procedure = findProcedure(name, {
    runbook: resolveRunbook(loaded),
    seal: findSandboxSeal(loaded, on),
    values: set,
    operator: getTarget(on).operator,
  })
  const { title, origin, path, isFreeForm, before, steps, secrets } = procedure
  print(`${chalk.bold(title)}  ${origin === 'user' ? shortenPath(path) : 'built-in'}`)
  if (!isFreeForm) {
    const commands = maskSecrets(before.join('\n'), secrets).replaceAll(/^/gm, '   ')
    print('', chalk.cyan('Before you start'), commands)
  }
  for (const step of steps) print('', describeStep(step, procedure))
}

async function run(name: string, options: Options & { step?: true }) {
  const runbook = resolveRunbook(loadProject(options.project))
  const sandbox = await openSandbox({ runbook })
  using terminal = createInterface({ input: process.stdin, output: process.stdout })
  let isCorrected = false
  const correct = async (error: Error): Promise<UserRunbook | undefined> => {
    print(chalk.red(error.message))
    const question = 'Correct the step or the project file. Enter repeats the step, "q" stops: '
    if ((await terminal.question(question)).trim() !== '') return undefined
    isCorrected = true
    try {
      return resolveRunbook(loadProject(options.project))
    } catch (mistake) {
      return mistake instanceof WrongInput ? correct(mistake) : Promise.reject(mistake)
    }
  }
  const isOfUser = getProcedureOrigin(name, runbook) === 'user'
  const operator = await sandbox.openOperator()
  // A built-in procedure continues with the files of its last attempt.
  await using attempt = isOfUser ? await operator.beginAttempt(name) : undefined
  const running = sandbox.runProcedure(name, {
    correct: process.stdin.isTTY && isOfUser ? correct : undefined,
    values: options.set,
    onStep: async (step, procedure) => {
      print(describeStep(step, procedure).join('\n'))
      const isManual = step.blocks.length === 0 && process.stdin.isTTY
      if (options.step || isManual) await terminal.question('Enter continues, Ctrl-C stops: ')
    },
  })
  await stopOnCtrlC(running, operator, terminal)
  attempt?.finish()
  print(isCorrected ? 'done, with corrections. Only "vault-drill run" gives a verdict' : 'done')
}

/** Waits for a procedure. After Ctrl-C, the stubs work until the traps of its scripts have run. */
async function stopOnCtrlC(running: Promise<void>, operator: Operator, terminal: Interface) {
  const signal = createStopSignal('the next attempt removes what is left')
  // While it reads from a terminal, readline gets Ctrl-C in place of the process.
  terminal.on('SIGINT', () => process.kill(process.pid, 'SIGINT'))
  await Promise.race([running, once(signal, 'abort')])
  if (!signal.aborted) return
  terminal.close() // the stopped step must not ask for a correction
  await operator.close()
  throw signal.reason
}
