import { createHash } from 'node:crypto'

/** Returns a pseudorandom 32-bit unsigned integer that depends only on `seed` and `purpose`. */
export const randomNumber = (seed: string, purpose: string): number =>
  createHash('sha256').update(`${seed} ${purpose}`).digest().readUInt32BE()

/** Picks a pseudorandom element. The same `seed` and `purpose` pick the same element. */
export const choose = <T>(seed: string, purpose: string, from: readonly [T, ...T[]]): T =>
  from[randomNumber(seed, purpose) % from.length] as T
