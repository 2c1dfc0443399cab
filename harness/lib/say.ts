import { escapeForTerminal } from './escape.ts'
import { maskCredentials } from './secret.ts'

/** Prints a message, masked and escaped, on standard error. Standard output is reserved for results. */
export const say = (line: string) => {
  const text = escapeForTerminal(maskCredentials(line))
  // In a terminal, this line may hold the status line of a run. That is redrawn below.
  process.stderr.write(`${process.stderr.isTTY ? '\r\u001b[K' : ''}${text}\n`)
}
