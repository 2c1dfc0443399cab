import { type ClusterIdentity, readConsent } from '../../harness/live/consent.ts'

export const SUBJECT: ClusterIdentity = {
  clusterId: '5e1f',
  hostKeys: ['SHA256:a', 'SHA256:b', 'SHA256:c'],
  path: 'apps/drill',
  now: Date.parse('2027-01-04T09:00:00Z'),
}

export const STORED = {
  ...{ by: 'grace', cluster_id: '5e1f', hosts: 'SHA256:c, SHA256:a,SHA256:b', path: 'apps/drill' },
  ...{ faults: 'kill,stop,partition', quorum_faults: 'stop', until: '2027-01-04T10:00:00Z' },
  ...{ longest_outage: '2min', longest_drill: '15min', backup_within: '1h' },
}

export const CONSENT = readConsent(STORED, SUBJECT)
