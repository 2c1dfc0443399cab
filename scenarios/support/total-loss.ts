import {
  type Drill,
  type Fault,
  minutes,
  noEmptyVault,
  repairTime,
  rpo,
  rto,
  type Scenario,
  scenario,
} from 'vault-drill'
import { deployApplications, findBrokenLogins, setUpLogins } from './pod-logins.ts'

/** The installation is lost with its data. It is restored, and then pods have to log in again. */
export const totalLoss = (title: string, fault: Fault): Scenario =>
  scenario(title, {
    keywords: ['snapshot-restore', 'disaster recovery', 'kubernetes auth'],
    suites: ['nightly'],
    needs: ['workloads'],
    procedures: { backup: {}, 'restore-cluster': {}, 'repair-logins': {} },
    // The RTO is that of clients with a token. Pods are served when the last procedure has ended.
    objectives: [rto(), rpo(), repairTime(), noEmptyVault()],
    deadlineMs: minutes(10),
    async before(drill) {
      await setUpLogins(drill)
      await checkLogins(drill, 'pod-logins-before', 'before the disaster')
      await drill.runProcedure('backup')
    },
    fault,
    async repair(drill) {
      await deployApplications(drill)
      await drill.runProcedure('restore-cluster')
      // Pods do not wait for the next procedure. Their logins create new aliases.
      const broken = await findBrokenLogins(drill)
      drill.note(`logins that fail after the restore: ${broken.join('; ') || 'none'}`)
      await drill.runProcedure('repair-logins')
      await checkLogins(drill, 'pod-logins', 'after the recovery')
    },
  })

const checkLogins = (drill: Drill, id: string, when: string) =>
  drill.check({ id, title: `Pods log in and read ${when}` }, 'yes', async () => {
    return (await findBrokenLogins(drill)).join('; ') || 'yes'
  })
