import { Command } from 'commander'
import { getFaultKind } from '../drill/faults/catalogue.ts'
import {
  aim,
  formatPlannedFault,
  type PlannedFault,
  waitUntilFaultGone,
} from '../drill/faults/fault.ts'
import { findActiveFaults } from '../drill/library/status.ts'
import { seconds } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { adviseRepair } from './diagnose.ts'
import { print } from './print.ts'
import { buildPairsOption } from './run-options.ts'
import { openSandbox } from './sandbox.ts'
import { createStopSignal } from './stop-signal.ts'

export const injectCommand = (): Command =>
  new Command('inject')
    .argument('<fault>', 'a name from "vault-drill list --faults"')
    .argument('[target]', 'leader, standby, a node, …; optional if only one target is possible')
    .addOption(buildPairsOption('--set <name=value>', 'a setting of the fault', 'how=timeout'))
    .action(inject)

type Options = { readonly set: Readonly<Record<string, string>> }

async function inject(name: string, target: string | undefined, { set }: Options): Promise<void> {
  const kind = getFaultKind(name)
  const { selectors } = kind
  if (target === undefined && selectors.length > 1) {
    throw new WrongInput(
      `this fault needs a target, as in "vault-drill inject ${name} ${selectors[0]}". Other targets: ${selectors.slice(1).join(' or ')}`,
    )
  }
  const fault = aim(kind, target, set)
  const signal = createStopSignal()
  const sandbox = await openSandbox({ signal })
  const { cluster } = sandbox
  const restarted = new Set<string>()
  cluster.watchRestarts((node) => restarted.add(node))
  const [planned] = (await sandbox.inject(fault)) as [PlannedFault]
  if (kind.endsWithRestart && restarted.size > 0) {
    // Wait for the restart, because the simulated service manager runs in this process.
    const withinMs = seconds(cluster.names.service.restartSec + 30)
    await waitUntilFaultGone(cluster, planned, { withinMs, signal })
    sandbox.forget(planned)
    print(`the service manager has restarted ${[...restarted].join(', ')}`)
  } else if (kind.heal !== undefined) print('undo it: vault-drill heal')
  else if (!kind.isRepairable) {
    print('vault-drill heal cannot undo this fault; see what happens: vault-drill status')
  }
  print(...(await adviseRepair(sandbox, await findActiveFaults(sandbox))), WATCH_HINT)
}

const WATCH_HINT = 'measure it: vault-drill watch --open, in another terminal and before the fault'

export const healCommand = (): Command => new Command('heal').action(heal)

async function heal(): Promise<void> {
  const sandbox = await openSandbox()
  print(`healed: ${(await sandbox.heal()).map(formatPlannedFault).join(', ') || 'nothing'}`)
  const active = await findActiveFaults(sandbox)
  for (const { fault } of active) print(`still active: ${formatPlannedFault(fault)}`)
  for (const line of await adviseRepair(sandbox, active)) print(line)
}
