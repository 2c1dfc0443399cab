import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { RUNBOOK } from './built-in.ts'
import { findProcedure } from './find-procedure.ts'
import { readProcedure } from './procedure.ts'
import { checkSettings } from './settings.ts'

const SOURCE = '. ~/runbook/lib.sh mine'

/** The command is in line 12. */
const inOurFormat = (command: string, opening = SOURCE) =>
  `# Mine\n## Before you start\n\`\`\`sh\n${opening}\n\`\`\`\n## Procedure\n\n1. Run it\n\n   \`\`\`sh\n   true\n   ${command}\n   \`\`\`\n`

function find(markdown: string, library?: string) {
  const folder = mkdtempSync(join(tmpdir(), 'settings-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'mine.md'), markdown)
  if (library !== undefined) writeFileSync(join(folder, 'lib.sh'), library)
  return () => findProcedure(join(folder, 'mine.md'))
}

test.each([
  ['slow=vault-1', 'slow'],
  ['first=1 port=2', 'port'],
  ['for unit in a b; do echo $unit; done', 'unit'],
  ['read -r first data < file', 'data'],
  ['export region=eu-west-1', 'region'],
  ['f() { local nodes; states; }', 'nodes'],
  ['f() { local bucket=a; list_backups; }', 'bucket'],
])('"%s" is refused', (command, name) => {
  expect(find(inOurFormat(command))).toThrow(`mine.md:12: the procedure overwrites "${name}"`)
})

test.each(['override slow=10', 'slow=10 wait_for 1 true', 'stuck=1', 'export AWS_REGION=a'])(
  '"%s" is allowed',
  (command) => expect(find(inOurFormat(command))).not.toThrow(),
)

test('the first block and a free-form procedure are checked too', () => {
  expect(find(inOurFormat('true', `${SOURCE}; slow=a`))).toThrow(
    'mine.md:4: the procedure overwrites',
  )
  expect(find(`# Mine\n\n\`\`\`sh\n${SOURCE}\nslow=a\n\`\`\`\n`, 'slow=1')).toThrow(
    'mine.md:5: the procedure overwrites',
  )
})

test('a procedure that does not source lib.sh may use any name', () => {
  expect(find(inOurFormat('slow=a', 'true'))).not.toThrow()
})

test("the settings are those of the user's copy of lib.sh", () => {
  expect(find(inOurFormat('team=a'), 'team=b\n')).toThrow('the procedure overwrites "team"')
})

test.each(globSync(['*.md', '*/*.md'], { cwd: RUNBOOK }))('%s overwrites no setting', (file) => {
  expect(() => checkSettings(readProcedure(join(RUNBOOK, file)))).not.toThrow()
})
