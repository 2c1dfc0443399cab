import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { writeProject } from '../../tests/support/write-quarter.ts'
import { findDamagedScripts, findLookalikes } from './scripts.ts'

const CRLF = '#!/bin/sh\r\ndate\r\n'
const PYTHON = '#!/usr/bin/python3\r\nprint(1)\r\n'

test.for<[command: string, files: Record<string, string>, place?: string]>([
  ['bash a.sh', { 'a.sh': 'date\ndate\r\n' }, 'a.sh:2'],
  ['ssh vault-1 bash -s < a.sh', { 'a.sh': CRLF }, 'a.sh:1'],
  ['./a.sh', { 'a.sh': '. "$HERE/b.env"\n', 'b.env': '# b\r\nA="b"\r\n' }, 'b.env:2'],
  ['sudo ./a.py', { 'a.py': PYTHON }, 'a.py:1'],
  ['./a.sh', { 'a.sh': '# a\rdate\r' }, 'a.sh:1'],
  ['python3 a.py', { 'a.py': PYTHON }],
  ['vault policy write a a.hcl', { 'a.hcl': 'path "a" {}\r\n' }],
  ['./a.sh', { 'a.sh': "# a\r\ncat <<END\nGET /\r\nEND\necho 'a\r\n'\n" }],
  ['# once ./a.sh\ndate', { 'a.sh': CRLF }],
  ["date # it's like a.sh", { 'a.sh': CRLF }],
  ['./b.sh', { 'b.sh': 'date # replaces a.sh\n', 'a.sh': CRLF }],
  ['echo "step # 1"; ./a.sh # now', { 'a.sh': CRLF }, 'a.sh:1'],
  ['sh a.sh', { 'a.sh': 'tail -n +3 "$0" | tar xz\nexit 0\n\x1F\b\0a\r\n(\r' }],
  ['sh a.sh', { 'a.sh': 'date\nexit 0\r\n\x1F\b\0' }, 'a.sh:2'],
  ['dos2unix a.sh && ./a.sh', { 'a.sh': CRLF }],
  ["tr -d '\\r' < a.sh | bash", { 'a.sh': CRLF }],
])('%j with the files %j is refused at %s', ([command, files, place]) => {
  const folder = newFolder()
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  expect(findDamagedScripts([command], folder)).toEqual(
    place ? [expect.stringMatching(`${place}: .*CRLF`)] : [],
  )
})

test.each(['date # it’s late', 'echo "Done – don’t stop"', 'vault kv put a name=Jürgen'])(
  '%s has no wrong character',
  (code) => expect(findLookalikes(code)).toEqual([]),
)

async function dryRun(command: string) {
  const files = { 'start-nodes.md': `# Start\n\n\`\`\`sh\ndate\n${command}\n\`\`\`\n` }
  const project = writeProject(newFolder(), { runbook: { folder: '.' }, files })
  const { status, stdout, stderr } = await callDrill([
    'run',
    'leader-crash',
    '--dry-run',
    '--project',
    project,
  ])
  return { status, printed: (stdout + stderr).replaceAll(/\s+/g, ' ') }
}

test.each([
  ['vault status –format=json', 'a typographic dash (U+2013)', 0],
  ['ssh vault-1 "vault status —format=json"', 'a typographic dash (U+2014)', 0],
  ['name=“shop”', 'a typographic quote (U+201C)', 0],
  ["echo '{“a”: 1}' | jq .", 'a typographic quote (U+201C)', 0],
  ['vault operator\u00A0members', 'a non-breaking space (U+00A0)', 0],
  ['vault\u00A0status', 'a non-breaking space (U+00A0)', 64],
])('the dry run of %s names %s', async (command, name, exitCode) => {
  const { status, printed } = await dryRun(command)
  expect(printed).toContain(`start-nodes.md:5: the command has ${name}`)
  expect(printed).not.toContain('Debian')
  expect(status).toBe(exitCode)
})

test.each([
  ['substitutions', `echo ${'$(echo '.repeat(5000)}${')'.repeat(5000)}`],
  ['subshells', `${'( '.repeat(100)}date${' )'.repeat(100)}`],
  ['sums', `echo $((1${' + 1'.repeat(5000)}))`],
  ['wrappers', `${'sudo '.repeat(5000)}date`],
])('nested %s are refused with their line', async (_, command) => {
  const { status, printed } = await dryRun(command)
  expect(printed).toMatch(/start-nodes.md:\d: .*nested more than 64 levels/)
  expect(status).toBe(64)
})
