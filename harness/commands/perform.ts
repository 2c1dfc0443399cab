import { basename } from 'node:path'
import { createInterface } from 'node:readline/promises'
import chalk from 'chalk'
import { Command } from 'commander'
import { openOperator } from '../runbook/operator.ts'
import { pairs } from './run-options.ts'
import { eventLog, open, print } from './sandbox.ts'

export const performCommand = (): Command =>
  new Command('perform')
    .description('type a procedure of the runbook, from its top; after an interruption too')
    .argument('<procedure>', 'a name from runbook/, or a file of your own')
    .option('--step', 'stop before each step until you press Enter')
    .option('--until <n>', 'the last step that is typed', Number)
    .addOption(pairs('--set <name=value>', 'a value of the procedure', 'node=vault-2'))
    .action(
      async (
        procedure: string,
        options: { step?: true; until?: number; set: Record<string, string> },
      ) => {
        const operator = await openOperator(await open(), eventLog())
        const terminal = createInterface({ input: process.stdin, output: process.stdout })
        try {
          await operator.run(procedure, {
            values: options.set,
            ...(options.until !== undefined && { until: options.until }),
            onStep: async ({ number, title, line, text, blocks, expected }, { path }) => {
              print(
                `${chalk.cyan(`${number}. ${title}`)}  ${chalk.dim(`${basename(path)}, line ${line}`)}`,
              )
              print(chalk.dim(blocks.length > 0 ? blocks.join('\n') : text))
              if (expected !== undefined) print(chalk.dim(`Expected: ${expected}`))
              const isManual = blocks.length === 0 && process.stdin.isTTY
              if (options.step || isManual) await terminal.question('Enter goes on, Ctrl-C ends: ')
            },
          })
          print('done')
        } finally {
          terminal.close()
          await operator.close()
        }
      },
    )
