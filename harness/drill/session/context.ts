/** What the parts of a session share. */

import type { Cluster } from '../../cluster/cluster.ts'
import type { Alert } from '../../cluster/monitoring.ts'
import { isBug } from '../../lib/error-message.ts'
import { openOperator } from '../../runbook/open-operator.ts'
import type { Operator, ProcedureOptions } from '../../runbook/operator.ts'
import type { UserRunbook } from '../../runbook/user-runbook.ts'
import { type Change, covers } from '../../verdict/record/changes.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Applications } from '../applications/applications.ts'
import { LossWatch } from '../backups/losses.ts'
import { readUserAwsRequests } from '../checks/postconditions/requests.ts'
import { ProcedureChecks } from '../checks/procedure-checks.ts'
import { type Reading, readInventory } from '../checks/side-effects/inventory.ts'
import { SideEffects } from '../checks/side-effects/side-effects.decide.ts'
import { findLastingWrites } from '../checks/side-effects/writes.decide.ts'
import type { Item } from '../checks/store/item.ts'
import { leaveToClients } from '../checks/store/leases.decide.ts'
import { listOmitted } from '../checks/store/read-store.ts'
import { recordUnseenRestores } from '../checks/unseen-restores.ts'
import type { Plan } from '../record/plan.ts'
import type { Step } from '../scenario/steps.ts'
import { DeletionClient } from '../traffic/deletion-client.ts'
import type { Clients } from '../traffic/start-clients.ts'
import type { IncidentProbe } from './incident-probe.ts'
import { Obstacles } from './obstacles.ts'
import { Overhead } from './overhead.ts'
import type { SandboxCommand } from './stopped-procedure.ts'

/** What a session gets from its run. */
export type SessionSetup = {
  readonly plan: Plan
  readonly cluster: Cluster
  readonly events: EventLog
  /** Unset if no clients measure the run. */
  readonly clients: Clients | undefined
  readonly applications?: Applications | undefined
  /** The alerts that were delivered so far. The caller appends to this list. */
  readonly delivered: readonly Alert[]
  readonly runbook?: UserRunbook | undefined
  readonly askWho?: ProcedureOptions['askWho']
  /** Aborts when the run is stopped, or its time is up. */
  readonly stops: AbortSignal
  /** A control looks for neither side effects nor lost writes. */
  readonly isControl?: boolean | undefined
}

export type Context = SessionSetup & {
  /** Aborts like `stops`, and also when a postcondition is missed. */
  readonly signal: AbortSignal
  /** Aborts when the session closes. That ends the renewals that a `vault` client has started. */
  readonly closing: AbortController
  readonly current: Position
  readonly checks: ProcedureChecks
  readonly deletions: DeletionClient
  /** Unset in a control. */
  readonly losses: LossWatch | undefined
  readonly operator: OperatorHost
  readonly obstacles: Obstacles
  readonly overhead: Overhead
  /** What the session has done so far, as commands for the sandbox of `up`. */
  readonly commands: SandboxCommand[]
  /** The names of the probe's requests, which must not count as requests of a procedure. */
  readonly probeRequests: Set<string>
}

/** Where the scenario is. Outside of a scenario, all fields are unset. */
type Position = {
  /** The number of the step, from 1. */
  step?: number
  /** The step, or the part of its repair, that runs. */
  running?: Step
  /** Set while an incident with a probe runs. */
  probe?: IncidentProbe | undefined
  /**
   * Since when nothing has acted on the cluster, on the run's clock. A hold time counts from then.
   * Unset if that is unknown.
   */
  quietSince?: number | undefined
}

/** Creates the shared parts of a session. None of them sends a request before its first use. */
export function createContext(setup: SessionSetup): Context {
  const { plan, cluster, events, stops } = setup
  const probeRequests = new Set<string>()
  const losses = setup.isControl ? undefined : new LossWatch({ ...setup, signal: stops })
  const sideEffects = losses && createSideEffects(setup, probeRequests, losses)
  const checks = new ProcedureChecks({ cluster, events, signal: stops }, sideEffects)
  const operator = new OperatorHost(setup)
  return {
    ...setup,
    signal: AbortSignal.any([stops, checks.failed]),
    closing: new AbortController(),
    current: {},
    checks,
    deletions: new DeletionClient(cluster, events, plan.deletedFolders),
    losses,
    operator,
    obstacles: new Obstacles(cluster, () => operator.hasBackgroundJobs()),
    overhead: new Overhead(events),
    commands: [],
    probeRequests,
  }
}

