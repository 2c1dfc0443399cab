import { existsSync, globSync, statSync } from 'node:fs'
import { basename, isAbsolute, join, resolve } from 'node:path'
import { isNearMiss, suggestName } from '../lib/nearest.ts'
import { isSecretName, maskSecrets, Secret } from '../lib/secret.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { PROJECT_FILE } from '../project/file-names.ts'
import { type Project, readConfiguredNode, resolveSiteNames } from '../project/project.ts'
import { GAP } from '../project/yaml-file.ts'
import { DEFAULT_KEY_SHARES, type Seal } from '../spec/cluster-options.ts'
import type { Product } from '../spec/product.ts'
import type { SiteNames } from '../spec/site-names.ts'
import type { RunbookPlan, UserProcedure } from '../verdict/record/plan.ts'
import { findBackupNames } from './backup-names.ts'
import { findBuiltInPath, listBuiltInNames, listProcedureNames, namePage } from './built-in.ts'
import { findSection, readParts } from './import/markdown.ts'
import { proposeCommand, readProgram } from './import/program.ts'
import { isBuiltInFormat, readMarkdown, type ShellSettings, shortenPath } from './procedure.ts'
import { MISPLACED_ENDING, mayEndWithFewer } from './procedure-table.ts'
import type { Values } from './substitutions.ts'

/** A project's `runbook:` section with resolved paths. It may hold secrets: do not record it. */
export type UserRunbook = Pick<RunbookPlan, 'project' | 'folder' | 'procedures'> & {
  readonly substitutions: Values
  readonly shell: ShellSettings
  /** The values that are marked as secret, or that have a name such as `PGPASSWORD`. */
  readonly secrets: readonly Secret[]
  /** The site's hosts, users and bucket, which procedures may use without a substitution. */
  readonly names: SiteNames
  /** `backups.names`, or else the pattern that the script of the backup job shows. */
  readonly backupNames: string | undefined
  readonly seal: Seal | undefined
  readonly product: Product | undefined
  /** How many key shares unseal a server with a Shamir seal. */
  readonly threshold: number
  readonly configured: ReturnType<typeof readConfiguredNode>
  /** `server.secrets`, by path. */
  readonly seeded: NonNullable<Project['server']['secrets']>
  readonly mayBeRefused: readonly string[]
  readonly survives: readonly string[]
  readonly tools: readonly string[]
  /** `runbook.setup`, as a program. */
  readonly setup: UserProcedure | undefined
  readonly replacesHosts: boolean | 'stopped'
  readonly citeKey: Project['citeKey']
  /** Why the page of a procedure cannot be read, by its name. See {@link resolveFaultyRunbook}. */
  readonly mistakes: ReadonlyMap<string, string>
}

/** The name of the user's procedure that `snapshot test` runs on a restored snapshot. */
export const SNAPSHOT_CHECKS = 'check-backup'

/** Whether a project has procedures of its own, so that nobody would follow ours in a disaster. */
export const hasOwnProcedures = ({ procedures }: UserRunbook): boolean =>
  Object.keys(procedures).some((name) => name !== SNAPSHOT_CHECKS)

/**
 * Finds the procedures of a project: those that `runbook.procedures` names, and each page of
 * `runbook.folder` except its README.
 * @throws {WrongInput} with file, line and nearest name, for an unknown file or heading
 */
export function resolveRunbook(project: Project): UserRunbook {
  const runbook = resolveFaultyRunbook(project)
  const [mistake] = runbook.mistakes.values()
  if (mistake !== undefined) throw new WrongInput(mistake)
  return runbook
}

/**
 * Like {@link resolveRunbook}, but keeps a procedure whose page or heading is missing, so that no
 * built-in one takes its place. Only the scenarios that run it are refused.
 * @throws {WrongInput} for an entry that is invalid in itself
 */
