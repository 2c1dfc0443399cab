import { HttpClient } from '../lib/http.ts'
import { sum } from '../lib/sum.ts'
import { NotYet, until } from '../lib/until.ts'
import type { Cluster } from './cluster.ts'

const SNAPSHOT = 'sys/storage/raft/snapshot'
const QUOTA = 'sys/quotas/rate-limit/vault-drill-snapshots'
const CONFIG = 'sys/quotas/config'

export type Refusal = AsyncDisposable & {
  /** Counts the snapshot requests of others that the servers have refused, in their audit logs. */
  readonly count: () => Promise<number>
}

/**
 * Makes the servers refuse each snapshot request, and no other, until the result is disposed. A policy
 * would not stop a root token, so this uses a rate limit. A rate limit allows one request for each
 * source address, and a new pod has a new address. So each node sees all new connections as coming
 * from its own address, whose only request is spent here.
 */
export async function refuseSnapshots(cluster: Cluster): Promise<Refusal> {
  await using undo = new AsyncDisposableStack()
  const leader = await cluster.waitForLeader()
  const api = cluster.vault(leader)
  const { data: config } = await api.call<{ data: object }>('GET', CONFIG)
  undo.defer(() => api.call('POST', CONFIG, { body: config }))
  await api.call('POST', CONFIG, { body: { ...config, enable_rate_limit_audit_logging: true } })
  undo.defer(() => api.call('DELETE', QUOTA))
  await api.call('POST', QUOTA, { body: { path: SNAPSHOT, rate: 1, interval: '1h' } })

  for (const node of cluster.nodes) {
    const [shell, ip] = await Promise.all([cluster.firewall.shell(node), cluster.firewall.ip(node)])
    const rule = `-p tcp --dport ${cluster.names.port} -j SNAT --to-source ${ip}`
    const change = async (verb: string) => {
      const commands = ['INPUT', 'POSTROUTING -o lo'].map(
        (chain) => `iptables -w -t nat ${verb} ${chain} ${rule}`,
      )
      await shell.script(commands.join(' && '))
    }
    // Without any NAT rule, Linux stops translating, which resets the connections that are still open.
    const idle = `INPUT -p tcp --dport 1 -j SNAT --to-source ${ip}`
    await shell.script(
      `iptables -w -t nat -C ${idle} 2> /dev/null || iptables -w -t nat -A ${idle}`,
    )
    await change('-I')
    undo.defer(() => change('-D'))
  }
  await Promise.all(cluster.nodes.map((node) => spendRequest(cluster, node, node === leader)))

  const countAll = async () => {
    const pipeline = `grep -F '"${SNAPSHOT}"' | grep -cF 'rate limit quota exceeded'`
    return sum((await cluster.filterAuditLogs(pipeline)).split(/\s+/).map(Number))
  }
  const own = await countAll()
  return Object.assign(undo.move(), { count: async () => (await countAll()) - own })
}

/** Asks a node for a snapshot, without a token, until it refuses that or redirects to the leader. */
async function spendRequest(cluster: Cluster, node: string, isLeader: boolean): Promise<void> {
  const http = new HttpClient(cluster.endpoint(node), { keepAlive: false })
  const ask = async () => {
    const { status } = await http.send({ method: 'GET', path: `/v1/${SNAPSHOT}`, withinMs: 5000 })
    if (status !== 429 && (isLeader || status !== 307)) throw new NotYet(`it returns ${status}`)
  }
  await until(`${node} refuses snapshots`, ask, { withinMs: 30_000, everyMs: 50 })
}
