import { findOpenedShell, readBash, unwrapCommand } from '../bash.ts'
import type { ProcedureStep } from '../procedure.ts'
import { applySubstitutions } from '../substitutions.ts'
import type { UserRunbook } from '../user-runbook.ts'
import { type MarkdownPart, toPlainText } from './markdown.ts'
import { isCommand, type Piece, replacePlaceholders } from './read-lines.ts'
import { findLoginNode, findNamedHosts, matchesHostName, SAME_NODE } from './rules.ts'

/** A step before the project's entries apply. Its `host` may be `unclear`: see `findNamedHosts`. */
export type Draft = Omit<ProcedureStep, 'number'> & {
  readonly pieces: readonly Piece[]
  /** Why the step has its `host`. Unset for a manual step. */
  readonly whereabouts?: Whereabouts
}

type Whereabouts = {
  /** The line of the text, prompt or `ssh` that decides the host. */
  readonly hostLine: number | undefined
  /** The hosts that the text names, if that text is later than any open `ssh`. */
  readonly named: string | undefined
  /** The host of the open `ssh`. */
  readonly loginHost: string | undefined
  /** The line at which the step's section begins. */
  readonly sectionLine: number
}

/** Hosts that a text names. `isSameNode` is true for a text such as "on this node". */
type Named = { readonly hosts: string; readonly line: number; readonly isSameNode: boolean }

function readNamed(text: string, line: number, nodes: readonly string[]): Named | undefined {
  const hosts = findNamedHosts(text, nodes)
  if (hosts === undefined) return undefined
  return { hosts, line, isSameNode: hosts === 'unclear' && SAME_NODE.test(text) }
}

type Shell = Pick<ProcedureStep, 'host' | 'user' | 'accountShell' | 'login'> & {
  readonly from?: string | undefined
}

/**
 * A line, and the shell in which it runs. `named` holds the nodes that the surrounding text names.
 * `logsIn` is true if the line runs a remote command through `ssh`.
 */
type Placed = Shell & {
  readonly piece: Piece
  readonly named?: Named | undefined
  readonly isPrompted?: boolean
  readonly logsIn?: boolean
  readonly isLogin?: true
}

/** The value of `hosts` for the lines after `ssh` to a named value. */
const HOST_KEYWORDS: Readonly<Record<string, string>> = {
  '$(drill-value leader)': 'leader',
  '$(drill-value failed-node)': 'down',
}

const STEP_COMMENT = /^\s*# (?:=+ )?STEP\b/

/**
 * Groups classified lines into steps. Each block of commands is a step, which is split at a
 * `# STEP` comment or a change of host. A section without commands is one manual step. In other
 * sections, each paragraph or numbered item is a manual step, with the bullets and listings after
 * it.
 */
export function readSteps(pieces: readonly Piece[], runbook: UserRunbook): readonly Draft[] {
  const nodes = runbook.names.hosts
  const shells: Shell[] = []
  const textAbove = findTextAbove([...new Set(pieces.map(({ part }) => part))])
  const blocks = new Set(
    pieces.filter((each) => isCommand(each) || isComment(each)).map(({ part }) => part),
  )
  const isBlock = ({ part }: Piece) => blocks.has(part)
  const beginsStep = (piece: Piece, first: Piece) =>
    piece.part === first.part
      ? STEP_COMMENT.test(piece.text)
      : isBlock(piece) || isBlock(first) || /numbered|paragraph/.test(piece.part.type)

  const cutTitles = new Set<string>()
  const drafts = splitBefore(pieces, ({ part }) => part.type === 'heading').flatMap((section) => {
    const heading = section[0].part.type === 'heading' ? toPlainText(section[0].part) : ''
    // If the section has the command too, that command opens the shell.
    const hasSsh = section.some((each) => isCommand(each) && /\bssh\b/.test(each.text))
    const followLogins = (group: readonly Piece[]) => {
      if (!hasSsh) for (const piece of group) followLogin(piece, shells, nodes)
    }
    if (!section.some(isBlock)) {
      followLogins(section)
      return buildManualStep(section.filter(isManual), heading)
    }
    const steps = splitBefore(section, beginsStep).flatMap((group) => {
      followLogins(group)
      const [{ part, text }] = group
      const { lead, top } = textAbove.get(part) ?? {}
      const item = top?.type === 'numbered' ? toPlainText({ lines: top.lines.slice(0, 1) }) : ''
      const sectionLine = section[0].line
      const hint =
        (lead && readNamed(toPlainText(lead), lead.line, nodes)) ??
        (top && readNamed(item, top.line, nodes)) ??
        readNamed(heading, sectionLine, nodes)
      const title = STEP_COMMENT.test(text) ? toPlainText({ lines: [text] }) : item || heading
      if (top && item && isCut(top)) cutTitles.add(item)
      if (isComment(group[0]) && !group.some(isCommand)) return buildManualStep(group, title)
      const lines = group.filter((each) => isCommand(each) || isComment(each))
      return [
        ...buildManualStep(group.filter(isManual)),
        ...groupByShell(placeCommands(lines, hint, shells, runbook), title, sectionLine),
      ]
    })
    return steps.map((step): Draft => ({ ...step, heading }))
  })
  // The project file refers to steps by title, so add the first command to an ambiguous title.
  const byTitle = Map.groupBy(drafts, ({ title }) => title)
  return drafts.map((draft) => {
    const first = draft.pieces.find(isCommand)?.key
    const isShared = byTitle.get(draft.title)?.length !== 1
    if (first === undefined) return draft
    const title = cutTitles.has(draft.title) ? `${draft.title} …` : draft.title
    if (!isShared && title !== '') return { ...draft, title }
    return { ...draft, title: [title || [], shorten(first)].flat().join(': ') }
  })
}

