import { type Drill, NotYet } from 'vault-drill'
import { install } from '../../../scenarios/support/upgrade.ts'

/** Upgrades one node, and makes it the leader. */
export const letNewNodeLead = async (drill: Drill) => {
  const { cluster } = drill
  const vault = cluster.vault(await cluster.waitForLeader())
  type Response = { data: { config: { servers: { address: string; leader: boolean }[] } } }
  const { data } = await vault.call<Response>('GET', 'sys/storage/raft/configuration')
  // A step-down transfers leadership to the first other node in this list, if it is up to date.
  const host = data.config.servers.find(({ leader }) => !leader)?.address.replace(/:\d+$/, '')
  const first = cluster.nodes.find((node) => `${host}.`.startsWith(`${node}.`)) ?? ''
  await install(drill, [first], drill.upgrade.version)
  await drill.restart(first)
  await cluster.waitUntilHealthy()
  await drill.until(`${first} leads`, async () => {
    const leader = await cluster.waitForLeader()
    if (leader === first) return true
    await cluster.vault(leader).call('PUT', 'sys/step-down')
    throw new NotYet(`${leader} led`)
  })
}
