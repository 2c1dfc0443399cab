import { execFileSync } from 'node:child_process'
import {
  appendFileSync,
  cpSync,
  globSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { NO_CLIENTS } from '../../tests/records/no-clients.ts'
import { callDrill } from '../../tests/support/call-drill.ts'
import { checkRecord } from '../../tests/support/check-record.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { resolvePlan } from '../drill/plan/resolve-plan.ts'
import { scenario } from '../drill/scenario/scenario.ts'
import { readCodeVersion } from '../lib/code-version.ts'
import type { RunRecord } from '../verdict/record/read-record.ts'
import type { EventBody } from '../verdict/record/record.ts'
import { mergeRuns, type RunFile, readRunFile } from '../verdict/record/run-file.ts'
import { findChanges, signList } from '../verdict/record/signature.ts'
import { prepareEvidence, signRun } from './sign.ts'
import { verifyRun } from './verify.ts'

const ADA = 'Ada Lovelace <ada@example.com>'
const GRACE = 'Grace Hopper <grace@example.com>'

const home = mkdtempSync(join(tmpdir(), 'drill-evidence-'))
const keyOf = (name: string) => join(home, name)
const signers = join(home, 'allowed_signers')
/** Signed by both; each test changes a copy. */
const original = join(home, 'original')

beforeAll(async () => {
  for (const name of ['ada', 'grace', 'linus', 'eve']) {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', keyOf(name)])
  }
  const known = ['ada', 'grace', 'linus'].map((name) => {
    return `${name}@example.com ${readFileSync(`${keyOf(name)}.pub`, 'utf8')}`
  })
  writeFileSync(signers, known.join(''))
  renameSync(writeQuarterly(home, 'a'), join(home, 'unsigned'))
  await prepareEvidence(join(home, 'unsigned'), KINDS)
  cpSync(join(home, 'unsigned'), original, { recursive: true })
  edit(original, 'review.md', '- Approver:', `- Approver: ${GRACE}`)
  await signRun(original, KINDS, { key: keyOf('ada'), role: 'operator', name: ADA })
  await signRun(original, KINDS, { key: keyOf('grace'), role: 'approver' })
}, 60_000)

afterAll(() => rmSync(home, { recursive: true, force: true }))

/** A run of two scenarios without clients: one fact is as expected, and one is not. A shard has one. */
function writeQuarterly(out: string, seed: string, index?: number): string {
  const facts = { 'key-enabled': true, 'key-rotated': false }
  const records = Object.entries(facts).map(([name, holds], i): RunRecord => {
    const parts = scenario('The KMS key is as it should be', {
      source: 'DR policy 5.1',
      objectives: [],
    })
    const options = { name, product: 'openbao', version: '2.6.2', seed } as const
    const step = {
      type: 'step',
      origin: 'built-in',
      procedure: 'rotate-kms-key',
      from: 0,
      to: 0,
      outcome: 'manual',
    } as const
    const events: readonly EventBody[] = [
      { type: 'clock', utc: `2026-01-18T02:0${i}:00.000Z` },
      { type: 'phase', name: 'start' },
      { type: 'server', node: 'vault-1', version: '2.6.2', image: 'sha256:7f3a' },
      { type: 'phase', name: 'steady' },
      { type: 'phase', name: 'body' },
      { ...step, number: 1, title: 'Tell the others', manualMs: 0, by: 'Ada' },
      { ...step, number: 2, title: 'Decide', manualMs: 600_000 },
      {
        type: 'check',
        kind: 'fact',
        title: 'the state of the key',
        expected: 'true',
        saw: String(holds),
        outcome: holds ? 'met' : 'missed',
      },
      { type: 'phase', name: 'end' },
      { type: 'clock', utc: `2026-01-18T02:0${i}:30.000Z` },
    ]
    return {
      folder: '',
      plan: { ...resolvePlan(parts, options), ...{ clients: NO_CLIENTS } },
      events: events.map((event, at) => ({ at, ...event })),
      ...{ history: [], host: [], load: [] },
    }
  })
  const own = index ? records.slice(index - 1, index) : records
  const folder = writeRun(out, own, {
    suite: 'quarterly',
    seed,
    selection: { scenarios: Object.keys(facts), servers: [] },
    ...(index && { shard: { index, count: 2 } }),
  })
  for (const { plan } of own) {
    writeFileSync(join(folder, plan.name, 'logs/vault-1.log'), `[INFO] core: unsealed, ${seed}\n`)
  }
  return folder
}

async function verify(folder: string, list: string) {
  const { run } = await verifyRun(folder, KINDS, { signers: list })
  return { problems: run.problems.map(({ text }) => text) }
}

let copies = 0
function copyOf(folder: string): string {
  const copy = join(home, `copy-${++copies}`)
  cpSync(folder, copy, { recursive: true })
  return copy
}

function edit(folder: string, file: string, from: string, to: string): void {
  const path = join(folder, file)
  const text = readFileSync(path, 'latin1')
  if (!text.includes(from)) throw new Error(`${file} has no "${from}"`)
  writeFileSync(path, text.replace(from, to), 'latin1')
}

const editRun = (folder: string, change: (run: RunFile) => Partial<RunFile>): void => {
  const run = readRunFile(folder)
  writeFileSync(join(folder, 'run.json'), JSON.stringify({ ...run, ...change(run) }))
}

test('accepts a run as it was signed', async () => {
  expect(await verify(original, signers)).toEqual({ problems: [] })
})

test('accepts a run that was opened and copied on macOS', async () => {
  const copy = copyOf(original)
  writeFileSync(join(copy, '.DS_Store'), '\0\0\0\x01Bud1 sizes of windows')
  writeFileSync(join(copy, 'key-rotated/._plan.json'), '\0\x05\x16\x07\0\x02\0\0Mac OS X')
  expect(await verify(copy, signers)).toEqual({ problems: [] })
  writeFileSync(join(copy, '._notes.html'), '<script>1</script>')
  expect((await verify(copy, signers)).problems).toEqual(['._notes.html was added'])
})

test('accepts a run that was merged from shards', async () => {
  const parts = [1, 2].map((shard) => writeQuarterly(mkdtempSync(`${home}/`), 'a', shard))
  const joined = join(home, 'joined')
  mergeRuns(parts, joined, KINDS)
  await prepareEvidence(joined, KINDS)
  edit(joined, 'review.md', '- Approver:', `- Approver: ${GRACE}`)
  await signRun(joined, KINDS, { key: keyOf('ada'), role: 'operator', name: ADA })
  await signRun(joined, KINDS, { key: keyOf('grace'), role: 'approver' })
  expect(await verify(joined, signers)).toEqual({ problems: [] })
  edit(joined, '2-key-rotated/events.jsonl', 'the state of the key', 'the state of a key')
  const { problems } = await verify(joined, signers)
  expect(problems.join()).toContain('2-key-rotated/events.jsonl')
})

describe('names what was changed after the signature:', () => {
  test.for<[change: string, act: (folder: string) => void, problems: readonly string[]]>([
    [
      'a date in run.json',
      (folder) => edit(folder, 'run.json', '"ended": "2', '"ended": "1'),
      ['run.json was changed'],
    ],
    [
      'a result in report.html',
      (folder) => edit(folder, 'report.html', 'Failed', 'Passed'),
      ['report.html was changed'],
    ],
    [
      'one line of a log',
      (folder) => appendFileSync(join(folder, 'key-rotated/logs/vault-1.log'), '\n'),
      ['key-rotated/logs/vault-1.log was changed'],
    ],
    [
      'a missing file',
      (folder) => rmSync(join(folder, 'key-rotated/events.jsonl')),
      ['key-rotated/events.jsonl is missing'],
    ],
    [
      'a renamed file',
      (folder) => renameSync(join(folder, 'junit.xml'), join(folder, 'old.xml')),
      ['junit.xml is missing', 'old.xml was added'],
    ],
    [
      'an added file',
      (folder) => writeFileSync(join(folder, 'approval.pdf'), 'yes'),
      ['approval.pdf was added'],
    ],
    [
      'a failed scenario that was removed with its entry',
      (folder) => {
        rmSync(join(folder, 'key-rotated'), { recursive: true })
        editRun(folder, ({ scenarios }) => ({ scenarios: scenarios.slice(0, 1), exitCode: 0 }))
      },
      [
        'key-rotated/events.jsonl is missing',
        'key-rotated/history.jsonl is missing',
        'key-rotated/host.jsonl is missing',
        'key-rotated/load.jsonl.gz is missing',
        'key-rotated/logs/vault-1.log is missing',
        'key-rotated/plan.json is missing',
        'key-rotated/verdict.json is missing',
        'run.json was changed',
      ],
    ],
    [
      'the list of files',
      (folder) => edit(folder, 'SHA256SUMS', 'junit.xml', 'junit.xmm'),
      [
        'SHA256SUMS and its signature SHA256SUMS.operator.sig do not fit: one was changed',
        'SHA256SUMS and its signature SHA256SUMS.approver.sig do not fit: one was changed',
      ],
    ],
    [
      'a line break of a signature',
      (folder) => edit(folder, 'SHA256SUMS.approver.sig', 'SIGNATURE-----\n', 'SIGNATURE-----\v'),
      ['SHA256SUMS and its signature SHA256SUMS.approver.sig do not fit: one was changed'],
    ],
    [
      'a signature that is missing',
      (folder) => rmSync(join(folder, 'SHA256SUMS.approver.sig')),
      [`${GRACE} has not signed as approver`],
    ],
    [
      "the operator's signature in place of the approver's",
      (folder) =>
        cpSync(join(folder, 'SHA256SUMS.operator.sig'), join(folder, 'SHA256SUMS.approver.sig')),
      ['SHA256SUMS and its signature SHA256SUMS.approver.sig do not fit: one was changed'],
    ],
  ])('%s', async ([, act, problems]) => {
    const folder = copyOf(original)
    act(folder)
    expect((await verify(folder, signers)).problems).toEqual(problems)
  })
})

describe('says of a signature', () => {
  test.for<[what: string, sign: (folder: string) => unknown, problems: readonly string[]]>([
    [
      'that its key is unknown',
      (folder) => signList(folder, 'operator', keyOf('eve')),
      [`the key that signed as operator is not in ${signers}`],
    ],
    [
      'that another person has approved',
      (folder) => signList(folder, 'approver', keyOf('linus')),
      [
        'linus@example.com has signed as approver, but the stated approver is Grace Hopper <grace@example.com>',
      ],
    ],
    [
      'that its key has signed in both roles',
      (folder) => {
        const signature = join(folder, 'SHA256SUMS.approver.sig')
        const as = ['-n', 'vault-drill-approver', join(folder, 'SHA256SUMS')]
        execFileSync('ssh-keygen', ['-q', '-Y', 'sign', '-f', keyOf('ada'), ...as])
        renameSync(join(folder, 'SHA256SUMS.sig'), signature)
      },
      ['one key has signed as operator and as approver'],
    ],
  ])('%s', async ([, sign, problems]) => {
    const folder = copyOf(original)
    sign(folder)
    expect((await verify(folder, signers)).problems).toEqual(problems)
  })
})

describe('does not verify', () => {
  test.for<[what: string, folder: () => string, list: string, message: string]>([
    ['a folder that is not a run', () => home, signers, `${home} is not a run`],
    ['a mistyped path', () => join(home, 'q4.tar.gz'), signers, 'q4.tar.gz does not exist'],
  ])('%s', async ([, folder, list, message]) => {
    await expect(verify(folder(), list)).rejects.toThrow(message)
  })
})

test('verify refuses a run that is not signed', async () => {
  const called = await callDrill([
    'evidence',
    'verify',
    join(home, 'unsigned'),
    '--signers',
    signers,
  ])
  expect(called).toMatchObject({ status: 64, stderr: expect.stringContaining('is not signed') })
})

describe('the list of signers', () => {
  const read = (name: string) => readFileSync(join(home, name), 'utf8')
  const list = join(home, 'other_signers')
  function verifyWith(text: string) {
    writeFileSync(list, text)
    return callDrill(['evidence', 'verify', original, '--signers', list], { TMPDIR: home })
  }

  test.for<[what: string, text: () => string, line: number]>([
    ['a public key without an address', () => read('ada.pub'), 1],
    ['a name before the address', () => `CI <ada@example.com> ${read('ada.pub')}`, 1],
    ['a space between addresses', () => `ci@example.com, ada@example.com ${read('ada.pub')}`, 1],
    ['a private key', () => read('ada'), 1],
    ['an address without a key', () => `${read('allowed_signers')}eve@example.com`, 4],
  ])('is refused if it has %s', async ([, text, line]) => {
    const { status, stderr } = await verifyWith(text())
    expect([status, stderr]).toEqual([64, expect.stringContaining(`${list}:${line}: `)])
    expect(stderr).not.toContain(text().split('\n')[line - 1])
  })

  test('may have comments, empty lines, patterns and options', async () => {
    const ada = `ada@example.com,ada@example.org namespaces="vault-drill-*" ${read('ada.pub')}`
    const text = `# Platform team\n\n${ada}  grace@*\t${read('grace.pub')}`
    expect(await verifyWith(text)).toMatchObject({ status: 0 })
  })
})

describe.for(['history', 'evidence report'])('%s refuses --from', (command) => {
  test.for([
    [
      'a single run',
      original,
      'is a single run, but --from needs a folder of runs; name the folder that contains it: --from ',
    ],
    ['a mistyped path', join(home, 'reprots'), 'is not a folder'],
    ['a file', signers, 'is not a folder'],
  ] as const)('with %s', async ([, path, message]) => {
    const { status, stderr } = await callDrill([...command.split(' '), '--from', path])
    expect([status, stderr]).toEqual([64, expect.stringContaining(`${path} ${message}`)])
  })
})

test('says how to install ssh-keygen', () => {
  const { PATH } = process.env
  process.env.PATH = home
  try {
    expect(() => findChanges(original)).toThrow('apt-get install openssh-client')
  } finally {
    process.env.PATH = PATH
  }
})

describe('does not sign', () => {
  const asAda = { role: 'operator', name: ADA } as const
  const approve = (folder: string) =>
    edit(folder, 'review.md', '- Approver:', `- Approver: ${GRACE}`)
  test.for<
    [
      what: string,
      act: (folder: string) => unknown,
      options: Omit<Parameters<typeof signRun>[2], 'key'>,
      message: string,
    ]
  >([
    [
      'a run that goes on',
      (folder) => editRun(folder, () => ({ ended: undefined, exitCode: undefined })),
      asAda,
      'has not ended',
    ],
    [
      'a shard of a run',
      (folder) => {
        rmSync(folder, { recursive: true })
        cpSync(writeQuarterly(mkdtempSync(`${home}/`), 'a', 1), folder, { recursive: true })
      },
      asAda,
      'shard 2/2 is missing\n  merge all shards',
    ],
    [
      'a run that is signed',
      (folder) => cpSync(original, folder, { recursive: true }),
      asAda,
      'is already signed; remove its files SHA256SUMS*',
    ],
    ['without the name of an operator', approve, { role: 'operator' }, 'names no operator'],
    [
      'a quarterly drill without an approver',
      () => {},
      asAda,
      'review.md names no approver; a quarterly drill needs one',
    ],
    [
      'a drill that its operator approves',
      approve,
      { role: 'operator', name: GRACE },
      `review.md names ${GRACE} as operator and as approver`,
    ],
    [
      'as approver when the review names none',
      (folder) => signList(folder, 'operator', keyOf('ada')),
      { role: 'approver' },
      'names no approver. Write the right name there, remove ',
    ],
    ['as approver before the operator', approve, { role: 'approver' }, 'is not signed'],
    [
      'a run with a token in a log',
      (folder) => {
        approve(folder)
        appendFileSync(join(folder, 'key-enabled/logs/vault-1.log'), 's.Q7dRk2VbN8xTfW3mLzY5cHjA')
      },
      asAda,
      'there is a secret in key-enabled/logs/vault-1.log',
    ],
    [
      'a run that has found its own secrets in a file',
      (folder) => {
        approve(folder)
        editRun(folder, () => ({ leaks: ['key-rotated/events.jsonl'] }) as Partial<RunFile>)
      },
      asAda,
      'there is a secret in key-rotated/events.jsonl',
    ],
    [
      'as approver a run that was changed after its signature',
      async (folder) => {
        approve(folder)
        await signRun(folder, KINDS, { key: keyOf('grace'), ...asAda })
        forge(folder)
      },
      { role: 'approver' },
      'report.html was changed',
    ],
    [
      'as another approver than the review names',
      (folder) => {
        approve(folder)
        signList(folder, 'operator', keyOf('linus'))
      },
      { role: 'approver', name: ADA },
      `review.md names ${GRACE} as approver`,
    ],
    [
      'a forged verdict',
      (folder) => {
        approve(folder)
        edit(folder, 'key-rotated/verdict.json', '"failed"', '"passed"')
      },
      asAda,
      'key-rotated was recorded as passed, and this version derives failed',
    ],
  ])('%s', async ([, act, options, message]) => {
    const folder = copyOf(join(home, 'unsigned'))
    await act(folder)
    await expect(signRun(folder, KINDS, { key: keyOf('ada'), ...options })).rejects.toThrow(message)
  })
})

describe('signs no person who could not be verified:', () => {
  test.for<[name: string, isFine: boolean]>([
    ['Ada Lovelace <ada@example.com>', true],
    ['ada@example.com', true],
    ['Ada Lovelace', false],
    ['Ada Lovelace <>', false],
    ['ada', false],
  ])('%s', async ([name, isFine]) => {
    const prepared = prepareEvidence(copyOf(join(home, 'unsigned')), KINDS, name)
    if (isFine) await prepared
    else await expect(prepared).rejects.toThrow('has no email address. Write it like')
  })
})

test('does not sign as approver with the key of the operator', async () => {
  const folder = copyOf(original)
  rmSync(join(folder, 'SHA256SUMS.approver.sig'))
  await expect(signRun(folder, KINDS, { key: keyOf('ada'), role: 'approver' })).rejects.toThrow(
    'has already signed as operator; the approver needs a key of their own',
  )
  expect((await verify(folder, signers)).problems).toEqual([`${GRACE} has not signed as approver`])
})

test.for(['ada', 'linus'])('keeps an approval when %s signs as approver', async (name) => {
  const folder = copyOf(original)
  await expect(signRun(folder, KINDS, { key: keyOf(name), role: 'approver' })).rejects.toThrow(
    'is already approved',
  )
  expect((await verify(folder, signers)).problems).toEqual([])
})

test('tells an approver that a path does not exist', async () => {
  const signing = signRun(join(home, 'typo'), KINDS, { key: keyOf('grace'), role: 'approver' })
  await expect(signing).rejects.toThrow('does not exist')
})

test('the signed report says what was drilled, by whom, and how to verify that', async () => {
  const folder = copyOf(join(home, 'unsigned'))
  const failure = '| key-rotated: the state of the key: expected true, found false |'
  edit(folder, 'review.md', `${failure} | | |`, `${failure} Rotate it | Linus | 2027-03-01 |`)
  edit(folder, 'review.md', '- Approver:', `- Approver: ${GRACE}`)
  edit(folder, 'review.md', 'Reported to:', 'Reported to: the board')
  await signRun(folder, KINDS, { key: keyOf('ada'), role: 'operator', name: ADA })
  const text = readFileSync(join(folder, 'report.html'), 'utf8')
    .replaceAll(/<[^>]+>|\s+/g, ' ')
    .replaceAll(/&#(\d+);/g, (_, code) => String.fromCharCode(code))
    .replaceAll(/ +/g, ' ')
  expect(text).toContain(`Operator ${ADA} (not verified) SHA256SUMS.operator.sig`)
  expect(text).toContain(`Approver ${GRACE} (not verified) SHA256SUMS.approver.sig`)
  expect(text).toContain('vault-drill evidence verify . --signers')
  expect(text).toMatch(/Tested Sandbox, OpenBao 2.6.2 .* Reported to the board/)
  expect(text).toMatch(
    /Limitations Each drill ran on one host.* does not show when they were signed/,
  )
  expect(text).toMatch(/Failed key-rotated The KMS key .* the state of the key false missed/)
  expect(text).toContain('the key: expected true, found false Rotate it Linus 2027-03-01')
  expect(text).toContain('rotate-kms-key, step 1: Tell the others done by Ada')
  expect(text).toContain('rotate-kms-key, step 2: Decide skipped; 10 min assumed')
})

/** The holder of an allowed key changes files and makes a new list, without `vault-drill evidence sign`. */
describe('finds what was forged before the signature:', () => {
  test.for<[forgery: string, act: (folder: string) => unknown, problem: string]>([
    [
      'a verdict',
      (folder) => edit(folder, 'key-rotated/verdict.json', '"failed"', '"passed"'),
      'run.json says ',
    ],
    [
      'a record with the hash of another plan',
      (folder) => edit(folder, 'key-rotated/events.jsonl', '"sha256":"', '"sha256":"0'),
      'key-rotated/plan.json is not the plan with which the scenario began',
    ],
    [
      'a broken line in a record',
      (folder) => edit(folder, 'key-rotated/events.jsonl', '"outcome":"missed"', '"outcome'),
      'events.jsonl:9 is not valid JSON',
    ],
    [
      'a run without any scenario',
      (folder) => {
        for (const name of ['key-enabled', 'key-rotated'])
          rmSync(join(folder, name), { recursive: true })
      },
      'the folders of all scenarios are missing',
    ],
    [
      'a date in the future',
      (folder) => {
        const files = ['run.json', 'key-rotated/verdict.json', 'key-rotated/events.jsonl']
        for (const file of files) edit(folder, file, '2026-01-18T02:01:30', '2126-01-18T02:01:30')
      },
      'the run is dated in the future',
    ],
    [
      'an approver without an email address',
      (folder) => edit(folder, 'review.md', GRACE, 'Grace'),
      'the approver "Grace" has no email address',
    ],
    [
      'a result in run.json',
      (folder) => edit(folder, 'run.json', '"failed"', '"passed"'),
      '{"name":"key-rotated","folder":"key-rotated","result":"passed"',
    ],
    [
      'a scenario without its entry',
      (folder) => editRun(folder, ({ scenarios }) => ({ scenarios: scenarios.slice(0, 1) })),
      'run.json says scenarios: ',
    ],
    [
      'a failed scenario that was taken away with all that run.json says of it',
      (folder) => {
        rmSync(join(folder, 'key-rotated'), { recursive: true })
        editRun(folder, ({ scenarios, asked }) => {
          return { scenarios: scenarios.slice(0, 1), asked: asked.slice(0, 1), exitCode: 0 }
        })
      },
      'scenario 2 of 2 is missing in the run',
    ],
    [
      'a failed scenario that was tried until it passed',
      (folder) => {
        cpSync(join(folder, 'key-rotated'), join(folder, 'key-rotated-again'), { recursive: true })
        edit(folder, 'key-rotated-again/events.jsonl', '"outcome":"missed"', '"outcome":"met"')
      },
      'key-rotated-again is one attempt too many: key-rotated has a result',
    ],
    [
      'a scenario of another run',
      (folder) => {
        const other = writeQuarterly(home, 'b')
        cpSync(join(other, 'key-enabled'), join(folder, 'key-enabled'), { recursive: true })
      },
      'scenario 1 of 2 is missing in the run',
    ],
  ])('%s', async ([, act, problem]) => {
    const folder = copyOf(original)
    await act(folder)
    signList(folder, 'operator', keyOf('ada'))
    signList(folder, 'approver', keyOf('grace'))
    const { problems } = await verify(folder, signers)
    expect(problems).toContainEqual(expect.stringContaining(problem))
  })
})

/** Reads the page that a command has named in its last line. */
function readNamedPage(stdout: string): string {
  const [, path = ''] = /^report (.*)\n$/m.exec(stdout) ?? []
  expect(path).toMatch(`${home}/vault-drill-report-`)
  return readFileSync(path, 'utf8').replaceAll('&#64;', '@')
}

const forge = (folder: string) => writeFileSync(join(folder, 'report.html'), 'All is well')

describe('"evidence verify" of a run', () => {
  const call = (folder: string, TMPDIR = home) =>
    callDrill(['evidence', 'verify', folder, '--signers', signers], { TMPDIR })

  test('writes a new report from the records, which links to no file of the signer', async () => {
    const folder = copyOf(original)
    forge(folder)
    writeFileSync(join(folder, 'key-rotated/read-me-first.html'), '<script>1</script>')
    edit(folder, 'review.md', 'Reported to:', 'Reported to: the board')
    signList(folder, 'operator', keyOf('ada'))
    signList(folder, 'approver', keyOf('grace'))
    const [first, second] = [await call(folder), await call(folder)]
    expect([first.status, findChanges(folder)]).toEqual([0, []])
    expect(second.stdout).not.toBe(first.stdout)
    const page = readNamedPage(first.stdout)
    expect(page).toMatch(/<title>Failed.*grace@example.com \(verified\).*the board/s)
    expect(page.match(/<a href="[^#][^"]*/g)).toBeNull()
  })

  test('names no report of a run that was changed', async () => {
    const folder = copyOf(original)
    forge(folder)
    expect(await call(folder)).toMatchObject({ status: 1, stdout: '✗ report.html was changed\n' })
  })

  test('writes nothing into the run', async () => {
    const folder = copyOf(original)
    const { status, stderr } = await call(folder, folder)
    expect([status, stderr]).toEqual([
      64,
      expect.stringContaining('set TMPDIR to a folder outside it'),
    ])
    expect(findChanges(folder)).toEqual([])
  })
})

describe('"report --open" of a signed run', () => {
  const open = (folder: string) => {
    const programs = mkdtempSync(`${home}/`)
    for (const name of ['open', 'xdg-open']) symlinkSync('/usr/bin/true', join(programs, name))
    const env = { PATH: `${programs}:${process.env.PATH}`, TMPDIR: home }
    return callDrill(['report', folder, '--open'], env)
  }
  const awaitApprover = (folder: string) => rmSync(join(folder, 'SHA256SUMS.approver.sig'))
  const signAgain = (folder: string) => signList(folder, 'operator', keyOf('ada'))

  test.for([
    ['with both signatures', [], 'The signers are not verified'],
    ['for the approver', [awaitApprover], 'has not signed as approver'],
    ['in place of a forged one', [awaitApprover, forge, signAgain], 'has not signed as approver'],
  ] as const)('opens a new report %s, and changes no file', async ([, acts, says]) => {
    const folder = copyOf(original)
    for (const act of acts) act(folder)
    const { stdout, stderr } = await open(folder)
    expect(readNamedPage(stdout)).toMatch(/<title>Failed.*Grace Hopper.{0,80}not verified/s)
    expect(stderr).toContain(says)
    expect(findChanges(folder)).toEqual([])
  })

  test('refuses a run that was changed', async () => {
    const folder = copyOf(original)
    forge(folder)
    expect(await open(folder)).toEqual({
      status: 64,
      stdout: '',
      stderr: expect.stringContaining('report.html was changed'),
    })
  })
})

test('only the report of a signed run names signatures, also in another folder', async () => {
  const namesSignature = async (folder: string) => {
    const out = mkdtempSync(`${home}/`)
    await callDrill(['report', folder, '--out', out])
    return readFileSync(join(out, 'report.html'), 'utf8').includes('SHA256SUMS.operator.sig')
  }
  expect(await namesSignature(original)).toBe(true)
  expect(await namesSignature(join(home, 'unsigned'))).toBe(false)
})

const changed = (value: unknown): unknown =>
  typeof value === 'string'
    ? `${value}0`
    : typeof value === 'number'
      ? value + 1
      : Array.isArray(value)
        ? value.map(changed)
        : Object.fromEntries(
            Object.entries({ new: '', ...(value as object) }).map(([key, each]) => [
              key,
              typeof each === 'boolean' ? !each : changed(each),
            ]),
          )

/** Nothing in these files may say more than the records do. */
describe('does not sign when one field was changed in', () => {
  const plan = 'key-rotated/plan.json'
  const read = (file: string) =>
    JSON.parse(readFileSync(join(home, 'unsigned', file), 'utf8')) as Record<string, unknown>
  test.for<[file: string, fields: () => object, problem: (name: string) => string | RegExp]>([
    ['run.json', () => read('run.json'), (name) => new RegExp(`run.json( says|:) ${name}`)],
    [plan, () => ({ ...read(plan), upgradeTo: '2.7.0', attended: true }), () => plan],
  ])('%s', async ([file, fields, problem]) => {
    for (const [name, value] of Object.entries(fields())) {
      const folder = copyOf(join(home, 'unsigned'))
      edit(folder, 'review.md', '- Approver:', `- Approver: ${GRACE}`)
      const forged = { ...read(file), [name]: name in read(file) ? changed(value) : value }
      writeFileSync(join(folder, file), JSON.stringify(forged))
      const signed = signRun(folder, KINDS, { key: keyOf('ada'), role: 'operator', name: ADA })
      await expect(signed, name).rejects.toThrow(problem(name))
    }
  })
})

test('accepts a verdict to which another version has added a caveat', async () => {
  const folder = copyOf(join(home, 'unsigned'))
  edit(folder, 'review.md', '- Approver:', `- Approver: ${GRACE}`)
  edit(folder, 'key-rotated/verdict.json', '"caveats": [', '"caveats": [{ "code": "newer" },')
  await signRun(folder, KINDS, { key: keyOf('ada'), role: 'operator', name: ADA })
  await signRun(folder, KINDS, { key: keyOf('grace'), role: 'approver' })
  expect(await verify(folder, signers)).toEqual({ problems: [] })
})

test('a verdict of this very version that differs from its files is forged, not revised', async () => {
  const folder = writeRun(newFolder(), [checkRecord('one')], { code: readCodeVersion() })
  expect(await verify(folder, signers)).toEqual({ problems: [] })
  edit(folder, 'one/verdict.json', '"caveats": [', '"caveats": [{ "code": "newer" },')
  const { problems } = await verify(folder, signers)
  expect(problems).toEqual([expect.stringContaining('one/verdict.json is wrong')])
})

test('a forged pass of another version is reported, and does not count', async () => {
  const folder = copyOf(join(home, 'unsigned'))
  const path = join(folder, 'key-rotated/verdict.json')
  const forged = { result: 'passed', reasons: ['judge-error'], objectives: [] }
  writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), ...forged }))
  const { run, revisions } = await verifyRun(folder, KINDS)
  expect(run.file.exitCode).toBe(1)
  expect(revisions[0]).toMatchObject({ stored: 'passed', derived: 'failed', isOtherResult: true })
})

