/** Prints a message on standard error. Standard output is reserved for results. */
export const say = (line: string) => {
  // In a terminal, this line may hold the status line of a run. That is redrawn below.
  process.stderr.write(`${process.stderr.isTTY ? '\r\u001b[K' : ''}${line}\n`)
}
