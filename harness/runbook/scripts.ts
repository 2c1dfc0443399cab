/** Finds the damage that an editor, a wiki or a checkout on Windows does to shell code. */

import { basename } from 'node:path'
import { describeCharacter, LOOKALIKE } from '../lib/characters.ts'
import { createLineFinder } from '../lib/line-finder.ts'
import { AS_WRITTEN, scanUserFile } from '../lib/read-file.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { listNodes, parse, readBash, unwrapCommand } from './bash.ts'
import { listNamedFiles, type NamedFile } from './files.ts'
import { shortenPath } from './procedure.ts'

/** Whether a text begins with the `#!` line of a shell. */
export const isShellScript = (text: string): boolean => /^#!.*\b(ba|da)?sh\b/.test(text)

const isShellFile = ({ path, text }: NamedFile): boolean =>
  text.startsWith('#!') ? isShellScript(text) : /\.(ba)?sh$/.test(path)

/** Removes each comment, also after a command. A `#` in quotes begins none. */
const removeComments = (code: string): string =>
  code.replaceAll(/(\\.|'[^'\n]*'|"(?:\\.|[^"\\\n])*")|(?<!\S)#.*/g, '$1')

/**
 * Lists the files that Bash or the kernel reads for these commands, directly or through a script.
 * @param startFolder where the shell that runs the commands starts
 */
export function listScripts(commands: readonly string[], startFolder: string) {
  const named = listNamedFiles(commands.map(removeComments), startFolder, (file) =>
    isShellFile(file) ? removeComments(file.text) : undefined,
  )
  const calls = [...commands, ...named.filter(isShellFile).map(({ text }) => text)].flatMap(
    (text) => readBash(text).commands.flatMap(unwrapCommand),
  )
  const started = new Set(calls.map(({ name }) => basename(name)))
  const sourced = new Set(
    calls.flatMap(({ name, words: [file = ''] }) =>
      /^(\.|source|(ba)?sh)$/.test(name) ? basename(file) : [],
    ),
  )
  return named.flatMap((file) => {
    const name = basename(file.path)
    const isForBash = isShellFile(file) || sourced.has(name)
    const isStarted = file.text.startsWith('#!') && started.has(name)
    return isForBash || isStarted ? { ...file, isForBash } : []
  })
}

/**
 * Describes each script of these commands that cannot run as it is saved.
 * @param setup the commands of `runbook.setup`, which may convert a script first
 */
export function findDamagedScripts(
  commands: readonly string[],
  startFolder: string,
  setup = '',
): readonly string[] {
  const conversions = [...commands, setup].join('\n').match(/^.*\b(dos2unix|sed|tr)\b.*/gm) ?? []
  return listScripts(commands, startFolder)
    .filter(
      ({ path }) =>
        !conversions.some((line) => line.includes(basename(path)) && /dos2unix|\\r/.test(line)),
    )
    .flatMap(({ path, isForBash }) => findDamage(path, isForBash) ?? [])
}

/** @throws {WrongInput} with the file, the line and the character, if there is any damage */
export function refuseDamage(damage: readonly (string | undefined)[]): void {
  if (damage.some(Boolean)) throw new WrongInput(damage.filter(Boolean).join('\n'))
}

/** @param isForBash Bash reads the whole file. Of any other script, the kernel reads the first line. */
export function findDamage(path: string, isForBash = true): string | undefined {
  const text = scanUserFile(path, AS_WRITTEN)
  const place = (line: number) => `${shortenPath(path)}:${line}`
  const cannotRun = 'so it cannot run on your hosts either'
  if (text.slice(0, 4).includes('\0'))
    return `${place(1)}: the encoding of the script is UTF-16, ${cannotRun}. Save it as UTF-8`
  if (text.startsWith('\uFEFF'))
    return `${place(1)}: the script begins with a byte order mark (U+FEFF), ${cannotRun}. Save it as UTF-8 without one`
  const at = /^#![^\n]*\r/.test(text) ? 0 : isForBash ? findCarriageReturn(text) : undefined
  if (at === undefined) return undefined
  return `${place(createLineFinder(text)(at))}: this line ends with a carriage return (CRLF line ends), which Bash takes for a part of the command, ${cannotRun}. Save the file with LF line ends. If Git converts it, add "${basename(path)} text eol=lf" to .gitattributes`
}

/** Returns the offset of the first word that ends with CR. In quotes or a comment, CR does no harm. */
function findCarriageReturn(file: string): number | undefined {
  // A self-extracting script ends before its binary data.
  const binary = file.indexOf('\0')
  const text = binary === -1 ? file : file.slice(0, file.lastIndexOf('\n', binary) + 1)
  if (!text.includes('\r')) return undefined
  // With CR alone as the line end, the first comment would hide the whole script.
  if (!text.includes('\n')) return 0
  const script = parse(text)
  const word = listNodes(script).find(
    ({ node }) => /^(Word|Assignment)$/.test(node.type) && text[node.end - 1] === '\r',
  )
  return word ? word.node.end - 1 : script.errors?.[0] && text.indexOf('\r')
}

/** A comment, or a message to the operator. Any character is harmless there. */
const PROSE =
  /(?<=^|[ \t])#.*|\b(?:echo|printf|read)(?: -\w+)* (?:"[^"]*"|'[^']*')(?! *(?:\||>(?!&)))/g

/** Names the first character of each line that only looks like what Bash needs, such as an en dash. */
export function findLookalikes(code: string): readonly { line: number; says: string }[] {
  if (!LOOKALIKE.test(code)) return []
  return code.split('\n').flatMap((text, i) => {
    const [found] = LOOKALIKE.exec(text.replaceAll(PROSE, '')) ?? []
    if (found === undefined) return []
    const { name, wayOut } = describeCharacter(found)
    return { line: i + 1, says: `the command has ${name}, which Bash takes for text; ${wayOut}` }
  })
}
