import { products } from '../../cluster/vault/products.ts'
import { markForeign } from '../../lib/foreign-text.ts'
import { readUserConfig } from '../../project/user-config.ts'
import type { Product } from '../../spec/product.ts'
import type { Engine } from '../engine/engine.ts'
import { checkServerInput, findStartupError } from './check-input.ts'
import type { Image } from './images.ts'

/** Hints for the errors that the upgrade guides describe. */
const UPGRADE_HINTS: readonly (readonly [RegExp, string])[] = [
  [/may not be executable/, 'before the upgrade, re-enable the audit device with mode=0600'],
  [/not found in the catalog/, 'register the plugin before the upgrade, or stop using it'],
  [/removed builtin|pending removal/, 'before the upgrade, replace this mount, and disable it'],
  [/disable_mlock must/, 'add disable_mlock = true to the configuration'],
  [/already set/, 'remove the duplicate setting'],
  [/unknown wrapper/, 'configure the plugin for this seal first, while the old release runs'],
]

/** Appends the hint for an error, if there is one. */
export const appendUpgradeHint = (obstacle: string): string => {
  const way = UPGRADE_HINTS.find(([pattern]) => pattern.test(obstacle))?.[1]
  return way === undefined ? obstacle : `${obstacle} (${way})`
}

/** Formats a release: `HashiCorp Vault 2.0.1`. */
export const formatImageRelease = ({ name, version }: Pick<Image, 'name' | 'version'>): string =>
  `${name === 'vault' || name === 'openbao' ? products[name].title : name} ${version}`

/**
 * Returns why a newer release refuses the configuration, with a hint, or `undefined` if it accepts it.
 * @param userConfig the user's file, unchanged
 */
export async function explainRefusal(
  engine: Engine,
  old: Image,
  newer: Image,
  userConfig: string,
): Promise<string | undefined> {
  const input = { config: readUserConfig(userConfig, 'your configuration'), isComplete: false }
  const refusal =
    (await findUpgradeObstacle(engine, old, newer, userConfig)) ??
    // An error about this host can hide other errors, so also try a copy adapted to this host.
    (await checkServerInput(engine, newer.name as Product, newer, input))?.says
  return refusal && appendUpgradeHint(markForeign(refusal))
}

/** Errors about resources that only the user's hosts have, such as addresses or a KMS. */
const HOST_ERRORS =
  /cannot assign|lock memory|no such (file|host)|lookup |dial tcp|service_registration|wrap(ping|per) key|credentials|kms_?key/i

/** Configuration errors that are reported even if the old release also rejects the file. */
const FILE_ERRORS = /disable_mlock must|already set/

/** Returns the newer release's error for a configuration, unless the upgrade is not its cause. */
export async function findUpgradeObstacle(
  engine: Engine,
  old: Image,
  newer: Image,
  config: string,
): Promise<string | undefined> {
  const after = await findStartupError(engine, newer, config)
  if (after === undefined) return undefined
  const before = await findStartupError(engine, old, config)
  const isNew = before === undefined
  const isOther = after !== before && !HOST_ERRORS.test(after)
  return isNew || isOther || FILE_ERRORS.test(after) ? after : undefined
}
