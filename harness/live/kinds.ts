import type { RunKind } from '../report/run-kind.ts'
import type { Plan } from '../verdict/record/plan.ts'
import { judgeLiveDrill } from './judge/live-drill.ts'
import { judgeWatch } from './judge/watch.ts'
import { LIVE_DRILL_RULES, LivePlan, WATCH_RULES, WatchPlan } from './record/plan.ts'

/** A scenario that runs on one of the user's clusters. */
export const LIVE_DRILL: RunKind<Plan> = {
  name: 'live-drill',
  schema: LivePlan,
  planRules: LIVE_DRILL_RULES,
  judge: judgeLiveDrill,
  resumeRefusal: 'ran on your own cluster; plan and confirm a new run',
}

/** `watch`: clients measure a drill that people run on one of the user's clusters. */
export const WATCH: RunKind<WatchPlan> = {
  name: 'watch',
  schema: WatchPlan,
  planRules: WATCH_RULES,
  judge: judgeWatch,
  resumeRefusal: 'has no scenario; repeat its command',
  isJudgedWhenKilled: true,
}
