import chalk from 'chalk'
import { Command } from 'commander'
import { CLIENT_PATH, type Cluster } from '../cluster/cluster.ts'
import { diagnose } from '../cluster/diagnosis.ts'
import { health } from '../cluster/vault/api.ts'
import { formatPlannedFault, summarizeProbes } from '../drill/faults/fault.ts'
import type { Sandbox } from '../drill/library/sandbox.ts'
import { readSandboxState } from '../drill/library/status.ts'
import { align } from '../lib/columns.ts'
import { count } from '../lib/count.ts'
import { getErrorMessage } from '../lib/error-message.ts'
import { formatMs } from '../lib/time.ts'
import { adviseRepair } from './diagnose.ts'
import { print } from './print.ts'
import { openSandbox } from './sandbox.ts'

export const statusCommand = (): Command =>
  new Command('status').action(async () => {
    const status = await readStatus(await openSandbox())
    print(...describeStatus(status))
    process.exitCode = status.write.error === undefined && status.clusters.length < 2 ? 0 : 1
  })

async function readStatus(sandbox: Sandbox) {
  const { cluster } = sandbox
  const nodes = await Array.fromAsync(cluster.nodes, async (name) => ({
    name,
    process: await describeProcess(cluster, name),
    health: await health(cluster.vault(name)).catch(({ cause }) => {
      return `unreachable: ${getErrorMessage(cause)}`
    }),
  }))
  const write = await tryToWrite(cluster)
  const { clusters, raft, faults } = await readSandboxState(sandbox)
  return {
    nodes,
    clusters,
    write,
    raft,
    faults,
    advice: await adviseRepair(sandbox, faults, write.error === undefined),
  }
}

async function describeProcess(cluster: Cluster, node: string): Promise<string> {
  const state = await cluster.server(node).state()
  if (state === undefined) return 'not running'
  if ((await cluster.process.find(node))?.isFrozen) return 'frozen'
  return state.running ? 'running' : `exited with ${state.exitCode}`
}

/** Tests the cluster with a write, because a leader whose disk hangs still reports good health. */
async function tryToWrite(cluster: Cluster) {
  const from = performance.now()
  const error = await cluster
    .vault('balancer')
    .call('POST', `${CLIENT_PATH}canary`, { body: { data: {} }, withinMs: 5000 })
    .then(() => undefined, getErrorMessage)
  return { tookMs: Math.round(performance.now() - from), error }
}

type Status = Awaited<ReturnType<typeof readStatus>>

function describeStatus({
  nodes,
  clusters,
  write,
  raft,
  faults,
  advice,
}: Status): readonly string[] {
  const paint = (health: string) =>
    health === 'leader' || health === 'standby' ? chalk.green(health) : chalk.red(health)
  const result =
    write.error === undefined
      ? chalk.green(`acknowledged in ${formatMs(write.tookMs)}`)
      : chalk.red(write.error)
  const raftHealth = raft?.healthy ? 'healthy' : chalk.red('not healthy')
  const canWrite = write.error === undefined
  const diagnosis = diagnose({ nodes, canWrite, voters: raft?.voters.length, clusters })
  return [
    chalk.bold(diagnosis.text),
    ...align(nodes.map((node) => [node.name, node.process, paint(node.health)])),
    `a write through the load balancer: ${result}`,
    ...(raft ? [`${count(raft.voters.length, 'voter')}, ${raftHealth}`] : []),
    ...faults.map(
      ({ fault, seen }) => `active fault: ${formatPlannedFault(fault)} (${summarizeProbes(seen)})`,
    ),
    ...advice,
  ]
}
