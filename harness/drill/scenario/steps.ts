/** The steps of a scenario. They are data, so the plan can show them and derive what they need. */

import { AsyncLocalStorage } from 'node:async_hooks'
import { basename } from 'node:path'
import { z } from 'zod'
import { findAlertProcedure } from '../../cluster/monitoring.ts'
import { checkOptions, checkShape } from '../../lib/check-shape.ts'
import { type Duration, parseMs } from '../../lib/time.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { isSlo, type ScenarioObjective } from '../../project/objectives.ts'
import type { Values } from '../../runbook/substitutions.ts'
import { Objective } from '../../verdict/record/objectives.ts'
import { describeFault, type Fault } from '../faults/fault.ts'
import { describeFunctionFault } from '../faults/function.ts'
import type { Drill } from './drill.ts'
import { locateCaller, resolveFromCaller } from './place.ts'

/**
 * One entry of a scenario's `steps`. `incident()`, `runbook()`, `step()` and `wait()` create one.
 * @example const prepare: Step[] = [runbook('backup'), wait('5s')]
 */
export type Step = Action | Incident

/** A step that can also be a part of a repair. */
export type Action = About & {
  readonly type: 'procedure' | 'code' | 'wait'
  readonly run: Code
}

export type Incident = About & {
  readonly type: 'incident'
  /** The faults with which the incident begins. */
  readonly injects: readonly Fault[]
  /** The option `uses`, unless the step of a repair function has it. */
  readonly uses: Uses
  readonly repair: readonly Action[]
  /** Unset if the incident leaves it to the run; see `getProbeWaitMs`. */
  readonly recoversWithinMs: number | undefined
} & { readonly [Name in 'inject' | 'undo' | 'probe']: IncidentOptions[Name] }

type About = {
  readonly title: string
  /** The file and line that define the step. */
  readonly place: string | undefined
  readonly objectives: readonly ScenarioObjective[]
  /** All faults and procedures of the step, including those of its repair. */
  readonly faults: readonly Fault[]
  readonly procedures: readonly UsedProcedure[]
  /** The length of a wait, or of an incident's faults. */
  readonly lastsMs?: number | undefined
}

/** `name` is a name, or a path from the working directory. `written` is what the scenario says. */
export type UsedProcedure = {
  readonly name: string
  readonly written: string
  readonly values: Values
}

type Code = (drill: Drill) => unknown
type Uses = readonly (Fault | Action)[]
type Judged = { readonly objectives?: readonly ScenarioObjective[] }

/**
 * The options of an incident.
 * @example const options: IncidentOptions = { lasts: '20s', objectives: [failover()] }
 */
export type IncidentOptions = {
  /**
   * The fault, as a function. The incident then has a title in place of a built-in fault, and needs
   * a `probe`. If the probe does not fail within 30 s, or within `lasts`, the run is inconclusive.
   * The results of `inject` and `undo` are ignored.
   * @example inject: ({ vault }) => vault.removePolicy({ name: 'shop' })
   */
  readonly inject?: Code
  /**
   * Undoes `inject` when the incident ends, even after a repair. A recovery that `undo` causes does
   * not count as a repair.
   * @example undo: ({ vault }) => vault.delete('sys/quotas/rate-limit/too-low')
   */
  readonly undo?: Code
  /**
   * Does what your application does, and throws or returns `false` while that does not work. A
   * probe that has returned a value before the fault also fails while it returns `undefined` or
   * `null`. The probe must pass before the fault. It then runs four times a second, with a timeout
   * of 2 s. The incident needs `rto()` or `failover()`, which end when clients are served and the
   * probe passes. The function receives `vault`, `vaultAs`, `cluster`, `targets` and `signal` of a
   * {@link Drill}.
   * @example probe: ({ vault }) => vault.read('secret/data/shop/db')
   */
  readonly probe?: (
    drill: Pick<Drill, 'vault' | 'vaultAs' | 'cluster' | 'targets' | 'signal'>,
  ) => unknown
  /**
   * How long the probe may still fail after the repair, before the run fails. The default is 2 min,
   * and 10 s with `run --quick`.
   * @example recoversWithin: '10min'
   */
  readonly recoversWithin?: Duration
  /**
   * How long the faults last before the repair begins. By default, the repair begins at once. An
   * incident with neither `lasts` nor `repair` waits up to 1 min for clients to be served again,
   * and also waits for its probe to pass. While a failover is pending, the faults last at least as
   * long as the `failover()` limit.
   * @example lasts: '20s'
   */
  readonly lasts?: Duration
  /**
   * What the operator does: a step, a list of steps, or a function. A function that throws or returns
   * `false` fails the scenario. If the fault is a function and `rto()` is met, a control repeats the
   * scenario without this repair, so the functions of the scenario run again.
   * @example repair: [runbook('restore-cluster'), runbook('after-restore')]
   */
  readonly repair?: Action | readonly Action[] | Code
  /**
   * The built-in faults that the functions `inject` and `repair` inject, and the procedures that
   * they run.
   * @example uses: [runbook('start-nodes'), kill('standby')]
   */
  readonly uses?: Uses
  /**
   * What must hold during this incident.
   * @example objectives: [rto('10min'), rpo()]
   */
  readonly objectives?: readonly ScenarioObjective[]
}

