/** HLD keeps the keys of each tenant in Vault, and their paths in the application's database. */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Change } from '../scenarios/support/changes-after-backup.ts'

const FUNCTIONS = readFileSync(join(import.meta.dirname, 'tenants.sh'), 'utf8')

/** Returns Bash commands that first define the functions of tenants.sh. */
export const withTenants = (commands: string): string => `${FUNCTIONS}${commands}`

/** Two tenants with a templated policy. Each keeps trying to read the key of the other. */
export const tenantAccess: Change = {
  what: 'access of tenants',
  setUp: withTenants('set_up_tenant_access'),
  check: withTenants('check_tenant_access'),
  row: { planted: 'nothing', advice: 'keep clients out, and correct the policy tenant-access' },
  survives: true,
}

export const oldTenant: Change = {
  what: 'old tenant',
  setUp: withTenants('add_tenant a; add_tenant b'),
  change: withTenants('delete_tenant'),
  check: withTenants(
    '[ $(status $VAULT_TOKEN secret/data/$(path_of $it)) = 404 ] || wrong its key is back',
  ),
  row: { planted: 'deleted', advice: 'run after-restore, and delete its key' },
  named: withTenants('echo secret without a row: $(path_of $it)'),
}

export const newTenant: Change = {
  what: 'new tenant',
  change: withTenants('add_tenant c'),
  check: withTenants('call secret/data/$(path_of c) || wrong its key is missing'),
  row: { planted: 'added', advice: 'run after-restore, and ask it for its key' },
  named: withTenants('echo row without a secret: $(path_of c)'),
}
