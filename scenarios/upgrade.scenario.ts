import {
  type Drill,
  hostDestroyed,
  noLostWrites,
  plannedFailover,
  plannedRestart,
  rpo,
  rto,
  runbook,
  scenario,
  step,
} from 'vault-drill'
import { stops } from './support/failed-step.ts'
import { install } from './support/upgrade.ts'

const common = {
  suites: ['weekly'],
  cluster: { upgradeTo: 'current' },
} as const

/** No lifecycle rule of the runbook expires a backup with this name. */
export const backup = runbook('backup', { values: { name: 'manual/vault-manual' } })

/** Runs the upgrade procedure with the release that the plan has chosen. */
export const runUpgrade = (drill: Drill) => drill.runProcedure('upgrade', { values: drill.upgrade })

export const upgrade = step('the nodes are upgraded', runUpgrade, { uses: [runbook('upgrade')] })

/** Rolls the upgraded nodes back to the release that the cluster began with. */
export const undo = (drill: Drill) => {
  const { product, version } = drill.cluster.setup
  return drill.runProcedure('undo-upgrade', { values: { package: product, version } })
}

/** Checks that the upgrade stops, and then rolls it back. */
export const upgradeAndRollBack = step(
  'the upgrade stops, and is rolled back',
  async (drill) => {
    await drill.check('the procedure upgrade stops', true, () => stops(runUpgrade(drill)))
    await undo(drill)
  },
  { uses: [runbook('upgrade'), runbook('undo-upgrade')] },
)

const checkVersions = (drill: Drill, wanted: string) =>
  drill.check(`nodes without ${wanted}`, [], async () => {
    const { cluster } = drill
    const versions = cluster.nodes.map(
      async (node) => `${node} has ${(await cluster.readRelease(node)).version}`,
    )
    return (await Promise.all(versions)).filter((each) => !each.endsWith(` ${wanted}`))
  })

export default {
  rolling: scenario('Rolling upgrade to a newer version', {
    ...common,
    objectives: [plannedRestart(), noLostWrites()],
    steps: [backup, upgrade],
  }),

  // Newer versions reject an executable audit file, but only the leader opens that file.
  'cannot-lead': scenario('Upgraded standbys are healthy but cannot lead, so all are rolled back', {
    ...common,
    // `logins` excludes Kubernetes, where a pod has no folder for the audit file.
    requires: ['vault', 'logins', 'threeNodesOrMore'],
    cluster: { version: '1.19.0', upgradeTo: '1.21.4' },
    // After a step-down, the old leader waits for 10 s before it leads again.
    objectives: [plannedFailover(), noLostWrites()],
    steps: [
      step('the audit file is executable', async (drill) => {
        const vault = drill.cluster.vault('balancer')
        const options = { file_path: `${drill.cluster.paths.audit}.shipped`, mode: '0755' }
        await vault.call('PUT', 'sys/audit/shipped', { body: { type: 'file', options } })
        await vault.call('DELETE', 'sys/audit/file')
      }),
      backup,
      upgradeAndRollBack,
    ],
  }),

  'rolled-back': scenario(
    'An upgraded node has become the leader, so the rollback needs a snapshot restore',
    {
      ...common,
      objectives: [rto(), rpo()],
      steps: [
        backup,
        step('the nodes are upgraded, destroyed and restored', upgradeAndRestore, {
          uses: [
            runbook('upgrade'),
            runbook('undo-upgrade'),
            hostDestroyed('all'),
            runbook('restore-cluster'),
          ],
        }),
      ],
    },
  ),
}

async function upgradeAndRestore(drill: Drill): Promise<void> {
  // In Kubernetes, the CronJob may store a newer backup, which the old version cannot read.
  const { nodes, setup } = drill.cluster
  const before = setup.target === 'kubernetes' ? (await drill.backups()).at(-1) : undefined
  await runUpgrade(drill)
  await drill.check('the procedure undo-upgrade stops', true, () => stops(undo(drill)))
  await checkVersions(drill, drill.upgrade.version)
  // The manual step of undo-upgrade: new hosts get the old version.
  await install(drill, nodes, setup.version)
  await drill.inject(hostDestroyed('all'))
  await drill.runProcedure('restore-cluster', before && { values: { backup: before.path } })
  await checkVersions(drill, setup.version)
}
