import { VaultError } from '../../../cluster/vault/api.ts'
import { SYNTHETIC } from '../../../spec/amounts.ts'
import { Unchecked } from '../check.ts'

export type Named = { readonly namespace: string; readonly name: string }
type CronJob = Named & { readonly schedule: string }
export type LoginRole = Record<
  `bound_service_account_${'names' | 'namespaces'}`,
  readonly string[] | null
>
export type Alias = {
  readonly mount_path: string
  readonly canonical_id: string
  readonly creation_time: string
  readonly metadata: Readonly<Record<string, string>> | null
}

export const formatObjectName = ({ namespace, name }: Named): string => `${namespace}/${name}`

/** Each earlier schedule must still exist, although its CronJob may have a new name. */
export function schedulesKept(earlier: readonly CronJob[], now: readonly CronJob[]): void {
  const lost = earlier.find(({ schedule }) => !now.some((each) => each.schedule === schedule))
  if (lost === undefined) return
  const changed = now.find((each) => formatObjectName(each) === formatObjectName(lost))
  const state = changed ? `now has "${changed.schedule}"` : 'is gone'
  throw new Error(
    `the CronJob ${formatObjectName(lost)} with the schedule "${lost.schedule}" ${state}`,
  )
}

/** Checks that pods can log in. A failed login fails the check even without a baseline. */
export async function podsLogIn(
  sample: Promise<readonly Alias[]>,
  countLogins: (aliases: readonly Alias[]) => Promise<number>,
): Promise<string> {
  const count = await countLogins(await sample.catch(() => []))
  if (count === 0) throw new Unchecked('no role names a ServiceAccount that exists')
  await sample
  return `${count} logins succeeded`
}

/** Returns the paths of the auth methods at which pods log in. */
export const listLoginMounts = (methods: Record<string, { type: string }>): string[] =>
  Object.entries(methods).flatMap(([path, { type }]) =>
    type === 'kubernetes' ? `auth/${path}` : [],
  )

/** Leaves out the aliases of synthetic data, because each one would cost a request. */
export const listRealAliasIds = (listed: Record<string, { name: string }> | undefined): string[] =>
  Object.entries(listed ?? {}).flatMap(([id, { name }]) => (name.startsWith(SYNTHETIC) ? [] : id))

/** Returns the ServiceAccounts that a role names and that exist. */
export async function findExistingAccounts(
  role: LoginRole,
  findUid: (account: Named) => Promise<unknown>,
) {
  const named = (role.bound_service_account_namespaces ?? []).flatMap((namespace) =>
    (role.bound_service_account_names ?? []).map((name) => ({ namespace, name })),
  )
  const uids = await Promise.all(named.map(findUid))
  return named.filter((_, i) => uids[i] !== undefined)
}

/** A login must succeed, and return the entity of the account's oldest alias, if there is one. */
export async function entityKept(
  aliases: readonly Alias[],
  account: Named & { readonly mount: string },
  login: Promise<string>,
): Promise<void> {
  const who = `${formatObjectName(account)} at ${account.mount}`
  const entity = await login.catch((cause) => {
    if (!(cause instanceof VaultError)) throw cause
    throw new Error(`${who} cannot log in: ${cause.status}`, { cause })
  })
  const own = aliases.filter(({ mount_path, metadata }) => {
    const { service_account_namespace: namespace, service_account_name: name } = metadata ?? {}
    return mount_path === account.mount && namespace === account.namespace && name === account.name
  })
  const [first] = own.sort((a, b) => Date.parse(a.creation_time) - Date.parse(b.creation_time))
  if (first && first.canonical_id !== entity) throw new Error(`${who} gets a new entity`)
}
