/** Reads the comments with which a page answers the import: `<!-- vault-drill: { hosts: vault-2 } -->`. */

import { isDeepStrictEqual } from 'node:util'
import { suggestName } from '../../lib/nearest.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { convertYaml, parseYaml } from '../../lib/yaml.ts'
import { PAGE_KEYS, PageAnswers } from '../../project/schema.ts'
import type { UserProcedure } from '../../verdict/record/plan.ts'
import { type AnswerComment, readAnswerComments } from '../page.ts'
import { readMarkdown, shortenPath } from '../procedure.ts'
import { MISPLACED_ENDING, mayEndWithFewer } from '../procedure-table.ts'
import { type MarkdownPart, readParts, splitSections } from './markdown.ts'
import type { Piece } from './read-lines.ts'
import { type Draft, dropEllipsis } from './read-steps.ts'
import { classifyLanguage } from './rules.ts'

type StepEntry = NonNullable<UserProcedure['steps']>[string]

/** A step with its answers. Those of the project file win over those of the page. */
export type Answered = Draft & { readonly entry: StepEntry }

const refuse = (path: string, line: number, why: string) =>
  new WrongInput(`${shortenPath(path)}:${line}: ${why}`)

/**
 * Reads the parts of a page. A comment belongs to the part that contains it, or else to the next one.
 * @throws {WrongInput} with the line of an invalid comment
 */
export function readAnsweredParts(path: string): readonly MarkdownPart[] {
  const markdown = readMarkdown(path)
  const parts = [...readParts(markdown)]
  for (const { line, lines, language = '' } of parts) {
    const inside = lines.findIndex((text) => /^\s*<!--\s*vault-drill:/.test(text))
    if (inside !== -1 && classifyLanguage(language) === 'script')
      throw refuse(path, line + inside, 'this comment is in a code block; move it above the fence')
  }
  let at = 0
  const endsBefore = (line: number, part?: MarkdownPart) =>
    part !== undefined && part.line + part.lines.length <= line
  for (const comment of readAnswerComments(markdown)) {
    const { line } = comment
    const own = parseComment(comment, path)
    while (endsBefore(line, parts[at])) at++
    const part = parts[at]
    if (part === undefined)
      throw refuse(path, line, 'nothing follows this comment; put it above its block or heading')
    const earlier: Readonly<Record<string, unknown>> = part.answers ?? {}
    const lines = mergeLines(part.answers?.lines, own.lines)
    const isContradicted = ([key, value]: [string, unknown]) =>
      key in earlier && !isDeepStrictEqual(earlier[key], value) && !(key === 'lines' && lines)
    if (Object.entries(own).some(isContradicted))
      throw refuse(path, line, `this comment contradicts line ${earlier.line}; keep one answer`)
    parts[at] = { ...part, answers: { line, ...part.answers, ...own, ...(lines && { lines }) } }
  }
  return parts
}

const mergeLines = (a: PageAnswers['lines'], b: PageAnswers['lines']) =>
  typeof a === 'object' && typeof b === 'object' ? { ...a, ...b } : undefined

function parseComment({ line, text }: AnswerComment, path: string): PageAnswers {
  const form = 'write it as <!-- vault-drill: { KEY: VALUE } -->'
  const yaml = text.replace(/^ +/, '')
  const [document] = parseYaml(yaml)
  const [error] = document.errors
  if (error) throw refuse(path, line, `this comment is not valid YAML: ${error.message}; ${form}`)
  const value: unknown = convertYaml(document, yaml)
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw refuse(path, line, `this comment has no key; ${form}`)
  const { data, error: invalid } = PageAnswers.safeParse(value)
  if (data) return data
  const known = Object.keys(PAGE_KEYS)
  const problems = invalid.issues.map((issue) => {
    if (issue.code !== 'unrecognized_keys') return `${issue.path.join('.')}: ${issue.message}`
    const [key = ''] = issue.keys
    return `a comment has no key "${key}"; ${suggestName(key, known)}`
  })
  throw refuse(path, line, problems.join('; '))
}

/** @throws {WrongInput} if a page in the format of the built-in procedures has an answer */
export function refuseAnswers(path: string): void {
  const [comment] = readAnswerComments(readMarkdown(path))
  if (comment === undefined) return
  const why =
    'a page in the format of the built-in procedures takes no answers; remove this comment'
  throw refuse(path, comment.line, why)
}

/** @throws {WrongInput} if the `lines` of a comment fit no line, or if one answer would cover several */
export function checkLineAnswers(pieces: readonly Piece[], source: UserProcedure): void {
  for (const [{ answers }, own] of Map.groupBy(pieces, ({ part }) => part)) {
    if (answers?.lines === undefined) continue
    const { lines, line } = answers
    const declared = own.filter(({ rule }) => rule === 'project')
    const open = declared.filter(({ key }) => !Object.hasOwn(source.lines ?? {}, key))
    if (typeof lines === 'string' && (declared.length === 0 || open.length > 1)) {
      const why = `"lines: ${lines}" answers for one line that is not understood, but there are ${open.length}; name each line, as in lines: { TEXT: ${lines} }`
      throw refuse(source.path, line, why)
    }
    const keys = own.map(({ key }) => key)
    const unused = Object.keys(typeof lines === 'string' ? {} : lines).find(
      (key) => !keys.includes(key),
    )
    if (unused !== undefined) {
      const why = `the block or paragraph of this comment has no line "${unused}"; correct or remove that answer`
      throw refuse(source.path, line, why)
    }
  }
}

