import { expect, test } from 'vitest'
import { findLostLeases } from './lost-leases.ts'

const START = Date.parse('2027-01-09T10:00:00Z')
const LOST = 'failed to contact quorum of nodes, stepping down'

test.each([
  [`2027-01-09T10:00:12.500Z [WARN]  storage.raft: ${LOST}`, [12_500]],
  [`{"@level":"warn","@message":"${LOST}","@timestamp":"2027-01-09T10:00:03.000000Z"}`, [3000]],
  [`2027-01-09T09:59:58.000Z [WARN]  storage.raft: ${LOST}`, []],
  ['2027-01-09T10:00:12.500Z [WARN]  core: stepping down from active operation to standby', []],
])('the lost leases in %s', (log, times) => {
  expect(findLostLeases(log, START)).toEqual(times)
})
