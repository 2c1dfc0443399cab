import { execFileSync } from 'node:child_process'
import { readFileSync, readlinkSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { settleAll } from '../../lib/all-or-none.ts'
import { STATE } from '../../lib/state-folder.ts'
import { pause } from '../../lib/until.ts'
import { Container, ignore, sayNotRemoved } from './containers.ts'

/** Every resource of a run has these labels, so that it can be found and removed. */
export const RUN = 'vault-drill.run'
const OWNER = 'vault-drill.owner'
export const KEPT_BY = 'vault-drill.kept-by'
const EXPIRES = 'vault-drill.expires'

/** A run whose process cannot be checked counts as abandoned after this time. */
const LIFETIME_MS = 12 * 3_600_000

/** The state file of `up`. The cluster that it names is never swept. */
export const SANDBOX = join(STATE, 'sandbox/cluster.json')

export const buildRunLabels = (run: string): Readonly<Record<string, string>> => ({
  [RUN]: run,
  [OWNER]: processId(),
  [KEPT_BY]: SANDBOX, // any cluster can become the sandbox
  [EXPIRES]: new Date(Date.now() + LIFETIME_MS).toISOString(),
})

/** Removes the containers, networks and volumes of one run. A failure is printed, not thrown. */
export async function removeRun(docker: Dockerode, run: string): Promise<void> {
  await remove(docker, `${RUN}=${run}`, () => true)
}

/** Removes the leftovers of finished runs. A run that may still be alive is never touched. */
export async function sweep(docker: Dockerode): Promise<void> {
  await remove(docker, RUN, isAbandoned)
}

type Labels = Readonly<Record<string, string>>

async function remove(
  docker: Dockerode,
  label: string,
  isUnwanted: (labels: Labels) => boolean,
): Promise<void> {
  const filters = JSON.stringify({ label: [label] })
  const wanted = <T extends { Labels?: Labels | undefined }>(all: readonly T[]) =>
    all.filter((each) => isUnwanted(each.Labels ?? {}))
  /** Returns how many resources it has found. */
  const removeOnce = async () => {
    const containers = wanted(await docker.listContainers({ all: true, filters }))
    await settleAll(containers.map(({ Id }) => new Container(docker, Id).remove()))
    const networks = wanted(await docker.listNetworks({ filters }))
    for (const { Id } of networks) await disconnectContainers(docker.getNetwork(Id))
    const volumes = wanted((await docker.listVolumes({ filters })).Volumes)
    await settleAll([
      ...networks.map(({ Id }) => docker.getNetwork(Id).remove().catch(ignore(404))),
      ...volumes.map(({ Name }) => docker.getVolume(Name).remove().catch(ignore(404))),
    ])
    return containers.length + networks.length + volumes.length
  }
  // One pass is not enough. Docker may still be creating what a killed run requested, and Podman
  // removes the owner of a namespace only after its members.
  let problem: unknown = 'new ones keep appearing'
  for (let pass = 1; pass <= 10; pass++) {
    try {
      if ((await removeOnce()) === 0) return
    } catch (error) {
      problem = error
    }
    if (pass > 1) await pause(500)
  }
  sayNotRemoved(problem)
}

/**
 * Disconnects all remaining containers, so that the network can be removed. The container of this
 * process, or of a user's test, may have joined it.
 */
async function disconnectContainers(network: Dockerode.Network): Promise<void> {
  const { Containers = {} } = (await network.inspect().catch(ignore(404))) ?? {}
  for (const Container of Object.keys(Containers)) {
    // The container may be gone already. After any other error, the next pass retries.
    await network.disconnect({ Container, Force: true }).catch(() => {})
  }
}

/**
 * Whether a resource with these labels is abandoned. The expiry time applies only if the owner
 * cannot be checked: on another host, in another PID namespace, or with an unreadable state file.
 */
export function isAbandoned(labels: Labels): boolean {
  const [place, pid, started] = (labels[OWNER] ?? '').split('|')
  if (place !== identifyPidNamespace()) return Date.parse(labels[EXPIRES] ?? '') < Date.now()
  return readStartTime(Number(pid)) !== started && !isKept(labels)
}

function isKept({ [KEPT_BY]: file = '', [RUN]: run = '', [EXPIRES]: end = '' }: Labels): boolean {
  try {
    return readFileSync(file, 'utf8').includes(`"${run}"`)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false
    // The state file belongs to another user. Keep a sandbox from `up`. Any other run was probably
    // killed, so keep it only until it expires.
    return run.startsWith('up-') || Date.parse(end) > Date.now()
  }
}

/** When this process started. On Linux, it counts clock ticks since boot. */
export const STARTED = readStartTime(process.pid)
const processId = (): string => [identifyPidNamespace(), process.pid, STARTED].join('|')

function identifyPidNamespace(): string {
  // Use a constant on macOS, where the host name changes with the network and Docker is not shared.
  if (process.platform === 'darwin') return 'macOS'
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    return `${hostname()}/${boot}/${readlinkSync('/proc/self/ns/pid')}`
  } catch {
    return `${hostname()}/${process.pid}` // without /proc, only the expiry time applies
  }
}

/** Returns the start time of a process, if it exists. The time tells reused PIDs apart. */
function readStartTime(pid: number): string | undefined {
  try {
    if (process.platform === 'darwin') {
      const env = { LC_ALL: 'C', TZ: 'UTC' }
      const args = ['-o', 'lstart=', '-p', String(pid)]
      return execFileSync('/bin/ps', args, { encoding: 'utf8', env, stdio: 'pipe' }).trim()
    }
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19]
  } catch {
    return undefined
  }
}