const isCode = (value: unknown): value is Code => typeof value === 'function'
const isFault = (value: unknown): value is Fault => isCode((value as Fault | null)?.kind?.inject)
const isAction = (value: unknown): value is Action => isCode((value as Action | null)?.run)

/** Whether a value from a scenario file is a step. Node strips types without checking them. */
export const isStep = (value: unknown): value is Step =>
  isAction(value) || (value as Step | null)?.type === 'incident'

export const DurationShape = z.string({ error: "must be a duration such as '20s'" }).optional()
const KINDS: readonly unknown[] = [
  'project',
  ...Objective.options.map(({ shape }) => shape.kind.value),
]
const ObjectivesShape = z
  .array(
    z.custom((value) => KINDS.includes((value as ScenarioObjective | null)?.kind), {
      error:
        'must be an objective, such as rto(); for a condition of your own, use a probe, drill.check() or a threshold of a k6 script',
    }),
  )
  .optional()
const CodeShape = z
  .custom(isCode, { error: 'must be a function, such as ({ vault }) => …' })
  .optional()
const UsesShape = z
  .array(
    z.custom((value) => isFault(value) || (isAction(value) && value.objectives.length === 0), {
      error: "must be a fault or a procedure without objectives, such as runbook('start-nodes')",
    }),
  )
  .optional()
const FaultsShape = z.custom(
  (value) => [value].flat().length > 0 && [value].flat().every(isFault),
  {
    error:
      "must be a fault, such as kill('leader'), or a list of faults; for a function, write incident('TITLE', { inject, probe })",
  },
)

export const INCIDENT_FIELDS = {
  inject: CodeShape,
  undo: CodeShape,
  probe: CodeShape,
  recoversWithin: DurationShape,
  lasts: DurationShape,
  repair: z
    .custom((value) => isCode(value) || [value].flat().every(isAction), {
      error: "must be a step, such as runbook('start-nodes'), a list of steps, or a function",
    })
    .optional(),
  uses: UsesShape,
  objectives: ObjectivesShape,
} satisfies Record<keyof IncidentOptions, z.ZodType>

/**
 * Injects faults into a healthy cluster, and runs their repair. vault-drill then undoes any fault
 * that remains. The incident ends when all nodes are back, and all requests and probes have
 * succeeded for the scenario's `hold` time. Put an incident that measures a failover before other
 * incidents, because stale Raft connections to a restarted node delay an election.
 * @param fault one fault, several that begin together, or the title of the function `inject`
 * @throws {WrongInput} for an unknown or invalid option
 * @example incident(kill('leader'), { repair: runbook('start-nodes'), objectives: [failover()] })
 * @example incident(latencyAdded('all', '20ms'), { lasts: '20s', objectives: [noOutage()] })
 * @example
 * incident('the mount of the shop is disabled', {
 *   inject: ({ vault }) => vault.unmount({ mount_point: 'shop' }),
 *   probe: ({ vault }) => vault.read('shop/data/db'),
 *   repair: runbook('restore-in-place'),
 *   objectives: [rto(), rpo()],
 * })
 */