test('a name is verified only by the key of its address', async () => {
  const reports = join(home, 'borrowed-name')
  const folder = writeQuarterly(reports, 'b')
  await prepareEvidence(folder, KINDS)
  edit(folder, 'review.md', '- Approver:', '- Approver: Grace Hopper <linus@example.com>')
  await signRun(folder, KINDS, { key: keyOf('ada'), role: 'operator', name: ADA })
  await signRun(folder, KINDS, { key: keyOf('linus'), role: 'approver' })
  const audit = async (...options: readonly string[]) => {
    const out = join(reports, 'audit.html')
    await callDrill([
      'evidence',
      'report',
      '--from',
      reports,
      '--since',
      '2026-01-01',
      '--out',
      out,
      ...options,
    ])
    return readFileSync(out, 'utf8').replaceAll('&#64;', '@')
  }
  const { stdout } = await callDrill(['evidence', 'verify', folder, '--signers', signers], {
    TMPDIR: home,
  })
  for (const output of [stdout, readNamedPage(stdout), await audit('--signers', signers)]) {
    expect(output).toContain('linus@example.com (verified)')
    expect(output).not.toContain('Grace Hopper')
  }
  const [linked = ''] = globSync(join(reports, 'audit-runs/*.html'))
  expect(readFileSync(linked, 'utf8')).not.toContain('not verified')
  const stored = readFileSync(join(folder, 'report.html'), 'utf8')
  expect(stored).toMatch(/Grace Hopper.{0,80}not verified/s)
  for (const output of [await audit(), stored]) expect(output).not.toContain('(verified)')
})
