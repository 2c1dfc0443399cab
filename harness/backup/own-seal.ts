/**
 * Decides whether a snapshot has the user's seal. Whoever can write to the backup location chooses
 * the seal that a snapshot names, and its audit devices would get the user's token.
 */

import type { StoredSeal } from '../cluster/snapshot/snapshot.ts'
import type { Project } from '../project/project.ts'
import { findAutoUnseal, findSettings } from '../project/user-config.ts'
import type { UserConfig } from '../spec/cluster-options.ts'
import type { Baseline } from './record/expectations.ts'

/** What is known about the seal of the user's servers. Each `source` completes "the seal of …". */
export type OwnSeal = {
  /** The possible types. Unset if nothing states them. */
  readonly types?: { readonly names: readonly string[]; readonly source: string } | undefined
  /** IDs, ARNs and aliases of the AWS KMS keys, besides the key of the seal stanza. */
  readonly kmsKeys: readonly { readonly id: string; readonly source: string }[]
}

/** In the project file, `awskms` also stands for the auto-unseals that a sandbox lacks. */
const LIKE_KMS = ['awskms', 'azurekeyvault', 'gcpckms', 'ocikms', 'static']

/**
 * Collects the seal from the configuration, else from the project, else from the earlier tests.
 * @param project unset without a project of the user's own
 */
export function findOwnSeal(
  config: UserConfig | undefined,
  project: Project | undefined,
  baselines: readonly Baseline[],
): OwnSeal {
  const tested = baselines.flatMap(({ run, seal }) =>
    seal ? { ...seal, source: `the test ${run}` } : [],
  )
  const alias = project?.site['kms-alias']
  const kmsKeys = [
    ...(alias === undefined ? [] : [{ id: alias, source: 'site.kms-alias' }]),
    ...tested
      .filter(({ type }) => type === 'awskms')
      .flatMap(({ keyIds, source }) => keyIds.map((id) => ({ id, source }))),
  ]
  const [last] = tested
  const stated = project?.server.seal
  // Without a stanza, the seal may come from the environment.
  if (config !== undefined && (findAutoUnseal(config) || stated === undefined)) {
    // A disabled stanza counts too: older backups need it after a migration.
    const stanzas = findSettings(config, 'seal').map(({ labels }) => String(labels[0]))
    const names = findAutoUnseal(config) ? stanzas : [...stanzas, 'shamir']
    return { types: { names, source: config.file }, kmsKeys }
  }
  if (stated === 'awskms' && last && LIKE_KMS.includes(last.type)) {
    return { types: { names: [last.type], source: last.source }, kmsKeys }
  }
  if (stated !== undefined) {
    const names = stated === 'awskms' ? LIKE_KMS : [stated]
    return { types: { names, source: 'server.seal' }, kmsKeys }
  }
  return { types: last && { names: [last.type], source: last.source }, kmsKeys }
}

/** @throws with the way out, if the snapshot has another type of seal */
export function requireOwnType({ type }: StoredSeal, { types }: OwnSeal): void {
  if (types === undefined || types.names.includes(type)) return
  throw new Error(
    `the snapshot has the seal "${type}", but ${types.source} has "${types.names[0]}". Check who can write to its location. If your servers had that seal, set server.seal, or name a configuration with its stanza in --vault-config`,
  )
}
