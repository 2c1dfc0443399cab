import { z } from 'zod'
import { formatMs } from '../lib/time.ts'
import type { Project } from './project.ts'
import { Duration, Interval, Percentage, Text } from './schema.ts'
import { readYamlFile } from './yaml-file.ts'

const A_LIMIT = 'expected a duration such as 15min, or an error rate such as 0.1%'
const Quantity = z.union([
  Duration.transform((value) => ({ unit: 'ms', value }) as const),
  Percentage.transform((value) => ({ unit: 'share', value }) as const),
])
const Limit = z
  .string(A_LIMIT)
  .refine((text) => Quantity.safeParse(text).success, { error: A_LIMIT, abort: true })
  .pipe(Quantity)

const Entry = z
  .strictObject({
    title: Text.describe('What your DR plan requires.'),
    source: Text.describe('Where the requirement is written, such as `DR policy 4.2`.'),
    limit: Limit.optional().describe('A duration or an error rate. Each scenario must enforce it.'),
    'limit-source': Text.optional().describe('Where the limit comes from, if not from `source`.'),
    scenarios: z.array(Text).default([]).describe('The scenarios that test it.'),
    on: Text.optional().describe('For a watch: its name below `clusters`.'),
    every: Interval.optional().describe('How often it must be proved. Default: `evidence.every`.'),
    controls: z
      .array(Text)
      .default([])
      .describe('Names of your negative controls: broken inputs that make these scenarios fail.'),
    'not-tested': Text.optional().describe(
      'Why no scenario tests the requirement. Any `scenarios` are then not evidence for it.',
    ),
  })
  .refine((entry) => entry.scenarios.length > 0 || entry['not-tested'] !== undefined, {
    error: 'name the "scenarios" that test it, or give the reason as "not-tested"',
  })

const RequirementsFile = z.array(Entry, 'expected a list of requirements')

/** A requirement of the user's DR plan. `place` is `requirements.yaml:12: [3]`, for messages. */
export type Requirement = z.output<typeof Entry> & { readonly place: string }

/**
 * Reads the project's `requirements` file. Returns an empty list if the project has none.
 * @throws {WrongInput} with file, line, key and reason
 */
export function readRequirements({ requirements: file }: Project): readonly Requirement[] {
  if (file === undefined) return []
  const { value, citeKey } = readYamlFile(file, RequirementsFile)
  return value.map((entry, i) => ({ ...entry, place: citeKey([i]) }))
}

/** Formats a limit: `15 min`, `0.1 %`, `30 s (regression guard)`. */
export function describeLimit({ limit, 'limit-source': source }: Requirement): string | undefined {
  if (limit === undefined) return undefined
  const { unit, value } = limit
  const text = unit === 'ms' ? formatMs(value) : `${Number((100 * value).toPrecision(6))} %`
  return source === undefined ? text : `${text} (${source})`
}
