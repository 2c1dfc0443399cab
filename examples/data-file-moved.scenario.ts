// After hashicorp/vault #11983.
import { incident, noOutage, rto, runbook, scenario } from 'vault-drill'

const node = 'vault-1' // The first node is a standby when a scenario begins.

export default scenario('Only vault.db is moved away, and the node cannot come back', {
  steps: [
    incident('a standby restarts without vault.db, but with its Raft log', {
      async inject({ cluster }) {
        await cluster.process.stop(node)
        const shell = await cluster.rootShell(node)
        await shell.script('mv /opt/vault/data/vault.db /opt/vault/vault.db.old')
        await cluster.server(node).start()
      },
      probe: ({ cluster }) => cluster.vault(node).call('GET', 'sys/health?standbyok=true'),
      lasts: '15s', // the operator waits for the leader to send the data again
      recoversWithin: '40s',
      repair: runbook('wipe-node'),
      objectives: [noOutage(), rto('2min')],
    }),
  ],
})
