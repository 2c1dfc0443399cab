# Backups in S3.

# Lists all backups, the newest last. With a time such as 20260102-143000, only those before it.
list_backups() {
  aws s3api list-objects-v2 --bucket $bucket --query 'Contents[].Key' --output text | tr '\t' '\n' |
    sed -nE 's/^(manual\/)?vault-[a-z]+-([0-9]{8}-[0-9]{6})\.snap(\.gpg)?$/\2 &/p' | sort |
    awk -v before="${1:-9}" '$1 < before { print $2 }'
}

# With a wrong clock, retention would delete good backups. Compares it with S3's time of this upload.
is_clock_right() {
  local got wrong
  got=$(aws s3api head-object --bucket $bucket --key "$1" --query LastModified --output text) || return
  wrong=$((EPOCHSECONDS - $(date -d "$got" +%s)))
  [ ${wrong#-} -lt 3600 ] || { echo "STOP: the clock of this host says $(date -u), but S3 got $1 at $got"; return 1; }
}

# The time N days ago, in the format of backup names: ago 7 prints 20251226-143000
ago() { TZ=UTC printf '%(%Y%m%d-%H%M%S)T' $((EPOCHSECONDS - $1 * 86400)); }

# Deletes expired scheduled backups. Retention: all for 7 days, the first of each day for 90 days, and
# the first of each month for a year.
delete_old_backups() {
  local old week
  week=$(ago 7) || return
  # S3 lists them by name, so the oldest one comes first. It deletes at most 1000 at once.
  old=($(aws s3api list-objects-v2 --bucket $bucket --prefix vault-snapshot- --query 'Contents[].[Key]' --output text |
    awk -v week=$week -v quarter=$(ago 90) -v year=$(ago 365) '
      /^vault-snapshot-/ {
        time = substr($0, 16, 15)
        is_first_of_day = !days[substr(time, 1, 8)]++
        is_first_of_month = !months[substr(time, 1, 6)]++
        is_kept = time > week || time >= quarter && is_first_of_day || time >= year && is_first_of_month
        if (!is_kept && ++old <= 1000) print "{Key=" $0 "}"
      }')) || return
  if [ ${#old[@]} -gt 0 ]; then
    # It prints only what it could not delete.
    aws s3api delete-objects --bucket $bucket --delete "Objects=[$(IFS=,; echo "${old[*]}")],Quiet=true" > failed || return
    [ ! -s failed ] || { cat failed; return 1; }
  fi
  echo "${#old[@]} old backups are deleted"
}

# Deletes the snapshots that the runbook has left on this host more than a week ago.
delete_old_copies() {
  local copy week
  week=$(ago 7) || return
  for copy in "$copies"/*.snap; do
    [[ ! $copy =~ /(bad-|failback-)?([0-9]{8}-[0-9]{6})\.snap$ || ${BASH_REMATCH[2]} > $week ]] || rm -f "$copy"
  done
}
# Keeps backup.snap as the local copy of the time $1. It deletes the oldest copies first.
keep_local_copy() {
  delete_old_copies || return
  local scheduled=("$copies"/[0-9]*.snap)
  [ ${#scheduled[@]} -lt $copies_kept ] || rm -f "${scheduled[@]:0:${#scheduled[@]}-copies_kept+1}"
  cp backup.snap "$copies/$1.snap" ||
    { rm -f "$copies/$1.snap"; echo "STOP: $copies has no room for a copy. Lower copies_kept= in lib.sh"; return 1; }
}

# Downloads a backup as backup.snap, and verifies it.
fetch_backup() {
  local sum
  [ -n "$1" ] || { echo "STOP: $bucket has no backup"; return 1; }
  # No server could decrypt it.
  [ $seal_type != transit ] || transit_is_ready || return
  rm -f stored backup.snap
  aws s3 cp --only-show-errors "s3://$bucket/$1" stored &&
    read -r sum written < <(aws s3api head-object --bucket $bucket --key "$1" --query 'Metadata.[sha256,version]' --output text) &&
    sha256sum --check <<< "$sum  stored" || { echo "STOP: $1 is not the file that was saved"; return 1; }
  case $1 in
    *.gpg) gpg --batch --output backup.snap --decrypt stored && rm stored ;;
    *) mv stored backup.snap ;;
  esac && check_snapshot backup.snap && shares_are_ready && nodes_can_read
}

# No node may be older than the version that wrote the snapshot: it may report a successful restore,
# and then never become the leader.
nodes_can_read() {
  local node found
  for node in $nodes; do
    found=$(version_of $node) || continue
    can_read "$found" "$node" || return
  done
}
can_read() {
  local newest
  if [ "${written:-None}" = None ]; then
    newest=$(tar -xzOf backup.snap state.bin | grep -aoE 'core/versions/[0-9.]+' | cut -d/ -f3 | sort -V | tail -n 1) || return 0
    ! is_older "$1" "$newest" || echo "WARNING: the backup does not say which version wrote it. It may be $newest, and $2 has $1. If there is no leader after the restore, install $newest"
    return 0
  fi
  ! is_older "$1" "$written" || { echo "STOP: version $written wrote the backup, and $2 has only $1"; return 1; }
}
is_older() { [ "$1" != "$2" ] && [ "$(printf '%s\n' "$1" "$2" | sort -V | head -n 1)" = "$1" ]; }

# Verifies the checksums of a snapshot, and that its KMS key is enabled.
check_snapshot() {
  local keys key needed
  # All that follows takes longer with a large snapshot.
  needed=$(wc -c < "$1" || echo 0) needed=$((1 + needed / 250000000))
  [ $slow -ge $needed ] || override slow=$needed
  rm -rf parts; mkdir parts
  tar -xzmf "$1" -C parts && (cd parts && sha256sum --quiet --check SHA256SUMS && [ -s SHA256SUMS.sealed ]) ||
    { df -h .; rm -rf parts; echo "STOP: $1 is damaged, or this disk is full"; return 1; }
  # A multi-Region key (`mrk-`) has replicas. Check the one in this region. Other seals have no KMS key.
  keys=$({ grep -aoE 'arn:aws:kms:[a-z0-9-]+:[0-9]+:key/(mrk-[0-9a-f]{32}|[0-9a-f-]{36})' parts/state.bin || [ $? = 1 ]; } |
    sed "s/:kms:[a-z0-9-]*:\(.*mrk\)/:kms:$region:\1/" | sort -u)
  rm -r parts
  for key in $keys; do
    [ "$(key_state "$key")" = Enabled ] || { echo "STOP: $1 cannot be decrypted without the KMS key $key"; return 1; }
  done
  echo "$1 is good"
}

# --- A temporary server on this host, to read a backup ---

in_sandbox() { VAULT_ADDR=http://127.0.0.1:8300 "$@"; }
sandbox_status() { curl -s -o /dev/null -w '%{http_code}' http://127.0.0.1:8300/v1/sys/health; }
sandbox_is() { [ "$(sandbox_status)" = "$1" ]; }

# Restores backup.snap into it, with the seal of the nodes. Takes about 10 s.
open_sandbox() {
  can_read "$(vault version | grep -oE '[0-9]+\.[0-9]+\.[0-9]+' | head -n 1)" 'this host' || return
  # The backup has the audit device of the nodes. A server that cannot write its audit log seals itself.
  [ -w "${audit_log%/*}" ] || sudo install -d -o "$(id -un)" "${audit_log%/*}" || return
  close_sandbox && mkdir sandbox && use_leader && {
    echo 'disable_mlock = true
      enable_unauthenticated_access = ["generate-root"]
      api_addr = "http://127.0.0.1:8300"
      cluster_addr = "http://127.0.0.1:8301"
      storage "raft" { path = "sandbox", node_id = "sandbox" }'
    echo 'listener "tcp" {
      address = "127.0.0.1:8300"
      tls_disable = true
      http_read_timeout = "1h"
      disable_unauthed_generate_root_endpoints = false }'
    read_config "$leader" | sed -n '/^plugin_directory/p; /^\(seal\|plugin\) /,/^}/p'
  } > sandbox.hcl || return
  local token=
  [ $seal_type != transit ] || token=$(seal_token "$leader") || return
  VAULT_TOKEN=$token vault server -config=sandbox.hcl > sandbox.log 2>&1 & echo $! > sandbox.pid
  wait_for 30 sandbox_is 501 && in_sandbox init_server && wait_for 30 sandbox_is 200 && in_sandbox restore_snapshot &&
    wait_for 60 in_sandbox eight_times unknown "$(jq -r .root_token init.json)" && echo 'the backup is restored'
}
# It contains every secret: do not leave it running.
close_sandbox() {
  [ ! -e sandbox.pid ] || kill $(cat sandbox.pid) 2> /dev/null
  wait_for 10 sandbox_is 000 && rm -rf sandbox sandbox.hcl init.json sandbox.pid
}
