/** Names what editors, wikis, word processors and Git put in the place of plain text. */

const KINDS: readonly (readonly [pattern: RegExp, name: string, wayOut: string])[] = [
  [/\uFEFF/, 'a byte order mark', 'save the file as UTF-8 without one'],
  [/[\u00A0\u2007\u202F]/, 'a non-breaking space', 'replace it with a plain space'],
  [/[\u2000-\u200A\u205F\u3000]/, 'a typographic space', 'replace it with a plain space'],
  [/[\u00AD\u200B\u200E\u200F\u2028-\u202E\u2060]/, 'an invisible character', 'remove it'],
  [/[\u2010-\u2015\u2212]/, 'a typographic dash', 'replace it with - or --'],
  [/[\u2018-\u201B]/, 'a typographic quote', "replace it with '"],
  [/[\u00AB\u00BB\u201C-\u201F]/, 'a typographic quote', 'replace it with "'],
]

/** Matches a character that looks like a plain one, or like nothing. */
export const LOOKALIKE = new RegExp(KINDS.map(([{ source }]) => source).join('|'))

/** Returns a name such as `a non-breaking space (U+00A0)`, and how to correct the text. */
export function describeCharacter(character: string): { name: string; wayOut: string } {
  const [, kind = 'a character', wayOut = 'remove it'] =
    KINDS.find(([pattern]) => pattern.test(character)) ?? []
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
  return { name: `${kind} (U+${code})`, wayOut }
}

/** The line with which Git begins a merge conflict, and what to say about it. */
export const CONFLICT = {
  marker: /^<{7} /m,
  says: 'a merge conflict begins here; keep one of its versions, and remove the markers',
}
