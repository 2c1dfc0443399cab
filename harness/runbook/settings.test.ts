import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { findProcedure } from './find-procedure.ts'

const SOURCE = '. ~/runbook/start.sh mine'

/** The step is in line 8. */
const inOurFormat = (command: string, opening = SOURCE) =>
  `# Mine\n## Before you start\n\`\`\`sh\n${opening}\n\`\`\`\n## Procedure\n\n1. Run it\n\n   \`\`\`sh\n   true\n   ${command}\n   \`\`\`\n`

function find(markdown: string, library?: string) {
  const folder = mkdtempSync(join(tmpdir(), 'settings-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'mine.md'), markdown)
  if (library !== undefined) writeFileSync(join(folder, 'settings.sh'), library)
  return () => findProcedure(join(folder, 'mine.md'))
}

test.each([
  ['slow=vault-1', 'slow'],
  ['first=1 port=2', 'port'],
  ['for unit in a b; do echo $unit; done', 'unit'],
  ['read -r first data < file', 'data'],
  ['export region=eu-west-1', 'region'],
  ['f() { local nodes; check status; }', 'nodes'],
  ['f() { local bucket=a; check choose-backup; }', 'bucket'],
])('"%s" is refused', (command, name) => {
  expect(find(inOurFormat(command))).toThrow(`mine.md:8: the procedure overwrites "${name}"`)
})

test.each(['slow=10 check healthy', 'stuck=1', 'export AWS_REGION=a'])(
  '"%s" is allowed',
  (command) => expect(find(inOurFormat(command))).not.toThrow(),
)

test('the first block is checked too', () => {
  expect(find(inOurFormat('true', `${SOURCE}; slow=a`))).toThrow(
    'mine.md:1: the procedure overwrites',
  )
})

test('a procedure that does not source start.sh may use any name', () => {
  expect(find(inOurFormat('slow=a', 'true'))).not.toThrow()
})

test("the settings are those of the user's copy", () => {
  expect(find(inOurFormat('team=a'), 'team=b\n')).toThrow('the procedure overwrites "team"')
})

test.each([
  ['primary_region=eu-west-1', 'the sandbox has primary_region=us-east-1. Change site.region'],
  ['backup_key=alias/acme-backups', 'Change backups.kms-alias'],
  ['backup_prefix=raft/', 'Change backups.location'],
  ['seal_type=shamir', 'settings.sh:1: seal_type is "shamir"'],
])('a copy with %s is refused, because the project says otherwise', (line, message) => {
  expect(find(inOurFormat('true'), line)).toThrow(message)
})
