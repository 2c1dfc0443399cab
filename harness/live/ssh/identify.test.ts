import { expect, test } from 'vitest'
import { expectRefusal } from '../../../tests/support/refusal.ts'
import { readHostState } from './host-state.ts'
import { checkHost } from './identify.ts'
import { parseFacts } from './ssh.ts'

const DRILL = 'drill-20270131t180000-5e1f07c2'
const SETTINGS = {
  node: 'a',
  url: new URL('https://a:8200'),
  destination: 'a',
  config: undefined,
  unit: 'vault',
  data: '/data',
}
const CLAIMS = {
  clusterId: '5e1f',
  seal: 'shamir',
  peers: ['a:8201', 'b:8201', 'c:8201'],
  leadsSince: { a: '08:00' },
}
const REPORT = {
  key: 'SHA256:abc',
  pid: '7',
  health: '{"cluster_id":"5e1f"} 200',
  leader: '{"is_self":true,"active_time":"08:00"} 200',
  addresses: '10.0.0.1 fd00::1',
  name: 'a',
  port: '8200\nport=8201',
  hasData: 'yes',
}

const report = (changes: object) =>
  parseFacts(
    Object.entries({ ...REPORT, ...changes })
      .map((fact) => fact.join('='))
      .join('\n'),
  )

function check(changes: object, skewMs = 0) {
  const facts = report(changes)
  return checkHost(SETTINGS, CLAIMS, { state: readHostState('a', facts), facts, skewMs })
}

test('a host proves that it is its node', () => {
  expect(check({})).toEqual({
    addresses: ['10.0.0.1', 'fd00::1'],
    apiPort: 8200,
    raft: { host: 'a', port: 8201 },
  })
})

test.for<[string, object, string]>([
  [
    'another cluster',
    { health: '{"cluster_id":"0000"} 200' },
    'is not the one that the drill reaches',
  ],
  [
    'a copy of the cluster',
    { leader: '{"is_self":false} 200' },
    'is not the one that the drill reaches',
  ],
  ['two Raft addresses', { name: 'a\nname=b' }, 'several Raft peers'],
  ['a command after its address', { addresses: '10.0.0.1 flush' }, 'no valid network address'],
  ['no Raft address', { name: 'd' }, 'not a Raft peer'],
  ['a unit that does not listen', { port: '8200' }, 'does not listen on the port 8201'],
  ['another data folder', { hasData: '' }, 'does not use /data/vault.db'],
  ['a replaced program', { hasChanged: 'yes' }, 'has changed on disk'],
  ['a running drill', { guard: `vault-drill ${DRILL}` }, 'another drill runs there'],
  ['old data', { aside: `/old/${DRILL}` }, 'an earlier drill has left'],
  [
    'a firewall command as its address',
    { addresses: '10.0.0.1;flush ruleset' },
    'no valid network address',
  ],
  ['a command as its host key', { key: 'SHA256:$(id)' }, 'invalid host key'],
  ['a path as the name of a drill', { aside: '/old/..' }, 'invalid drill'],
  ['a control sequence in a folder', { aside: `/\x1b[2J/${DRILL}` }, 'invalid folder'],
])('a host with %s is refused', ([, changes, says]) => expectRefusal(() => check(changes), says))

test.for([500, Number.NaN])('a host whose clock is off by %s ms is refused', (skewMs) => {
  expect(() => check({}, skewMs)).toThrow('its clock differs')
})

test.for<[object, object]>([
  [{ health: ' 000' }, { health: 'unresponsive', data: 'none' }],
  [
    { health: ' 000', pid: '0', disk: '1-2' },
    { health: 'stopped', data: 'other' },
  ],
  [
    { health: '{} 503', disk: '1-2', asideCopy: '1-2' },
    { health: 'sealed', data: 'old' },
  ],
  [{ health: '{} 474' }, { health: 'failing' }],
  [{ pid: '0' }, { health: 'leader' }],
])('the report %o means %o', ([changes, state]) => {
  expect(readHostState('a', report(changes))).toMatchObject(state)
})

test.for([
  ['http://a', 80],
  ['https://a', 443],
] as const)(
  'a host at %s listens on the port %i, and may have an IPv6 address',
  ([url, apiPort]) => {
    const facts = report({ name: 'fd00::1', port: `${apiPort}\nport=8201` })
    const claims = { ...CLAIMS, peers: ['[fd00::1]:8201'] }
    const found = { state: readHostState('a', facts), facts, skewMs: 499 }
    expect(checkHost({ ...SETTINGS, url: new URL(url) }, claims, found)).toMatchObject({
      apiPort,
      raft: { host: 'fd00::1', port: 8201 },
    })
  },
)
