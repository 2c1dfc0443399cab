import { minutes } from '../../lib/time.ts'
import { innermost, readBash, shellOf } from '../bash.ts'
import type { Step } from '../procedure.ts'
import { applySubstitutions, type Values } from '../substitutions.ts'
import { type Part, sectionsOf, titleOf } from './markdown.ts'
import { type Piece, withoutPlaceholders } from './read-lines.ts'
import {
  durationIn,
  hostsIn,
  isNameOf,
  MANUAL_RULES,
  REFERENCE,
  type Rule,
  WRITES_FILE,
} from './rules.ts'

/** A step before the project's entries apply. */
export type Draft = Omit<Step, 'number'> & {
  readonly pieces: readonly Piece[]
  /** Why it is a manual step. */
  readonly manual?: Rule
  /** The text names its nodes in a way that only a person can follow: "on the leader". */
  readonly isHostUnclear?: boolean
}

type Site = { readonly nodes: readonly string[]; readonly substitutions: Values }
type Shell = Pick<Step, 'host' | 'user' | 'login'> & { readonly from?: string | undefined }

/** A line with its shell. `named`: the nodes that the text names. `logsIn`: it runs a command by `ssh`. */
type Placed = Shell & {
  readonly piece: Piece
  readonly named?: string | undefined
  readonly logsIn?: boolean
  readonly isLogin?: true
}

const STEP_COMMENT = /^\s*# (?:=+ )?STEP\b/

/**
 * Makes steps of the lines. A block of commands is a step; a comment `# STEP` and a change of the host
 * begin another one. `MANUAL_RULES` say which text is a manual step.
 */
export function readSteps(
  parts: readonly Part[],
  pieces: readonly Piece[],
  site: Site,
): readonly Draft[] {
  const piecesOf = (some: readonly Part[]) => pieces.filter(({ part }) => some.includes(part))
  const hasCommands = (some: readonly Part[]) => piecesOf(some).some(isCommand)
  const manual = (rule: Rule, title: string, some: readonly Part[]) =>
    manualStep(rule, title, piecesOf(some))
  const shells: Shell[] = []

  /** A numbered item with what belongs to it, or any other part. */
  const readUnit = (unit: readonly Part[], heading: string): readonly Draft[] => {
    const item = unit[0]?.type === 'numbered' ? titleOf({ lines: unit[0].lines.slice(0, 1) }) : ''
    if (item && !hasCommands(unit) && hasText(unit)) return [manual(MANUAL_RULES.item, item, unit)]
    return unit.flatMap((part) => {
      const before = parts[parts.indexOf(part) - 1]
      const lead =
        part.type !== 'code'
          ? titleOf(part)
          : before?.type === 'code' || !before
            ? ''
            : titleOf(before)
      const own = piecesOf([part])
      if (own.some(({ rule }) => rule === 'listing') && WRITES_FILE.test(lead)) {
        return [manual(MANUAL_RULES.file, shorten(lead), [part])]
      }
      const isText = part.type !== 'code' && part.type !== 'heading'
      const waits = isText && durationIn(part.lines.join(' ')) !== undefined
      const sentences = own.filter(({ kind }) => kind === 'prose')
      const hint = [lead, item, heading].map((text) => hostsIn(text, site.nodes)).find(Boolean)
      const lines = part.type === 'code' ? own : own.filter(isCommand)
      return [
        ...(waits ? [manualStep(MANUAL_RULES.duration, shorten(lead), sentences)] : []),
        ...splitBefore(lines, ({ text }) => STEP_COMMENT.test(text)).flatMap((some) => {
          return readCommands(some, item || heading || shorten(lead), hint, shells, site)
        }),
      ]
    })
  }

  const drafts = splitBefore(parts, ({ type }) => type === 'heading').flatMap((own) => {
    const section = sectionsOf(parts).find((each) => each.parts[0] === own[0])
    const heading = section?.title ?? ''
    if (hasCommands(section?.parts ?? parts))
      return unitsOf(own).flatMap((unit) => readUnit(unit, heading))
    const isAction = hasText(own) && !REFERENCE.test(heading)
    return isAction ? [manual(MANUAL_RULES.section, heading || 'Introduction', own)] : []
  })
  // The project file names a step by its title.
  return drafts.map((draft) => {
    const first = draft.pieces.find(isCommand)?.key
    const isShared = drafts.some((each) => each !== draft && each.title === draft.title)
    if (first === undefined || !(isShared || draft.title === '')) return draft
    return { ...draft, title: [draft.title || [], shorten(first)].flat().join(': ') }
  })
}

export const isCommand = ({ kind }: Piece): boolean => kind === 'command' || kind === 'skipped'

