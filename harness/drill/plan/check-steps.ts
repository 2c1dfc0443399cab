/** Refuses a scenario that cannot pass, or whose pass would prove nothing. */

import { resolveSiteNames } from '../../cluster/cluster.ts'
import { formatMs } from '../../lib/time.ts'
import { hasNeed, hasRole, PROCEDURES } from '../../runbook/procedure-table.ts'
import { getTarget } from '../../sandbox/targets.ts'
import {
  coversOutages,
  isEnforcedIn,
  isOfLoad,
  type Objective,
} from '../../verdict/record/objectives.ts'
import {
  canSee,
  findCertainLoss,
  findMeasure,
  listEffects,
  listMeasures,
} from '../faults/effects.ts'
import { describeFault, type Fault } from '../faults/fault.ts'
import type { Plan } from '../record/plan.ts'
import type { Scenario } from '../scenario/scenario.ts'
import { hasProbe, type Step } from '../scenario/steps.ts'
import { InvalidScenario } from './invalid-scenario.ts'
import { isRepairTimed } from './scope-objectives.ts'

/** @throws {InvalidScenario} with the file, the line and the way out */
export function checkSteps(scenario: Scenario, plan: Plan): void {
  const { steps } = scenario
  const refuse = (why: string | undefined, { place }: Scenario | Step) => {
    if (why !== undefined) throw new InvalidScenario(`${place ?? plan.name}: ${why}`)
  }
  refuse(whyLoadFails(plan), scenario)
  for (const objective of plan.objectives) {
    const own = steps[(objective.step ?? 0) - 1]
    refuse(
      whyUnmeasured(objective, plan) ?? whyBlind(objective, own ? [own] : steps),
      own ?? scenario,
    )
  }
  for (const [i, step] of steps.entries()) {
    const covering = plan.objectives.filter((each) => coversOutages(each, i + 1))
    refuse(whyUnrepaired(step, plan), step)
    refuse(whyProbeIsUnlimited(step, covering), step)
    refuse(whyOutageFails(step, covering, plan), step)
    refuse(whyRestoreFails(step, steps.slice(0, i + 1), plan), step)
    if (!hasProbe(step)) refuse(whyDeletionIsUnseen(step, i + 1, plan), step)
    refuse(whySamplesDelayRepair(step, i + 1, plan), step)
  }
}

const quote = (fault: Fault): string => `"${describeFault(fault)}"`

function whyLoadFails({ load, steps, objectives, deletedFolders }: Plan): string | undefined {
  if (load === undefined || steps.length === 0) return undefined
  if (load.doublings)
    return 'a load that doubles ends before the first step; remove "doublings" or the steps'
  if ((load.script?.name ?? 'kv') === 'kv' && deletedFolders?.includes('secret/tenants/')) {
    return 'k6 uses secrets in secret/tenants; delete another folder, such as secret/tenants/acme'
  }
  const periods = objectives.flatMap((each) => each.periods ?? [])
  if (periods.length > 0 && periods.every(({ kind }) => kind === 'baseline')) {
    return "the SLO would apply only to the baseline; give a step { objectives: [slo()] }, or add wait('15s') after it"
  }
  return undefined
}

function whyUnmeasured(objective: Objective, { load, cluster, objectives }: Plan) {
  if (objectives.filter(({ id }) => id === objective.id).length > 1) {
    return `two objectives are named "${objective.id}"; remove one, or give it another { id }`
  }
  if (isOfLoad(objective) && load === undefined) {
    return 'a latency objective needs requests to measure; add to the scenario: load: k6()'
  }
  if (
    objective.kind === 'no-alert' &&
    !objective.isInformational &&
    objectives.some(({ kind }) => kind === 'alert')
  ) {
    return 'noAlert() judges the whole run, so it contradicts alertWithin(); remove one of them'
  }
  if (['alert', 'no-alert'].includes(objective.kind) && cluster.monitoring === undefined) {
    return "an alert objective needs Prometheus; add to the scenario: cluster: { monitoring: 'quick' }"
  }
  return undefined
}

