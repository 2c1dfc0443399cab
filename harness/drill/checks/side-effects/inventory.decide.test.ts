import { mapOf, testDecision } from '../../../../tests/support/test-decision.ts'
import { NotYet } from '../../../lib/until.ts'
import * as decide from './inventory.decide.ts'

testDecision(decide.onlyLeader, [
  ['one node leads', [mapOf({ a: 'standby', b: 'leader' })], 'b'],
  ['none leads', [mapOf({ a: 'sealed' })], new NotYet('0 nodes report that they lead')],
  ['two lead', [mapOf({ a: 'leader', b: 'leader' })], new NotYet('2 nodes report that they lead')],
])

testDecision(decide.autopilot, [
  ['it has a setting', [{ min_quorum: 3 }], { min_quorum: { value: 3 } }],
])

testDecision(decide.peers, [
  [
    'one does not vote',
    [{ config: { servers: [{ address: 'a:8201', voter: false }] } }],
    { 'a:8201': { voter: false } },
  ],
])

testDecision(decide.kmsKeys, [
  [
    'a key has no description',
    [[{ KeyId: 'k', KeyState: 'Disabled' }]],
    { k: { state: 'Disabled' } },
  ],
  [
    'it has one',
    [[{ KeyId: 'k', KeyState: 'Enabled', Description: 'Vault' }]],
    { k: { state: 'Enabled' } },
  ],
  ['S3 has created it', [[{ KeyId: 'k', Description: 'Default key that protects my S3' }]], {}],
])

testDecision(decide.kmsAliases, [
  ["it is the user's", [[{ AliasName: 'alias/a', TargetKeyId: 'k' }]], { 'alias/a': { key: 'k' } }],
  ['AWS manages it', [[{ AliasName: 'alias/aws/s3', TargetKeyId: 'k' }]], {}],
])

const secret = {
  Name: 'vault-recovery-keys',
  SecretVersionsToStages: { v1: ['AWSPREVIOUS'], v2: ['AWSCURRENT', 'AWSPENDING'] },
}

testDecision(decide.keyShares, [
  [
    'the secret has two versions',
    [[secret]],
    {
      AWSPREVIOUS: { version: 'v1' },
      AWSCURRENT: { version: 'v2' },
      AWSPENDING: { version: 'v2' },
    },
  ],
  ['it is deleted', [[{ ...secret, DeletedDate: new Date(0) }]], {}],
  ['there is only another one', [[{ ...secret, Name: 'other' }]], {}],
])
