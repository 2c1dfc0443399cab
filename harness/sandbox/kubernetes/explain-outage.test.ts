import { expect, test } from 'vitest'
import { explainOutage } from './explain-outage.ts'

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
  publishesNotReady: true,
  hasHttpProbe: false,
}

const CAUSE =
  'the Service vault-active sends many new connections to the old leader vault-0, whose pod keeps its label'
const PROBE =
  'server.readinessProbe.path=/v1/sys/health?standbyok=true (the default probe passes in a partitioned pod)'

test.each<[string, Partial<typeof LOST>, string | undefined]>([
  [
    'the old leader is in the Service',
    {},
    `${CAUSE}. Set server.service.publishNotReadyAddresses=false and ${PROBE}`,
  ],
  ['only the probe is unsound', { publishesNotReady: false }, `${CAUSE}. Set ${PROBE}`],
  [
    'the values take it out soon',
    { publishesNotReady: false, hasHttpProbe: true },
    `${CAUSE} until it is not ready. Lower server.readinessProbe.periodSeconds; after the loss of a host it takes about a minute`,
  ],
  ['the Service is not the reason', { leadsTo: ['vault-2'] }, undefined],
  ['two of three nodes are lost', { healths: new Map([['vault-1', 'standby']]) }, 'no node leads'],
  [
    'two hosts are drained',
    { waiting: ['vault-0', 'vault-1'] },
    'Kubernetes cannot schedule vault-0, vault-1. With server.ha.disruptionBudget.enabled=true and maxUnavailable=1, only one pod is evicted at a time',
  ],
])('the reason is right when %s', (_, change, expected) => {
  expect(explainOutage({ ...LOST, ...change })).toBe(expected)
})
