/** Describes the schemas of all stored files as JSON Schema, and derives values that cover one. */

import { z } from 'zod'

export type Shape = z.core.JSONSchema.JSONSchema

/** Texts of which each refinement or format of a stored text must accept at least one. */
const TEXTS = ['', 'a', 'a/b c.d', '2026-01-18', '2026-01-18T02:00:00.000Z', '0', '../\n"ü']

/**
 * Converts a schema. JSON Schema cannot express a refinement, so each text with a check gets the
 * `examples` that it accepts.
 */
export function describeSchema(schema: z.ZodType): Shape {
  const { $schema: _, ...shape } = z.toJSONSchema(schema, {
    unrepresentable: 'any',
    override({ zodSchema, jsonSchema }) {
      delete jsonSchema.readOnly
      if (jsonSchema.type !== 'string' || jsonSchema.enum || 'const' in jsonSchema) return
      const accepted = TEXTS.filter((text) => z.safeParse(zodSchema, text).success)
      if (accepted.length === 0) throw new Error('add a text that this schema accepts to TEXTS')
      if (accepted.length < TEXTS.length) jsonSchema.examples = accepted
      if (jsonSchema.format) delete jsonSchema.pattern
    },
  })
  return shape
}

/** The length of the longest list and of the longest text. */
export type Lengths = { readonly maxItems: number; readonly maxLength: number }

/**
 * Lists values that a shape accepts: with and without each optional field, with each choice, and at
 * each bound. The first value is the smallest, and each other differs from it in one place, except
 * for one value with all fields.
 */
export function listValues(root: Shape, lengths: Lengths): readonly unknown[] {
  const visit = (given: Shape | boolean, refs: readonly string[]): readonly unknown[] => {
    const shape = typeof given === 'boolean' ? {} : given
    const { $ref, anyOf = shape.oneOf, type } = shape
    if ($ref !== undefined) {
      // A recursive value is nested once.
      if (refs.filter((each) => each === $ref).length === 2) return []
      return visit(root.$defs?.[$ref.replace('#/$defs/', '')] ?? root, [...refs, $ref])
    }
    const below = (part: unknown) => visit(part as Shape, refs)
    if (anyOf) return anyOf.flatMap(below)
    if (Array.isArray(type)) return type.flatMap((one) => below({ ...shape, type: one }))
    if ('const' in shape) return [shape.const]
    if (shape.enum) return shape.enum
    switch (type) {
      case 'object':
        return listObjects(shape, below)
      case 'array':
        return listArrays(shape, below, lengths)
      case 'string':
        return shape.examples ?? [...TEXTS, 'a'.repeat(lengths.maxLength)]
      case 'number':
      case 'integer':
        return listNumbers(shape)
      case 'boolean':
        return [false, true]
      case 'null':
        return [null]
      default:
        return ['a', 0.5, true, null, [], { any: 'a' }]
    }
  }
  return visit(root, [])
}

type Visit = (part: unknown) => readonly unknown[]

function listObjects(shape: Shape, visit: Visit): readonly object[] {
  const { properties = {}, required = [], additionalProperties = true, propertyNames } = shape
  const keys = additionalProperties === false ? [] : propertyNames ? visit(propertyNames) : ['any']
  const fields = [
    ...Object.entries(properties),
    ...keys.map((key) => [String(key), additionalProperties] as const),
  ].map(([key, part]) => ({ key, values: visit(part) }))
  const build = (some: typeof fields) =>
    Object.fromEntries(some.map(({ key, values }) => [key, values[0]]))
  const needed = fields.filter(({ key }) => required.includes(key))
  if (needed.some(({ values }) => values.length === 0)) return []
  const smallest = build(needed)
  const varied = fields.flatMap(({ key, values }) =>
    values.map((value) => ({ ...smallest, [key]: value })),
  )
  return [smallest, build(fields.filter(({ values }) => values.length > 0)), ...varied]
}

function listArrays(shape: Shape, visit: Visit, lengths: Lengths): readonly unknown[] {
  if (shape.prefixItems) {
    const places = shape.prefixItems.map(visit)
    const smallest = places.map(([first]) => first)
    return places.flatMap((values, i) => values.map((value) => smallest.with(i, value)))
  }
  const { minItems = 0, maxItems = lengths.maxItems } = shape
  const items = visit(shape.items ?? true)
  if (items.length === 0) return [[]]
  const repeat = (item: unknown, length: number) => Array<unknown>(length).fill(item)
  return [
    repeat(items[0], minItems),
    repeat(items[0], maxItems),
    ...items.map((item) => repeat(item, Math.max(minItems, 1))),
  ]
}

function listNumbers(shape: Shape): readonly number[] {
  const { minimum = -Number.MAX_VALUE, maximum = Number.MAX_VALUE } = shape
  const [above = -Infinity, below = Infinity] = [shape.exclusiveMinimum, shape.exclusiveMaximum]
  return [1, 0, -1, 0.5, Number.MIN_VALUE, minimum, maximum]
    .filter((each) => each >= minimum && each <= maximum)
    .filter((each) => each > Number(above) && each < Number(below))
    .filter((each) => shape.type === 'number' || Number.isSafeInteger(each))
}
