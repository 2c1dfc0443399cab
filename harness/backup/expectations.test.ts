import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { describe, expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { judgeRun } from '../../tests/support/judge-run.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { joinReason } from '../lib/sentence.ts'
import { hours } from '../lib/time.ts'
import { filterPlan } from '../verdict/record/allow-list.ts'
import { toStoredVerdict, type Verdict } from '../verdict/record/verdict.ts'
import { findBaselines } from './baselines.ts'
import { dateLastUploads } from './choose-backup.ts'
import { findNewestBackup } from './find-backup.ts'
import { SNAPSHOT_TEST } from './kinds.ts'
import type { VaultMount } from './record/contents.ts'
import type { Expectations } from './record/expectations.ts'
import type { SnapshotPlan } from './record/plan.ts'

const checkout = join(import.meta.dirname, '../..')
const DAY = hours(24)

/** A real snapshot, packed again with another date. */
function snapshotOf(ageMs: number, name = 'openbao-shamir'): Buffer {
  const cwd = newFolder()
  spawnSync('tar', ['-xzf', join(checkout, `fixtures/snapshots/${name}.snap`)], { cwd })
  const files = ['meta.json', 'state.bin', 'SHA256SUMS', 'SHA256SUMS.sealed']
  const date = new Date(Date.now() - ageMs).toISOString()
  spawnSync('touch', ['-d', date, ...files], { cwd })
  return spawnSync('tar', ['--format=ustar', '-czf', '-', ...files], { cwd }).stdout
}

/** Tests a folder with these files, without keys or Docker. So no server starts, and none passes. */
async function testFiles(files: Record<string, Buffer | string>, args: string[] = [], file = '') {
  const [folder, out] = [newFolder(), newFolder()]
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content)
  const command = ['snapshot', 'test', join(folder, file), '--out', out, ...args]
  const called = await callDrill(command, { DOCKER_HOST: 'unix:///nowhere' })
  const read = (name: string) =>
    JSON.parse(readFileSync(join(out, `latest/snapshot-test/${name}.json`), 'utf8'))
  const [plan, { reasons }]: [SnapshotPlan, Verdict] = [read('plan'), read('verdict')]
  return { ...called, plan, reason: reasons[0] }
}

function projectWith(text: string): string[] {
  const file = join(newFolder(), 'vault-drill.yaml')
  writeFileSync(file, text)
  return ['--project', file]
}

