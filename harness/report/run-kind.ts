import type { Size } from '../spec/amounts.ts'
import type { ClusterFacts } from '../verdict/record/cluster-facts.ts'
import type { Objective } from '../verdict/record/objectives.ts'
import type { AnyPlan, Setup } from '../verdict/record/plan.ts'
import type { RecordKind, RunRecord } from '../verdict/record/read-record.ts'
import type { Event } from '../verdict/record/record.ts'
import type { RunFile, ScenarioEntry } from '../verdict/record/run-file.ts'
import type { Timeline, Verdict } from '../verdict/record/verdict.ts'
import type { Moment } from './moments.ts'
import type { Section } from './section.ts'

/**
 * Judges and reports one kind of run: a drill, a watch, a snapshot test or an RPO measurement. The CLI
 * holds the table of kinds and passes it down, so shared code never asks which kind it serves.
 */
export type RunKind<Planned extends AnyPlan = AnyPlan> = RecordKind<Planned> & {
  /** The limitations of this kind of run, for the audit report. */
  readonly limitations: Section
  /** Returns what the audit report compares with a proof, besides the fields that all plans have. */
  describeTested?(plan: Planned): Tested
  /** Whether a run is only an experiment, which the audit report leaves out. */
  isPractice?(plan: Planned): boolean
  /** Returns this kind's parts of the live report: rows of the timeline, and what is being done. */
  follow?(
    record: RunRecord<Planned>,
    timeline: Timeline,
  ): Partial<Timeline> & { readonly activity?: string | undefined }
  /** The next step after a failure for which no specific advice is known. */
  readonly generalAdvice?: string
  /** Names the user's cluster, snapshot or location. A drill in a sandbox has no subject. */
  describeSubject?(plan: Planned): string
  /** Describes one of the kind's own events, for the terminal and the timeline. */
  describeEvent?(event: Event): Moment | undefined
  /** Lists the command-line arguments that repeat a scenario. */
  listArguments(scenario: ScenarioRun<Planned>, inputs: RunFile['inputs']): readonly string[]
  /** Lists the arguments of each command that it takes to repeat only a procedure that has stopped. */
  listReplay?(
    scenario: ScenarioRun<Planned>,
    inputs: RunFile['inputs'],
  ): readonly (readonly string[])[]
  /** Lists the sections that follow the objectives and caveats of a scenario. */
  listSections?(scenario: ScenarioRun<Planned>, events: readonly Event[]): readonly Section[]
  /** Further Prometheus metrics. */
  readonly metrics?: readonly Metric[]
  /** Returns labels for all Prometheus series of a run. They replace the label `product`. */
  labelMetrics?(plan: Planned): Readonly<Record<string, string>>
}

/** A run that could serve as evidence, as today's project would plan it. */
export type Proof = {
  /** The name by which a requirement refers to the run, such as `full-restore` or `watch:failover`. */
  readonly name: string
  /** The user's cluster. Unset for a sandbox and for backups. */
  readonly cluster?: string | undefined
  readonly isUserScenario?: boolean
  readonly objectives: readonly Objective[]
  readonly setup: Setup
  /** Unset if the project accepts any. Only a sandbox has a version, a size and a request rate. */
  readonly product?: string | undefined
  readonly version?: string | undefined
  readonly size?: Size
  readonly rate?: number | undefined
  readonly provisioningMs?: number | undefined
  /** Why the scenario does not apply to the project. */
  readonly notApplicable?: string | undefined
}

/** The fields of a {@link Proof}, as a run had them. */
type Tested = Pick<Proof, 'name' | 'size' | 'rate' | 'provisioningMs'> & {
  /** The cluster of a sandbox. */
  readonly facts?: ClusterFacts
  /** A further release that the run has tested. */
  readonly upgradeTo?: string | undefined
  /** Whether the run has tested the newest snapshot of a location. */
  readonly isNewest?: boolean
}

export type Metric = {
  readonly name: string
  readonly help: string
  readonly read: (scenario: ScenarioRun) => number | undefined
}

/** One scenario of a run, with the verdict of its last attempt. */
export type ScenarioRun<Planned = AnyPlan> = {
  readonly entry: ScenarioEntry
  readonly runFolder: string
  readonly folder: string
  readonly kind: RunKind
  readonly plan: Planned
  readonly verdict: Verdict
  readonly earlier: readonly { readonly folder: string; readonly outcome: Verdict }[]
  /** The verdict of the first attempt, if `verdict` is that of the second. */
  readonly first: Verdict | undefined
}

/**
 * Builds the arguments that repeat a run: `command`, then the recorded options. The command is not
 * read from the record, so that a forged record cannot suggest a different one.
 */
export const repeatCommand =
  (...command: readonly string[]): RunKind['listArguments'] =>
  ({ plan }) => [...command, ...(plan.run?.options.slice(command.length) ?? [])]
