import { listBackupProofs } from '../backup/proofs.ts'
import { listDrillProofs } from '../drill/plan/proofs.ts'
import type { Planner } from '../evidence/proofs.ts'
import { listWatchProofs } from '../watch/proofs.ts'

/**
 * Plans the runs of all kinds for the audit report. The sandbox is first, because the first proof of
 * an objective sets its limit. This table is apart from `KINDS`, because judging a record needs no
 * planner.
 */
export const PLANNERS: readonly Planner[] = [listDrillProofs, listWatchProofs, listBackupProofs]
