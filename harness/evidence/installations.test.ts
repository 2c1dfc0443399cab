import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { judgeRun } from '../../tests/support/judge-run.ts'
import { keptRuns, readKeptRun } from '../../tests/support/kept-run.ts'
import { startedAt, writeRun } from '../../tests/support/write-run.ts'
import { DRILL } from '../drill/kind.ts'
import type { DrillRecord } from '../drill/record/plan.ts'
import { readCodeVersion } from '../lib/code-version.ts'
import { signList } from '../verdict/record/signature.ts'
import { toStoredVerdict } from '../verdict/record/verdict.ts'
import { signRun } from './sign.ts'
import { verifyRun } from './verify.ts'

const home = mkdtempSync(join(tmpdir(), 'installations-'))
const key = join(home, 'key')
let signed = ''

// The run is from this commit, so it gets the strictest comparison.
beforeAll(async () => {
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
  const record = startedAt('2026-01-18T02:00:00.000Z', readKeptRun('full-restore'))
  signed = writeRun(home, [record], { code: readCodeVersion() })
  await signRun(signed, [DRILL], { key, role: 'operator', name: 'Ada <ada@example.com>' })
}, 60_000)

afterAll(() => rmSync(home, { recursive: true }))

/** Edits files in a copy of the run, and signs the copy with the same key. */
function signEdited(files: readonly string[], from: string, to: string): string {
  const copy = mkdtempSync(join(home, 'copy-'))
  cpSync(signed, copy, { recursive: true })
  for (const file of files) {
    const text = readFileSync(join(copy, file), 'utf8')
    expect(text).toContain(from)
    writeFileSync(join(copy, file), text.replaceAll(from, to))
  }
  signList(copy, 'operator', key)
  return copy
}

/** Returns a run that another commit has made. */
async function signAsOtherVersion(): Promise<string> {
  const record = startedAt('2026-01-18T02:00:00.000Z', readKeptRun('full-restore'))
  const folder = writeRun(mkdtempSync(join(home, 'other-')), [record])
  await signRun(folder, [DRILL], { key, role: 'operator', name: 'Ada <ada@example.com>' })
  return folder
}

test('code with other wording accepts a record', async () => {
  const judge = (record: DrillRecord) => {
    const verdict = DRILL.judge(record)
    const objectives = verdict.objectives.map((each) => ({ ...each, label: 'a', measured: 'b' }))
    return { ...verdict, objectives, because: 'Reworded.' }
  }
  const copy = await signAsOtherVersion()
  const { run } = await verifyRun(copy, [{ ...DRILL, judge }])
  expect(run).toMatchObject({ problems: [], scenarios: [{ verdict: { because: 'Reworded.' } }] })
})

test.each([
  ['a number', 'met', false],
  ['a result', 'missed', true],
] as const)(
  'a judge that corrects %s calls no honest run wrong',
  async (_, result, isOtherResult) => {
    const judge = (record: DrillRecord) => {
      const verdict = DRILL.judge(record)
      const objectives = verdict.objectives.map((each) =>
        each.label === 'RTO' ? { ...each, result, value: (each.value ?? 0) + 1 } : each,
      )
      return { ...verdict, objectives }
    }
    const { run, revisions } = await verifyRun(await signAsOtherVersion(), [{ ...DRILL, judge }])
    expect(run.problems).toEqual([])
    expect(revisions).toMatchObject([{ subject: 'full-restore: RTO', isOtherResult }])
    expect(revisions[0]?.stored).not.toBe(revisions[0]?.derived)
  },
)

test.each([
  ['result', 'full-restore/verdict.json', '"met"', '"missed"'],
  ['number', 'full-restore/verdict.json', '"writesLost": 180', '"writesLost": 0'],
  ['caveat', 'full-restore/verdict.json', 'rpo-assumed', 'actions-not-seen'],
])('an edited %s is detected, even under a valid signature', async (_, file, from, to) => {
  const { run } = await verifyRun(signEdited([file], from, to), [DRILL])
  expect(run.problems).toEqual([{ kind: 'invalid', text: expect.stringContaining(file) }])
})

test.each(keptRuns())('the stored verdict of %s has no wording of a judge', (name) => {
  const record = readKeptRun(name)
  const recorded = JSON.stringify([record.plan, record.events])
  const texts = JSON.stringify(toStoredVerdict(judgeRun(record))).match(/"([^"\\]|\\.)*"/g) ?? []
  expect(texts.filter((text) => text.includes(' ') && !recorded.includes(text))).toEqual([])
})
