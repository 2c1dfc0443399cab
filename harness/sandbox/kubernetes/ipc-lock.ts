/** The official charts give a server no `IPC_LOCK`, without which one release of Vault cannot start. */

import type { ServerFiles } from '../../cluster/target.ts'
import { hasFeature, type Release } from '../../cluster/vault/products.ts'
import { readFile } from '../../lib/read-file.ts'
import type { Replacement } from '../../spec/replacement.ts'
import { readRelease } from './release.ts'

/** The Helm value with the security context of the server's container. */
export const SECURITY_CONTEXT = 'server.statefulSet.securityContext.container'

/** The charts' default, with the capability. */
export const WITH_IPC_LOCK = {
  allowPrivilegeEscalation: false,
  capabilities: { add: ['IPC_LOCK'] },
}

/** Returns the capability as an addition to the user's values, if they lack it for this release. */
export function listMissingIpcLock(
  { values: file }: ServerFiles,
  release: Release,
): readonly Replacement[] {
  if (file === undefined || !hasFeature(release, 'imageNeedsIpcLock')) return []
  const { server } = readFile(file, readRelease).values
  // The charts accept a map, or its YAML as a string.
  const written = JSON.stringify(server?.statefulSet?.securityContext?.container ?? '')
  if (written.includes('IPC_LOCK')) return []
  const used = 'capabilities: { add: [IPC_LOCK] }'
  return [{ file, setting: SECURITY_CONTEXT, used, reason: 'sandbox' }]
}
