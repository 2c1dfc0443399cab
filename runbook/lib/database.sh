# Dynamic database credentials.

orphaned="shobj_description(pg_roles.oid, 'pg_authid') = 'orphaned by Vault'"
sql() { PGCONNECT_TIMEOUT=10 psql "$db" -AXqt -v ON_ERROR_STOP=1 <<< "$1"; }

# Locks Vault out of the database before a restore. Otherwise the restored server treats each lease that
# was renewed since the backup as expired, and drops its database user.
lock_database() {
  [ -n "$db" ] || return 0
  [ "$(sql 'SELECT current_user')" != $db_admin ] || { echo "STOP: db= in lib.sh needs another user than $db_admin"; return 1; }
  sql "ALTER ROLE $db_admin NOLOGIN; SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '$db_admin'" > /dev/null &&
    echo "$db_admin is locked out of the database"
}
# Sets a new password: the restore may have lost the last one, and an old server must not be able to connect.
unlock_database() {
  local password
  [ -n "$db" ] || return 0
  password=$(openssl rand -hex 24) && sql "ALTER ROLE $db_admin LOGIN PASSWORD '$password'" &&
    vault write $db_config password=$password > /dev/null && echo "$db_admin can use the database"
}
# After a restore: removes the old leases from Vault. Their credentials stay valid for one more day.
orphan_credentials() {
  [ -n "$db" ] || return 0
  VAULT_CLIENT_TIMEOUT=1h vault lease revoke -force -prefix "${db_config%%/config/*}/creds" > /dev/null &&
    sql "SELECT format('ALTER ROLE %I VALID UNTIL %L', rolname, now() + '1 day'), format('COMMENT ON ROLE %I IS %L', rolname, 'orphaned by Vault')
      FROM pg_roles WHERE rolname LIKE 'v-%' \gexec" && unlock_database &&
    sql "SELECT count(*) || ' orphaned credentials stay valid for one more day' FROM pg_roles WHERE $orphaned"
}
