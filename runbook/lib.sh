# Shared by all procedures. Copy this directory to ~/runbook on the operator's host.
# The shell is bash. `vault` is the CLI of HashiCorp Vault or of OpenBao.
# A procedure sources this file with its own name, and gets the working directory ~/runbook/NAME.
# shellcheck disable=SC2086,SC2046,SC2013,SC2207 # Lists of nodes, keys and IDs are split into words on purpose.
# shellcheck disable=SC2034,SC2154 # Procedures read variables of this file, and set some for it.
# shellcheck disable=SC2016,SC2012 # Backticks are JMESPath; the output of ls is only shown.

# Site settings: change these lines.
nodes=${VAULT_NODES:-vault-1 vault-2 vault-3}
node_ids=${VAULT_NODE_IDS:-}           # where node_id is not the host name: vault-1=node1 vault-2=node2
first_nodes=$nodes second_nodes='west-1 west-2 west-3'  # with two regions
scheme=${VAULT_NODE_SCHEME:-https}     # of the nodes; http with tls_disable
port=${VAULT_NODE_PORT:-8200}
cluster_port=${VAULT_CLUSTER_PORT:-8201}
public_address=${VAULT_PUBLIC_ADDR:-https://vault.example.com:8200}
lb=${VAULT_BALANCER_HOST:-lb}          # SSH host name of the load balancer
region=us-east-1
bucket=${VAULT_BACKUP_BUCKET:-example-vault-backups}
first_bucket=$bucket second_bucket=${bucket:0:60}-dr   # with two regions
seal_key=${VAULT_KMS_ALIAS:-alias/vault-unseal}
backup_key=alias/vault-backup-key
terraform_dir=~/vault-infrastructure   # the Terraform configuration of the hosts
# Terraform resources of a node. {host} is its name, and {index} its position among all nodes, from 0.
replaced=${VAULT_TERRAFORM_ADDRESS:-'aws_instance.vault["{host}"]'}   # add its volume, if the data has its own
follows=                               # dependent resources, such as 'aws_route53_record.vault["{host}"]'
unit=${VAULT_UNIT:-vault}              # systemd service on the nodes
service_user=${VAULT_SERVICE_USER:-vault}
data=${VAULT_DATA_DIR:-/opt/vault/data}   # `path` of the storage stanza
server_config=${VAULT_SERVER_CONFIG:-/etc/vault.d/vault.hcl}
cert_file=${VAULT_CERT_FILE:-/etc/vault.d/tls/cert.pem}
key_file=${VAULT_KEY_FILE:-/etc/vault.d/tls/key.pem}
audit_log=${VAULT_AUDIT_LOG:-/var/log/vault/audit.log}
program=${VAULT_PROGRAM:-}             # path of the CLI, if it is not `vault` in the PATH
gateway=http://pushgateway:9091        # the Pushgateway for the success metrics of jobs
copies=/var/vault/backups              # local copies of recent backups
audit=/var/vault/audit                 # the audit logs that the nodes forward to this host
db=${db:-}                             # psql URL of the database with dynamic credentials: postgresql://admin@db/app. Empty: none
db_admin=vault                         # the database user with which Vault creates credentials
db_config=database/config/app          # Vault's connection to that database
restorers=                             # GPG recipient who may restore; empty: backups are not encrypted with GPG
export VAULT_CACERT=${VAULT_CA_FILE:-/etc/vault.d/tls/ca.pem}
zone=                                  # the Route 53 hosted zone; empty: the domain of the public address
zone_id=                               # its ID, if another zone has the same name
slow=1                                 # multiplies all timeouts; use 10 for snapshots of several gigabytes

public_name=${public_address#*://} public_name=${public_name%%[:/]*} balancer=$public_name
[ -n "$zone" ] || case $public_name in *.*.*) zone=${public_name#*.} ;; *) zone=$public_name ;; esac
[[ $scheme$public_address = *https* ]] || unset VAULT_CACERT

# The Raft ID of a node.
raft_id() { local each; for each in $node_ids $1=$1; do [ "${each%=*}" != "$1" ] || break; done; echo "${each#*=}"; }
# The URL of a node or of $balancer.
url_of() { if [ "$1" = "$balancer" ]; then echo "${public_address/$public_name/$1}"; else echo "$scheme://$1:$port"; fi; }
ask_vault() { curl -s ${VAULT_CACERT:+--cacert "$VAULT_CACERT"} "$@"; }
# An API request without a token. Options of curl may follow: api vault-1 sys/health -o /dev/null
api() { ask_vault -m 3 "$(url_of "$1")/v1/$2" "${@:3}"; }

# An earlier procedure may have selected another region. The AWS CLI prefers AWS_REGION.
export AWS_REGION=$region AWS_DEFAULT_REGION=$region VAULT_CLIENT_TIMEOUT=$((60 * slow))s

# With two regions: selects the region for all following commands.
use_region() {
  export AWS_REGION=$1 AWS_DEFAULT_REGION=$1
  region=$1 lb=lb.$1.$zone balancer=lb.$1.$zone
  case $1 in
    us-east-1) nodes=$first_nodes bucket=$first_bucket terraform_dir=~/vault-infrastructure ;;
    us-west-2) nodes=$second_nodes bucket=$second_bucket terraform_dir=~/vault-dr ;;
  esac
}
# After a failover, procedures and jobs use the active region.
[ ! -s $copies/serving ] || use_region "$(cat $copies/serving)"

