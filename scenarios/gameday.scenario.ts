import {
  auditBlocked,
  auditDiskFull,
  balancerKilled,
  certificateExpired,
  type Drill,
  type Fault,
  hostDestroyed,
  kill,
  minutes,
  noLostWrites,
  rto,
  type Scenario,
  scenario,
  seal,
} from 'vault-drill'
import { bringCertificate } from './certificate.scenario.ts'

/** What is broken, and the procedures that repair it, in their order. */
type Disaster = readonly [faults: readonly Fault[], ...procedures: readonly string[]]

const oneFault: readonly [Disaster, ...Disaster[]] = [
  [[balancerKilled()], 'restart-balancer'],
  [[kill('all')], 'start-nodes'],
  [[seal()], 'start-nodes'],
  [[hostDestroyed('leader')], 'replace-node'],
]

const twoFaults: typeof oneFault = [
  [[balancerKilled(), kill('leader')], 'start-nodes', 'restart-balancer'],
  [[balancerKilled(), hostDestroyed('standby')], 'replace-node', 'restart-balancer'],
  [[certificateExpired('leader'), kill('standby')], 'renew-certificate', 'start-nodes'],
]

/** All nodes say that they are well. */
const misleading: typeof oneFault = [
  [[auditBlocked()], 'audit-blocked'],
  [[auditDiskFull('leader')], 'writes-fail'],
  [[certificateExpired('leader')], 'renew-certificate'],
]

/** The seed chooses the disaster. */
const level = (
  title: string,
  disasters: typeof oneFault,
  repair: (drill: Drill, procedures: readonly string[]) => Promise<void>,
  parts: Partial<Scenario>,
): Scenario =>
  scenario(title, {
    cluster: { monitoring: 'quick', auditMiB: 64 },
    objectives: [rto(), noLostWrites()],
    procedures: Object.fromEntries(
      disasters.flatMap(([, ...procedures]) => procedures.map((procedure) => [procedure, {}])),
    ),
    async body(drill) {
      const [faults, ...procedures] = drill.choose('disaster', disasters)
      await drill.operator()
      // Always, so that the file tells nobody what is broken.
      await bringCertificate(drill, await drill.cluster.leader())
      await drill.inject(...faults)
      await repair(drill, procedures)
    },
    ...parts,
  })

const typed = (title: string, disasters: typeof oneFault) =>
  level(
    `${title}, and vault-drill types the procedures`,
    disasters,
    async (drill, procedures) => {
      for (const procedure of procedures) await drill.runProcedure(procedure)
    },
    { suites: ['weekly'] },
  )

const isGameDay = (title: string, disasters: typeof oneFault) =>
  level(
    `${title}, and somebody finds and repairs it`,
    disasters,
    (drill, procedures) => drill.playGameDay(procedures),
    { isGameDay: true, deadlineMs: minutes(60) },
  )

export default {
  'level-1': isGameDay('One fault', oneFault),
  'level-1-automated': typed('One fault', oneFault),
  'level-2': isGameDay('Two faults', twoFaults),
  'level-2-automated': typed('Two faults', twoFaults),
  'level-3': isGameDay('A fault that looks like another', misleading),
  'level-3-automated': typed('A fault that looks like another', misleading),
}
