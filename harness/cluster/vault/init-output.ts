import { Secret } from '../../lib/secret.ts'

/** A Shamir share has 33 bytes, and an unsplit key has 32. */
const IN_BASE64 = /(?<![\w+/.-])(?:[A-Za-z\d+/]{44}|[A-Za-z\d+/]{43}=)(?![\w+/=-])/g
const IN_HEX = /(?<!\w)[\da-f]{64}(?:[\da-f]{2})?(?!\w)/g
const ROOT_TOKEN = /(?:root|vault)[ _]token"?\s*[:=]\s*["']?([^\s"',]+)/gi

/** The unseal or recovery keys in a text, such as the output of `operator init` in any format. */
export const keysIn = (text: string): readonly Secret[] =>
  (text.match(IN_BASE64) ?? text.match(IN_HEX) ?? []).map((key) => new Secret(key))

/** The root token that `operator init` has printed, in a list that is empty without one. */
export const rootTokenIn = (printed: string): readonly Secret[] =>
  [...printed.matchAll(ROOT_TOKEN)].map(([, token = '']) => new Secret(token))

/** Secrets separated by spaces, commas or quotes, or in a JSON array. */
export const wordsIn = (text: string): readonly Secret[] =>
  [...text.matchAll(/[^\s",[\]]+/g)].map(([word]) => new Secret(word))
