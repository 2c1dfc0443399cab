import { existsSync, globSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { type File, HOME } from '../docker/containers.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { quoted } from './bash.ts'
import { readFreeFormProcedure } from './free-form.ts'
import { lintProcedure } from './lint.ts'
import { lintFreeFormProcedure } from './lint-free-form.ts'
import {
  isOurFormat,
  type Procedure,
  pathFromHere,
  readMarkdown,
  readProcedure,
} from './procedure.ts'
import { type Values, valuesOf } from './values.ts'

/** Procedures of this repository. */
export const RUNBOOK = join(import.meta.dirname, '../../runbook')

/** `restore-cluster` and all others, without their `.md`. */
export const procedureNames = (): readonly string[] =>
  readdirSync(RUNBOOK)
    .filter((file) => /^[a-z-]+\.md$/.test(file))
    .map((file) => basename(file, '.md'))

/**
 * Reads and checks a procedure, with `given` and the values of the file `values.env` beside it.
 * @param name of a procedure in `runbook/`, or the path of a file; `file.md#4.1` is one section of a
 *   file that does not have our format
 * @param on where it will be typed, as the option `--on` says it
 * @throws {WrongInput}
 */
export function findProcedure(name: string, given: Values = {}, on?: 'kubernetes'): Procedure {
  const [file = '', heading] = name.split('#')
  const isFile = /[./]/.test(file)
  const path = isFile ? file : join(RUNBOOK, `${file}.md`)
  if (!isFile && !existsSync(path)) {
    throw new WrongInput(
      `there is no procedure "${file}"; there are: ${procedureNames().join(', ')}`,
    )
  }
  const markdown = readMarkdown(path)
  const own = valuesOf(dirname(path))
  if (!isOurFormat(markdown)) {
    const values = { ...own, ...given }
    const procedure = readFreeFormProcedure(path, { heading, values, on })
    lintFreeFormProcedure(procedure, values, on)
    return procedure
  }
  const ofUser = isFile && ({ name: pathFromHere(path), origin: 'user' } as const)
  const procedure = { ...readProcedure(path, markdown), ...ofUser }
  const problems = lintProcedure(procedure, on)
  if (problems.length > 0) throw new WrongInput(problems.join('\n'))
  const isSet = ([name]: readonly string[]) =>
    procedure.before.some((each) => lineOf(name).test(each))
  return setValues(procedure, {
    ...Object.fromEntries(Object.entries(own).filter(isSet)),
    ...given,
  })
}

const lineOf = (name = ''): RegExp =>
  new RegExp(`^${RegExp.escape(name)}=('[^']*'|"[^"]*"|[^\\s;#]*)`, 'm')

/** Changes the lines `name=…` of the first blocks, as a person would. */
function setValues(procedure: Procedure, values: Values): Procedure {
  const before = Object.entries(values).reduce((blocks, [name, value]) => {
    if (!blocks.some((block) => lineOf(name).test(block))) {
      throw new WrongInput(`${procedure.path}: no line of "Before you start" begins with ${name}=`)
    }
    return blocks.map((block) => block.replace(lineOf(name), () => `${name}=${quoted(value)}`))
  }, procedure.before)
  return { ...procedure, before }
}

/**
 * The procedure of a team's own folder that stands for one of ours: `restore-cluster.md`, or what its
 * `values.env` names, such as `procedure-restore-cluster=runbook.md#4.1 Complete loss`.
 */
export function findUserProcedure(
  folder: string | undefined,
  procedure: string,
): string | undefined {
  if (folder === undefined) return undefined
  const named = valuesOf(folder)[`procedure-${procedure}`]
  if (named !== undefined) return join(folder, named)
  const file = join(folder, `${procedure}.md`)
  return existsSync(file) ? file : undefined
}

/** A backup may lie beside a procedure too; nobody wants that copied. */
const LARGEST_FILE = 10 * 2 ** 20

/** A procedure may use what lies in its folder or below. People have it in `~/runbook`. */
export function filesBeside(folder: string): readonly File[] {
  const isLeftOut = (name: string) => /^(\..+|node_modules|values\.env)$/.test(basename(name))
  return globSync('**', { cwd: folder, exclude: isLeftOut })
    .map((name) => ({ name, stats: statSync(join(folder, name)) }))
    .filter(({ name, stats }) => stats.isFile() && !isLeftOut(name) && stats.size <= LARGEST_FILE)
    .map(({ name, stats }) => ({
      path: `${HOME}/runbook/${name}`,
      content: readFileSync(join(folder, name)),
      mode: stats.mode & 0o777,
    }))
}
