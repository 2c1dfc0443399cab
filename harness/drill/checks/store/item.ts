/** The form in which the parts of a cluster are compared. */

import { hash, randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'

/** What is known about an item, and is not compared. */
export type About = {
  /** Such as `role`. The default is the noun of the item's part. */
  readonly noun?: string
  /** The name of the item that this one belongs to, as a secret ID belongs to its role. */
  readonly owner?: string
  /** How a sentence about the owner names this item, such as `version 2`. */
  readonly label?: string
  /** The name of the difference if the owner itself is unchanged, so that a rule can tell them apart. */
  readonly alone?: string
  /** For a version of a secret, its number. */
  readonly version?: number
  /** For a secret, the oldest version that its `max_versions` has left. */
  readonly oldestVersion?: number
  /** A login or a test adds such items, so a new one is no difference. */
  readonly isFree?: boolean
  /** For a token, a lease or a backup, the Unix time of its creation, in milliseconds. */
  readonly issuedAt?: number
  /** For a token, its policies, and whether it ends in spite of its renewals. */
  readonly token?: { readonly policies: readonly string[]; readonly hasMaxTtl: boolean }
  /** From this Unix time on, in milliseconds, the server may remove the item by itself. */
  readonly expiresAt?: number | undefined
}

export const ABOUT = Symbol('about')

/** The compared fields of an item. */
export type Item = { readonly [field: string]: unknown; readonly [ABOUT]?: About }

/** Items by their names, which are API paths where one exists. */
export type Items = Record<string, Item>

export const createItem = (about: About, fields: object = {}): Item => ({
  ...fields,
  [ABOUT]: about,
})

const selectFields = (item: Item | undefined) => item && Object.fromEntries(Object.entries(item))

/** Whether two items have the same fields. `undefined` stands for an item that does not exist. */
export const isSame = (one: Item | undefined, other: Item | undefined): boolean =>
  isDeepStrictEqual(selectFields(one), selectFields(other))

const SALT = randomUUID()

/** Returns a salted hash of a value, so that no stored value stays in memory or reaches a record. */
export const conceal = (value: unknown): string =>
  `#${hash('sha256', SALT + JSON.stringify(value, sortKeys), 'base64').slice(0, 16)}`

export const isConcealed = (value: unknown): boolean => /^#[\w+/]{16}$/.test(String(value))

export const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

const sortKeys = (_: string, value: unknown): unknown =>
  isRecord(value)
    ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
    : value

/** Leaves out the zero values. Whether Go stores one depends on the release and on the request. */
export function omitEmpty(fields: object): Record<string, unknown> {
  const entries = Object.entries(fields).map(([name, value]): [string, unknown] => [
    name,
    isRecord(value) ? omitEmpty(value) : value,
  ])
  return Object.fromEntries(entries.filter(([, value]) => !isEmpty(value)))
}

const isEmpty = (value: unknown): boolean =>
  !value ||
  value === '0001-01-01T00:00:00Z' ||
  (typeof value === 'object' && Object.keys(value).length === 0)

/** Conceals each field that is set. */
export const concealFields = (fields: object): Record<string, string> =>
  Object.fromEntries(
    Object.entries(omitEmpty(fields)).map(([name, value]) => [name, conceal(value)]),
  )
