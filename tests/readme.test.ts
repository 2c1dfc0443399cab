import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { expect, test } from 'vitest'
import { describeSummary } from '../harness/cli/print-summary.ts'
import { inNewFolder } from '../harness/cluster/snapshot/unpack.ts'
import { readCatalogue } from '../harness/drill/plan/catalogue.ts'
import { CHECKOUT } from './support/checkout.ts'
import { writeSampleRun } from './support/sample-run.ts'

const read = (file: string) => readFileSync(join(CHECKOUT, file), 'utf8')
const findBlock = (language: string) =>
  read('README.md').split(`\`\`\`${language}\n`)[1]?.split('```')[0]

test('the README shows the source of bad-day, after its imports', () => {
  expect(findBlock('ts')).toBe(read('scenarios/bad-day.scenario.ts').split("'vault-drill'\n\n")[1])
})

test('the README shows what a real run of those steps prints, without its caveats', () =>
  inNewFolder(async (reports) => {
    const run = await writeSampleRun(reports)
    const printed = stripVTControlCharacters(describeSummary(run).join('\n'))
    const shown = printed.replace(/\n\nCaveats:.*\n\n/s, '\n…\n')
    expect(findBlock('console')).toBe(`$ ./drill run bad-day\n${shown}\n`)

    const { steps = [] } = (await readCatalogue([])).scenarios.get('bad-day') ?? {}
    expect(run.scenarios[0]?.plan).toMatchObject({ steps: steps.map(({ title }) => ({ title })) })
  }))
