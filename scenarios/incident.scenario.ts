// Incidents that operators have reported publicly.
import { type Drill, noLostWrites, rto, runbook, scenario } from 'vault-drill'
import { stops } from './support/failed-step.ts'
import { damagedLease, dataOfRoot, rateLimited } from './support/incident-faults.ts'

/** @param issue the issue number in hashicorp/vault, which is appended to the title */
export const reported = (issue: number, title: string, parts: Parameters<typeof scenario>[1]) =>
  scenario(`${title} (hashicorp/vault #${issue})`, {
    objectives: [rto(), noLostWrites()],
    ...parts,
  })

/** Checks that an unsuitable procedure stops, and leaves all servers running. */
export async function checkStops(drill: Drill, procedure: string, values = {}): Promise<void> {
  const { cluster } = drill
  const states = () => Promise.all(cluster.nodes.map((node) => cluster.server(node).state()))
  const starts = async () => (await states()).map((state) => state?.running && state.startedAt)
  const before = await starts()
  await drill.check(`${procedure} stops`, true, () =>
    stops(drill.runProcedure(procedure, { values })),
  )
  await drill.check(`${procedure} has stopped no server`, before, starts)
}

export default {
  'rate-limit': reported(10191, 'A rate limit quota rejects the clients of a healthy cluster', {
    suites: ['weekly'],
    keywords: ['429'],
    ...rateLimited,
    uses: [runbook('writes-fail'), runbook('lift-rate-limit')],
    async repair(drill) {
      await checkStops(drill, 'writes-fail')
      await drill.runProcedure('lift-rate-limit', { values: { quota: 'too-low' } })
    },
  }),

  'damaged-lease': scenario('A lease cannot be decoded, so each new leader seals itself', {
    suites: ['weekly'],
    keywords: ['recovery mode'],
    cluster: { settings: { hasRawStorage: true } },
    requires: ['threeNodesOrMore', 'logins'],
    ...damagedLease,
    repair: runbook('recovery-mode'),
    objectives: [rto(), noLostWrites()],
  }),

  'data-owner': reported(24837, 'The data belongs to root, so no server starts', {
    suites: ['weekly'],
    keywords: ['permission denied'],
    ...dataOfRoot,
    repair: runbook('repair-ownership'),
  }),
}
