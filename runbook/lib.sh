# Shared by all procedures. Copy this folder to ~/runbook on the host where you type.
# The shell is bash. `vault` is the command line of HashiCorp Vault or of OpenBao.
# A procedure reads it with its own name, and has the folder ~/runbook/NAME for its files.
# shellcheck disable=SC2086,SC2046,SC2013,SC2207 # Lists of nodes, keys and IDs are split into words on purpose.
# shellcheck disable=SC2034,SC2154 # Procedures read variables of this file, and set some for it.
# shellcheck disable=SC2016,SC2012 # Backticks are JMESPath; the output of ls is only shown.

# Your site: change these lines.
nodes=${VAULT_NODES:-vault-1 vault-2 vault-3}
region=us-east-1
public_name=${VAULT_HOSTNAME:-vault.example.com}
balancer=$public_name
lb=lb                                  # name of the balancer for ssh
bucket=${VAULT_BACKUP_BUCKET:-example-vault-backups}
first_bucket=$bucket second_bucket=${bucket:0:60}-dr   # with two regions
seal_key=${VAULT_KMS_ALIAS:-alias/vault-unseal}
backup_key=alias/vault-backup-key
machines=~/vault-infrastructure        # the folder of Terraform
replaced=aws_instance.vault            # Terraform resources of a node; add aws_ebs_volume.vault if the data has its own volume
follows=                               # resources that change with them, such as aws_route53_record.vault aws_volume_attachment.vault
unit=vault                             # systemd service on the nodes
data=/opt/vault/data                   # `path` of the storage stanza in vault.hcl
gateway=http://pushgateway:9091        # the Pushgateway, to which jobs report
copies=/var/vault/backups              # the last backups, on this host
audit=/var/vault/audit                 # the audit logs of the nodes, as they are sent to this host
db=${db:-}                             # for psql, the database in which Vault makes logins: postgresql://admin@db/app. Empty: none
db_admin=vault                         # the login with which Vault makes the others
db_config=database/config/app          # Vault's connection to that database
restorers=                             # GPG key of the people who may restore; empty: backups are not encrypted with GPG
export VAULT_CACERT=/etc/vault.d/tls/ca.pem
zone=${public_name#*.}                 # of Route 53
zone_id=                               # its ID, if another zone has the same name
slow=1                                 # 10 where backups have gigabytes: procedures wait that many times longer

# An earlier procedure may have been about another region. AWS prefers the first of these names.
export AWS_REGION=$region AWS_DEFAULT_REGION=$region VAULT_CLIENT_TIMEOUT=$((60 * slow))s

# With two regions: from now on, all functions are about this one.
use_region() {
  export AWS_REGION=$1 AWS_DEFAULT_REGION=$1
  region=$1 lb=lb.$1.$zone balancer=lb.$1.$zone
  case $1 in
    us-east-1) nodes='vault-1 vault-2 vault-3' bucket=$first_bucket machines=~/vault-infrastructure ;;
    us-west-2) nodes='west-1 west-2 west-3' bucket=$second_bucket machines=~/vault-dr ;;
  esac
}
# After a failover, procedures and jobs are about the region that serves.
[ ! -s $copies/serving ] || use_region "$(cat $copies/serving)"

set -o pipefail
umask 077
mkdir -p ~/runbook/"${1:-shell}" $copies
cd ~/runbook/"${1:-shell}" || return
find . -type f -mmin +720 -delete      # files of an earlier incident

# What a node says: leader, standby, sealed, empty, removed, failing or silent. Or its certificate has
# expired, or is untrusted: then curl ends with 60.
state() {
  case $(curl -s -m 3 -o /dev/null -w '%{http_code} %{ssl_verify_result}' --cacert "$VAULT_CACERT" "https://$1:8200/v1/sys/health" || echo " $?") in
    200*) echo leader ;; 429* | 47?*) echo standby ;; 503*) echo sealed ;; 501*) echo empty ;;
    530*) echo removed ;; '000 10 '*) echo expired ;; *' 60') echo untrusted ;; 000*) echo silent ;; *) echo failing ;;
  esac
}
states() { local node; for node in $nodes; do echo "$node $(state "$node")"; done; }
is() { [[ "$(state "$1")" =~ ^($2)$ ]]; }

