import { expect, test } from 'vitest'
import { hours, minutes } from '../../lib/time.ts'
import { backdate, planHistory } from './backup-history.decide.ts'

const NOW = Date.parse('2027-03-01T10:20:30Z')

test.each([
  ['vault-20270301-102031.snap', 'vault-20270228-085031.snap'],
  ['vault-01-2027-03-01T10:20:31Z.snap.gpg', 'vault-01-2027-02-28T08:50:31Z.snap.gpg'],
  ['202703011020.snap.sha256', '202702280850.snap.sha256'],
  ['vault-2027-03-01.snap', 'vault-2027-02-28.snap'],
  ['2027/03/01/10/raft.snap', '2027/02/28/08/raft.snap'],
  ['year=2027/month=03/day=01/a.snap', 'year=2027/month=02/day=28/a.snap'],
  ['2027-03-01/2027-03-01_10h20.snap', '2027-02-28/2027-02-28_08h50.snap'],
  ['01.03.2027.snap', '28.02.2027.snap'],
  ['03-01-2027.snap', '02-28-2027.snap'],
  ['01Mar2027.snap', '28Feb2027.snap'],
  ['270301.snap', '270228.snap'],
  ['20270302-0020.snap', '20270228-2250.snap'],
  ['raft-1803896430.snap', 'raft-1803804630.snap'],
  ['raft-1803896430123456789.snap', 'raft-1803804630123456789.snap'],
  ['123456789012/1234567890/v1.21.4/latest.snap', '123456789012/1234567890/v1.21.4/latest.snap'],
])('25.5 h before %s, the name was %s', (name, earlier) => {
  expect(backdate(name, NOW, hours(25.5))).toBe(earlier)
})

const plan = (withinMs: number, backupEveryMs?: number) =>
  planHistory([{ id: 'rpo', kind: 'rpo', withinMs, backupEveryMs }], NOW).generations

test.each([
  [60, 30, [90]],
  [60, 10, [70, 10]],
  [1440, 1, [1441, 1]],
  [1500, 1440, [2880]],
  [60, undefined, [1440]],
])('an RPO of %s min and an interval of %s give the ages %j', (rpo, every, ages) => {
  const generations = plan(minutes(rpo), every && minutes(every))
  expect(generations.map(({ ageMs }) => ageMs)).toEqual(ages.map(minutes))
})

test.each(['01-03-2027', '03-01-2027'])('the name %s does not sort last in its history', (name) => {
  const older = plan(hours(1))[0]?.copiesMs.map((ageMs) => backdate(name, NOW, ageMs))
  expect(older?.some((each) => each > name)).toBe(true)
})
