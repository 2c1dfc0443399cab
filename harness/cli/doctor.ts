import { statfsSync } from 'node:fs'
import chalk from 'chalk'
import { Command } from 'commander'
import { getErrorMessage } from '../lib/until.ts'
import { connectEngine, getAvailableMemory } from '../sandbox/engine/engine.ts'
import { TARGETS } from '../sandbox/targets.ts'
import {
  FEATURES,
  type Feature,
  findMissingFeatures,
  tryEssentials,
} from '../sandbox/try-engine.ts'
import { print } from './print.ts'

/** One cluster with its supporting containers needs 0.8 GiB. */
const MEMORY_GIB = 2
/** The disk space that building the images needs. */
const DISK_GIB = 4

export const doctorCommand = (): Command =>
  new Command('doctor')
    .description('try what a run needs from this host and its container engine')
    .action(examine)

async function examine(): Promise<void> {
  printOk(`Node ${process.versions.node}`)
  const { bavail, bsize } = statfsSync('.')
  reportFreeSpace('disk', bavail * bsize, DISK_GIB)
  let step = 'connect to the container engine'
  const beginStep = (next: string) => {
    printOk(step)
    step = next
  }
  try {
    const engine = await connectEngine()
    reportFreeSpace('memory', getAvailableMemory(engine), MEMORY_GIB)
    step = `${engine.title} on ${engine.os}`
    await tryEssentials(engine, beginStep)
    beginStep('try the features that only some scenarios need')
    const features = Object.keys(FEATURES) as Feature[]
    const lacks = await findMissingFeatures(engine, features, {})
    for (const feature of features) {
      const { title } = FEATURES[feature]
      if (lacks[feature] === undefined) printOk(title)
      else warn(`cannot ${title}, so some scenarios are not applicable: ${lacks[feature]}`)
    }
    for (const obstacle of TARGETS.flatMap((each) => each.obstacle?.(engine) ?? [])) warn(obstacle)
  } catch (error) {
    print(`${chalk.red('bad ')} cannot ${step}: ${getErrorMessage(error)}`)
    process.exitCode = 10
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
