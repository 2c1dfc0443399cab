import { existsSync, globSync, statSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { marked } from 'marked'
import { nearest } from '../lib/nearest.ts'
import { Secret } from '../lib/secret.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject, PROJECT_FILE, type Project, siteNamesOf } from '../project/project.ts'
import type { KeyPath } from '../project/yaml-file.ts'
import type { RunbookPlan, SiteNames, UserProcedure } from '../record/plan.ts'
import { procedureNames, RUNBOOK } from './built-in.ts'
import { readFreeFormProcedure } from './free-form.ts'
import {
  isBuiltInFormat,
  isHeading,
  pathFromHere,
  readMarkdown,
  type ShellSettings,
} from './procedure.ts'
import type { Values } from './substitutions.ts'

type Sources = Pick<RunbookPlan, 'project' | 'folder' | 'procedures'>

/** The `runbook:` section of a project, with its files found. It may hold secrets: do not record it. */
export type UserRunbook = Sources & {
  readonly substitutions: Values
  readonly shell: ShellSettings
  /** The values that the project marks as secret, the longest first. */
  readonly secrets: readonly Secret[]
  /** What its procedures may name without a substitution. */
  readonly names: SiteNames
}

/** The user's checks of a restored snapshot. `snapshot test` runs it, and there is no built-in one. */
export const SNAPSHOT_CHECKS = 'check-backup'

/**
 * Finds the procedures of a project: those that `runbook.procedures` names, and the files of
 * `runbook.folder` that have the name of a built-in procedure.
 * @throws {WrongInput} with file, line and nearest name, for an unknown procedure, file, heading or step
 */
export function runbookOf(project: Project): UserRunbook {
  const { folder, procedures } = project.runbook
  const runbook = {
    project: project.file ?? PROJECT_FILE,
    procedures: {},
    ...declarationsOf(project),
  }
  if (folder === undefined) return runbook
  const known = [...procedureNames(), SNAPSHOT_CHECKS]
  const inFolder = known.filter((name) => existsSync(join(folder, `${name}.md`)))
  const found = [...new Set([...inFolder, ...Object.keys(procedures)])].map((name) => {
    const refuse: Refuse = (why, ...keys) => {
      const place = project.placeOf(['runbook', 'procedures', name, ...keys])
      throw new WrongInput(`${place}: ${why}`)
    }
    if (!known.includes(name)) refuse(`unknown procedure; ${suggest(name, known)}`)
    const { file = `${name}.md`, ...settings } = procedures[name] ?? {}
    const procedure = { ...findFile(folder, file, refuse), ...settings }
    if (Object.keys(settings).length > 0) checkSettings(procedure, refuse)
    return [name, procedure] as const
  })
  return { ...runbook, folder, procedures: Object.fromEntries(found) }
}

function declarationsOf(project: Project): Omit<UserRunbook, keyof Sources> {
  const {
    substitutions,
    environment,
    'logged-in': isLoggedIn,
    'may-fail': mayFail,
  } = project.runbook
  const texts = (values: typeof substitutions): Values =>
    Object.fromEntries(
      Object.entries(values).map(([key, value]) => [
        key,
        typeof value === 'string' ? value : value.secret,
      ]),
    )
  const secrets = [...Object.values(substitutions), ...Object.values(environment)]
    .flatMap((value) => (typeof value === 'string' ? [] : value.secret))
    .toSorted((a, b) => b.length - a.length) // one may contain another
    .map((value) => new Secret(value))
  const shell = { environment: texts(environment), isLoggedIn, mayFail }
  return { substitutions: texts(substitutions), shell, secrets, names: siteNamesOf(project) }
}

/** @param keys below the entry of the procedure in the project file */
type Refuse = (why: string, ...keys: KeyPath) => never

/** @param reference `DR.md`, or `DR.md#Everything is gone` for one section */
function findFile(folder: string, reference: string, refuse: Refuse): UserProcedure {
  const { file, heading } = splitHeading(reference)
  const path = isAbsolute(file) ? file : join(folder, file)
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) {
    const files = globSync('**/*.{md,markdown}', { cwd: folder, exclude: ['**/node_modules'] })
    const advice = files.length > 0 ? suggest(file, files) : `${folder} has no Markdown file`
    refuse(`there is no file ${path}; ${advice}`)
  }
  if (heading === undefined) return { path }
  const headings = headingsOf(path)
  if (!headings.some((text) => text.includes(heading))) {
    refuse(`${path} has no heading "${heading}"; ${suggest(heading, headings)}`)
  }
  return { path, heading }
}

