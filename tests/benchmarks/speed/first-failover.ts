/**
 * `node first-failover.ts CHECKOUT` prints the milliseconds of the first failover of a new cluster.
 * It takes the steps of a drill, but has no clients, so that several can run side by side.
 */

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type * as Library from '../../../harness/index.ts'

/** The time that a drill's clients need to start and to become steady. */
const STEADY_MS = 3000

const library: typeof Library = await import(join(process.argv[2] ?? '', 'harness/index.ts'))
await using vault = await library.startCluster()
await Promise.all([vault.cluster.settled({}), sleep(STEADY_MS)])
const leader = vault.cluster.server(await vault.cluster.waitForLeader())
await leader.kill('SIGKILL')
const from = performance.now()
await vault.waitUntilServing()
process.stdout.write(`${performance.now() - from}\n`)
