import { Secret } from '../lib/secret.ts'

/**
 * Texts by name. As substitutions: a name, placeholder, variable or command of a user's procedure,
 * and what replaces it in the sandbox, such as `{ 'vault-a.acme.internal': 'vault-1' }`.
 */
export type Values = Readonly<Record<string, string>>

const SECRET_NAME = /token|key|secret|pass|credential|share/i
/** A word of 8 or more letters and digits that has both, or the password in a URL. */
const SECRET_VALUE = /(?=[a-z]*\d)(?=\d*[a-z])[a-z\d]{8}|:\/\/[^/\s]*:[^/\s]*@/i

/**
 * The values that are masked in all output. Masking every value would hide each `vault-1`, so a secret
 * is recognized by its name or by its form. The longest comes first, because one may contain another.
 */
export const secretsIn = (substitutions: Values): readonly Secret[] =>
  Object.entries(substitutions)
    .filter(([name, value]) => SECRET_NAME.test(name) || SECRET_VALUE.test(value))
    .map(([, value]) => value)
    .filter((value) => !/^(true|false|\d{0,3})$/.test(value))
    .toSorted((a, b) => b.length - a.length)
    .map((value) => new Secret(value))

/** Matches at the start of a word that is not the name of a variable. */
const NO_PART_BEFORE = '(?<![\\w.$-]|\\$\\{|\\b(?:for|export|unset|read|local) )'

const isVariable = (name: string): boolean => /^[A-Za-z_]\w*$/.test(name)

/** The substitutions that the shell also gets as variables. */
export const exportsOf = (values: Values): readonly (readonly [name: string, value: string])[] =>
  Object.entries(values).filter(([name]) => isVariable(name))

/**
 * Applies substitutions to `<name>` and to whole words. A word stays where the text uses it as a
 * variable, and when the procedure has it as `<name>` anywhere.
 */
export function substitute(text: string, values: Values, procedure = text): string {
  const names = Object.keys(values)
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
