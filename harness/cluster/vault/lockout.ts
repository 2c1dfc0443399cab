import type { VaultApi } from './api.ts'

type LockedUsers = {
  readonly by_namespace?: readonly {
    readonly mount_accessors?: readonly {
      readonly mount_accessor: string
      readonly alias_identifiers: readonly string[]
    }[]
  }[]
}

/**
 * Returns the role IDs of the AppRoles that are locked out. The server counts failed logins by role
 * ID, so one client with a wrong secret ID locks out all clients of its role.
 */
export async function findLockedRoles(api: VaultApi): Promise<readonly string[]> {
  const response = await api.call<{ data?: LockedUsers } | undefined>('GET', 'sys/locked-users')
  return (response?.data?.by_namespace ?? [])
    .flatMap(({ mount_accessors }) => mount_accessors ?? [])
    .filter(({ mount_accessor }) => mount_accessor.startsWith('auth_approle_'))
    .flatMap(({ alias_identifiers }) => alias_identifiers)
}
