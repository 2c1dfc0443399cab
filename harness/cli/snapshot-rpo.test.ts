import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { datedSnapshot } from '../../tests/support/dated-snapshot.ts'
import { hours, minutes, seconds } from '../lib/time.ts'
import { LOCATION_REASONS, type Reason } from '../verdict/record/verdict.ts'

const PROJECT = `objectives: { rto: 30min, rpo: 75min }
backups: { location: primary, copy: copy, retention: 12h }
`
const FILES = 26

/** Snapshots by their time. Jobs within 10 s share them, because compressing 26 takes 0.1 s. */
const snapshots = new Map<number, Buffer>()

function snapshotOf(time: number): Buffer {
  const snapshot = snapshots.get(time) ?? datedSnapshot(time)
  snapshots.set(time, snapshot)
  return Buffer.from(snapshot)
}

/** A job that has saved a snapshot each half hour for 13 h, and its copy. File 0 is the newest. */
function newJob(pack = (snapshot: Buffer) => snapshot, ending = 'snap') {
  const root = mkdtempSync(join(tmpdir(), 'rpo-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const newest = Date.now() - (Date.now() % seconds(10)) - minutes(10)
  const timeOf = (i: number) => newest - i * minutes(30)
  const pathOf = (i: number, place = 'primary') => join(root, place, `vault-${100 - i}.${ending}`)
  const write = (path: string, content: Buffer | string, time: number) => {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, content)
    utimesSync(path, time / 1000, time / 1000)
  }
  const good = (i: number) => pack(snapshotOf(timeOf(i)))
  const put = (i: number, content: Buffer | string) => write(pathOf(i), content, timeOf(i))
  const remove = (files: readonly number[], place?: string) => {
    for (const i of files) rmSync(pathOf(i, place))
  }
  for (const i of range(0, FILES)) {
    put(i, good(i))
    write(pathOf(i, 'copy'), good(i), timeOf(i))
  }
  const project = join(root, 'vault-drill.yaml')
  writeFileSync(project, PROJECT)
  const out = join(root, 'reports')
  const call = (...more: string[]) =>
    callDrill(['snapshot', 'rpo', '--project', project, '--out', out, ...more])
  const measure = async (...more: string[]) => {
    const { status, stdout } = await call('--json', ...more)
    return { status, ...JSON.parse(stdout) }
  }
  /** As `cp -r` leaves them. */
  const touchAll = () => execFileSync('find', [root, '-type', 'f', '-exec', 'touch', '{}', '+'])
  return { root, out, project, timeOf, pathOf, write, good, put, remove, touchAll, call, measure }
}
type Job = ReturnType<typeof newJob>

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
const cut = (content: Buffer) => content.subarray(0, content.length / 2)
const ERROR = '{"errors":["permission denied"]}'

/** Puts something else in the place of three files in a row, which is longer than the RPO. */
const replaceThree = (job: Job, contentOf: (i: number) => Buffer | string) => {
  for (const i of range(5, 8)) job.put(i, contentOf(i))
}

function uploadInBatches(job: Job, place: string) {
  for (const i of range(0, FILES)) {
    job.write(job.pathOf(i, place), job.good(i), job.timeOf(i - (i % 6)))
  }
}

const setEvery = (job: Job, every: string) =>
  writeFileSync(job.project, PROJECT.replace('retention', `every: ${every}, retention`))

function addStoppedJob({ root, timeOf, write }: Job, cluster?: 'openbao-shamir') {
  for (const i of range(400, 403)) {
    write(`${root}/primary/prod/${i}.snap`, datedSnapshot(timeOf(i), cluster), timeOf(i))
  }
}

const FAILURES: readonly (readonly [Reason, string, (job: Job) => unknown])[] = [
  ['job-stopped', 'the job is dead', (job) => job.remove(range(0, 4))],
  ['backup-gap', 'the job has paused', (job) => job.remove(range(5, 8))],
  ['repeated-upload', 'the same file is uploaded again', (job) => job.put(0, job.good(1))],
  ['truncated-file', 'the newest file is cut', (job) => job.put(0, cut(job.good(0)))],
  ['not-a-snapshot', 'the newest file is an error text', (job) => job.put(0, ERROR)],
  ['empty-file', 'the newest file is empty', (job) => job.put(0, '')],
  ['future-file', 'a snapshot is dated tomorrow', (job) => job.put(3, job.good(-48))],
  ['stalled-copy', 'the copy has stalled', (job) => job.remove(range(0, 4), 'copy')],
  ['short-retention', 'old files are deleted too early', (job) => job.remove(range(15, FILES))],
  ['corrupt-file', 'bytes have changed', (job) => job.put(0, job.good(0).fill(7, 9000, 9010))],
  ['no-snapshot', 'there is no file', (job) => job.remove(range(0, FILES))],
  [
    'mixed-clusters',
    'the job now saves another cluster',
    (job) => job.put(0, datedSnapshot(job.timeOf(0), 'openbao-shamir')),
  ],
  ['late-upload', 'six snapshots are uploaded at a time', (job) => uploadInBatches(job, 'primary')],
  ['stalled-copy', 'six snapshots are copied at a time', (job) => uploadInBatches(job, 'copy')],
  ['slow-schedule', 'the job is slower than backups.every', (job) => setEvery(job, '10min')],
  [
    'mixed-clusters',
    'the job of another cluster stopped before the period',
    (job) => addStoppedJob(job, 'openbao-shamir'),
  ],
  ['repeated-upload', 'repeats fill a gap', (job) => replaceThree(job, () => job.good(8))],
  ['truncated-file', 'cut files fill a gap', (job) => replaceThree(job, (i) => cut(job.good(i)))],
  [
    'truncated-file',
    'files that lack 3 % fill a gap',
    (job) => replaceThree(job, (i) => job.good(i).subarray(0, -700)),
  ],
  ['not-a-snapshot', 'error texts fill a gap', (job) => replaceThree(job, () => ERROR)],
  ['empty-file', 'empty files fill a gap', (job) => replaceThree(job, () => '')],
  [
    'job-stopped',
    'the folder of a dead job was copied just now',
    (job) => [job.remove(range(0, 4)), job.touchAll()],
  ],
  [
    'job-stopped',
    'a dead job still writes logs',
    (job) => [job.remove(range(0, 4)), job.write(`${job.root}/primary/job.log`, 'ok', Date.now())],
  ],
  [
    'stalled-copy',
    'the newest files of the copy are cut',
    (job) => range(0, 4).map((i) => job.write(job.pathOf(i, 'copy'), cut(job.good(i)), Date.now())),
  ],
]

test.each(FAILURES)('it fails with %s when %s', async (reason, _, plant) => {
  const job = newJob()
  plant(job)
  const { status, reasons } = await job.measure()
  expect({ status, reason: reasons[0] }).toEqual({ status: 1, reason })
})

test('each reason has a planted failure', () => {
  // Only a bucket can archive a file, so backup/locations/s3.test.ts has that one.
  const planted = [...FAILURES.map(([reason]) => reason), 'archived-file']
  expect(new Set(planted)).toEqual(new Set(LOCATION_REASONS))
})

test.each<[string, (job: Job) => unknown]>([
  ['nothing is wrong', () => {}],
  ['the folder was copied just now', (job) => job.touchAll()],
  ['one backup of the schedule is missing', (job) => [setEvery(job, '30min'), job.remove([5])]],
  ['one old file is cut, within the RPO', (job) => job.put(5, cut(job.good(5)))],
  [
    'the newest snapshot has a second name',
    (job) => job.write(`${job.root}/primary/latest.snap`, job.good(0), job.timeOf(0) + 1000),
  ],
])('it passes when %s', async (_, change) => {
  const job = newJob()
  change(job)
  expect(await job.measure()).toMatchObject({ status: 0, reasons: [] })
})

test.each<[string, (job: Job) => string]>([
  ['an absolute path', (job) => `${job.root}/primary`],
  ['extra slashes and dots', (job) => `${job.root}/./primary//`],
  [
    'a link',
    (job) => {
      symlinkSync('primary', `${job.root}/link`)
      return `${job.root}/link`
    },
  ],
])("the project's location has its copy when it is named with %s", async (_, nameOf) => {
  const job = newJob()
  job.remove(range(0, 4), 'copy')
  expect(await job.measure(nameOf(job))).toMatchObject({ reasons: ['stalled-copy'] })
})

test.each<[string, (job: Job) => unknown]>([
  ['copied in bulk', (job) => job.touchAll()],
  ['may have stopped: the newest snapshot named prod/#.snap is 8 days', addStoppedJob],
])('the headline says "%s"', async (phrase, change) => {
  const job = newJob()
  expect((await job.call()).stdout).not.toContain(phrase)
  change(job)
  expect((await job.call()).stdout).toMatch(new RegExp(`^PASSED .*${phrase}`, 'm'))
})

test('a job that has stopped beside another one is inconclusive, unless it is accepted', async () => {
  const job = newJob()
  for (const i of range(10, 16)) {
    const time = job.timeOf(i) + minutes(5)
    job.write(`${job.root}/primary/prod/${i}.snap`, datedSnapshot(time), time)
  }
  const project = PROJECT.replace('copy: copy, ', '')
  job.write(`${job.root}/vault-drill.yaml`, project, Date.now())
  expect((await job.call()).stdout).toMatch(/^INCONCLUSIVE .*backups.accept.stopped-job/ms)
  const accepted = project.replace('12h', '12h, accept: { stopped-job: retired }')
  job.write(`${job.root}/vault-drill.yaml`, accepted, Date.now())
  expect((await job.call()).stdout).toMatch(/^PASSED .*may have stopped/m)
})

test('a location is not its own copy', async () => {
  const job = newJob()
  rmSync(`${job.root}/copy`, { recursive: true })
  symlinkSync('primary', `${job.root}/copy`)
  const { status, stderr } = await job.call()
  expect(status).toBe(64)
  expect(stderr).toContain('backups.copy')
})

test('the example project does not set the RPO', async () => {
  const job = newJob()
  job.remove(range(0, 20))
  const checkout = join(import.meta.dirname, '../..')
  const args = [`${job.root}/primary`, '--project', checkout, '--out', job.out]
  expect(await callDrill(['snapshot', 'rpo', ...args])).toMatchObject({ status: 0 })
})

test('a pipe is refused', async () => {
  expect(await newJob().call('/dev/null')).toMatchObject({ status: 64 })
})

test('a copy that is older than all snapshots of the location has stalled', async () => {
  const job = newJob()
  job.remove(range(1, FILES))
  job.remove(range(0, 20), 'copy')
  expect((await job.measure()).reasons).toContain('stalled-copy')
})

test('bad files before the oldest snapshot are a gap', async () => {
  const job = newJob()
  for (const i of range(2, FILES)) job.put(i, ERROR)
  expect((await job.measure()).reasons.slice(0, 2)).toEqual(['not-a-snapshot', 'backup-gap'])
})

test('a clock that was fast does not hide a dead job', async () => {
  const job = newJob()
  job.remove(range(0, 4))
  for (const i of range(4, FILES)) job.put(i, job.good(i - 4))
  expect((await job.measure()).reasons[0]).toBe('future-file')
})

test("a location passes once another cluster's snapshots have their own, as the result advises", async () => {
  const job = newJob()
  const foreign = join(job.root, 'primary/staging/1.snap')
  job.write(foreign, datedSnapshot(job.timeOf(2.5), 'openbao-shamir'), job.timeOf(2.5))
  expect(JSON.stringify(await job.measure())).toContain('give each cluster its own location')
  renameSync(dirname(foreign), join(job.root, 'staging'))
  expect(await job.measure()).toMatchObject({ status: 0, reasons: [] })
})

test("another cluster's job does not hide a dead one", async () => {
  const job = newJob()
  // The dead job has the larger files, so none of them looks truncated.
  for (const i of range(0, FILES)) {
    const live = datedSnapshot(job.timeOf(i), 'openbao-shamir')
    job.put(i, live)
    job.write(job.pathOf(i, 'copy'), live, job.timeOf(i))
  }
  for (const i of range(6, 20)) {
    job.write(`${job.root}/primary/prod/${i}.snap`, job.good(i + 0.5), job.timeOf(i + 0.5))
  }
  expect((await job.measure()).reasons[0]).toBe('mixed-clusters')
})

test.each<[string, (good: Buffer) => Buffer]>([
  ['encrypted files', (good) => good.fill('Salted__')],
  ['files with a damaged start', (good) => good.fill(255, 10, 50)],
])('%s of the usual size close no gap', async (_, spoil) => {
  const job = newJob()
  replaceThree(job, (i) => spoil(job.good(i)))
  expect((await job.measure()).status).toBeOneOf([1, 2])
})

test('packed repeats close no gap', async () => {
  const job = newJob((snapshot) => gzipSync(snapshot), 'snap.gz')
  replaceThree(job, () => job.good(8))
  expect((await job.measure()).reasons[0]).toBe('repeated-upload')
})

test('a later copy for another tier is no repeated upload', async () => {
  const job = newJob()
  job.write(`${job.root}/primary/daily/vault-100.snap`, job.good(0), Date.now() - minutes(1))
  expect(await job.measure()).toMatchObject({ status: 0 })
})

test('links to snapshots count', async () => {
  const job = newJob()
  for (const i of range(0, FILES)) {
    renameSync(job.pathOf(i), `${job.root}/object-${i}`)
    symlinkSync(`../object-${i}`, job.pathOf(i))
  }
  symlinkSync('gone', `${job.root}/primary/latest.snap`)
  expect(await job.measure()).toMatchObject({ status: 0 })
})

test('a file that is still being written is left out', async () => {
  const job = newJob()
  const content = datedSnapshot(Date.now())
  let written = 5000
  writeFileSync(job.pathOf(-1), content.subarray(0, written))
  const writer = setInterval(
    () => appendFileSync(job.pathOf(-1), content.subarray(written, ++written)),
    50,
  )
  const result = await job.measure().finally(() => clearInterval(writer))
  expect(result).toMatchObject({ status: 0 })
})

test('one stray old snapshot does not keep the retention', async () => {
  const job = newJob()
  job.remove(range(8, FILES - 1))
  expect(await job.measure('--period', '2h')).toMatchObject({ reasons: ['short-retention'] })
})

test('truncated snapshots before the period do not keep the retention', async () => {
  const job = newJob()
  for (const i of range(8, FILES)) job.put(i, cut(job.good(i)))
  expect(await job.measure('--period', '2h')).toMatchObject({ reasons: ['short-retention'] })
})

test('the metrics do not stay green when the location is gone', async () => {
  const job = newJob()
  const metrics = join(job.root, 'rpo.prom')
  await job.call('--metrics', metrics)
  rmSync(join(job.root, 'primary'), { recursive: true })
  await job.call('--metrics', metrics)
  expect(readFileSync(metrics, 'utf8')).toMatch(/result="passed"} 0.*result="error"} 1/s)
})

