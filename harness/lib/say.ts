import { escapeForTerminal } from './escape.ts'
import { maskCredentials } from './secret.ts'

/** Prints a message, masked and escaped, on standard error. Standard output is reserved for results. */
export const say = (line: string) => {
  const text = escapeForTerminal(maskCredentials(line))
  // In a terminal, first erase the status line of a run. The run redraws it below the message.
  process.stderr.write(`${process.stderr.isTTY ? '\r\u001b[K' : ''}${text}\n`)
}
