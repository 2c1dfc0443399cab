import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { checkRecord } from '../../tests/support/check-record.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { isSigned, signList } from '../verdict/record/signature.ts'
import { buildAudit } from './audit.ts'
import { verifyRun } from './verify.ts'

const home = mkdtempSync(join(tmpdir(), 'review-'))
afterAll(() => rmSync(home, { recursive: true }))
const [key, signers] = [join(home, 'key'), join(home, 'signers')]
execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
writeFileSync(signers, `ada@example.com ${readFileSync(`${key}.pub`)}`)

const GRACE = 'Grace Hopper <grace@example.com>'
const FORM = `# Review

- Operator: Jürgen <ada@example.com>
- Approver:
- Other participants:
- Reason for the drill: quarterly test
- Reported to:

| Finding | Corrective action | Owner | Due date | ID |
| --- | --- | --- | --- | --- |
`
const approving = (lines: string) => FORM.replace('- Approver:', lines)
const withRow = (cells: string) => `${FORM}| The pager did not ring | ${cells} | |\n`

function write(review: string | Buffer): string {
  const folder = writeRun(mkdtempSync(`${home}/`), [checkRecord('one')])
  writeFileSync(join(folder, 'review.md'), review)
  return folder
}

async function sign(review: string | Buffer, ...options: readonly string[]) {
  const folder = write(review)
  const called = await callDrill(['evidence', 'sign', folder, '--key', key, ...options])
  return { ...called, folder, bytes: readFileSync(join(folder, 'review.md')) }
}

const UNCLEAR: readonly [what: string, review: string, says: string][] = [
  ['an approver on the next line', approving(`- Approver:\n  ${GRACE}`), ':5: write one person'],
  ['an approver in a sub-item', approving(`- Approver:\n  - ${GRACE}`), ':5: '],
  ['an approver in lower case', approving(`- approver: ${GRACE}`), ':4: write one person'],
  ['an approver in bold', approving(`- **Approver:** ${GRACE}`), ':4: write one person'],
  ['a second field', approving(`- Approver:\n- Approver: ${GRACE}`), ':5: the field "Approver"'],
  ['an unknown field', approving(`- Approved by: ${GRACE}`), ':4: expected one of the fields'],
  ['an approver in a heading', `${FORM}\n## Approver: ${GRACE}\n`, ':12: this is no field'],
  ['an approver in a comment', `${FORM}\n<!-- ${GRACE} -->\n`, ':12: this is no field'],
  ['a pipe in a cell', withRow('Run `a | b` | Ada | 2027-12-31'), ':11: the row has 6 cells'],
  [
    'a row after an empty line',
    `${FORM}\n| Pager | Repair it | Ada | done | |\n`,
    ':12: the row is outside',
  ],
  ['a text below the table', `${FORM}Grace has approved.\n`, ':11: the row needs'],
  ['other columns', FORM.replace('Owner | Due date', 'Due date | Owner'), ':9: the table must'],
  ['a day before its month', withRow('Repair it | Ada | 02.01.2027'), ':11: write the due date'],
  ['a sprint', withRow('Repair it | Ada | Sprint 42'), ':11: write the due date'],
  ['a day that does not exist', withRow('Repair it | Ada | 2027-02-30'), ':11: write the due'],
  ['a placeholder as the action', withRow('TBD | Ada | done'), ':11: "TBD" is a placeholder'],
  ['a placeholder as the owner', withRow('Repair it | ? | done'), ':11: "?" is a placeholder'],
  ['a thousand nested lists', `${FORM}\n${'- '.repeat(1000)}a\n`, ':12: '],
]

test.for(UNCLEAR)('sign refuses %s, and changes no byte', async ([, review, says]) => {
  const { status, stderr, folder, bytes } = await sign(review, '--operator', 'ada@example.com')
  expect([status, stderr]).toEqual([64, expect.stringContaining(`review.md${says}`)])
  expect([isSigned(folder), bytes.toString()]).toEqual([false, review])
})

