import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { marked, type Token, type Tokens } from 'marked'
import { WrongInput } from '../lib/wrong-input.ts'
import type { UserProcedure } from '../record/plan.ts'
import { DEFAULT_PATHS } from '../record/plan.ts'
import { innermost, quoted, readBash } from './bash.ts'
import { type Commands, LogIns } from './log-ins.ts'
import { HOSTS } from './names.ts'
import {
  isHeading,
  type Procedure,
  pathFromHere,
  readMarkdown,
  type Step,
  section,
} from './procedure.ts'
import { isTable, looksLikeCommand, readPrompts } from './prompts.ts'
import { exportsOf, substitute, type Values } from './substitutions.ts'

/**
 * Reads a procedure from any Markdown file. Each block of commands is a step; its heading is the
 * title. A comment `# STEP …` begins another step in the same block, and so does `ssh HOST`: what
 * follows runs there. A section without commands is a manual step.
 *
 * @param on the target on which it will run
 * @throws {WrongInput} when it has no commands
 */
export function readFreeFormProcedure(
  source: UserProcedure,
  values: Values,
  on?: 'kubernetes',
): Procedure {
  const { path, heading } = source
  // Some procedures begin with settings for a website. Blank lines take their place, to keep line
  // numbers.
  const markdown = unindent(
    readMarkdown(path).replace(/^---\n[\s\S]*?\n---(?=\n)/, (head) => head.replaceAll(/.+/g, '')),
  )
  const all = marked.lexer(markdown)
  const reader = new Reader(markdown, all, { source, values, on })
  const title = all.filter(isHeading).find(({ text }) => text.includes(heading ?? ''))?.text
  const steps = reader.read(heading === undefined ? all : section(all, heading), title ?? '')
  if (!steps.some(({ blocks }) => blocks.length > 0)) {
    const where = heading === undefined ? path : `${path}, below "${heading}"`
    throw new WrongInput(`${where}: there is no Markdown block of commands`)
  }
  const { used, assigned } = readBash(steps.flatMap(({ blocks }) => blocks).join('\n'))
  const usesToken = used.has('VAULT_TOKEN') && !assigned.some(({ name }) => name === 'VAULT_TOKEN')
  return {
    path,
    name: pathFromHere(path),
    origin: 'user',
    title: title ?? basename(path),
    isFreeForm: true,
    before: [preamble(values, usesToken)],
    steps,
  }
}

