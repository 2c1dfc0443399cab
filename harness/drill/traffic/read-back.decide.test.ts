import { Readable } from 'node:stream'
import { mapOf, notAsked, testDecision } from '../../../tests/support/test-decision.ts'
import * as decide from './read-back.decide.ts'

const history = [
  { id: 1, f: 'write', key: 'a', outcome: 'ok' },
  { id: 5, f: 'read', key: 'c', outcome: 'ok' },
  { id: 2, f: 'write', key: 'b', outcome: 'unknown' },
  { id: 3, f: 'delete', key: 'a', outcome: 'ok' },
]

testDecision(decide.listWritten, [
  ['the history is empty', [Readable.from([])], { keys: new Set(), lastId: 0 }],
  [
    'writes are unconfirmed or deleted',
    [Readable.from(history)],
    { keys: new Set(['a', 'b']), lastId: 5 },
  ],
])

testDecision(decide.chooseVia, [
  ['standbys forward reads', [{}, notAsked], 'balancer'],
  [
    'they serve reads',
    [{ standbyReads: {} }, async () => mapOf({ a: 'standby', b: 'leader' })],
    'b',
  ],
  ['no node leads', [{ standbyReads: {} }, async () => mapOf({ a: 'standby' })], 'balancer'],
])
