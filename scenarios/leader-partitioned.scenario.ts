import { noLostWrites, podPartitioned, rto, runbook, scenario, seconds } from 'vault-drill'

export default scenario(
  'Partition of the leader: the Kubernetes Service still sends clients to it',
  {
    suites: ['kubernetes'],
    on: 'kubernetes',
    fault: podPartitioned('leader'),
    aloneMs: seconds(8), // the report then says where the Service sends clients
    repair: runbook('host-lost'),
    objectives: [rto(), noLostWrites()],
  },
)
