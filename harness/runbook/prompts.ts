import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { readBash } from './bash.ts'

/** The commands behind the prompts of one host. Lines that a program printed are empty. */
type Prompted = { readonly text: string; readonly host: string | undefined }

/** `$ `, `% `, `❯ `, `~/folder $ `, `host:~$ `, `host# `, `user@host:~$ `, `[root@host ~]# `. */
const PROMPT =
  /^\s*(?:\[?[\w.-]+@(?<host>[\w.-]+)[^$#%\n]{0,40}[$#%]|(?<host>[\w.-]+)(?::\S*)?[$#]|(?:[~/]\S* )?\$|[%❯])\s+(?=\S)/
/** `# `, `/ # `. A comment begins like this, too. */
const ROOT_PROMPT = /^\s*([~/][\w/]* )?#\s+(?=[a-z])/

/** A command without a prompt, and no output such as "vault is running". */
const BARE = /^(?!\w+ (is|was|has) )(vault|bao|kubectl|sudo|systemctl|ssh|aws|curl|export) [\w-]/

/** Commands behind prompts, by host. What is printed below them becomes an empty line. */
export function readPrompts(text: string, mayBeRoot: boolean): readonly Prompted[] {
  const lines = text.split('\n')
  // Where a command has no prompt, `#` begins a comment, such as "# wait until it is up".
  const isBare = lines.some((line) => BARE.test(line))
  const promptOf = (line: string, i: number) => {
    const found = PROMPT.exec(line)
    if (found !== null) return { length: found[0].length, host: found.groups?.host }
    const [{ length } = '', folder] = ROOT_PROMPT.exec(line) ?? []
    const input = line.slice(length)
    // A comment, such as "# find it (on any node)".
    const isText = readBash(input.replaceAll(/<[^<>]+>/g, 'a')).problem !== undefined
    // The next line has the prompt `>`, so the command goes on there.
    const goesOn = /^\s*> /.test(lines[i + 1] ?? '')
    const isCommand = goesOn || (!isText && looksLikeCommand(input))
    return length > 0 && (folder ?? (mayBeRoot && !isBare)) && isCommand
      ? { length, host: undefined }
      : undefined
  }
  const found: { host: string | undefined; input: string[] }[] = []
  for (let i = 0; i < lines.length; i++) {
    const prompt = promptOf(lines[i] as string, i)
    if (prompt === undefined) continue
    let length = 1
    const input = () =>
      [lines[i]?.slice(prompt.length), ...lines.slice(i + 1, i + length)]
        .map((line, j) => (j > 0 ? line?.replace(/^> ?/, '') : line))
        .join('\n')
    const next = lines.findIndex((line, j) => j > i && promptOf(line, j) !== undefined)
    const most = (next === -1 ? lines.length : next) - i
    while (length < most && isUnfinished(input())) length++
    if (isUnfinished(input())) length = 1
    let last = found.at(-1)
    if (last === undefined || last.host !== prompt.host) {
      last = { host: prompt.host, input: lines.map(() => '') }
      found.push(last)
    }
    last.input.splice(i, length, ...input().split('\n'))
    i += length - 1
  }
  return found.map(({ host, input }) => ({ host, text: input.join('\n') }))
}

const isUnfinished = (text: string): boolean =>
  /\\$/.test(text) || readBash(text).problem !== undefined

/** They reach hosts and AWS. */
const IN_DOCKER = [
  ...['ssh', 'scp', 'rsync', 'terraform', 'aws', 'systemctl', 'journalctl', 'service'],
  ...['docker', 'docker-compose', 'podman'],
]
const IN_KUBERNETES = ['kubectl', 'helm']

/** Programs that the operator's host has only on another target. */
export const missingOn = (on?: 'kubernetes'): readonly string[] =>
  on === undefined ? IN_KUBERNETES : IN_DOCKER

/** All programs of the operator's host, with the words of bash. */
export const PROGRAMS: ReadonlySet<string> = new Set([
  ...readFileSync(join(import.meta.dirname, 'programs.txt'), 'utf8').split(/\s+/),
  ...['vault', 'bao', 'sudo', ...IN_DOCKER, ...IN_KUBERNETES],
])
const OTHERS =
  /^(oc|consul|nomad|gcloud|gsutil|az|ansible|ansible-playbook|git|make|wget|yum|dnf|vim?|nano|python|pip3?|npm|juju|terragrunt|podman-compose)$/

/** A block without a language may also be what a program prints. */
export function looksLikeCommand(text: string): boolean {
  const { commands, assigned } = readBash(text)
  const [first] = commands
  if (isTable(text)) return false
  if (first === undefined) return assigned.length > 0
  const { name } = first
  const isPath = /^[.~]?\/[\w./-]*\w$/.test(name)
  const isScript = /^\.|\.(sh|py)$/.test(name) || commands.some(({ words }) => words.length > 0)
  return PROGRAMS.has(name) || OTHERS.test(name) || (isPath && isScript)
}

/** `Key      Value`, or a line of dashes below the first one. */
export const isTable = (text: string): boolean => {
  const [first = '', second = ''] = text.trim().split('\n')
  const [word = ''] = first.split(/\s/)
  return !PROGRAMS.has(word) && (/^\w[\w ]*? {3,}\w/.test(first) || /^-{3}[- ]*$/.test(second))
}
