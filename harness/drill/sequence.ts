import { choose } from '../lib/choose.ts'
import { formatMs, minutes, parseMs, seconds } from '../lib/time.ts'
import { getErrorMessage, isBug, NotYet, WaitTimeoutError } from '../lib/until.ts'
import { consistency, noLostWrites } from '../project/objective-factories.ts'
import type { CheckTitle } from '../verdict/record/record.ts'
import type { Drill } from './drill.ts'
import { getFaultKind } from './faults/catalogue.ts'
import { aim, type Fault } from './faults/fault.ts'
import { freeze, stepDown } from './faults/processes.ts'
import { listFaultRequirements } from './plan/needs.ts'
import { type Scenario, scenario } from './scenario.ts'

/** The pause before testing a step-down: a node that has stepped down cannot lead for 10 s. */
const REST_MS = seconds(11)

/**
 * Creates a scenario from a list of steps, each a short command:
 *
 * - `kill leader`, `latency vault-2 ms=500`: a fault, as for `vault-drill inject`
 * - `isolated standby + step-down leader`: at the same time
 * - `wait 200ms`, `heal`, `run rolling-restart`
 *
 * A step that cannot be done, such as to kill a dead server, is skipped. Then the run can't pass,
 * unless `maySkip` is set. Afterwards everything is healed, and the cluster has to become healthy
 * without help.
 * @throws {WrongInput} for an unknown fault or an invalid duration
 * @example sequence('Step-down without a quorum', ['isolated standby', 'step-down leader', 'wait 2s'])
 */
export const sequence = (
  title: string,
  steps: readonly string[],
  { maySkip = false }: { readonly maySkip?: boolean } = {},
): Scenario => {
  const faults = steps.flatMap(parseStepFaults)
  const procedures = steps
    .filter((step) => /^run\b/.test(step))
    .map((step) => step.slice('run '.length))
  return scenario(title, {
    objectives: [noLostWrites(), consistency()],
    procedures: Object.fromEntries(procedures.map((procedure) => [procedure, {}])),
    selectors: faults.map(({ selector }) => selector),
    // `letLead` freezes a node.
    requires: listFaultRequirements([freeze(), ...faults]),
    isSequence: true,
    cluster: { nodes: 3 }, // `letLead` needs three nodes
    deadlineMs: minutes(10) + steps.length * seconds(20),
    async body(drill) {
      drill.note('the leader serves all clients; the other nodes are standbys')
      // The operator's host can be prepared only while the cluster has a leader.
      if (procedures.length > 0) await drill.operator()
      let steppedDown = 0
      for (const step of steps) {
        await tryStep(drill, step, maySkip)
        // A step that was only partly done may have caused a step-down too.
        if (/step-down|^run/.test(step)) steppedDown = performance.now()
      }
      drill.note('all faults are healed; the cluster now has to recover without help')
      await healAndUnseal(drill)
      const healthy = { id: 'healthy', title: 'all nodes are healthy within 60 s' }
      const wait = { withinMs: seconds(60), signal: drill.signal }
      let isHealthy = await checkWait(drill, healthy, drill.cluster.waitUntilHealthy(wait))
      drill.note('the leader steps down twice, as before maintenance; each step-down may take 5 s')
      const others = new Set(drill.cluster.nodes)
      // Step down as early as possible, because some bugs last only a few seconds.
      for (let i = 0; isHealthy && i < 2; i++) {
        const restMs = steppedDown + REST_MS - performance.now()
        if (restMs > 0)
          await drill.wait('a node that has stepped down does not lead for 10 s', restMs)
        others.delete(await drill.cluster.waitForLeader())
        isHealthy = await checkStepDown(drill)
        steppedDown = performance.now()
      }
      // Leadership has usually moved to one node and back, so the third node is still untested.
      for (const node of isHealthy ? others : []) {
        const canLead = { id: 'can-lead', title: `${node} can lead, too` }
        await checkWait(drill, canLead, drill.letLead(node))
      }
    },
  })
}

/** Heals and unseals at once. A sequence measures no recovery time that this could shorten. */
async function healAndUnseal(drill: Drill): Promise<void> {
  await drill.heal()
  await drill.unsealRestartedNodes()
}

/** Returns the faults of a step. @throws {WrongInput} if the step is invalid */
function parseStepFaults(step: string): readonly Fault[] {
  const [verb, value = ''] = step.split(/ (.*)/)
  if (verb === 'wait') parseMs(value)
  return ['wait', 'heal', 'run'].includes(verb ?? '') ? [] : parseFaults(step)
}

