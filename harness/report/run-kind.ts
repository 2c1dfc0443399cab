import type { AnyPlan } from '../verdict/record/plan.ts'
import type { RecordKind } from '../verdict/record/read-record.ts'

/**
 * One kind of run: a drill, a live drill, a watch, a snapshot test or an RPO measurement. The CLI
 * holds the table of kinds and passes it down, so shared code never asks which kind it serves.
 */
export type RunKind<Planned extends AnyPlan = AnyPlan> = RecordKind<Planned>
