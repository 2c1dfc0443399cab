import { basename, resolve } from 'node:path'
import type { OperatorHost } from '../../cluster/target.ts'
import type { Project } from '../../project/project.ts'
import { listProcedureNames } from '../built-in.ts'
import { readMarkdown } from '../procedure.ts'
import { DEFAULT_HOST } from '../programs.ts'
import { resolveRunbook, splitHeading } from '../user-runbook.ts'
import { deduplicateFindings, type ImportContext } from './findings.ts'
import {
  findCandidateSections,
  findCommandSections,
  type Imported,
  importProcedure,
  proposeFileEntry,
} from './import.ts'
import { findSection, readParts } from './markdown.ts'
import { propose } from './propose.ts'
import { guessReplacedProcedure } from './rules.ts'

/** A section with commands, and the built-in procedure that it may replace. */
type Candidate = { title: string; line: number; depth: number; replaces: string | undefined }

export type FileImport = Imported & {
  /** The built-in procedure that the chosen text replaces. */
  readonly replaces?: string | undefined
  readonly sections: readonly Candidate[]
  /** True if the file may hold several procedures and none was chosen. Nothing is proposed then. */
  readonly needsSection: boolean
}

type Options = { readonly as?: string | undefined; readonly operator?: OperatorHost }

/**
 * Reads a file for `runbook import`, applies the project's entries, and proposes missing entries.
 * @param reference `FILE` or `FILE#HEADING`
 * @param options `as` names the built-in procedure to replace. By default, that name is inferred
 *   from the project, the file name or the title.
 * @throws {WrongInput} when the file or the heading does not exist
 */
export function importFile(
  reference: string,
  project: Project,
  { as, operator = DEFAULT_HOST }: Options = {},
): FileImport {
  const { file: path, heading } = splitHeading(reference)
  const runbook = resolveRunbook(project)
  const parts = readParts(readMarkdown(path))
  const chosen = findSection(path, parts, heading)
  const [listed, settings] =
    Object.entries(runbook.procedures).find(([name, each]) => {
      const isSame = resolve(each.path) === resolve(path) && (as ?? name) === name
      return isSame && findSection(path, parts, each.heading).parts[0] === chosen.parts[0]
    }) ?? []
  const byFile = listProcedureNames().find((each) => `${each}.md` === basename(path))
  const byTitle = guessReplacedProcedure(chosen.title)
  const name = as ?? listed ?? (heading ? (byTitle ?? byFile) : (byFile ?? byTitle))
  const source = { ...settings, path, heading: heading ?? settings?.heading }
  const context: ImportContext = { source, name, runbook, operator }
  const imported = importProcedure(context)
  const sections = findCommandSections(parts).map(({ title, parts: [first] }) => {
    const { line = 1, depth = 1 } = first ?? {}
    return { title, line, depth, replaces: guessReplacedProcedure(title) }
  })
  if (source.heading === undefined && findCandidateSections(path, name).length > 0) {
    return { ...imported, findings: [], sections, needsSection: true }
  }
  const says = name
    ? `this text seems to replace ${name}; --as names another procedure`
    : 'NAME is the procedure that this text replaces; give it with --as'
  const needsFile = listed === undefined || !Object.hasOwn(project.runbook.procedures, listed)
  const findings = deduplicateFindings([
    ...(needsFile ? [proposeFileEntry(context, says, chosen.parts[0]?.line)] : []),
    ...propose(imported.procedure.steps, context, project),
    ...imported.findings,
  ])
  return { ...imported, findings, sections, replaces: name, needsSection: false }
}
