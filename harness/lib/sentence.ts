/** Turns the first line of a text into a sentence. A failed command may have printed many lines. */
export function toSentence(text: string): string {
  const [line = ''] = text.split('\n')
  // Names keep their case: files, commands, percentiles and the metrics of k6.
  const first = /^(\S+\.(md|ya?ml|sh|[jt]s)|vault-drill|k6|p\d+|\w+_\w+)\b/.test(line)
    ? line.slice(0, 1)
    : line.slice(0, 1).toUpperCase()
  return `${first}${line.slice(1)}${/[.!?]$/.test(line) ? '' : '.'}`
}
