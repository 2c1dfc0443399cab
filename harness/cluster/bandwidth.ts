import { getErrorMessage } from '../lib/error-message.ts'
import type { ScriptRunner } from './shell.ts'

/**
 * Limits the bandwidth of a host in each direction. Parallel connections share the limit, as on a
 * real link. Idempotent.
 * @param shell must have `NET_ADMIN` in the host's network namespace
 * @throws if the kernel cannot shape traffic
 */
export async function limitBandwidth(shell: ScriptRunner, bitsPerSecond: number): Promise<void> {
  await limitUploads(shell, bitsPerSecond)
  // tc can shape only egress traffic, so incoming packets are redirected through an IFB device.
  await shape(
    shell,
    `ip link show incoming > /dev/null 2>&1 && exit
     ip link add incoming up type ifb
     tc qdisc add dev incoming ${tokenBucket(bitsPerSecond)}
     tc qdisc add dev eth0 ingress
     tc filter add dev eth0 ingress u32 match u32 0 0 action mirred egress redirect dev incoming`,
  )
}

/** Like {@link limitBandwidth}, but limits only outgoing traffic. */
export const limitUploads = (shell: ScriptRunner, bitsPerSecond: number): Promise<unknown> =>
  shape(shell, `tc qdisc replace dev eth0 ${tokenBucket(bitsPerSecond)}`)

/** The burst size fits a whole offloaded TCP segment, and at least 10 ms of traffic. */
const tokenBucket = (bitsPerSecond: number): string =>
  `root tbf rate ${bitsPerSecond}bit burst ${Math.max(2 ** 17, Math.round(bitsPerSecond / 800))} latency 100ms`

const shape = (shell: ScriptRunner, script: string): Promise<unknown> =>
  shell.script(`set -e; ${script}`).catch((cause) => {
    throw new Error(
      `the bandwidth cannot be limited: ${getErrorMessage(cause)}. The Docker host needs these kernel modules: modprobe -a sch_tbf sch_ingress cls_u32 act_mirred ifb`,
      { cause },
    )
  })
