import { fitToWidth } from './columns.ts'
import { escapeForTerminal } from './escape.ts'
import { isLive } from './live.ts'
import { maskCredentials } from './secret.ts'

/** Prints a message, masked and escaped, on standard error. Standard output is reserved for results. */
export function say(message: string): void {
  const lines = fitToWidth(escapeForTerminal(maskCredentials(message)), process.stderr.columns)
  process.stderr.write(`${lines.join('\n')}\n`)
}

/** Prints a message only in a log. A terminal shows the same in its live area. */
export function sayInLog(message: string): void {
  if (!isLive()) say(message)
}
