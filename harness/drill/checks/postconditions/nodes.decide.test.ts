import { mapOf, testDecision } from '../../../../tests/support/test-decision.ts'
import { NotYet } from '../../../lib/until.ts'
import { Unchecked } from '../check.ts'
import * as decide from './nodes.decide.ts'

const at = (ms: number) => new Date(ms).toISOString()

testDecision(decide.nodesRestarted, [
  ['all have started since', [5000, mapOf({ a: at(5000), b: at(5001) })], 'a, b'],
  [
    'one started earlier',
    [5000, mapOf({ a: at(5000), b: at(4999) })],
    new Error('these servers were not restarted: b'),
  ],
  [
    'a start is unknown',
    [5000, mapOf({ a: undefined })],
    new Error('these servers were not restarted: a'),
  ],
])

testDecision(decide.disksAre, [
  ['all are new, one in the same second', ['new', 5999, mapOf({ a: 5, b: 6 })], 'a, b'],
  ['all were kept', ['old', 5000, mapOf({ a: 4, b: 3 })], 'a, b'],
  [
    'one was not replaced',
    ['new', 5000, mapOf({ a: 5, b: 4 })],
    new Error('these nodes have their old data: b'),
  ],
  [
    'one was not kept',
    ['old', 5000, mapOf({ a: 5, b: 4 })],
    new Error('these nodes have lost their old data: a'),
  ],
  [
    'an age is unknown',
    ['old', 5000, mapOf({ a: 4, b: 0 })],
    new Unchecked('the file system does not say when a file was created'),
  ],
])

testDecision(decide.namedNodes, [
  ['two are named', [{ values: { node: 'n1  n2' }, isRepair: false }], ['n1', 'n2']],
  ['none is named', [{ values: {}, isRepair: false }], []],
  ['a fault is repaired', [{ values: { node: 'n1' }, isRepair: true }], []],
])

testDecision(decide.stripPackageRevision, [
  ['it has a revision', ['2.0.1-12'], '2.0.1'],
  ['it has another suffix', ['2.0.1-1rc'], '2.0.1-1rc'],
  ['there is none', [undefined], undefined],
])

const up = { wanted: undefined, direction: 1, before: ['1.9'] } as const
const down = { ...up, direction: -1 } as const

testDecision(decide.versionInstalled, [
  ['all run the named version', [{ ...up, wanted: '1.9' }, mapOf({ a: '1.9', b: '1.9' })], '1.9'],
  [
    'they run another one',
    [{ ...up, wanted: '2.0' }, mapOf({ a: '2.1' })],
    new NotYet('a runs 2.1'),
  ],
  ['all were upgraded', [up, mapOf({ a: '1.10', b: '1.10' })], '1.10'],
  ['one was left out', [up, mapOf({ a: '2.0', b: '1.9' })], new NotYet('a runs 2.0, b runs 1.9')],
  ['nothing has changed', [up, mapOf({ a: '1.9' })], new NotYet('a runs 1.9')],
  ['an upgrade went down', [up, mapOf({ a: '1.8' })], new NotYet('a runs 1.8')],
  ['a rollback went up', [down, mapOf({ a: '2.0' })], new NotYet('a runs 2.0')],
  ['half an upgrade was undone', [{ ...down, before: ['1.9', '2.0'] }, mapOf({ a: '1.9' })], '1.9'],
  ['there is no node', [up, new Map()], new NotYet('')],
])

const [old, renewed] = [{ fingerprint: '01' }, { fingerprint: '02' }]
const before = mapOf({ a: old, b: old })
const nothingNew = new NotYet('no new certificate is presented by a, b')

testDecision(decide.certificateRenewed, [
  ['one is new', [before, mapOf({ a: old, b: renewed })], 'b'],
  ['none is new', [before, before], nothingNew],
  ['a node does not respond', [before, mapOf({ a: old, b: undefined })], nothingNew],
  ['a node did not respond before', [mapOf({ a: old, b: undefined }), before], nothingNew],
  [
    'a new one is not trusted',
    [before, mapOf({ a: renewed, b: { ...renewed, problem: 'CERT_HAS_EXPIRED' } })],
    new NotYet('clients reject the certificate of b: CERT_HAS_EXPIRED'),
  ],
])

const downtime = (node: string, from: number, to: number) => ({ node, from, to })

testDecision(decide.quorumKept, [
  [
    'one node restarts after the other',
    [
      ['a', 'b', 'c'],
      [downtime('a', 0, 500), downtime('b', 501, 900)],
    ],
    'at most 1 of 3 were down',
  ],
  [
    'two are down at one moment',
    [
      ['a', 'b', 'c'],
      [downtime('a', 0, 500), downtime('b', 500, 900)],
    ],
    new Error('the quorum was lost: a, b were down or sealed at the same time'),
  ],
])
