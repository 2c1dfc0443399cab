import { randomUUID } from 'node:crypto'
import type { Cluster } from '../../cluster/cluster.ts'
import { FIRST_REGION, SECOND_REGION } from '../../cluster/regions.ts'
import { checkReplication } from '../../cluster/replication.ts'
import { inServingRegion } from '../../cluster/serving-region.ts'
import { HttpClient } from '../../lib/http.ts'
import { seconds } from '../../lib/time.ts'
import { lastSeen, NeverHappened, NotYet, until } from '../../lib/until.ts'
import { VaultApi, VaultError } from '../../vault/api.ts'
import { type Condition, takeSample, Unchecked } from './condition.ts'

/** The folder of `secret/` to which checks write. No client uses it. */
export const PROBES = 'postconditions'

/**
 * Repeats a probe, because a procedure may end while its last command still takes effect. The limit
 * covers a server's start and an election.
 * @throws {NeverHappened} with what the probe last saw
 */
export function eventually<T>(
  { data, loadMs }: Cluster,
  signal: AbortSignal,
  probe: () => Promise<T>,
): Promise<T> {
  const withinMs = seconds(20 + 10 * (data.options.raftMultiplier ?? 1)) + loadMs
  return until('the postcondition holds', probe, { withinMs, everyMs: 250, signal })
}

/** Reads a fact that a check needs. @throws {Unchecked} if the cluster does not tell it */
export const observe = <T>(cluster: Cluster, signal: AbortSignal, read: () => Promise<T>) =>
  eventually(cluster, signal, read).catch((cause) => {
    throw cause instanceof NeverHappened ? new Unchecked(lastSeen(cause), { cause }) : cause
  })

/** @param areLostOnesBack `false`: a node whose host is gone is left to another procedure */
const nodesServe = (id: string, title: string, areLostOnesBack: boolean): Condition => ({
  id,
  title,
  isForGuests: true,
  prepare:
    ({ cluster, mayBeUnreachable }) =>
    (signal) =>
      inServingRegion(cluster, async (serving) => {
        const expected: string[] = []
        for (const node of serving.nodes.filter((each) => !mayBeUnreachable(each))) {
          const isLost = (await serving.can.machine?.exists(node)) === false
          if (areLostOnesBack || !isLost) expected.push(node)
        }
        await eventually(serving, signal, () => checkUnsealed(serving, expected))
        const others = serving.nodes.filter((node) => !expected.includes(node))
        if (others.length > 0) return `all but ${others.join(', ')}, which another fault affects`
        await serving.waitUntilHealthy({ signal })
        await eventually(serving, signal, () => checkReplication(serving, signal))
        return `${expected.length} healthy voters`
      }),
})

/** @throws {NotYet} with the state of each node that is neither the leader nor a standby */
async function checkUnsealed(cluster: Cluster, nodes: readonly string[]): Promise<void> {
  const healths = await cluster.healths()
  const down = nodes.filter((node) => !['leader', 'standby'].includes(healths.get(node) ?? ''))
  if (down.length === 0) return
  throw new NotYet(
    down.map((node) => `${node} is ${healths.get(node) ?? 'unreachable'}`).join(', '),
  )
}

export const NODES_STARTED = nodesServe('nodes-started', 'the node of each host serves', false)
export const ALL_NODES_VOTE = nodesServe('all-nodes-vote', 'all nodes are healthy voters', true)

/** As a client does it: with its token, on a new connection, through the load balancer. */
async function write(cluster: Cluster): Promise<void> {
  const http = new HttpClient(cluster.endpoint('balancer'), { keepAlive: false })
  await new VaultApi('the load balancer', http, cluster.data.clientsToken)
    .call('POST', `${cluster.clientPath}${PROBES}/write`, { body: { data: {} }, withinMs: 3000 })
    .finally(() => http.close())
}

/** @param count in a row. A load balancer may send only some connections to a lost node. */
export const writesSucceed = (count = 3): Condition => ({
  id: 'writes-succeed',
  title: 'clients can write',
  isForGuests: true,
  prepare:
    ({ cluster }) =>
    (signal) =>
      inServingRegion(cluster, (serving) =>
        eventually(serving, signal, async () => {
          for (let i = 0; i < count; i++) await write(serving)
          return `${count} writes in a row were acknowledged`
        }),
      ),
})

const dnsLeadsTo = (region: { readonly name: string }, which: string): Condition => ({
  id: 'dns-switched',
  title: `DNS leads clients to the ${which} region`,
  prepare:
    ({ cluster }) =>
    (signal) => {
      requireTwoRegions(cluster)
      return eventually(cluster, signal, async () => {
        const name = await inServingRegion(cluster, async (each) => each.need('regions').own.name)
        if (name !== region.name) throw new NotYet(`it leads to ${name}`)
        return name
      })
    },
})

export const FIRST_REGION_SERVES = dnsLeadsTo(FIRST_REGION, 'first')
export const SECOND_REGION_SERVES = dnsLeadsTo(SECOND_REGION, 'second')

export const SECOND_REGION_CLOSED: Condition = {
  id: 'old-region-closed',
  title: 'the second region accepts no writes',
  prepare:
    ({ cluster }) =>
    (signal) => {
      requireTwoRegions(cluster)
      return eventually(cluster, signal, async () => {
        const isOpen = await write(cluster.need('regions').second()).then(
          () => true,
          () => false,
        )
        if (isOpen) throw new NotYet('it has acknowledged a write')
        return 'a write failed'
      })
    },
}

/** No backup has a secret that is written as the procedure begins. So a restore removes it. */
export const DATA_REPLACED: Condition = {
  id: 'data-replaced',
  title: 'the data is that of a backup',
  isForGuests: true,
  async prepare(context) {
    const { cluster } = context
    const path = `${cluster.clientPath}${PROBES}/${randomUUID()}`
    const call = (method: string, body?: object) =>
      inServingRegion(cluster, (each) => each.vault('balancer').call(method, path, { body }))
    const written = await takeSample(context, () => call('POST', { data: {} }))
    return async (signal) => {
      await written()
      return eventually(cluster, signal, async () => {
        const error = await call('GET').then(
          () => new NotYet('a secret that is newer than every backup is still there'),
          (thrown: unknown) => thrown,
        )
        if (!(error instanceof VaultError && error.status === 404)) throw error
        return 'a secret that is newer than every backup is gone'
      })
    }
  },
}

function requireTwoRegions({ can }: Cluster): void {
  if (can.regions === undefined) throw new Unchecked('this cluster has only one region')
}
