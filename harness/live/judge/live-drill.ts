import { type DrillEnvironment, deriveFacts } from '../../drill/judge/facts.ts'
import { assessDrill } from '../../drill/judge/judge.ts'
import type { DrillRecord } from '../../drill/record/plan.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { buildVerdict } from '../../verdict/judge/judge.ts'
import { UNKNOWN_DATA } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/judge/timeline.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import { listEndCaveats } from './watch.ts'

/** How live drills are judged. Replicas are not compared: that would copy the user's data. */
export const LIVE_CLUSTER: DrillEnvironment = {
  comparesReplicas: false,
  hasOlderBackups: true,
  isRemote: true,
}

/** Judges a drill on one of the user's clusters. It is never retried: each fault needs consent. */
export function judgeLiveDrill(record: DrillRecord): Verdict {
  const drill = assessDrill(deriveFacts(record, LIVE_CLUSTER))
  const stops = ofType(record.events, 'no-further-fault').map(
    ({ why }): Caveat => ({ code: 'stop-condition', why }),
  )
  return buildVerdict(record, {
    ...drill,
    caveats: [...stops, ...listEndCaveats(record), ...drill.caveats],
    details: { ...drill.details, cluster: record.plan.cluster.live?.cluster, data: UNKNOWN_DATA },
  })
}
