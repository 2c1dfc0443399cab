import { expect, test } from 'vitest'
import { smallFacts } from '../../../tests/records/small-run.ts'
import { expectJudgement, type Outcome } from '../../../tests/support/verdict-text.ts'
import { hours, minutes } from '../../lib/time.ts'
import { describeCaveat } from '../../verdict/caveats.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Event } from '../../verdict/record/record.ts'
import type { ListedFile } from '../record/listing.ts'
import { judgeLocation, listLocationCaveats } from './location.ts'
import { findRecoveryPoints } from './recovery-points.ts'

const NOW = '2027-01-04T12:00:00.000Z'
const ago = (ageMinutes: number) => Date.parse(NOW) - minutes(ageMinutes)

/** Only the listing knows this file. All ages are minutes. */
const listed = (age: number, rest?: Partial<ListedFile>): ListedFile => ({
  name: `${age}.snap`,
  bytes: 1,
  listedAt: ago(age),
  ...rest,
})
const ofCluster = (id: string) => ({ inventory: { mounts: [{ id, items: {} }], policies: 0 } })
const valid = (age: number, rest?: Partial<ListedFile>) =>
  listed(age, { savedAt: ago(age), content: 'valid', ...ofCluster('ours'), ...rest })
const locked = (age: number) => listed(age, { content: 'locked', is: 'encrypted' })
const empty = (age: number) => listed(age, { content: 'empty', is: 'empty' })
const suspect = (age: number) => listed(age, { isSuspect: true })
const series = (...ages: readonly number[]) => ages.map((age) => valid(age))
const THEIRS = ofCluster('theirs')

type Files = readonly ListedFile[]

function list(primary?: Files, copy?: Files): readonly Event[] {
  const about = { type: 'listing', at: 3000, downloads: { full: 0, ranged: 0 } } as const
  const events: Event[] = [{ type: 'clock', at: 1000, utc: new Date(ago(0) - 2000).toISOString() }]
  if (primary)
    events.push({ ...about, role: 'primary', location: 's3://a', files: primary, ignored: 0 })
  if (copy) events.push({ ...about, role: 'copy', location: 's3://b', files: copy, ignored: 2 })
  return events
}

function judge(objective: Partial<ObjectiveOf<'location'>>, primary?: Files, copy?: Files) {
  const limits = { limitMs: hours(1), periodMs: hours(3), rpoMs: hours(1) }
  const facts = smallFacts({ events: list(primary, copy) })
  return judgeLocation(
    { id: 'a', kind: 'location', measure: 'files', ...limits, ...objective },
    facts,
  )
}

test.each<[string, Files, string]>([
  [
    'a listed file between valid ones',
    [valid(90), listed(60), valid(30)],
    'counted counted counted',
  ],
  ['a listed file after the newest valid one', [valid(90), listed(60)], 'counted unproven'],
  [
    'a listed file before a locked one',
    [valid(99), listed(90), locked(60), valid(30)],
    'counted unproven unproven counted',
  ],
  [
    'a listed file after a misdated one',
    [valid(90, { savedAt: ago(200) }), listed(60), valid(30)],
    'counted undated counted',
  ],
  [
    'a second upload after 5 min',
    [valid(60), valid(55, { savedAt: ago(60) })],
    'counted duplicate',
  ],
  [
    'a second upload after 6 min',
    [valid(60), valid(54, { savedAt: ago(60) })],
    'counted repeated-upload',
  ],
  [
    'three uploads with one digest',
    [60, 56, 52].map((age) => listed(age, { digest: 'a' })),
    'unproven duplicate repeated-upload',
  ],
  [
    'a second upload of a truncated file',
    [valid(60, { content: 'truncated' }), valid(50, { savedAt: ago(60) })],
    'truncated-file counted',
  ],
  ['clocks that are ahead', series(-5, -6), 'counted future-file'],
  [
    'archives that are newer than their upload',
    [valid(60, { savedAt: ago(55) }), valid(30, { savedAt: ago(24) })],
    'counted future-file',
  ],
  ['another cluster', [valid(60, THEIRS), valid(30)], 'mixed-clusters counted'],
  ['unknown mounts', [valid(60), valid(30, { inventory: undefined })], 'counted counted'],
])('the recovery points of %s', (_, files, expected) => {
  const all = findRecoveryPoints(list(files), 'primary')?.all ?? []
  expect(all.map(({ status, defect }) => defect?.reason ?? status).join(' ')).toBe(expected)
})

