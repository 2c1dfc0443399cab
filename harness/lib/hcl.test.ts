import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { HclError, readHcl } from './hcl.ts'

/** `FUZZ_RUNS=3000` searches longer, with a new seed. */
const { FUZZ_RUNS } = process.env
const SEARCH = FUZZ_RUNS ? { numRuns: Number(FUZZ_RUNS) } : { numRuns: 300, seed: 1 }

const OPEN = '${'
const piece = fc.oneof(
  fc.constantFrom(...'{}[],=:"\\\n #', OPEN, `${OPEN}}`, `${OPEN}"}`, '/*', '*/', '<<A\n', '\nA'),
  fc.constantFrom('a ', 'a = ', 'a = "', 'a {', 'a = [', '"a":', '{},', 'a = 1\n', '1', 'true'),
  fc.string({ unit: 'binary', maxLength: 3 }),
)
const repeated = fc
  .tuple(piece, fc.constantFrom(1, 1, 1, 2, 60, 20_000))
  .map(([text, times]) => text.repeat(times))
const start = fc.constantFrom('', '{', 'a = ', 'a = "', 'a = [', 'a {')

test('any text gives settings, or a short error with its line', () => {
  const property = fc.property(start, fc.array(repeated), (first, rest) => {
    const text = first + rest.join('')
    try {
      readHcl(text)
    } catch (error) {
      if (!(error instanceof HclError)) throw error
      expect(error.line).toBeLessThanOrEqual(text.split('\n').length)
      expect(error.message.length).toBeLessThan(200)
    }
  })
  return fc.assert(property, SEARCH)
})

test('a configuration in JSON keeps its values', () => {
  const name = fc.stringMatching(/^[a-z_]{1,8}$/)
  const scalar = fc.oneof(fc.integer(), fc.boolean(), fc.stringMatching(/^[a-z"\\{}#/* ]*$/))
  const config = fc.dictionary(name, fc.oneof(scalar, fc.dictionary(name, scalar)))
  const property = fc.property(config, (json) => {
    const values = Object.values(json).flatMap((each) =>
      typeof each === 'object' ? Object.values(each) : each,
    )
    const read = readHcl(JSON.stringify(json)).settings.flatMap((each) => each.settings ?? each)
    expect(read.map(({ value }) => JSON.parse(String(value)))).toEqual(values)
  })
  return fc.assert(property, SEARCH)
})

test.each([
  ['deep lists', `a = ${'['.repeat(20_000)}`, /nested/],
  ['deep blocks', 'a {'.repeat(20_000), /nested/],
  ['deep labels', `${'a '.repeat(20_000)}{}`, /nested/],
  ['interpolations in an open string', `a = "${`${OPEN}}`.repeat(1000)}`, /not closed/],
  ['20 MB of text', ' '.repeat(20e6), /larger than/],
])('a file with %s is refused', (_, text, problem) => {
  expect(() => readHcl(text)).toThrow(problem)
})

test.each([`"${OPEN}env("A")}"`, `"${OPEN}a}"`])('%s is one string', (value) => {
  expect(readHcl(`a = ${value}`).settings).toEqual([{ name: 'a', labels: [], value, line: 1 }])
})

const withSetting = (text: string) => `ui = true\n${text}\n`
const inJson = (text: string) => `{ "ui": true,\n${text}\n}`

// Vault 2.0.1 and OpenBao 2.7.2 refuse each of these with a syntax error.
test.each([
  [withSetting('\uFEFFa = 1'), 'a byte order mark (U+FEFF)'],
  [withSetting('a =\u00A01'), 'a non-breaking space (U+00A0)'],
  [withSetting('a = 1\u200B'), 'an invisible character (U+200B)'],
  [withSetting('a = “x”'), 'a typographic quote (U+201C)'],
  [withSetting('a = "x”'), 'a typographic quote (U+201D)'],
  [withSetting('a = –1'), 'a typographic dash (U+2013)'],
  [withSetting('\f'), '(U+000C)'],
  [withSetting("a = 'x'"), 'double quotes'],
  ...['True', 'null', '+1', '1.2.3', '089'].map((value) => [
    withSetting(`a = ${value}`),
    'must be a number',
  ]),
  [withSetting('"a": 1'), '"=" is missing'],
  [withSetting('a "b" = {}'), 'has no "="'],
  [withSetting('a = [1 2]'), 'a comma'],
  [withSetting('1a = 1'), 'expected a setting'],
  [withSetting('a = "C:\\data"'), 'unknown escape'],
  [withSetting(`a = "${OPEN}x"`), 'not closed'],
  [withSetting('a = <<E\nx\nE }'), 'end marker'],
  [inJson('// c\n"a": 1'), 'JSON has no comments'],
  [`\n// c\n${inJson('"a": 1')}`, 'JSON has no comments'],
  [inJson('a: 1'), 'expected a setting'],
  [inJson('"a" = 1'), '":" is missing'],
  [inJson('"a": "\\/"'), 'unknown escape'],
  [inJson('"a": [null]'), 'null'],
])('%j is refused, as by the servers', (text = '', problem = '') => {
  expect(() => readHcl(text)).toThrow(new RegExp(`^line 2: .*${RegExp.escape(problem)}`))
})

// Both servers load each of these.
test.each([
  ...[
    'a = 1 # “b”\u00A0\u2028 c d',
    'a = "x\u00A0y"',
    'a = [1,,2,]',
    'a = [[1] [2]]',
    'a = .5',
  ].map(withSetting),
  ...['a = 1\r', 'a = <<-E\n x\n E', 'a = <<E\nE', 'ü.b-c = 0x1F,', 'a b {}'].map(withSetting),
  ...['"a": 1,', '"a": null', '"a": [1 2]'].map(inJson),
])('%j is read', (text) => {
  expect(readHcl(text).settings).toHaveLength(2)
})

test('a list of 200,000 blocks is read', () => {
  expect(readHcl(`a = [${'{},\n'.repeat(200_000)}] b = 1`).settings.at(-1)?.line).toBe(200_001)
})

test.each(['"a": 1\n"b": 2', `"a": "${OPEN}x"`])('damaged JSON with %j is refused', (text) => {
  expect(() => readHcl(inJson(text))).toThrow(/^line [23]: .*(comma|not closed)/)
})
