import { isIP } from 'node:net'
import { hostName, observeHost, readResponse } from './host-state.ts'
import type { HostFacts, Ssh } from './ssh.ts'
import { type Claims, type HostState, leadsSince } from './types.ts'

/** A host that was verified to be the configured node. */
export type ProvenHost = {
  /** A connection that is pinned to the host key. */
  readonly ssh: Ssh
  readonly addresses: readonly string[]
  readonly apiPort: number
  /** The Raft address at which the peers reach this node. */
  readonly raft: { readonly host: string; readonly port: number }
}

/** The tolerated clock skew. It matters because restore times come from the server's log. */
const MAX_SKEW_MS = 500

const splitAddress = (address: string): ProvenHost['raft'] => {
  const [, host = '', port] = /^\[?([\w.:-]*?)\]?:(\d+)$/.exec(address) ?? []
  return { host, port: Number(port) }
}

/**
 * Checks that the unit on a host is the server of this node, and has this data folder.
 * @throws with the name of the node, and what is wrong
 */
export async function identifyHost(ssh: Ssh, claims: Claims): Promise<ProvenHost> {
  const { url } = ssh.settings
  const state = await observeHost(ssh)
  const bound = ssh.with({ key: state.key })
  const peers = claims.peers.map((peer) => splitAddress(peer).host)
  const facts = await bound.facts('facts', url.origin, ...peers)
  const before = Date.now()
  const clock = Number(await bound.run('clock'))
  const skewMs = Math.max(before - clock, clock - Date.now())
  return { ssh: bound, ...checkHost(ssh.settings, claims, { state, facts, skewMs }) }
}

type Report = { readonly state: HostState; readonly facts: HostFacts; readonly skewMs: number }

/**
 * Compares what a host reports with what the cluster's API claims.
 * @throws with the name of the node, and what is wrong
 */
export function checkHost(
  { node, url, destination, unit, data }: Ssh['settings'],
  claims: Claims,
  { state, facts, skewMs }: Report,
): Omit<ProvenHost, 'ssh'> {
  const refuse = (why: string): never => {
    throw new Error(`${node} (ssh ${destination}): ${why}`)
  }
  const api = {
    host: hostName(url),
    port: Number(url.port || (url.protocol === 'http:' ? 80 : 443)),
  }
  const peers = claims.peers.map(splitAddress)
  const claimed = claims.leadsSince[node]
  const isOwn = ({ host }: typeof api) => facts.all('name').includes(host)
  const [raft = refuse('this host is not a Raft peer of the cluster'), ...more] =
    peers.filter(isOwn)
  if (more.length > 0) refuse('several Raft peers have an address of this host')
  const closed = [api, raft].find(({ port }) => !facts.all('port').includes(String(port)))
  if (closed)
    refuse(`the main process of the unit ${unit} does not listen on the port ${closed.port}`)
  if (!facts.one('hasData')) refuse(`the server does not use ${data}/vault.db; set ssh.data`)
  const id = state.clusterId
  // A restored clone has the same cluster ID, and may have the same host names in another DNS.
  if (id !== claims.clusterId || leadsSince(readResponse(facts.one('leader')).body) !== claimed) {
    refuse(`its server is not the one that the drill reaches at ${url.origin}`)
  }
  if (facts.one('hasChanged')) {
    refuse(
      `the unit ${unit} or its program has changed on disk, so a restart would not start the same server`,
    )
  }
  if (state.runningDrill) refuse(`another drill runs there: ${state.runningDrill}`)
  if (state.hasUndo || state.oldData) {
    refuse('an earlier drill has left a fault or old data; run "vault-drill heal" for this cluster')
  }
  if (!(skewMs < MAX_SKEW_MS)) refuse('its clock differs from the local clock; synchronize both')
  // Validate the addresses, because root puts them into firewall rules on the other hosts.
  const addresses = facts.one('addresses').split(' ')
  if (!addresses.every(isIP)) refuse('the host has reported no valid network address')
  return { addresses, apiPort: api.port, raft }
}
