/** What the installed package contains. `tests/package.contract.test.ts` uses it as a user does. */

import { globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import harness from '../../harness/package.json' with { type: 'json' }
import { CHECKOUT } from '../support/checkout.ts'
import { deadLinksIn } from '../support/dead-links.ts'
import { newFolder } from '../support/new-folder.ts'
import { runShell } from '../support/run-shell.ts'

const INSTALLED = join(dirname(process.env.PACKED as string), 'lib/node_modules/vault-drill')

test('each relative link of its pages has a target in the package', () => {
  // These are templates. `runbook/built-in.test.ts` follows their links after rendering them.
  const pages = globSync('**/*.md', { cwd: INSTALLED, exclude: ['dist/runbook'] })
  expect(pages).toEqual(expect.arrayContaining(['README.md', 'docs/README.md']))
  expect(pages.flatMap((page) => deadLinksIn(join(INSTALLED, page)))).toEqual([])
})

test('it has few files, because npm takes its time for each', () => {
  const entries = globSync('**', { cwd: INSTALLED, withFileTypes: true })
  expect(entries.filter((entry) => entry.isFile()).length).toBeLessThan(2000)
})

test('it has the licenses of its libraries, and of theirs', () => {
  const licenses = readFileSync(join(INSTALLED, 'dist/LICENSES.txt'), 'utf8')
  for (const [name, version] of Object.entries(harness.dependencies)) {
    expect(licenses).toContain(`=\n${name} ${version}\n`)
  }
  expect(licenses).toMatch(/^ssh2 [\d.]+\n[^=]*Permission is hereby granted/m)
})

test('each file of the bundled libraries loads', async () => {
  const cwd = join(INSTALLED, 'dist/node_modules')
  const files = globSync('**/*.{mjs,cjs}', { cwd }).map((file) => join(cwd, file))
  expect(files.length).toBeGreaterThan(20)
  const imports = ['reflect-metadata', ...files].map((file) => `await import('${file}')`)
  const env = { IMPORTS: imports.join('\n') }
  const ended = await runShell('node --input-type=module --eval "$IMPORTS"', cwd, { env })
  expect(ended).toEqual({ status: 0, printed: '' })
})

test('the types of its API are complete, also those of node-vault', async () => {
  const folder = newFolder()
  mkdirSync(join(folder, 'node_modules/@types'), { recursive: true })
  symlinkSync(INSTALLED, join(folder, 'node_modules/vault-drill'))
  symlinkSync(join(CHECKOUT, 'node_modules/@types/node'), join(folder, 'node_modules/@types/node'))
  writeFileSync(
    join(folder, 'steps.mts'),
    `import { step } from 'vault-drill'
step('right', ({ vault }) => vault.read('secret/data/shop'))
step('wrong', ({ vault }) => vault.read(1))`,
  )
  const options = '--noEmit --strict --module nodenext --target esnext --types node'
  const { printed } = await runShell(
    `"$CHECKOUT/node_modules/.bin/tsc" ${options} steps.mts`,
    folder,
  )
  expect(printed).toMatch(/^steps\.mts\(3,\d+\): .*'number' is not assignable.*\n$/)
})