set -o pipefail
umask 077
mkdir -p ~/runbook/"${1:-shell}" $copies
[ -z "$program" ] || { mkdir -p ~/runbook/.bin && ln -sf $program ~/runbook/.bin/vault && PATH=~/runbook/.bin:$PATH; }
cd ~/runbook/"${1:-shell}" || return
find . -type f -mmin +720 -delete      # files of an earlier incident

# The state of a node, from sys/health: leader, standby, sealed, uninitialized, removed, failing or
# unreachable. For a TLS error (curl exits with 60): expired or untrusted.
state() {
  case $(api "$1" sys/health -o /dev/null -w '%{http_code} %{ssl_verify_result}' || echo " $?") in
    200*) echo leader ;; 429* | 47?*) echo standby ;; 503*) echo sealed ;; 501*) echo uninitialized ;;
    530*) echo removed ;; '000 10 '*) echo expired ;; *' 60') echo untrusted ;; 000*) echo unreachable ;; *) echo failing ;;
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

# Points VAULT_ADDR at a node, or at the leader.
use_node() { VAULT_ADDR=$(url_of $1); export VAULT_ADDR; }
use_leader() { wait_for 60 find_leader && use_node $leader && echo "$leader leads"; }
find_leader() { for leader in $nodes; do ! is "$leader" leader || return 0; done; return 1; }
# Transfers leadership to another node. Sets $old to the previous leader.
step_down() { old=$leader; vault operator step-down; wait_for 60 another_leads && use_leader; }
another_leads() { find_leader && [ $leader != $old ]; }

# Autopilot reports healthy, with full failure tolerance: one of three nodes, or two of five.
healthy() {
  local most=$((($(wc -w <<< "$nodes") - 1) / 2))
  [ "$(vault operator raft autopilot state 2>&1 | grep -cE "^(Healthy: +true|Failure Tolerance: +$most)\$")" = 2 ]
}

# Only one session at a time may change the cluster, or run the procedure $1. Prints the files of an
# earlier attempt, from which a procedure may resume.
lock() {
  [ -z "$window" ] || exec {window}>&-   # this session may hold the lock of an earlier procedure
  exec {window}>> ~/runbook/.lock$1
  flock -n $window ||
    { echo "STOP: another session is ${1:+running the procedure }${1:-changing the cluster}: $(cat ~/runbook/.lock$1)"; return 1; }
  echo "${PWD##*/} since $(date +%R), process $$, $(tty)" > ~/runbook/.lock$1
  local files; files=$(ls | paste -sd' '); echo "files of an earlier attempt: ${files:-none}"
}

