import { describeWatch } from '../drill/plan/setup.ts'
import type { Project } from '../project/project.ts'
import { type Proof, type RunKind, repeatCommand } from '../report/run-kind.ts'
import { judgeWatch, listActions } from './judge/judge.ts'
import { listWatchObjectives } from './preflight.ts'
import { describeWatchEvent, WATCH_EVENTS } from './record/events.ts'
import { WATCH_RULES, WatchPlan } from './record/plan.ts'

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
  listProofs: listWatchProofs,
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

/** Lists a watch of each of the user's clusters, for each value of `--expect` and without one. */
function listWatchProofs(project: Project): readonly Proof[] {
  return Object.keys(project.clusters).flatMap((cluster) =>
    ([undefined, 'failover', 'restore'] as const).map((expects) => ({
      name: nameWatch(expects),
      cluster,
      product: project.server.product,
      version: project.server.version,
      objectives: listWatchObjectives(cluster, project, expects),
      setup: describeWatch(cluster, project, expects),
    })),
  )
}

const nameWatch = (expects?: string): string => (expects ? `watch:${expects}` : 'watch')
