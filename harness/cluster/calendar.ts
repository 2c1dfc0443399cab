/**
 * Moves the date that programs see on the hosts and in the pods of a sandbox. Containers share the
 * clock of the kernel, and libfaketime cannot enter a static program such as BusyBox. But glibc
 * subtracts the leap seconds of the current time zone from each time that it turns into a date, also
 * in UTC. So one leap of several days moves the calendar of `date`, Bash, Python and Perl. It changes
 * no Unix time, and so no timeout and no modification time. Go ignores it, and so do the servers.
 */

import type { Cluster } from './cluster.ts'

const ZONES = '/usr/share/zoneinfo'
const MOVED = '/run/moved-zone'

/** Every zone becomes the moved one. `date -u` looks for the zone UTC0. */
const MOVE = `set -e
if [ ! -e ${ZONES}.real ]; then
  mkdir -p ${ZONES} && mv ${ZONES} ${ZONES}.real && mkdir ${ZONES} && cd ${ZONES}
  [ ! -e /etc/localtime ] && [ ! -L /etc/localtime ] || mv /etc/localtime /etc/localtime.real
  python3 -c 'import os
for folder, _, names in os.walk("${ZONES}.real"):
    here = os.path.relpath(folder, "${ZONES}.real")
    os.makedirs(here, exist_ok=True)
    for name in {*names, "UTC0"}:
        os.symlink("${MOVED}", f"{here}/{name}")'
  ln -s ${MOVED} /etc/localtime
fi`

const RESET = `[ -e ${ZONES}.real ] || exit 0
rm -rf ${ZONES} /etc/localtime ${MOVED} && mv ${ZONES}.real ${ZONES}
[ ! -e /etc/localtime.real ] && [ ! -L /etc/localtime.real ] || mv /etc/localtime.real /etc/localtime`

/** Makes it `toMs` now for each program that starts afterwards. `undefined` resets the calendar. */
export async function moveCalendar(cluster: Cluster, toMs: number | undefined): Promise<void> {
  const nodes = cluster.can.pods ? [] : cluster.nodes
  const hosts = await Promise.all([
    cluster.operator(),
    ...nodes.map((node) => cluster.rootShell(node)),
  ])
  const zone = toMs === undefined ? undefined : buildZoneFile(toMs - cluster.now())
  const script = zone ? `${MOVE}\necho ${zone.toString('base64')} | base64 -d > ${MOVED}` : RESET
  await Promise.all([
    ...hosts.map((host) => host.script(script, 60_000)),
    cluster.can.workloads?.setZoneFile(zone),
  ])
}

/** Returns a time zone in version 1 of the format TZif (RFC 9636), which is ahead of UTC by `aheadMs`. */
export function buildZoneFile(aheadMs: number): Buffer {
  const toBytes = (numbers: readonly number[]) =>
    Buffer.from(Int32Array.from(numbers).buffer).swap32()
  const [leaps, types, letters] = [1, 1, 4]
  return Buffer.concat([
    Buffer.from('TZif'.padEnd(20, '\0')),
    toBytes([0, 0, leaps, 0, types, letters]),
    Buffer.alloc(6), // the type has no offset and no daylight saving time
    Buffer.from('UTC\0'),
    toBytes([1, -Math.ceil(aheadMs / 1000)]), // the leap happened in the first second of 1970
  ])
}
