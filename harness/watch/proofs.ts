import { describeWatch } from '../drill/plan/setup.ts'
import type { Project } from '../project/project.ts'
import type { Proof } from '../report/run-kind.ts'
import { listWatchObjectives } from './preflight.ts'
import { nameWatch } from './record/plan.ts'

/** Lists a watch of each of the user's clusters, for each value of `--expect` and without one. */
export function listWatchProofs(project: Project): readonly Proof[] {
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
