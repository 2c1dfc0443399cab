import { dirname } from 'node:path/posix'
import { stringify } from 'yaml'
import { z } from 'zod'

/** The parts of a cluster that are checked for side effects, with the noun for one item. */
export const PARTS = {
  'audit-devices': 'audit device',
  policies: 'policy',
  'secrets-engines': 'secrets engine',
  'auth-methods': 'auth method',
  secrets: 'secret',
  entries: 'entry',
  leases: 'leases of',
  'raft-peers': 'Raft peer',
  autopilot: 'autopilot setting',
  backups: 'backup',
  buckets: 'bucket',
  'kms-keys': 'KMS key',
  'kms-aliases': 'KMS alias',
  'key-shares': 'stored key shares',
  kubernetes: 'Kubernetes object',
  settings: 'setting',
  'root-tokens': 'root token',
} as const
export type Part = keyof typeof PARTS
export const Part = z.enum(Object.keys(PARTS) as Part[])

const Verb = z.enum(['adds', 'changes', 'removes'])

/** A difference between the states before and after a procedure. */
export type Change = {
  readonly verb: z.infer<typeof Verb>
  readonly part: Part
  readonly name: string
  /** Such as `role`, if the noun of the part says less. */
  readonly noun?: string
  /** For display: `PendingDeletion, was Enabled`. Never the text of a policy. */
  readonly detail?: string
}

/** Changes that a procedure is meant to make: `removes backups`, or by name: `adds policies app-*`. */
export type ChangeRule = `${Change['verb']} ${Part}${'' | ` ${string}`}`
export const CHANGE_RULE = new RegExp(
  `^(${Verb.options.join('|')}) (${Part.options.join('|')})(?: (.+))?$`,
)

/** Whether a rule covers a change. `*` in its name matches any text. */
export function covers(rule: string, { verb, part, name }: Change): boolean {
  const [, ruleVerb, rulePart, pattern = '*'] = CHANGE_RULE.exec(rule) ?? []
  if (rulePart === 'settings' && part === 'entries') {
    // Such a rule names a request, and a write may also add the entry.
    const isVerb = ruleVerb === verb || (ruleVerb === 'changes' && verb === 'adds')
    return isVerb && isWrittenAt(pattern, name)
  }
  return ruleVerb === verb && rulePart === part && matchesPattern(pattern, name)
}

/** Whether a request to a path may write an entry: also one field of it, or an identity by its ID. */
function isWrittenAt(pattern: string, name: string): boolean {
  const [, identities] = /^(.*identity\/(?:entity|group))\/name\//.exec(name) ?? []
  if (identities && ['/id/', '-alias/'].some((by) => pattern.startsWith(identities + by)))
    return true
  return (
    pattern.startsWith(`${name}/`) ||
    [name, dirname(name)].some((it) => matchesPattern(pattern, it))
  )
}

/** Returns the advice to declare some changes. @param owner a procedure or an incident */
export function adviseOnChanges(owner: string | undefined, changes: readonly Change[]): string {
  const rules = [...new Set(changes.map(formatChangeRule))].map((rule) => JSON.stringify(rule))
  // The name of a page's section may have a colon, which YAML accepts only in quotes.
  const key = stringify(owner, { lineWidth: 0 }).trim()
  return `If that is intended, add this entry to runbook.side-effects in the project file: ${key}: [${rules.join(', ')}]`
}

/** Whether the changed item is named differently in each run, so that no rule can name it. */
const hasRandomName = ({ verb, part }: Change): boolean =>
  part === 'backups' || part === 'root-tokens' || (part === 'kms-keys' && verb === 'adds')

const formatChangeRule = (change: Change): string =>
  `${change.verb} ${change.part}${hasRandomName(change) ? '' : ` ${change.name}`}`

/** Whether a whole name matches a pattern, in which `*` stands for any text. */
export const matchesPattern = (pattern: string, name: string): boolean =>
  new RegExp(`^${pattern.split('*').map(RegExp.escape).join('.*')}$`).test(name)
