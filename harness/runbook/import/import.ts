import { basename, dirname, relative } from 'node:path'
import { findSimilarNames } from '../../lib/nearest.ts'
import { formatMs, minutes } from '../../lib/time.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { findBuiltInPath, listBuiltInNames } from '../built-in.ts'
import { formatStepNote } from '../describe-procedure.ts'
import { readDuration } from '../durations.ts'
import { chooseFolders } from '../files.ts'
import { ensureKeyHolderStep, KEY_HOLDERS } from '../key-holders.ts'
import { type Procedure, type ProcedureStep, readMarkdown, shortenPath } from '../procedure.ts'
import { guessReplacedProcedure, hasRole } from '../procedure-table.ts'
import { hasLogins } from '../programs.ts'
import { applySubstitutions } from '../substitutions.ts'
import { askForActions, hasOtherWork } from './actions.ts'
import {
  type Answered,
  bindAnswers,
  checkLineAnswers,
  mergeAnswers,
  readAnsweredParts,
  refuseAnswers,
} from './answers.ts'
import { askForEnding } from './ending.ts'
import {
  buildProcedureKeys,
  deduplicateFindings,
  formatProposedEntries,
  type ImportContext,
  type ImportFinding,
  MAX_FINDINGS,
  requireEntry,
} from './findings.ts'
import { checkManifest } from './foresee.ts'
import { checkHosts, isHostList, resolveHosts } from './hosts.ts'
import { addOtherManualWork, checkManualTime } from './manual-time.ts'
import {
  findSection,
  formatSectionList,
  type MarkdownPart,
  type MarkdownSection,
  readParts,
  splitSections,
} from './markdown.ts'
import { findNeeds, findPlaceholders } from './needs.ts'
import { readProgram } from './program.ts'
import { isCommand, type Piece, readPieces } from './read-lines.ts'
import { type Draft, dropEllipsis, readSteps } from './read-steps.ts'
import { ALTERNATIVE } from './rules.ts'
import { standIn } from './stand-in.ts'

export type Imported = {
  readonly procedure: Procedure
  /** The classified lines in file order, without code fences and empty lines. */
  readonly pieces: readonly Piece[]
  /** The steps as the page has them. */
  readonly drafts: readonly Answered[]
  readonly findings: readonly ImportFinding[]
}

/**
 * Reads a program or free-form Markdown, and accounts for each line. A command is changed only to
 * enter key shares.
 * @throws {WrongInput} when the file or the heading does not exist, or a comment is invalid
 */
export function importProcedure(given: ImportContext): Imported {
  const { title, pieces, drafts, referring, source } = readDrafts(given)
  const context = { ...given, source }
  const { runbook } = context
  const { path } = source
  const applied = standIn(
    drafts.flatMap((draft) => applyStepEntries(draft, context)),
    context,
  )
  const numbered = applied.map((step, i) => ({ ...step, number: i + 1 }))
  const steps = noteExcludedTimes(numbered, pieces)
  const folders = chooseFolders(
    path,
    steps.flatMap(({ blocks }) => blocks),
    runbook.project,
  )
  const titles = [...steps, ...referring].flatMap((step) => [step.title, dropEllipsis(step)])
  const findings = [
    ...findUnaccounted(pieces, context),
    ...findUnused('steps', given.source.steps, [...titles, KEY_HOLDERS], context),
    ...drafts.flatMap((draft) => checkEntry(draft, context)),
    ...checkHosts(drafts, context),
    ...checkReferences(drafts, context),
    ...drafts.flatMap((draft) => checkListing(draft, context)),
    ...askForActions(drafts, context),
    ...askForEnding(steps, context),
    ...checkManualTime(addKeyHolders(steps, context), context),
    ...findNeeds(steps, folders.start, context),
    ...(source.run ? [] : checkManifest(path, runbook, context.operator)),
  ]
  const [first] = steps
  const isUnclear = pieces.some(({ kind }) => kind === 'not understood')
  if (first === undefined)
    findings.push({ line: 1, says: `"${title}" has no commands`, stops: true })
  else if (!isUnclear && steps.every(({ blocks }) => blocks.join('').trim() === '')) {
    const says = `the procedure has no commands; add the commands for the step "${first.title}"`
    const keys = buildProcedureKeys(context, 'steps', first.title, 'commands')
    findings.unshift(...requireEntry(first.line, says, keys, 'COMMANDS'))
  }
  const name = (source.run && context.name) || shortenPath(path)
  const all = addOtherManualWork(steps, source)
  return {
    procedure: {
      path,
      folders,
      name,
      origin: 'user',
      title,
      isFreeForm: true,
      settings: source,
      before: [],
      steps: all,
    },
    pieces,
    drafts,
    findings: deduplicateFindings(findings).toSorted((a, b) => a.line - b.line),
  }
}

