import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import chalk from 'chalk'
import { Command } from 'commander'
import { faultKind } from '../faults/catalogue.ts'
import {
  aim,
  healFaults,
  injectFaults,
  nameOf,
  type PlannedFault,
  planFault,
  probe,
  untilGone,
} from '../faults/fault.ts'
import { seconds } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { print } from './print.ts'
import { pairs } from './run-options.ts'
import { eventLog, FAULTS, open } from './sandbox.ts'
import { stopSignal } from './stop-signal.ts'

const faultFile = (id: number): string => join(FAULTS, `${id}.json`)

/** Faults that were not healed. A procedure may have repaired them since. */
export const readFaults = (): readonly PlannedFault[] =>
  readdirSync(FAULTS)
    .map((file) => JSON.parse(readFileSync(join(FAULTS, file), 'utf8')))
    .map((saved) => ({ ...saved, kind: faultKind(saved.kind.name) }) as PlannedFault)
    .sort((a, b) => a.id - b.id)

export const injectCommand = (): Command =>
  new Command('inject')
    .description('inject a fault')
    .argument('<fault>', 'a name from "./drill list --faults"')
    .argument('[target]', 'leader, standby, a node, …; optional if the fault has only one')
    .addOption(pairs('--set <name=value>', 'a setting of the fault', 'how=timeout'))
    .action(inject)

type Options = { readonly set: Readonly<Record<string, string>> }

async function inject(name: string, target: string | undefined, { set }: Options): Promise<void> {
  const kind = faultKind(name)
  const { selectors } = kind
  if (target === undefined && selectors.length > 1) {
    throw new WrongInput(
      `name a target: ./drill inject ${name} ${selectors[0]} (or ${selectors.slice(1).join(', ')})`,
    )
  }
  const fault = aim(kind, target, set)
  const signal = stopSignal()
  const cluster = await open()
  const id = Math.max(0, ...readFaults().map((each) => each.id)) + 1
  const planned = await planFault(cluster, fault, id)
  // Saved first, so that `heal` can undo it even if this process is killed.
  writeFileSync(faultFile(id), JSON.stringify(planned))
  const restarted = new Set<string>()
  cluster.watchRestarts((node) => restarted.add(node))
  try {
    await injectFaults(cluster, [planned], eventLog(), signal)
  } catch (error) {
    const left = await healFaults(cluster, [planned], eventLog())
    if (left.length === 0) rmSync(faultFile(id))
    throw error
  }
  if (kind.endsWithRestart && restarted.size > 0) {
    // The service manager ends with this process.
    const withinMs = seconds(cluster.names.service.restartSec + 30)
    await untilGone(cluster, planned, { withinMs, signal })
    rmSync(faultFile(id))
    print(`the service manager has restarted ${[...restarted].join(', ')}`)
  } else if (kind.heal !== undefined) print('undo it: ./drill heal')
  else if (kind.isRepairable) print(ONLY_REPAIR)
  else {
    rmSync(faultFile(id))
    print('./drill heal cannot undo it; see what happens: ./drill status')
  }
}

const ONLY_REPAIR =
  'only a procedure repairs it: ./drill runbook run PROCEDURE (see ./drill runbook list)'

export const healCommand = (): Command =>
  new Command('heal').description('undo all active faults').action(async () => {
    const cluster = await open()
    const faults = readFaults()
    const healable = faults.filter(({ kind }) => kind.heal !== undefined)
    const left = await healFaults(cluster, healable, eventLog())
    for (const line of left) print(chalk.red(`not undone: ${line}`))
    if (left.length === 0) {
      for (const { id } of healable) rmSync(faultFile(id))
      print(`healed: ${healable.map(nameOf).join(', ') || 'nothing'}`)
    }
    for (const fault of faults.filter((each) => !healable.includes(each))) {
      const { seen } = await probe(cluster, fault)
      if (seen.length > 0) print(`still active: ${nameOf(fault)}; ${ONLY_REPAIR}`)
    }
    process.exitCode = left.length > 0 ? 1 : 0
  })