export function resolveFaultyRunbook(project: Project): UserRunbook {
  const mistakes = new Map<string, string>()
  const { folder, procedures, substitutions, environment, tools, setup } = project.runbook
  const toProgram = (command: string, ...keys: readonly string[]): UserProcedure => {
    // A command of several lines begins below its key.
    const line = project.findLine(['runbook', ...keys]) + (command.includes('\n') ? 1 : 0)
    return { path: project.file ?? PROJECT_FILE, run: { command: command.trimEnd(), line } }
  }
  const runbook = {
    project: project.file ?? PROJECT_FILE,
    procedures: {},
    substitutions: revealValues(substitutions),
    shell: {
      environment: revealValues(environment),
      isLoggedIn: project.runbook['logged-in'],
      mayFail: project.runbook['may-fail'],
    },
    secrets: [substitutions, environment].flatMap(listSecrets),
    names: resolveSiteNames(project),
    backupNames: project.backups.names,
    seal: project.server.seal,
    product: project.server.product,
    threshold: project.server['key-threshold'] ?? DEFAULT_KEY_SHARES.threshold,
    configured: readConfiguredNode(project),
    seeded: project.server.secrets ?? {},
    mayBeRefused: project.runbook['may-be-refused'],
    survives: project.runbook.survives,
    tools,
    setup: setup === undefined ? undefined : toProgram(setup, 'setup'),
    replacesHosts: project.site['replaces-hosts'] ?? false,
    citeKey: project.citeKey,
    mistakes,
  }
  if (folder === undefined) return runbook
  const known = [...listProcedureNames(), SNAPSHOT_CHECKS]
  const has = (file: string) => existsSync(join(folder, file))
  // A copy of the built-in runbook has one page for several procedures.
  const pageOf = (name: string) =>
    has('start.sh') && !has(`${name}.md`) ? namePage(name) : `${name}.md`
  // The default folder is that of the project, whose other pages are not a runbook.
  const pages = project.hasKey(['runbook', 'folder']) ? listPages(folder) : []
  const inFolder = [...known.filter((name) => has(pageOf(name))), ...pages]
  const found = [...new Set([...inFolder, ...Object.keys(procedures)])].map((name) => {
    const refuse: Refuse = (why) => {
      const place = project.citeKey(['runbook', 'procedures', name])
      throw new WrongInput(`${place}: ${why}`)
    }
    if (!PROCEDURE_NAME.test(name) && Object.hasOwn(procedures, name) && !pages.includes(name))
      refuse(NAME_HINT)
    const entry: ProcedureEntry = procedures[name] ?? {}
    const { file, run, 'manual-time': manualMs, 'ends-with': endsWith, ...settings } = entry
    if (file && run) refuse('a procedure has either "file" or "run", not both')
    if (endsWith && !mayEndWithFewer(name)) {
      const place = project.citeKey(['runbook', 'procedures', name, 'ends-with'])
      throw new WrongInput(`${place}: ${MISPLACED_ENDING}`)
    }
    try {
      if (!file && !run && !has(pageOf(name)))
        refuse(`"file" and "run" are missing or still ${GAP}, and there is no ${name}.md`)
      const source = run
        ? toProgram(run, 'procedures', name, 'run')
        : findFile(folder, file ?? pageOf(name), refuse)
      const procedure = {
        ...source,
        ...settings,
        ...(manualMs !== undefined && { manualMs }),
        ...(endsWith && { endsWith }),
      }
      const hasEntries = (entry.hosts ?? entry.steps ?? manualMs) !== undefined
      if (hasEntries && isBuiltInFormat(readMarkdown(procedure.path))) {
        refuse(
          `${procedure.path} has the format of the built-in procedures, which takes no hosts, steps or manual-time`,
        )
      }
      return [name, procedure] as const
    } catch (error) {
      if (!(error instanceof WrongInput)) throw error
      mistakes.set(name, error.message)
      // The mistake is in the entry, whose file may not exist.
      return [name, { path: runbook.project }] as const
    }
  })
  const resolved = { ...runbook, folder, procedures: Object.fromEntries(found) }
  return { ...resolved, backupNames: resolved.backupNames ?? findBackupNames(resolved) }
}

/** A name that the project file or the command line may give to a procedure. */
export const PROCEDURE_NAME = /^\w[\w-]*$/
export const NAME_HINT =
  'the name of a procedure has only letters, digits, "_" and "-", as in restore-policy'

const listPages = (folder: string): readonly string[] =>
  globSync('*.md', { cwd: folder })
    .filter((file) => statSync(join(folder, file), { throwIfNoEntry: false })?.isFile())
    .map((file) => basename(file, '.md'))
    .filter((name) => name.toUpperCase() !== 'README' && !name.includes('#'))
    .sort()

/** Warns of each procedure whose name is nearly a built-in name, because it replaces nothing. */
export function listNameWarnings({
  procedures,
}: Pick<UserRunbook, 'procedures'>): readonly string[] {
  const known = [...listProcedureNames(), SNAPSHOT_CHECKS]
  const unreplaced = known.filter((name) => !Object.hasOwn(procedures, name))
  return Object.entries(procedures).flatMap(([name, { path }]) => {
    const meant = known.includes(name)
      ? undefined
      : unreplaced.find((each) => isNearMiss(name, each))
    if (meant === undefined) return []
    return `${shortenPath(path)}: "${name}" is a procedure of its own, and does not replace "${meant}". To run it in the built-in scenarios, and to check its postcondition, rename it to ${meant}.`
  })
}

/**
 * Warns of each page that a scenario names by its path, although the project file has settings for it.
 * @param references the names and paths of the procedures that a scenario runs
 */
export const listIgnoredEntries = (
  references: readonly string[],
  runbook: UserRunbook,
): readonly string[] =>
  references.flatMap((reference) => {
    const name = findNameOfPage(reference, runbook)
    if (name === undefined || !hasSettings(runbook.procedures[name])) return []
    return `${runbook.citeKey(['runbook', 'procedures', name])} does not apply where a scenario names ${reference} by its path. To apply it, write runbook('${name}') in the scenario`
  })