test.each<[string, Files | undefined, Outcome]>([
  ['all are valid', series(181, 180, 10), 'met'],
  [
    'bad ones leave a gap of the RPO',
    [valid(70), empty(50), empty(40), empty(30), valid(10)],
    'met',
  ],
  ['a bad one leaves a longer gap', [valid(71), empty(40), valid(10)], 'empty-file'],
  [
    'a bad one lies between two long gaps',
    [...series(200, 120), empty(110), ...series(100, 10)],
    'met',
  ],
  ['a bad one is older than the period', [empty(181), valid(10)], 'met'],
  ['a bad one begins the period', [empty(180), valid(10)], 'empty-file'],
  ['a bad one is as new as the newest', [valid(10), empty(10)], 'empty-file'],
  ['the only one is no snapshot', [listed(10, { content: 'other' })], 'not-a-snapshot'],
  ['one is of another cluster', [valid(20, THEIRS), valid(10)], 'mixed-clusters'],
  ['an old one is of another cluster', [valid(200, THEIRS), valid(10)], 'mixed-clusters'],
  ['one is uploaded again', [valid(60), valid(10, { savedAt: ago(60) })], 'repeated-upload'],
  ['one is dated in the future', series(10, -60), 'future-file'],
  ['one is dated after its upload', [valid(60, { savedAt: ago(10) })], 'future-file'],
  ['the newest is locked', [valid(40), locked(10)], 'not-tested'],
  ['an older one is locked', [locked(40), valid(10)], 'met'],
  ['they were not listed', undefined, 'not-tested'],
])('the backup files, when %s', (_, files, outcome) => {
  expectJudgement(judge({ measure: 'files' }, files), outcome)
})

test.each<[string, Files, Outcome]>([
  ['is as old as the RPO', series(90, 60), 'met'],
  ['is older than the RPO', series(120, 90, 61), 'job-stopped'],
  ['is unverified', [valid(90), listed(60)], 'not-tested'],
  ['is unverified and too old', [listed(61)], 'job-stopped'],
  ['does not exist', [empty(10)], 'no-snapshot'],
])('the newest snapshot %s', (_, files, outcome) => {
  expectJudgement(judge({ measure: 'age' }, files), outcome)
})

test.each<[string, Files, Outcome, true?]>([
  ['equals the RPO', [valid(100), listed(70), valid(10)], 'met'],
  ['exceeds the RPO', [listed(100), ...series(71, 10)], 'backup-gap'],
  ['ends with an upload in time', [valid(70), valid(10, { savedAt: ago(40) })], 'met'],
  ['ends with a late upload', [valid(70), valid(9, { savedAt: ago(40) })], 'late-upload'],
  [
    'is closed by a newer snapshot before a late upload',
    [...series(90, 30), valid(1, { savedAt: ago(60) })],
    'met',
  ],
  [
    'ends with a late transfer that kept the modification time',
    [valid(70, { createdAt: ago(70) }), valid(40, { createdAt: ago(9) })],
    'late-upload',
  ],
  [
    'lies in a folder that was moved to a new disk',
    [valid(70, { createdAt: ago(9) }), valid(40, { createdAt: ago(8) })],
    'met',
  ],
  ['lasts until now', series(100, 61), 'backup-gap'],
  ['ends where the period begins', series(400, 180, 120, 60), 'met'],
  ['has an unverified file', [valid(100), suspect(50), valid(10)], 'not-tested'],
  ['may precede the first verified file', [suspect(100), suspect(50), valid(10)], 'not-tested'],
  ['before the first verified file is within the RPO', [suspect(70), valid(10)], 'met'],
  [
    'may be closed by an undated file',
    [valid(30, { savedAt: ago(170) }), listed(20), valid(10)],
    'not-tested',
  ],
  ['lies between locked files', [locked(50), locked(10)], 'not-tested'],
  ['has no snapshot at either end', [], 'not-tested'],
  ['is known for the whole period', series(120, 60), 'met', true],
  ['is known for a part of the period', series(119, 60), 'not-tested', true],
])('the longest gap %s', (_, files, outcome, isWholePeriod) => {
  expectJudgement(judge({ measure: 'gap', isWholePeriod }, files), outcome)
})