test('a default period that the snapshots do not cover is in the headline', async () => {
  const job = newJob()
  expect((await job.call()).stdout).not.toContain('cover only')
  writeFileSync(job.project, PROJECT.replace(', retention: 12h', ''))
  expect((await job.call()).stdout).toMatch(
    /^PASSED .*cover only 12 h 40 min of the 7 days to be checked/m,
  )
})

test('a named period that the snapshots do not cover is inconclusive', async () => {
  expect(await newJob().measure('--period', '3d')).toMatchObject({ status: 2 })
})

test('a copy that cannot be listed is inconclusive', async () => {
  const job = newJob()
  rmSync(join(job.root, 'copy'), { recursive: true })
  expect(await job.measure()).toMatchObject({ status: 2, reasons: ['not-tested'] })
})

test("the copy is judged however the project's location is written", async () => {
  const job = newJob()
  job.remove(range(0, 4), 'copy')
  expect((await job.measure(`${job.root}/copy/../primary`)).reasons).toEqual(['stalled-copy'])
})

test('encrypted files never pass, and their upload times can fail', async () => {
  const job = newJob(() => Buffer.concat([Buffer.from('Salted__'), randomBytes(9000)]), 'snap.enc')
  job.write(`${job.root}/primary/job.log`, 'done', job.timeOf(0) + 1000)
  const { status, objectives } = await job.measure()
  expect(status).toBe(2)
  expect(objectives.filter(({ result }: { result: string }) => result === 'met')).toEqual([])
  job.remove(range(0, 4))
  expect((await job.measure()).reasons[0]).toBe('job-stopped')
})

