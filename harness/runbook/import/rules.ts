import { hours, minutes, seconds } from '../../lib/time.ts'
import { PROGRAMS } from '../programs.ts'

// All guesses about what a line of Markdown is. Where no rule is sure, the line is not understood.

export type Kind = 'command' | 'output' | 'manual' | 'prose' | 'skipped' | 'not understood'

/**
 * Where a text stands. `script`: a shell block without prompts. `prompt`: behind a prompt. `session`:
 * another line of a block with prompts. `plain`: a block without a language. `listing`: a block of data,
 * such as HCL. `span`: `code` in a sentence. `sentence`: a line outside of blocks.
 */
export type Place =
  | 'script'
  | 'prompt'
  | 'session'
  | 'plain'
  | 'output'
  | 'listing'
  | 'unknown-fence'
  | 'span'
  | 'sentence'

export type Rule = {
  readonly name: string
  readonly kind: Kind
  readonly reason: string
  /** Markdown in which the rule decides a line. A test reads each. */
  readonly example: string
}

/** A rule of `LINE_RULES`. Without `places` or `test`, it applies to all. */
type LineRule = Rule & {
  readonly places?: readonly Place[]
  readonly test?: (text: string) => boolean
}

const fenced = (language: string, text: string) => `\`\`\`${language}\n${text}\n\`\`\``

