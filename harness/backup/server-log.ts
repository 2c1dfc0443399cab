import { markForeign } from '../lib/foreign-text.ts'

const PARTS: Readonly<Record<string, string>> = {
  audit: 'audit device',
  credential: 'auth method',
  mount: 'secrets engine',
}

/** Lists the mounts and audit devices that failed to load, or else the post-unseal errors. */
export function parseSetupFailures(log: string): readonly string[] {
  const entries = log.matchAll(/failed to create (\w+) entry: .*?path=(\S+) .*?error="(.+)"/g)
  const parts = [...entries].map(([, kind = '', path, error]) => {
    const last = error?.split(': ').slice(-2).join(': ').replaceAll('\\"', '"')
    return `${PARTS[kind] ?? kind} ${path}: ${markForeign(last ?? '')}`
  })
  const setups = log.matchAll(/post-unseal setup failed: error="?(.+?)"?$/gm)
  const all = parts.length > 0 ? parts : [...setups].map(([, error = '']) => markForeign(error))
  return [...new Set(all)]
}

/** Lists the addresses to which the server could not send its audit log. */
export const parseAuditCollectors = (log: string): readonly string[] => [
  ...new Set(
    [...log.matchAll(/error connecting to \\?"tcp\\?" address \\?"([\w.-]+:\d+)/g)].map(
      ([, at = '']) => at,
    ),
  ),
]
