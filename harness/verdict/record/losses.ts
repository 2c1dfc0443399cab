import { z } from 'zod'
import { list } from '../../lib/schemas.ts'

/** What a restore has done to an item. The last three apply to an item of any other kind. */
export const LossEffect = z.enum([
  'key-lost',
  'revocation-lost',
  'certificate-lost',
  'login-lost',
  'login-back',
  'password-back',
  'lease-lost',
  'secret-lost',
  'lost',
  'reverted',
  'back',
])
export type LossEffect = z.infer<typeof LossEffect>

const Reverted = z.strictObject({
  /** The API path of the mount, such as `auth/approle/`. */
  mount: z.string(),
  effect: LossEffect,
})

/** The items of one mount that share an effect. */
const Loss = Reverted.extend({
  /** Names the first few items, such as `version 2 of "cards"`. It never has a value. */
  text: z.string(),
  count: z.int(),
})
export type Loss = z.infer<typeof Loss>

export const Losses = z.strictObject({
  lost: list(Loss),
  reverted: list(Reverted),
  /** The mounts in which the drill could not make its routine change. */
  refused: list(z.strictObject({ mount: z.string(), why: z.string() })),
})
export type Losses = z.infer<typeof Losses>
