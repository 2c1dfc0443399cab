import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { Command } from 'commander'
import type { Cluster } from '../cluster/cluster.ts'
import { Sandbox, type SandboxSetup } from '../drill/library/sandbox.ts'
import { openShell } from '../runbook/shell.ts'
import { connectEngine } from '../sandbox/engine/engine.ts'
import { SANDBOX } from '../sandbox/engine/sweep.ts'
import { loadCluster, saveCluster } from '../sandbox/targets.ts'
import type { Event } from '../verdict/record/record.ts'
import { print } from './print.ts'
import { describeEvent } from './print-run.ts'

/** The private folder that holds the sandbox's state and secrets from `up` until `down`. */
export const FOLDER = dirname(SANDBOX)

/** Saves a cluster as the sandbox for later commands. Returns false if a sandbox exists. */
export function keepCluster(cluster: Cluster): boolean {
  if (existsSync(SANDBOX)) return false
  mkdirSync(FOLDER, { recursive: true, mode: 0o700 })
  writeFileSync(SANDBOX, saveCluster(cluster), { mode: 0o600 })
  return true
}

type Options = Pick<SandboxSetup, 'runbook' | 'signal'>

/** Returns the sandbox that `up` started, if it is still running. A stopped sandbox is removed. */
export async function findSandbox(options?: Options): Promise<Sandbox | undefined> {
  if (!existsSync(SANDBOX)) return undefined
  const { docker } = await connectEngine()
  const cluster = loadCluster(docker, readFileSync(SANDBOX, 'utf8'))
  const sandbox = new Sandbox(cluster, { ...options, folder: FOLDER, onEvent: printEvent })
  if (await cluster.isUp()) return sandbox
  print('The cluster of the last vault-drill up has stopped, so it is removed')
  await sandbox.stop()
  return undefined
}

/** Returns the running sandbox. @throws if no sandbox is running */
export async function openSandbox(options?: Options): Promise<Sandbox> {
  const sandbox = await findSandbox(options)
  if (sandbox !== undefined) return sandbox
  throw Object.assign(new Error('no cluster is up: vault-drill up'), { exitCode: 1 })
}

function printEvent(event: Event): void {
  const kind = event.type === 'check' ? event.kind : event.type
  if (['witnessed', 'postcondition', 'note', 'doubt'].includes(kind))
    print(`${describeEvent(event)}`)
  if (event.type === 'step' && event.output) print(event.output)
}

export const shellCommand = (): Command =>
  new Command('shell')
    .argument(
      '[command...]',
      'after --: a command; it gets no standard input, and its exit code is passed on',
    )
    .action(async (command: readonly string[]) => {
      const sandbox = await openSandbox()
      const operator = await sandbox.openOperator()
      if (command.length === 0) await openShell(await sandbox.cluster.operator())
      else {
        const { output, exitCode } = await sandbox.exec(...command)
        process.stdout.write(output)
        process.exitCode = exitCode
      }
      await operator.close()
    })

export const downCommand = (): Command =>
  new Command('down').action(async () => {
    const sandbox = await findSandbox()
    await sandbox?.stop()
    print(sandbox === undefined ? 'no cluster was up' : 'removed')
  })