# Pushes the time of a job's success. An unreachable Pushgateway does not fail the job.
report_success() {
  echo "vault_$1_success_timestamp $(date +%s)" | curl -sf -m 5 --data-binary @- "$gateway/metrics/job/vault-$1" ||
    echo "$gateway is unreachable, so an alert may fire"
}

# Restarts the server of a node. With a Shamir seal, also unseals it with three key shares.
restart_node() {
  on $1 sudo systemctl restart $unit && wait_for 60 is $1 'sealed|standby|leader' || return
  [ "$(seal_status $1 '.migration or .type == "shamir"')" = false ] || unseal $1
  wait_for 60 is $1 'standby|leader|failing'
}
# A restarted node needs the KMS, unless it has a Shamir seal.
can_restart() {
  local node
  for node in $nodes; do [ "$(seal_status $node .type)" != shamir ] || return 0; done
  has_key
}

# Installs $version of $package on a node, restarts it, and waits until the cluster is healthy.
change_version() {
  install_version on $1 && restart_node $1 && sleep 10 && wait_for 90 healthy || return
  [ "$(version_of $1)" = "${version%-*}" ] && echo "$1 has $version" || { echo "STOP: $1 has $(version_of $1), not ${version%-*}"; return 1; }
}
# `install_version on vault-1` installs on that node, `install_version` on this host. Keeps the configuration.
install_version() {
  "$@" sudo apt-get -qq update &&
    "$@" sudo apt-get -qq install -y --allow-downgrades -oDpkg::Options::=--force-confold $package=$version
}
version_of() { seal_status $1 .version; }
seal_status() { api $1 sys/seal-status | jq -r "$2"; }

write() { timeout 3 vault write secret/data/canary - <<< '{ "data": {} }' > /dev/null; }
# The log host on which a node blocks, such as 10.0.0.7:514. The log may name one that has recovered,
# so the connection is tested.
waits_for() {
  local host; host=$(on $1 "sudo journalctl -u $unit -n 200" |
    sed -nE 's/.*audit.*dial tcp ([0-9.]+:[0-9]+): (i\/o timeout|operation was canceled).*/\1/p' | tail -n 1)
  [ -n "$host" ] || return 0
  on $1 "timeout 2 bash -c '< /dev/tcp/${host/://}' 2> /dev/null" || [ $? != 124 ] || echo $host
}

logged_in() { vault token lookup > /dev/null 2>&1; }
# The server rejects this token. Just after a restore it may reject a valid one too, so use eight_times.
unknown() { [[ $(VAULT_TOKEN=$1 vault token lookup 2>&1) = *'Code: 403'* ]]; }

on() { ssh -n -o ConnectTimeout=5 -o StrictHostKeyChecking=accept-new "$@"; }      # on vault-1 uptime

key_state() { aws kms describe-key --key-id "$1" --query KeyMetadata.KeyState --output text; }
has_key() {
  local state; state=$(key_state $seal_key)
  [ "$state" = Enabled ] || { echo "STOP: the KMS key $seal_key is ${state:-unknown}. See restore-key.md"; return 1; }
}

