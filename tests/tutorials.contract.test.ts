/**
 * Executes docs/tutorials in one folder, which starts with the packed file, a snapshot and its keys.
 * When a page is out of date, the failure shows what the command prints now.
 */

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { CHECKOUT } from './support/checkout.ts'
import { shell } from './support/run-shell.ts'
import { PACK } from './support/test-images.ts'

const home = mkdtempSync(join(tmpdir(), 'tutorials-'))
const project = join(home, 'dr')
const ENVIRONMENT = `export HOME=${home} PATH=${home}/bin:$PATH npm_config_prefix=${home} npm_config_offline=true`
const type = (command: string) => shell(`${ENVIRONMENT}\n${command}`, project)

beforeAll(async () => {
  mkdirSync(project)
  await shell(`${PACK}; node "$CHECKOUT/tests/support/save-snapshot.ts"`, project)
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
    .replaceAll(/#(( | – )?#)+/g, '#')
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

test('the CI job finds the package in the folder', () => {
  const { env } = parse(readFileSync(join(project, '.github/workflows/vault-drill.yml'), 'utf8'))
  expect(existsSync(join(project, env.PACKAGE))).toBe(true)
})

test('another installation verifies the archive', async () => {
  const verify = '"$CHECKOUT/drill" evidence verify quarter.tar.gz --signers allowed_signers'
  expect(await shell(verify, project)).toContain('the report follows from 3 signed runs')
})
