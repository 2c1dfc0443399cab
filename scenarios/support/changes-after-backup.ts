import { type Drill, minutes, seconds } from 'vault-drill'

/**
 * Something that changes after the backup, so a restore undoes it. Its commands run in Bash on
 * the operator's host. It has two instances, `a` and `b`. The seed chooses which one changes: `$it`.
 */
export type Change = {
  /** `transit key` */
  readonly what: string
  /** What happens to it after the backup: `rotated`. */
  readonly planted: string
  /** Runs before the backup. */
  readonly setUp?: string
  /** Runs after the backup. */
  readonly change?: string
  /** It succeeds when the state is correct. Otherwise its last line says what is wrong. */
  readonly check: string
  /** The corrective action. */
  readonly advice: string
  /** Prints what the procedure `after-restore` has to name. It must not name the same of `$other`. */
  readonly named?: string
  /** A restore must not break it. */
  readonly survives?: true
  /** The procedure `after-restore` itself fixes it. */
  readonly isFixed?: true
}

/** Leases of the backup end after this time. Applications have renewed them by then. */
export const LEASE_MS = seconds(30)

const FUNCTIONS = String.raw`
. ~/.bashrc; . ~/runbook/lib.sh changes
VAULT_ADDR=$(url_of $balancer)
wrong() { echo "$*"; exit 1; }
# The Vault CLI takes 0.2 s of a core for each call, and curl takes 0.01 s.
ask() { ask_vault -H "X-Vault-Token: $VAULT_TOKEN" "$VAULT_ADDR/v1/$@"; }
call() {
  local response
  response=$(ask "$@" -m 20 --retry 5 --retry-all-errors) && echo "$response" && [[ $response != '{"errors"'* ]]
}
# As 'vault write': write transit/keys/a type=aes256-gcm96
write() {
  local path=$1; shift
  call $path -d "$(jq -n '$ARGS.positional | map(capture("(?<key>.+?)=(?<value>.*)"; "s")) | from_entries' --args -- "$@")"
}
# The HTTP status for a token: status $token secret/data/x
status() {
  local VAULT_TOKEN=$1; shift
  ask "$@" -m 5 --retry 2 --retry-delay 1 --retry-all-errors -o /dev/null -w '%{http_code}\n' | tail -n 1 || true
}

renew_logins() { for id in $(jq -r .lease_id logins); do write sys/leases/renew lease_id=$id increment=$1; done; }

app_role() {
  call sys/auth | grep approle/ || write sys/auth/approle type=approle
  write auth/approle/role/$1 $2 token_max_ttl=24h && write auth/approle/role/$1/role-id role_id=$1
}
new_secret_id() { write auth/approle/role/$1/secret-id | jq .data; }
log_in() { write auth/approle/login role_id=$1 secret_id=$(jq -r .secret_id $2); }
token_of() { log_in $1 $2 | jq -r .auth.client_token; }

# Renews its token after half of its TTL. When that is refused, it logs in again.
application() {
  local token=$(token_of application secret-id) last=$SECONDS renewal=$((SECONDS + $1 * 3))
  while sleep 1; do
    echo $(status $token auth/token/lookup-self) $((SECONDS - last))
    last=$SECONDS
    ((SECONDS > renewal)) || continue
    renewal=$((SECONDS + 15))
    [ $(status $token auth/token/renew-self -X POST) != 403 ] || token=$(token_of application secret-id) || true
  done
}

put_secret() { call secret/data/$1 -d '{ "data": { "api_key": "'$2'" } }'; }
id_of() { echo 00000000-0000-0000-0000-00000000000$1; }
path_of() { echo tenants/$(id_of $1)/services/payments/api-key; }
# The key of a tenant, and its row in the table of the application.
add_tenant() {
  [ -z "$db" ] || sql "INSERT INTO tenants VALUES ('$(id_of $1)');
    INSERT INTO tenant_credentials (tenant_id, service, credential_type, vault_path)
    VALUES ('$(id_of $1)', 'payments', 'write', 'secret/data/$(path_of $1)')"
  put_secret $(path_of $1) $1
}
# Tenant $1 reads the key of tenant $2.
reads() { status $(cat tenant.$1) secret/data/$(path_of $2); }
`

class CommandFailed extends Error {}

/**
 * Runs Bash commands on the operator's host, with the functions above, and returns their output.
 * @throws {CommandFailed} with the last line that was printed
 */
export async function run(drill: Drill, commands = ''): Promise<string> {
  drill.signal.throwIfAborted()
  const names = drill.choose('what changes', ['it=a other=b', 'it=b other=a'])
  const host = await drill.cluster.operator()
  const { exitCode, output } = await host.exec(
    ['bash', '-c', `exec 2>&1; ${FUNCTIONS} ${names}; set -e; ${commands}`],
    { withinMs: minutes(2), env: { VAULT_TOKEN: drill.cluster.data.rootToken.reveal() } },
  )
  if (exitCode !== 0) throw new CommandFailed(output.trim().split('\n').at(-1))
  return output.trim()
}

