import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { getPinned } from '../../harness/lib/packages/recipe.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { newFolder } from '../support/new-folder.ts'
import { findPythonProblems, REQUIREMENTS } from './python.ts'

test('Ruff and mypy accept each new Python file', async () => {
  expect((await findPythonProblems(CHECKOUT)).join('\n')).toBe('')
})

const UNTYPED = 'def double(number):\n    return 2 * number\n'
const SHEBANG = '#!/usr/bin/env python3\n'

test.for<[string, Record<string, string>, RegExp[]]>([
  ['an unused import', { 'examples/a.py': 'import os\n' }, [/F401/]],
  ['a wrong format', { 'tests/a.py': 'print( 1 )\n' }, [/ruff.* format .*\+print\(1\)/s]],
  ['source without annotations', { 'harness/a.py': UNTYPED }, [/no-untyped-def/]],
  ['a test without annotations', { 'tests/a.py': UNTYPED, 'harness/test_a.py': UNTYPED }, []],
  [
    'a program without a suffix, in a hidden folder',
    { '.ci/a-b': `${SHEBANG}import os\n\nsize: int =  ""\n` },
    [/F401/, /ruff.* format /, /\[assignment\]/],
  ],
  [
    'new source that calls an older file',
    {
      'runbook/bin/checks/nodes.py': `import os\n${UNTYPED}`,
      'runbook/bin/checks/a.py': 'from .nodes import double\n\nprint(double(1))\n',
    },
    [],
  ],
  ['a file that Git ignores', { 'node_modules/a.py': 'import os\n' }, []],
])('the checks judge %s', async ([, files, expected]) => {
  const root = newFolder()
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(join(root, dirname(path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  expect(await findPythonProblems(root)).toEqual(expected.map((it) => expect.stringMatching(it)))
})

test.for(['ruff', 'mypy'])('the lock file has the %s of versions.env', (name) => {
  const version = getPinned(`${name.toUpperCase()}_VERSION`)
  expect(readFileSync(REQUIREMENTS, 'utf8')).toContain(`\n${name}==${version} `)
})
