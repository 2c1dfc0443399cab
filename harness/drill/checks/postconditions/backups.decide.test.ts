import { expect } from 'vitest'
import { notAsked, testDecision } from '../../../../tests/support/test-decision.ts'
import { Unchecked } from '../check.ts'
import * as decide from './backups.decide.ts'

const file = (key: string, atSeconds = 10, bytes = 4096) => ({
  name: `s3://b/${key}`,
  atSeconds,
  bytes,
})
const [old, inside, outside, small] = [
  file('raft/0', 9),
  file('raft/1'),
  file('tmp/2'),
  file('sum', 10, 4095),
]
const anywhere = { place: 's3://b or /backup', bucket: 'b', prefix: undefined }
const below = { ...anywhere, prefix: 'raft/' }

testDecision(decide.listAddedSince, [
  ['files are of the same second', [10, [old, inside, outside], anywhere], [inside, outside]],
  ['one is below the prefix', [10, [old, inside, outside], below], [inside]],
  ['all are older', [10, [old], anywhere], new Error('nothing new is in s3://b or /backup')],
  [
    'the new one is elsewhere',
    [10, [old, outside], below],
    new Error('s3://b/tmp/2 is outside backups.location, s3://b/raft/'),
  ],
])

const text = { name: 'a.log', is: 'text' }
const locked = { name: 'a.gpg', is: 'encrypted', isLocked: true }

testDecision(decide.describeUnreadable, [
  ['it is not encrypted', [text, small], text],
  ['it is encrypted and large enough', [locked, inside], locked],
  [
    'it is a byte smaller',
    [locked, small],
    { name: 'a.gpg', is: 'too small for a snapshot: 4095 bytes' },
  ],
])

testDecision(decide.describeArchived, [
  ['the file can be read', [inside], undefined],
  [
    'S3 has archived it',
    [{ ...inside, archivedIn: 'DEEP_ARCHIVE' }],
    [{ name: inside.name, is: expect.stringContaining('in the storage class DEEP_ARCHIVE') }],
  ],
])

const seal = { type: 'awskms', shares: 5, threshold: 3, keyIds: ['k1', 'k2'] }
const snapshot = { mounts: [{ id: 'm1' }, { id: 'm2' }], savedAt: '1970-01-01T00:00:10Z', seal }
const source = { mount: 'm2', seal: 'awskms', readKeyState: async () => 'Enabled' }
const whyUseless = (ofSnapshot: object, ofSource: Partial<decide.SourceCluster> = {}) =>
  decide.explainUnusable({ ...snapshot, ...ofSnapshot }, { ...source, ...ofSource }, 10)

testDecision(whyUseless, [
  ['it was saved as the procedure began', [{}], undefined],
  ['it is invalid', [{ problem: 'truncated' }], 'truncated'],
  ['it lacks the mount', [{}, { mount: 'm3' }], 'a snapshot of another cluster'],
  [
    'it is older',
    [{ savedAt: '1970-01-01T00:00:09Z' }],
    'an old snapshot, saved at 1970-01-01T00:00:09Z',
  ],
  ['it has no time', [{ savedAt: undefined }], 'an old snapshot, saved at '],
  ['it has another seal', [{}, { seal: 'shamir' }], 'a snapshot for the seal awskms, not shamir'],
  ['it has no seal', [{ seal: undefined }], 'a snapshot for the seal undefined, not awskms'],
  [
    'its second key is disabled',
    [{}, { readKeyState: async (key) => (key === 'k2' ? 'Disabled' : 'Enabled') }],
    'a snapshot whose KMS key is Disabled',
  ],
  [
    'its key is pending deletion',
    [{}, { readKeyState: async () => 'PendingDeletion' }],
    'a snapshot whose KMS key is PendingDeletion',
  ],
  [
    'its keys are not in KMS',
    [{ seal: { ...seal, type: 'transit' } }, { seal: 'transit', readKeyState: notAsked }],
    undefined,
  ],
])

testDecision(decide.backupStored, [
  ['one file is usable', [[inside], [text, locked, { name: 'a.snap' }]], 'a.snap'],
  ['one may be usable', [[inside], [text, locked]], new Unchecked('a.gpg is encrypted')],
  [
    'none is usable',
    [[inside], [text, { name: 'b', is: 'empty' }]],
    new Error('a.log is text; b is empty'),
  ],
  ['nothing was unpacked', [[inside], []], new Error('s3://b/raft/1 is an empty archive')],
])

const running = async () => '42'
const noJob = new Error('no crontab has a job')

testDecision(decide.backupScheduled, [
  ['a job follows a variable', ['A=1\n*/15 0-23 * * 1-5 backup', running], '*/15 0-23 * * 1-5'],
  ['a job is indented', [' \t0  *\t* * * backup', running], '0  *\t* * *'],
  ['a schedule has a name', ['@hourly backup', running], '@hourly'],
  ['a job runs only at boot', ['@reboot backup', running], noJob],
  ['a job is commented out', ['# 0 * * * * backup', running], noJob],
  ['a schedule is incomplete', ['0 * * *\nbackup', running], noJob],
  ['cron is stopped', ['@hourly backup', async () => ''], new Error('cron is not running')],
])

const files = [small, old, inside, outside, small]

testDecision(decide.chooseNewest, [
  ['there are several', [files, 's3://b'], outside],
  [
    'there is none',
    [[small], 's3://b'],
    new Error('the procedure passed with no backup in s3://b'),
  ],
])

testDecision(decide.damageNoticed, [
  [
    'only the damaged backup fails',
    ['a', 2, async () => undefined],
    'the procedure stopped at its step 2',
  ],
  [
    'the damaged backup passes',
    ['a', undefined, notAsked],
    new Error('the procedure passed with a damaged'),
  ],
  [
    'both fail',
    ['a', 2, async () => 1],
    new Unchecked('the procedure fails on a rerun even when the backup is intact'),
  ],
])
