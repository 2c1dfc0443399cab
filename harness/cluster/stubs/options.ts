import { Unsupported } from './stub.ts'

/**
 * Maps a name for each option of a program to its spellings, separated by spaces. A trailing `=`
 * means that the option takes a value: `{ quiet: '-q --quiet', lines: '-n --lines=' }`.
 */
export type OptionList<Name extends string> = Readonly<Record<Name, string>>

export type Arguments<Name extends string> = {
  /** The values of each option that is given, in order; '' for an option without a value. */
  readonly options: Readonly<Partial<Record<Name, readonly string[]>>>
  readonly operands: readonly string[]
}

/**
 * Parses arguments as getopt does: `-n 5`, `-n5`, `-qn5`, `--lines 5`, `--lines=5` and `--`. A long
 * option may have a single dash, if the list spells it that way.
 * @param program the name in error messages, such as `docker exec`
 * @param until with `operand`, parsing stops at the first operand, as in `sudo`
 * @throws {Unsupported} for an option that is not on the list, or lacks its value
 */
export function readOptions<Name extends string>(
  program: string,
  args: readonly string[],
  list: OptionList<Name>,
  until: 'operand' | 'end' = 'end',
): Arguments<Name> {
  const known = indexSpellings(list)
  const options: Partial<Record<Name, string[]>> = {}
  const operands: string[] = []
  const rest = [...args]
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === '--') break
    if (!/^-./.test(word)) {
      operands.push(word)
      if (until === 'operand') break
      continue
    }
    const [long = ''] = word.split('=')
    const isLong = word.startsWith('--') || (long.length > 2 && known.has(long))
    const spelling = isLong ? long : word.slice(0, 2)
    const option = known.get(spelling)
    const attached = word.slice(isLong ? long.length + 1 : 2)
    if (option === undefined || (isLong && !option.hasValue && word !== long)) {
      const all = known.size === 0 ? 'no options' : `only ${[...known.keys()].join(' ')}`
      throw new Unsupported(`"${program} ${word}" is not supported; the sandbox accepts ${all}`, {
        word,
      })
    }
    if (!option.hasValue && attached !== '') rest.unshift(`-${attached}`)
    const value = !option.hasValue ? '' : word === spelling ? rest.shift() : attached
    if (value === undefined) throw new Unsupported(`"${program} ${word}" needs a value`, { word })
    options[option.name] = [...(options[option.name] ?? []), value]
  }
  return { options, operands: [...operands, ...rest] }
}

function indexSpellings<Name extends string>(list: OptionList<Name>) {
  const rows = (Object.entries(list) as [Name, string][]).flatMap(([name, text]) => {
    const option = { name, hasValue: text.endsWith('=') }
    return text.split(/[ =]/).flatMap((spelling) => (spelling ? [[spelling, option] as const] : []))
  })
  return new Map(rows)
}

/** Returns `word` if it is one of `verbs`. @throws {Unsupported} otherwise */
export function readVerb<Verb extends string>(
  program: string,
  word: string | undefined,
  verbs: readonly Verb[],
): Verb {
  const verb = verbs.find((each) => each === word)
  if (verb !== undefined) return verb
  const what = word === undefined ? `"${program}" without a command` : `"${program} ${word}"`
  throw new Unsupported(`${what} is not supported, only ${verbs.join(', ')}`, { word })
}

/** Parses a count. Returns `undefined` if `word` is missing or `all`. @throws {Unsupported} */
export function readCount(word: string | undefined): number | undefined {
  if (word === undefined || word === 'all') return undefined
  if (/^\d+$/.test(word)) return Number(word)
  throw new Unsupported(`expected a number, found "${word}"`, { word })
}
