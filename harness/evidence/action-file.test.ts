import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { checkRecord } from '../../tests/support/check-record.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { FORMAT } from '../verdict/record/format.ts'
import { readActionFile } from './action-file.ts'
import { buildAudit, summarizeAudit } from './audit.ts'
import { renderAuditPage } from './audit-page.ts'
import { type Collection, type Expected, readCollections } from './collection.ts'
import { pruneCollected } from './prune.ts'
import { type VerifiedRun, verifyRun } from './verify.ts'

const home = mkdtempSync(join(tmpdir(), 'action-file-'))
afterAll(() => rmSync(home, { recursive: true }))

async function drill(day: number, holds: boolean, name = 'one'): Promise<VerifiedRun> {
  const record = checkRecord(name, { holds, started: `2026-07-0${day}T03:30:00.000Z` })
  const folder = writeRun(home, [record], { suite: `day-${day}` })
  // The page shows the hash of this file.
  const verified = await verifyRun(folder, KINDS)
  writeFileSync(join(folder, 'SHA256SUMS'), '')
  return { ...verified, isSigned: true, review: { ...verified.review, operator: 'a@example.com' } }
}

function read(text: string) {
  const path = join(newFolder(), 'corrective-actions.yaml')
  writeFileSync(path, text)
  return readActionFile(path)
}

const POLICY = { standards: [], proofs: [], demands: [], forStandards: [], untested: [] }
const PERIOD = { since: '2026-07-01', until: '2026-07-05' }
const FIELDS = { cause: 'The key was disabled', owner: 'Ada', due: 'done' }
const entry = (runs: readonly (VerifiedRun | string)[], fields: object = {}) => ({
  runs: runs.map((each) => (typeof each === 'string' ? each : each.run.file.id)),
  ...FIELDS,
  ...fields,
})
const audit = (
  drills: readonly VerifiedRun[],
  entries: readonly object[],
  collections: Collection[] = [],
) => buildAudit(drills, POLICY, PERIOD, { entries: read(JSON.stringify(entries)), collections })

const [first, second] = [await drill(1, false), await drill(2, false)]
const [pass, other, later] = [
  await drill(3, true),
  await drill(3, true, 'two'),
  await drill(4, false),
]

test.for<[string, readonly VerifiedRun[], readonly object[], says: RegExp]>([
  ['its entry and a pass', [first, pass], [entry([first])], /1 closed, 0 open/],
  ['an entry with a due date', [first, pass], [entry([first], { due: '2027-01-01' })], /1 closed/],
  ['one entry for two runs', [first, second, pass], [entry([first, second])], /1 closed, 0 open/],
  ['an unsigned failure', [{ ...first, isSigned: false }, pass], [entry([first])], /1 closed/],
  ...['Placeholder NODE was never replaced', 'To do the restore, the role needed a right'].map(
    (cause): [string, VerifiedRun[], object[], RegExp] => [
      cause,
      [first, pass],
      [entry([first], { cause })],
      /1 closed/,
    ],
  ),
  ['only its entry', [first], [entry([first])], /^Not corrected/],
  ['a pass of another scenario', [first, other], [entry([first])], /^Not corrected/],
  ['an unsigned pass', [first, { ...pass, isSigned: false }], [entry([first])], /^Not corrected/],
  ['an earlier pass', [pass, later], [entry([later])], /^Not corrected/],
  ['the entry of a later run', [first, second, pass], [entry([second])], /^Passed again.*day-1/],
  ['the entry of an earlier run', [first, second, pass], [entry([first])], /^Passed again.*day-2/],
  ...[
    { cause: 'TBD' },
    { cause: 'todo: ask' },
    { cause: 'To do: ask' },
    { cause: 'Placeholder' },
    { cause: ' ' },
    { cause: 'what went wrong, and what you have changed' },
    { owner: 'n/a' },
    { owner: '<name>' },
    { owner: null },
    { due: 'TBD' },
    { action: '...' },
  ].map((fields): [string, VerifiedRun[], object[], RegExp] => [
    JSON.stringify(fields),
    [first, pass],
    [entry([first], fields)],
    /^Passed again.*yaml:1 closes nothing/,
  ]),
])('a failure with %s', ([, drills, entries, says]) => {
  expect(audit(drills, entries).rows[0]?.sentences.join(' ')).toMatch(says)
})

test('the page lists each run that a finding names, and links to the details of a failure', () => {
  const built = audit([first, second, pass], [entry([first, second])])
  const page = renderAuditPage(built, { locate: ({ file }) => file.id })
  const [findings, runs] = page.split('>Findings</h2>')[1]?.split('<h2>Runs') ?? []
  for (const { run } of [first, second, pass]) expect(runs).toContain(`<small>${run.file.id}`)
  expect(findings).toContain(`<a href="${first.run.file.id}#one">Details</a>`)
  expect(findings).toMatch(/The key was disabled.*in no known commit/)
})

