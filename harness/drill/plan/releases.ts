/** Chooses the releases that a run starts. */

import { compareVersions, type Release } from '../../cluster/vault/products.ts'
import { resolveImageVersion } from '../../lib/packages/recipe.ts'
import { say } from '../../lib/say.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import type { Scenario } from '../scenario/scenario.ts'
import type { System } from './system.ts'

/**
 * The user's version overrides the scenario's. An upgrade starts at the user's version, or ends
 * there if no newer release is planned. So a whole suite can run on the current release.
 */
export function chooseReleases(
  scenario: Scenario,
  { product, version: usual }: Release,
  system: System,
) {
  const chosen = system.version === undefined ? undefined : usual
  if (!scenario.upgradeTo) {
    if (chosen !== undefined || !scenario.version) return { version: usual }
    return { version: resolveImageVersion(product, scenario.version) }
  }
  const wanted = system.overrides.upgradeTo
  const first = resolveImageVersion(product, scenario.version ?? 'previous')
  const last = resolveImageVersion(product, wanted ?? scenario.upgradeTo)
  const isOption = system.overrides.vaultVersion !== undefined
  // A scenario that names its target release asks for that upgrade. Only an option can replace it.
  const isFixed = /^\d/.test(scenario.upgradeTo) && !isOption
  const start = isFixed && scenario.version ? first : (chosen ?? first)
  const isLast = !isFixed && chosen !== undefined && !wanted && compareVersions(chosen, last) >= 0
  const [version, upgradeTo] = isLast ? [first, chosen] : [start, last]
  if (isLast && isOption) {
    say(
      `"${scenario.title}" has no release after ${chosen}, so it upgrades from ${first} to ${chosen}. To start at ${chosen}, add --upgrade-to.`,
    )
  }
  if (compareVersions(version, upgradeTo) < 0) return { version, upgradeTo }
  throw new WrongInput(
    `cannot upgrade, because the target version ${upgradeTo} is not newer than ${version}: name both versions with --vault-version OLD --upgrade-to NEW`,
  )
}
