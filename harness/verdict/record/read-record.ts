import { join } from 'node:path'
import { z } from 'zod'
import { HealthCheck } from './applications.ts'
import { readJson, readLines, validate } from './files.ts'
import { Format } from './format.ts'
import type { AnyPlan } from './plan.ts'
import { CommonEvent, type Event, HostSample, LoadLine, Operation } from './record.ts'
import type { Verdict } from './verdict.ts'

/** How one kind of run is recorded and judged. `RunKind` adds how it is reported. */
export type RecordKind<Planned extends AnyPlan = AnyPlan> = {
  /** The value of `kind` in `plan.json`. */
  readonly name: string
  readonly schema: z.ZodType<Planned>
  /** The allow-list for the plan. Only a drill in a sandbox needs none. */
  readonly planRules?: object
  /** The events that only this kind records, and their allow-list. */
  readonly events?: {
    readonly schemas: readonly z.ZodObject[]
    readonly rules: Readonly<Record<string, object>>
  }
  /** Derives the verdict from the record alone. Call it through `judgeRecord`. */
  judge(record: RunRecord<Planned>): Verdict
  /** Lists the lines of the user's files that a plan holds, to show what has changed. */
  listInputLines?(plan: Planned): readonly { readonly place: string; readonly text: string }[]
  /** Returns the name of each step of a plan, such as `leader killed`. */
  nameSteps?(plan: Planned): readonly string[]
  /** Why `--resume` refuses such a run. The text follows the path of the run's folder. */
  readonly resumeRefusal?: string
  /** Whether `report` judges the partial record of a killed run, because it cannot be repeated. */
  readonly isJudgedWhenKilled?: boolean
  /** No server takes part, so reports name no product or version. */
  readonly hasNoServer?: boolean
}

/** The contents of a scenario's folder. */
export type RunRecord<Planned = AnyPlan> = {
  readonly folder: string
  readonly plan: Planned
  readonly events: readonly Event[]
  /** The clients' requests, ordered by send time. */
  readonly history: readonly Operation[]
  readonly host: readonly HostSample[]
  /** The samples of k6, ordered by send time. Empty if the scenario has no load. */
  readonly load: readonly LoadLine[]
  /** The applications' health checks, in chronological order for each instance. */
  readonly healthChecks?: readonly HealthCheck[]
}

/** A night has 100,000 of these lines. Without compiled schemas, validating them costs more than parsing. */
const CompiledOperation = z.compile(Operation)
const CompiledLoadLine = z.compile(LoadLine)

/**
 * Reads a run from its folder. A write is in the history twice, before it is sent and after it has
 * completed; the later line counts.
 * @throws {WrongInput} with file, line and field for a malformed or foreign file
 */
export async function readRecord<Planned extends AnyPlan>(
  folder: string,
  kind: RecordKind<Planned>,
): Promise<RunRecord<Planned>> {
  const plan = readJson(join(folder, 'plan.json'), kind.schema)
  const all = <Line>(file: string, schema: z.ZodType<Line>) =>
    Array.fromAsync(readLines(join(folder, file), schema))
  const events = await readEventFile(folder, kind)
  const operations = new Map<number, Operation>()
  for await (const operation of readLines(join(folder, 'history.jsonl'), CompiledOperation)) {
    operations.set(operation.id, operation)
  }
  const host = await all('host.jsonl', HostSample)
  const history = [...operations.values()].sort((a, b) => a.call - b.call)
  const load = await all('load.jsonl.gz', CompiledLoadLine) // k6 writes each when it ended
  load.sort((a, b) => a.at - b.at)
  const healthChecks = await all('applications.jsonl', HealthCheck)
  return { folder, plan, events, history, host, load, healthChecks }
}

/**
 * Reads `plan.json`, and finds its kind among `kinds`.
 * @throws {WrongInput} with the field, if the file is malformed or of another kind
 */
export function readPlan<Kind extends RecordKind>(folder: string, kinds: readonly Kind[]) {
  const path = join(folder, 'plan.json')
  const Head = z.looseObject({ format: Format, kind: z.enum(kinds.map(({ name }) => name)) })
  const plan = readJson(path, Head)
  const kind = kinds.find(({ name }) => name === plan.kind) as Kind
  return { kind, plan: validate(plan, kind.schema, path) }
}

/** Reads `events.jsonl`. @throws {WrongInput} with the line and field of a malformed event */
export function readEventFile(
  folder: string,
  kind: Pick<RecordKind, 'events'>,
): Promise<readonly Event[]> {
  const schema = z.discriminatedUnion('type', [CommonEvent, ...(kind.events?.schemas ?? [])])
  return Array.fromAsync(readLines(join(folder, 'events.jsonl'), schema as z.ZodType<Event>))
}
