import { globSync, readFileSync } from 'node:fs'
import { relative, resolve } from 'node:path'
import { expect, test } from 'vitest'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { shell } from '../support/run-shell.ts'

test('shellcheck', async () => {
  const scripts = findShellScripts()
  expect(scripts).toEqual(expect.arrayContaining(['drill', '.ci/run', 'runbook/start.sh']))
  await shell(`shellcheck ${scripts.map(shellQuote).join(' ')}`, CHECKOUT)
})

/** Paths, relative to the repository, of all `*.sh` and all files whose `#!` line names a shell. */
function findShellScripts(): readonly string[] {
  const patterns = [
    '*',
    '{.ci,compose,docs,fixtures,harness,load,runbook,scenarios,scripts,trading-platform,tests}/**',
  ]
  return globSync(patterns, { cwd: CHECKOUT, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => resolve(CHECKOUT, parentPath, name))
    .filter((path) => path.endsWith('.sh') || /^#!.*\b(ba)?sh\b/.test(readFileSync(path, 'latin1')))
    .map((path) => relative(CHECKOUT, path))
}