# wait_for 60 is vault-1 leader
wait_for() {
  local end=$((SECONDS + $1 * slow))
  until "${@:2}"; do
    [ $SECONDS -lt $end ] || { echo "STOP: waited $(($1 * slow)) s for: ${*:2}"; states; return 1; }
    sleep 0.2
  done
}

# Sends what follows to the node that leads.
use_leader() { wait_for 60 find_leader && export VAULT_ADDR=https://$leader:8200 && echo "$leader leads"; }
find_leader() { for leader in $nodes; do ! is "$leader" leader || return 0; done; return 1; }
# Another node leads from now on. The old leader is in $old.
hand_over() { old=$leader; vault operator step-down; wait_for 60 another_leads && use_leader; }
another_leads() { find_leader && [ $leader != $old ]; }

# All nodes vote. Of three, one may fail; of five, two.
healthy() {
  local most=$((($(wc -w <<< "$nodes") - 1) / 2))
  [ "$(vault operator raft autopilot state 2>&1 | grep -cE "^(Healthy: +true|Failure Tolerance: +$most)\$")" = 2 ]
}

# One window at a time changes the cluster, or types the procedure $1. Prints the files of an earlier try: a
# procedure may go on from there.
lock() {
  [ -z "$window" ] || exec {window}>&-   # this window may have typed another procedure before
  exec {window}>> ~/runbook/.lock$1
  flock -n $window ||
    { echo "STOP: another window ${1:+types the procedure }${1:-changes the cluster}: $(cat ~/runbook/.lock$1)"; return 1; }
  echo "${PWD##*/} since $(date +%R), process $$, $(tty)" > ~/runbook/.lock$1
  local files; files=$(ls | paste -sd' '); echo "left from an earlier try: ${files:-nothing}"
}

# Reports the time at which a job succeeded. A gateway that is down does not make the job fail.
report_success() {
  echo "vault_$1_success_timestamp $(date +%s)" | curl -sf -m 5 --data-binary @- "$gateway/metrics/job/vault-$1" ||
    echo "$gateway does not answer, so an alert may come"
}

# Restarts the server of a node. Where people unseal the nodes, that takes three key shares.
restart_node() {
  on $1 sudo systemctl restart $unit && wait_for 60 is $1 'sealed|standby|leader' || return
  [ "$(seal_status $1 '.migration or .type == "shamir"')" = false ] || unseal $1
  wait_for 60 is $1 'standby|leader|failing'
}
# A node that restarts needs the KMS, unless people unseal it.
can_restart() {
  local node
  for node in $nodes; do [ "$(seal_status $node .type)" != shamir ] || return 0; done
  has_key
}

# Gives a node $version of $package, and waits until its server has it and all is well.
change_version() {
  install_version on $1 && restart_node $1 && sleep 10 && wait_for 90 healthy || return
  [ "$(version_of $1)" = "${version%-*}" ] && echo "$1 has $version" || { echo "STOP: $1 has $(version_of $1), not ${version%-*}"; return 1; }
}
# `install_version on vault-1` installs it there, `install_version` here. The configuration stays.
install_version() {
  "$@" sudo apt-get -qq update &&
    "$@" sudo apt-get -qq install -y --allow-downgrades -oDpkg::Options::=--force-confold $package=$version
}
version_of() { seal_status $1 .version; }
seal_status() { curl -s -m 3 --cacert "$VAULT_CACERT" "https://$1:8200/v1/sys/seal-status" | jq -r "$2"; }

write() { timeout 3 vault write secret/data/canary - <<< '{ "data": {} }' > /dev/null; }
# The log host for which a node waits with each request, such as 10.0.0.7:514. The log may also name
# one that answers again.
waits_for() {
  local host; host=$(on $1 "sudo journalctl -u $unit -n 200" |
    sed -nE 's/.*audit.*dial tcp ([0-9.]+:[0-9]+): (i\/o timeout|operation was canceled).*/\1/p' | tail -n 1)
  [ -n "$host" ] || return 0
  on $1 "timeout 2 bash -c '< /dev/tcp/${host/://}' 2> /dev/null"
  [ $? != 124 ] || echo $host
}

logged_in() { vault token lookup > /dev/null 2>&1; }
# The server refuses this token. Just after a restore it can refuse a good one too: so ask eight times.
unknown() { [[ $(VAULT_TOKEN=$1 vault token lookup 2>&1) = *'Code: 403'* ]]; }

on() { ssh -n -o ConnectTimeout=5 -o StrictHostKeyChecking=accept-new "$@"; }      # on vault-1 uptime

key_state() { aws kms describe-key --key-id "$1" --query KeyMetadata.KeyState --output text; }
has_key() {
  local state; state=$(key_state $seal_key)
  [ "$state" = Enabled ] || { echo "STOP: the KMS key $seal_key is ${state:-unknown}. See restore-key.md"; return 1; }
}

# What the cloud says of each machine, such as `vault-1 running i-0abc`.
machine_states() {
  aws ec2 describe-instances --filters "Name=tag:Name,Values=${nodes// /,}" --output text \
    --query 'Reservations[].Instances[].[Tags[?Key==`Name`]|[0].Value,State.Name,InstanceId]'
}
# Starts those that are stopped.
start_machines() {
  local stopped node
  stopped=$(machine_states | grep -w stopped) || { echo 'no machine is stopped'; return 1; }
  aws ec2 start-instances --instance-ids $(cut -f 3 <<< "$stopped") > /dev/null || return
  for node in $(cut -f 1 <<< "$stopped"); do wait_for 300 on $node true 2> /dev/null || return; done
}
# The nodes that may still have their data, in $left. A silent node has lost it only if its machine was
# terminated. AWS lists such a machine for an hour; later a person writes the node into $gone.
gone=
find_left() {
  local listed node found unknown=
  listed=$(machine_states) && left= || return
  for node in $nodes; do
    case $(state $node) in
      empty) continue ;;
      silent)
        [[ " $gone " != *" $node "* ]] || continue
        found=$(grep "^$node"$'\t' <<< "$listed") || { unknown="$unknown $node"; continue; }
        grep -qvE 'terminated|shutting-down' <<< "$found" || continue ;;
    esac
    left="$left $node"
  done
  [ -z "$unknown" ] ||
    { echo "STOP: AWS does not list$unknown. Is this the right account, region and Name tag? If the console says that they were terminated, type gone='${unknown# }' and the step again"; return 1; }
}
# These nodes alone cannot elect a leader.
are_few() {
  [ $(($# * 2)) -lt $(wc -w <<< "$nodes") ] || { echo 'STOP: most nodes still have their data. See start-nodes.md'; return 1; }
}
# New machines with empty disks in the place of these nodes. What was on their disks is gone.
replace_machines() {
  local node each plan others targets=()
  [ $# != 0 ] || { echo 'no machine has to be replaced'; return 1; }
  for node; do
    for each in $replaced; do targets+=("-replace=${each}[\"$node\"]"); done
    for each in $replaced $follows; do targets+=("-target=${each}[\"$node\"]"); done
  done
  plan=$(terraform -chdir="$machines" plan -no-color -input=false -out=replace.plan "${targets[@]}") || { echo "$plan"; return 1; }
  # Each change has a line, such as `# aws_instance.vault["vault-1"] will be replaced, as requested`.
  others=$(grep -E '^ *# .* (updated|replaced|destroyed)' <<< "$plan" | grep -vF "$(printf '["%s"]\n' "$@")") || :
  [ -z "$others" ] && grep '^Plan: [1-9]' <<< "$plan" ||
    { echo "${others:-$plan}"; echo "STOP: terraform has to replace $*, and nothing else. Nothing was changed. Ask the owner of $machines to apply or undo the other changes first"; return 1; }
  terraform -chdir="$machines" apply replace.plan || return
  for node; do
    ssh-keygen -R "$node" &> /dev/null || :      # the new machine has another host key
    wait_for 300 is "$node" 'empty|sealed|standby' || return
  done
}
# These nodes keep their data, and forget all others. One of them leads when they are started.
forget_others() {
  local node peers
  peers=$(jq -nc '[$ARGS.positional[] | { id: ., address: "\(.):8201", non_voter: false }]' --args "$@")
  for node; do
    on $node "sudo systemctl stop $unit
      [ -e $data.copy ] || { sudo rm -rf $data.part && sudo cp -a $data $data.part && sudo mv $data.part $data.copy; } ||
        { sudo rm -rf $data.part; echo 'STOP: $node has no room for a copy of $data. Make some, and type the step again'; exit 1; }
      echo '$peers' | sudo -u $unit tee $data/raft/peers.json" || return
  done
}
join_node() {
  VAULT_ADDR=https://$1:8200 vault operator raft join -leader-ca-cert=@"$VAULT_CACERT" "https://$leader:8200" > /dev/null || return
  [ "$(seal_status $1 .type)" != shamir ] || unseal $1
}

# Cuts clients off from all nodes, and lets them in again. After a reload, clients could still write
# through connections that are open.
close_balancer() {
  on $lb 'cd /etc/haproxy && { [ -e open.cfg ] || sudo cp -p haproxy.cfg open.cfg; } &&
    sudo sed -i "/^\s*server .*:8200/{/ disabled/!s/$/ disabled/}" haproxy.cfg' && on $lb sudo systemctl restart haproxy &&
    wait_for 30 eight_times is $balancer silent && echo "$balancer is closed"
}
open_balancer() {
  on $lb 'cd /etc/haproxy && { [ ! -e open.cfg ] || sudo mv open.cfg haproxy.cfg; } && sudo systemctl reload haproxy' &&
    wait_for 30 eight_times is $balancer leader && echo "$balancer is open"
}
# After a reload HAProxy takes every node for well until its first check.
eight_times() { for _ in {1..8}; do "$@" || return; done; }

# --- Two regions ---

# No node and no balancer of a region answers, not even with a wrong certificate.
is_gone() (
  use_region "$1"
  known=$(getent hosts $nodes $balancer) ||
    { echo "STOP: write the addresses of $nodes $balancer into /etc/hosts. This host knows only these:" $known; return 1; }
  alive=$(for node in $nodes $balancer; do ! curl -sk -m 3 -o /dev/null "https://$node:8200/v1/sys/health" || echo $node & done; wait)
  [ -z "$alive" ] && echo "$1 is gone" || { echo "STOP: $1 is alive:" $alive; return 1; }
)
address_of() {
  dig +short +time=2 +tries=2 "$1" | grep -E '^[0-9.]+$' || { echo "STOP: DNS has no address of $1"; return 1; }
}
# DNS leads clients to this region. Those that obey it come within $1 seconds.
lead_clients_here() {
  local address id
  address=$(address_of $balancer) || { echo "$address"; return 1; }
  id=${zone_id:-$(aws route53 list-hosted-zones-by-name --dns-name $zone --query "HostedZones[?Name=='$zone.'].Id" --output text)} || return
  [ "$(wc -w <<< "$id")" = 1 ] ||
    { echo "STOP: Route 53 has these zones $zone: ${id:-none}. Type zone_id= with the one that clients ask, and the step again"; return 1; }
  aws route53 change-resource-record-sets --hosted-zone-id "$id" --change-batch '{ "Changes": [{
      "Action": "UPSERT", "ResourceRecordSet": { "Name": "'$public_name'", "Type": "A", "TTL": '$1',
        "ResourceRecords": [{ "Value": "'$address'" }] } }] }' > /dev/null &&
    wait_for 120 leads_to "$address" && echo "$public_name leads to $region"
}
leads_to() { [ "$(address_of $public_name)" = "$1" ]; }
# New machines with the data of backup.snap. What is on the machines of this region is gone.
rebuild_nodes() {
  local first=${nodes%% *} node
  replace_machines $nodes && export VAULT_ADDR=https://$first:8200 &&
    vault operator init -recovery-shares=1 -recovery-threshold=1 -format=json > init.json &&
    wait_for 60 is $first leader && nodes_can_read &&
    VAULT_TOKEN=$(jq -r .root_token init.json) vault operator raft snapshot restore backup.snap &&
    wait_for 60 logged_in && on $first sudo systemctl restart $unit && use_leader || return
  for node in ${nodes#* }; do wait_for 60 join_node $node || return; done
  wait_for 120 healthy && rm init.json && echo "$region has the data of the backup"
}

# --- Database logins that Vault makes ---

forgotten="shobj_description(pg_roles.oid, 'pg_authid') = 'forgotten by Vault'"
sql() { PGCONNECT_TIMEOUT=10 psql "$db" -AXqt -v ON_ERROR_STOP=1 <<< "$1"; }

# Before a restore: otherwise the restored server takes each login for expired that was renewed since
# the backup, and deletes it.
lock_database() {
  [ -n "$db" ] || return 0
  [ "$(sql 'SELECT current_user')" != $db_admin ] || { echo "STOP: db= in lib.sh needs another user than $db_admin"; return 1; }
  sql "ALTER ROLE $db_admin NOLOGIN; SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '$db_admin'" > /dev/null &&
    echo "$db_admin is locked out of the database"
}
# Vault gets a new password: it may have lost the last one, and an old server must not come back with it.
unlock_database() {
  local password
  [ -n "$db" ] || return 0
  password=$(openssl rand -hex 24) && sql "ALTER ROLE $db_admin LOGIN PASSWORD '$password'" &&
    vault write $db_config password=$password > /dev/null && echo "$db_admin can use the database"
}
# After a restore: Vault forgets its old leases, and their logins live for one more day.
forget_logins() {
  [ -n "$db" ] || return 0
  vault lease revoke -force -prefix "${db_config%%/config/*}/creds" > /dev/null &&
    sql "SELECT format('ALTER ROLE %I VALID UNTIL %L', rolname, now() + '1 day'), format('COMMENT ON ROLE %I IS %L', rolname, 'forgotten by Vault')
      FROM pg_roles WHERE rolname LIKE 'v-%' \gexec" && unlock_database &&
    sql "SELECT count(*) || ' old logins live for one more day' FROM pg_roles WHERE $forgotten"
}

# --- Backups ---

# All that are stored, the newest last. With a time, only those before it: 20260102-143000
list_backups() {
  aws s3api list-objects-v2 --bucket $bucket --query 'Contents[].Key' --output text | tr '\t' '\n' |
    sed -nE 's/^(manual\/)?vault-[a-z]+-([0-9]{8}-[0-9]{6})\.snap(\.gpg)?$/\2 &/p' | sort |
    awk -v before="${1:-9}" '$1 < before { print $2 }'
}

# A wrong clock would delete good backups. S3 has its own: it knows when it got this one.
is_clock_right() {
  local got wrong
  got=$(aws s3api head-object --bucket $bucket --key "$1" --query LastModified --output text) || return
  wrong=$((EPOCHSECONDS - $(date -d "$got" +%s)))
  [ ${wrong#-} -lt 3600 ] || { echo "STOP: the clock of this host says $(date -u), but S3 got $1 at $got"; return 1; }
}

# The time so many days ago, as backups are named: ago 7 prints 20251226-143000
ago() { TZ=UTC printf '%(%Y%m%d-%H%M%S)T' $((EPOCHSECONDS - $1 * 86400)); }

# Deletes old scheduled backups. All of them stay for 7 days, the first one of each day for 90 days, and
# the first one of each month for a year.
delete_old_backups() {
  local copy old week
  week=$(ago 7) || return
  for copy in "$copies"/*.snap; do
    [[ $copy > $copies/$week.snap ]] && break
    rm "$copy"
  done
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

# Gets a stored backup as backup.snap, and checks it.
fetch_backup() {
  local sum
  [ -n "$1" ] || { echo "STOP: $bucket has no backup"; return 1; }
  rm -f stored backup.snap
  aws s3 cp --only-show-errors "s3://$bucket/$1" stored &&
    read -r sum written < <(aws s3api head-object --bucket $bucket --key "$1" --query 'Metadata.[sha256,version]' --output text) &&
    sha256sum --check <<< "$sum  stored" || { echo "STOP: $1 is not the file that was saved"; return 1; }
  case $1 in
    *.gpg) gpg --batch --output backup.snap --decrypt stored ;;
    *) mv stored backup.snap ;;
  esac && check_snapshot backup.snap && nodes_can_read
}

# No node may be older than the version that wrote the backup: it may say that the restore went well,
# and then never lead.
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
    ! is_older "$1" "$newest" || echo "WARNING: the backup does not say which version wrote it. It may be $newest, and $2 has $1. If no node leads after the restore, install $newest"
    return 0
  fi
  ! is_older "$1" "$written" || { echo "STOP: version $written wrote the backup, and $2 has only $1"; return 1; }
}
is_older() { [ "$1" != "$2" ] && [ "$(printf '%s\n' "$1" "$2" | sort -V | head -n 1)" = "$1" ]; }

# Is the file whole? Is its KMS key enabled?
check_snapshot() {
  local keys key
  rm -rf parts; mkdir parts
  tar -xzmf "$1" -C parts && (cd parts && sha256sum --quiet --check SHA256SUMS && [ -s SHA256SUMS.sealed ]) ||
    { df -h .; echo "STOP: $1 is damaged, or this disk is full"; return 1; }
  # A key with `mrk-` has replicas: here the one of this region counts.
  keys=$(grep -aoE 'arn:aws:kms:[a-z0-9-]+:[0-9]+:key/(mrk-[0-9a-f]{32}|[0-9a-f-]{36})' parts/state.bin |
    sed "s/:kms:[a-z0-9-]*:\(.*mrk\)/:kms:$region:\1/" | sort -u)
  rm -r parts
  for key in $keys; do
    [ "$(key_state "$key")" = Enabled ] || { echo "STOP: nobody can open $1 without the KMS key $key"; return 1; }
  done
  echo "$1 is good"
}

# --- A server on this host that shows what is in a backup ---

in_sandbox() { VAULT_ADDR=http://127.0.0.1:8300 "$@"; }
sandbox_status() { curl -s -o /dev/null -w '%{http_code}' http://127.0.0.1:8300/v1/sys/health; }
sandbox_is() { [ "$(sandbox_status)" = "$1" ]; }

# Opens backup.snap. It takes about 10 s. The seal is that of the nodes.
open_sandbox() {
  can_read "$(vault version | grep -oE '[0-9]+\.[0-9]+\.[0-9]+' | head -n 1)" 'this host' || return
  # The backup has the audit device of the nodes. A server that cannot write its audit log seals itself.
  [ -w /var/log/vault ] || sudo install -d -o "$(id -un)" /var/log/vault || return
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
    on "$leader" "sudo sed -n '/^plugin_directory/p; /^\(seal\|plugin\) /,/^}/p' /etc/vault.d/vault.hcl"
  } > sandbox.hcl || return
  vault server -config=sandbox.hcl > sandbox.log 2>&1 & echo $! > sandbox.pid
  wait_for 30 sandbox_is 501 &&
    in_sandbox vault operator init -recovery-shares=1 -recovery-threshold=1 -format=json > sandbox.json &&
    wait_for 30 sandbox_is 200 &&
    VAULT_TOKEN=$(jq -r .root_token sandbox.json) in_sandbox vault operator raft snapshot restore backup.snap &&
    wait_for 60 in_sandbox eight_times unknown "$(jq -r .root_token sandbox.json)" && echo 'the backup is open'
}
# It has every secret: do not leave it open.
close_sandbox() {
  [ ! -e sandbox.pid ] || kill $(cat sandbox.pid) 2> /dev/null
  wait_for 10 sandbox_is 000 && rm -rf sandbox sandbox.hcl sandbox.json sandbox.pid
}

# --- Key shares ---

# Prints three of them: of AWSCURRENT, or of the time of a backup, such as generation-3.
three_shares() {
  aws secretsmanager get-secret-value --secret-id vault-recovery-keys --version-stage "$1" \
    --query SecretString --output text | jq -r '.shares[:3][]'
}

# Unseals a node with them. `vault operator unseal` takes no key from a pipe; the API does.
unseal() {
  local node=$1 share migrate
  call() { curl -s -m 10 --cacert "$VAULT_CACERT" -X PUT "https://$node:8200/v1/sys/unseal" -d @-; }
  migrate=$(seal_status $node '.migration // false')
  call <<< '{ "reset": true }' > /dev/null
  for share in $(three_shares AWSCURRENT); do
    jq -R "{ key: ., migrate: $migrate }" <<< "$share" | call | jq -c '.errors // .progress'
  done
}

# Prints a new root token. The command line of OpenBao cannot make one without a token; the API can.
make_root_token() {
  local begun made share
  call() { curl -s -m 10 --cacert "$VAULT_CACERT" -X "$1" "$VAULT_ADDR/v1/sys/generate-root/$2" -d @-; }
  call DELETE attempt < /dev/null
  begun=$(call PUT attempt <<< '{}')
  for share in $(three_shares "$1"); do
    made=$(jq -R --argjson begun "$begun" '{ key: ., nonce: $begun.nonce }' <<< "$share" | call PUT update)
  done
  [ "$(jq .complete <<< "$made")" = true ] || { jq -c .errors <<< "$made" >&2; return 1; }
  # The answer is the token XOR the one-time password.
  jq -rs '.[0].encoded_token, .[1].otp' <<< "$made $begun" | python3 -c 'import base64
print("".join(chr(a ^ b) for a, b in zip(base64.b64decode(input() + "=="), input().encode())))'
}