test('an error text among encrypted files fails, and its name keeps its case', async () => {
  const job = newJob(() => Buffer.concat([Buffer.from('Salted__'), randomBytes(9000)]), 'snap.enc')
  job.put(0, ERROR)
  const { reasons, because } = await job.measure()
  expect(reasons[0]).toBe('not-a-snapshot')
  expect(because).toContain('vault-100.snap.enc is an error response')
})

test('an encrypted file that is newer than a valid snapshot is inconclusive', async () => {
  const job = newJob()
  job.write(`${job.pathOf(-1)}.enc`, 'Salted__12345678', Date.now())
  expect(await job.measure()).toMatchObject({ status: 2 })
})

test('packed files count with the time of the listing, until an archive contradicts it', async () => {
  const job = newJob((snapshot) => gzipSync(snapshot), 'snap.gz')
  expect(await job.measure()).toMatchObject({ status: 0, downloads: { full: 2 } })
  job.touchAll()
  expect(await job.measure()).toMatchObject({ status: 2 })
})

test('the terminal, the report and the metrics show a gap', async () => {
  const job = newJob()
  job.remove(range(5, 8))
  const metrics = join(job.root, 'rpo.prom')
  const { stdout } = await job.call('--metrics', metrics)
  expect(stdout).toMatch(/✗ Longest gap +2 h +limit 1 h 15 min .* from the archive/)
  expect(stdout).toMatch(/^ {4}█+_+█+$/m)
  expect(readFileSync(join(job.out, 'latest/report.html'), 'utf8')).toContain('class="slot-gap"')
  expect(readFileSync(metrics, 'utf8')).toMatch(
    new RegExp(`^vault_drill_backup_gap_seconds{.*primary"} ${hours(2) / 1000}$`, 'm'),
  )
})