/** MkDocs indents what belongs to a note or to a tab. */
const unindent = (markdown: string): string =>
  markdown.replaceAll(
    /^( *(?:!!! |\?\?\?\+? |=== ").*\n)((?: {4}.*\n?| *\n)+)/gm,
    (_, first: string, rest: string) => first + unindent(rest.replaceAll(/^ {4}/gm, '')),
  )

type ReaderOptions = {
  readonly source: UserProcedure
  readonly values: Values
  readonly on: 'kubernetes' | undefined
}

class Reader {
  readonly #source: UserProcedure
  readonly #markdown: string
  readonly #values: Values
  readonly #on: 'kubernetes' | undefined
  /** Line of the file on which a block's text begins. */
  readonly #lines = new Map<object, number>()
  /** Commands are in the text of lists, because the procedure has no block. */
  #isInline = false
  /** The procedure starts a server on this host, for example to look into a backup. */
  #hasOwnServer = false
  readonly #logIns = new LogIns()
  readonly #steps: Step[] = []

  constructor(markdown: string, tokens: readonly Token[], { source, values, on }: ReaderOptions) {
    this.#source = source
    this.#markdown = markdown
    this.#on = on
    this.#values = values
    const bare = (line = '') => line.replace(/^[>\s]*/, '').trimEnd()
    const lines = markdown.split('\n').map(bare)
    let at = 0
    void marked.walkTokens([...tokens], (token) => {
      if (token.type !== 'code') return
      const text = token.text.split('\n')
      const first = text.findIndex((line: string) => line.trim() !== '')
      const found = lines.indexOf(bare(text[first]), at)
      this.#lines.set(token, Math.max(1, found - first + 1))
      at = found + text.length - first
    })
  }

  read(tokens: readonly Token[], title: string): readonly Step[] {
    this.#isInline = this.#blocksIn(tokens).length === 0
    this.#hasOwnServer = this.#blocksIn(tokens)
      .flatMap(({ commands }) => commands)
      .some(({ text }) => startsServer(text))
    const sections = sectionsOf(tokens, title).map((each) => {
      return { ...each, blocks: this.#blocksIn(each.tokens) }
    })
    for (const [i, each] of sections.entries()) {
      const text = each.tokens.map(({ raw }) => raw).join('')
      const next = sections.slice(i + 1).find((s) => s.blocks.length > 0 || s.depth <= each.depth)
      const isIntroduction = next !== undefined && next.depth > each.depth
      if (each.blocks.length > 0) this.#readBlocks(each, each.blocks)
      else if (!isIntroduction && /\w/.test(text.replaceAll(LINK, ''))) {
        const line = this.#lineOf(each.raw)
        this.#add({ title: each.title, line, text: text.trim(), blocks: [] })
      }
    }
    return this.#steps
  }

  #lineOf = (text: string): number =>
    this.#markdown.slice(0, this.#markdown.indexOf(text)).split('\n').length

  #blocksIn(tokens: readonly Token[], item = ''): readonly Block[] {
    return tokens.flatMap((token, i): readonly Block[] => {
      if (token.type === 'blockquote') return this.#blocksIn(token.tokens ?? [])
      if (token.type === 'list') return this.#blocksInList(token as Tokens.List)
      const commands = token.type === 'code' ? this.#commandsOf(token as Tokens.Code) : []
      const [, lead = ''] =
        /^(.*):$/.exec(tokens.slice(0, i).findLast(isText)?.raw.trim() ?? '') ?? []
      return commands.length > 0 ? [{ commands, item, lead }] : []
    })
  }

  /** In a numbered list with commands, an item without any is a manual step. */
  #blocksInList({ items, ordered }: Tokens.List): readonly Block[] {
    const found = items.map((each) => {
      const [item = ''] = each.text.split('\n')
      const blocks = this.#blocksIn(this.#isInline ? codesIn(each) : each.tokens, item)
      const text = each.text.replaceAll(/^/gm, '# ')
      const line = this.#lineOf(each.raw.replace(/\n.*/s, ''))
      return { blocks, manual: { commands: [{ text, line }], item, lead: '' } }
    })
    const isProcedure = ordered && found.some(({ blocks }) => blocks.length > 0)
    return found.flatMap(({ blocks, manual }) => {
      return isProcedure && blocks.length === 0 ? [manual] : blocks
    })
  }

  #readBlocks({ depth, title: heading }: Section, blocks: readonly Block[]): void {
    let title = depth === 1 ? '' : heading
    for (const { commands: all, item, lead } of blocks) {
      const where = [item, lead, heading].map((text) => this.#logIns.hostIn(text)).find(Boolean)
      for (const commands of all.flatMap(this.#logIns.follow)) {
        const first = /^(?!#!|[#\s]*$).+/m.exec(commands.text)?.[0] ?? ''
        const isStep = /^# (?:=+ )?STEP\b/.test(first)
        const name = isStep ? first : item || title || lead || first
        title = '' // two steps should not have the same
        this.#addCommands(plain(name), commands, where)
      }
    }
  }

  #addCommands(
    title: string,
    { text, line, host, pod }: Commands,
    where: string | undefined,
  ): void {
    const { isEmpty, commands } = readBash(text)
    const block = pod ? `${pod} -e -c ${quoted(text.trimEnd())}` : text
    const isRemote = commands.some(({ name }) => name === 'ssh')
    const named = host || (isRemote ? undefined : where)
    this.#add({ title, line, text: text.trim(), blocks: isEmpty ? [] : [block] }, named)
  }

  /** Adds a step, with the project's settings for it. @param named the host that the text names */
  #add(step: Omit<Step, 'number'>, named?: string): void {
    const number = this.#steps.length + 1
    const { commands, hosts } = this.#source.steps?.[number] ?? {}
    const blocks = commands === undefined ? step.blocks : [commands]
    // The Kubernetes hosts of the sandbox have no ssh.
    const host = this.#on === undefined && (hosts ?? (named || this.#source.hosts))
    // "If it is not back after 30 min" is not the duration of a manual step.
    const [, minutes] =
      (blocks.length === 0 && /(?<!\bif\b[^.,]*)\b(\d+) min/i.exec(step.text)) || []
    this.#steps.push({
      ...step,
      number,
      blocks,
      ...(host && { host }),
      ...(minutes && { minutes: Number(minutes) }),
    })
  }

  /** The commands of a block; nothing when it only shows something. */
  #commandsOf(code: Tokens.Code): readonly Commands[] {
    const language = /^[\s{.]*([\w-]*)/.exec(code.lang ?? '')?.[1]?.toLowerCase() ?? ''
    const isShell = /^(sh|bash|shell|zsh|ksh)$/.test(language)
    const isScreen = /^(|console|terminal|te?xt|plaintext|(ba)?sh(ell)?-?session)$/.test(language)
    if (!isShell && !isScreen) return []
    const substituted = substitute(code.text, this.#values, this.#markdown)
    // OpenBao reads both variables.
    const ours = substituted.replaceAll(/\bBAO_(?=(ADDR|TOKEN|CACERT)\b)/g, 'VAULT_')
    const text = adapt(ours, this.#on, this.#hasOwnServer)
    const line = this.#lines.get(code) ?? this.#lineOf(code.raw)
    const prompted = readPrompts(text, !isShell)
    if (prompted.length > 0) {
      return prompted.map(({ text, host }) => {
        return { text, line, host: HOSTS.includes(host ?? '') ? host : undefined }
      })
    }
    const hasCommands = isShell ? !isTable(text) : looksLikeCommand(text)
    return hasCommands ? [{ text, line }] : []
  }
}

type Section = {
  readonly title: string
  readonly depth: number
  readonly raw: string
  readonly tokens: Token[]
}

/** Each heading with what stands below it, up to the next heading. */
function sectionsOf(tokens: readonly Token[], title: string): readonly Section[] {
  const sections: Section[] = [{ title, depth: 0, raw: '', tokens: [] }]
  for (const token of tokens) {
    if (!isHeading(token)) sections.at(-1)?.tokens.push(token)
    else sections.push({ title: plain(token.text), depth: token.depth, raw: token.raw, tokens: [] })
  }
  return sections
}

type Block = {
  readonly commands: readonly Commands[]
  /** Text of the list item in which it stands, and a paragraph before it that ends with a colon. */
  readonly item: string
  readonly lead: string
}

/** Commands in the text of a list, for procedures without any block. A single word is only a name. */
const codesIn = ({ text }: Tokens.ListItem): readonly Token[] =>
  [...text.matchAll(/`([^`]+)`/g)]
    .filter(([, code = '']) => /[^\w-]/.test(code))
    .map(([raw, code]) => ({ type: 'code', raw, text: code?.replaceAll('\n', ' ') }))

const isText = ({ type }: Token): boolean => type === 'paragraph' || type === 'code'

const LINK = /<!--[\s\S]*?-->|\[[^\]]*\]\([^)]*\)|<https?:[^>]*>/g

const plain = (text: string): string =>
  text
    .replaceAll(/(?<!\w)[*_`]{1,3}(\S.*?)[*_`]{1,3}(?!\w)/g, '$1')
    .replaceAll(/^[#=\s]+|[=:\s]+$/g, '')

const startsServer = (text: string): boolean =>
  readBash(text)
    .commands.flatMap(innermost)
    .some(({ name, words, host }) => {
      return /^(vault|bao)$/.test(name) && words[0] === 'server' && host === undefined
    })

/** What stands before a word for another host: `ssh vault-1 "export VAULT_ADDR=`. No comment does. */
const TO_ANOTHER_HOST =
  /(?<!(?:^|\s)#.*)\b(?:ssh|exec) (?:(?!\s#)[^"'\n]|"[^"]*"|'[^']*')*(?:"[^"]*|'[^']*)?$/

/**
 * Replaces an address by that of the sandbox. `127.0.0.1` keeps it on another host, and when the procedure
 * starts a server itself.
 */
const addressFor =
  (on: 'kubernetes' | undefined, hasOwnServer: boolean) =>
  (address: string, at: number, procedure: string): string => {
    if (!/127\.0\.0\.1|localhost/.test(address)) return '$VAULT_ADDR'
    const isThere = TO_ANOTHER_HOST.test(procedure.slice(0, at))
    if (isThere && on === undefined) return address.replace('http:', 'https:') // nodes have TLS
    return isThere || hasOwnServer ? address : '$VAULT_ADDR'
  }

/** What follows a command, up to its end: ` -format=json "$KEY" $(cat key) <key 1>`. */
const WORDS = String.raw`(?:(?: |\\\n)+(?:(?<=[\s=])(?:"(?:\$\([^)]*\)|[^"])*"|'[^']*')|\$\([^)]*\)|<[^<>\n]+>|[^\s;&|"'()<>#\\])+)*`

/** `~/a`, `$(pwd)/a`, `"$HOME/a b"`; and only `a` of `'kubectl --context a'`. */
const VALUE = String.raw`(?:"[^"\n;|&]*"|'[^'\n;|&]*'|(?:\$\([^)\n]*\)|[^\s;|&)"'])+)`

/** Replaces addresses, paths and tokens that a person would replace without being told. */
const adapt = (text: string, on: 'kubernetes' | undefined, hasOwnServer: boolean): string =>
  (on === undefined
    ? text
        // The server of this host: it has TLS on a node, and none in a snapshot test.
        .replaceAll(/https?:\/\/(?:127\.0\.0\.1|localhost):8200/g, addressFor(on, hasOwnServer))
        .replaceAll(/http:\/\/(?!127\.|localhost)(?=[\w.$-]+:820\d)/g, 'https://')
    : text
        // Each pod and the operator's host know their address. Other names are those of Services.
        .replaceAll(
          /(?<=VAULT_ADDR=["']?)https?:[\w./:-]+|https?:[\w./:-]+(?=\/v1\/)/g,
          addressFor(on, hasOwnServer),
        )
        // There is only one Kubernetes.
        .replaceAll(
          new RegExp(`( --(context|kube-?con(text|fig))[= ]|(?<=KUBECONFIG=))${VALUE}`, 'g'),
          '',
        )
        .replaceAll(new RegExp(`(?<=\\bconfig )use-context ${VALUE}`, 'g'), 'current-context')
        // The KMS unseals pods, and the shell is logged in. A prompt would block.
        // A server that the procedure starts itself needs its keys.
        .replaceAll(
          new RegExp(`(?<=vault |bao )(?:operator unseal|login)\\b${WORDS}`, 'g'),
          (matched, at: number, procedure: string) =>
            hasOwnServer && !TO_ANOTHER_HOST.test(procedure.slice(0, at)) ? matched : 'status',
        )
  )
    .replaceAll(/'(\$VAULT_ADDR[^\s"'$]*)'/g, '"$1"') // it has no value in single quotes
    .replaceAll(
      /((?:VAULT_CACERT|-ca-cert|--cacert)[= ]["']?@?)[\w./~${}-]+/g,
      `$1${DEFAULT_PATHS.ca}`,
    )
    .replaceAll(/^(?=\s*(?:[\d*][\d*/,-]*\s+){5}\S)/gm, '# ') // a line for cron
    .replaceAll(/(?<![\w.!])\/(?:usr\/)?(?:local\/)?s?bin\/(?=\w)/g, '')
    // The stubs supply the key shares and the token.
    .replaceAll(/\b(login) (["']?)(?:<[^<>\n]+>|hvs\.[\w.-]+)\2/g, '$1')
    .replaceAll(
      /(operator unseal(?: -\S+)*) (["']?)(?:<[^<>\n]+>|\{\{.+?\}\}|(?!\d*>)[\w.[+/][^\s"'`$;&|)]*)\2/g,
      '$1',
    )
    .replaceAll(
      new RegExp(String.raw`(?<=\bVAULT_TOKEN=)(?=["']?((hv)?s\.|your|\.{3}))${VALUE}`, 'gi'),
      '$(vault print token)',
    )
    .replaceAll(/'?<[^<>\n]*token[^<>\n]*>'?/gi, '$(vault print token)')

/** The initial variables of the shell, and the functions of `habits.sh`. */
const preamble = (values: Values, usesToken: boolean): string =>
  [
    `export VAULT_ADDR="\${VAULT_ADDR:-$VAULT_PUBLIC_ADDR}"`,
    `[ ! -e ${DEFAULT_PATHS.ca} ] || export VAULT_CACERT=${DEFAULT_PATHS.ca}`,
    ...(usesToken ? [`export VAULT_TOKEN="\${VAULT_TOKEN:-$(vault print token)}"`] : []),
    ...exportsOf(values).map(([name, value]) => `export ${name}=${quoted(value)}`),
    'cd ~/runbook',
    readFileSync(join(import.meta.dirname, 'habits.sh'), 'utf8'),
  ].join('\n')