/** A sentence such as "SSH to vault-1" opens a shell there, in place of the earlier ones. */
function followLogin({ part, line, text }: Piece, shells: Shell[], nodes: readonly string[]): void {
  const host = part.type !== 'code' && findLoginNode(toPlainText({ lines: [text] }), nodes)
  if (host) shells.splice(0, shells.length, { host, login: { line, text: `ssh ${host}` } })
}

/** `lead` is the part itself or the text just before it. `top` is the last text that is not nested. */
type TextAbove = Readonly<Record<'lead' | 'top', MarkdownPart | undefined>>

function findTextAbove(parts: readonly MarkdownPart[]): ReadonlyMap<MarkdownPart, TextAbove> {
  let top: MarkdownPart | undefined
  return new Map(
    parts.map((part, i) => {
      if (part.type === 'heading' || (part.type !== 'code' && part.depth < 2)) top = part
      const lead = [part, parts[i - 1]].find((each) => each?.type !== 'code')
      return [part, { lead, top }]
    }),
  )
}

const isManual = ({ kind }: Piece): boolean => kind === 'manual'
const isComment = ({ part, key, kind }: Piece): boolean =>
  part.type === 'code' && key.startsWith('#') && (kind === 'prose' || kind === 'output')

const shorten = (text: string): string => text.replace(/^(.{20,48}\S) .{10,}$/, '$1 …')

/** Whether the first line of a list item ends within a sentence. A bold line is a title of its own. */
const isCut = ({ lines: [first = '', second] }: MarkdownPart): boolean =>
  second !== undefined && !/([.:!?…]\W*|\*\*|__)\s*$/.test(first)

/** Returns the other key that names a step with commands in the project file. */
export const dropEllipsis = ({ title, blocks }: Pick<Draft, 'title' | 'blocks'>): string =>
  blocks.length === 0 ? title : title.replace(/ …(?=$|: )/, '')

type Group<Item> = [Item, ...Item[]]

const splitBefore = <Item>(items: readonly Item[], begins: (item: Item, first: Item) => boolean) =>
  items.reduce<Group<Item>[]>((groups, item) => {
    const last = groups.at(-1)
    if (last === undefined || begins(item, last[0])) groups.push([item])
    else last.push(item)
    return groups
  }, [])

/** Builds one manual step from the pieces, if any. */
function buildManualStep(pieces: readonly Piece[], heading = ''): readonly Draft[] {
  const [first] = pieces
  if (first === undefined) return []
  const title = heading || shorten(toPlainText({ lines: [first.text] }))
  const text = pieces.map((piece) => piece.text).join('\n')
  return [{ title, line: first.line, text, blocks: [], pieces }]
}

