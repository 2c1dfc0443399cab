/**
 * Returns a log without the lines that it already had. The older log need not be its prefix: logs are
 * rotated, and Kubernetes keeps only the last two of a pod. A line without a time may come again, so
 * each earlier line removes only one.
 */
export function dropEarlierLines(log: string, earlier: string): string {
  const lines = (text: string) => text.split(/(?<=\n)/)
  const left = Map.groupBy(lines(earlier), (line) => line)
  return lines(log)
    .filter((line) => left.get(line)?.pop() === undefined)
    .join('')
}
