import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { writeRun } from '../../../tests/support/write-run.ts'
import { KINDS } from '../../cli/kinds.ts'
import { DRILL } from '../../drill/kind.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { readRecord } from './read-record.ts'
import { readAttempts } from './run-file.ts'

const record = readKeptRun('made-leader-crash-passed')

/** Writes a run, changes one of its files, and reads all of it. */
async function readChanged(file: string, change: (path: string) => void) {
  const out = mkdtempSync(join(tmpdir(), 'files-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const run = writeRun(out, [record])
  const folder = join(run, record.plan.name)
  change(join(folder, file))
  readAttempts(run, KINDS)
  return readRecord(folder, DRILL)
}

const replace = (old: string | RegExp, text: string) => (path: string) =>
  writeFileSync(path, readFileSync(path, 'utf8').replace(old, text))
const write = (text: string) => (path: string) => writeFileSync(path, text)

test.each([
  ['plan.json', replace('"kind": "recovery"', '"kind": "uptime"'), ': objectives[0].kind: '],
  ['plan.json', replace(/"withinMs": \d+/, '"withinMs": "5s"'), ': objectives[0].withinMs: '],
  ['plan.json', replace(/"format": \d/, '"format": 1, "new": 0'), ': format: 1 is not supported'],
  ['plan.json', write('{ "terraform_version": "1.9" }'), ': format: missing'],
  ['plan.json', write('null'), ': Invalid input: expected object'],
  ['plan.json', write('{ "format": 2, '), ' is not valid JSON'],
  ['verdict.json', replace('"result": "passed"', '"result": "ok"'), ': result: '],
  ['verdict.json', replace('"seed"', '"waived": true, "seed"'), ': Unrecognized key: "waived"'],
  ['events.jsonl', replace(/"format":\d/, '"format":1'), ':1: format: 1 is not supported'],
  ['events.jsonl', replace(/^/, '{"type":"clock","at":0,"utc":"today"}\n'), ':1: utc: '],
  ['events.jsonl', replace(/^/, '{"ty\n'), ':1 is not valid JSON'],
  ['history.jsonl', replace('"outcome":"ok"', '"outcome":true'), ':1: outcome: '],
  ['host.jsonl', write('[]\n'), ':1: Invalid input: expected object'],
  ['load.jsonl.gz', write('no gzip'), ' cannot be read: '],
])('a malformed %s gets an error with the file and the field (%#)', async (file, change, says) => {
  const error = await readChanged(file, change).catch((error) => error)
  expect(error).toBeInstanceOf(WrongInput)
  expect(error.message).toContain(`${file}${says}`)
})

test('an incomplete last line is skipped', async () => {
  const { history } = await readChanged('history.jsonl', (path) => appendFileSync(path, '{"id":'))
  expect(history).toHaveLength(record.history.length)
})
