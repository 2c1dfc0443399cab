import { expect, test } from 'vitest'
import { CONSENT, STORED, SUBJECT } from '../../tests/support/example-consent.ts'
import { expectRefusal } from '../../tests/support/refusal.ts'
import { partition } from '../drill/faults/network.ts'
import { kill, stop } from '../drill/faults/processes.ts'
import { checkFaults, describeConsent, proposeConsent, readConsent } from './consent.ts'

test.for<[string, object, RegExp]>([
  ['another cluster ID', { cluster_id: '0000' }, /is for the cluster 0000/],
  ['durations without a unit', { longest_outage: '2', longest_drill: '9' }, /expected a duration/],
  ['a further host', { hosts: `${STORED.hosts},SHA256:d` }, /does not name this cluster/],
  ['a missing host', { hosts: 'SHA256:a,SHA256:b' }, /does not name this cluster/],
  ['no hosts', { hosts: '' }, /does not name this cluster/],
  ['an end during the drill', { until: '2027-01-04T09:10:00Z' }, /before a drill of 15 min/],
  ['an end without a time zone', { until: '2027-01-04T10:00:00' }, /until: expected a time/],
  ['a name with a line break', { by: 'grace\n(verified)' }, /by: expected a name/],
  ['a misspelled key', { quorum_fault: 'kill' }, /quorum_fault/],
  ['a folder above the path', { path: 'apps' }, /is for the path apps,/],
])('a consent with %s is refused', ([, changes, says]) => {
  expectRefusal(() => readConsent({ ...STORED, ...changes }, SUBJECT), says)
})

test.for([
  [[kill('leader')], 3, true],
  [[kill('leader')], 1, false],
  [[kill('standbys')], 3, false],
  [[kill('leader, standby')], 5, true],
  [[kill('leader'), partition('standby')], 3, false],
  [[kill('leader, standby')], 4, false],
  [[kill('leader, all')], 5, false],
  [[stop('all')], 3, true],
] as const)(
  'a fault that may cost the quorum needs consent by name: %#',
  ([faults, nodes, isAllowed]) => {
    const check = () => checkFaults(readConsent(STORED, SUBJECT), faults, nodes)
    if (isAllowed) check()
    else expectRefusal(check, 'quorum_faults')
  },
)

test('the proposed consent is valid, and allows no loss of the quorum', () => {
  const fields = proposeConsent('apps/consent', SUBJECT).matchAll(/(\w+)=(\S*)/g)
  const stored = Object.fromEntries([...fields].map(([, key, value]) => [key, value]))
  expect(readConsent(stored, SUBJECT)).toMatchObject({ faults: ['kill'], quorum_faults: [] })
})

test('a cluster ID from the server cannot add a command to the proposal', () => {
  expect(() => proposeConsent('apps/consent', { ...SUBJECT, clusterId: '$(id)' })).toThrow(
    'invalid',
  )
})

test('the record names where the consent was, and does not vouch for its author', () => {
  expect(describeConsent(CONSENT, 'apps/copy')).toBe(
    'the consent at apps/copy, which names grace (not verified)',
  )
})

test('a consent may end with the drill, in any time zone, and allows no quorum fault by default', () => {
  const stored = { ...STORED, until: '2027-01-04T10:15:00+01:00', quorum_faults: undefined }
  expect(readConsent(stored, SUBJECT).quorum_faults).toEqual([])
})

test.for(['stop partition', ''])('a consent for the faults "%s" allows no other', (faults) => {
  const consent = readConsent({ ...STORED, faults }, SUBJECT)
  expectRefusal(() => checkFaults(consent, [kill('leader')], 3), 'does not allow "kill"')
})

test.for([{ clusterId: 'a;b' }, { path: 'a;' }])('no consent is proposed for %o', (changes) => {
  expectRefusal(() => proposeConsent('apps/consent', { ...SUBJECT, ...changes }), 'invalid')
})
