/** The lines of a server's log, in the standard format or as JSON. */

const JSON_TIME = /"(?:@timestamp|time)":"([^"]+)"/
/** Matches only at the start of a line or in a logfmt field, to skip Vault's build date. */
const TIME =
  /(?:^\[?|\b(?:time|ts)="?)(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d))/

/** Returns the timestamp of a line as it is written, or `undefined` if the line has none. */
export const findTimestamp = (line: string): string | undefined =>
  JSON_TIME.exec(line)?.[1] ?? TIME.exec(line.slice(0, 200))?.[1]

/** Converts a JSON log line to Vault's standard format: `[WARN] core: message key=value`. */
export function formatJsonLogLine(line: string): string {
  if (!line.startsWith('{"@level"')) return line
  try {
    const entry: Readonly<Record<string, unknown>> = JSON.parse(line)
    const { '@level': level, '@message': message, '@module': module, ...rest } = entry
    const fields = Object.entries(rest).filter(([key]) => key !== '@timestamp')
    const pairs = fields.map(([key, value]) =>
      typeof value === 'object' ? `${key}=${JSON.stringify(value)}` : `${key}=${value}`,
    )
    const from = module === undefined ? '' : `${module}: `
    return `[${String(level).toUpperCase()}] ${from}${[message, ...pairs].join(' ')}`
  } catch {
    return line // truncated
  }
}
