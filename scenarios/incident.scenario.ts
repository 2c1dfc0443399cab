// Public reports of operators. docs/incidents.md says what the runbook did with each of them.
import { type Drill, noLostWrites, rto, runbook, type Scenario, scenario } from 'vault-drill'
import { failedStepOf } from './support/failed-step.ts'
import { dataOfRoot, rateLimited } from './support/incident-faults.ts'

/** @param issue of hashicorp/vault. It is in the title, because `source` is for the user's DR plan. */
export const incident = (
  issue: number,
  title: string,
  parts: Omit<Scenario, 'title' | 'objectives'>,
) =>
  scenario(`${title} (hashicorp/vault #${issue})`, {
    objectives: [rto(), noLostWrites()],
    ...parts,
  })

/** A procedure that does not fit must stop in its first step, and leave every server running. */
export async function checkStops(drill: Drill, procedure: string, values = {}): Promise<void> {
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
    suites: ['weekly'],
    keywords: ['429'],
    procedures: { 'writes-fail': {}, 'lift-rate-limit': {} },
    async body(drill) {
      await drill.operator()
      await drill.inject(rateLimited())
      await checkStops(drill, 'writes-fail')
      await drill.runProcedure('lift-rate-limit')
    },
  }),

  'data-owner': incident(24837, 'The data belongs to root, so no server starts', {
    suites: ['weekly'],
    keywords: ['permission denied'],
    fault: dataOfRoot(),
    repair: runbook('repair-ownership'),
  }),
}