describe('without keys, a snapshot', () => {
  const rpo = () => projectWith('objectives: { rto: 1h, rpo: 1h }')
  test.each<[string, number, () => string[], string, string]>([
    ['that is 200 days old fails', 200 * DAY, () => [], '', 'old-snapshot'],
    [
      'is not judged by the example RPO',
      hours(24),
      () => ['--project', checkout],
      '',
      'not-tested',
    ],
    ["older than the project's RPO fails", hours(2), rpo, '', 'old-snapshot'],
    ['that is named has the same limit', 200 * DAY, rpo, 'a.snap', 'old-snapshot'],
    ['may be as old as --max-age', 2 * DAY, () => ['--max-age', '3d'], 'a.snap', 'not-tested'],
    ['that is named has --max-age', 2 * DAY, () => ['--max-age', '1d'], 'a.snap', 'old-snapshot'],
    ['from the future fails', -DAY, () => [], 'a.snap', 'future-snapshot'],
  ])('%s', async (_, ageMs, args, file, reason) => {
    const found = await testFiles({ 'a.snap': snapshotOf(ageMs) }, args(), file)
    expect(found).toMatchObject({ reason, status: reason === 'not-tested' ? 2 : 1 })
    if (ageMs === 200 * DAY) expect(found.stdout).toMatch(/^[A-Z]+ \S+a\.snap, 200 days old/m)
  })

  test('that is empty fails', async () => {
    const found = await testFiles({ 'a.snap': snapshotOf(0, 'openbao-transit') })
    expect(found).toMatchObject({ reason: 'empty-snapshot', status: 1 })
  })

  test('with a newer damaged file fails, and that file is named', async () => {
    const found = await testFiles({ 'a.snap': snapshotOf(0), 'b.snap.tmp': '' })
    expect(found).toMatchObject({ reason: 'newer-damaged', status: 1 })
    expect(found.stdout).toContain('b.snap.tmp is empty')
  })

  test('that is chosen at random is an older one, and the choice is recorded', async () => {
    const files = { 'a.snap': snapshotOf(9 * DAY), 'b.snap': snapshotOf(0), 'job.log': 'done' }
    const { reason, plan } = await testFiles(files, ['--random'])
    expect(reason).toBe('not-tested')
    expect(plan.backup.name).toMatch(/a\.snap$/)
    expect(plan.backup.choice).toEqual({ kind: 'random', of: 1 })
  })

  test('is not older than itself under a second name', async () => {
    const folder = newFolder()
    const snapshot = snapshotOf(0)
    for (const name of ['a.snap', 'latest.snap']) writeFileSync(join(folder, name), snapshot)
    const { stderr } = await callDrill([
      'snapshot',
      'test',
      folder,
      '--random',
      '--out',
      newFolder(),
    ])
    expect(stderr).toContain('no older backup')
  })

  test('has a record without the contents of the files beside it', async () => {
    const key = Buffer.from('c0ffee11'.repeat(8), 'hex')
    const { plan, stderr } = await testFiles({
      'a.snap': snapshotOf(0),
      'job.env': 'export RESTIC_PASSWORD=hunter2\n',
      'passphrase.txt': 'hunter2 failed horse staple\n',
      'seal.key': key,
    })
    expect(plan.backup.skipped).toHaveLength(3)
    expect(JSON.stringify(plan) + stderr).not.toMatch(/hunter2|c0ffee/)
  })
})

/** A test on this day that restored so many secrets by mount. */
type Night = {
  readonly secrets: Readonly<Record<string, number>>
  readonly keys?: number
  readonly location?: string
  /** The day of the snapshot, if it is not that of the test. */
  readonly saved?: number
  readonly deleted?: number
  readonly cluster?: string
  readonly hasToken?: false
  /** The day of the test that it accepts. */
  readonly accept?: number
  /** The day of a random older snapshot. */
  readonly random?: number
  readonly stated?: Partial<Expectations>
  readonly isRecordDamaged?: true
}

/** Judges one test a day, and leaves the records that the next one reads. */
async function judgeNights(
  nights: readonly Night[],
  usualLocation = '/backups',
): Promise<readonly Verdict[]> {
  const out = newFolder()
  const kept = readKeptRun<SnapshotPlan>('made-snapshot-test')
  const verdicts = []
  for (const [day, night] of nights.entries()) {
    const { secrets, deleted = 0, cluster = 'A', hasToken = true, random, stated } = night
    const dateOf = (days: number) => new Date(days * DAY).toISOString()
    const savedAt = dateOf(random ?? night.saved ?? day)
    const { location = usualLocation, keys = 0 } = night
    const stored = Object.entries(secrets).map(([id, secrets]) => ({ id, items: { secrets } }))
    const inventory = { mounts: [...stored, { id: cluster, items: { keys } }], policies: 0 }
    const earlier = await findBaselines({
      out,
      location,
      accept: night.accept === undefined ? undefined : `${night.accept}-snapshot-test`,
      clusterId: stated?.clusterId,
      snapshot: { savedAt, inventory },
      isRandom: random !== undefined,
    })
    const id = `${day}-snapshot-test`
    const plan = {
      ...kept.plan,
      objectives: [{ id: 'expected-data', kind: 'expected-data' }],
      run: { ...HEADER, id },
      backup: {
        ...kept.plan.backup,
        savedAt,
        location,
        choice: random === undefined ? { kind: 'newest' } : { kind: 'random', of: 1 },
        inventory,
        expected: { ...stated, ...earlier },
      },
    } as SnapshotPlan
    const mounts = Object.entries(secrets).map(([id, stored]): VaultMount => {
      const returned = hasToken ? stored - deleted : 0
      const counts = { stored, returned, deleted, destroyed: 0, unreadable: 0, denied: 0 }
      return { id, ...(hasToken && { path: `${id}/` }), entries: 2 * stored, secrets: counts }
    })
    const contents = {
      type: 'contents',
      at: 1,
      clusterId: cluster,
      access: hasToken ? 'mounts' : 'none',
      mounts,
      isSample: false,
      policies: { stored: 1, parsed: 1, refused: [] },
    } as const
    const events = [
      { type: 'clock', at: 0, utc: dateOf(day) },
      { type: 'phase', at: 0, name: 'body' },
      contents,
      { type: 'phase', at: 2, name: 'end' },
    ] as const
    const verdict = judgeRun({ ...kept, plan, events })
    const folder = join(out, id, 'snapshot-test')
    mkdirSync(folder, { recursive: true })
    writeFileSync(
      join(folder, 'plan.json'),
      night.isRecordDamaged ? '{' : JSON.stringify(filterPlan(plan, SNAPSHOT_TEST)),
    )
    writeFileSync(join(folder, 'verdict.json'), JSON.stringify(toStoredVerdict(verdict)))
    writeFileSync(join(folder, 'events.jsonl'), JSON.stringify(contents))
    verdicts.push(verdict)
  }
  return verdicts
}

