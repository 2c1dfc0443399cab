import { expect, test } from 'vitest'
import { explainOutage } from './explain-outage.ts'

const withValues = (server: string) => ({
  values: `server: { ${server} }`,
})

/** The host of vault-0 is lost, and vault-2 leads. */
const LOST: Parameters<typeof explainOutage>[0] = {
  healths: new Map([
    ['vault-0', undefined],
    ['vault-1', 'standby'],
    ['vault-2', 'leader'],
  ]),
  waiting: [],
  service: 'vault-active',
  leadsTo: ['vault-0', 'vault-2'],
  ...withValues(''),
}

const CAUSE =
  'the Service vault-active sends many new connections to the old leader vault-0, whose pod keeps its label'
const ONLY_READY = 'service: { publishNotReadyAddresses: false }'

test.each<[string, Partial<typeof LOST>, string | undefined]>([
  [
    'the old leader is in the Service',
    {},
    expect.stringMatching(`^${CAUSE}; .*publishNotReadyAddresses=false; .*readinessProbe.path`),
  ],
  [
    'only the probe is unsound',
    withValues(ONLY_READY),
    expect.stringContaining(`${CAUSE}; without an HTTP probe`),
  ],
  [
    'the values take it out soon',
    withValues(`${ONLY_READY}, readinessProbe: { path: /a }`),
    `${CAUSE} until it is not ready. Lower server.readinessProbe.periodSeconds; after the loss of a host it takes about a minute`,
  ],
  ['the Service is not the reason', { leadsTo: ['vault-2'] }, undefined],
  ['two of three nodes are lost', { healths: new Map([['vault-1', 'standby']]) }, 'no node leads'],
  [
    'two hosts are drained',
    {
      waiting: ['vault-0', 'vault-1'],
      ...withValues('ha: { disruptionBudget: { enabled: false } }'),
    },
    expect.stringMatching(/cannot schedule vault-0, vault-1; .*disruptionBudget.enabled=true/),
  ],
])('the reason is right when %s', (_, change, expected) => {
  expect(explainOutage({ ...LOST, ...change })).toEqual(expected)
})
