import type { StoredSeal } from '../cluster/snapshot/snapshot.ts'
import { products } from '../cluster/vault/products.ts'
import { describeWeaknesses } from '../cluster/vault/weaknesses.ts'
import { markForeign } from '../lib/foreign-text.ts'
import type { Secret } from '../lib/secret.ts'
import { readUserConfig } from '../project/user-config.ts'
import type { Engine } from '../sandbox/engine/engine.ts'
import { findStartupError } from '../sandbox/images/check-input.ts'
import {
  appendUpgradeHint,
  explainRefusal,
  findUpgradeObstacle,
  formatImageRelease,
} from '../sandbox/images/check-upgrade.ts'
import type { Image } from '../sandbox/images/images.ts'
import type { Product } from '../spec/product.ts'
import type { EventLog } from '../verdict/record/event-log.ts'
import { type IsolatedServer, ServerFailed } from './isolated-server.ts'
import { resumeAfterRestart } from './restore.ts'

/** An upgrade from the release that has restored a snapshot to a newer one. */
type Upgrade = {
  readonly engine: Engine
  readonly old: Image
  readonly newer: Image
  readonly seal: StoredSeal
  readonly shares: readonly Secret[]
  readonly events: EventLog
}

/** Records whether the newer release accepts the user's configuration. */
export async function checkConfig({ engine, old, newer, events }: Upgrade, userConfig: string) {
  const release = formatImageRelease(newer)
  const refusal = await explainRefusal(engine, old, newer, userConfig)
  // A host-specific startup error does not fail the check, but leaves the rest unvalidated.
  const stop = refusal === undefined ? await findStartupError(engine, newer, userConfig) : undefined
  if (stop === undefined) {
    events.check(`${release} accepts your configuration`, 'no error', refusal)
  } else {
    events.check(`${release} accepts a copy of your configuration for this host`, 'no error')
    const why = `on this host, the server stops at startup with: ${markForeign(stop)}`
    events.notChecked('your unchanged configuration', why)
  }
  const config = readUserConfig(userConfig, 'your configuration')
  const [before, after] = [old, newer].map(({ name: product, version }) =>
    describeWeaknesses('runbook:generate-root-token', { config, product, version }).join('; '),
  )
  if (before) return
  events.check('key holders can generate a root token without a token', 'yes', after || undefined)
}

/** Records the settings that the newer release needs, if the user's configuration is unknown. */
export async function checkNeeds({ engine, old, newer, seal: { type }, events }: Upgrade) {
  events.notChecked(
    'your configuration',
    'to check it, pass your server configuration file with --vault-config',
  )
  if (type === 'shamir') return
  const config = `disable_mlock = true\nstorage "raft" {}\nseal "${type}" {}`
  const refusal = await findUpgradeObstacle(engine, old, newer, config)
  if (refusal === undefined) return
  const found = appendUpgradeHint(markForeign(refusal))
  events.check(`${formatImageRelease(newer)} has the seal "${type}"`, 'yes', found)
}

/**
 * Starts a newer release on the data that the original release has restored, as an upgrade does, and
 * records what would go wrong.
 * @returns the new server, if it becomes leader
 */
export async function tryUpgrade(upgrade: Upgrade, old: IsolatedServer) {
  const { newer: image, seal, shares, events } = upgrade
  const title = formatImageRelease(image)
  const before = await old.failures()
  for (const failure of before) {
    const text = `not tested, because it already fails before the upgrade: ${failure}`
    events.add({ type: 'note', text })
  }
  const becomesLeader = `${title} becomes leader with this data`
  let server: IsolatedServer
  try {
    server = await old.upgrade(image)
    await resumeAfterRestart(server, seal, shares)
  } catch (error) {
    if (!(error instanceof ServerFailed)) throw error
    events.check(becomesLeader, 'a leader', appendUpgradeHint(error.message))
    return undefined
  }
  events.check(becomesLeader, 'a leader')
  const { version } = server
  const other = image.name !== upgrade.old.name && {
    product: products[image.name as Product].title,
  }
  events.add({ type: 'server', node: 'isolated', version, image: image.id, ...other })
  // Ignore a missing agent-registry engine: Vault 2 mounts it even if nobody uses it.
  const missing = (await server.failures()).filter(
    (failure) => !before.includes(failure) && !failure.includes(' agent-registry/: '),
  )
  const lacks = missing.map(appendUpgradeHint).join('; ') || undefined
  const all = before.length > 0 ? 'all else' : 'all'
  events.check(`${title} has ${all} that the snapshot uses`, 'nothing is missing', lacks)
  return server
}
