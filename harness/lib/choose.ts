import { createHash } from 'node:crypto'

/** A pseudorandom 32-bit unsigned integer; deterministic for a seed and a purpose. */
export const randomNumber = (seed: string, purpose: string): number =>
  createHash('sha256').update(`${seed} ${purpose}`).digest().readUInt32BE()

/** A pseudorandom choice; deterministic for a seed and a purpose. */
export const choose = <T>(seed: string, purpose: string, from: readonly [T, ...T[]]): T =>
  from[randomNumber(seed, purpose) % from.length] as T
