import { statSync } from 'node:fs'
import { basename } from 'node:path'
import { isMap, isSeq, type YAMLError } from 'yaml'
import { memoize } from '../../lib/memoize.ts'
import { shellQuote } from '../../lib/quoted.ts'
import { readFile, readUserText, scanUserFile } from '../../lib/read-file.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { convertYaml, DamagedYaml, parseYaml } from '../../lib/yaml.ts'
import type { UserProcedure } from '../../verdict/record/plan.ts'
import { readBash, type ShellCommand, unwrapCommand } from '../bash.ts'
import type { ProcedureStep } from '../procedure.ts'
import { PROGRAMS } from '../programs.ts'

/** Returns the only step of a `run` command or of a manifest, or `undefined` for Markdown. */
export function readProgram({
  path,
  run,
}: UserProcedure): Omit<ProcedureStep, 'number'> | undefined {
  if (run !== undefined) {
    // The title omits the arguments, which may be secrets.
    const { commands } = readBash(run.command)
    const title = `Run ${listPrograms(run.command)[0] ?? commands[0]?.name ?? 'the command'}`
    return { title, line: run.line, text: '', blocks: [run.command] }
  }
  if (detectKind(path) !== 'job') return undefined
  // The manifest is part of the command, so that substitutions apply to it.
  const block = `drill-job <<'END_OF_MANIFEST'\n${readUserText(path).trimEnd()}\nEND_OF_MANIFEST`
  return { title: `Run ${basename(path)}`, line: 1, text: '', blocks: [block] }
}

/**
 * Tells a manifest with a Job from a playbook, by its parsed contents.
 * @returns `undefined` for a page or a script
 * @throws {WrongInput} for a YAML or JSON file that is neither
 */
export function detectKind(path: string): 'job' | 'playbook' | undefined {
  if (!/\.(ya?ml|json)$/i.test(path)) return undefined
  return readFile(path, classifyYaml)
}

/** Reading one procedure asks for its kind many times. */
const classifyYaml = memoize((text: string): 'job' | 'playbook' => {
  // kubectl and Ansible accept some texts that our parser rejects, so the contents decide first.
  const documents = parseYaml(text)
  const errors = documents.flatMap((each) => each.errors)
  const describe = ({ linePos, message }: YAMLError) => `line ${linePos?.[0].line}: ${message}`
  const damage = errors.find((each) => each instanceof DamagedYaml)
  if (damage) throw new WrongInput(describe(damage))
  const kinds = documents.flatMap((each) => (isMap(each.contents) && each.get('kind')) || [])
  const isList = documents.some(({ contents }) => isSeq(contents))
  if (isList && kinds.length === 0) return 'playbook'
  for (const each of documents) if (each.errors.length === 0) convertYaml(each, text)
  if (kinds.some((kind) => kind === 'Job' || kind === 'CronJob')) return 'job'
  const [error] = errors
  if (error !== undefined) {
    throw new WrongInput(`${describe(error)}. If this file is a template, use the rendered file`)
  }
  throw new WrongInput(
    kinds.length > 0
      ? `no document is a Job or a CronJob, only ${[...new Set(kinds)].join(', ')}; write each item of a List as its own document, with "---" between them`
      : 'this is neither a playbook, which is a list of plays, nor a manifest with "kind: Job" or "kind: CronJob"',
  )
})

/**
 * Returns the usual command for a script or a playbook, or `undefined` for Markdown or a manifest.
 * @param name the file's path from the project's folder
 */
export function proposeCommand(path: string, name: string): string | undefined {
  const text = scanUserFile(path)
  const file = /^[\w./-]+$/.test(name) ? name : shellQuote(name)
  const kind = detectKind(path)
  if (kind !== undefined)
    return kind === 'job' ? undefined : `ansible-playbook -i INVENTORY ${file}`
  // A deployment may set the mode of a script, which its repository lacks.
  const [, interpreter] = /^#! ?(?:\S*\/env +)?(\S+)/.exec(text) ?? []
  if (interpreter && (statSync(path).mode & 0o111) === 0) return `${basename(interpreter)} ${file}`
  if (interpreter) return `./${file.replace(/^\.\//, '')}`
  if (path.endsWith('.py')) return `python3 ${file}`
  return /\.(ba)?sh$/.test(path) ? `bash ${file}` : undefined
}

/** Lists the programs of a block that run further commands, whose failures the shell cannot see. */
export function listPrograms(block: string): readonly string[] {
  const { commands } = readBash(block)
  const inner = commands.flatMap(unwrapCommand).flatMap((each) => nameProgram(each) ?? [])
  const inline = commands.flatMap(({ text }) => INLINE_SHELL.exec(text)?.[1] ?? [])
  return [...new Set([...inner, ...inline])]
}

/** `strict.sh` follows only bash, and not into a container, `su`, or the `sudo` of a real host. */
const INLINE_SHELL = /\b((?:sh|su)(?= .*-\w*c )|(?<=( exec|sudo) .*)bash\b|eval(?= ))/
const INTERPRETER = /^((ba)?sh|python3?|perl|ansible(-playbook)?|make|drill-job)$/

function nameProgram({ name, words }: ShellCommand): string | undefined {
  if (name.includes('/') && !PROGRAMS.has(basename(name))) return name
  if (!INTERPRETER.test(basename(name))) return undefined
  return words.findLast((word) => /^[\w./~-]+\.(sh|py|ya?ml)$/.test(word)) ?? name
}