async function tryStep(drill: Drill, step: string, maySkip: boolean): Promise<void> {
  const [verb, value = ''] = step.split(/ (.*)/)
  try {
    if (verb === 'wait') await drill.wait(step, parseMs(value))
    else if (verb === 'heal') await healAndUnseal(drill)
    else if (verb === 'run') await drill.runProcedure(value)
    else await drill.inject(...(await readFaults(drill, step)))
  } catch (error) {
    if (drill.signal.aborted || isBug(error)) throw error
    const [why = ''] = getErrorMessage(error).split('\n')
    // A procedure that fails halfway may have changed the cluster, so it does not count as skipped.
    if (verb !== 'run') drill.skipped(step, why, maySkip)
    else if (maySkip) drill.note(`the procedure ${value} stopped: ${why}`)
    else drill.inconclusive(`the procedure ${value} stopped: ${why}`)
  }
}

/** Parses the faults of a step. If they target a role, it first waits for an election. */
async function readFaults(drill: Drill, step: string): Promise<readonly Fault[]> {
  const leads = async () => {
    const states = [...(await drill.cluster.healths()).values()]
    if (!states.includes('leader')) throw new NotYet('there is no leader')
  }
  const withinMs = seconds(5) + drill.cluster.electionSlackMs
  if (/leader|standby/.test(step)) await drill.until('a node leads', leads, withinMs)
  return parseFaults(step)
}

/** Reads `isolated standby + latency leader ms=500`. @throws {WrongInput} */
export const parseFaults = (step: string): readonly Fault[] =>
  step.split(' + ').map((text) => {
    const [name = '', target, ...settings] = text.split(' ')
    const values = Object.fromEntries(settings.map((each) => each.split('=')))
    return aim(getFaultKind(name), target, values)
  })

/** Records and returns whether a wait succeeds. After a timeout, it records what was last seen. */
function checkWait(drill: Drill, title: CheckTitle, wait: Promise<unknown>): Promise<boolean> {
  const describeTimeout = (error: unknown) => {
    if (error instanceof WaitTimeoutError) return getErrorMessage(error.cause)
    throw error
  }
  return drill.check(title, 'yes', () => wait.then(() => 'yes', describeTimeout))
}

/** Makes the leader step down. A slow step-down and one that never ends are two different failures. */
async function checkStepDown(drill: Drill): Promise<boolean> {
  const measured = measureStepDown(drill)
  const ends = { id: 'step-down-ends', title: 'a node leads within 60 s after a step-down' }
  if (!(await checkWait(drill, ends, measured))) return false
  const tookMs = await measured
  const isFast = { id: 'step-down-time', title: 'a step-down takes less than 5 s' }
  return drill.check(isFast, 'yes', async () =>
    tookMs < 5000 ? 'yes' : `it took ${formatMs(tookMs)}`,
  )
}

/** Makes the leader step down, and returns how long the cluster had no leader, in milliseconds. */
async function measureStepDown(drill: Drill): Promise<number> {
  const samples: Sample[] = []
  let isAsked = false
  const sample = async () => {
    const states = [...(await drill.cluster.healths()).values()]
    samples.push({ at: performance.now(), leads: states.includes('leader') })
    const tookMs = measureLeaderGap(samples)
    if (!isAsked || tookMs === undefined) throw new NotYet('no node has led for 1 s')
    return tookMs
  }
  const asked = drill.inject(stepDown()).finally(() => {
    isAsked = true
  })
  const [, tookMs] = await Promise.all([asked, drill.until('a node has led for 1 s', sample)])
  return tookMs
}

type Sample = { readonly at: number; readonly leads: boolean }

/**
 * Returns the time from the last sample with the old leader to the first with a stable new leader,
 * in milliseconds. Returns `undefined` until a node has led for 1 s without a break.
 */
export function measureLeaderGap(samples: readonly Sample[]): number | undefined {
  const lost = samples.findIndex(({ leads }) => !leads)
  const back = samples[samples.findLastIndex(({ leads }) => !leads) + 1]
  if (back === undefined || (samples.at(-1) ?? back).at - back.at < 1000) return undefined
  return lost === -1 ? 0 : back.at - (samples[lost - 1] ?? back).at
}

const FAULTS = {
  process: ['kill', 'stop', 'freeze', 'seal', 'step-down'],
  network: ['isolated', 'partition', 'one-way', 'clients-cut', 'packet-loss', 'latency'],
  disk: ['disk-hangs', 'audit-blocked'],
  kms: ['aws-unreachable', 'aws-error', 'kms-key-pending-deletion'],
} as const

export type Kind = keyof typeof FAULTS
export const KINDS = Object.keys(FAULTS) as readonly Kind[]

