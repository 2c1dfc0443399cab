import type { AnyPlan } from '../verdict/record/plan.ts'
import type { RecordKind } from '../verdict/record/read-record.ts'
import type { Event } from '../verdict/record/record.ts'
import type { RunFile, ScenarioEntry } from '../verdict/record/run-file.ts'
import type { ObjectiveResult, Verdict } from '../verdict/record/verdict.ts'
import type { Moment } from './moments.ts'
import type { Section } from './section.ts'

/**
 * One kind of run: a drill, a watch, a snapshot test or an RPO measurement. The CLI
 * holds the table of kinds and passes it down, so shared code never asks which kind it serves.
 */
export type RunKind<Planned extends AnyPlan = AnyPlan> = RecordKind<Planned> & {
  /** The limitations of this kind of run, for the audit report. */
  readonly limitations: Section
  /** The next step after a failure for which no specific advice is known. */
  readonly generalAdvice?: string
  /** Names the user's cluster, snapshot or location. A drill in a sandbox has no subject. */
  describeSubject?(plan: Planned): string
  /** Describes one of the kind's own events, for the terminal and the timeline. */
  describeEvent?(event: Event): Moment | undefined
  /** Lists the command-line arguments that repeat a scenario. */
  listArguments(scenario: ScenarioRun<Planned>, inputs: RunFile['inputs']): readonly string[]
  /** Lists the sections that follow the objectives and caveats of a scenario. */
  listSections?(scenario: ScenarioRun<Planned>, events: readonly Event[]): readonly Section[]
  /**
   * Whether `later` tested at least the same data as `earlier`. Only then can it clear a failure.
   */
  coversData?(later: Planned, earlier: Planned): boolean
  /** Further Prometheus metrics. */
  readonly metrics?: readonly Metric[]
  /** Returns labels for all Prometheus series of a run. They replace the label `product`. */
  labelMetrics?(plan: Planned): Readonly<Record<string, string>>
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
  /** The objectives that reports show first, if the scenario has them. */
  readonly recovery: ObjectiveResult | undefined
  readonly noOutage: ObjectiveResult | undefined
  readonly lostWrites: ObjectiveResult | undefined
}

/**
 * Builds the arguments that repeat a run: `command`, then the recorded options. The command is not
 * read from the record, so that a forged record cannot suggest a different one.
 */
export const repeatCommand =
  (...command: readonly string[]): RunKind['listArguments'] =>
  ({ plan }) => [...command, ...(plan.run?.options.slice(command.length) ?? [])]
