import { z } from 'zod'

/** The formats that were released. `migrate.ts` lets this version read each of them. */
const FORMATS = [2, 3, 4] as const

/** The format that this version writes. */
export const FORMAT = 4 satisfies Format

export const Format = z.literal(FORMATS, {
  error: ({ input }) =>
    input === undefined
      ? 'missing; vault-drill did not write this file'
      : `${JSON.stringify(input)} is not supported; this version of vault-drill reads the formats ${FORMATS[0]} to ${FORMATS.at(-1)}`,
})
export type Format = z.infer<typeof Format>

/** The checks that need a fact which a record must have only `since` a format. */
export const LATER_CHECKS = {
  'stale-reads': { since: 3, what: 'whether only standbys served stale reads' },
  'raft-timing': { since: 3, what: 'the Raft timing of the servers at each fault' },
  control: { since: 4, what: 'whether the damage of a function ends without its repair' },
  'stored-entries': { since: 4, what: 'whether each entry of the snapshot can be read' },
} as const satisfies Record<string, { readonly since: Format; readonly what: string }>

export type LaterCheck = keyof typeof LATER_CHECKS

/**
 * Whether a record is from before a check. Its judge then leaves the check out, and adds the caveat
 * `older-format`. In any other record, a missing fact must prevent a pass.
 */
export const predates = ({ format }: { readonly format: Format }, check: LaterCheck): boolean =>
  format < LATER_CHECKS[check].since