/** Returns the name that the project has for a path such as `DR.md#4.1`. An entry with settings wins. */
export function findNameOfPage(reference: string, { procedures }: UserRunbook): string | undefined {
  const { file, heading = '*' } = splitHeading(reference)
  const names = Object.entries(procedures)
    .filter(([, each]) => !each.run && resolve(each.path) === resolve(file))
    .filter(([, each]) => (each.heading ?? '*') === heading)
    .map(([name]) => name)
  return names.find((name) => hasSettings(procedures[name])) ?? names[0]
}

const hasSettings = (procedure: UserProcedure | undefined): boolean =>
  Object.keys(procedure ?? {}).some((key) => key !== 'path' && key !== 'heading')

/**
 * Like {@link resolveRunbook}, but leaves out each procedure whose file or command is still an open
 * question, so that another procedure can be imported meanwhile.
 */
export function resolveAnsweredRunbook(project: Project): UserRunbook {
  const { folder = '.' } = project.runbook
  const answered = Object.entries(project.runbook.procedures).filter(([name, entry]) => {
    const { file, run }: ProcedureEntry = entry
    return file ?? run ?? existsSync(join(folder, `${name}.md`))
  })
  const procedures = Object.fromEntries(answered)
  return resolveRunbook({ ...project, runbook: { ...project.runbook, procedures } })
}

type ProcedureEntry = Exclude<Project['runbook']['procedures'][string], { file: string }>
type Declared = Project['runbook']['substitutions']

const revealValues = (values: Declared): Values =>
  Object.fromEntries(
    Object.entries(values).map(([key, value]) => [
      key,
      typeof value === 'string' ? value : value.secret,
    ]),
  )

const listSecrets = (values: Declared): readonly Secret[] =>
  Object.entries(values).flatMap(([name, value]) => {
    if (typeof value !== 'string') return new Secret(value.secret)
    return isUnmarkedSecret(name, value) ? new Secret(value) : []
  })

/**
 * Whether a variable or placeholder, such as `PGPASSWORD` or `<db password>`, is set to a literal
 * secret. Values under six characters are exempt, because masking them would hide ordinary words.
 */
const isUnmarkedSecret = (name: string, value: string): boolean =>
  /^(<.*>|\S+)$/.test(name) && isSecretName(name.replace(/[>}]+$/, '')) && /^[^$`]{6,}$/.test(value)

type Refuse = (why: string) => never

/** @param reference `DR.md`, or `DR.md#Everything is gone` for one section */
function findFile(folder: string, reference: string, refuse: Refuse): UserProcedure {
  const { file, heading } = splitHeading(reference)
  const path = isAbsolute(file) ? file : join(folder, file)
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) {
    const files = globSync('**/*.{md,markdown}', { cwd: folder, exclude: ['**/node_modules'] })
    const advice = files.length > 0 ? suggestName(file, files) : `${folder} has no Markdown file`
    refuse(`there is no file ${path}; ${advice}`)
  }
  let command: string | undefined
  try {
    command = proposeCommand(path, file)
    if (!command && heading !== undefined) readProcedureTitle({ path, heading })
  } catch (error) {
    if (error instanceof WrongInput) refuse(error.message)
    throw error
  }
  if (command) refuse(`${file} is a program; write { run: ${JSON.stringify(command)} }`)
  return heading === undefined ? { path } : { path, heading }
}

const readProcedureTitle = (source: UserProcedure): string =>
  readProgram(source)?.title ??
  findSection(source.path, readParts(readMarkdown(source.path)), source.heading).title

/** Splits `DR.md#Everything is gone` at the first `#`. */
export function splitHeading(reference: string): { file: string; heading?: string } {
  const [file = '', ...rest] = reference.split('#')
  return rest.length === 0 ? { file } : { file, heading: rest.join('#') }
}

/** Lists the procedures that can be run by name, sorted. Built-in procedures have no `file`. */
export function listProcedures(
  runbook?: UserRunbook,
): readonly { name: string; title: string; file?: string }[] {
  const names = new Set([...listBuiltInNames(), ...Object.keys(runbook?.procedures ?? {})])
  return [...names].sort().map((name) => {
    const source = runbook?.procedures[name]
    const title = readProcedureTitle(source ?? { path: findBuiltInPath(name, runbook) })
    return { name, title, ...(source && { file: shortenPath(source.path) }) }
  })
}

/**
 * Returns the runbook's entry for `plan.json`, which omits the values of substitutions.
 * @param needed the procedures that the scenario runs
 * @returns `undefined` when the project has no runbook
 */
export function planRunbook(
  { project, folder, procedures, substitutions, secrets }: UserRunbook,
  needed: readonly string[],
): RunbookPlan | undefined {
  if (folder === undefined) return undefined
  const builtIn = needed.filter(
    (name) => listBuiltInNames().includes(name) && !Object.hasOwn(procedures, name),
  )
  // The key of a substitution may be a token that is written in the runbook.
  const names = Object.keys(substitutions).map((name) => maskSecrets(name, secrets))
  // Omit `lines`, `steps` and `run`, which may also contain secrets.
  const sources = Object.entries(procedures).map(([name, { lines, steps, run, ...rest }]) => [
    name,
    rest,
  ])
  return {
    project,
    folder,
    procedures: Object.fromEntries(sources),
    substitutions: names,
    builtIn,
  }
}