/** Explains why an objective would measure nothing in any of its steps. */
function whyBlind(objective: Objective, steps: readonly Step[]): string | undefined {
  if (objective.isInformational) return undefined
  const faults = steps.flatMap((step) => step.faults)
  if (objective.kind === 'repair' && !steps.some(repairsFault)) {
    return 'repairTime() needs a procedure that removes a fault, such as a killed server; to time anything else, give the incident a probe that throws until it works again, and use rto()'
  }
  if (objective.kind === 'alert' && steps.filter((step) => step.faults.length > 0).length !== 1) {
    return 'alertWithin() measures from one fault; move it to the incident that causes the alert'
  }
  const measure = findMeasure(objective)
  if (measure === undefined || faults.some((fault) => canSee(measure, fault))) return undefined
  if (measure === 'rto' && steps.some(hasProbe)) return undefined
  if (faults.length > 0) {
    const others = [...listMeasures(faults), 'noOutage'].map((name) => `${name}()`).join(', ')
    return `${measure}() cannot see ${faults.map(quote).join(' or ')}; use one of: ${others}`
  }
  // A failback or a restore has an outage and a data loss without a fault.
  const isPlanned = steps.some(({ procedures }) => procedures.length > 0)
  if (isPlanned && ['rto', 'rpo', 'dnsFailover'].includes(measure)) return undefined
  return `${measure}() has no fault to measure; move it to an incident, or use plannedFailover() or noOutage()`
}

const repairsFault = ({ faults, procedures }: Step): boolean =>
  procedures.length > 0 && faults.some(({ kind }) => kind.isRepairable)

/** An incident ends only when all nodes are back, and vault-drill cannot bring lost data back. */
function whyUnrepaired(step: Step, plan: Plan): string | undefined {
  if (step.type !== 'incident' || step.repair.length > 0) return undefined
  const ofDisks = step.faults.filter(({ kind }) => kind.affects.includes('disks'))
  const isReplaced =
    getTarget(plan.cluster.target).offers.includes('pods') && findLoss(ofDisks, plan) !== 'quorum'
  const lasting = step.faults.find(
    (fault) => fault.kind.affects.includes('secrets') || (ofDisks.includes(fault) && !isReplaced),
  )
  return (
    lasting &&
    `only a procedure can repair ${quote(lasting)}; add repair: runbook('NAME'), with a name from "vault-drill runbook list"`
  )
}

const findLoss = (faults: readonly Fault[], { cluster, product }: Plan) =>
  findCertainLoss(faults, {
    ...resolveSiteNames(cluster),
    hosts: getTarget(cluster.target).listNodeNames(product, cluster),
  })

/** Finds the worst outage that a step is certain to cause. Code may inject its faults one by one. */
export function findOutage(step: Step, plan: Plan) {
  const together = step.type === 'incident' ? step.injects : []
  const outages = [...step.faults.map((fault) => [fault]), together].map((faults) => ({
    cause: faults.map(quote).join(' with '),
    loss: findLoss(faults, plan),
  }))
  return outages.find(({ loss }) => loss === 'quorum') ?? outages.find(({ loss }) => loss)
}

function whyProbeIsUnlimited(step: Step, covering: readonly Objective[]): string | undefined {
  if (!hasProbe(step) || covering.some(({ kind }) => kind === 'recovery')) return undefined
  return 'no objective limits how long the probe may fail; add rto(), or failover() if another node must take over by itself'
}

