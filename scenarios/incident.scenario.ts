// Public reports of operators. docs/incidents.md says what the runbook did with each of them.
import {
  type Drill,
  hostDestroyed,
  noLostWrites,
  rto,
  runbook,
  type Scenario,
  scenario,
  seconds,
} from 'vault-drill'
import { failedStepOf } from './support/failed-step.ts'
import {
  auditLogOfRoot,
  dataOfRoot,
  deadVoter,
  loopbackAddress,
  rateLimited,
} from './support/incident-faults.ts'

/** @param issue of hashicorp/vault. It is in the title, because `source` is for the user's DR plan. */
const incident = (issue: number, title: string, parts: Omit<Scenario, 'title' | 'objectives'>) =>
  scenario(`${title} (hashicorp/vault #${issue})`, {
    suites: ['weekly'],
    objectives: [rto(), noLostWrites()],
    ...parts,
  })

/** A procedure that does not fit must stop in its first step, and leave every server running. */
async function checkStops(drill: Drill, procedure: string, values = {}): Promise<void> {
  const { cluster } = drill
  const states = () => Promise.all(cluster.nodes.map((node) => cluster.server(node).state()))
  const starts = async () => (await states()).map((state) => state?.running && state.startedAt)
  const before = await starts()
  await drill.check(`the step at which ${procedure} stops`, 1, () =>
    failedStepOf(drill.runProcedure(procedure, { values })),
  )
  await drill.check(`${procedure} has stopped no server`, before, starts)
}

export default {
  'rate-limit': incident(10191, 'A rate limit quota rejects the clients of a healthy cluster', {
    keywords: ['429'],
    procedures: { 'writes-fail': {}, 'lift-rate-limit': {} },
    async body(drill) {
      await drill.operator()
      await drill.inject(rateLimited())
      await checkStops(drill, 'writes-fail')
      await drill.runProcedure('lift-rate-limit')
    },
  }),

  'audit-log-owner': incident(2083, 'No node can open its audit log, so none becomes the leader', {
    keywords: ['permission denied', 'post-unseal'],
    minNodes: 3,
    fault: auditLogOfRoot(),
    repair: runbook('repair-ownership'),
  }),

  'data-owner': incident(24837, 'The data belongs to root, so no server starts', {
    keywords: ['permission denied'],
    fault: dataOfRoot(),
    repair: runbook('repair-ownership'),
  }),

  'dead-voter': incident(18004, 'A dead voter is left in Raft, so one lost node costs the quorum', {
    keywords: ['peers.json', 'autopilot'],
    cluster: { nodes: 3 },
    needs: ['process', 'machine', 'logins'],
    procedures: { 'writes-fail': {}, 'recover-quorum': {} },
    async body(drill) {
      await drill.operator()
      await drill.inject(deadVoter())
      await checkStops(drill, 'writes-fail')
      await drill.inject(hostDestroyed('standby'))
      await drill.wait('time for elections that nobody wins', seconds(10))
      await drill.check('the quorum is lost', false, async () =>
        [...(await drill.cluster.healths()).values()].includes('leader'),
      )
      await drill.runProcedure('recover-quorum')
    },
  }),

  'loopback-address': incident(10361, 'Raft has a standby under 127.0.0.1, and cannot reach it', {
    keywords: ['cluster_addr'],
    cluster: { nodes: 3 },
    needs: ['process', 'logins'],
    procedures: { 'replace-node': {} },
    async body(drill) {
      const [other = '', , node = ''] = drill.cluster.nodes
      await drill.operator()
      await drill.inject(loopbackAddress())
      await checkStops(drill, 'replace-node', { node: other })
      await drill.runProcedure('replace-node', { values: { node } })
    },
  }),
}
