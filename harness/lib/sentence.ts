/** Turns the first line of a text into a sentence. A failed command may have printed many lines. */
export function toSentence(text: string): string {
  const [line = ''] = text.split('\n')
  // The file name of a procedure keeps its case, and so does the command.
  const first = /^(\S+\.(md|ya?ml|sh)|vault-drill)\b/.test(line)
    ? line.slice(0, 1)
    : line.slice(0, 1).toUpperCase()
  return `${first}${line.slice(1)}${/[.!?]$/.test(line) ? '' : '.'}`
}
