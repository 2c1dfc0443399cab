import { spawnSync } from 'node:child_process'
import { test } from 'vitest'
import {
  CHECKOUT,
  expectAnswer,
  needsContainers,
  prepareCase,
  readCases,
  titleOf,
} from './cases.ts'

const all = readCases()
const wanted = process.env.DRILL_TEST_NAMES?.split(' ').filter(Boolean) ?? []
const unknown = wanted.find((each) => !all.some(({ name, id }) => each === name || each === id))
if (unknown !== undefined) throw new Error(`there is no case "${unknown}" in tests/cases`)

const chosen = all.filter((run) => {
  return wanted.length > 0
    ? wanted.includes(run.name) || wanted.includes(run.id)
    : needsContainers(run)
})

for (const run of chosen) {
  test(titleOf(run), () => {
    // Through a shell, because commands take keys from file descriptors.
    const script = `exec "$0" "$CHECKOUT/harness/cli.ts" ${run.command}`
    const ended = spawnSync('bash', ['-c', script, process.execPath], {
      cwd: prepareCase(run),
      env: { ...process.env, CHECKOUT, NO_COLOR: '1' },
      encoding: 'utf8',
    })
    expectAnswer(run, ended)
  })
}
