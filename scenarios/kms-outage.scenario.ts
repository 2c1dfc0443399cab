import {
  awsUnreachable,
  failover,
  kill,
  kmsKeyPendingDeletion,
  noLostWrites,
  noOutage,
  rto,
  runbook,
  scenario,
  step,
} from 'vault-drill'
import { waitUntilSealed } from './support/sealed.ts'

const cluster = { seal: 'awskms' } as const

export default {
  // A running server calls the KMS only every 10 min, so a slow KMS or disabled key acts the same.
  refused: scenario('The KMS refuses connections for 5 s, and an unsealed cluster keeps serving', {
    suites: ['nightly'],
    cluster,
    fault: awsUnreachable('all'),
    lasts: '5s',
    objectives: [noOutage(), noLostWrites()],
  }),

  // A new leader calls the KMS before it serves. A KMS that hangs would add about 10 s.
  failover: scenario('Failover during a KMS outage: the leader is killed', {
    suites: ['weekly'],
    cluster,
    fault: [awsUnreachable('all'), kill('leader')],
    lasts: '30s',
    objectives: [failover(), noLostWrites()],
  }),

  'key-disabled-restart': scenario(
    'Auto-unseal fails: all servers restart while the KMS key is pending deletion',
    {
      suites: ['nightly'],
      cluster,
      objectives: [rto(), noLostWrites()],
      fault: [kmsKeyPendingDeletion(), kill('all')],
      repair: [
        step('the servers start', ({ heal }) => heal({ only: 'kill' })),
        step('all nodes are sealed', waitUntilSealed),
        runbook('restore-key'),
        step('clients are served', ({ served }) => served()),
      ],
    },
  ),
}