const headingsOf = (path: string): readonly string[] =>
  marked
    .lexer(readMarkdown(path))
    .filter(isHeading)
    .map(({ text }) => text)

/** Splits `DR.md#Everything is gone` at the first `#`. */
export function splitHeading(reference: string): { file: string; heading?: string } {
  const [file = '', ...rest] = reference.split('#')
  return rest.length === 0 ? { file } : { file, heading: rest.join('#') }
}

/** A setting without an effect would let the user believe that it was tested. */
function checkSettings(procedure: UserProcedure, refuse: Refuse): void {
  const { path, heading, steps: settings = {} } = procedure
  if (isBuiltInFormat(readMarkdown(path))) {
    refuse(`${path} has the format of the built-in procedures, which takes no hosts or steps`)
  }
  const { steps } = readFreeFormProcedure({ path, heading })
  for (const [number, { hosts, commands }] of Object.entries(settings)) {
    const step = steps.find((each) => String(each.number) === number)
    if (step === undefined) refuse(`${path} has steps 1 to ${steps.length}`, 'steps', number)
    const isManual = step.blocks.length === 0
    if (commands !== undefined && !isManual) {
      const why = `"${step.title}" is not a manual step; replace its commands by substitutions`
      refuse(why, 'steps', number, 'commands')
    }
    if (hosts !== undefined && commands === undefined && isManual) {
      refuse(`"${step.title}" is a manual step; add its commands`, 'steps', number, 'hosts')
    }
  }
}

/** `did you mean "start-nodes"?`, or all valid names when none is near. */
export function suggest(written: string, names: readonly string[]): string {
  const [near] = nearest(written, names)
  return near === undefined ? `there are: ${names.join(', ') || 'none'}` : `did you mean "${near}"?`
}

/** Each procedure that can be run by name, sorted. `file` is missing for a built-in one. */
export function listProcedures(
  runbook?: UserRunbook,
): readonly { name: string; title: string; file?: string }[] {
  const names = new Set([...procedureNames(), ...Object.keys(runbook?.procedures ?? {})])
  return [...names].sort().map((name) => {
    const source = runbook?.procedures[name]
    const { path = join(RUNBOOK, `${name}.md`), heading = '' } = source ?? {}
    const title = headingsOf(path).find((text) => text.includes(heading)) ?? ''
    return { name, title, ...(source && { file: pathFromHere(path) }) }
  })
}

/**
 * What `plan.json` says of a runbook: of the substitutions only their names.
 * @param needed the procedures that the scenario runs
 * @returns `undefined` when the project has no runbook
 */
export function planRunbook(
  { project, folder, procedures, substitutions }: UserRunbook,
  needed: readonly string[],
): RunbookPlan | undefined {
  if (folder === undefined) return undefined
  const builtIn = needed.filter(
    (name) => procedureNames().includes(name) && !Object.hasOwn(procedures, name),
  )
  return { project, folder, procedures, substitutions: Object.keys(substitutions), builtIn }
}

/**
 * The runbook of a plan. The values of its substitutions are read from the project file again. That
 * file is an input of the run, so a change since the plan was made is noticed.
 * @throws {WrongInput} when the project file cannot be read
 */
export function loadRunbook({ project, folder, procedures }: RunbookPlan): UserRunbook {
  return { project, folder, procedures, ...declarationsOf(loadProject(project)) }
}
