import { SNAPSHOT_RPO, SNAPSHOT_TEST } from '../backup/kinds.ts'
import { DRILL } from '../drill/kind.ts'
import { LIVE_DRILL, WATCH } from '../live/kinds.ts'
import type { RunKind } from '../report/run-kind.ts'

/** All kinds of run. A command that reads arbitrary run folders passes this table down. */
export const KINDS: readonly RunKind[] = [DRILL, LIVE_DRILL, WATCH, SNAPSHOT_TEST, SNAPSHOT_RPO]
