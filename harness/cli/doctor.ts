import { randomBytes } from 'node:crypto'
import { mkdtempSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import chalk from 'chalk'
import { Command } from 'commander'
import { startIsolatedServer } from '../backup/isolated-server.ts'
import { isolateInContainers } from '../backup/isolation/containers.ts'
import { diskHangs } from '../drill/faults/data.ts'
import { outOfMemory } from '../drill/faults/memory.ts'
import { packetLoss } from '../drill/faults/network.ts'
import { freeze } from '../drill/faults/processes.ts'
import { prepareSandbox, startSandbox } from '../drill/library/start.ts'
import { listEngineFeatures } from '../drill/plan/needs.ts'
import { incident } from '../drill/scenario/steps.ts'
import { getErrorMessage } from '../lib/error-message.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { connectEngine, type Engine, getAvailableMemory } from '../sandbox/engine/engine.ts'
import { removeRun } from '../sandbox/engine/sweep.ts'
import { TARGETS } from '../sandbox/targets.ts'
import { FEATURES, type Feature, findMissingFeatures } from '../sandbox/try-engine.ts'
import { print } from './print.ts'
import { createStopSignal } from './stop-signal.ts'

/** One cluster with its supporting containers needs 0.8 GiB. */
const MEMORY_GIB = 2
/** The disk space that building the images needs. */
const DISK_GIB = 4

export const doctorCommand = (): Command =>
  new Command('doctor')
    .description('test this host and its container engine: start a cluster, and inject faults')
    .action(examine)

async function examine(): Promise<void> {
  const signal = createStopSignal()
  printOk(`Node ${process.versions.node}`)
  const { bavail, bsize } = statfsSync('.')
  reportFreeSpace('disk', bavail * bsize, DISK_GIB)
  let step = 'connect to the container engine'
  const attempt: TryStep = async (title, action) => {
    step = title
    signal.throwIfAborted()
    const result = await action()
    printOk(title)
    return result
  }
  try {
    const engine = await connectEngine()
    reportFreeSpace('memory', getAvailableMemory(engine), MEMORY_GIB)
    printOk(`${engine.title} on ${engine.os}`)
    await rehearse(engine, attempt, signal)
    for (const obstacle of TARGETS.flatMap((each) => each.obstacle?.(engine) ?? [])) warn(obstacle)
  } catch (error) {
    signal.throwIfAborted()
    if (error instanceof WrongInput) throw error // a mistake in the project, not in the host
    print(`${chalk.red('bad ')} cannot ${step}: ${getErrorMessage(error)}`)
    process.exitCode = 10
  }
}

/** Runs a step, and prints its title when it has succeeded. */
type TryStep = <T>(title: string, action: () => Promise<T>) => Promise<T>

/**
 * Runs the code of a snapshot test and of a drill, and measures nothing. Code that is only similar
 * can work on an engine on which a run fails.
 */
async function rehearse(engine: Engine, attempt: TryStep, signal: AbortSignal): Promise<void> {
  const prepared = await attempt('pull or build the images', () =>
    prepareSandbox({ signal }, () => {}),
  )
  const run = `doctor-${randomBytes(3).toString('hex')}`
  await using stack = new AsyncDisposableStack()
  stack.defer(() => removeRun(engine.docker, run))
  await attempt('isolate the server of a snapshot test', async () => {
    const { base, server } = prepared.parts.images
    const isolation = await isolateInContainers(engine, run, base)
    await startIsolatedServer(isolation, server, undefined, signal)
    await removeRun(engine.docker, run)
  })
  const lacks = await attempt('try the features that only some scenarios need', () =>
    findMissingFeatures(engine, Object.keys(FEATURES) as Feature[], { signal }),
  )
  const route = engine.isLocal ? 'by its addresses' : 'through published ports'
  const { synthetic: _, ...cluster } = prepared.cluster // loading the data would take minutes
  const makeFolder = () => mkdtempSync(join(tmpdir(), 'vault-drill-doctor-'))
  await using sandbox = await attempt(`start a cluster, and reach it ${route}`, () =>
    startSandbox({ ...prepared, cluster }, run, makeFolder),
  )
  // Each fault needs another feature of the kernel. Only the first needs a node that has caught up.
  const on = sandbox.cluster.nodes.length > 1 ? 'standby' : 'first'
  for (const fault of [diskHangs(on), freeze(on), packetLoss(on, 50), outOfMemory(on)]) {
    const missing = listEngineFeatures({ steps: [incident(fault)] }, TARGETS[0]).find(
      (each) => each in lacks,
    )
    if (missing === undefined) {
      await attempt(`inject and heal ${fault.kind.name}`, async () => {
        await sandbox.waitUntilServing()
        await sandbox.inject(fault)
        await sandbox.heal()
      })
    } else {
      const { title } = FEATURES[missing]
      warn(`cannot ${title}, so some scenarios are not applicable: ${lacks[missing]}`)
    }
  }
}

function reportFreeSpace(what: string, freeBytes: number, neededGib: number): void {
  const free = freeBytes / 2 ** 30
  const text = `${what}: ${free.toFixed(1)} GiB free`
  if (free < neededGib) warn(`${text}; ${neededGib} GiB are needed`)
  else printOk(text)
}

const printOk = (text: string) => print(`${chalk.green('ok  ')} ${text}`)
const warn = (text: string) => print(`${chalk.yellow('warn')} ${text}`)
