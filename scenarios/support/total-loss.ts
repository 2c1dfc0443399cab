import {
  type Drill,
  type Fault,
  incident,
  noEmptyVault,
  repairTime,
  rpo,
  rto,
  runbook,
  scenario,
  step,
} from 'vault-drill'
import { deployApplications, findBrokenLogins, setUpLogins } from './pod-logins.ts'

/** Defines a scenario that loses the whole installation, restores it, and checks pod logins. */
export const totalLoss = (title: string, fault: Fault) =>
  scenario(title, {
    keywords: ['snapshot-restore', 'disaster recovery', 'kubernetes auth'],
    suites: ['nightly'],
    requires: ['workloads'],
    // The RTO covers clients that have a token. The repair time covers pods, which must log in.
    objectives: [rto(), rpo(), repairTime(), noEmptyVault()],
    steps: [
      step('pods log in', async (drill) => {
        await setUpLogins(drill)
        await checkLogins(drill, 'pod-logins-before', 'before the disaster')
      }),
      runbook('backup'),
      incident(fault, {
        uses: [runbook('restore-cluster'), runbook('repair-logins')],
        async repair(drill) {
          await deployApplications(drill)
          await drill.runProcedure('restore-cluster')
          // Real pods would log in before repair-logins runs, and so create new entity aliases.
          const broken = await findBrokenLogins(drill)
          drill.note(`logins that fail after the restore: ${broken.join('; ') || 'none'}`)
          await drill.runProcedure('repair-logins')
          await checkLogins(drill, 'pod-logins', 'after the recovery')
        },
      }),
    ],
  })

const checkLogins = (drill: Drill, id: string, when: string) =>
  drill.check({ id, title: `Pods log in and read ${when}` }, 'yes', async () => {
    return (await findBrokenLogins(drill)).join('; ') || 'yes'
  })