/** The faults, other than a step-down, that make a node lose leadership. */
const ENDS_OF_LEAD: readonly string[] = ['kill', 'stop', 'freeze', 'seal', 'isolated', 'partition']
const STEP_DOWNS = ['step-down', 'step-down', 'step-down'] as const

/** The targets of a fault other than the leader. */
const OTHERS: readonly string[] = ['standby', 'standbys', 'all']

const PROCEDURES = ['start-nodes', 'rolling-restart', 'backup', 'rotate-barrier-key'] as const
/** Pauses are short, so that the next step falls within the 10 s backoff after some events. */
const PAUSES = ['200ms', '1s', '2500ms'] as const
/** The number of steps in a round. Hardly any bug needs a longer sequence. */
const STEPS = 4

/**
 * Draws the random steps of a round: a fault, then repeated leader changes, because most cluster
 * bugs need both. An occasional `heal` also starts the servers that have exited. The same seed gives
 * the same steps.
 */
export function drawSteps(
  seed: string,
  { kinds, procedures }: { kinds: readonly Kind[]; procedures: boolean },
): readonly string[] {
  const names: readonly string[] = kinds.flatMap((kind) => FAULTS[kind])
  const ends = names.filter((name) => ENDS_OF_LEAD.includes(name))
  const listTargets = (name: string) =>
    getFaultKind(name).selectors.filter(
      // Never take down all nodes, because the next steps need a running one.
      (target) => OTHERS.includes(target) && !(target === 'all' && ENDS_OF_LEAD.includes(name)),
    )
  const others = names.filter((name) => listTargets(name).length > 0)
  /** The number of nodes that cannot lead until all is healed. */
  let gone = 0
  return Array.from({ length: STEPS }).flatMap((_, i) => {
    const pick = <T>(what: string, from: readonly T[]) => {
      return choose(seed, `${i} ${what}`, from as readonly [T, ...T[]])
    }
    const drawFault = (some = names) => {
      const name = pick('fault', some)
      return `${name} ${pick('target', listTargets(name)) ?? 'leader'}`
    }
    const changeLead = () => `${pick('end', [...ends, ...STEP_DOWNS])} leader`
    // Aim the second fault elsewhere, because two faults on the leader may conflict.
    const both = () => `${changeLead()} + ${drawFault(others)}`
    const runProcedure = () => `run ${pick('procedure', PROCEDURES)}`
    const heal = () => 'heal'
    const usual = [changeLead, changeLead, changeLead, changeLead, both, heal]
    const later = procedures ? [...usual, runProcedure, runProcedure] : usual
    // One node of three has no quorum, so nothing more can happen until all is healed.
    if (gone > 1) return []
    const step = i === 0 ? drawFault() : pick('verb', later)()
    for (const [name = '', target] of step.split(' + ').map((part) => part.split(' '))) {
      if (ENDS_OF_LEAD.includes(name)) gone += target === 'standbys' ? 2 : 1
      if (name === 'heal') gone = 0
    }
    return [step, `wait ${pick('pause', PAUSES)}`]
  })
}

/**
 * Shrinks a failing sequence: removes one fault at a time while the rest still reproduces the
 * failure. Pauses affect the timing, so they are removed or shortened last. An empty result means
 * that the failure needs no fault.
 */
export async function shrink(
  steps: readonly string[],
  isEnough: (fewer: readonly string[]) => Promise<boolean>,
): Promise<readonly string[]> {
  let kept = steps.flatMap((step, i) => step.split(' + ').map((part) => ({ part, i })))
  const isPause = ({ part }: (typeof kept)[number]) => part.startsWith('wait')
  const inSteps = () =>
    [...Map.groupBy(kept, ({ i }) => i).values()].map((parts) =>
      parts.map(({ part }) => part).join(' + '),
    )
  const leaveOut = async (some: typeof kept) => {
    const all = kept
    kept = all.filter((each) => !some.includes(each))
    if (kept.length === all.length || !(await isEnough(inSteps()))) kept = all
  }
  for (const each of kept.filter((part) => !isPause(part))) await leaveOut([each])
  const pauses = kept.filter(isPause)
  await leaveOut(pauses)
  if (pauses.length > 1) for (const each of pauses) await leaveOut([each])
  for (const pause of kept.filter(isPause)) {
    const { part } = pause
    for (const shorter of PAUSES.filter((each) => parseMs(each) < parseMs(part.slice(5)))) {
      pause.part = `wait ${shorter}`
      if (await isEnough(inSteps())) break
      pause.part = part
    }
  }
  return inSteps()
}
