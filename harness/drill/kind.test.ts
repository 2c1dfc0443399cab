import { expect, test } from 'vitest'
import type { ScenarioRun } from '../report/run-kind.ts'
import { DRILL } from './kind.ts'
import type { Plan } from './record/plan.ts'

const [A, B] = ['a/mine.scenario.ts', 'b/mine.scenario.ts']

test.for<[what: string, files: string[], given: string[], expected: string[]]>([
  ['one file', ['a/other.scenario.ts', A], [], [`${A}:two`]],
  ['a k6 script of the same name', [A, 'load/mine.js'], [], [`${A}:two`]],
  ['a file without ".scenario"', ['mine.ts', 'load/mine.js'], ['mine.ts'], ['mine.ts:two']],
  ['two files of the project', [A, B], [], ['mine:two']],
  ['a file of the project and a given file', [A, B], [`${B}:two`], [`${B}:two`]],
  ['two given files', [A, B], [A, B], [`${A}:two`, `${B}:two`]],
])("the command that repeats a user's scenario loads it, with %s", ([, files, given, expected]) => {
  const run = { userScenarios: ['mine:two'], options: ['run', ...given] }
  const scenario = {
    entry: { name: 'mine:two' },
    plan: { run, product: 'vault', seed: 'a', changes: [] },
    verdict: { result: 'passed' },
  } as unknown as ScenarioRun<Plan>
  const inputs = Object.fromEntries(files.map((file) => [file, '']))
  expect(DRILL.listArguments(scenario, inputs).join(' ')).toBe(
    `run ${expected.join(' ')} --product vault --seed a`,
  )
})
