/**
 * `fixtures/schemas.jsonl` has each schema with which a release has written a stored file. Today's
 * readers must accept all that each of them allows. A line is only ever added.
 */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { KINDS } from '../../harness/cli/kinds.ts'
import { MANIFEST, Manifest } from '../../harness/evidence/manifest.ts'
import { HealthCheck } from '../../harness/verdict/record/applications.ts'
import { migrate } from '../../harness/verdict/record/migrate.ts'
import {
  CommonEvent,
  HostSample,
  LoadLine,
  Operation,
} from '../../harness/verdict/record/record.ts'
import { RunFile } from '../../harness/verdict/record/run-file.ts'
import { StoredVerdict } from '../../harness/verdict/record/verdict.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { describeSchema, listValues, type Shape } from './schemas.ts'

/** A file, or one type of event. Without a `kind`, each kind of run has it. */
type Part = { readonly file: string; readonly kind?: string; readonly schema: z.ZodType }
type Released = Omit<Part, 'schema'> & { readonly shape: Shape }

const PARTS: readonly Part[] = [
  { file: MANIFEST, schema: Manifest },
  { file: 'run.json', schema: RunFile },
  { file: 'verdict.json', schema: StoredVerdict },
  { file: 'history.jsonl', schema: Operation },
  { file: 'host.jsonl', schema: HostSample },
  { file: 'load.jsonl.gz', schema: LoadLine },
  { file: 'applications.jsonl', schema: HealthCheck },
  ...CommonEvent.options.map((schema) => ({ file: 'events.jsonl', schema })),
  ...KINDS.flatMap(({ name: kind, schema: plan, events }) => [
    { file: 'plan.json', kind, schema: plan },
    ...(events?.schemas ?? []).map((schema) => ({ file: 'events.jsonl', kind, schema })),
  ]),
]

const LIST = join(CHECKOUT, 'fixtures/schemas.jsonl')
const LINES = readFileSync(LIST, 'utf8').trimEnd().split('\n')

const formatted = new Map<z.ZodType, string>()

function formatSchema(schema: z.ZodType): string {
  if (!formatted.has(schema)) formatted.set(schema, JSON.stringify(describeSchema(schema)))
  return formatted.get(schema) as string
}

/** Returns the reason for the first value of a released schema that these parts refuse. */
function findRefusal({ file, kind, shape }: Released, parts = PARTS): string | undefined {
  const readers = parts
    .filter((each) => each.file === file && (each.kind === undefined || each.kind === kind))
    .map(({ schema }) => schema)
  const reader = readers[1] ? z.discriminatedUnion('type', readers as [z.ZodObject]) : readers[0]
  if (reader === undefined) return `nothing reads ${file}`
  const today = readers.map(formatSchema).join()
  const exceed = (limit: string) => {
    const limits = [...today.matchAll(new RegExp(`"${limit}":(\\d+)`, 'g'))]
    return Math.max(1, ...limits.map(([, number]) => Number(number))) + 1
  }
  const lengths = { maxItems: exceed('maxItems'), maxLength: exceed('maxLength') }
  for (const value of listValues(shape, lengths)) {
    const migrated = migrate(file, value)
    const error = migrated === undefined ? undefined : reader.safeParse(migrated).error
    if (error) return `${z.prettifyError(error)}\n${JSON.stringify(value).slice(0, 2000)}`
  }
  return undefined
}

test.for(LINES.map((line, i) => ({ number: i + 1, ...(JSON.parse(line) as Released) })))(
  '$file opens with all that line $number of fixtures/schemas.jsonl allows',
  (released) => {
    const way = 'undo the change of the schema, or add a migration to migrate.ts'
    expect(findRefusal(released), way).toBeUndefined()
  },
)

test("fixtures/schemas.jsonl has today's schemas (vitest --update adds them)", async () => {
  const today = PARTS.map(({ file, kind, schema }) =>
    JSON.stringify({ file, kind, shape: describeSchema(schema) }),
  )
  await expect(`${[...new Set([...LINES, ...today])].join('\n')}\n`).toMatchFileSnapshot(LIST)
})

const Inner = z.strictObject({ name: z.string().optional(), ms: z.number() })
const Outer = z.strictObject({ mode: z.enum(['a', 'b']), items: z.array(Inner).optional() })
const withInner = (inner: z.ZodType) => Outer.extend({ items: z.array(inner).optional() })

test.for<[string, z.ZodType, boolean]>([
  ['a new optional field', withInner(Inner.extend({ more: z.int().optional() })), false],
  ['a new choice', Outer.extend({ mode: z.enum(['a', 'b', 'c']) }), false],
  ['a removed field', withInner(Inner.omit({ name: true })), true],
  ['a new required field', withInner(Inner.extend({ more: z.int() })), true],
  ['a field that became required', withInner(Inner.required()), true],
  ['a removed choice', Outer.extend({ mode: z.literal('a') }), true],
  ['a narrower type', withInner(Inner.extend({ ms: z.int() })), true],
  ['a new bound', withInner(Inner.extend({ ms: z.number().max(1e15) })), true],
  ['a limit for a text', withInner(Inner.extend({ name: z.string().max(999).optional() })), true],
  ['a limit for a list', Outer.extend({ items: z.array(Inner).max(999).optional() }), true],
  ['a new refinement', Outer.refine(({ items }) => items?.length !== 0), true],
])('whether %s breaks stored files is known without an example', ([, schema, isBreaking]) => {
  const refusal = findRefusal({ file: 'a', shape: describeSchema(Outer) }, [{ file: 'a', schema }])
  expect(refusal !== undefined).toBe(isBreaking)
})
