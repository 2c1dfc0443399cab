import { parse } from 'unbash'
import { DEFAULT_NAMES } from '../record/plan.ts'
import { readBash, shellOf } from './bash.ts'
import { HOSTS } from './names.ts'

/** Commands of a block, with empty lines in the place of what does not run. */
export type Commands = {
  readonly text: string
  /** On which the text begins in its file. */
  readonly line: number
  /** Nodes on which it runs; '' is the operator's host. */
  readonly host?: string | undefined
  /** In a pod: the command that opens a shell there. */
  readonly pod?: string | undefined
}

const NODES = DEFAULT_NAMES.hosts

/** Follows from block to block on which host the commands run. */
export class LogIns {
  /** Shells that are open, the latest last. */
  readonly #shells: string[] = []
  #latest = NODES[0]
  /** The command that has opened a shell in a pod, such as `kubectl exec -it vault-0 -- sh`. */
  #pod = ''

  /**
   * Splits commands at comments `# STEP …` and `# On vault-2`, and where the operator logs in on another
   * host or leaves it.
   */
  follow = ({ text, line, host }: Commands): readonly Commands[] => {
    const parts: Commands[] = []
    let first = line
    for (const step of text.split(/^(?=# (?:=+ )?STEP\b)/m)) {
      parts.push(...this.#followStep({ text: step, line: first, host }))
      first += step.split('\n').length - 1
    }
    return parts
  }

  #followStep({ text, line, host }: Commands): readonly Commands[] {
    const parts: Commands[] = []
    let own = host
    let start = 0
    const cut = (end: number, next: number) => {
      const part = text.slice(start, end).replace(/^\s*\n/, '')
      const at = line + text.slice(0, end - part.length).split('\n').length - 1
      const { isEmpty, commands } = readBash(part)
      // Pods have no such programs, and few procedures say when the operator leaves a pod.
      if (commands.some(({ name }) => /^(kubectl|helm|aws|ssh|curl|jq)$/.test(name))) this.#pod = ''
      const where = own ?? this.#shells.at(-1)
      if (where) this.#latest = where
      if (!isEmpty) parts.push({ text: part, line: at, host: where, pod: this.#pod })
      start = next
    }
    let last = 0
    for (const { command, pos, end } of parse(text).commands) {
      const [comment] = /^[ \t]*#.*\bon\b.*/im.exec(text.slice(last, pos)) ?? []
      const named = comment && this.hostIn(comment)
      if (named) {
        cut(last, last)
        own = named
      }
      last = end
      const [first] = command.type === 'Command' ? readBash(text.slice(pos, end)).commands : []
      const isExit = /^(exit|logout)$/.test(first?.name ?? '') && first?.words.length === 0
      const shell = first && shellOf(first)
      if (!isExit && shell === undefined) continue
      cut(pos, end)
      own = undefined
      if (shell?.startsWith('kubectl ')) this.#pod = shell
      else if (!isExit) this.#shells.push(shell || (this.#shells.at(-1) ?? ''))
      else if (this.#pod) this.#pod = ''
      else this.#shells.pop()
    }
    if (last > 0) cut(text.length, text.length)
    // Only comments: a manual step.
    else if (text.trim() !== '') parts.push({ text, line })
    return parts
  }

  /** The nodes that a sentence names: "on vault-2", "on each node", "on the other nodes". */
  hostIn(text: string): string | undefined {
    const [, which] =
      /\bon (?:\w+ )?(each|every|all|both|(?:the )?(?:other|remaining))\b[^.,:]{0,20}(?:node|server|instance|host|machine|VM)s?\b/i.exec(
        text,
      ) ?? []
    if (which !== undefined) {
      const isRest = /other|remaining|both/i.test(text)
      return NODES.filter((node) => !isRest || node !== this.#latest).join(' ')
    }
    const [, name = ''] = /\bon (?:the )?[`*]*([\w.-]+\w)/i.exec(text) ?? []
    return HOSTS.includes(name) ? name : undefined
  }
}
