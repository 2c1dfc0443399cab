import chalk from 'chalk'
import { Command } from 'commander'
import type { Cluster, Server } from '../cluster/cluster.ts'
import { inShort, nameOf, probe } from '../faults/fault.ts'
import { formatMs } from '../lib/time.ts'
import { messageOf } from '../lib/until.ts'
import { autopilot, health } from '../vault/api.ts'
import { readFaults } from './inject.ts'
import { open, print } from './sandbox.ts'

export const statusCommand = (): Command =>
  new Command('status')
    .description('what each node says of itself, and whether a write is acknowledged')
    .action(async () => {
      const cluster = await open()
      for (const node of cluster.nodes) print(await describeNode(cluster, node))
      const isServed = await tryToWrite(cluster)
      const raft = await autopilot(cluster.vault('balancer'), { withinMs: 2000 }).catch(() => {})
      if (raft) {
        const state = raft.healthy ? 'healthy' : chalk.red('not healthy')
        print(`${raft.voters.length} voters, ${state}`)
      }
      for (const fault of readFaults()) {
        const { seen } = await probe(cluster, fault).catch((error) => ({
          seen: [messageOf(error)],
        }))
        if (seen.length > 0) print(`active fault: ${nameOf(fault)} (${inShort(seen)})`)
      }
      process.exitCode = isServed ? 0 : 1
    })

async function describeNode(cluster: Cluster, node: string): Promise<string> {
  const says = await health(cluster.vault(node)).catch(
    ({ cause }) => `does not answer: ${messageOf(cause)}`,
  )
  const color = says === 'leader' || says === 'standby' ? chalk.green : chalk.red
  const machine = describeMachine(await cluster.server(node).state())
  return `${node}  ${machine.padEnd(16)} ${color(says)}`
}

function describeMachine(state: Awaited<ReturnType<Server['state']>>): string {
  if (state === undefined) return 'does not run'
  if (state.paused) return 'frozen'
  return state.running ? 'runs' : `ended with ${state.exitCode}`
}

/** A leader whose disk hangs says that it is well. Only a write tells. */
async function tryToWrite(cluster: Cluster): Promise<boolean> {
  const from = performance.now()
  const path = 'secret/data/drill/canary'
  const options = { body: { data: {} }, withinMs: 5000 }
  const error = await cluster
    .vault('balancer')
    .call('POST', path, options)
    .then(() => undefined, messageOf)
  const took = formatMs(performance.now() - from)
  const says = error === undefined ? chalk.green(`acknowledged in ${took}`) : chalk.red(error)
  print(`a write through the balancer: ${says}`)
  return error === undefined
}