const hasText = (parts: readonly Part[]): boolean =>
  parts
    .filter(({ type }) => type !== 'heading' && type !== 'code')
    .some(({ lines }) => /\p{L}/u.test(lines.join().replaceAll(/\[[^\]]*\]\(#[^)]*\)/g, '')))

const shorten = (text: string): string => text.replace(/^(.{20,48}\S) .{10,}$/, '$1 …')

const splitBefore = <Item>(
  items: readonly Item[],
  isFirst: (item: Item, group: readonly Item[]) => boolean,
) =>
  items.reduce<Item[][]>((groups, item) => {
    const last = groups.at(-1)
    if (last === undefined || isFirst(item, last)) groups.push([item])
    else last.push(item)
    return groups
  }, [])

/** An item keeps what is indented below it, and a block that follows it. */
const unitsOf = (parts: readonly Part[]) =>
  splitBefore(parts, ({ type, depth }, [first]) => {
    return first?.type !== 'numbered' || (type !== 'code' && depth <= first.depth)
  })

function manualStep(manual: Rule, title: string, pieces: readonly Piece[]): Draft {
  const lines = pieces.filter(({ key, rule }) => !key.startsWith('`') || rule === 'prose')
  const text = lines.map((piece) => piece.text).join('\n')
  const ms = manual === MANUAL_RULES.file ? undefined : durationIn(text.replaceAll('\n', ' '))
  const line = pieces[0]?.line ?? 1
  return {
    title,
    line,
    text,
    blocks: [],
    pieces,
    manual,
    ...(ms !== undefined && { minutes: ms / minutes(1) }),
  }
}

/** @param shells those that are open, the latest last. A login adds one, and `exit` removes one. */
function readCommands(
  pieces: readonly Piece[],
  heading: string,
  hint: string | undefined,
  shells: Shell[],
  { nodes, substitutions }: Site,
): readonly Draft[] {
  const [first] = pieces
  const title = first && STEP_COMMENT.test(first.text) ? titleOf({ lines: [first.text] }) : heading
  if (pieces.every(({ rule }) => rule === 'comment'))
    return [manualStep(MANUAL_RULES.comments, title, pieces)]
  const isScript = first?.text.startsWith('#!')
  let named = hint
  const placed = pieces.flatMap((piece): readonly Placed[] => {
    const { promptHost, kind, rule, text } = piece
    if (rule === 'comment' && !isScript) named = hostsIn(text, nodes) ?? named
    if (rule !== 'comment' && !isCommand(piece)) return []
    // The prompt is again that of the host from which the operator logged in.
    const left = shells.findIndex(({ from }) => from !== undefined && from === promptHost)
    if (left !== -1) shells.length = left
    const prompted = nodes.find((node) => isNameOf(node, promptHost ?? ''))
    const { host, user, login } = { ...shells.at(-1), ...(prompted && { host: prompted }) }
    const executed = withoutPlaceholders(applySubstitutions(text, substitutions).executed)
    const { commands } = readBash(kind === 'command' ? executed : '')
    const only = isScript
      ? undefined
      : commands.find((each) => each.text === executed.replace(/ #.*/, '').trim())
    const opened = only && shellOf(only)
    const isExit = /^(exit|logout)$/.test(only?.text ?? '') && (shells.length > 0 || prompted)
    if (isExit) shells.pop()
    // `ssh <node>` stays a command, so that the user is asked for the node.
    if (opened?.host?.includes('$0')) return [{ piece }]
    if (opened?.user) shells.push({ host, login, user: opened.user })
    if (only && opened?.host) {
      const node = nodes.find((each) => isNameOf(each, opened.host ?? '')) ?? opened.host
      shells.push({ host: node, login: { line: piece.line, text: only.text }, from: promptHost })
    }
    if (opened?.host || isExit) named = undefined
    const logsIn = commands.flatMap(innermost).some((each) => each.host !== undefined)
    return opened || isExit
      ? [{ piece, isLogin: true }]
      : [{ piece, host, user, login, named, logsIn }]
  })
  const where = ({ host, user, named, isLogin }: Placed) => [host ?? named, user, isLogin].join()
  return splitBefore(
    placed,
    (each, [start]) => start !== undefined && where(each) !== where(start),
  ).flatMap((group) => {
    const own = group.map(({ piece }) => piece)
    const [start] = group
    if (start === undefined || start.isLogin || !own.some(isCommand)) return []
    // "On each node" above a loop with ssh describes the loop.
    const host = start.host ?? (group.some(({ logsIn }) => logsIn) ? undefined : start.named)
    const substitutions = own
      .filter(({ kind }) => kind === 'skipped')
      .map(({ text }) => ({ written: text.trim(), executed: '' }))
    return {
      title,
      line: start.piece.line,
      text: '',
      blocks: [textOf(own)],
      pieces: own,
      ...(host === 'unclear' ? { isHostUnclear: true } : host && { host }),
      ...(start.user && { user: start.user }),
      ...(start.login && { login: start.login }),
      ...(substitutions.length > 0 && { substitutions }),
    }
  })
}

/** Each command stays on its line. What does not run leaves an empty line. */
function textOf(pieces: readonly Piece[]): string {
  let text = ''
  for (const { kind, line, text: own } of pieces) {
    const missing = line - (pieces[0]?.line ?? 1) - (text.split('\n').length - 1)
    if (kind !== 'skipped') text += '\n'.repeat(Math.max(text === '' ? 0 : 1, missing)) + own
  }
  return text
}