/** Adds the step that a run will add for the key holders, so that the import asks for its time. */
function addKeyHolders(steps: readonly ProcedureStep[], { source, runbook }: ImportContext) {
  if (runbook.seal !== 'shamir' || source.steps?.[KEY_HOLDERS] !== undefined) return steps
  const executed = steps.map((step) => {
    const blocks = step.blocks.map(
      (each) => applySubstitutions(each, runbook.substitutions).executed,
    )
    return { ...step, blocks }
  })
  const procedure = { path: source.path, isFreeForm: true, settings: source, before: [] }
  return ensureKeyHolderStep({ ...procedure, steps: executed }).steps
}

/**
 * Reads the steps. Each step with `follow` is in `referring`, and its section takes its place.
 * `source` has the answers of the page too.
 */
function readDrafts({ source, runbook, name }: ImportContext) {
  const program = readProgram(source)
  const pieces: Piece[] = []
  const referring: Answered[] = []
  if (program) {
    const drafts = [{ ...program, pieces, entry: source.steps?.[program.title] ?? {} }]
    return { title: program.title, pieces, referring, drafts, source }
  }
  const all = readAnsweredParts(source.path)
  const read = ({ parts }: MarkdownSection, callers: readonly string[]): readonly Answered[] => {
    const own = readPieces(parts, source.lines)
    for (const piece of own) pieces.push(piece)
    checkLineAnswers(own, source)
    return bindAnswers(readSteps(own, runbook), parts, all, source).flatMap((draft) => {
      const { follow } = draft.entry
      if (isHostList(draft, runbook.names.hosts)) return []
      if (follow === undefined) return draft
      if (callers.includes(follow)) {
        throw new WrongInput(
          `${shortenPath(source.path)}:${draft.line}: the section "${follow}" refers to itself, so its steps would never end; remove "follow: ${follow}" from the settings of this step`,
        )
      }
      referring.push(draft)
      // The step's own commands and stated times still count.
      const isKept = draft.blocks.length > 0 || listTimedPieces(draft).length > 0
      return [
        ...(isKept ? [draft] : []),
        ...read(findSection(source.path, all, follow), [...callers, follow]),
      ]
    })
  }
  const section = findSection(source.path, all, source.heading)
  const drafts = read(section, [])
  const merged = mergeAnswers(source, pieces, [...drafts, ...referring], name)
  return { title: section.title, drafts, pieces, referring, source: merged }
}