# The EC2 state of each host, such as `vault-1 running i-0abc`.
host_states() {
  aws ec2 describe-instances --filters "Name=tag:Name,Values=${nodes// /,}" --output text \
    --query 'Reservations[].Instances[].[Tags[?Key==`Name`]|[0].Value,State.Name,InstanceId]'
}
# Starts the stopped hosts.
start_hosts() {
  local stopped node
  stopped=$(host_states | grep -w stopped) || { echo 'no host is stopped'; return 1; }
  aws ec2 start-instances --instance-ids $(cut -f 3 <<< "$stopped") > /dev/null || return
  for node in $(cut -f 1 <<< "$stopped"); do wait_for 300 on $node true 2> /dev/null || return; done
}
# Sets $left to the nodes that may still have their data. An unreachable node has lost it only if its
# instance was terminated. AWS lists such an instance for an hour; after that, add the node to $gone.
gone=
find_left() {
  local listed node found unknown=
  listed=$(host_states) && left= || return
  for node in $nodes; do
    case $(state $node) in
      uninitialized) continue ;;
      unreachable)
        [[ " $gone " != *" $node "* ]] || continue
        found=$(grep "^$node"$'\t' <<< "$listed") || { unknown="$unknown $node"; continue; }
        grep -qvE 'terminated|shutting-down' <<< "$found" || continue ;;
    esac
    left="$left $node"
  done
  [ -z "$unknown" ] ||
    { echo "STOP: AWS does not list$unknown. Is this the right account, region and Name tag? If the console shows them as terminated, set gone='${unknown# }' and repeat the step"; return 1; }
}
# These nodes are too few for a quorum.
are_few() {
  [ $(($# * 2)) -lt $(wc -w <<< "$nodes") ] || { echo 'STOP: most nodes still have their data. See start-nodes.md'; return 1; }
}
# The Terraform addresses of a node, one in each line: `resources vault-1 "$replaced"`.
resources() {
  local index; index=$(($(xargs -n 1 <<< "$first_nodes $second_nodes" | grep -nxF "$1" | cut -d : -f 1) - 1))
  tr ' ' '\n' <<< "$2" | sed "/^$/d; s/{host}/$1/; s/{index}/$index/"
}
# Replaces the hosts of these nodes with new ones. This destroys their disks.
replace_hosts() {
  local node each plan others targets=()
  [ $# != 0 ] || { echo 'no host has to be replaced'; return 1; }
  for node; do
    while read -r each; do targets+=("-replace=$each"); done < <(resources "$node" "$replaced")
    while read -r each; do targets+=("-target=$each"); done < <(resources "$node" "$replaced $follows")
  done
  plan=$(terraform -chdir="$terraform_dir" plan -no-color -input=false -out=replace.plan "${targets[@]}") || { echo "$plan"; return 1; }
  # Each change has a line, such as `# aws_instance.vault["vault-1"] will be replaced, as requested`.
  others=$(grep -E '^ *# .* (updated|replaced|destroyed)' <<< "$plan" | grep -vF "$(for node; do resources "$node" '["{host}"] [{index}]'" $replaced $follows"; done)") || :
  [ -z "$others" ] && grep '^Plan: [1-9]' <<< "$plan" ||
    { echo "${others:-$plan}"; echo "STOP: terraform must replace $*, and nothing else. Nothing was changed. Ask the owner of $terraform_dir to apply or undo the other changes first"; return 1; }
  terraform -chdir="$terraform_dir" apply replace.plan || return
  for node; do
    ssh-keygen -R "$node" &> /dev/null || :      # the new host has a new SSH host key
    wait_for 300 is "$node" 'uninitialized|sealed|standby' || return
  done
}
# Stops these nodes, copies their data, and writes a peers.json with only them. They elect a leader on start.
write_peers() {
  local node peers
  peers=$(for node; do jq -n --arg id $(raft_id $node) --arg address $node:$cluster_port '{ $id, $address, non_voter: false }'; done | jq -sc .)
  for node; do
    on $node "sudo systemctl stop $unit
      [ -e $data.copy ] || { sudo rm -rf $data.part && sudo cp -a $data $data.part && sudo mv $data.part $data.copy; } ||
        { sudo rm -rf $data.part; echo 'STOP: $node has no room for a copy of $data. Free some space, and repeat the step'; exit 1; }
      echo '$peers' | sudo -u $service_user tee $data/raft/peers.json" || return
  done
}
join_node() {
  VAULT_ADDR=$(url_of $1) vault operator raft join ${VAULT_CACERT:+"-leader-ca-cert=@$VAULT_CACERT"} "$(url_of $leader)" > /dev/null || return
  [ "$(seal_status $1 .type)" != shamir ] || unseal $1
}

# close_balancer blocks all client traffic, and open_balancer restores it. Closing needs a restart: after
# a reload, clients could still write through open connections.
close_balancer() {
  on $lb 'cd /etc/haproxy && { [ -e open.cfg ] || sudo cp -p haproxy.cfg open.cfg; } &&
    sudo sed -i "/^\s*server .*:'$port'\b/{/ disabled/!s/$/ disabled/}" haproxy.cfg' && on $lb sudo systemctl restart haproxy &&
    wait_for 30 eight_times is $balancer unreachable && echo "$balancer is closed"
}
open_balancer() {
  on $lb 'cd /etc/haproxy && { [ ! -e open.cfg ] || sudo mv open.cfg haproxy.cfg; } && sudo systemctl reload haproxy' &&
    wait_for 30 eight_times is $balancer leader && echo "$balancer is open"
}
# After a reload, HAProxy treats every node as healthy until its first check.
eight_times() { for _ in {1..8}; do "$@" || return; done; }

# --- Two regions ---

# No node and no load balancer of a region responds, not even with an invalid certificate.
is_gone() (
  use_region "$1"
  known=$(getent hosts $nodes $balancer) ||
    { echo "STOP: write the addresses of $nodes $balancer into /etc/hosts. This host knows only these:" $known; return 1; }
  alive=$(for node in $nodes $balancer; do ! api $node sys/health -k -o /dev/null || echo $node & done; wait)
  [ -z "$alive" ] && echo "$1 is gone" || { echo "STOP: $1 is alive:" $alive; return 1; }
)
address_of() {
  dig +short +time=2 +tries=2 "$1" | grep -E '^[0-9.]+$' || { echo "STOP: DNS has no address of $1"; return 1; }
}
# Points the public DNS record at this region, with a TTL of $1 seconds.
point_dns_here() {
  local address id
  address=$(address_of $balancer) || { echo "$address"; return 1; }
  id=${zone_id:-$(aws route53 list-hosted-zones-by-name --dns-name $zone --query "HostedZones[?Name=='$zone.'].Id" --output text)} || return
  [ "$(wc -w <<< "$id")" = 1 ] ||
    { echo "STOP: Route 53 has these zones $zone: ${id:-none}. Set zone_id= to the one that clients use, and repeat the step"; return 1; }
  aws route53 change-resource-record-sets --hosted-zone-id "$id" --change-batch '{ "Changes": [{
      "Action": "UPSERT", "ResourceRecordSet": { "Name": "'$public_name'", "Type": "A", "TTL": '$1',
        "ResourceRecords": [{ "Value": "'$address'" }] } }] }' > /dev/null &&
    wait_for 120 resolves_to "$address" && echo "$public_name resolves to $region"
}
resolves_to() { [ "$(address_of $public_name)" = "$1" ]; }
# Replaces all hosts of this region, and restores backup.snap. This destroys their disks.
rebuild_nodes() {
  local first=${nodes%% *} node
  replace_hosts $nodes && use_node $first &&
    vault operator init -recovery-shares=1 -recovery-threshold=1 -format=json > init.json &&
    wait_for 60 is $first leader && nodes_can_read &&
    VAULT_TOKEN=$(jq -r .root_token init.json) vault operator raft snapshot restore backup.snap &&
    wait_for 60 logged_in && on $first sudo systemctl restart $unit && use_leader || return
  for node in ${nodes#* }; do wait_for 60 join_node $node || return; done
  wait_for 120 healthy && rm init.json && echo "$region has the data of the backup"
}

# --- Dynamic database credentials ---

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
  vault lease revoke -force -prefix "${db_config%%/config/*}/creds" > /dev/null &&
    sql "SELECT format('ALTER ROLE %I VALID UNTIL %L', rolname, now() + '1 day'), format('COMMENT ON ROLE %I IS %L', rolname, 'orphaned by Vault')
      FROM pg_roles WHERE rolname LIKE 'v-%' \gexec" && unlock_database &&
    sql "SELECT count(*) || ' orphaned credentials stay valid for one more day' FROM pg_roles WHERE $orphaned"
}

# --- Backups ---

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

# Downloads a backup as backup.snap, and verifies it.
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
  local keys key
  rm -rf parts; mkdir parts
  tar -xzmf "$1" -C parts && (cd parts && sha256sum --quiet --check SHA256SUMS && [ -s SHA256SUMS.sealed ]) ||
    { df -h .; echo "STOP: $1 is damaged, or this disk is full"; return 1; }
  # A multi-Region key (`mrk-`) has replicas. Check the one in this region.
  keys=$(grep -aoE 'arn:aws:kms:[a-z0-9-]+:[0-9]+:key/(mrk-[0-9a-f]{32}|[0-9a-f-]{36})' parts/state.bin |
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
    on "$leader" "sudo sed -n '/^plugin_directory/p; /^\(seal\|plugin\) /,/^}/p' $server_config"
  } > sandbox.hcl || return
  vault server -config=sandbox.hcl > sandbox.log 2>&1 & echo $! > sandbox.pid
  wait_for 30 sandbox_is 501 &&
    in_sandbox vault operator init -recovery-shares=1 -recovery-threshold=1 -format=json > sandbox.json &&
    wait_for 30 sandbox_is 200 &&
    VAULT_TOKEN=$(jq -r .root_token sandbox.json) in_sandbox vault operator raft snapshot restore backup.snap &&
    wait_for 60 in_sandbox eight_times unknown "$(jq -r .root_token sandbox.json)" && echo 'the backup is restored'
}
# It contains every secret: do not leave it running.
close_sandbox() {
  [ ! -e sandbox.pid ] || kill $(cat sandbox.pid) 2> /dev/null
  wait_for 10 sandbox_is 000 && rm -rf sandbox sandbox.hcl sandbox.json sandbox.pid
}