export function incident(
  fault: Fault | readonly Fault[] | string,
  options: IncidentOptions = {},
): Incident {
  checkOptions('incident()', INCIDENT_FIELDS, options)
  const injects = listInjectedFaults(fault, options)
  const { inject, undo, probe, recoversWithin } = options
  if (recoversWithin !== undefined && probe === undefined) {
    throw new WrongInput(
      '"recoversWithin" limits the wait for a probe, but this incident has none; add a "probe", or replace "recoversWithin" with the objective rto()',
    )
  }
  const { lasts, repair: given = [], uses = [], objectives = [] } = options
  if (uses.length > 0 && inject === undefined && !isCode(given)) refuseUses([given].flat())
  const repair = isCode(given)
    ? [step(uses.length > 0 ? 'a function' : 'a function that uses no procedure', given, { uses })]
    : [given].flat()
  const judged = repair.find((part) => !part.objectives.every(isSlo))
  if (judged !== undefined) {
    throw new WrongInput(
      `"${judged.title}" is a part of a repair, where a step can have only slo() objectives; move its other objectives to the incident`,
    )
  }
  // The step of a repair function already lists them.
  const ofInject = isCode(given) ? [] : uses
  const title = injects.map(describeFault).join(' + ')
  return {
    type: 'incident',
    ...describe(title, [...injects, ...ofInject, ...repair], objectives),
    injects,
    uses: ofInject,
    repair,
    lastsMs: lasts === undefined ? undefined : parseMs(lasts),
    inject,
    undo,
    probe,
    recoversWithinMs: recoversWithin === undefined ? undefined : parseMs(recoversWithin),
  }
}

/** The plan would count on faults and procedures that no function of the incident can use. */
function refuseUses(repair: readonly Action[]): never {
  const code = repair.find(({ type }) => type === 'code')
  const advice = code
    ? `give "uses" to the step that needs it: step('${code.title}', FUNCTION, { uses })`
    : 'remove "uses", and list the faults and the procedures themselves: incident([FAULT, FAULT], { repair: [PROCEDURE, PROCEDURE] })'
  throw new WrongInput(
    `"uses" lists what the function "inject" or "repair" uses, but this incident has no such function; ${advice}`,
  )
}

function listInjectedFaults(
  fault: Parameters<typeof incident>[0],
  { inject, undo, probe }: IncidentOptions,
): readonly Fault[] {
  if (typeof fault === 'string' && inject !== undefined) {
    if (probe !== undefined) return [describeFunctionFault(fault)]
    throw new WrongInput(
      `"${fault}" needs a probe, a function that must throw while the fault lasts; add probe: ({ vault }) => vault.read('PATH')`,
    )
  }
  checkShape(FaultsShape, fault, ['fault'])
  if ((inject ?? undo) !== undefined) {
    throw new WrongInput(
      `"inject" and "undo" cannot be combined with a built-in fault; remove them, or define your own fault with incident('TITLE', { inject, probe })`,
    )
  }
  const faults = [fault].flat().filter(isFault)
  const repeated = faults.map(describeFault).find((name, i, all) => all.indexOf(name) < i)
  if (repeated === undefined) return faults
  const hint = repeated.includes('standby')
    ? ". To hit two standbys, give it the target 'standby,standby'"
    : ''
  throw new WrongInput(`the fault "${repeated}" is listed twice; list it only once${hint}`)
}

/**
 * Runs a procedure of your runbook, and checks its effect. If your runbook has no procedure of that
 * name, the built-in procedure runs.
 * @param name the name of a procedure, or the path of a Markdown file from the calling file
 * @param options `values` replaces shell variables of the procedure
 * @throws {WrongInput} for an unknown or invalid option
 * @example runbook('backup')
 * @example runbook('undelete-secret', { values: { path: 'tenants/acme/api' } })
 * @example runbook('rolling-restart', { objectives: [plannedFailover()] })
 */
export function runbook(name: string, options: Judged & { readonly values?: Values } = {}): Action {
  checkShape(z.string(), name, ['procedure'])
  const fields = { values: z.record(z.string(), z.string()).optional() }
  checkOptions('runbook()', { ...fields, objectives: ObjectivesShape }, options)
  const { values = {}, objectives = [] } = options
  return {
    type: 'procedure',
    ...describe(`runbook ${basename(name)}`, [], objectives),
    procedures: [{ name: locateProcedure(name), written: name, values }],
    run: (drill) => drill.runProcedure(name, { values }),
  }
}

