import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Drill } from 'vault-drill'

/**
 * A change made after the backup, which a restore therefore undoes. The commands run in Bash on the
 * operator's host. Most set up two objects, `a` and `b`. The seed chooses which one is changed
 * (`$it`), and which is left alone (`$other`).
 */
export type Change = {
  /** The object that changes, such as `transit key`. */
  readonly what: string
  /** Commands that run before the backup. */
  readonly setUp?: string
  /** Commands that run after the backup. */
  readonly change?: string
  /** A command that succeeds if the state is correct, or else prints the problem last. */
  readonly check?: string
  /**
   * Adds a row to the report, for an effect outside of Vault. The drill itself names what Vault has
   * lost. `planted` is what happens after the backup, and `advice` is the corrective action.
   */
  readonly row?: { readonly planted: string; readonly advice: string }
  /** Prints the text that `after-restore` must report for `$it`, and must not for `$other`. */
  readonly named?: string
  /** `check` must still succeed after a restore. */
  readonly survives?: true
  /** `check` must succeed after the procedure `after-restore`. */
  readonly isFixed?: true
}

/** The TTL of the leases in the backup. The applications renew them only in the running cluster. */
export const LEASE_MS = 30_000

const FUNCTIONS = readFileSync(join(import.meta.dirname, 'changes-after-backup.sh'), 'utf8')

class CommandFailed extends Error {}

/**
 * Runs Bash on the operator's host with changes-after-backup.sh loaded, and returns the output.
 * @throws {CommandFailed} with the last line that was printed
 */
export async function run(drill: Drill, commands = ''): Promise<string> {
  drill.signal.throwIfAborted()
  const names = drill.choose('what changes', ['it=a other=b', 'it=b other=a'])
  const host = await drill.cluster.operator()
  const { exitCode, output } = await host.exec(
    ['bash', '-c', `exec 2>&1; ${FUNCTIONS} ${names}; set -e; ${commands}`],
    { withinMs: 120_000, env: { VAULT_TOKEN: drill.cluster.rootToken.reveal() } },
  )
  if (exitCode !== 0) {
    const lastLine = output.trim().split('\n').at(-1)
    throw new CommandFailed(
      lastLine || `a command ended with status ${exitCode}, and printed nothing`,
    )
  }
  return output.trim()
}

/** Runs the check of a change. Returns the problem, or `undefined` if there is none. */
export const find = (drill: Drill, { check }: Change): Promise<string | undefined> =>
  run(drill, check).then(
    () => undefined,
    (error) => {
      if (error instanceof CommandFailed) return error.message
      throw error
    },
  )

/** Dynamic credentials that Vault creates in PostgreSQL, one for each application. */
export const databaseLogins: Change = {
  what: 'database credentials',
  setUp: `set_up_database_logins ${LEASE_MS / 1000}`,
  change: 'renew_logins_for_an_hour',
  check: 'check_database_logins',
  row: { planted: '10 renewed', advice: 'redeploy the applications at once' },
  survives: true,
}

/** Applications that log in with AppRole, and get a short-lived token. */
export const applications: Change = {
  what: 'tokens of applications',
  setUp: 'start_applications',
  check: 'check_applications',
  row: {
    planted: '5 renewed',
    advice: 'redeploy them, or wait for half of the TTL of their tokens',
  },
}

export const revokedToken: Change = {
  what: 'token',
  setUp:
    'for name in a b; do write auth/token/create-orphan ttl=24h | jq .auth > token.$name; done',
  change: 'write auth/token/revoke-accessor accessor=$(jq -r .accessor token.$it)',
  check:
    '[ $(status $(jq -r .client_token token.$it) auth/token/lookup-self) = 403 ] || wrong it works again',
  named: 'jq -r .accessor token.$it',
  isFixed: true,
}

export const CHANGES: readonly Change[] = [
  databaseLogins,
  applications,
  revokedToken,
  {
    what: 'secret-id of an AppRole',
    setUp: 'set_up_secret_ids',
    change:
      'write auth/approle/role/job/secret-id/destroy secret_id=$(jq -r .secret_id secret-id.$it)',
    check: '[[ $(log_in job secret-id.$it) = *invalid* ]] || wrong it logs in again',
    named: 'jq -r .secret_id_accessor secret-id.$it',
    isFixed: true,
  },
  {
    what: 'certificate',
    setUp: 'set_up_pki',
    change: 'write pki/revoke serial_number=$(jq -r .data.serial_number old.$it)',
    check:
      'call pki/certs/revoked?list=true | grep $(jq -r .data.serial_number old.$it) || wrong it is valid again',
    named: 'jq -r .data.serial_number old.$it',
    isFixed: true,
  },
  {
    what: 'new certificate',
    change: 'issue_and_revoke',
    check:
      'call pki/certs/revoked?list=true | grep $(jq -r .data.serial_number new.$it) || wrong it is valid again',
    named: 'jq .data.certificate new.$it',
    isFixed: true,
  },
  {
    what: 'policy',
    setUp: `for name in a b; do write sys/policies/acl/team-$name policy='path "secret/data/*" { capabilities = ["read"] }'; done`,
    change: `write sys/policies/acl/team-$it policy='path "secret/data/team/*" { capabilities = ["read"] }'`,
    check: 'call sys/policies/acl/team-$it | grep data/team/ || wrong it allows too much again',
    named: 'echo sys/policies/acl/team-$it',
  },
  {
    what: 'transit key that the drill rotates',
    setUp: 'write sys/mounts/transit type=transit',
    named: 'echo transit/keys/vault-drill-',
  },
]
