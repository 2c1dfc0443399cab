import { execFileSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import markdownIt from 'markdown-it'
import { afterAll, expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { judgeRun } from '../../tests/support/judge-run.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import { DRILL } from '../drill/kind.ts'
import { renderPages } from '../evidence/sign.ts'
import { verifyRun } from '../evidence/verify.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { renderMetrics } from '../report/metrics.ts'
import { buildOverview } from '../report/overview.ts'
import { type Run, readRun } from '../report/read-run.ts'
import { encodeLink } from '../report/template.ts'
import type { AnyPlan } from '../verdict/record/plan.ts'
import { readRecord } from '../verdict/record/read-record.ts'
import { CommonEvent, hashPlan } from '../verdict/record/record.ts'
import { findTokens } from '../verdict/record/secrets.ts'
import { listRegularFiles } from '../verdict/record/signature.ts'
import { KINDS } from './kinds.ts'

/** Anyone can write a record. For a longer search, set FUZZ_RUNS=5000. */
const FUZZ = { seed: 61, numRuns: Number(process.env.FUZZ_RUNS ?? 20) }

const home = mkdtempSync(join(tmpdir(), 'hostile-records-'))
afterAll(() => rmSync(home, { recursive: true }))

const ORIGINALS = ['made-step-failed', 'made-snapshot-test', 'made-leader-crash-passed'].map(
  (name) => writeRun(home, [readKeptRun<AnyPlan>(name)]),
)

/** Replaces the copy of the test before. */
function copyRun(index = 0) {
  const run = join(home, 'copies/run')
  rmSync(run, { recursive: true, force: true })
  cpSync(ORIGINALS[index] as string, run, { recursive: true })
  const plan = listRegularFiles(run).find((file) => file.endsWith('plan.json')) as string
  return { run, scenario: join(run, dirname(plan)) }
}

const edit = (path: string, change: (text: string) => string) =>
  writeFileSync(path, change(readFileSync(path, 'utf8')))

const ATTACK = '"\'`|\n\n</script><evil>[a](//evil)\u001b]0;\u0007\u009b\u202e\ud800$(evil)'

async function expectEscaped(run: Run): Promise<void> {
  const { 'report.md': markdown = '', ...pages } = await renderPages(run)
  for (const page of [
    ...Object.values(pages),
    markdownIt({ html: true, linkify: true }).render(markdown),
  ]) {
    const found = /<evil|href="\/\/evil|(?![\n\t])[\p{Cc}\u202e]/u.exec(page)
    const context = found && page.substring(found.index - 80, found.index + 20)
    expect(context).toBeNull()
  }
  for (const line of renderMetrics(run).trimEnd().split('\n')) {
    expect(line).toMatch(/^(# .*|\w+(\{(\w+="([^"\\\p{Cc}]|\\["\\n])*",?)+\})? \S+)$/u)
  }
}

/** Each reader has to succeed, or to refuse the record with a message. Any other error is a bug. */
async function readInEveryWay({ run, scenario }: ReturnType<typeof copyRun>): Promise<void> {
  const readers = [
    async () => judgeRun(await readRecord(scenario, DRILL)),
    async () => expectEscaped(await readRun(run, KINDS)),
    async () => expectEscaped((await verifyRun(run, KINDS)).run),
  ]
  for (const read of readers) {
    await read().catch((error) => {
      if (!(error instanceof WrongInput)) throw error
    })
  }
}

const place = fc.noBias(fc.nat(1e6))
const FILE = fc.noBias(
  fc.constantFrom(
    '../run.json',
    'plan.json',
    'verdict.json',
    'events.jsonl',
    'history.jsonl',
    'host.jsonl',
  ),
)
const TEXT = fc.constantFrom(
  ATTACK,
  '',
  '../..',
  '__proto__',
  'constructor',
  '9999-12-31T23:59:59Z',
)
const NUMBER = fc.constantFrom(-1, 0, 1e-300, 0.5, 1e9, 1e13, -1e13, 2 ** 53 - 1, 1e308)
const VALUES = /(?<=": ?|^ +)("(?:[^"\\]|\\.)*"(?!:)|-?\d[\d.]*)/gm

test('a record with a forged value is read or refused', { timeout: 0 }, async () => {
  const forged = fc.asyncProperty(
    fc.nat(2),
    FILE,
    place,
    TEXT,
    NUMBER,
    async (index, file, at, text, number) => {
      const copy = copyRun(index)
      const before = hashPlan(copy.scenario)
      edit(join(copy.scenario, file), (json) => {
        let left = at % (json.match(VALUES)?.length ?? 1)
        return json.replace(VALUES, (old) =>
          left-- === 0 ? JSON.stringify(old.startsWith('"') ? text : number) : old,
        )
      })
      edit(join(copy.scenario, 'events.jsonl'), (json) =>
        json.replace(before, hashPlan(copy.scenario)),
      )
      await readInEveryWay(copy)
    },
  )
  await fc.assert(forged, { ...FUZZ, endOnFailure: true })
})

test('a record with lost or foreign lines is read or refused', { timeout: 0 }, async () => {
  const lines = fc.array(fc.oneof(fc.json(), fc.string({ unit: 'binary' })), { maxLength: 1 })
  const damaged = fc.asyncProperty(
    fc.nat(2),
    FILE,
    place,
    fc.nat(9),
    lines,
    async (index, file, at, lost, added) => {
      const copy = copyRun(index)
      edit(join(copy.scenario, file), (text) => {
        const all = text.split('\n')
        return all.toSpliced(at % all.length, lost, ...added).join('\n')
      })
      await readInEveryWay(copy)
    },
  )
  await fc.assert(damaged, { ...FUZZ, endOnFailure: true })
})

test.for([0, 1, 2])('no free text of run %i reaches an output unescaped', async (index) => {
  const { run, scenario } = copyRun(index)
  const FREE =
    /("(?:title|because|version|seed|label|measured|target|source|message|saw|os|commit|node|by)": ?)"(?:[^"\\]|\\.)*"/g
  for (const file of ['../run.json', 'plan.json', 'verdict.json', 'events.jsonl']) {
    edit(join(scenario, file), (json) =>
      json.replace(FREE, (_, key) => key + JSON.stringify(ATTACK)),
    )
  }
  const unchecked = { at: 1, type: 'check', kind: 'fact', outcome: 'not-checked' }
  const line = JSON.stringify({ ...unchecked, title: ATTACK, saw: ATTACK })
  edit(join(scenario, 'events.jsonl'), (lines) => `${lines}${line}\n`)
  await expectEscaped(await readRun(run, KINDS))
})

test('an error about a record has no control sequence', async () => {
  const { run } = copyRun()
  edit(join(run, 'run.json'), (json) => JSON.stringify({ ...JSON.parse(json), [ATTACK]: 1 }))
  expect((await callDrill(['report', run])).stderr).toContain('\\u001b]0;\\u0007\\u009b\\u202e')
})

test('the command to reproduce a run is one command of its kind', async () => {
  const options = ['heal', 'production', "a'; echo $(echo evil)"]
  const run = writeRun(home, [readKeptRun<AnyPlan>('made-snapshot-test')], { options })
  const command = buildOverview(await readRun(run, KINDS)).rows[0]?.command
  const words = execFileSync('sh', ['-c', `printf '%s|' ${command}`], { encoding: 'utf8' })
  expect(words).toBe(`vault-drill|snapshot|test|${options[2]}|`)
})

const OUTSIDE = join(home, 'outside')
const BOMB = gzipSync(Buffer.alloc(70e6, ' '))

test.for<[string, string, (path: string) => unknown, string]>([
  [
    'a link in place of a report',
    '../report.md',
    (path) => symlinkSync(OUTSIDE, path),
    'is a link',
  ],
  [
    'a link that macOS could have named',
    'logs/._a.log',
    (path) => symlinkSync('/', path),
    'is a link',
  ],
  ['a pipe', '../review.md', (path) => execFileSync('mkfifo', [path]), 'is a link'],
  [
    'a folder outside',
    '../run.json',
    (path) => edit(path, (json) => json.replace('"folder": "', '"folder": "../')),
    'must be a path inside',
  ],
  [
    'an ID without a time',
    'plan.json',
    (path) => edit(path, (json) => json.replace(/"id": "\d{8}T/, '"id": "')),
    'the time in run.id',
  ],
  ['a huge file', 'plan.json', (path) => truncateSync(path, 1e9), 'is larger than'],
  ['a huge line', 'host.jsonl', (path) => truncateSync(path, 1e9), 'a line is longer than'],
  [
    'a decompression bomb',
    'load.jsonl.gz',
    (path) => writeFileSync(path, BOMB),
    'expands to more than',
  ],
  [
    'deep nesting',
    'plan.json',
    (path) => writeFileSync(path, '['.repeat(1e4) + ']'.repeat(1e4)),
    'nested too deeply',
  ],
])('a record with %s is refused', async ([, file, plant, says]) => {
  const { run, scenario } = copyRun()
  plant(join(scenario, file))
  const { stderr, status } = await callDrill(['report', run])
  expect(stderr).toContain(says)
  expect(status).not.toBe(0)
  expect(existsSync(OUTSIDE)).toBe(false)
})

test('signing refuses a decompression bomb inside a page', async () => {
  const { run } = copyRun()
  writeFileSync(join(run, 'report.html'), BOMB.toString('base64'))
  await expect(findTokens(run)).rejects.toThrow('decompression bomb')
})

test.for(['../../a', '/etc/passwd'])('an event cannot link to %s', (dump) => {
  expect(() =>
    CommonEvent.parse({ type: 'unresponsive', at: 0, from: 0, node: 'a', dump }),
  ).toThrow('inside the folder')
})

test('the name of a file cannot make its link an address', () => {
  expect(encodeLink('javascript:alert(1)/a')).toBe('javascript%3Aalert%281%29/a')
})

test('a review with deeply nested Markdown is read', async () => {
  const { run } = copyRun()
  writeFileSync(
    join(run, 'review.md'),
    `${'>'.repeat(2e4)} a\n\n|Finding|Corrective action|Owner|Due date|\n|-|-|-|-|\n| c \\| d | e | | |`,
  )
  const { review } = await verifyRun(run, KINDS)
  expect(review.actions[0]).toMatchObject({ failure: 'c | d', action: 'e' })
})
