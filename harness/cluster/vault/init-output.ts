import { Secret } from '../../lib/secret.ts'

/** A Shamir share has 33 bytes, and an unsplit key has 32. */
const IN_BASE64 = /(?<![\w+/.-])(?:[A-Za-z\d+/]{44}|[A-Za-z\d+/]{43}=)(?![\w+/=-])/g
const IN_HEX = /(?<!\w)[\da-f]{64}(?:[\da-f]{2})?(?!\w)/g
const ROOT_TOKEN = /(?:root|vault)[ _]token"?\s*[:=]\s*["']?([^\s"',]+)/gi

/** Extracts unseal or recovery keys from a text, such as any output format of `operator init`. */
export const extractKeys = (text: string): readonly Secret[] =>
  (text.match(IN_BASE64) ?? text.match(IN_HEX) ?? []).map((key) => new Secret(key))

/** Extracts the root token from the output of `operator init`. Returns `[]` if there is none. */
export const extractRootTokens = (printed: string): readonly Secret[] =>
  [...printed.matchAll(ROOT_TOKEN)].map(([, token = '']) => new Secret(token))

/** Parses a list of secrets: a JSON array, or words separated by spaces, commas or quotes. */
export const parseSecretList = (text: string): readonly Secret[] =>
  (text.match(/[^\s",[\]]+/g) ?? []).map((word) => new Secret(word))
