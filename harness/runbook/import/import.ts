import { existsSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { nearest } from '../../lib/nearest.ts'
import { minutes } from '../../lib/time.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { RUNBOOK } from '../built-in.ts'
import { type Procedure, pathFromHere, readMarkdown, type Step } from '../procedure.ts'
import { type Context, distinct, type Finding, keysOf, openEntry, yamlOf } from './findings.ts'
import { findSection, listOf, type Part, readParts, type Section, sectionsOf } from './markdown.ts'
import { findNeeds } from './needs.ts'
import { isCommand, type Piece, readPieces } from './read-lines.ts'
import { type Draft, readSteps } from './read-steps.ts'
import { ALTERNATIVE, type Kind, replacedBy } from './rules.ts'

/** One line of the file, and what it is. */
type Line = {
  readonly line: number
  readonly text: string
  readonly kind: Kind
  /** The name of a rule in `rules.ts`; `project` for an entry; `markup` for a fence or an empty line. */
  readonly rule: string
}

export type Imported = {
  readonly procedure: Procedure
  readonly lines: readonly Line[]
  readonly findings: readonly Finding[]
}

/**
 * Reads a procedure from free-form Markdown, and accounts for each of its lines. No command is changed.
 * @throws {WrongInput} when the file or the heading does not exist
 */
export function importProcedure(context: Context): Imported {
  const { source, runbook } = context
  const { path, heading } = source
  const markdown = readMarkdown(path)
  const { title, parts } = findSection(path, readParts(markdown), heading)
  const pieces = readPieces(parts, source.lines)
  const drafts = readSteps(pieces, {
    nodes: runbook.names.hosts,
    substitutions: runbook.substitutions,
  })
  const steps = drafts.map((draft, i) => withEntries(draft, i + 1, context))
  const findings = [
    ...findUnaccounted(pieces, context),
    ...findUnusedSteps(drafts, context),
    ...drafts.flatMap((draft, i) => findOpenStep(draft, steps, i, context)),
    ...findNeeds(steps, context),
  ]
  if (steps.length === 0)
    findings.push({ line: 1, says: `"${title}" has no commands`, stops: true })
  return {
    procedure: {
      path,
      name: pathFromHere(path),
      origin: 'user',
      title,
      isFreeForm: true,
      before: [],
      steps,
    },
    lines: accountOf(markdown, parts, pieces),
    findings: distinct(findings).toSorted((a, b) => a.line - b.line),
  }
}

/** The entry that names the file and the section of a procedure. */
export function fileEntryOf(context: Context, says: string, line = 1): Finding {
  const { source, runbook } = context
  const file = relative(runbook.folder ?? dirname(runbook.project), source.path)
  const value = [file, source.heading ?? []].flat().join('#')
  return { line, says, entry: { keys: keysOf(context, 'file'), value } }
}

/** @throws {WrongInput} with file, line and entry of each finding that stops a run */
export function refuseToRun(findings: readonly Finding[], context: Context): void {
  const stopping = findings.filter(({ stops }) => stops)
  if (stopping.length === 0) return
  const { source, runbook, name } = context
  const places = stopping.map(({ line, says }) => `${basename(source.path)}:${line}: ${says}`)
  const isOwn = stopping.some(({ entry }) => entry?.keys[1] === 'procedures')
  const yaml = yamlOf([...(isOwn ? [fileEntryOf(context, '')] : []), ...stopping])
  const advice = [
    ...(isOwn && name === undefined
      ? ['NAME is the procedure that this file replaces. Run it by that name.']
      : []),
    `Add this to ${runbook.project}. An entry that is a comment needs your value.`,
    ...yaml.filter((line) => !/^ *# Line /.test(line)),
  ]
  const reference = [pathFromHere(source.path), source.heading ?? []].flat().join('#')
  const more = `./drill runbook import ${JSON.stringify(reference)} shows how each line is read.`
  throw new WrongInput([...places, ...(yaml.length > 0 ? advice : []), more].join('\n'))
}

/** The sections with commands. */
export function proceduresIn(parts: readonly Part[]): readonly Section[] {
  const pieces = readPieces(parts).filter(({ kind }) => /command|not understood/.test(kind))
  return sectionsOf(parts).filter((each) => pieces.some(({ part }) => each.parts.includes(part)))
}

/**
 * The sections of a file that may have several procedures; none if it has one. Sections are the steps of
 * one procedure only in a file with its name, such as `backup.md`.
 */
export function rivalsIn(path: string, name: string | undefined): readonly Section[] {
  const all = proceduresIn(readParts(readMarkdown(path)))
  const leaves = all.filter(({ parts }, i) => !parts.some((part) => part === all[i + 1]?.parts[0]))
  const jobs = leaves.map(({ title }) => replacedBy(title))
  const isMixed =
    all.slice(1).some(({ title }) => ALTERNATIVE.test(title)) ||
    (jobs.includes('backup') && jobs.includes('restore-cluster'))
  return leaves.length > 1 && (isMixed || basename(path) !== `${name}.md`) ? all : []
}

/** @throws {WrongInput} with the sections, when a file with several procedures is named without one */
export function requireSection({ source: { path, heading }, name }: Context): void {
  const rivals = heading === undefined ? rivalsIn(path, name) : []
  if (rivals.length === 0) return
  const file = basename(path)
  throw new WrongInput(
    `${pathFromHere(path)} may have several procedures: ${listOf(rivals)}\nChoose one with "${file}#TITLE". If all are steps of one procedure, write "${file}#*".`,
  )
}

/**
 * A file in the format of the built-in procedures runs only the shell blocks of its steps.
 * @throws {WrongInput} for any other command in its two sections, unless our own file has that line
 */
export function checkBuiltInFormat({ path, before, steps }: Procedure, context: Context): void {
  const own = join(RUNBOOK, basename(path))
  const ours = existsSync(own) ? readMarkdown(own) : ''
  const blocks = [...before, ...steps.flatMap((step) => step.blocks)].map((block) =>
    block.replaceAll(/\s/g, ''),
  )
  const parts = sectionsOf(readParts(readMarkdown(path)))
    .filter(({ title }) => title === 'Before you start' || title === 'Procedure')
    .flatMap((section) => section.parts)
    .filter(
      ({ type, lines }) =>
        type !== 'code' || !blocks.includes(lines.join('').replaceAll(/\s/g, '')),
    )
  const reason =
    'in this format, only the sh blocks of "Before you start" and of numbered steps run; move it there, or declare it as output or prose'
  const pieces = readPieces(parts, context.source.lines)
    .filter(
      ({ part, line }) =>
        part.type === 'code' || !ours.includes(part.lines[line - part.line] ?? ''),
    )
    .map((piece): Piece => {
      const isRead =
        piece.rule === 'project' ? !isCommand(piece) : /output|prose|manual/.test(piece.kind)
      return isRead ? piece : { ...piece, kind: 'not understood', reason }
    })
  refuseToRun(findUnaccounted(pieces, context), context)
}

/** Lines that are not understood, and entries of `lines` that match none. */
function findUnaccounted(pieces: readonly Piece[], context: Context): readonly Finding[] {
  const keys = pieces.map(({ key }) => key)
  const open = pieces.filter(({ kind }) => kind === 'not understood')
  const unknown = open.map(({ line, key, reason }): Finding => {
    const entry = openEntry(keysOf(context, 'lines', key), 'run | output | prose | skip')
    return { line, says: `not understood: ${key} (${reason})`, stops: true, entry }
  })
  const unused = Object.keys(context.source.lines ?? {}).filter((key) => !keys.includes(key))
  return [...unknown, ...unused.map((key) => matchesNothing(context, 'lines', key, keys))]
}

function findUnusedSteps(drafts: readonly Draft[], context: Context): readonly Finding[] {
  const titles = drafts.map(({ title }) => title)
  return Object.entries(context.source.steps ?? {}).flatMap(
    ([title, { hosts, commands, takesMs }]) => {
      const draft = drafts.find((each) => each.title === title)
      if (draft === undefined) return matchesNothing(context, 'steps', title, titles)
      const isManual = draft.blocks.length === 0 && commands === undefined
      if ((isManual ? hosts : takesMs) === undefined) return []
      const says = isManual
        ? 'is a manual step, so "hosts" needs "commands"'
        : 'has commands, so it cannot have "takes"'
      return { line: draft.line, says: `"${title}" ${says}`, stops: true }
    },
  )
}

function matchesNothing(
  context: Context,
  kind: 'lines' | 'steps',
  key: string,
  valid: readonly string[],
): Finding {
  const [near] = nearest(
    key,
    valid.filter((each) => each.length > 3),
  )
  const others = kind === 'steps' ? `the steps are: "${valid.join('", "')}"` : 'remove it'
  const place = context.runbook.placeOf(keysOf(context, kind, key))
  const says = `${place} matches nothing here; ${near ? `did you mean "${near}"?` : others}`
  return { line: 1, says, stops: true }
}

/** A step with the project's entries for it. */
function withEntries(draft: Draft, number: number, { source, on }: Context): Step {
  const { pieces, isHostUnclear, host: named, ...step } = draft
  const manual = step.blocks.length === 0
  const { hosts = named ?? source.hosts, commands, takesMs } = source.steps?.[draft.title] ?? {}
  // The hosts of Kubernetes have no ssh.
  const hasHost = on === undefined && hosts !== 'operator' && (!manual || commands !== undefined)
  const written = manual ? `manual step: ${step.title}` : pieces.map(({ text }) => text).join('\n')
  return {
    ...step,
    number,
    ...(hasHost && hosts !== undefined && { host: hosts }),
    ...(takesMs !== undefined && { minutes: takesMs / minutes(1) }),
    ...(commands !== undefined && {
      blocks: [commands],
      substitutions: [{ written, executed: commands }],
      minutes: undefined,
    }),
  }
}

/** What only the user can say about a step: its commands, its duration, or its nodes. */
function findOpenStep(
  draft: Draft,
  steps: readonly Step[],
  index: number,
  context: Context,
): readonly Finding[] {
  const { title, line } = draft
  const open = (says: string, value: object, stops = true) => [
    { line, says, stops, entry: openEntry(keysOf(context, 'steps', title), value) },
  ]
  if (steps.every(({ blocks }) => blocks.join('').trim() === '')) {
    return open(`the procedure has no commands; name those that do "${title}"`, {
      commands: 'COMMANDS',
    })
  }
  const step = steps[index]
  if (step?.blocks.length === 0 && step.minutes === undefined) {
    const says = `the manual step "${title}" has no duration. Before the recovery, it makes the RTO inconclusive. Write 0 if it asks for no action`
    return open(says, { takes: 'DURATION' }, false)
  }
  const isDeclared = context.source.steps?.[title]?.hosts ?? context.source.hosts ?? context.on
  if (!draft.isHostUnclear || isDeclared) return []
  return open(
    `only a person can tell on which nodes "${title}" runs; name them, or "down", or "operator"`,
    { hosts: 'NODES' },
  )
}

/** Where a line has several pieces, the first of these counts. */
const KINDS: readonly Kind[] = ['not understood', 'command', 'skipped', 'manual', 'output', 'prose']

function accountOf(
  markdown: string,
  parts: readonly Part[],
  pieces: readonly Piece[],
): readonly Line[] {
  const last = parts.at(-1)
  const lines = markdown.split('\n').map((text, i) => ({ line: i + 1, text }))
  return lines
    .slice((parts[0]?.line ?? 1) - 1, last && last.line + last.lines.length)
    .map(({ line, text }) => {
      const [{ kind, rule } = { kind: 'prose' as const, rule: 'markup' }] = pieces
        .filter((each) => line >= each.line && line < each.line + each.text.split('\n').length)
        .toSorted((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind))
      return { line, text, kind, rule }
    })
}