/** Returns the row about findings, for a review that an earlier version has signed. */
async function auditStored(review: string, hasEntry = false) {
  const folder = write(review)
  signList(folder, 'operator', key)
  const drill = await verifyRun(folder, KINDS, { signers })
  expect(drill.run.problems).toEqual([])
  const policy = { standards: [], proofs: [], demands: [], forStandards: [], untested: [] }
  const texts = { place: '', cause: 'An old list', action: '', owner: 'Ada', due: 'done' }
  const entries = hasEntry ? [{ ...texts, runs: [drill.run.file.id], differences: [] }] : []
  const period = { since: '2026-01-01', until: '2026-01-31' }
  const [row] = buildAudit([drill], policy, period, { entries }).rows
  return row?.status
}

test.for(UNCLEAR)('a stored review with %s opens, and has an open finding', async ([, review]) => {
  expect(await auditStored(review)).toBe('not met')
})

test.for([
  ['Repair it | Ada | 2027/06/30', 'met'],
  ['TBD | Ada | done', 'met'],
  ['Repair it | Ada | ', 'not met'],
  ['Repair it | Ada | 1 Nov 2025', 'not met'],
] as const)('an entry closes a stored row only if it is unclear: %s', async ([cells, status]) => {
  expect(await auditStored(withRow(cells), true)).toBe(status)
})

test.for(['1 Nov 2026', 'March 1, 2026'])('the stored due date %s keeps counting', async (due) => {
  expect(await auditStored(withRow(`Repair it | Ada | ${due}`))).toBe('met')
})

test('verify does not call an approval unnecessary if a line is unclear', async () => {
  const folder = write(approving(`- approver: ${GRACE}`))
  signList(folder, 'operator', key)
  const verify = ['evidence', 'verify', folder, '--signers', signers]
  const { status, stdout } = await callDrill(verify, { TMPDIR: home })
  expect([status, stdout]).toEqual([0, expect.stringContaining('? unclear: review.md:4')])
  expect(stdout).not.toContain('no approval was required')
})

const WRAPPED = withRow('Run `a \\| b` | Ada | 2027-12-31').replace('test', 'test,\nand a new host')

test.for<[string, Buffer]>([
  ['UTF-8', Buffer.from(WRAPPED)],
  ['UTF-8 from Windows', Buffer.from(`\uFEFF${WRAPPED.replaceAll('\n', '\r\n')}`)],
  ['UTF-16', Buffer.from(`\uFEFF${WRAPPED}`, 'utf16le')],
])('sign prints what it has read in %s, and changes no byte', async ([, review]) => {
  const { stdout, bytes } = await sign(review, '--operator', 'Jürgen <ada@example.com>')
  expect(stdout).toContain(`Operator: Jürgen <ada@example.com>
  Approver: none
  Reason for the drill: quarterly test, and a new host
  Finding: The pager did not ring
    action: Run \`a | b\`; owner: Ada; due: 2027-12-31
✓ signed`)
  expect(bytes.equals(review)).toBe(true)
})

test.for<[string, Buffer, string]>([
  ['Windows-1252', Buffer.from(FORM, 'latin1'), 'review.md:3: a byte'],
  ['UTF-16 and another operator', Buffer.from(`\uFEFF${FORM}`, 'utf16le'), 'write the line'],
])('sign refuses %s, and changes no byte', async ([, review, says]) => {
  const { status, stderr, bytes } = await sign(review, '--operator', 'ada@example.com')
  expect([status, stderr, bytes.equals(review)]).toEqual([64, expect.stringContaining(says), true])
})

test('--operator changes only its own line', async () => {
  const review = `\uFEFF${FORM.replaceAll('\n', '\r\n')}`
  const { bytes } = await sign(review, '--operator', 'Ada <ada@example.com>')
  expect(bytes.toString()).toBe(review.replace('Jürgen', 'Ada'))
})

test('a token in a review of UTF-16 is found', async () => {
  const review = Buffer.from(
    `\uFEFF${FORM.replace('test', 's.Q7dRk2VbN8xTfW3mLzY5cHjA')}`,
    'utf16le',
  )
  expect((await sign(review)).stderr).toContain('there is a secret in review.md')
})
