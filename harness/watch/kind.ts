import { type RunKind, repeatCommand } from '../report/run-kind.ts'
import { judgeWatch, listActions } from './judge/judge.ts'
import { describeWatchEvent, WATCH_EVENTS } from './record/events.ts'
import { nameWatch, WATCH_RULES, WatchPlan } from './record/plan.ts'

/** `watch`: clients measure a drill that people run on one of the user's clusters, or on the sandbox. */
export const WATCH: RunKind<WatchPlan> = {
  name: 'watch',
  schema: WatchPlan,
  planRules: WATCH_RULES,
  events: WATCH_EVENTS,
  describeEvent: describeWatchEvent,
  judge: judgeWatch,
  resumeRefusal: 'has no scenario; repeat its command',
  isJudgedWhenKilled: true,
  describeSubject: ({ watch }) =>
    watch.isSandbox
      ? 'The sandbox of vault-drill up'
      : `Real cluster ${watch.cluster} (${watch.address})`,
  isPractice: ({ watch }) => watch.isSandbox === true,
  follow: ({ events }, { outages }) => ({
    ...listActions(events),
    // A probe whose read fails sends no write.
    outages: outages.flatMap((each) =>
      each.lane === 'read' ? [each, { ...each, lane: 'write' as const }] : each,
    ),
  }),
  listArguments: repeatCommand('watch'),
  describeTested: ({ watch }) => ({ name: nameWatch(watch.expects) }),
  limitations: {
    title: 'Watched drills',
    items: [
      'People broke and repaired a real cluster. vault-drill measured it from one host, as a client. It did not see what they did: the notes are their own account.',
      'Only the secrets of the watch were verified. No other data was read, and the disks of the nodes were not compared.',
      'A restored cluster has the cluster ID of its snapshot. So the ID does not show that a staging cluster is not production; the address does.',
    ],
  },
}
