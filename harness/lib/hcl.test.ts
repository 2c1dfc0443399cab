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

test.each([`"${OPEN}env("A")}"`, `"a${OPEN}b"`, `"${OPEN}a}"`])('%s is one string', (value) => {
  expect(readHcl(`a = ${value}`).settings).toEqual([{ name: 'a', labels: [], value, line: 1 }])
})

test('a list of 200,000 blocks is read', () => {
  expect(readHcl(`a = [${'{},\n'.repeat(200_000)}] b = 1`).settings.at(-1)?.line).toBe(200_001)
})
