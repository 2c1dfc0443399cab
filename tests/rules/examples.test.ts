import { expect, test } from 'vitest'
import { listExamples, readPage } from './pages.ts'
import { RUNNERS, runExample } from './runners.ts'

const EXAMPLES = listExamples()

for (const { page, name, cells, below } of EXAMPLES) {
  test(`${page}: ${cells.join(' | ')}`, () => {
    const computed = runExample(name, cells, below)
    expect(computed).toEqual(cells.slice(-computed.length))
  })
}

test('each kind of example is on a page', () => {
  expect(new Set(EXAMPLES.map(({ name }) => name))).toEqual(new Set(Object.keys(RUNNERS)))
})

test('the explanation of the results has at most 1,500 words', () => {
  expect(readPage('explanations/results.md').match(/\S+/g)?.length).toBeLessThanOrEqual(1500)
})