/** What is wrong with it now; `undefined`: nothing. */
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
  planted: '10 renewed',
  setUp: String.raw`
    write database/roles/app db_name=app default_ttl=${LEASE_MS / 1000}s max_ttl=24h \
      creation_statements="CREATE ROLE \"{{name}}\" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'"
    for _ in {1..10}; do call database/creds/app; done > logins
    call database/creds/app > ended
    while sleep 5; do renew_logins ${LEASE_MS / 1000}; done > /dev/null 2>&1 & echo $! > renewing`,
  change: 'kill $(cat renewing); renew_logins 120',
  check: `
    is_deleted() { [ -z "$(sql "SELECT 1 FROM pg_roles WHERE rolname = '$(jq -r .data.username ended)'")" ]; }
    wait_for 20 is_deleted || wrong Vault revokes no credential, so this scenario shows nothing
    working=$(jq -r '.data | .username + ":" + .password' logins |
      xargs -P 10 -I {} psql postgresql://{}@localhost/app -Atc 'SELECT 1' | grep -c '^1$' || true)
    [ $working = 10 ] || wrong $((10 - working)) are deleted`,
  advice: 'restart the applications at once',
  survives: true,
}

/** They log in with AppRole, and get a short-lived token. */
export const applications: Change = {
  what: 'tokens of applications',
  planted: '5 renewed',
  setUp: `
    app_role application token_ttl=30s
    new_secret_id application > secret-id
    for i in {1..5}; do application $i > statuses.$i 2> /dev/null & done`,
  check: `
    all_served() { [ "$(tail -qn 1 statuses.* | cut -d ' ' -f 1 | sort -u)" = 200 ]; }
    wait_for 60 all_served || wrong they are refused
    seconds=$(awk '/^403/ { sum[FILENAME] += $2 } END { for (file in sum) print sum[file] }' statuses.* | sort -nr)
    [ -z "$seconds" ] ||
      wrong $(wc -l <<< "$seconds") were refused, for up to $(head -n 1 <<< "$seconds") s, until they logged in`,
  advice: 'restart them, or wait for half of the TTL of their tokens',
}

/** Two tenants with a templated policy. Each keeps trying to read the key of the other. */
export const tenantAccess: Change = {
  what: 'access of tenants',
  planted: 'nothing',
  setUp: `
    for name in e f; do
      add_tenant $name
      app_role tenant-$name token_policies=tenant-access
      mount=$(call sys/auth | jq -r '."approle/".accessor')
      entity=$(call identity/entity -d '{ "metadata": { "tenant_id": "'$(id_of $name)'" } }' | jq -r .data.id)
      write identity/entity-alias name=tenant-$name canonical_id=$entity mount_accessor=$mount
      new_secret_id tenant-$name > id.$name
      token_of tenant-$name id.$name > tenant.$name
    done
    while sleep 0.5; do reads e f; reads f e; done > foreign 2> /dev/null &`,
  check: `
    [ "$(grep -E '200|403' foreign | sort -u)" = 403 ] || wrong a tenant could read the key of another one
    [ "$(reads e e) $(reads f f) $(reads e f)" = '200 200 403' ] || wrong a tenant cannot read its own key`,
  advice: 'keep clients out, and correct the policy tenant-access',
  survives: true,
}

export const revokedToken: Change = {
  what: 'token',
  planted: 'revoked',
  setUp:
    'for name in a b; do write auth/token/create-orphan ttl=24h | jq .auth > token.$name; done',
  change: 'write auth/token/revoke-accessor accessor=$(jq -r .accessor token.$it)',
  check:
    '[ $(status $(jq -r .client_token token.$it) auth/token/lookup-self) = 403 ] || wrong it works again',
  advice: 'after-restore, step 2',
  named: 'jq -r .accessor token.$it',
  isFixed: true,
}

