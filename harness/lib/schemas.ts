import { z } from 'zod'

/** A read-only array. */
export const list = <Item extends z.ZodType>(item: Item) => z.array(item).readonly()

/**
 * A duration, or a time since the start of a run, in milliseconds. The bounds keep sums within the
 * range of a `Date`.
 */
export const Ms = z.number().min(-1e14).max(1e14)

export const Texts = list(z.string())
