import { testDecision } from '../../tests/support/test-decision.ts'
import { NotYet } from '../lib/until.ts'
import * as decide from './replication.decide.ts'

const indexOf = async (node: string) => (node === 'a' ? 12 : 10)

testDecision(decide.haveApplied, [
  ['all have reached the index', [10, ['a', 'b'], indexOf], undefined],
  ['one lacks an entry', [11, ['a', 'b'], indexOf], new NotYet('b is at least 1 entries behind')],
])