# --- Key shares ---

# Prints three key shares, or as many as the stored `threshold`: of AWSCURRENT, or from the time of a backup, such as generation-3.
three_shares() {
  aws secretsmanager get-secret-value --secret-id vault-recovery-keys --version-stage "$1" \
    --query SecretString --output text | jq -r '.shares[:.threshold // 3][]'
}

# Unseals a node through the API, because `vault operator unseal` reads no key from a pipe.
unseal() {
  local node=$1 share migrate
  call() { api $node sys/unseal -m 10 -X PUT -d @-; }
  migrate=$(seal_status $node '.migration // false')
  call <<< '{ "reset": true }' > /dev/null
  for share in $(three_shares AWSCURRENT); do
    jq -R "{ key: ., migrate: $migrate }" <<< "$share" | call | jq -c '.errors // .progress'
  done
}

# Prints a new root token. Uses the API, because the OpenBao CLI needs a token for this.
make_root_token() {
  local begun made share
  call() { ask_vault -m 10 -X "$1" "$VAULT_ADDR/v1/sys/generate-root/$2" -d @-; }
  call DELETE attempt < /dev/null
  begun=$(call PUT attempt <<< '{}')
  for share in $(three_shares "$1"); do
    made=$(jq -R --argjson begun "$begun" '{ key: ., nonce: $begun.nonce }' <<< "$share" | call PUT update)
  done
  [ "$(jq .complete <<< "$made")" = true ] || { jq -c .errors <<< "$made" >&2; return 1; }
  # The response is the token XOR the one-time password.
  jq -rs '.[0].encoded_token, .[1].otp' <<< "$made $begun" | python3 -c 'import base64
print("".join(chr(a ^ b) for a, b in zip(base64.b64decode(input() + "=="), input().encode())))'
}
