import { statSync } from 'node:fs'
import { basename } from 'node:path'
import { shellQuote } from '../../lib/quoted.ts'
import type { UserProcedure } from '../../verdict/record/plan.ts'
import { readBash, type ShellCommand, unwrapCommand } from '../bash.ts'
import { type ProcedureStep, readMarkdown } from '../procedure.ts'
import { PROGRAMS } from '../programs.ts'

const YAML = /\.ya?ml$/
const JOB = /^kind: *["']?(Cron)?Job\b/m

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
  if (!YAML.test(path) || !JOB.test(readMarkdown(path))) return undefined
  // The manifest is part of the command, so that substitutions apply to it.
  const block = `drill-job <<'END_OF_MANIFEST'\n${readMarkdown(path).trimEnd()}\nEND_OF_MANIFEST`
  return { title: `Run ${basename(path)}`, line: 1, text: '', blocks: [block] }
}

/** Whether a file is a Kubernetes manifest in which no document is a Job or a CronJob. */
export function isManifestWithoutJob(path: string): boolean {
  const text = YAML.test(path) ? readMarkdown(path) : ''
  return /^apiVersion:/m.test(text) && !JOB.test(text)
}

/**
 * Returns the usual command for a script or a playbook, or `undefined` for Markdown or a manifest.
 * @param name the file's path from the project's folder
 */
export function proposeCommand(path: string, name: string): string | undefined {
  const text = readMarkdown(path)
  const file = /^[\w./-]+$/.test(name) ? name : shellQuote(name)
  if (YAML.test(path)) return JOB.test(text) ? undefined : `ansible-playbook -i INVENTORY ${file}`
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
