import { Command } from 'commander'
import { getFaultKind } from '../drill/faults/catalogue.ts'
import {
  aim,
  formatPlannedFault,
  type PlannedFault,
  probe,
  waitUntilFaultGone,
} from '../drill/faults/fault.ts'
import type { Sandbox } from '../drill/library/sandbox.ts'
import { readCatalogue } from '../drill/plan/catalogue.ts'
import { findRepair } from '../drill/plan/find-repair.ts'
import { findUnmetNeed } from '../drill/plan/needs.ts'
import { seconds } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { DEFAULT_PROJECT } from '../project/project.ts'
import { print } from './print.ts'
import { buildPairsOption } from './run-options.ts'
import { openSandbox } from './sandbox.ts'
import { createStopSignal } from './stop-signal.ts'

export const injectCommand = (): Command =>
  new Command('inject')
    .description('inject a fault')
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
      `name a target: vault-drill inject ${name} ${selectors[0]} (or ${selectors.slice(1).join(', ')})`,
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
  else if (kind.isRepairable) print(await adviseRepair(sandbox, planned, fault.selector))
  else print('vault-drill heal cannot undo this fault; see what happens: vault-drill status')
}

/** Names the procedure for a fault. Several faults together may need another one. */
async function adviseRepair(
  { cluster, faults }: Sandbox,
  fault: PlannedFault,
  selector = '',
): Promise<string> {
  const { scenarios } = await readCatalogue([], DEFAULT_PROJECT)
  const applicable = [...scenarios.values()].filter((each) => !findUnmetNeed(cluster.target, each))
  const name = findRepair(applicable, {
    kind: fault.kind.name,
    selector,
    hosts: fault.on.filter((host) => cluster.nodes.includes(host)).length,
    nodes: cluster.nodes.length,
    seal: cluster.data.options.seal ?? 'awskms',
  })
  return name && faults.length === 1
    ? `repair it: vault-drill runbook run ${name}`
    : 'only a procedure repairs this fault: see vault-drill runbook list'
}

export const healCommand = (): Command =>
  new Command('heal').description('undo all active faults').action(heal)

async function heal(): Promise<void> {
  const sandbox = await openSandbox()
  print(`healed: ${(await sandbox.heal()).map(formatPlannedFault).join(', ') || 'nothing'}`)
  for (const fault of sandbox.faults) {
    const { seen } = await probe(sandbox.cluster, fault)
    if (seen.length === 0) continue
    print(`still active: ${formatPlannedFault(fault)}; ${await adviseRepair(sandbox, fault)}`)
  }
}