test('the cell of the failures has one sentence, and the findings have the rest', async () => {
  const built = audit([first, pass, await drill(4, false, 'two')], [entry([first], { owner: '' })])
  const page = renderAuditPage(built, { locate: ({ file }) => file.id })
  const [rows, findings] = page.split('<h2 id="findings">')
  expect(rows).toMatch(/Passed again[^<]*<a href="#findings">/)
  expect(rows).not.toMatch(/Not corrected|closes nothing/)
  expect(findings).toMatch(/Passed again.*closes nothing.*Not corrected \(ID \w{8}\)/s)
})

test.for(['', '# No failure so far.\n'])('the file %j has no entry', (text) => {
  expect(read(text)).toEqual([])
})

test.for([
  ['- runs: [a]\n  due: 02.01.2027', ':2: [0].due: write the due date as YYYY-MM-DD'],
  ['- runs: [a]\n  owener: Ada', ':2: [0].owener: unknown key; did you mean "owner"'],
  ['- cause: A full disk', ':1: [0]: name the runs'],
  ['- runs: [reports/a]', 'without a folder'],
  ['- runs: [a b]', 'Separate IDs by commas'],
  ['- runs: [a]\n  owner: [Ada, Grace]', ':2: [0].owner: expected a text'],
  ['- runs: [a]\n  cause: Step 7: no wait', ':2: a text that has ": "'],
  ['- runs: [a]\n  owner: @ada', 'needs quotes'],
  ['- runs: [a]\n  cause: See\n    issue #42, a slow node', ':3: YAML drops the text'],
  ['- runs: [a]\n  cause: #42 was open', ':2: YAML drops the text'],
  ['<<<<<<< HEAD\n- runs: [a]\n=======\n', ':1: a merge conflict begins here'],
  ['runs: [a]', 'begin each entry with "- runs:"'],
  ['- runs: [a]\n  cause: s.Q7dRk2VbN8xTfW3mLzY5cHjA', ':2: remove the secret'],
] as const)('the file %j is refused', ([text, says]) => {
  expect(() => read(text)).toThrow(says)
})

test.for(['"See #42"', '>\n    See #42', '"See #42" #a note'])('the cause %j is whole', (cause) => {
  expect(read(`- runs: [a]\n  cause: ${cause}\n  due: done # a note`)[0]?.cause).toBe('See #42')
})

test('a file with the other extension is refused', () => {
  const path = join(newFolder(), 'corrective-actions')
  writeFileSync(`${path}.yml`, '')
  expect(() => readActionFile(`${path}.yaml`)).toThrow('.yml is not read')
})

test('the entry that the report prints closes nothing until it is filled in', async () => {
  const project = newFolder()
  writeFileSync(join(project, 'vault-drill.yaml'), 'objectives: { rto: 30min, rpo: 1h }')
  const folder = writeRun(project, [checkRecord('one', { holds: false })])
  const options = ['--project', project, '--from', project, '--out', join(project, 'a.html')]
  const report = async () => (await callDrill(['evidence', 'report', ...options])).stdout
  const [printed = ''] = /^- runs:.*(\n .*)*/m.exec(await report()) ?? []
  expect(read(printed)).toMatchObject([{ runs: [basename(folder)] }])
  writeFileSync(join(project, 'corrective-actions.yaml'), printed)
  expect(await report()).toContain('only a placeholder in: cause, owner, due')
  expect(readFileSync(join(project, 'a.html'), 'utf8')).toContain('no list of allowed signers')
})

describe('evidence sign', () => {
  const key = join(home, 'key')
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])

  /** Signs a failure, and then the pass of another scenario. `RUN` stands for the failure's ID. */
  async function signBoth(entries: string) {
    const project = newFolder()
    const folders = [1, 2].map((day) => {
      const started = `2026-07-0${day}T03:30:00.000Z`
      return writeRun(project, [checkRecord(`day-${day}`, { holds: day === 2, started })])
    })
    writeFileSync(join(project, 'vault-drill.yaml'), '')
    const text = entries.replace('RUN', basename(folders[0] as string))
    writeFileSync(join(project, 'corrective-actions.yaml'), text)
    const options = ['--project', project, '--key', key, '--operator', 'a@example.com']
    let printed = ''
    for (const folder of folders) {
      const { status, stdout, stderr } = await callDrill(['evidence', 'sign', folder, ...options])
      expect(status, stderr).toBe(0)
      printed += stdout + stderr
    }
    const reviews = folders.map((folder) => readFileSync(join(folder, 'review.md'), 'utf8'))
    return { printed, asks: reviews.map((review) => review.includes('| day-1: ')) }
  }

  test('does not ask for what an entry explains', async () => {
    const { printed, asks } = await signBoth(JSON.stringify([entry(['RUN'])]))
    expect(asks).toEqual([false, false])
    expect(printed).toContain('corrective-actions.yaml:1 explains this run')
    expect(printed).not.toMatch(/Finding:|- runs:/)
  })

  test.for([
    ['- runs: [other]', /add this entry/],
    ['- runs: [RUN]', /yaml:1 closes nothing/],
    ['- run: [RUN]', /the audit report will refuse it.*yaml:1/s],
  ] as const)('signs, and asks for a review beside %j', async ([text, says]) => {
    expect(await signBoth(text)).toEqual({
      printed: expect.stringMatching(says),
      asks: [true, true],
    })
  })
})

