import { expect, test } from 'vitest'
import { findLastingWrites } from './writes.decide.ts'

test.each([
  ['a tag', { name: 'PutObjectTagging s3://a/b' }, []],
  ['an upload', { name: 'PutObject s3://a/b' }, []],
  ['a lifecycle rule', { name: 'PutBucketLifecycle s3://a' }, ['changes settings']],
  ['a refused rule', { name: 'PutBucketLifecycle s3://a', error: 'denied' }, []],
])('the lasting change of %s', (_, request, wanted) => {
  const changes = findLastingWrites([{ server: 'AWS', atMs: 0, isWrite: true, ...request }])
  expect(changes.map(({ verb, part }) => `${verb} ${part}`)).toEqual(wanted)
})
