import { z } from 'zod'
import { list, Ms, Texts } from '../../lib/schemas.ts'
import { Product } from '../../spec/product.ts'
import { Format } from './format.ts'
import { Objective } from './objectives.ts'
import { RunHeader } from './run-header.ts'

/** Facts that a drill cannot measure, from `site` in the project file. */
export const Site = z.strictObject({
  /** The time needed to provision a new host. */
  provisioningMs: Ms.optional(),
  /** The commander makes decisions. The operator performs all other manual steps. */
  commander: z.string().optional(),
  operator: z.string().optional(),
})
export type Site = z.infer<typeof Site>

/** What a drill can do in place of a step that is only prose. */
export const Action = z.enum(['initialize', 'unseal', 'log-in', 'join'])
export type Action = z.infer<typeof Action>

/** Whether a procedure is meant to bring back all servers. */
export const Ending = z.enum(['fewer-servers', 'all-servers'])

/** The user's file that replaces a built-in procedure. */
const UserProcedure = z.strictObject({
  /** A Markdown file or a manifest. For a program, it is the project file. */
  path: z.string(),
  /** The command of a program, and its line in the project file. */
  run: z.strictObject({ command: z.string(), line: z.int() }).optional(),
  /** The total time of the manual work before the recovery. */
  manualMs: z.number().optional(),
  endsWith: Ending.optional(),
  /** The path of the policy of the procedure's token, and its period in milliseconds. */
  token: z.strictObject({ policy: z.string(), period: Ms }).optional(),
  /** The heading of the procedure's section, or `*` for the whole file. */
  heading: z.string().optional(),
  /** Where commands without `ssh` run: a list of nodes, `down`, `leader`, `survivor` or `operator`. */
  hosts: z.string().optional(),
  /** Overrides by step title. `commands` replaces the step's own commands. */
  steps: z
    .record(
      z.string(),
      z.strictObject({
        hosts: z.string().optional(),
        does: z.array(Action).optional(),
        commands: z.string().optional(),
        follow: z.string().optional(),
        takesMs: z.number().optional(),
        isAfterRecovery: z.boolean().optional(),
      }),
    )
    .optional(),
  /** Overrides how the importer classifies a line. The key is the line's text. */
  lines: z.record(z.string(), z.enum(['run', 'output', 'prose', 'manual', 'skip'])).optional(),
})
export type UserProcedure = z.infer<typeof UserProcedure>

/** The user's runbook. Paths are relative to the working directory. */
export const RunbookPlan = z.strictObject({
  /** Path of the project file. */
  project: z.string(),
  folder: z.string().optional(),
  /** The user's procedures, by the name of the built-in procedure that each replaces. */
  procedures: z.record(z.string(), UserProcedure).readonly(),
  /** The names of the substitutions. Their values may be secrets, and stay in the project file. */
  substitutions: Texts,
  /** Built-in procedures that the scenario runs, because the runbook has none of that name. */
  builtIn: Texts,
})
export type RunbookPlan = z.infer<typeof RunbookPlan>

/** The parts of the tested system, such as `seal`. The value of a file is a hash of its meaning. */
export const Setup = list(z.strictObject({ part: z.string(), value: z.string() }))
export type Setup = z.infer<typeof Setup>

/** Whether a part of a setup is a file that describes a repository. It counts only as a procedure's page. */
export const isNotice = (part: string): boolean =>
  /^file (README|LICENSE|CHANGELOG|CONTRIBUTING|CODEOWNERS)(\.(md|txt|rst))?$/i.test(part)

/** Only a scenario that changes the servers or the data of the project has this part of a setup. */
export const OWN_SETTINGS = "list of the scenario's own cluster settings"

/** The fields that `plan.json` has in every kind of run. Each kind extends this schema. */
export const AnyPlan = z.strictObject({
  format: Format,
  /** The name of the run's `RunKind`. */
  kind: z.string(),
  /** `leader-crash`, or `file:name` where a file has several scenarios. */
  name: z.string(),
  title: z.string(),
  source: z.string().optional(),
  product: Product,
  version: z.string(),
  objectives: list(Objective),
  setup: Setup.optional(),
  /** Options that changed this plan, as given: `--limit rto=10min`. */
  changes: Texts,
  /** Set by `run --quick`. The run does not have the project's timing, and so is no evidence. */
  quick: z.literal(true).optional(),
  /** The run that this plan belongs to. Set when the run begins. */
  run: RunHeader.optional(),
})
export type AnyPlan = z.infer<typeof AnyPlan>

/** A plan that was written to the folder of a run. */
export type BegunPlan = AnyPlan & { readonly run: RunHeader }
