import { z } from 'zod'
import { list, Ms, Texts } from '../../lib/schemas.ts'
import { ClusterOptions } from '../../spec/cluster-options.ts'
import { Replacement } from '../../spec/replacement.ts'
import { Application } from '../../verdict/record/applications.ts'
import { AnyPlan, RunbookPlan, Site } from '../../verdict/record/plan.ts'
import type { RunRecord } from '../../verdict/record/read-record.ts'

const Rate = z.number().nonnegative()

/** Requests per second of the clients that watch a run; see `Lane`. */
export const ClientsPlan = z.strictObject({
  write: Rate,
  read: Rate,
  fresh: Rate,
  register: Rate,
  /** Health probes per second and node. */
  health: Rate,
  /** Reads per second and standby. If unset, clients read only through the load balancer. */
  standby: Rate.optional(),
  /** The peak write rate, from 1 s before to 0.5 s after a fault that can lose writes. */
  burst: Rate,
})
export type ClientsPlan = z.infer<typeof ClientsPlan>

/** Returns the time between two requests of the slower of the two workloads that detect an outage. */
export const computeRequestIntervalMs = ({ write, read }: ClientsPlan): number =>
  1000 / Math.min(write, read)

export const USUAL_CLIENTS: ClientsPlan = {
  write: 10,
  read: 10,
  fresh: 5,
  register: 8,
  health: 10,
  burst: 60, // so that a server that acknowledges 20 ms too early has some to lose
}

export const WITH_STANDBY_CLIENTS: ClientsPlan = { ...USUAL_CLIENTS, standby: 5 }

/** The rates beside k6, which adds its own writes. `traffic/rates.ts` lowers them during an SLO. */
export const CLIENTS_UNDER_LOAD: ClientsPlan = { ...USUAL_CLIENTS, burst: USUAL_CLIENTS.write }

const Share = z.number().min(0).max(1)

/** The load that k6 generates: a script, or else the key-value load with its rate and shares. */
export const LoadPlan = z.strictObject({
  script: z
    .strictObject({
      /** The name of a built-in script, or a path. */
      name: z.string(),
      /** The hash of the script and its files. If unset, k6 has not checked it, so it cannot run. */
      sha256: z.string().optional(),
      /** How long the script's stages take to reach their last load. */
      rampMs: Ms.optional(),
      /** The iterations per second of a built-in script, if the scenario sets them. */
      rate: z.number().positive().optional(),
    })
    .optional(),
  perSecond: z.number().positive().optional(),
  lengthMs: Ms.positive(),
  /** Shares of writes and of lists; the rest are reads. */
  writes: Share.optional(),
  lists: Share.optional(),
  /** How many times the rate doubles after the first stage. Each stage lasts `lengthMs`. */
  doublings: z.int().nonnegative().max(64).optional(),
})
export type LoadPlan = z.infer<typeof LoadPlan>

/** One step of the scenario. An incident is a step with faults. */
const PlannedStep = z.strictObject({
  title: z.string(),
  /** What happens in an incident, such as `leader killed`. */
  incident: z.string().optional(),
  /** What the faults of the step affect; see `EFFECTS` in `drill/record/effects.ts`. */
  affects: Texts,
  procedures: Texts,
  /** The length of the `wait()` steps with which the repair begins. Nothing is repaired in that time. */
  repairDelayMs: Ms.optional(),
})

/**
 * The plan of a scenario and its objectives, as plain data. It is made once, from the scenario and the
 * options of the command line, and written to `plan.json` before anything starts.
 * The clients, k6, `--dry-run` and the judge read only this. Only the scenario's code is not in it.
 */
export const Plan = AnyPlan.extend({
  /** The release to which the scenario upgrades the nodes, if any. */
  upgradeTo: z.string().optional(),
  /** Decides every random choice of the run. */
  seed: z.string(),
  steps: list(PlannedStep),
  /** The rates of the clients, until an event `client-rates` changes them. */
  clients: ClientsPlan,
  load: LoadPlan.optional(),
  /** How long clients are watched before the fault, and after service is back. */
  steadyMs: Ms,
  holdMs: Ms,
  /** The timeout for the faults and their repair. */
  deadlineMs: Ms,
  /** `raftMultiplier` is always set. */
  cluster: ClusterOptions,
  /**
   * Set if standbys serve reads from their own replica, which may lag. With `readLagMs`, the
   * clients read a secret through the load balancer only that long after its write.
   */
  standbyReads: z.strictObject({ readLagMs: Ms.optional() }).optional(),
  /** The run stops at each manual step, and asks who has done it. */
  attended: z.literal(true).optional(),
  /** The folders that the faults delete, with their mounts. A client writes to each until then. */
  deletedFolders: list(z.string()).optional(),
  /** The applications that run during the scenario. */
  applications: list(Application).optional(),
  /** The project's applications that cannot run in this scenario, and why. */
  applicationsLeftOut: list(z.strictObject({ name: z.string(), why: z.string() })).optional(),
  /** If unset, the project has no runbook, and all procedures are built-in. */
  runbook: RunbookPlan.optional(),
  /** The side effects that each procedure may have, from `runbook.side-effects`. */
  sideEffects: z.record(z.string(), Texts).readonly().optional(),
  /** What the project's `backups` say about the job, if the user's own job makes backups. */
  backups: z
    .strictObject({
      everyMs: Ms.optional(),
      retentionMs: Ms.optional(),
      accept: z.record(z.string(), z.string().optional()).optional(),
      isVersioned: z.boolean().optional(),
    })
    .optional(),
  site: Site.optional(),
  /** All differences from the user's configuration, Helm values, alert rules and Compose files. */
  replacements: list(Replacement).optional(),
  /** The user's alert that `alerts.scenarios` names for this scenario. */
  alert: z.string().optional(),
  /** Why the scenario is invalid. It then has no steps, and its result is an error. */
  mistake: z.string().optional(),
})
export type Plan = z.infer<typeof Plan>

/** Returns the name by which results refer to each step. Steps with the same name are numbered. */
export function nameSteps({ steps }: Pick<Plan, 'steps'>): readonly string[] {
  const names = steps.map(({ title, incident }) => incident ?? title)
  return names.map((name, i) => {
    if (names.indexOf(name) === names.lastIndexOf(name)) return name
    return `${name} #${names.slice(0, i + 1).filter((each) => each === name).length}`
  })
}

/** The record of a scenario. */
export type DrillRecord = RunRecord<Plan>