/** A cluster may serve several scenarios, and keeps what their procedures have created. */
const createdSecrets = new WeakMap<Cluster, Map<string, Item | undefined>>()

function createSideEffects(
  setup: SessionSetup,
  probeRequests: ReadonlySet<string>,
  losses: LossWatch,
): SideEffects {
  const { cluster, events } = setup
  const created = createdSecrets.get(cluster) ?? new Map()
  createdSecrets.set(cluster, created)
  const seeded = cluster.data.options.secrets?.paths ?? []
  // Clients write secrets, but not those of `server.secrets`.
  const isAsOfClients = (change: Change): boolean =>
    covers('changes secrets', change) && !seeded.includes(change.name)
  return new SideEffects({
    ...setup,
    probeRequests,
    created,
    omitted: listOmitted(cluster),
    mayBeOfClients: (change) => hasOtherClients(setup) && isAsOfClients(change),
    async read() {
      const from = events.clock.now()
      const [reading] = await Promise.all([readInventory(cluster), findRestores(setup)])
      events.add({ type: 'inventory', from, to: events.clock.now() })
      return allowOwnRevocations(losses.observe(reading), setup)
    },
    readWrites: async (sinceMs) =>
      findLastingWrites(await readUserAwsRequests({ cluster, events }, sinceMs)),
  })
}

function allowOwnRevocations(reading: Reading, setup: SessionSetup): Reading {
  const { cluster, events, applications } = setup
  const { leases } = reading.items
  if (leases === undefined || !hasOtherClients(setup)) return reading
  // k6 starts with the body of the scenario.
  const body = ofType(events.all, 'phase').find(({ name }) => name === 'body')
  const now = events.clock.now()
  const since = cluster.now() - now + (applications?.startedAt ?? body?.at ?? now)
  return { ...reading, items: { ...reading.items, leases: leaveToClients(leases, since) } }
}

/** A user's procedure may restore by a program or in a pod, where no stub reports it. */
async function findRestores({ cluster, events }: SessionSetup): Promise<void> {
  if (ofType(events.all, 'step').every(({ origin }) => origin === 'built-in')) return
  await cluster
    .logs()
    .then((logs) => recordUnseenRestores(cluster, events, logs))
    .catch((error) => {
      // The end of the run tries again, and reports the error.
      if (isBug(error)) throw error
    })
}

/** Whether applications or the user's k6 script send requests that look like those of a procedure. */
export const hasOtherClients = ({ applications, plan }: SessionSetup): boolean =>
  applications !== undefined || plan.load?.script !== undefined

/** Lists the objectives of the current step, with the limits of the project and the command line. */
export const listCurrentObjectives = ({ plan, current }: Context): Plan['objectives'] =>
  plan.objectives.filter(({ step = current.step }) => step === current.step)

/** The operator's host, which is prepared at its first use. */
class OperatorHost {
  readonly #setup: SessionSetup
  #opened: Promise<Operator> | undefined

  constructor(setup: SessionSetup) {
    this.#setup = setup
  }

  /** Prepares the host. That takes a second or two, so call this before the fault. */
  open(): Promise<Operator> {
    const { cluster, events, runbook, applications } = this.#setup
    this.#opened ??= openOperator(cluster, events, runbook, applications)
    return this.#opened
  }

  /** Waits for the host if somebody has opened it, and otherwise returns `undefined`. */
  async ifOpened(): Promise<Operator | undefined> {
    return this.#opened
  }

  async hasBackgroundJobs(): Promise<boolean> {
    return (await (await this.ifOpened().catch(() => undefined))?.hasBackgroundJobs()) ?? false
  }

  async close(): Promise<void> {
    await (await this.ifOpened().catch(() => undefined))?.close()
  }
}
