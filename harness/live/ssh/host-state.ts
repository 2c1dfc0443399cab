import { basename } from 'node:path'
import { describeLackOfSpace } from '../../cluster/disk-space.ts'
import { HEALTH } from '../../cluster/vault/health.ts'
import type { HostFacts, Ssh } from './ssh.ts'
import { type HostState, SESSION_ID } from './types.ts'

/** Asks a host for its state. @throws if it is unreachable, or is not the host of that node */
export async function observeHost(ssh: Ssh): Promise<HostState> {
  const { node, url } = ssh.settings
  return readHostState(node, await ssh.facts('observe', url.origin, hostName(url)))
}

/** Returns the host of a URL, without the brackets of an IPv6 address. */
export const hostName = (url: URL): string => url.hostname.replaceAll(/[[\]]/g, '')

/**
 * Reads the output of the verb `observe`.
 * @throws if a value that is later shown or sent back does not have its format
 */
export function readHostState(node: string, { one, all }: HostFacts): HostState {
  const checked = (what: string, value: string, format: RegExp): string => {
    if (format.test(value)) return value
    throw new Error(`${node} has reported an invalid ${what}`)
  }
  const [folder, ...more] = all('aside').map((path) => checked('folder', path, /^\/[ -~]+$/))
  if (more.length > 0) {
    throw new Error(
      `${node} has the old data of several drills beside ${folder}.open. Remove ".open" from the names of those that you do not want back`,
    )
  }
  const { status, body } = readResponse(one('health'))
  // 474 is a standby that cannot reach the leader.
  const reported = status === 474 ? 'failing' : (HEALTH[status] ?? 'failing')
  const silent = one('pid') === '0' ? 'stopped' : 'unresponsive'
  const guard = one('guard').replace('vault-drill ', '')
  const present = one('disk') === one('asideCopy') ? 'old' : 'other'
  return {
    node,
    key: checked('host key', one('key'), /^SHA256:[\w+/]+$/),
    health: status === 0 ? silent : reported,
    clusterId: body.cluster_id && checked('cluster ID', body.cluster_id, /^[\w-]+$/),
    runningDrill: guard ? checked('drill', guard, SESSION_ID) : undefined,
    hasUndo: one('hasUndo') !== '',
    data: one('disk') ? present : 'none',
    ...(folder && {
      oldData: {
        drill: checked('drill', basename(folder), SESSION_ID),
        folder,
        clusterId: one('asideCluster'),
        bytes: Number.parseInt(one('asideBytes'), 10),
        freeBytes: Number.parseInt(one('freeBytes'), 10),
      },
    }),
  }
}

/** Reads a line of `ask` in `host.sh`. The status is 0 if there was no response. */
export function readResponse(line: string) {
  const status = Number(line.slice(-3)) || 0
  try {
    return { status, body: JSON.parse(line.slice(0, -3)) ?? {} }
  } catch {
    return { status, body: {} }
  }
}

/** @throws unless each host can move its data aside, and then has the space for the repair */
export async function checkDataCanMove(hosts: readonly Ssh[]): Promise<void> {
  const checks = hosts.map(async (ssh) => {
    const { one } = await ssh.facts('measure_data')
    // A restore or join needs twice the data size: for the snapshot, and for the new database.
    const bytes = 2 * Number.parseInt(one('dataBytes'), 10)
    const freeBytes = Number.parseInt(one('freeBytes'), 10)
    const lack = describeLackOfSpace(ssh.settings.node, 'the repair', { bytes, freeBytes })
    if (lack !== undefined) throw new Error(lack)
  })
  await Promise.all(checks)
}
