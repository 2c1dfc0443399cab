/**
 * Returns `log` without the lines of `earlier`. `earlier` need not be a prefix, because logs rotate
 * and Kubernetes keeps only a pod's last two logs. A line without a timestamp may repeat, so each
 * earlier line removes only one occurrence.
 */
export function dropEarlierLines(log: string, earlier: string): string {
  const lines = (text: string) => text.split(/(?<=\n)/)
  const left = Map.groupBy(lines(earlier), (line) => line)
  return lines(log)
    .filter((line) => left.get(line)?.pop() === undefined)
    .join('')
}
