import { expect, test } from 'vitest'
import { DEFAULT_PROJECT } from '../project/project.ts'
import { readAccess } from './location-options.ts'

const endpoint = 'https://minio.example.com'
const backups = {
  ...DEFAULT_PROJECT.backups,
  location: 's3://acme/raft/',
  copy: 's3://dr/',
  endpoint,
}

test.each([
  ['s3://acme/raft/a.snap', endpoint],
  ['s3://acme/raft', endpoint],
  ['s3://acme/other/', endpoint],
  ['s3://dr/', endpoint],
  ['s3://acme-2/raft/', undefined],
  ['gs://acme/raft/', undefined],
  ['/backups', undefined],
])('%s is read from the endpoint %s', (place, expected) => {
  expect(readAccess(place, {}, { ...DEFAULT_PROJECT, backups }).endpoint).toBe(expected)
})