function whyOutageFails(step: Step, covering: readonly Objective[], plan: Plan) {
  const { faults } = step
  const enforced = covering.filter(({ isInformational }) => !isInformational)
  const hasRto = covering.some((each) => findMeasure(each) === 'rto')
  if (listEffects(faults).includes('secrets') && !hasRto) {
    return 'no objective limits how long the deleted secrets are gone; add rto()'
  }
  const { cause, loss } = findOutage(step, plan) ?? {}
  if (loss === undefined) return undefined
  const fitting = loss === 'quorum' ? 'rto()' : 'failover() or rto()'
  if (covering.length === 0) {
    return `${cause} causes an outage, and no objective covers it; add ${fitting}`
  }
  if (enforced.some((each) => each.kind === 'no-outage' && each.ignoreBelowMs === 0)) {
    return `${cause} causes an outage, so noOutage() cannot be met; use ${fitting} for this step`
  }
  if (loss === 'quorum' && enforced.some((each) => findMeasure(each) === 'failover')) {
    return `${cause} leaves no quorum, so failover() cannot be met; use rto() for this step`
  }
  return undefined
}

/** @param sofar the steps up to and including `step` */
function whyRestoreFails(step: Step, sofar: readonly Step[], { objectives }: Plan) {
  const names = step.procedures.map(({ name }) => name)
  const rollback = names.find((name) => hasRole(name, 'restore', 'restore-in-place'))
  const reader = rollback ?? names.find((name) => hasNeed(name, 'backup-history'))
  // A procedure without a row is the user's own, and may store a backup.
  const mayBackUp = (name: string) =>
    !PROCEDURES.has(name) || PROCEDURES.get(name)?.changes?.includes('adds backups')
  if (reader && !sofar.some(({ procedures }) => procedures.some(({ name }) => mayBackUp(name)))) {
    return `${reader} needs a backup; write steps: [runbook('backup'), incident(…)]`
  }
  const forbidsLoss = objectives.some(
    (each) => each.kind === 'no-lost-writes' && !each.isInformational,
  )
  if (rollback && forbidsLoss) {
    return `${rollback} loses the writes since the backup, so noLostWrites() cannot be met; use rpo()`
  }
  return undefined
}

/** Clients read a folder only if a fault deletes it. Otherwise its RTO would be "no outage". */
function whyDeletionIsUnseen({ faults, procedures }: Step, number: number, { objectives }: Plan) {
  const restorer = procedures.find(({ name }) => hasRole(name, 'restore-secrets'))
  if (restorer === undefined || listEffects(faults).includes('secrets')) return undefined
  const measure = objectives
    .filter(({ step = number, isInformational }) => step === number && !isInformational)
    .map(findMeasure)
    .find((each) => each === 'rto' || each === 'rpo')
  return (
    measure &&
    `${measure}() cannot see the secrets that ${restorer.name} brings back; delete them with incident(secretsDeleted('secret/FOLDER'), { repair: … })`
  )
}

function whySamplesDelayRepair(step: Step, number: number, plan: Plan): string | undefined {
  const { lengthMs = 0 } = plan.load ?? {}
  const hasSlo = plan.objectives.some(
    (each) => !each.isInformational && isEnforcedIn(each, { kind: 'fault', step: number }),
  )
  if (!hasSlo || !isRepairTimed(step, number, plan) || (step.lastsMs ?? 0) >= lengthMs) {
    return undefined
  }
  return `the SLO applies while the fault lasts, and waiting for more samples would delay the repair; set "lasts" to at least ${formatMs(lengthMs)}, or remove it`
}

/** Warns of each failover that follows the loss of a node. `measuresFailover` has the reason. */
export function listOrderWarnings({ steps }: Scenario, plan: Plan): readonly string[] {
  const first = steps.findIndex(({ faults }) => listEffects(faults).includes('nodes'))
  return steps.flatMap((step, i) => {
    const isTimed = plan.objectives.some(
      (each) => findMeasure(each) === 'failover' && coversOutages(each, i + 1),
    )
    if (i <= first || !isTimed || !findOutage(step, plan)) return []
    return `${step.place ?? plan.name}: this failover may be slow, because stale Raft connections to a node of step ${first + 1} delay an election. Put the loss of the leader first.`
  })
}
