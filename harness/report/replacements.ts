import type { Replacement } from '../verdict/record/plan.ts'

/** Why the sandbox differs from a user's file. */
const REASONS: Readonly<Record<Replacement['reason'], string>> = {
  address: 'address',
  certificate: 'certificate',
  clients: "it would reject the drill's clients",
  compose: 'the drill does not use this key',
  logs: 'the drill reads the log',
  mlock: 'a container cannot lock memory',
  'node-id': 'each host has its own',
  'outside-service': 'needs what the sandbox lacks',
  path: 'path',
  sandbox: 'needed by the sandbox',
  scenario: 'needed by the scenario',
  seal: "the sandbox's seal",
  secret: 'a secret',
  unread: 'with Raft, the chart reads only server.ha.raft.config',
}

export const REPLACEMENT_COLUMNS = ['Setting', 'Your file', 'Sandbox', 'Reason'] as const

/** The cells of `REPLACEMENT_COLUMNS` for each distinct replacement. */
export function replacementRows(replacements: readonly Replacement[] = []): readonly string[][] {
  const rows = replacements.map((each) => {
    const { file, line, setting, written = 'absent', used = 'left out', reason } = each
    const place = line === undefined ? `${file}: ${setting}` : `${file}:${line}`
    return [place, written, used, REASONS[reason]]
  })
  return [...new Map(rows.map((row) => [row.join('\n'), row])).values()]
}

/** For the terminal: a heading, and an indented line for each replacement. */
export function describeReplacements(replacements?: readonly Replacement[]): readonly string[] {
  const lines = replacementRows(replacements).map(
    ([place, written, used, reason]) => `  ${place}  ${written} → ${used}  (${reason})`,
  )
  return lines.length === 0 ? [] : [`Replacements in your files: ${lines.length}`, ...lines]
}
