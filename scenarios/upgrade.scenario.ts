import {
  type Drill,
  hostDestroyed,
  minutes,
  noLostWrites,
  plannedFailover,
  plannedRestart,
  rpo,
  rto,
  runbook,
  scenario,
  secretsDeleted,
} from 'vault-drill'
import { failedStepOf } from './support/failed-step.ts'
import { install, letNewNodeLead } from './support/upgrade.ts'

const common = {
  suites: ['weekly'],
  upgradeTo: 'current',
  deadlineMs: minutes(10),
} as const
const rolling = [plannedRestart(), noLostWrites()]
const repaired = rto()
const restored = [repaired, rpo()]

/** The backup job never deletes it. */
const backup = { name: 'manual/vault-manual' }

const runUpgrade = (drill: Drill) => drill.runProcedure('upgrade', { values: drill.upgrade })

const upgrade = async (drill: Drill) => {
  await drill.runProcedure('backup')
  await runUpgrade(drill)
}

const undo = (drill: Drill) => {
  const { product, version } = drill.cluster.data
  return drill.runProcedure('undo-upgrade', { values: { package: product, version } })
}

/** The new version fails in this step of the procedure, and the nodes get the old one back. */
const upgradeAndRollBack = async (drill: Drill, step: number) => {
  await drill.runProcedure('backup')
  await drill.check('the step at which the procedure upgrade stops', step, () =>
    failedStepOf(drill.runProcedure('upgrade', { values: drill.upgrade })),
  )
  await undo(drill)
}

const checkVersions = (drill: Drill, wanted: string) =>
  drill.check(`nodes without ${wanted}`, [], async () => {
    const { cluster } = drill
    const versions = cluster.nodes.map(
      async (node) => `${node} has ${(await cluster.runningOn(node)).version}`,
    )
    return (await Promise.all(versions)).filter((each) => !each.endsWith(` ${wanted}`))
  })

export default {
  rolling: scenario('Rolling upgrade to a newer version', {
    ...common,
    objectives: rolling,
    procedures: { backup, upgrade: {} },
    minNodes: 1,
    body: upgrade,
  }),

  // The procedure stops before it installs anything, so this release need not exist.
  'needs-backup': scenario('The upgrade does not begin without a recent backup', {
    suites: common.suites,
    minNodes: 1,
    objectives: [plannedFailover(), noLostWrites()],
    procedures: { backup, upgrade: { version: '99.0.0' } },
    async body(drill) {
      const failedStep = () => failedStepOf(drill.runProcedure('upgrade', { lastStep: 2 }))
      await drill.operator()
      await drill.check('without a backup, the upgrade stops in step', 2, failedStep)
      const old = `s3://${drill.cluster.names.bucket}/manual/vault-manual-20200101-020000.snap`
      await (await drill.cluster.operator()).script(`echo | aws s3 cp - ${old}`, minutes(1))
      await drill.check(
        { id: 'old-backup-refused', title: 'with an old backup, the upgrade stops in step' },
        2,
        failedStep,
      )
      await drill.runProcedure('backup')
      await drill.runProcedure('upgrade', { lastStep: 2 })
    },
  }),

  shamir: scenario('Rolling upgrade with a Shamir seal: key holders unseal each node', {
    ...common,
    cluster: { seal: 'shamir' },
    objectives: rolling,
    procedures: { backup, upgrade: {} },
    minNodes: 1,
    body: upgrade,
  }),

  // Two nodes with OpenBao 2.6 cannot lead then, so the host cannot be replaced.
  'half-way': scenario('Only the leader is upgraded, and its host is lost', {
    ...common,
    deadlineMs: minutes(15),
    // A StatefulSet would replace the host by itself, before the procedure meets the gap.
    needs: ['release', 'logins'],
    objectives: [repaired, noLostWrites()],
    procedures: { backup, upgrade: {}, 'replace-node': {} },
    async before(drill) {
      await drill.runProcedure('backup')
      await letNewNodeLead(drill)
    },
    fault: hostDestroyed('leader'),
    async repair(drill) {
      await drill.check('the step at which the procedure upgrade stops', 1, () =>
        failedStepOf(runUpgrade(drill)),
      )
      await drill.runProcedure('replace-node')
      await runUpgrade(drill)
    },
  }),

  // Since 2.7, OpenBao needs a plugin for AWS KMS. Without one, this is what happens.
  'cannot-start': scenario('The new version does not start, and the node is rolled back', {
    ...common,
    product: 'openbao',
    cluster: { seal: 'awskms' },
    needs: ['logins'],
    objectives: rolling,
    procedures: { backup, upgrade: {}, 'undo-upgrade': {} },
    async body(drill) {
      for (const node of drill.cluster.nodes) {
        const host = await drill.cluster.tools(node)
        await host.script(`sed -i '/^plugin "kms"/,/^}/d' ${drill.cluster.paths.config}`)
      }
      await upgradeAndRollBack(drill, 3)
    },
  }),

  // Newer versions refuse an audit file that may be executed. Only a leader opens it.
  'cannot-lead': scenario('Upgraded standbys are healthy but cannot lead, so all are rolled back', {
    ...common,
    product: 'vault',
    version: '1.19.0',
    upgradeTo: '1.21.4',
    // The audit file is on a host. A pod has no folder for it.
    needs: ['logins'],
    // After a step-down, the old leader waits for 10 s before it leads again.
    objectives: [plannedFailover(), noLostWrites()],
    procedures: { backup, upgrade: {}, 'undo-upgrade': {} },
    async body(drill) {
      const vault = drill.cluster.vault('balancer')
      const options = { file_path: `${drill.cluster.paths.audit}.shipped`, mode: '0755' }
      await vault.call('PUT', 'sys/audit/shipped', { body: { type: 'file', options } })
      await vault.call('DELETE', 'sys/audit/file')
      await upgradeAndRollBack(drill, 4)
    },
  }),

  'rolled-back': scenario('The new version has led, so the rollback needs a snapshot restore', {
    ...common,
    needs: ['machine', 'release'],
    minNodes: 1,
    objectives: restored,
    procedures: { backup, upgrade: {}, 'undo-upgrade': {}, 'restore-cluster': {} },
    async body(drill) {
      await upgrade(drill)
      await drill.check('the step at which the procedure undo-upgrade stops', 1, () =>
        failedStepOf(undo(drill)),
      )
      // The manual step of undo-upgrade: new hosts get the old version.
      const { nodes, data } = drill.cluster
      await install(drill, nodes, data.version)
      await drill.inject(hostDestroyed('all'))
      await drill.runProcedure('restore-cluster')
      await checkVersions(drill, data.version)
    },
  }),

  'old-backup': scenario('A snapshot of the old version is restored into the new one', {
    ...common,
    objectives: restored,
    procedures: { backup, upgrade: {} },
    async before(drill) {
      const body = { data: { a: 'b' } }
      await drill.cluster.vault('balancer').call('POST', 'secret/data/tenants/drill/key', { body })
      await upgrade(drill)
    },
    fault: secretsDeleted('tenants'),
    repair: runbook('restore-in-place'),
  }),
}