/** The first one that applies decides. */
export const LINE_RULES: readonly LineRule[] = [
  {
    name: 'container-shell',
    kind: 'not understood',
    reason: 'it opens a shell in a container, where a drill cannot follow',
    example: fenced('sh', 'kubectl exec -it vault-0 -- sh'),
    places: ['script', 'prompt', 'plain'],
    test: (text) =>
      /^(sudo )?(kubectl|docker|podman)\b.* exec\b[^|<]* \/?(bin\/)?(ba|a)?sh$/.test(text),
  },
  {
    name: 'prompt',
    kind: 'command',
    reason: 'it follows a prompt',
    example: fenced('console', 'ops@bastion:~$ vault status'),
    places: ['prompt'],
  },
  {
    name: 'root-prompt-or-comment',
    kind: 'not understood',
    reason: '"#" may be the prompt of root, or begin a comment',
    example: fenced('console', '$ vault status\n# systemctl restart vault'),
    places: ['session'],
    test: (text) => text.startsWith('# ') && looksLikeCommand(text.slice(2)),
  },
  {
    name: 'comment',
    kind: 'prose',
    reason: 'it is a comment',
    example: fenced('sh', '# Is it up?\nvault status'),
    places: ['script', 'plain', 'unknown-fence'],
    test: (text) => text.startsWith('#'),
  },
  {
    name: 'table',
    kind: 'output',
    reason: 'it is a row of a table',
    example: fenced('sh', 'vault status\nSealed    false'),
    places: ['script'],
    test: (text) => /^([A-Z][\w ]*? {3,}\S|---)/.test(text),
  },
  {
    name: 'shell-block',
    kind: 'command',
    reason: 'it is in a shell block without prompts',
    example: fenced('bash', 'acme-restore now'),
    places: ['script'],
    test: (text) => /^([a-z_./~$({["'!:<\\]|\w+(\[.*\])?\+?=|\w+ ?\(\))/.test(text),
  },
  {
    name: 'known-program',
    kind: 'command',
    reason: 'it has the form of a command, in a block without a language',
    example: fenced('', 'sudo systemctl start vault'),
    places: ['plain'],
    test: (text) => looksLikeCommand(text),
  },
  {
    name: 'output-block',
    kind: 'output',
    reason: 'its block is marked as output',
    example: fenced('output', 'vault operator init'),
    places: ['output'],
  },
  {
    name: 'stray-command',
    kind: 'not understood',
    reason: 'it looks like a command',
    example: 'Now run `sudo systemctl start vault`.',
    test: (text) => looksLikeCommand(text),
  },
  {
    name: 'script-name',
    kind: 'not understood',
    reason: 'it names a script',
    example: 'Then run `restore.sh`.',
    places: ['span'],
    test: (text) => /^[\w./~-]+\.(sh|py)$/.test(text),
  },
  {
    name: 'inner-command',
    kind: 'not understood',
    reason: 'what follows ":" or "|" looks like a command',
    example: 'And then: vault operator step-down',
    places: ['sentence'],
    test: (text) =>
      text
        .replaceAll(/`[^`]*`/g, '')
        .split(/: |\|/)
        .some((part) => /\S+ \S+ \S/.test(part) && looksLikeCommand(part)),
  },
  {
    name: 'shell-syntax',
    kind: 'not understood',
    reason: 'it begins with a variable, "(" or "!", or ends with a comment',
    example: fenced('', '$VAULT operator step-down'),
    places: ['plain', 'session', 'unknown-fence'],
    test: (text) =>
      /^"?\$[{a-zA-Z_]\S* \S|^[a-z~/][^:]*\s# \S/.test(text) ||
      (/^[(!]/.test(text) && looksLikeCommand(text.slice(1))),
  },
  {
    name: 'below-prompt',
    kind: 'output',
    reason: 'it has no prompt, in a block with prompts',
    example: fenced('sh', '$ systemctl is-active vault\nactive'),
    places: ['session'],
  },
  {
    name: 'listing',
    kind: 'prose',
    reason: 'it is the content of a file',
    example: fenced('hcl', 'ui = true'),
    places: ['listing'],
  },
  {
    name: 'path',
    kind: 'not understood',
    reason: 'it may be a program or the name of a file',
    example: fenced('', '/opt/acme/restore latest'),
    places: ['plain', 'unknown-fence'],
    test: (text) => /^~?\/[\w./-]*\w( \S|$)/.test(text),
  },
  {
    name: 'message',
    kind: 'output',
    reason: 'no command begins like this, or has such columns',
    example: fenced('', 'Error: connection refused'),
    places: ['plain', 'unknown-fence'],
    test: (text) => /^[^a-z]|^[\w.-]+:|^\S+ +[=:{]|\S {3,}\S|-->/.test(text),
  },
  {
    name: 'prose',
    kind: 'prose',
    reason: 'it is text',
    example: '## Overview\nThe service `vault` runs on three hosts.',
    places: ['span', 'sentence'],
  },
  {
    name: 'unknown',
    kind: 'not understood',
    reason: 'it may be a command or output',
    example: fenced('', 'acme-restore now'),
  },
]

/** Text that is a manual step. */
export const MANUAL_RULES = {
  section: {
    name: 'manual-section',
    kind: 'manual',
    reason: 'its section has no commands',
    example: '## Approval\nCall the change board.',
  },
  item: {
    name: 'manual-item',
    kind: 'manual',
    reason: 'it is a numbered item without commands',
    example: `1. Call Ada.\n2. Start it.\n${fenced('sh', 'true')}`,
  },
  duration: {
    name: 'manual-duration',
    kind: 'manual',
    reason: 'it states a duration',
    example: `Drive to the data centre, 45 min.\n${fenced('sh', 'true')}`,
  },
  file: {
    name: 'manual-file',
    kind: 'manual',
    reason: 'a person has to write this file',
    example: `Create peers.json:\n${fenced('json', '[]')}\n${fenced('sh', 'true')}`,
  },
  comments: {
    name: 'manual-comments',
    kind: 'manual',
    reason: 'its block, or its "# STEP", has only comments',
    example: fenced('sh', '# STEP 1: Call Ada\n# STEP 2: Start\ntrue'),
  },
} as const satisfies Record<string, Rule>

/** A sentence before a block of data that tells the reader to write it. */
export const WRITES_FILE = /\b(create|write|edit|add|save|put|paste|change|update|set)\b/i
/** The title of a section that asks for no action. */
export const REFERENCE =
  /^[\d. ]*(overview|architecture|background|purpose|scope|scenario|symptoms|contacts|references|see also|links|(table of )?contents)$/i
/** The title of a section that is not a step after the one before it. */
export const ALTERNATIVE =
  /^[\d. ]*((scenario|option|method|case|procedure) \w+\b[:.]|alternative|emergency|roll ?back|troubleshoot|if )/i

/**
 * `$ `, `% `, `❯ `, `~/folder $ `, `/ # `, `host:~$ `, `user@host:~$ `, `[root@host ~]# `.
 * Not `/some/path # `: that may be a program and a comment.
 */
export const PROMPT =
  /^\s*(?:\[?[\w.-]+@(?<host>[\w.-]+)[^$#%\n]{0,60}[$#%]|(?<host>[\w.-]+)(?::\S*)?[$#]|[~/]\S* \$|[~/] #|[$%❯])\s+(?=\S)/

/** `<node>`, `{{ node }}`, and `vault-YYYYMMDD.snap`. */
export const PLACEHOLDER =
  /(?<!<)<\p{L}(?:[^<>\n|&;]*[\p{L}\w.])?>|\{\{ *[a-z_]+ *\}\}|(?<![%+${\w])[\w.-]*YYYY(?![\w.-]*=)[\w.-]*/gu

/** Where the lines without a prompt stand, in a block of this language. */
export function placeOf(language: string): Place {
  if (/^(sh|bash|shell|zsh|ksh)$/.test(language)) return 'script'
  if (/^(|console|terminal|te?xt|plaintext|(ba)?sh(ell)?-?session)$/.test(language)) return 'plain'
  if (/^(output|log)$/.test(language)) return 'output'
  const isData = /^(hcl|tf|terraform|json\w?|ya?ml|toml|ini|conf|systemd|xml|mermaid)$/.test(
    language,
  )
  return isData ? 'listing' : 'unknown-fence'
}

/** Programs whose name begins no English sentence, unless a word of `ENGLISH` follows. */
const OPERATIONS =
  /^(vault|bao|sudo|doas|su|ssh|scp|rsync|systemctl|journalctl|docker(-compose)?|podman|kubectl|oc|helm|terra(form|grunt)|aws|gcloud|gsutil|az|consul|nomad|ansible(-playbook)?|curl|wget|git|apt(-get)?|yum|dnf|rm|mv|cp|cd|ls|cat|echo|mkdir|chown|chmod|tar|p?kill(all)?|export|unset|source|bash|sh|vim?|nano|python3?)$/
const ENGLISH =
  /^(is|was|has|will|can|and|or|to|the|an?|in|into|on|with|for|must|should|cluster|nodes?)$/

/** Whether a text has the form of a shell command, and not that of a sentence, a name or output. */
export function looksLikeCommand(text: string): boolean {
  const [first = '', second, ...rest] = text.trim().split(/\s+/)
  if (/^[A-Z_][A-Z\d_]*=|^(\.{1,2}\/[\w./-]*\w|reboot|poweroff)$/.test(first)) return true
  if (second === undefined || /^([=:{]|-+>?$)/.test(second)) return false
  if (OPERATIONS.test(first)) return !ENGLISH.test(second)
  if (/^(for|while|until|if)$/.test(first)) return /; *(do|then)\b/.test(text)
  if (/^~?\/[\w./-]*(bin\/[\w.-]+|\.sh|\.py)$|^[\w-]+\.(sh|py)$/.test(first)) return true
  if (/^[a-z][\w-]*$/.test(first) && /^--?[a-z]/i.test(second)) return true
  const hasSyntax = [second, ...rest].some((word) => /^(--?\w|[/~$|>]|&&|\.\/)/.test(word))
  const isShort = /^(sleep \d+\w?|service \S+ \w+)$/.test(text.trim())
  return PROGRAMS.has(first) && (hasSyntax || isShort)
}

const COUNTS = [
  'half an?',
  'an?|one',
  'two',
  'three',
  'four',
  'five',
  'six',
  'seven',
  'eight',
  'nine',
  'ten',
]
const DURATION = new RegExp(
  String.raw`(?<![\w.=-])(?:\d+ ?(?:-|–|to) ?)?(?:(\d+(?:\.\d+)?)[ -]?|(${COUNTS.join('|')}) )(s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|(?:business |working )?days?|weeks?)(?![a-z])`,
  'gi',
)
/** What makes a time a limit, a schedule or an age: "if it is down after 5 min", "every hour". */
const NO_EFFORT =
  /\b(if|every|each|once|per|within|older|last|past|expires?|valid|RTO|RPO|TTL|timeout|limit|retention)\b[^.,;]*$/i
const UNITS_MS = { s: seconds(1), m: minutes(1), h: hours(1), w: hours(168) }

/** The sum of the durations that a text states, in milliseconds. Of a range, the upper end counts. */
export function durationIn(markdown: string): number | undefined {
  const text = markdown.replaceAll(/`[^`]*`/g, '').replaceAll(/(?<=\dh)(?=\d)/g, ' ')
  const found = [...text.matchAll(DURATION)].flatMap(
    ({ 1: digits, 2: word = '', 3: unit = '', index }) => {
      if (NO_EFFORT.test(text.slice(0, index)) || (word && /^(second|.)$/i.test(unit))) return []
      const count =
        digits ?? (COUNTS.findIndex((each) => new RegExp(`^(${each})$`, 'i').test(word)) || 0.5)
      const isDay = /day/i.test(unit)
      return Number(count) * (isDay ? hours(24) : UNITS_MS[unit.charAt(0).toLowerCase() as 's'])
    },
  )
  return found.length === 0 ? undefined : found.reduce((sum, ms) => sum + ms)
}

/**
 * The nodes that a sentence names: "on vault-2", "on each node".
 * @returns `unclear` for nodes that only a person can find: "on the leader", "on the other nodes"
 */
export const hostsIn = (text: string, nodes: readonly string[]): string | undefined =>
  [...text.matchAll(/\bon ((?:[\w-]+(?:\.[\w-]+)* ?){1,6})/gi)]
    .map(({ 1: phrase = '', index }) => {
      const named = nodes.filter((node) => phrase.split(' ').some((word) => isNameOf(node, word)))
      const isNegated = /(\b(not|never)|n['’]t)\b[^.,;]*$/i.test(text.slice(0, index))
      if (isNegated && (named.length > 0 || NODE.test(phrase))) return 'unclear'
      if (named.length > 0)
        return /\b(except|but|or|other)\b/i.test(phrase) ? 'unclear' : named.join(' ')
      if (!NODE.test(phrase)) return undefined
      return SOME.test(phrase) ? 'unclear' : /^(each|every|all)\b/i.test(phrase) && nodes.join(' ')
    })
    .find((hosts) => typeof hosts === 'string')

const NODE = /\b(node|server|instance|host|machine|VM|leader|standby|follower)s?\b/i
const SOME =
  /\b(other|remaining|except|leader|active|standby|follower|failed|surviving|affected|first|new|one|any|sealed)s?\b/i

/** A prompt shows only the first label of a host's name. */
export const isNameOf = (host: string, name: string): boolean =>
  name === host || name === host.split('.')[0]

/** The built-in procedure that a section may replace, by its title. The first match counts. */
export const TITLES: readonly (readonly [RegExp, procedure: string])[] = [
  [/(verif|test|check|validat).*(backup|snapshot)/i, 'verify-backup'],
  [/quorum|peers\.json/i, 'recover-quorum'],
  [/restor.*(in.place|running|existing)|roll.?back.*(data|snapshot)|go back/i, 'restore-in-place'],
  [
    /restor|rebuild|(total|complete|full).*(loss|failure|recovery)|(everything|all).* (gone|lost)/i,
    'restore-cluster',
  ],
  [/^(?!.*\b(get|fetch|download|copy|find|list)\b).*(back ?up|snapshot)/i, 'backup'],
  [/unseal|sealed/i, 'unseal-nodes'],
  [/rekey|recovery keys/i, 'rotate-recovery-keys'],
  [/root token/i, 'generate-root-token'],
  [/replac.*(node|server|instance)/i, 'replace-node'],
  [/rolling/i, 'rolling-restart'],
  [/upgrad/i, 'upgrade'],
  [/certificate/i, 'renew-certificate'],
  [/fail.?over/i, 'region-failover'],
  [/start|crash|\bdown\b/i, 'start-nodes'],
]
