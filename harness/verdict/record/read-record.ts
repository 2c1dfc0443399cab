import { join } from 'node:path'
import type { z } from 'zod'
import { HealthCheck } from './applications.ts'
import { readJson, readLines } from './files.ts'
import { AnyPlan } from './plan.ts'
import { Event, HostSample, LoadLine, Operation } from './record.ts'

export type RunRecord<Planned = AnyPlan> = {
  readonly folder: string
  readonly plan: Planned
  readonly events: readonly Event[]
  /** In the order of their calls. */
  readonly history: readonly Operation[]
  readonly host: readonly HostSample[]
  /** In the order of their calls; empty where the scenario has no load. */
  readonly load: readonly LoadLine[]
  /** Those of one copy are in their order. Missing or empty where the scenario has no applications. */
  readonly healthChecks?: readonly HealthCheck[]
}

/**
 * Reads a run from its folder. A write is in the history twice, before it is sent and after it has
 * completed; the later line counts.
 * @throws {WrongInput} with file, line and field for a malformed or foreign file
 */
export async function readRecord(folder: string): Promise<RunRecord> {
  const plan = readJson(join(folder, 'plan.json'), AnyPlan)
  const all = <Line>(file: string, schema: z.ZodType<Line>) =>
    Array.fromAsync(readLines(join(folder, file), schema))
  const events = await all('events.jsonl', Event)
  const operations = new Map<number, Operation>()
  for await (const operation of readLines(join(folder, 'history.jsonl'), Operation)) {
    operations.set(operation.id, operation)
  }
  const host = await all('host.jsonl', HostSample)
  const history = [...operations.values()].sort((a, b) => a.call - b.call)
  const load = await all('load.jsonl.gz', LoadLine) // k6 writes each when it ended
  load.sort((a, b) => a.at - b.at)
  const healthChecks = await all('applications.jsonl', HealthCheck)
  return { folder, plan, events, history, host, load, healthChecks }
}
