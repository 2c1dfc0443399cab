/** Branches of the built-in upgrade procedures that the scenarios of the package do not reach. */

import { hostDestroyed, minutes, noLostWrites, plannedRestart, rto, scenario } from 'vault-drill'
import { awaitFailedStep } from '../../scenarios/support/failed-step.ts'
import builtIn, {
  backup,
  runUpgrade,
  undo,
  upgradeAndRollBack,
} from '../../scenarios/upgrade.scenario.ts'
import { letNewNodeLead } from './support/upgrade.ts'

const abandoned = scenario(
  'The standbys are upgraded, and rolled back before one of them has led',
  {
    upgradeTo: 'current',
    deadlineMs: minutes(12),
    objectives: [plannedRestart(), noLostWrites()],
    procedures: { backup, upgrade: {}, 'undo-upgrade': {} },
    async body(drill) {
      const { steps } = drill.findProcedure('upgrade')
      const standbys = steps.find(({ title }) => title.startsWith('Upgrade the standbys'))
      if (standbys === undefined) throw new Error('no step of upgrade upgrades the standbys')
      await drill.runProcedure('backup')
      await drill.runProcedure('upgrade', { values: drill.upgrade, lastStep: standbys.number })
      await undo(drill)
    },
  },
)

export default {
  shamir: {
    ...builtIn.rolling,
    title: 'Rolling upgrade with a Shamir seal: key holders unseal each node',
    suites: [],
    cluster: { seal: 'shamir' },
  },

  // Two nodes with OpenBao 2.6 cannot lead then, so the host cannot be replaced.
  'half-way': scenario('Only the leader is upgraded, and its host is lost', {
    upgradeTo: 'current',
    deadlineMs: minutes(15),
    // A StatefulSet would replace the host by itself, before the procedure meets the gap.
    requires: ['logins'],
    objectives: [rto(), noLostWrites()],
    procedures: { backup, upgrade: {}, 'replace-node': {} },
    async before(drill) {
      await drill.runProcedure('backup')
      await letNewNodeLead(drill)
    },
    fault: hostDestroyed('leader'),
    async repair(drill) {
      await drill.check('the step at which the procedure upgrade stops', 3, () =>
        awaitFailedStep(runUpgrade(drill)),
      )
      await drill.runProcedure('replace-node')
      await runUpgrade(drill)
    },
  }),

  abandoned,
  'abandoned-shamir': { ...abandoned, cluster: { seal: 'shamir' } },

  // Since 2.7, OpenBao needs a plugin for AWS KMS. Without one, this is what happens.
  'cannot-start': scenario('The new version does not start, and the node is rolled back', {
    upgradeTo: 'current',
    deadlineMs: minutes(10),
    requires: ['openbao', 'logins'],
    cluster: { seal: 'awskms' },
    objectives: [plannedRestart(), noLostWrites()],
    procedures: { backup, upgrade: {}, 'undo-upgrade': {} },
    async body(drill) {
      for (const node of drill.cluster.nodes) {
        const host = await drill.cluster.rootShell(node)
        await host.script(`sed -i '/^plugin "kms"/,/^}/d' ${drill.cluster.paths.config}`)
      }
      await upgradeAndRollBack(drill)
    },
  }),
}