function locateProcedure(name: string): string {
  const [file = '', ...heading] = name.split('#')
  const isPath = file.includes('/') || /\.[a-z]+$/i.test(file)
  return isPath ? [resolveFromCaller(file), ...heading].join('#') : name
}

/**
 * Runs your code, which gets a {@link Drill}. If the code throws or returns `false`, the scenario
 * fails, so any assertion library works. A response of `fetch()` with an error status counts as
 * `false`, and so does a list that contains one of the two.
 * @param options `uses` lists the procedures that the code runs, and the faults that it injects. A
 * step with faults ends as an incident does.
 * @throws {WrongInput} for an unknown or invalid option
 * @example
 * step('a tenant has a secret', ({ vault }) =>
 *   vault.write('secret/data/tenants/acme/api', { data: { key: 'example' } }),
 * )
 */
export function step(
  title: string,
  run: Code,
  options: Judged & { readonly uses?: Uses } = {},
): Action {
  if (typeof title !== 'string' || !isCode(run)) {
    throw new WrongInput("step() takes a title and a function: step('TITLE', ({ vault }) => …)")
  }
  checkOptions('step()', { uses: UsesShape, objectives: ObjectivesShape }, options)
  return { type: 'code', ...describe(title, options.uses ?? [], options.objectives ?? []), run }
}

/**
 * Waits for a fixed time. The clients keep sending requests.
 * @param why the title of the step
 * @throws {WrongInput} for an invalid duration
 * @example wait('30s', 'the on-call engineer responds')
 */
export function wait(duration: Duration, why = `wait ${duration}`): Action {
  checkShape(z.string(), why, ['why'])
  const run: Code = (drill) => drill.wait(duration, why)
  return { type: 'wait', ...describe(why, [], []), lastsMs: parseMs(duration), run }
}

/**
 * Waits until a built-in alert is delivered, and runs the procedure that it names. The scenario
 * needs `cluster.monitoring`.
 * @throws {WrongInput} if no built-in alert has this name
 * @example procedureOfAlert('VaultSealedOrDown')
 */
export function procedureOfAlert(alert: string): Action {
  const name = findAlertProcedure(alert)
  if (name === '') {
    const own = `[step('the alert arrives', ({ alert }) => alert('${alert}')), runbook('NAME')]`
    throw new WrongInput(
      `no built-in alert is named "${alert}"; for your own alert, replace procedureOfAlert() with ${own}`,
    )
  }
  const run: Code = async (drill) => drill.runProcedure((await drill.alert(alert)).procedure)
  return step(`the alert ${alert} names a procedure`, run, { uses: [runbook(name)] })
}

const runningCode = new AsyncLocalStorage<true>()

/**
 * Calls the code of a running scenario, and returns its result.
 * @throws {WrongInput} if the code defines a step, or returns a step or a fault. Neither would run.
 */
export async function forbidIdleSteps(code: () => unknown): Promise<unknown> {
  const result = await runningCode.run(true, code)
  for (const item of [result].flat()) {
    if (isFault(item)) throw refuseIdle(`the fault "${describeFault(item)}" is only returned`)
    if (isStep(item) && 'faults' in item)
      throw refuseIdle(`the step "${item.title}" is only returned`)
  }
  return result
}

const refuseIdle = (what: string): WrongInput =>
  new WrongInput(
    `${what}, so it would never run; move it to the scenario's "steps", or use the function's argument, as in await drill.runProcedure(NAME), drill.inject(FAULT) or drill.wait(DURATION)`,
  )

function describe(title: string, uses: Uses, objectives: About['objectives']): About {
  if (runningCode.getStore()) throw refuseIdle(`the step "${title}" is defined by running code`)
  return {
    title,
    place: locateCaller(),
    objectives,
    faults: uses.flatMap((each) => (isFault(each) ? each : each.faults)),
    procedures: uses.flatMap((each) => (isFault(each) ? [] : each.procedures)),
  }
}

/** Returns the steps of an incident's repair. Other steps have none. */
export const listRepairSteps = (step: Step): readonly Action[] =>
  step.type === 'incident' ? step.repair : []

/** Whether a step is an incident with a probe. */
export const hasProbe = (step: Step): boolean =>
  step.type === 'incident' && step.probe !== undefined
