import { z } from 'zod'
import { REQUIREMENTS } from '../../cluster/capabilities.ts'
import { checkShape } from '../../lib/check-shape.ts'
import { getErrorMessage } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { Application } from '../../verdict/record/applications.ts'
import { Objective } from '../../verdict/record/objectives.ts'
import { ClusterOptions, Product } from '../../verdict/record/plan.ts'
import { ScenarioLoad } from '../load/k6.ts'
import { CONDITIONS, type Scenario, suites } from '../scenario.ts'

const Action = z.custom((value) => typeof value === 'function', {
  error: "must be a function, such as runbook('start-nodes')",
})
const isFault = (value: unknown): boolean =>
  z.object({ kind: z.object({ inject: Action }), selector: z.string() }).safeParse(value).success
const Faults = z.custom((value) => [value].flat().every(isFault), {
  error: "must be a fault, such as kill('leader'), or a list of faults",
})
const Ms = z.number().nonnegative()

const Requires = z
  .array(z.enum(Object.keys({ ...REQUIREMENTS, ...CONDITIONS })))
  .refine((all) => !Product.options.every((each) => all.includes(each)), {
    error: 'must name at most one product',
  })

const OfProject = z.looseObject({ kind: z.literal('project') })

const Shape = z.strictObject({
  title: z.string(),
  source: z.string().optional(),
  keywords: z.array(z.string()).optional(),
  suites: z.array(z.enum(Object.keys(suites))).optional(),
  before: Action.optional(),
  fault: Faults.optional(),
  lastsMs: Ms.optional(),
  aloneMs: Ms.optional(),
  repair: Action.optional(),
  body: Action.optional(),
  isSequence: z.boolean().optional(),
  procedures: z.record(z.string(), z.record(z.string(), z.string())).optional(),
  requires: Requires.optional(),
  selectors: z.array(z.string()).optional(),
  destroysHosts: z.boolean().optional(),
  metrics: z.array(z.string()).optional(),
  objectives: z.array(z.discriminatedUnion('kind', [Objective, OfProject])),
  cluster: ClusterOptions.omit({ target: true, names: true }).optional(),
  applications: z.array(Application).optional(),
  load: ScenarioLoad.optional(),
  holdMs: Ms.optional(),
  takesMs: Ms.optional(),
  deadlineMs: Ms.optional(),
  version: z.string().optional(),
  upgradeTo: z.string().optional(),
} satisfies Record<keyof Scenario, z.ZodType>)

/**
 * Checks what a scenario file exports. Node strips types without checking them.
 * @throws {WrongInput} with the field that is wrong, missing or unknown
 */
export function checkScenario(name: string, value: unknown): void {
  try {
    checkShape(Shape, value)
  } catch (error) {
    throw new WrongInput(`in the scenario "${name}", ${getErrorMessage(error)}`)
  }
}
