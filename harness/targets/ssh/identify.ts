import { type Claims, leadsSince } from '../../cluster/infrastructure.ts'
import type { Facts, Ssh } from './ssh.ts'

/** A host that has proved which node it is. */
export type ProvenHost = {
  /** Bound to its host key. */
  readonly ssh: Ssh
  readonly addresses: readonly string[]
  readonly apiPort: number
  /** As its peers reach it. */
  readonly raft: { readonly host: string; readonly port: number }
}

/** Restores are dated by the server's log. */
const MAX_SKEW_MS = 500

const splitAddress = (address: string): ProvenHost['raft'] => {
  const [, host = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? []
  return { host, port: Number(port) }
}

/**
 * Checks that the unit on a host is the server of this node, and has this data folder.
 * @throws with the name of the node, and what is wrong
 */
export async function identifyHost(ssh: Ssh, claims: Claims): Promise<ProvenHost> {
  const { node, destination, unit, data } = ssh.settings
  const refuse = (why: string): never => {
    throw new Error(`${node} (ssh ${destination}): ${why}`)
  }
  const { url, leadsSince: claimed } = claims.nodes[node] ?? refuse('it is no node')
  const api = splitAddress(`${url.hostname}:${url.port || (url.protocol === 'http:' ? 80 : 443)}`)
  const peers = claims.peers.map(splitAddress)
  const facts = await ssh.facts('facts', url.origin, api.host, ...peers.map(({ host }) => host))
  const isOwn = ({ host }: typeof api) => facts.all('name').includes(host)
  if (!isOwn(api)) refuse(`this host is not that node: ${api.host} is none of its addresses`)
  const [raft = refuse('this host is no Raft peer of the cluster'), ...more] = peers.filter(isOwn)
  if (more.length > 0) refuse('several Raft peers have an address of this host')
  const closed = [api, raft].find(({ port }) => !facts.all('port').includes(String(port)))
  if (closed)
    refuse(`the main process of the unit ${unit} does not listen on the port ${closed.port}`)
  if (!facts.one('hasData')) refuse(`the server does not use ${data}/vault.db; set ssh.data`)
  const { cluster_id: id } = parse(facts.one('health'))
  // A copy of a cluster has its ID, and may have its names in another DNS.
  if (id !== claims.clusterId || leadsSince(parse(facts.one('leader'))) !== claimed) {
    refuse(`its server is not the one that responds to this host at ${url.origin}`)
  }
  if (facts.one('hasChanged')) {
    refuse(
      `the unit ${unit} or its program has changed on disk, so a restart would not start the same server`,
    )
  }
  const trouble = describeLeftovers(facts)
  if (trouble !== undefined) refuse(trouble)
  const before = Date.now()
  const clock = Number(await ssh.run('clock'))
  if (!(clock > before - MAX_SKEW_MS && clock < Date.now() + MAX_SKEW_MS)) {
    refuse('its clock differs from that of this host; synchronize both')
  }
  const addresses = facts.one('addresses').split(' ')
  return { ssh: ssh.with({ key: facts.one('key') }), addresses, apiPort: api.port, raft }
}

function describeLeftovers({ one }: Facts): string | undefined {
  if (one('guard')) return `another drill runs there: ${one('guard')}`
  const left = one('undo') || one('aside')
  return left ? `an earlier drill has left ${left}; run "./drill heal" for this cluster` : undefined
}

function parse(json: string) {
  try {
    return JSON.parse(json) ?? {}
  } catch {
    return {}
  }
}
