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
import { listFaultRequirements } from '../harness/drill/plan/needs.ts'
import { bringCertificate } from './support/certificate.ts'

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

/** Disasters during which all nodes report that they are healthy. */
const misleading: typeof oneFault = [
  [[auditBlocked()], 'audit-blocked'],
  [[auditDiskFull('leader')], 'writes-fail'],
  [[certificateExpired('leader')], 'renew-certificate'],
]

/** Defines a game day level. The run's seed chooses one of the disasters. */
const level = (
  title: string,
  disasters: typeof oneFault,
  repair: (drill: Drill, procedures: readonly string[]) => Promise<void>,
  parts: Partial<Scenario> = {},
): Scenario =>
  scenario(title, {
    cluster: { monitoring: 'quick', auditMiB: 64 },
    requires: ['certificates', ...listFaultRequirements(disasters.flatMap(([faults]) => faults))],
    objectives: [rto(), noLostWrites()],
    procedures: Object.fromEntries(
      disasters.flatMap(([, ...procedures]) => procedures.map((procedure) => [procedure, {}])),
    ),
    async body(drill) {
      const { tls, publicTls } = drill.cluster.names
      // The first disaster of each level needs no TLS.
      const [first, ...others] = disasters
      const possible = others.filter(
        ([, ...procedures]) => (tls && publicTls) || !procedures.includes('renew-certificate'),
      )
      const [faults, ...procedures] = drill.choose('disaster', [first, ...possible])
      await drill.operator()
      // Provide a certificate for every disaster, so that its presence does not reveal the fault.
      await bringCertificate(drill, await drill.cluster.waitForLeader())
      await drill.inject(...faults)
      await repair(drill, procedures)
    },
    ...parts,
  })

/** Defines the automated run of a level. `gameday` compares its time with the player's. */
const automated = (title: string, disasters: typeof oneFault) =>
  level(`${title}, and vault-drill runs the procedures`, disasters, async (drill, procedures) => {
    for (const procedure of procedures) await drill.runProcedure(procedure)
  })

const byHand = (title: string, disasters: typeof oneFault) =>
  level(
    `${title}, and an operator diagnoses and repairs it`,
    disasters,
    (drill, procedures) => drill.playGameDay(procedures),
    { isGameDay: true, deadlineMs: minutes(60) },
  )

export default {
  'level-1': byHand('One fault', oneFault),
  'level-1-automated': automated('One fault', oneFault),
  'level-2': byHand('Two faults', twoFaults),
  'level-2-automated': automated('Two faults', twoFaults),
  'level-3': byHand('A fault that looks like another', misleading),
  'level-3-automated': automated('A fault that looks like another', misleading),
}