test.each<[string, Files, Outcome]>([
  ['follow it', series(97, 65, 33, 1), 'met'],
  ['skip one run', series(180, 150, 120, 60, 30, 0), 'met'],
  ['come in hourly bursts', series(122, 121, 120, 62, 61, 60, 2, 1, 0), 'slow-schedule'],
  ['are locked', [locked(60), locked(30)], 'not-tested'],
  ['are locked and hourly', [locked(70), locked(10)], 'slow-schedule'],
  ['overwrite each other', series(10), 'not-tested'],
])('a schedule of 30 min, when the snapshots %s', (_, files, outcome) => {
  expectJudgement(judge({ measure: 'interval', limitMs: minutes(30) }, files), outcome)
})

test.each<[string, Files, Files | undefined, Outcome]>([
  ['is current', series(200, 100), series(200, 100), 'met'],
  ['lags by the limit', series(200, 60), series(200), 'met'],
  ['lags by more', series(200, 61), series(400, 300, 200), 'stalled-copy'],
  ['has skipped snapshots', series(170, 110, 50, 10), series(170, 10), 'stalled-copy'],
  [
    'has truncated snapshots',
    series(170, 110, 50, 10),
    [valid(170), listed(110, { bytes: 0.9 }), listed(50, { bytes: 0.9 }), valid(10)],
    'stalled-copy',
  ],
  [
    'compresses each snapshot',
    series(170, 110, 50, 10),
    [170, 110, 50, 10].map((age) => valid(age, { bytes: 0.5 })),
    'met',
  ],
  ['is older than all originals', series(10), series(121), 'stalled-copy'],
  [
    'has a file whose original was uploaded later',
    [listed(99, { name: '100.snap' })],
    series(100),
    'met',
  ],
  [
    'has a name whose original was overwritten',
    [valid(99, { name: '100.snap' })],
    series(100),
    'stalled-copy',
  ],
  ['lacks an unread original', [listed(99)], series(100), 'stalled-copy'],
  ['is locked', series(100, 60), [locked(100)], 'not-tested'],
  ['is of another cluster', series(10), [valid(10, THEIRS)], 'mixed-clusters'],
  ['is empty', series(10), [], 'stalled-copy'],
  ['was not listed', series(10), undefined, 'not-tested'],
])('a copy that %s', (_, primary, copy, outcome) => {
  expectJudgement(judge({ measure: 'copy-lag' }, primary, copy), outcome)
})

test.each<[string, Files, Outcome]>([
  ['reach back to one RPO before its end', series(420, 300, 180, 60), 'met'],
  ['reach back less far', series(419, 300, 180, 60), 'short-retention'],
  ['have a gap of more than a quarter', series(421, 300, 180, 60), 'short-retention'],
  ['begin with an unverified file', [suspect(420), ...series(300, 180, 60)], 'not-tested'],
  ['include an undated file', [listed(20), valid(10, { savedAt: ago(17) })], 'not-tested'],
  ['do not exist', [], 'not-tested'],
])('a retention of 8 h, when the snapshots %s', (_, files, outcome) => {
  expectJudgement(judge({ measure: 'retention', limitMs: hours(8) }, files), outcome)
})

test('the caveats say what was read, and where the times come from', () => {
  const events = list([listed(90), valid(60), valid(10, { savedAt: ago(30) })], series(60))
  expect(listLocationCaveats(smallFacts({ events })).map(describeCaveat)).toEqual([
    'the location s3://a has 3 backup files. This command read and verified 2 of them, and restored none',
    "the creation time was read from inside 2 snapshots; for 1 more, the file's upload or modification time was used. For 1 file, the time inside the snapshot differs from the file's time",
    'the copy s3://b has 1 backup file (not counting 2 unrelated files). This command read and verified 1 of them, and restored none',
  ])
})