/** Matches "follow Section 4.1", and "repeat [the restore](#restore-a-snapshot)". */
const REFERENCE =
  /\b(?:follow|perform|repeat|continue with)\b[^.]*?(?:section (\d+(?:\.\d+)*)|\]\(#([\w-]+)\))/i

/** Reports each manual step that refers to another section, whose commands would silently not run. */
function checkReferences(
  drafts: readonly Answered[],
  context: ImportContext,
): readonly ImportFinding[] {
  const { path } = context.source
  const simplify = (name: string) => name.toLowerCase().replaceAll(/\W/g, '')
  let sections: readonly { title: string; simple: string }[] | undefined
  return drafts.flatMap(({ title, text, line, entry }) => {
    const [, number, anchor = number] = REFERENCE.exec(text) ?? []
    if (anchor === undefined || Object.keys(entry).length > 0) return []
    sections ??= findCommandSections(readParts(readMarkdown(path))).map((each) => {
      return { title: each.title, simple: simplify(each.title) }
    })
    const start = simplify(anchor)
    const section = sections.find(({ simple }) => simple.startsWith(start))
    if (section === undefined) return []
    const says = `"${title}" refers to the section "${section.title}". If its commands are not part of this procedure, give the step "takes" instead`
    const keys = buildProcedureKeys(context, 'steps', title, 'follow')
    return [{ line, says, stops: true, entry: { keys, value: section.title } }]
  })
}

/** Reports a manual step that writes a file. A drill skips it, so the later steps would fail. */
function checkListing(
  { title, text, line, pieces, entry }: Answered,
  context: ImportContext,
): readonly ImportFinding[] {
  const hasListing = pieces.some(({ part, rule }) => part.type === 'code' && rule === 'manual')
  const hasEntry = Object.keys(entry).length > 0
  if (!hasListing || hasEntry || !/\b(create|write|edit|save)\b/i.test(text)) return []
  const says = `a person writes a file in "${title}". Which commands do that? If the file is not needed, give the step "takes" instead`
  return requireEntry(
    line,
    says,
    buildProcedureKeys(context, 'steps', title, 'commands'),
    'COMMANDS',
  )
}

/** Proposes the `file` or `run` entry, which names the procedure. */
export function proposeFileEntry(context: ImportContext, says: string, line = 1): ImportFinding {
  const { source, runbook } = context
  if (source.run) {
    const keys = buildProcedureKeys(context, 'run')
    return { line, says, entry: { keys, value: source.run.command } }
  }
  const file = relative(runbook.folder ?? dirname(runbook.project), source.path)
  const value = [file, source.heading ?? []].flat().join('#')
  return { line, says, entry: { keys: buildProcedureKeys(context, 'file'), value } }
}

/** A refusal whose reasons `importFile` has as findings. */
export class StoppingFindings extends WrongInput {}

/** @throws {WrongInput} if any finding blocks the run, with its location and proposed entry */
export function refuseToRun(findings: readonly ImportFinding[], context: ImportContext): void {
  const stopping = findings.filter(({ stops }) => stops)
  if (stopping.length === 0) return
  const { source, runbook, name } = context
  const named = findings.filter(({ stops, isLikelyToStop }) => stops || isLikelyToStop)
  const places = named.map(({ line, says }) => `${basename(source.path)}:${line}: ${says}`)
  const isOwn = stopping.some(({ entry }) => entry?.keys[1] === 'procedures')
  const fileEntry = isOwn ? [proposeFileEntry(context, '')] : []
  const yaml = formatProposedEntries([...fileEntry, ...stopping])
  const advice = [
    ...(isOwn && name === undefined
      ? ['NAME is a name of your choice. Run the procedure by that name.']
      : []),
    `Merge this into ${runbook.project}, where a key such as "runbook" may stand only once. Commented-out entries need a value from you, which may also be plain text.`,
    ...yaml.filter((line) => !/^ *# Line /.test(line)),
  ]
  const reference = [shortenPath(source.path), source.heading ?? []].flat().join('#')
  const more = `vault-drill runbook import ${JSON.stringify(reference)} shows how each line is read, and asks for the values.`
  throw new StoppingFindings(
    [...places, ...(yaml.length > 0 ? advice : []), ...(source.run ? [] : [more])].join('\n'),
  )
}

/** Returns the sections that contain commands. */
export function findCommandSections(parts: readonly MarkdownPart[]): readonly MarkdownSection[] {
  const pieces = readPieces(parts).filter(({ kind }) => /command|not understood/.test(kind))
  const withCommands = new Set(pieces.map(({ part }) => part))
  return splitSections(parts).filter((each) => each.parts.some((part) => withCommands.has(part)))
}

/**
 * Returns the sections to choose from if a file may hold several procedures, or else an empty list.
 * Sections count as steps of one procedure only if the file is named after it, such as `backup.md`.
 */
export function findCandidateSections(
  path: string,
  name: string | undefined,
): readonly MarkdownSection[] {
  const all = findCommandSections(readParts(readMarkdown(path)))
  const leaves = all.filter(({ parts }, i) => !parts.some((part) => part === all[i + 1]?.parts[0]))
  const jobs = leaves.map(({ title }) => guessReplacedProcedure(title))
  const backup = jobs.findIndex((job) => hasRole(job, 'backup'))
  const restore = jobs.findIndex((job) => hasRole(job, 'restore'))
  // The numbered steps of a restore often end with one about the backups.
  const isLaterStep =
    backup > restore && leaves.length > 2 && leaves.every(({ title }) => /^(step )?\d/i.test(title))
  const isMixed =
    all.slice(1).some(({ title }) => ALTERNATIVE.test(title)) ||
    (backup !== -1 && restore !== -1 && !isLaterStep)
  return leaves.length > 1 && (isMixed || basename(path) !== `${name}.md`) ? all : []
}

/** @throws {WrongInput} if the file may hold several procedures and no section was chosen */
export function requireSection({ source, name }: ImportContext): void {
  if (readProgram(source)) return
  const { path, heading } = source
  const rivals =
    heading === undefined ? findCandidateSections(path, name ?? basename(path, '.md')) : []
  if (rivals.length === 0) return
  const file = basename(path)
  throw new WrongInput(
    `${shortenPath(path)} seems to contain several procedures: ${formatSectionList(rivals)}\nChoose one with "${file}#TITLE". If these sections are steps of one procedure, write "${file}#*".`,
  )
}

/**
 * Checks that a file in the built-in format has no command outside the shell blocks that will run,
 * and no time outside its manual steps. Text that the built-in procedure of the same name also has
 * is exempt. Returns the steps, with the times that are excluded.
 * @throws {WrongInput} for such a time, or such a command in "Before you start" or "Procedure"
 */
export function checkBuiltInFormat(
  procedure: Procedure,
  context: ImportContext,
): readonly ProcedureStep[] {
  const { path, before, steps } = procedure
  refuseAnswers(path)
  const isOurs = ({ part, line }: Piece) => ours.includes(`${part.lines[line - part.line]}\n`)
  const name = basename(path, '.md')
  const site = { ...context.runbook, platform: context.operator?.platform }
  const ours = listBuiltInNames().includes(name) ? readMarkdown(findBuiltInPath(name, site)) : ''
  const blocks = new Set([...before, ...steps.flatMap((step) => step.blocks)].map(squeeze))
  const parts = splitSections(readParts(readMarkdown(path)))
    .filter(({ title }) => title === 'Before you start' || title === 'Procedure')
    .flatMap((section) => section.parts)
    .filter(({ type, lines }) => type !== 'code' || !blocks.has(squeeze(lines.join(''))))
  const reason =
    'in this format, only the sh blocks of "Before you start" and of numbered steps run; move the command there, or declare it as output or prose'
  const pieces = readPieces(parts, context.source.lines)
    .filter((each) => each.part.type === 'code' || !isOurs(each))
    .map((piece): Piece => {
      const isRead =
        piece.rule === 'project' ? !isCommand(piece) : /output|prose|manual/.test(piece.kind)
      if (isRead) return piece
      const { ambiguity } = piece.part
      const why =
        ambiguity === undefined ? reason : `${ambiguity}; in this format, correct the page`
      return { ...piece, kind: 'not understood', reason: why }
    })
  const times = listTimesOutsideSteps(procedure, context.source.lines).filter(
    (each) => !isOurs(each),
  )
  const uncounted = times.filter(isCounted).flatMap(({ line, key }) => {
    const says = `this time is not counted: ${key} (move it to a manual step, or declare it as prose)`
    return requireEntry(line, says, buildProcedureKeys(context, 'lines', key), 'prose')
  })
  const unused = findUnused('steps', context.source.steps, [], context)
  refuseToRun(
    [...findUnaccounted([...pieces, ...times], context), ...uncounted, ...unused],
    context,
  )
  return noteExcludedTimes(steps, times)
}

const squeeze = (text: string) => text.replaceAll(/\s/g, '').toLowerCase()

/** Lists the times in a file of the built-in format that belong to no manual step. */
export function listTimesOutsideSteps(
  { path, steps, preparation }: Procedure,
  lines?: ImportContext['source']['lines'],
): readonly Piece[] {
  return readPieces(readParts(readMarkdown(path)), lines).filter(({ hasTime, line, text }) => {
    const step = steps.findLast((each) => each.line <= line) ?? preparation?.step
    const counted =
      step?.blocks.length === 0
        ? `With a Shamir seal: ${step.title}${step.number === 0 ? '.' : ''}${step.text}`
        : ''
    return hasTime && !squeeze(counted).includes(squeeze(text))
  })
}

const isCounted = ({ kind, rule }: Piece): boolean => kind === 'manual' && rule !== 'project'

/** Attaches the times that do not count to the first commands, so that the verdict lists them. */
function noteExcludedTimes(
  steps: readonly ProcedureStep[],
  pieces: readonly Piece[],
): readonly ProcedureStep[] {
  const excluded = [
    ...pieces.filter((piece) => piece.hasTime && !isCounted(piece)).map(({ key }) => key),
    ...steps
      .filter((step) => step.isAfterRecovery)
      .map((step) => step.title + formatStepNote(step)),
  ].map((written) => ({ kind: 'time' as const, written, executed: '' }))
  const first = excluded.length > 0 && steps.find(({ blocks }) => blocks.length > 0)
  return steps.map((step) =>
    step === first
      ? { ...step, substitutions: [...(step.substitutions ?? []), ...excluded] }
      : step,
  )
}

/** The sentences that only mention a command, in which `¤` stands for that command. */
const MENTIONS = [
  /¤ (says|shows|reports|prints|lists|returns|until)\b/, // what it prints
  /(^|[.!?] )(If|Otherwise|Should)\b((?![.!?] ).){0,200}¤/, // a remedy
]

/** Whether a text only mentions its inline command, or leaves it to a person at a terminal. */
function isMentioned({ part, line, text }: Piece): boolean {
  const at = line - part.line
  const own = part.lines.slice(at, at + 2).join(' ')
  const sentences = `${part.lines[at - 1] ?? ''} ${own.replace(`\`${text}\``, '¤')}`.trim()
  const isLogin = /^sudo (-i|su( -)?)$/.test(text) && sentences.includes('(¤)')
  return isLogin || /\bcrontab .*-e\b/.test(text) || MENTIONS.some((each) => each.test(sentences))
}

/** Reports lines that are not understood, and `lines` entries that match no line. */
function findUnaccounted(
  pieces: readonly Piece[],
  context: ImportContext,
): readonly ImportFinding[] {
  const keys = pieces.map(({ key }) => key)
  const unknown = pieces.flatMap((piece) => {
    const { kind, line, key, text, reason } = piece
    if (kind !== 'not understood') return []
    const says = `not understood: ${key} (${reason})`
    const entry = buildProcedureKeys(context, 'lines', key)
    // Ask for the placeholders now, so that the user sees all questions at once.
    const values = findPlaceholders(
      applySubstitutions(text, context.runbook.substitutions).executed,
      line,
    )
    const choices = isMentioned(piece)
      ? 'prose | run | output | skip'
      : 'run | output | prose | skip'
    return [...requireEntry(line, says, entry, choices), ...values]
  })
  return [...unknown, ...findUnused('lines', context.source.lines, keys, context)]
}

function findUnused(
  kind: 'lines' | 'steps',
  entries: object | undefined,
  valid: readonly string[],
  context: ImportContext,
): readonly ImportFinding[] {
  const unused = new Set(Object.keys(entries ?? {})).difference(new Set(valid))
  return [...unused].slice(0, MAX_FINDINGS).map((key) => {
    const [near] = findSimilarNames(key, valid)
    const place = context.runbook.citeKey(buildProcedureKeys(context, kind, key))
    const says = `${place} matches nothing here; ${near ? `did you mean "${near}"?` : 'remove it'}`
    return { line: 1, says, stops: true }
  })
}

/** Applies its entry to a step. A manual step with `commands` or `does` keeps its time, if any. */
function applyStepEntries(
  draft: Answered,
  context: ImportContext,
): readonly Omit<ProcedureStep, 'number'>[] {
  const { source, operator } = context
  const { pieces, host, whereabouts, entry, ...step } = draft
  const hosts = resolveHosts(draft, context)
  const { commands, does: actions = [], takesMs, isAfterRecovery } = entry
  const onHost = {
    ...step,
    ...(hasLogins(operator) && hosts && hosts !== 'operator' && { host: hosts }),
  }
  const replace = (written: string, executed: string) => {
    return { ...onHost, blocks: [executed], substitutions: [{ written, executed }] }
  }
  if (step.blocks.length > 0) {
    return [
      commands === undefined
        ? onHost
        : replace(pieces.map(({ text }) => text).join('\n'), commands),
    ]
  }
  const timeLines = listTimedPieces(draft).map(({ line }) => line)
  const stated = readStepDuration(draft)
  // The total covers whatever an unclear time exceeds its lower bound by.
  const ofText = stated.minutes ?? (source.manualMs === undefined ? undefined : stated.atLeast)
  const manual = {
    ...step,
    minutes: takesMs === undefined ? ofText : takesMs / minutes(1),
    ...(timeLines.length > 0 && { timeLines }),
    ...(isAfterRecovery && { isAfterRecovery }),
  }
  const isTimed = timeLines.length > 0 || manual.minutes
  if (actions.length > 0) {
    const isKept = isTimed || hasOtherWork(step.text)
    return [...(isKept ? [manual] : []), { ...step, actions, host: entry.hosts }]
  }
  if (commands === undefined) return [manual]
  return [...(isTimed ? [manual] : []), replace(`manual step: ${step.title}`, commands)]
}

const listTimedPieces = ({ pieces }: Draft) =>
  pieces.filter((each) => each.hasTime && isCounted(each))

/** Reads a manual step's duration. A time in a configuration file that it shows is a setting. */
function readStepDuration({ pieces }: Draft) {
  const own = pieces.filter(
    (each) => isCounted(each) && (each.hasTime || each.part.type !== 'code'),
  )
  const paragraphs = [...Map.groupBy(own, ({ part }) => part).values()]
  return readDuration(paragraphs.map((lines) => lines.map(({ text }) => text).join(' ')).join('. '))
}

/** Reports an entry that does not fit its step. */
function checkEntry(draft: Answered, context: ImportContext): readonly ImportFinding[] {
  const { title, line, blocks } = draft
  const { hosts, commands, does = [], takesMs, isAfterRecovery } = draft.entry
  const refuse = (why: string) => [{ line, says: `"${title}" ${why}`, stops: true }]
  if (does.length > 0 && (blocks.length > 0 || commands !== undefined))
    return refuse('has commands, so it cannot have "does"')
  if (blocks.length > 0) {
    const isTimed = takesMs !== undefined || isAfterRecovery
    return isTimed ? refuse('has commands, so it cannot have "takes" or "after-recovery"') : []
  }
  if (hosts !== undefined && commands === undefined && does.length === 0)
    return refuse('is a manual step, so "hosts" needs "commands" or "does"')
  const statedMs = Math.round(minutes(readStepDuration(draft).atLeast))
  if (takesMs === undefined || takesMs >= statedMs) return []
  const says = `"${title}" states ${formatMs(statedMs)}, which is more than its "takes"; raise that, or declare each line whose time is not work`
  const [timed] = listTimedPieces(draft)
  return requireEntry(
    timed?.line ?? line,
    says,
    buildProcedureKeys(context, 'lines', timed?.key ?? 'TEXT'),
    'manual',
  )
}