const HEADER = {
  selection: { scenarios: [], servers: [] },
  userScenarios: [],
  options: [],
  settings: {},
  seed: '',
  code: { commit: '', isChanged: false },
  inputs: {},
  host: { cores: 1, memoryGiB: 1, os: '', engine: '' },
  number: 1,
  of: 1,
}

const kv = (count: number, more: Partial<Night> = {}): Night => ({
  secrets: { kv: count },
  ...more,
})
const PIPED = { location: '-' }
const both: Night = { secrets: { kv: 40, team: 2 } }
const [OK, MISSING, OTHER] = ['passed', 'missing-data', 'other-cluster']

test.each<[string, readonly Night[], readonly string[]]>([
  ['small changes pass', [kv(100), kv(90), kv(120)], [OK, OK, OK]],
  ['a failed test is no baseline', [kv(100), kv(50), kv(50)], [OK, MISSING, MISSING]],
  ['a small mount that is gone fails', [both, kv(40)], [OK, MISSING]],
  ['that needs no token', [both, kv(40, { hasToken: false })], [OK, MISSING]],
  ['deleted values count', [kv(100), kv(100, { deleted: 30 })], [OK, MISSING]],
  [
    'but not against a test without token',
    [kv(9, { hasToken: false }), kv(9, { deleted: 3 })],
    [OK, OK],
  ],
  [
    'which does not replace one with a token',
    [kv(100), kv(100, { hasToken: false }), kv(100, { deleted: 90 })],
    [OK, OK, MISSING],
  ],
  [
    'a slow loss of keys fails',
    [100, 88, 77].map((keys) => kv(200 - keys, { keys })),
    [OK, OK, MISSING],
  ],
  [
    'a file with a new name has the baseline of its cluster',
    [kv(9), kv(1, { location: '/b.snap' })],
    [OK, MISSING],
  ],
  [
    'a pipe has it too',
    [kv(9, PIPED), kv(1, PIPED), kv(1, { ...PIPED, accept: 1 })],
    [OK, MISSING, OK],
  ],
  [
    'a pipe may bring another cluster',
    [kv(9, PIPED), { ...PIPED, secrets: { b: 1 }, cluster: 'B' }],
    [OK, OK],
  ],
  [
    'an older file neither fails nor lowers the baseline',
    [kv(9), kv(1, { ...PIPED, saved: -5 }), kv(1, PIPED)],
    [OK, OK, MISSING],
  ],
  [
    'a smaller clone does not lower it',
    [kv(9), kv(1, { location: '/clone' }), kv(1, { location: '/clone', accept: 1 }), kv(1)],
    [OK, MISSING, OK, MISSING],
  ],
  [
    'a location can accept the test of a pipe',
    [kv(9), kv(1, PIPED), kv(1, { accept: 1 }), kv(1)],
    [OK, MISSING, OK, OK],
  ],
  ['a slow decline fails', [kv(100), kv(88), kv(77)], [OK, OK, MISSING]],
  [
    'an accepted change stays',
    [kv(100), kv(50), kv(50, { accept: 1 }), kv(50)],
    [OK, MISSING, OK, OK],
  ],
  ['and accepts no more', [kv(100), kv(50), kv(20, { accept: 1 })], [OK, MISSING, MISSING]],
  [
    'a foreign cluster never becomes the baseline',
    [kv(9), kv(9, { cluster: 'B' }), kv(9, { cluster: 'B' }), kv(9)],
    [OK, OTHER, OTHER, OK],
  ],
  ['another cluster fails', [kv(9), kv(9, { cluster: 'B' })], [OK, OTHER]],
  [
    'unless the project names it',
    [kv(9), kv(9, { cluster: 'B', stated: { clusterId: 'B' } })],
    [OK, OK],
  ],
  [
    'an old backup has its own baseline',
    [kv(10), kv(100), kv(10, { random: 0.5 }), kv(10)],
    [OK, OK, OK, MISSING],
  ],
  [
    'one before all tests has the same cluster',
    [kv(99), kv(1, { random: -5 }), kv(1, { random: -5, cluster: 'B' })],
    [OK, OK, OTHER],
  ],
  ["the project's cluster is expected", [kv(9, { stated: { clusterId: 'B' } })], [OTHER]],
  [
    'and its secrets',
    [kv(9, { stated: { secrets: 10 } }), kv(10, { stated: { secrets: 10 } })],
    [MISSING, OK],
  ],
  [
    'and its mounts',
    [kv(9, { stated: { mounts: ['pki/'] } }), kv(9, { stated: { mounts: ['kv/'] } })],
    [MISSING, OK],
  ],
  ['which need a token', [kv(9, { hasToken: false, stated: { mounts: ['kv/'] } })], ['not-tested']],
])('night after night: %s', async (_, nights, expected) => {
  const verdicts = await judgeNights(nights)
  expect(verdicts.map(({ result, reasons }) => reasons[0] ?? result)).toEqual(expected)
})