/** Finds the shell of each line. `shells` is the stack of open shells: logins push, `exit` pops. */
function placeCommands(
  pieces: readonly Piece[],
  hint: Named | undefined,
  shells: Shell[],
  { names: { hosts: nodes }, substitutions }: UserRunbook,
): readonly Placed[] {
  const isScript = pieces[0]?.text.startsWith('#!')
  let named = hint
  return pieces.flatMap((piece): readonly Placed[] => {
    const { promptHost, kind, text } = piece
    if (isComment(piece) && !isScript) named = readNamed(text, piece.line, nodes) ?? named
    // If the prompt shows the previous host again, the operator has logged out.
    const left = shells.findIndex(({ from }) => from !== undefined && from === promptHost)
    if (left !== -1) shells.length = left
    const prompted = nodes.find((node) => matchesHostName(node, promptHost ?? ''))
    const { host, user, accountShell, login } = {
      ...shells.at(-1),
      ...(prompted && { host: prompted }),
    }
    const executed = replacePlaceholders(applySubstitutions(text, substitutions).executed)
    const { commands } = readBash(kind === 'command' ? executed : '')
    const statement = executed.replace(/ #.*/, '').trim()
    const only = isScript ? undefined : commands.find((each) => each.text === statement)
    const opened = only && findOpenedShell(only)
    const isExit = /^(exit|logout)$/.test(only?.text ?? '') && (shells.length > 0 || prompted)
    if (isExit) shells.pop()
    // `ssh <node>` stays a command, so that the user is asked for the node.
    if (opened?.host?.includes('$0')) return [{ piece }]
    if (opened?.user) {
      const by = opened.isOfAccount && { accountShell: { line: piece.line, text: text.trim() } }
      shells.push({ host, login, user: opened.user, ...by })
    }
    if (only && opened?.host) {
      const node =
        nodes.find((each) => matchesHostName(each, opened.host ?? '')) ??
        HOST_KEYWORDS[opened.host] ??
        opened.host
      shells.push({ host: node, login: { line: piece.line, text: only.text }, from: promptHost })
    }
    if (opened?.host || isExit) named = undefined
    const logsIn = commands.flatMap(unwrapCommand).some((each) => each.host !== undefined)
    if (opened || isExit) return [{ piece, isLogin: true }]
    const isPrompted = prompted !== undefined
    const isOutdated =
      isPrompted || (login && (named?.isSameNode || login.line > (named?.line ?? 0)))
    const shell = { host, user, accountShell, login }
    return [{ piece, ...shell, named: isOutdated ? undefined : named, isPrompted, logsIn }]
  })
}

/** A text that names nodes wins over an earlier `ssh`. If it only describes them, neither wins. */
function chooseHost(opened: string | undefined, named: string | undefined): string | undefined {
  if (opened === undefined || named === undefined || named === opened) return named ?? opened
  return /^(leader|operator)$/.test(named) ? 'unclear' : named
}

/** Builds one step from each sequence of consecutive lines that run in the same shell. */
function groupByShell(
  placed: readonly Placed[],
  title: string,
  sectionLine: number,
): readonly Draft[] {
  const where = ({ host, user, named, isLogin }: Placed) =>
    [named?.hosts ?? host, user, isLogin].join()
  return splitBefore(placed, (each, start) => where(each) !== where(start)).flatMap((group) => {
    const own = group.map(({ piece }) => piece)
    const [start] = group
    if (start.isLogin || !own.some(isCommand)) return []
    // If the block uses ssh itself, "On each node" describes its loop, not where the block runs.
    const named = group.some(({ logsIn }) => logsIn) ? undefined : start.named
    const host = chooseHost(start.host, named?.hosts)
    const whereabouts = {
      hostLine: start.isPrompted ? start.piece.line : (named ?? start.login)?.line,
      named: named?.hosts,
      loginHost: start.isPrompted ? undefined : start.host,
      sectionLine,
    }
    const substitutions = own
      .filter(({ kind }) => kind === 'skipped')
      .map(({ text }) => ({ written: text.trim(), executed: '' }))
    return {
      title,
      line: start.piece.line,
      text: '',
      blocks: [joinPieces(own)],
      pieces: own,
      whereabouts,
      host,
      user: start.user,
      accountShell: start.accountShell,
      login: start.login,
      ...(substitutions.length > 0 && { substitutions }),
    }
  })
}

/** Joins the pieces into a script. Omitted lines stay empty, to preserve line numbers. */
function joinPieces(pieces: readonly Piece[]): string {
  let text = ''
  let lastLine = pieces[0]?.line ?? 1
  for (const { kind, line, text: own } of pieces) {
    if (kind === 'skipped') continue
    const added = '\n'.repeat(Math.max(text === '' ? 0 : 1, line - lastLine)) + own
    text += added
    lastLine += added.split('\n').length - 1
  }
  return text
}
