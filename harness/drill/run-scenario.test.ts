import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { HEADER } from '../../tests/support/write-run.ts'
import { fingerprint } from '../lib/code-version.ts'
import { NeverHappened } from '../lib/until.ts'
import { DRILL } from './kind.ts'
import { PhaseLog } from './run-scenario.ts'

const ofDocker = (statusCode: number) =>
  Object.assign(new Error(`(HTTP code ${statusCode}) Docker says why`), { statusCode })

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'phase-log-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

/** Gives the events of a run in which this phase takes place. */
async function eventsOf(act: () => Promise<unknown>, folder = newFolder(), inputs = {}) {
  const run = { ...HEADER, id: 'a', number: 1, of: 1, inputs }
  const plan = { ...readKeptRun('bring-up').plan, run }
  writeFileSync(join(folder, 'plan.json'), JSON.stringify(plan))
  const log = new PhaseLog({ kind: DRILL, folder, signal: new AbortController().signal })
  await log.phase('body', 'cluster', act)
  log.close()
  return readFileSync(join(folder, 'events.jsonl'), 'utf8')
}

test.each([
  ['Docker fails', ofDocker(500), 'harness'],
  ['Docker fails while something is awaited', new NeverHappened('', 0, ofDocker(500)), 'harness'],
  ['a container is not there', ofDocker(404), 'cluster'],
  ['a step of a procedure fails', new Error('it is sealed'), 'cluster'],
])('when %s, the record names the cause', async (_, error, blame) => {
  expect(await eventsOf(() => Promise.reject(error))).toContain(`"blame":"${blame}"`)
})

test.each([
  ['a failed assertion fails the run', 'assert.equal(2, 3)', 'cluster', 'assertion', '2 !== 3'],
  ['a programming error is no failure of the cluster', 'undefined.x', 'harness', 'other', "'x'"],
])('in a scenario, %s, with its file and line', async (_, code, blame, kind, says) => {
  const file = join(newFolder(), 'my drill.scenario.mjs')
  const lines = [
    "import assert from 'node:assert/strict'",
    `export const body = async () => ${code}`,
  ]
  writeFileSync(file, lines.join('\n'))
  const { body } = await import(pathToFileURL(file).href)
  const events = (await eventsOf(body))
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  expect(events.find(({ type }) => type === 'error')).toMatchObject({
    blame,
    kind,
    message: expect.stringMatching(`/my drill.scenario.mjs:2: .*${says}`),
  })
})

test.each([
  ['a procedure that was edited during the run', 'start-nodes.md', true],
  ['no record that the run itself has written', 'reports/20260118T020000Z-a/run.json', false],
])('the record names %s', async (_, file, isNamed) => {
  const runbook = newFolder()
  const run = join(runbook, 'reports/20260118T020000Z-a')
  mkdirSync(run, { recursive: true })
  symlinkSync(run, join(runbook, 'reports/latest'))
  const edit = async () => writeFileSync(join(runbook, file), 'new')
  const events = await eventsOf(edit, run, { [runbook]: fingerprint(runbook) })
  expect(events.includes(`${runbook} has changed since the run began`)).toBe(isNamed)
})