test('the verdict names the baseline or its absence, the loss, and the way to accept it', async () => {
  const [first, second] = await judgeNights([both, kv(20)])
  expect(first?.because).toContain('no earlier test to compare with')
  expect(second && joinReason(second)).toBe(
    'Since the test 0-snapshot-test, secrets fell from 42 to 20, secrets in the mount kv/ fell from 40 to 20, the mount team/ is gone. If this is intended, test again with --accept 1-snapshot-test.',
  )
})

test('an earlier record that cannot be read is named in the verdict', async () => {
  const [, verdict] = await judgeNights([kv(40, { isRecordDamaged: true }), kv(4)])
  expect(verdict?.objectives[0]?.detail).toContain('not compared with 0-snapshot-test')
})

test('in a store, old snapshots that are uploaded again do not hide the newest one', async () => {
  const [old, fresh] = [snapshotOf(9 * DAY), snapshotOf(hours(1))]
  const opened = new Set<string>()
  const upload = (name: string, content: Buffer, ageMs: number) => ({
    name,
    at: Date.now() - ageMs,
    bytes: content.length,
    async open() {
      opened.add(name)
      return Readable.from([content])
    },
  })
  const listed = [
    ...Array.from({ length: 20 }, (_, i) => upload(`again-${i}.snap`, old, i)),
    upload('newest.snap', fresh, hours(1)),
    ...Array.from({ length: 100 }, (_, i) => upload(`earlier-${i}.snap`, old, DAY + i)),
  ]
  const { name } = await findNewestBackup(await dateLastUploads(listed), 'bucket', newFolder())
  expect(name).toBe('newest.snap')
  expect(opened.size).toBeLessThan(40)
})

test.for([
  'https://a.blob.core.windows.net/integration/vault',
  's3://backups/site-b.0123456789abcdef01234567',
])('lost data fails at %s, which resembles a credential', async (location) => {
  const verdicts = await judgeNights([kv(100), kv(1)], location)
  expect(verdicts.map(({ result }) => result)).toEqual(['passed', 'failed'])
})
