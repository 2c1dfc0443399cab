import { statfsSync } from 'node:fs'
import chalk from 'chalk'
import { Command } from 'commander'
import { connectEngine, EngineMissing, getAvailableMemory } from '../sandbox/engine/engine.ts'
import { TARGETS } from '../sandbox/targets.ts'
import { print } from './print.ts'

/** One cluster with its supporting containers needs 0.8 GiB. */
const MEMORY_GIB = 2
/** The disk space that building the images needs. */
const DISK_GIB = 4

export const doctorCommand = (): Command =>
  new Command('doctor')
    .description('check Node, Docker, memory and disk space on this host')
    .action(examine)

async function examine(): Promise<void> {
  printOk(`Node ${process.versions.node}`)
  const { bavail, bsize } = statfsSync('.')
  reportFreeSpace('disk', bavail * bsize, DISK_GIB)
  try {
    const engine = await connectEngine()
    printOk(`Docker ${engine.version} on ${engine.os}`)
    reportFreeSpace('memory', getAvailableMemory(engine), MEMORY_GIB)
    const obstacle = TARGETS[0].obstacle(engine, { secondRegion: true })
    if (obstacle !== undefined) warn(obstacle)
  } catch (error) {
    if (!(error instanceof EngineMissing)) throw error
    print(`${chalk.red('bad ')} ${error.message}`)
    process.exitCode = error.exitCode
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
