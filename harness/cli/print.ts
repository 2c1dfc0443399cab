import chalk from 'chalk'
import { fitToWidth } from '../lib/columns.ts'
import { escapeForTerminal } from '../lib/escape.ts'

/**
 * Writes each line to standard output. Control characters are escaped. Pass a list that grows with a
 * user's file as one argument, because too many arguments overflow the stack.
 */
export function print(...lines: readonly (string | readonly string[])[]): void {
  process.stdout.write(
    lines
      .flat()
      .map((line) => `${escapeForTerminal(line)}\n`)
      .join(''),
  )
}

/** Prints text for people. In a terminal, no line is wider than the terminal. */
export const printText = (...lines: readonly string[]): void =>
  print(...lines.flatMap((line) => fitToWidth(escapeForTerminal(line), process.stdout.columns)))

/** Writes the output of `--json`. */
export const printJson = (value: unknown): void => print(JSON.stringify(value, null, 2))

/** Redirects the output of `work` to standard error, then prints its result as JSON. */
export async function printResultAsJson(work: () => Promise<unknown>): Promise<void> {
  const { write } = process.stdout
  process.stdout.write = process.stderr.write.bind(process.stderr)
  const result = await work().finally(() => {
    process.stdout.write = write
  })
  printJson(result)
}

/** Prints each distinct warning once. */
export function printWarnings(warnings: readonly string[]): void {
  for (const text of new Set(warnings)) printText(`${chalk.yellow('warning')} ${text}`)
}
