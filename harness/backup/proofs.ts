import type { Project } from '../project/project.ts'
import type { Proof } from '../report/run-kind.ts'
import {
  buildLocationObjectives,
  describeBackups,
  describeSnapshotTest,
  resolveBackupRpo,
} from './expectations.ts'

/** Lists the snapshot test and the RPO measurement of a project's backups. */
export const listBackupProofs = (project: Project): readonly Proof[] => [
  {
    name: 'snapshot-test',
    objectives: [
      { id: 'recovery', kind: 'restore' },
      { id: 'snapshot-age', kind: 'snapshot-age', maxAgeMs: resolveBackupRpo(project).limit },
    ],
    setup: describeSnapshotTest(project),
    product: project.server.product,
  },
  {
    name: 'snapshot-rpo',
    objectives: buildLocationObjectives({ project, periodMs: undefined }, project.backups, 0),
    setup: describeBackups(project),
  },
]
