import { expect, test } from 'vitest'
import { mentionsTime, readDuration } from './durations.ts'

test.each([
  ['That takes 2 hours.', 120],
  ['10-15 minutes', 15],
  ['30 min to 1 h', 60],
  ['two to three hours', 180],
  ['Call, 3 min. Wait 30 seconds.', 3.5],
  ['about 1h30m', 90],
  ['1 hour and 30 minutes', 90],
  ['forty-five minutes', 45],
  ['a 15-min halt', 15],
  ['**45** min', 45],
  ['`45 min`', 45],
  ['1.5 hrs', 90],
  ['2d', 2880],
  ['Wait half an hour, then 30 seconds.', 30.5],
  ['Wait for 5 minutes.', 5],
  ['1\\.5 hours', 90],
  ['20&nbsp;min', 20],
  ['20\u00a0min', 20],
  ['20\u201130 min', 30],
  ['1200 seconds', 20],
  ['0.125 h', 7.5],
  ['Restart vault-2 (5 min)', 5],
  ['Step 1: 5 min', 5],
  ['| 1 | Call | 5 min |', 5],
])('"%s" states %s minutes', (text, count) => {
  expect(readDuration(text).minutes).toBe(count)
})

test.each([
  'an hour and a half',
  'two and a half hours',
  'a quarter of an hour',
  '1,5 h',
  '1 200 seconds',
  '1\u202f200 seconds',
  '1&thinsp;200 seconds',
  "1'200 s",
  '1’200 s',
  '1,200 seconds',
  '1.200 seconds',
  '1_200 seconds',
  '1·5 h',
  '1 , 5 h',
  '1 200-1 500 s',
  'one thousand twenty seconds',
  'two 5-minute waits',
  '(.5 h)',
  '1:30 h',
  '1/2 hour',
  '1h30',
  '1 hour 30',
  '20 min. per node',
  'Rebuild it (20 min). Repeat for all nodes.',
  'It has about 200M.',
  'Clients see 503s.',
  '1 h 30',
  '45+ min',
  'at least 5 min',
  '3 x 10 min',
  '10 min for each node',
  'Call, 3 min. Allow 2 business days.',
  'Call, 3 min. It runs overnight.',
  'If it takes 9 min, call, 3 min.',
  'The job runs every 30 min.',
  'Limit the URL to 10 min.',
  'A node has been sealed for more than 5 minutes.',
])('"%s" has a time that is not clear', (text) => {
  expect([mentionsTime(text), readDuration(text).minutes]).toEqual([true, undefined])
})

test.each([
  'Ask a second person about `ttl=1h` and k8s.',
  'Copy 2 S3 objects.',
  'It is 2 h old.',
  'Step 3d: start',
])('"%s" has no time', (text) => {
  expect(mentionsTime(text)).toBe(false)
})
