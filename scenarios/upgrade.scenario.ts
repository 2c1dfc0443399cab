import {
  type Drill,
  hostDestroyed,
  minutes,
  noLostWrites,
  plannedFailover,
  plannedRestart,
  rpo,
  rto,
  scenario,
} from 'vault-drill'
import { listStored } from '../harness/cluster/backup-store.ts'
import { mayBeSnapshot } from '../harness/cluster/backups.ts'
import { stops } from './support/failed-step.ts'
import { install } from './support/upgrade.ts'

const common = {
  suites: ['weekly'],
  upgradeTo: 'current',
  deadlineMs: minutes(10),
} as const

/** A backup name that the backup job's retention never deletes. */
export const backup = { name: 'manual/vault-manual' }

/** Runs the upgrade procedure with the release that the plan has chosen. */
export const runUpgrade = (drill: Drill) => drill.runProcedure('upgrade', { values: drill.upgrade })

const upgrade = async (drill: Drill) => {
  await drill.runProcedure('backup')
  await runUpgrade(drill)
}

/** Rolls the upgraded nodes back to the release that the cluster began with. */
export const undo = (drill: Drill) => {
  const { product, version } = drill.cluster.data
  return drill.runProcedure('undo-upgrade', { values: { package: product, version } })
}

/** Checks that the upgrade stops, and then rolls it back. */
export const upgradeAndRollBack = async (drill: Drill) => {
  await drill.runProcedure('backup')
  await drill.check('the procedure upgrade stops', true, () => stops(runUpgrade(drill)))
  await undo(drill)
}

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
    procedures: { backup, upgrade: {} },
    requires: ['oneNodeOrMore'],
    body: upgrade,
  }),

  // Newer versions reject an executable audit file, but only the leader opens that file.
  'cannot-lead': scenario('Upgraded standbys are healthy but cannot lead, so all are rolled back', {
    ...common,
    // `logins` excludes Kubernetes, where a pod has no folder for the audit file.
    requires: ['vault', 'logins'],
    version: '1.19.0',
    upgradeTo: '1.21.4',
    // After a step-down, the old leader waits for 10 s before it leads again.
    objectives: [plannedFailover(), noLostWrites()],
    procedures: { backup, upgrade: {}, 'undo-upgrade': {} },
    async body(drill) {
      const vault = drill.cluster.vault('balancer')
      const options = { file_path: `${drill.cluster.paths.audit}.shipped`, mode: '0755' }
      await vault.call('PUT', 'sys/audit/shipped', { body: { type: 'file', options } })
      await vault.call('DELETE', 'sys/audit/file')
      await upgradeAndRollBack(drill)
    },
  }),

  'rolled-back': scenario('The new version has led, so the rollback needs a snapshot restore', {
    ...common,
    requires: ['oneNodeOrMore'],
    destroysHosts: true,
    objectives: [rto(), rpo()],
    procedures: { backup, upgrade: {}, 'undo-upgrade': {}, 'restore-cluster': {} },
    async body(drill) {
      await drill.runProcedure('backup')
      // In Kubernetes, the CronJob may store a newer backup, which the old version cannot read.
      const stored = drill.cluster.can.workloads ? await listStored(drill.cluster) : []
      const before = stored.findLast(mayBeSnapshot)
      await runUpgrade(drill)
      await drill.check('the procedure undo-upgrade stops', true, () => stops(undo(drill)))
      await checkVersions(drill, drill.upgrade.version)
      // The manual step of undo-upgrade: new hosts get the old version.
      const { nodes, data } = drill.cluster
      await install(drill, nodes, data.version)
      await drill.inject(hostDestroyed('all'))
      await drill.runProcedure('restore-cluster', before && { values: { backup: before.path } })
      await checkVersions(drill, data.version)
    },
  }),
}
