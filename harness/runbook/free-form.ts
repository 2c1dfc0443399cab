import { basename } from 'node:path'
import { marked, type Token, type Tokens } from 'marked'
import { WrongInput } from '../lib/wrong-input.ts'
import type { UserProcedure } from '../record/plan.ts'
import { quoted, readBash } from './bash.ts'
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

/**
 * Reads a procedure from any Markdown file. Each block of commands is a step; its heading is the
 * title. A comment `# STEP …` begins another step in the same block, and so does `ssh HOST`: what
 * follows runs there. A section without commands is a manual step.
 *
 * @param on the target on which it will run
 * @throws {WrongInput} when it has no commands
 */
export function readFreeFormProcedure(source: UserProcedure, on?: 'kubernetes'): Procedure {
  const { path, heading } = source
  // Some procedures begin with settings for a website. Blank lines take their place, to keep line
  // numbers.
  const markdown = unindent(
    readMarkdown(path).replace(/^---\n[\s\S]*?\n---(?=\n)/, (head) => head.replaceAll(/.+/g, '')),
  )
  const all = marked.lexer(markdown)
  const reader = new Reader(markdown, all, { source, on })
  const title = all.filter(isHeading).find(({ text }) => text.includes(heading ?? ''))?.text
  const steps = reader.read(heading === undefined ? all : section(all, heading), title ?? '')
  if (!steps.some(({ blocks }) => blocks.length > 0)) {
    const where = heading === undefined ? path : `${path}, below "${heading}"`
    throw new WrongInput(`${where}: there is no Markdown block of commands`)
  }
  return {
    path,
    name: pathFromHere(path),
    origin: 'user',
    title: title ?? basename(path),
    isFreeForm: true,
    before: [],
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
  readonly on: 'kubernetes' | undefined
}

class Reader {
  readonly #source: UserProcedure
  readonly #markdown: string
  readonly #on: 'kubernetes' | undefined
  /** Line of the file on which a block's text begins. */
  readonly #lines = new Map<object, number>()
  /** Commands are in the text of lists, because the procedure has no block. */
  #isInline = false
  readonly #logIns = new LogIns()
  readonly #steps: Step[] = []

  constructor(markdown: string, tokens: readonly Token[], { source, on }: ReaderOptions) {
    this.#source = source
    this.#markdown = markdown
    this.#on = on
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
    const { text } = code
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