export const CHANGES: readonly Change[] = [
  databaseLogins,
  {
    what: 'leases of these credentials',
    planted: 'renewed',
    check:
      'call sys/leases/lookup/database/creds/app?list=true || wrong Vault has no lease, so the credentials are orphaned until they expire',
    advice: 'after-restore, step 7: restart the applications today',
  },
  applications,
  revokedToken,
  {
    what: 'secret-id of an AppRole',
    planted: 'destroyed',
    setUp: `
      app_role job token_ttl=1h
      for name in a b; do new_secret_id job > secret-id.$name; done`,
    change:
      'write auth/approle/role/job/secret-id/destroy secret_id=$(jq -r .secret_id secret-id.$it)',
    check: '[[ $(log_in job secret-id.$it) = *invalid* ]] || wrong it logs in again',
    advice: 'after-restore, step 2',
    named: 'jq -r .secret_id_accessor secret-id.$it',
    isFixed: true,
  },
  {
    what: 'certificate',
    planted: 'revoked',
    setUp: `
      write sys/mounts/pki type=pki && write sys/mounts/pki/tune audit_non_hmac_response_keys=certificate
      authority=root # not an intermediate one
      write pki/$authority/generate/internal common_name=drill ttl=700h
      write pki/roles/app allow_any_name=true ttl=1h
      for name in a b; do write pki/issue/app common_name=app > old.$name; done`,
    change: 'write pki/revoke serial_number=$(jq -r .data.serial_number old.$it)',
    check:
      'call pki/certs/revoked?list=true | grep $(jq -r .data.serial_number old.$it) || wrong it is valid again',
    advice: 'after-restore, step 2',
    named: 'jq -r .data.serial_number old.$it',
    isFixed: true,
  },
  {
    what: 'new certificate',
    planted: 'issued and revoked',
    change: `
      for name in a b; do write pki/issue/app common_name=app > new.$name; done
      write pki/revoke serial_number=$(jq -r .data.serial_number new.$it)`,
    check:
      'call pki/certs/revoked?list=true | grep $(jq -r .data.serial_number new.$it) || wrong it is valid again',
    advice: 'after-restore, step 2',
    named: 'jq -r .data.certificate new.$it',
    isFixed: true,
  },
  {
    what: 'policy',
    planted: 'made stricter',
    setUp: `for name in a b; do write sys/policies/acl/team-$name policy='path "secret/data/*" { capabilities = ["read"] }'; done`,
    change: `write sys/policies/acl/team-$it policy='path "secret/data/team/*" { capabilities = ["read"] }'`,
    check: 'call sys/policies/acl/team-$it | grep data/team/ || wrong it allows too much again',
    advice: 'after-restore, step 3: write it again',
    named: 'echo sys/policies/acl/team-$it',
  },
  {
    what: 'old tenant',
    planted: 'deleted',
    setUp: 'add_tenant a; add_tenant b',
    change: `
      call secret/metadata/$(path_of $it) -X DELETE
      sql "DELETE FROM tenants WHERE id = '$(id_of $it)'"`,
    check: `[ $(status $VAULT_TOKEN secret/data/$(path_of $it)) = 404 ] || wrong its key is back`,
    advice: 'after-restore, step 4: delete its key',
    named: 'echo secret without a row: $(path_of $it)',
  },
  {
    what: 'new tenant',
    planted: 'added',
    change: 'add_tenant c',
    check: 'call secret/data/$(path_of c) || wrong its key is missing',
    advice: 'after-restore, step 4: ask it for its key',
    named: 'echo row without a secret: $(path_of c)',
  },
  {
    what: 'secret that applications have in a cache',
    planted: 'written again',
    setUp: 'put_secret cached 1',
    change: 'put_secret cached 2',
    check: `
      version=$(put_secret cached 3 | jq .data.version)
      [ $version -gt 2 ] || wrong version 2 is given out twice, so a cache may keep the lost one`,
    advice: 'after-restore, step 7: restart the applications',
  },
  {
    what: 'transit key',
    planted: 'rotated, and a text encrypted',
    setUp:
      'write sys/mounts/transit type=transit; for name in a b; do write transit/keys/$name; done',
    change: `
      write transit/keys/$it/rotate
      write transit/encrypt/$it plaintext=bG9zdA== | jq -r .data.ciphertext > text`,
    check:
      'write transit/decrypt/$it ciphertext=$(cat text) || wrong the ciphertext cannot be decrypted',
    advice: 'it is lost; next time make a backup after each rotation',
    named: 'echo transit/keys/$it/rotate',
  },
  tenantAccess,
]

/** Starts the log host. */
export const COLLECT_LOGS = 'rsyslogd -f ~/runbook/audit-collector.conf'

/** From now on, the nodes send their audit logs to the operator's host. */
export async function shipAuditLogs(drill: Drill): Promise<void> {
  await run(drill, COLLECT_LOGS)
  const content = await run(
    drill,
    `sed "s/OPERATOR/$(hostname -I | cut -d" " -f1)/; s,/var/log/vault/audit.log,$VAULT_AUDIT_LOG," ~/runbook/audit-sender.conf`,
  )
  for (const node of drill.cluster.nodes) {
    const host = await drill.cluster.tools(node)
    await host.put([{ path: '/etc/rsyslog.conf', content }])
    await host.script('rsyslogd')
  }
}
