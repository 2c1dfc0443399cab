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

/** A text of a procedure, and what runs in its place. */
export type Substitution = { readonly written: string; readonly executed: string }

/**
 * Replaces each declared text, in one pass. It is literal, and is not found inside a longer word:
 * `vault-a` is not in `vault-ab`. Where two begin at the same place, the longer one wins.
 * @returns the text for the shell, and each substitution that was applied, once
 */
export function applySubstitutions(
  written: string,
  substitutions: Values,
): { readonly executed: string; readonly applied: readonly Substitution[] } {
  const patterns = Object.keys(substitutions)
    .toSorted((a, b) => b.length - a.length)
    .map((text) => {
      const before = /^\w/.test(text) ? '(?<![\\w-])' : ''
      const after = /\w$/.test(text) ? '(?![\\w-])' : ''
      return before + RegExp.escape(text) + after
    })
  if (patterns.length === 0) return { executed: written, applied: [] }
  const applied = new Map<string, Substitution>()
  const executed = written.replace(new RegExp(patterns.join('|'), 'g'), (found) => {
    const replacement = substitutions[found] ?? found
    applied.set(found, { written: found, executed: replacement })
    return replacement
  })
  return { executed, applied: [...applied.values()] }
}

/** What `drill-secret NAME` prints on every host. `N` counts from 1. */
export const DRILL_SECRETS = {
  'root-token': 'the root token of the original cluster',
  'key-share-N': 'an unseal or recovery key of the original cluster',
  'next-key-share': 'another of these keys at each call, for a prompt in a loop',
  'new-root-token': 'the root token that the procedure has printed last',
  'new-key-share-N': 'one of the keys that the procedure has printed last',
  'next-new-key-share': 'another of these keys at each call',
} as const
