import { z } from 'zod'
import type { RunKind } from '../report/run-kind.ts'
import { Plan } from '../verdict/record/plan.ts'
import { judgeDrill } from './judge/judge.ts'

/** A scenario that runs in a sandbox. */
export const DRILL: RunKind<Plan> = {
  name: 'drill',
  schema: Plan.extend({ kind: z.literal('drill') }),
  judge: judgeDrill,
}
