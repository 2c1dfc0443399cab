import { z } from 'zod'
import { formatBytes } from '../lib/bytes.ts'
import { count } from '../lib/count.ts'
import { Ms } from '../lib/schemas.ts'

/** How much data a cluster has. */
export const Amounts = z.strictObject({
  /** The size of the cluster's snapshot. */
  bytes: z.int().nonnegative(),
  /** KV version 2 secrets with one version each. */
  secrets: z.int().nonnegative(),
  /** Service tokens, each with its lease. */
  leases: z.int().nonnegative(),
  /** Identity entities, each with one alias. */
  entities: z.int().nonnegative(),
  /** The leases expire this long after the cluster has started. The default is 32 days. */
  leaseTtlMs: Ms.optional(),
})
export type Amounts = z.infer<typeof Amounts>

type SomeAmounts = { readonly [Name in keyof Amounts]?: Amounts[Name] | undefined }

/** Snapshot bytes per item, excluding a secret's value. fill.contract.test.ts verifies them. */
const ITEM_BYTES = { secret: 615, lease: 2030, entity: 330 }

/** The bounds and defaults for the size of a synthetic secret. Raft refuses entries above 1 MiB. */
const VALUE_BYTES = { min: 16, ofSmall: 200, ofFiller: 4096, max: 500_000 }

/**
 * Describes the synthetic data of a cluster, and computes the amounts that you omit. Secrets fill
 * the part of `bytes` that leases and entities do not use. If the size and the number of secrets
 * conflict, one of them is raised; no amount is ever lowered.
 * @example cluster: { synthetic: syntheticData({ bytes: 500e6, entities: 20_000 }) }
 */
export function syntheticData({ leaseTtlMs, ...stated }: SomeAmounts): Amounts {
  const { leases = 0, entities = 0 } = stated
  const ofOthers = leases * ITEM_BYTES.lease + entities * ITEM_BYTES.entity
  const rest = Math.max(0, (stated.bytes ?? 0) - ofOthers)
  const secretsWith = (valueBytes: number) => Math.ceil(rest / (ITEM_BYTES.secret + valueBytes))
  const secrets = Math.max(
    stated.secrets ?? secretsWith(VALUE_BYTES.ofFiller),
    secretsWith(VALUE_BYTES.max),
  )
  const least = stated.bytes === undefined ? VALUE_BYTES.ofSmall : VALUE_BYTES.min
  const bytes = ofOthers + Math.max(rest, secrets * (ITEM_BYTES.secret + least))
  return { bytes, secrets, leases, entities, ...(leaseTtlMs !== undefined && { leaseTtlMs }) }
}

/** Returns the length of each secret's value. */
export function computeValueBytes({ bytes, secrets, leases, entities }: Amounts): number {
  const ofSecrets = bytes - leases * ITEM_BYTES.lease - entities * ITEM_BYTES.entity
  return Math.round(ofSecrets / Math.max(1, secrets)) - ITEM_BYTES.secret
}

/** Counts storage entries. Entities are left out, because they share 256 buckets. */
export const countStorageEntries = ({ secrets, leases }: Amounts): number =>
  2 * secrets + 3 * leases

/** Scales all amounts proportionally to a snapshot of `bytes`. */
export function scaleAmounts(shape: Amounts, bytes: number): Amounts {
  const scaled = (amount: number) => Math.floor((amount * bytes) / shape.bytes)
  const { secrets, leases, entities } = shape
  return syntheticData({
    bytes,
    secrets: scaled(secrets),
    leases: scaled(leases),
    entities: scaled(entities),
  })
}

/**
 * Returns the milliseconds to add to a timeout so that a node can receive and load this much data.
 * The margin is generous: several times what two cores need.
 */
export const estimateLoadMs = (amounts: Amounts | undefined): number =>
  amounts === undefined
    ? 0
    : Math.round(amounts.bytes / 5000 + countStorageEntries(amounts) / 20 + amounts.entities / 2)

/** The amount of data and the bandwidth (bits per second), which both affect the recovery time. */
export type Size = {
  readonly synthetic?: Amounts | undefined
  readonly bandwidth?: number | undefined
}

/** Data grows between drills, so a run with 90 % of today's data still counts. */
const ENOUGH = 0.9

/** Whether a run had enough data of each kind, and no more bandwidth than `wanted`. */
export const coversSize = (ran: Size, wanted: Size): boolean =>
  (ran.bandwidth ?? Infinity) <= (wanted.bandwidth ?? Infinity) &&
  (['bytes', 'secrets', 'leases', 'entities'] as const).every(
    (name) => (ran.synthetic?.[name] ?? 0) >= ENOUGH * (wanted.synthetic?.[name] ?? 0),
  )

/** Returns a text such as `500 MB: 106,000 secrets, 2,000 leases`. */
export function describeAmounts({ bytes, secrets, leases, entities }: Amounts): string {
  const parts = [
    secrets > 0 && count(secrets, 'secret'),
    leases > 0 && count(leases, 'lease'),
    entities > 0 && count(entities, 'entity', 'entities'),
  ]
  return `${formatBytes(bytes)}: ${parts.filter(Boolean).join(', ')}`
}

/** Formats amounts for `--data`, such as `bytes=500000000,secrets=106000`. */
export const formatAmounts = ({ leaseTtlMs: _, ...amounts }: Amounts): string =>
  Object.entries(amounts)
    .filter(([, amount]) => amount > 0)
    .map(([name, amount]) => `${name}=${amount}`)
    .join()

/** The folder below `secret/`, and the prefix of token accessors and entity names. */
export const SYNTHETIC = 'synthetic'
