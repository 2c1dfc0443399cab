/** Chooses the releases that a run starts, and refuses one that is not supported. */

import { compareVersions, type Release, requireSupported } from '../../cluster/vault/products.ts'
import { resolveImageVersion } from '../../lib/packages/recipe.ts'
import { say } from '../../lib/say.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { nameImageVariable } from '../../sandbox/images/images.decide.ts'
import { resolveRelease } from '../../sandbox/images/images.ts'
import type { Product } from '../../spec/product.ts'
import type { Scenario } from '../scenario/scenario.ts'
import type { System } from './system.ts'

/**
 * Returns the default release of a product in this run.
 * @throws {WrongInput} with the place that names it, if it is not supported
 */
export function resolveServer(system: System, product: Product): Release {
  const release = { product, version: resolveRelease(product, system.version) }
  requireSupported(release, citeRelease(system, product))
  return release
}

function citeRelease({ overrides, version, project }: System, product: Product): string {
  if (overrides.vaultVersion !== undefined) return '--vault-version'
  return version === undefined ? nameImageVariable(product) : project.citeKey(['server', 'version'])
}

/**
 * Returns the release with which a scenario starts, and the one to which it upgrades.
 * @param server the default release of this run
 * @throws {WrongInput} for a release that is not supported, and for an upgrade to an older release
 */
export function chooseReleases(scenario: Scenario, server: Release, system: System) {
  const { product } = server
  const { upgradeTo: version } = system.overrides
  requireSupported(server, citeRelease(system, product))
  if (version !== undefined) requireSupported({ product, version }, '--upgrade-to')
  const releases = pickReleases(scenario, server, system)
  requireSupported({ product, version: releases.version }, `the scenario "${scenario.title}"`)
  return releases
}

/**
 * The user's version overrides the scenario's. An upgrade starts at the user's version, or ends
 * there if no newer release is planned. So a whole suite can run on the current release.
 */
function pickReleases(scenario: Scenario, { product, version: usual }: Release, system: System) {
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
