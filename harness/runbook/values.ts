import { existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { parseMs } from '../lib/time.ts'
import { messageOf } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Site } from '../record/plan.ts'

/**
 * What a team writes into `values.env` beside its procedures. Most lines say how the drill calls what a
 * procedure names: `vault-a.acme.internal=vault-1`. These lines are settings:
 *
 * - `procedure-start-nodes=RECOVERY.md#2. Restart`: the procedure that stands for one of ours
 * - `host=vault-1 vault-2`, `host-of-step-5=vault-1`: the nodes on which commands are typed.
 *   `down` is each node that does not serve
 * - `commands-of-step-1=terraform apply`: typed where the procedure only says what people do
 * - `backup-every=24h`, `machines-take=4min`, `role-commander=Grace Hopper`: see `Site`
 */
export type Values = Readonly<Record<string, string>>

const SETTING =
  /^(host|procedure-.+|host-of-step-\d+|commands-of-step-\d+|backup-every|machines-take|keys-rotated|runbook-reviewed|role-(commander|operator|next))$/

/**
 * Reads lines such as `key1=abc`; `#` begins a comment.
 * @throws {WrongInput} with the line that has another form, or a setting with a wrong value
 */
export function readValues(text: string): Values {
  const entries = text.split(/\r?\n/).flatMap((line, i) => {
    try {
      return /^\s*(#|$)/.test(line) ? [] : [readLine(line)]
    } catch (error) {
      throw new WrongInput(`line ${i + 1}: ${messageOf(error)}`)
    }
  })
  return Object.fromEntries(entries)
}

function readLine(line: string): readonly [name: string, value: string] {
  const [, name, rest = ''] = /^\s*([^=\s][^=]*?)\s*=(.*)$/.exec(line) ?? []
  // The line is not quoted, because it may be a key.
  if (name === undefined) throw new WrongInput('write NAME=VALUE, or begin a comment with #')
  const value = unquoted(rest.replace(/\s+#\s.*$/, '').trim())
  if (name.startsWith('procedure-') && value === '') {
    throw new WrongInput(`${name} names no file; write it like ${name}=runbook.md#Restore`)
  }
  if (['backup-every', 'machines-take'].includes(name) && value !== '') parseMs(value)
  return [name, value]
}

const unquoted = (value: string): string => value.replace(/^(["'])(.*)\1$/, '$2')

/** The `values.env` of a folder; empty without one. @throws {WrongInput} with file and line */
export function valuesOf(folder: string): Values {
  const file = join(folder, 'values.env')
  if (!existsSync(file)) return {}
  if (statSync(file).isDirectory()) throw new WrongInput(`${file} is a folder; it must be a file`)
  try {
    return readValues(readFileSync(file, 'utf8'))
  } catch (error) {
    throw new WrongInput(`${file}: ${messageOf(error)}`)
  }
}

/** The settings of a folder's `values.env`. @throws {WrongInput} as `valuesOf` */
export function siteOf(folder: string): Site {
  const values = valuesOf(folder)
  const { 'role-commander': commander, 'role-operator': operator, 'role-next': next } = values
  const { 'backup-every': every, 'machines-take': take } = values
  return {
    ...(every && { backupEveryMs: parseMs(every) }),
    ...(take && { provisioningMs: parseMs(take) }),
    ...(commander && { commander }),
    ...(operator && { operator }),
    ...(next && { next }),
  }
}

/** Matches where a word begins that is no variable. */
const NO_PART_BEFORE = '(?<![\\w.$-]|\\$\\{|\\b(?:for|export|unset|read|local) )'

const isVariable = (name: string): boolean => /^[A-Za-z_]\w*$/.test(name)

/** Values that a shell gets as variables. */
export const exportsOf = (values: Values): readonly (readonly [name: string, value: string])[] =>
  Object.entries(values).filter(([name]) => isVariable(name) && !SETTING.test(name))

/**
 * Puts the drill's names in the place of a team's: `<name>`, and whole words. A word is left alone
 * where the text uses it as a variable, and when the procedure has it as `<name>` somewhere.
 */
export function translate(text: string, values: Values, procedure = text): string {
  const names = Object.keys(values).filter((name) => !SETTING.test(name))
  const words = names
    .filter((name) => !procedure.includes(`<${name}>`))
    .toSorted((a, b) => b.length - a.length) // `vault-a.acme.internal` before `vault-a`
    .map((name) => {
      const word = RegExp.escape(name) + (isVariable(name) ? '(?!\\+?=)' : '')
      return name.startsWith('.') ? word : NO_PART_BEFORE + word // `.example.com` ends a word
    })
  const pattern = [
    ...names.map((name) => `<${RegExp.escape(name)}>`),
    ...(words.length === 0 ? [] : [`(?:${words.join('|')})(?![\\w-]|\\.\\w)`]),
  ]
  if (pattern.length === 0) return text
  return text.replace(new RegExp(pattern.join('|'), 'g'), (found) => {
    return values[found] ?? values[found.slice(1, -1)] ?? found
  })
}
