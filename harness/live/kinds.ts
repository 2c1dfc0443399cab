import { listDrillArguments, listDrillSections } from '../drill/kind.ts'
import type { Plan } from '../drill/record/plan.ts'
import { type RunKind, repeatCommand } from '../report/run-kind.ts'
import { judgeLiveDrill } from './judge/live-drill.ts'
import { judgeWatch } from './judge/watch.ts'
import { describeLiveEvent, LIVE_EVENTS } from './record/events.ts'
import { LIVE_DRILL_RULES, LivePlan, WATCH_RULES, WatchPlan } from './record/plan.ts'

/** A scenario that runs on one of the user's clusters. */
export const LIVE_DRILL: RunKind<Plan> = {
  name: 'live-drill',
  schema: LivePlan,
  planRules: LIVE_DRILL_RULES,
  events: LIVE_EVENTS,
  describeEvent: describeLiveEvent,
  judge: judgeLiveDrill,
  resumeRefusal: 'ran on your own cluster; plan and confirm a new run',
  describeSubject: ({ cluster: { live } }) => `Real cluster ${live?.cluster} (${live?.address})`,
  listArguments: listDrillArguments,
  listSections: listDrillSections,
  limitations: {
    title: 'Drills on your own cluster',
    items: [
      "vault-drill injected the fault under a consent that was stored in the cluster, and that is part of each plan. No key has signed the consent, so the name in it is not verified. The team's own procedures ran, with the rights of the person who started the drill.",
      'No host was destroyed: its Raft data was moved aside. Measured times exclude the provisioning of hosts, unless the project states that time.',
      "Only the secrets of the drill's clients were verified. The disks of the nodes were not compared, and side effects of procedures were not checked.",
    ],
  },
}

/** `watch`: clients measure a drill that people run on one of the user's clusters. */
export const WATCH: RunKind<WatchPlan> = {
  name: 'watch',
  schema: WatchPlan,
  planRules: WATCH_RULES,
  events: LIVE_EVENTS,
  describeEvent: describeLiveEvent,
  judge: judgeWatch,
  resumeRefusal: 'has no scenario; repeat its command',
  isJudgedWhenKilled: true,
  describeSubject: ({ watch }) => `Real cluster ${watch.cluster} (${watch.address})`,
  listArguments: repeatCommand('watch'),
  limitations: {
    title: 'Watched drills',
    items: [
      'People broke and repaired a real cluster. vault-drill measured it from one host, as a client. It did not see what they did: the notes are their own account.',
      'Only the secrets of the watch were verified. No other data was read, and the disks of the nodes were not compared.',
      'A restored cluster has the cluster ID of its snapshot. So the ID does not show that a staging cluster is not production; the address does.',
    ],
  },
}
