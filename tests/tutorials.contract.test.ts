/** Executes docs/tutorials against the packed file, in one empty folder. */

import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { CHECKOUT } from './support/checkout.ts'
import { installPackage } from './support/install-package.ts'
import { shell } from './support/run-shell.ts'

const home = mkdtempSync(join(tmpdir(), 'tutorials-'))
const project = join(home, 'dr')
const type = (command: string) =>
  shell(`export HOME=${home} PATH=${home}/node_modules/.bin:$PATH\n${command}`, project)

beforeAll(async () => {
  await installPackage(home)
  mkdirSync(project)
  await shell('node "$CHECKOUT/tests/support/save-snapshot.ts"', project)
})
afterAll(async () => {
  await type('vault-drill down')
  rmSync(home, { recursive: true })
})

/** Removes what differs between two runs: numbers, with their units, and the width of columns. */
const normalize = (line: string): string =>
  line
    .replaceAll(/\S*\d\S*( (ms|s|min|kB)\b)?/g, '#')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/#( #)+/g, '#')
    .trim()

test.for(['backup', 'disaster', 'nightly', 'evidence'])(
  'each command of %s.md prints what the page shows',
  async (name) => {
    const page = readFileSync(join(CHECKOUT, `docs/tutorials/${name}.md`), 'utf8')
    const steps = [...page.matchAll(/^\$ (.*)\n((?:(?!\$ |```).*\n)*)/gm)]
    expect(steps).not.toEqual([])
    for (const [, command = '', shown = ''] of steps) {
      const printed = await type(command)
      const lines = new Set(printed.split('\n').map(normalize))
      const missing = shown
        .split('\n')
        .filter((line) => /[^\s…]/.test(line) && !lines.has(normalize(line)))
      const seen = { missing, isSilent: printed === '' }
      expect.soft(seen, `$ ${command}\n${printed}`).toEqual({ missing: [], isSilent: shown === '' })
    }
  },
)

test('another installation verifies the archive', async () => {
  const verify = '"$CHECKOUT/drill" evidence verify quarter.tar.gz --signers allowed_signers'
  expect(await shell(verify, project)).toContain('the report follows from 3 signed runs')
})