test('a signed record verifies, and is in the audit report, but is no drill', async () => {
  const { root, out, project, measure } = newJob()
  const folder = dirname((await measure()).report)
  const key = join(root, 'key')
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
  const evidence = (...args: string[]) => callDrill(['evidence', ...args])
  const signed = await evidence('sign', folder, '--key', key, '--operator', 'Ada <ada@example.com>')
  expect(signed).toMatchObject({ status: 0 })
  const signers = join(root, 'signers')
  writeFileSync(signers, `ada@example.com ${readFileSync(`${key}.pub`)}`)
  expect(await evidence('verify', folder, '--signers', signers)).toMatchObject({ status: 0 })

  const audit = join(root, 'audit.html')
  const runs = ['--from', out, '--project', project, '--signers', signers]
  const { stdout } = await evidence('report', ...runs, '--out', audit)
  expect(stdout).toContain('RPO: not measured')

  writeFileSync(
    join(root, 'plan.yaml'),
    '- { title: Backups, source: a, scenarios: [snapshot-rpo] }',
  )
  appendFileSync(project, '\nrequirements: plan.yaml\n')
  expect((await evidence('report', ...runs, '--out', audit)).stdout).toContain('✓ Backups: met')
  expect(readFileSync(audit, 'utf8')).toContain('Real backups in')
})