const isManual = ({ blocks }: Draft): boolean => blocks.length === 0

/** The steps that each key can describe. `hosts` is last, because it depends on the others. */
const STEP_KEYS: readonly {
  readonly key: keyof StepEntry
  readonly name: string
  readonly fits: (step: Draft, entry: StepEntry) => boolean
  readonly isForSeveral?: true
}[] = [
  { key: 'commands', name: 'commands', fits: () => true },
  { key: 'follow', name: 'follow', fits: () => true },
  { key: 'does', name: 'does', fits: isManual },
  { key: 'takesMs', name: 'takes', fits: isManual },
  { key: 'isAfterRecovery', name: 'after-recovery', fits: isManual, isForSeveral: true },
  {
    key: 'hosts',
    name: 'hosts',
    fits: (step, { commands, does }) => !isManual(step) || (commands ?? does?.[0]) !== undefined,
    isForSeveral: true,
  },
]

/**
 * Gives each step its answers. A comment above a heading covers that section, and one above a
 * caption covers the block after it.
 * @param own the parts from which the steps were read
 * @param all the parts of the page, because a section inherits the `hosts` of its parents
 * @throws {WrongInput} for an answer that fits no step, or several
 */
export function bindAnswers(
  drafts: readonly Draft[],
  own: readonly MarkdownPart[],
  all: readonly MarkdownPart[],
  source: UserProcedure,
): readonly Answered[] {
  const entries = new Map<Draft, StepEntry>()
  const getEntry = (draft: Draft) => ({
    ...entries.get(draft),
    ...(source.steps?.[draft.title] ?? source.steps?.[dropEllipsis(draft)]),
  })
  const byPart = Map.groupBy(
    drafts.flatMap((draft) => draft.pieces.map(({ part }) => ({ part, draft }))),
    ({ part }) => part,
  )
  const sections = new Map(splitSections(all).map(({ parts }) => [parts[0], parts]))
  const isOwn = new Set(own)
  for (const { key, name, fits, isForSeveral } of STEP_KEYS) {
    const listSteps = (parts: readonly MarkdownPart[]) =>
      [
        ...new Set(parts.flatMap((each) => byPart.get(each) ?? []).map(({ draft }) => draft)),
      ].filter((draft) => fits(draft, getEntry(draft)))
    for (const [i, part] of all.entries()) {
      const { answers } = part
      if (answers?.[key] === undefined || !(isOwn.has(part) || isForSeveral)) continue
      let steps = listSteps(sections.get(part) ?? [part])
      const next = all[i + 1]
      if (steps.length === 0 && part.type !== 'code' && next?.type === 'code')
        steps = listSteps([next])
      if (steps.length === 0 && isOwn.has(part)) {
        const needed = fits === isManual ? 'a manual step' : 'a step with commands'
        throw refuse(source.path, answers.line, `"${name}" needs ${needed} below this comment`)
      }
      if (steps.length > 1 && !isForSeveral) {
        const lines = steps.map(({ line }) => line).join(', ')
        const why = `"${name}" describes one step, but this comment covers those in lines ${lines}; put it above one of them`
        throw refuse(source.path, answers.line, why)
      }
      const isExact = steps.length === 1 && part.type !== 'heading'
      for (const step of steps) {
        if (key === 'hosts' && !isExact && namesHostBelow(step, part)) continue
        entries.set(step, { ...entries.get(step), [key]: answers[key] })
      }
    }
  }
  return drafts.map((draft) => ({ ...draft, entry: getEntry(draft) }))
}

/** Whether a text, a prompt or an `ssh` below the comment of `part` says where a step runs. */
function namesHostBelow({ host, login, whereabouts }: Draft, part: MarkdownPart): boolean {
  const line = host === 'unclear' ? login?.line : whereabouts?.hostLine
  return line !== undefined && line > part.line - Number(part.type === 'code')
}

/**
 * Returns the project's entry for a procedure, together with the answers of its page.
 * @param name the name of the procedure, unless the page is run by its path
 * @throws {WrongInput} for an answer about the whole procedure that is not at its top, or does not apply
 */
export function mergeAnswers(
  source: UserProcedure,
  pieces: readonly Piece[],
  steps: readonly Answered[],
  name: string | undefined,
): UserProcedure {
  const answers = pieces.map(({ part }) => part.answers)
  const ending = answers.find((each) => each?.['ends-with'] !== undefined)
  if (ending !== undefined && !mayEndWithFewer(name))
    throw refuse(source.path, ending.line, `${MISPLACED_ENDING} (--as in "runbook import")`)
  const choose = <Key extends 'manual-time' | 'ends-with'>(key: Key, given?: PageAnswers[Key]) => {
    const value = given ?? answers[0]?.[key]
    const lower = answers.find((each) => each?.[key] !== undefined)
    if (value !== undefined || lower === undefined) return value
    const why = `"${key}" describes the whole procedure; move it above line ${pieces[0]?.line}`
    throw refuse(source.path, lower.line, why)
  }
  const entries = steps.flatMap(({ title, entry }) =>
    Object.keys(entry).length > 0 ? [[title, entry] as const] : [],
  )
  return {
    ...source,
    manualMs: choose('manual-time', source.manualMs),
    endsWith: choose('ends-with', source.endsWith),
    steps: { ...source.steps, ...Object.fromEntries(entries) },
  }
}