test('--prune is refused without a list of signers', async () => {
  const project = newFolder()
  writeFileSync(join(project, 'vault-drill.yaml'), 'objectives: { rto: 30min, rpo: 1h }')
  const options = ['--project', project, '--from', project, '--out', join(project, 'a.html')]
  expect(await callDrill(['evidence', 'report', ...options, '--prune'])).toMatchObject({
    status: 64,
    stderr: expect.stringContaining('--prune needs verified signers'),
  })
})

describe('a gap', () => {
  const at = (day: number) => `2026-07-0${day}T03:20:00.000Z`
  const collect = (gap: Partial<Expected>, change: Partial<Collection> = {}): Collection[] => {
    const lost = { id: 'lost', at: at(2), job: 'drill', isNight: true, problem: 'it has expired' }
    const got = {
      id: 'got',
      at: at(3),
      job: 'drill',
      isNight: true,
      folder: basename(pass.run.folder),
    }
    const period = { since: '2026-07-01T00:00:00.000Z', until: at(5) }
    const expected = [{ ...lost, ...gap }, got]
    return [
      { format: FORMAT, source: 'github:a/b', lastNumbers: {}, expected, ...period, ...change },
    ]
  }
  const [FAILED, EXPLAINED] = [{ conclusion: 'failure' }, [entry(['lost'])]]

  test.for<[string, Collection[], readonly object[], readonly VerifiedRun[], isMet: boolean]>([
    ['of a failed job', collect(FAILED), [], [pass], false],
    ['of a successful job', collect({ conclusion: 'success' }), [], [pass], false],
    ['before the period', collect({ at: '2026-06-01T00:00:00.000Z' }), [], [pass], false],
    ['after the period', collect({ at: at(6) }), [], [pass], true],
    ['with an entry', collect({}), EXPLAINED, [], true],
    ['with a placeholder', collect({}), [entry(['lost'], { cause: 'TBD' })], [pass], false],
    ['of a failed job, with an entry and a pass', collect(FAILED), EXPLAINED, [pass], true],
    ['of a failed job, with a pass of another job', collect(FAILED), EXPLAINED, [other], false],
    ['in a collection that ends early', collect({}, { until: at(3) }), EXPLAINED, [pass], false],
    ['in a collection that begins late', collect({}, { since: at(2) }), EXPLAINED, [pass], false],
  ])('%s', ([, collections, entries, drills, isMet]) => {
    expect(audit(drills, entries, collections).isMet).toBe(isMet)
  })

  test('of a failed job stays open until that job has run again', () => {
    const weekly = { ...FAILED, job: 'drill-kubernetes' }
    expect(audit([pass], EXPLAINED, collect(weekly)).isMet).toBe(false)
  })

  test.for<[string, Partial<Expected>]>([
    ['a job that was removed', { job: 'drill-kubernetes', at: '2026-05-01T00:00:00.000Z' }],
    ['a night without a job', { job: undefined }],
    ['a bundle', { job: 'report' }],
  ])('of %s closes with the pass of any drill', ([, gap]) => {
    const isMet = (drills: VerifiedRun[]) =>
      audit(drills, EXPLAINED, collect({ ...FAILED, ...gap })).isMet
    expect([isMet([]), isMet([pass])]).toEqual([false, true])
  })

  test.for([
    ['2026-07-04T13:00:00.000Z', false, true],
    ['2026-07-04T13:00:00.000Z', true, false],
    ['2026-07-05T12:00:00.000Z', true, true],
  ] as const)(
    'may follow a collection until %s if the period has ended: %s',
    ([until, hasEnded, isMet]) => {
      const context = {
        collections: collect({}, { until }),
        entries: read(JSON.stringify(EXPLAINED)),
      }
      expect(buildAudit([pass], POLICY, PERIOD, { ...context, hasEnded }).isMet).toBe(isMet)
    },
  )

  test.for([
    ['got', 1, 'its run was invalid'],
    [pass.run.file.id, 0, undefined],
  ] as const)(
    'replaces a pruned invalid run only with an entry for its job: %#',
    ([id, deleted, problem]) => {
      const [reports, folder] = [newFolder(), basename(pass.run.folder)]
      mkdirSync(join(reports, folder))
      const problems = [{ kind: 'invalid', text: 'the key is unknown' } as const]
      const drills = [{ ...pass, run: { ...pass.run, problems } }]
      const later = { since: '2026-07-04', until: '2026-07-05' }
      const context = { collections: collect({}), entries: read(JSON.stringify([entry([id])])) }
      expect(pruneCollected(reports, buildAudit(drills, POLICY, later, context))).toBe(deleted)
      expect(existsSync(join(reports, folder))).toBe(deleted === 0)
      expect(readCollections(reports)[0]?.expected[1]?.problem).toBe(problem)
    },
  )

  test('stays on the first page after it is explained', () => {
    expect(summarizeAudit(audit([pass], EXPLAINED, collect(FAILED))).sentence).toBe(
      '1 CI run on 2 Jul 2026 could not be collected (explained, and no evidence).',
    )
  })
})
