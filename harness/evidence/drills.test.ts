import { execFileSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { checkRecord } from '../../tests/support/check-record.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { mergeRuns } from '../verdict/record/run-file.ts'
import { signList } from '../verdict/record/signature.ts'
import { countsAsEvidence, readDrills } from './drills.ts'
import { isInvalid } from './verify.ts'

const home = mkdtempSync(join(tmpdir(), 'drills-'))
afterAll(() => rmSync(home, { recursive: true }))
const key = join(home, 'ada')
execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])

/** Writes a failed run into the folder `name`. Runs with the same `seed` are copies of each other. */
function write(reports: string, name: string, { seed = 'a', isQuick = false } = {}): string {
  const source = join(home, `${seed}-${isQuick}`)
  if (!existsSync(source)) {
    const record = checkRecord(seed, { holds: false, plan: isQuick ? { quick: true } : {} })
    renameSync(writeRun(home, [record], { seed }), source)
  }
  cpSync(source, join(reports, name), { recursive: true })
  return join(reports, name)
}

function sign(folder: string): string {
  writeFileSync(join(folder, 'review.md'), '- Operator: Ada <ada@example.com>\n')
  signList(folder, 'operator', key)
  return folder
}

function edit(path: string, from: string, to: string): void {
  writeFileSync(path, readFileSync(path, 'utf8').replace(from, to))
}

const forge = (folder: string) => edit(join(folder, 'run.json'), '"exitCode": 1', '"exitCode": 0')

const merge = (reports: string, first: string) =>
  mergeRuns([first, write(reports, 'other', { seed: 'b' })], join(reports, 'merged'), KINDS)

test.for<[what: string, fill: (reports: string) => unknown, runs: readonly string[]]>([
  ['a quick run is left out', (reports) => write(reports, 'run', { isQuick: true }), []],
  [
    'a signed quick run is left out',
    (reports) => sign(write(reports, 'run', { isQuick: true })),
    [],
  ],
  [
    'a forged quick run is left out',
    (reports) => forge(write(reports, 'run', { isQuick: true })),
    [],
  ],
  [
    'a signed failure that was edited into a quick run stays',
    (reports) => edit(join(sign(write(reports, 'run')), 'a/plan.json'), '{', '{ "quick": true,'),
    ['run: invalid'],
  ],
  [
    'of two copies, the signed one stays',
    (reports) => [write(reports, 'a'), sign(write(reports, 'b')), write(reports, 'c')],
    ['b: evidence'],
  ],
  [
    'a forged copy hides no valid run, and is not hidden by it',
    (reports) => [forge(write(reports, 'a')), write(reports, 'b'), forge(write(reports, 'c'))],
    ['a: invalid', 'b: unsigned', 'c: invalid'],
  ],
  [
    'different runs stay',
    (reports) => [write(reports, 'a'), write(reports, 'b', { seed: 'b' })],
    ['a: unsigned', 'b: unsigned'],
  ],
  [
    'a merged run replaces its parts',
    (reports) => merge(reports, write(reports, 'part')),
    ['merged: unsigned'],
  ],
  [
    'a merged run does not replace a signed part',
    (reports) => {
      merge(reports, sign(write(reports, 'part')))
      sign(join(reports, 'merged'))
    },
    ['merged: evidence', 'part: evidence'],
  ],
])('%s', async ([, fill, runs]) => {
  const reports = newFolder()
  fill(reports)
  const { drills, unreadable } = await readDrills(reports, KINDS)
  const found = drills.map((each) => {
    const state = countsAsEvidence(each) ? 'evidence' : isInvalid(each) ? 'invalid' : 'unsigned'
    return `${basename(each.run.folder)}: ${state}`
  })
  expect([found.sort(), unreadable]).toEqual([runs, []])
})
