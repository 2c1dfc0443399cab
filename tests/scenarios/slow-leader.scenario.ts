import { incident, noLostWrites, rto, runbook, scenario } from 'vault-drill'
import { type InternalDrill, withInternals } from '../../harness/drill/session/drill-api.ts'

// The sandbox cannot make the disk of a pod hang. Raft uses another port, so this leader stays too.
export default scenario('The leader stops responding to requests, and stays the leader', {
  timeout: '6min',
  requires: ['pods'],
  objectives: [noLostWrites()],
  steps: [
    incident('the API of the leader hangs', {
      inject: withInternals(dropRequests),
      probe: ({ vault }) => vault.write('secret/data/vault-drill/probe', { data: {} }),
      repair: runbook('writes-fail'),
      objectives: [rto()],
    }),
  ],
})

/** The rule ends with the pod. */
async function dropRequests({ cluster }: InternalDrill): Promise<void> {
  const leader = await cluster.firewall.shell(await cluster.waitForLeader())
  await leader.script(`iptables -I INPUT ! -i lo -p tcp --dport ${cluster.names.port} -j DROP`)
}
