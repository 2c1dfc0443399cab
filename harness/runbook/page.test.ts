import * as fc from 'fast-check'
import markdownIt from 'markdown-it'
import { expect, test } from 'vitest'
import { readParts } from './import/markdown.ts'
import { readProcedure } from './procedure.ts'

/** Generates pages, and compares what may run with what a reader of the rendered HTML sees. */

const indent = (text: string, margin: string) => text.replaceAll(/^/gm, margin)

/** Each `COMMAND` and `TITLE` later gets a number, so that it occurs only once in its page. */
const LEAVES = [
  '```sh\nCOMMAND\n```',
  '~~~sh\nCOMMAND\n```\n\nCOMMAND\n~~~',
  '````sh\nCOMMAND\n    ````\n# COMMAND\n````',
  '```sh\n<!-- COMMAND\n```',
  '```sh\n!!! COMMAND -->\n```',
  '    COMMAND',
  '\tCOMMAND',
  '### TITLE',
  'Text with `<!--` and <!-- a comment -->.',
  '<!-- reviewed -->',
  '[//]: # (\nCOMMAND)',
]

const WRAPPERS: readonly ((content: string) => string)[] = [
  (content) => indent(content, '> '),
  (content) => `- Item\n\n${indent(content, '  ')}`,
  (content) => `1. Item\n${indent(content, '\t')}`,
  (content) => `<details>\n<summary>More</summary>\n\n${content}\n\n</details>`,
  (content) => `<!--\n${content}\n-->`,
  (content) => `  <!-- a --> <!--\n\n${content}\n\n<p>--></p>`,
  (content) => `<template>\n\n${content}\n\n</template>`,
]

const { content } = fc.letrec<{ content: string; block: string }>((tie) => ({
  content: fc
    .tuple(fc.array(tie('block'), { minLength: 1, maxLength: 3 }), fc.constantFrom('\n', '\n\n'))
    .map(([blocks, gap]) => blocks.join(gap)),
  block: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(...LEAVES),
    fc.tuple(fc.constantFrom(...WRAPPERS), tie('content')).map(([wrap, inner]) => wrap(inner)),
  ),
}))

const numbered = content.map((text) =>
  text.replaceAll(/COMMAND|TITLE/g, (word, at) => `${word}-${at}`),
)

async function checkPages(check: (page: string) => void): Promise<void> {
  const settings = { seed: 1, numRuns: Number(process.env.FUZZ_RUNS ?? 300) }
  await fc.assert(fc.property(numbered, check), settings)
}

/** Lists the numbered words in the elements of the rendered page that match `element`. */
function listRendered(markdown: string, element: RegExp): readonly string[] {
  let html = markdownIt({ html: true })
    .render(markdown)
    .replaceAll(/<!--.*?(-->|$)/gs, '')
  const innermost = /<template>(?:(?!<template>).)*?(<\/template>|$)/s
  while (innermost.test(html)) html = html.replace(innermost, '')
  return listWords(html.match(element) ?? [])
}

const CODE = /<pre>.*?<\/pre>/gs
const listWords = (texts: readonly string[]) => texts.join().match(/(COMMAND|TITLE)-\d+/g) ?? []

function listCertainCode(markdown: string): readonly string[] {
  const code = readParts(markdown).filter(({ type, ambiguity }) => type === 'code' && !ambiguity)
  return listWords(code.flatMap(({ lines }) => lines))
}

test('the blocks that may run are exactly those that a reader sees', async () => {
  await checkPages((page) => {
    expect(listCertainCode(page)).toEqual(listRendered(page, CODE))
  })
})

test('each heading that a reader sees is found', async () => {
  await checkPages((page) => {
    const headings = readParts(page).flatMap(({ type, lines }) => (type === 'heading' ? lines : []))
    expect(listWords(headings)).toEqual(expect.arrayContaining([...listRendered(page, /<h3>.*/g)]))
  })
})

test('the built-in format runs exactly the sh blocks that a reader sees', async () => {
  await checkPages((text) => {
    const page = `## Before you start\n\n${text}`
    const seen = listRendered(page, /<code class="language-sh">.*?<\/pre>/gs)
    expect(listWords(readProcedure('a.md', page).before)).toEqual(seen)
  })
})

test('each line of a part has its number in the file', async () => {
  await checkPages((text) => {
    const page = `---\ntitle: DR\n---\n!!! note\n${indent(text, '    ')}\n\n${text}`
    const written = page.split('\n')
    for (const { line, lines } of readParts(page)) {
      for (const [i, text] of lines.entries()) {
        for (const word of listWords([text])) expect(written[line - 1 + i]).toContain(word)
      }
    }
  })
})

test.each(['!!! note "Title"', '???+ tip', '=== "Docker"'])(
  'below %s, indented text has the blocks that it has on its own',
  async (marker) => {
    await checkPages((page) => {
      const note = `${marker}\n\n${indent(page, '    ')}`
      expect(listCertainCode(note)).toEqual(listCertainCode(page))
    })
  },
)

const BLOCK = '```sh\nCOMMAND-1\n```'

test.each([
  ['front matter', `---\n# Ours\nexample: |\n${indent(BLOCK, '  ')}\n---\n`, []],
  [
    'front matter with non-breaking spaces',
    `---\ntitle\u00A0: Restore\u00A0\na: |\n${indent(BLOCK, '  ')}\n---\n`,
    [],
  ],
  ['front matter that ends with dots', `---\na: |\n${indent(BLOCK, '  ')}\n...\n`, []],
  ['text between two rules', `---\nRun this:\n${BLOCK}\n---\n`, ['COMMAND-1']],
  ['an element without display', `<p style="display: none">\n\n${BLOCK}`, []],
  ['a hidden element, after an inner one', `<div hidden><div></div>\n\n${BLOCK}`, []],
  ['an element after a hidden one', `<div hidden></div><div>\n\n${BLOCK}`, ['COMMAND-1']],
  ['an element with "hidden" in a value', `<div title="not hidden">\n\n${BLOCK}`, ['COMMAND-1']],
])('a block in %s gives the commands that a reader sees', (_, page, commands) => {
  expect(listCertainCode(page)).toEqual(commands)
})
