import { rmSync } from 'node:fs'
import { onTestFinished, test } from 'vitest'
import { callDrill } from '../support/call-drill.ts'
import { expectAnswer, needsContainers, prepareCase, readCases, titleOf } from './cases.ts'

/** Splits at spaces outside of double quotes. */
const wordsOf = (command: string): readonly string[] =>
  [...command.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word)

for (const run of readCases().filter((each) => !needsContainers(each))) {
  test(titleOf(run), async () => {
    const [before, copy] = [process.cwd(), prepareCase(run)]
    onTestFinished(() => {
      process.chdir(before)
      rmSync(copy, { recursive: true })
    })
    process.chdir(copy)
    expectAnswer(run, await callDrill(wordsOf(run.command)))
  })
}
