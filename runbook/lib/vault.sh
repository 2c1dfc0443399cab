# The state of the nodes, and what is done to them in the same way on each platform.

ask_vault() { curl -s ${VAULT_CACERT:+--cacert "$VAULT_CACERT"} "$@"; }
# An API request without a token. Options of curl may follow: api vault-1 sys/health -o /dev/null
api() { ask_vault -m 3 "$(url_of "$1")/v1/$2" "${@:3}"; }

# The HTTP status of sys/health and curl's result of the TLS check. If curl fails, also its exit status.
ask_health() { api "$1" sys/health -o /dev/null -w '%{http_code} %{ssl_verify_result}' || echo " $?"; }
# The state of a node, from sys/health: leader, standby, sealed, uninitialized, removed, failing or
# unreachable. For a TLS error (curl exits with 60): expired or untrusted.
state() {
  case $(health_status "$1") in
    200*) echo leader ;; 429* | 47?*) echo standby ;; 503*) echo sealed ;; 501*) echo uninitialized ;;
    530*) echo removed ;; '000 10 '*) echo expired ;; *' 60') echo untrusted ;; 000*) echo unreachable ;; *) echo failing ;;
  esac
}
# The state of each node. A warning about two clusters goes to stderr, because procedures read the lines.
states() {
  local node found serving=
  for node in $nodes; do
    found=$(state "$node"); echo "$node $found"
    [[ ! $found =~ leader|standby ]] || serving="$serving $node"
  done
  is_one_cluster $serving || echo "WARNING: $(describe_clusters)" >&2
}
is() { [[ "$(state "$1")" =~ ^($2)$ ]]; }

# A server installs a snapshot, or loads its identity entities as the new leader. That can take minutes.
# It is healthy, but `sealed` or `unreachable` meanwhile. Only its log shows this, from the level `info`.
# A transfer repeats its progress line every 10 s. `failed to take snapshot` is routine, and ends nothing.
is_loading() {
  local begins='post-unseal setup starting|applying snapshot|creating new snapshot|snapshot network transfer progress'
  local ends='post-unseal setup (complete|failed)|Installed remote snapshot|restored user snapshot|server started'
  ends+='|failed to (create|copy|receive whole|finalize|restore) snapshot'
  [[ $(node_log $1 500 2> /dev/null | grep -E "$begins|$ends" | tail -n 1) =~ $begins ]] && server_runs $1
}
# The second look is for a node that has finished loading in between.
needs_restart() {
  is $1 'unreachable|sealed' || return
  ! is_loading $1 || { echo "$1 is loading its data, and is not restarted"; return 1; }
  is $1 'unreachable|sealed'
}
# After each snapshot, a node needs the log entries since its start. If the leader has dropped them, it sends another.
joins_endlessly() {
  node_log $1 5000 2> /dev/null | awk '/server started/ { n = 0 } /Installed remote snapshot/ { n++ } END { exit n < 3 }'
}
makes_progress() { is_loading $1 && ! joins_endlessly $1; }
# The nodes that have none of these states, and load no data either: nodes_not 'leader|standby'
nodes_not() { local node; for node in $nodes; do is $node "$1" || makes_progress $node || is $node "$1" || echo $node; done; }
# All nodes are asked at once, so lost hosts cost one timeout together.
some_node_loads() { local node; [ -n "$(for node in $nodes; do { ! makes_progress $node || echo $node; } & done)" ]; }
no_node_loads() { ! some_node_loads; }
name_endless_joins() (
  for node in $nodes; do
    { ! joins_endlessly $node || echo "$node gets one snapshot after the other, and does not catch up. See raise-trailing-logs.md"; } &
  done | sort
)

# Prints a line such as `vault-1 CLUSTER_ID leader` for each of these nodes that serves. A sealed node
# reports no ID. All are asked at once, so hung nodes cost 2 s together.
read_clusters() (
  for node; do
    {
      health=$(api $node sys/health -m 2) && [[ $health =~ \"cluster_id\":\ *\"([^\"]+) ]] || exit 0
      id=${BASH_REMATCH[1]}
      if [[ $health =~ \"standby\":\ *false ]]; then echo $node $id leader; else echo $node $id standby; fi
    } &
  done | sort
)
# The Raft IDs of a leader's peers, one in each line. Fails if it rejects your token.
peers_of() {
  VAULT_ADDR=$(url_of $1) VAULT_CLIENT_TIMEOUT=2s VAULT_MAX_RETRIES=0 vault operator raft list-peers -format=json 2> /dev/null |
    jq -er '.data.config.servers[].node_id' | sort
}
# These nodes show no sign of a second cluster. Sets $clusters to the lines of read_clusters.
# The ID is part of a backup, so a restored copy has it too. A former leader that has not noticed the
# election also looks like a second cluster. But it has the same Raft peers as the new one.
is_one_cluster() {
  local leaders node peers
  clusters=$(read_clusters "$@")
  [ "$(cut -d ' ' -f 2 <<< "$clusters" | sort -u | wc -l)" = 1 ] || return 1
  leaders=$(awk '$3 == "leader" { print $1 }' <<< "$clusters")
  [[ $leaders = *$'\n'* ]] || return 0
  peers=$(peers_of ${leaders%%$'\n'*}) || return 1
  for node in ${leaders#*$'\n'}; do [ "$(peers_of $node)" = "$peers" ] || return 1; done
}
describe_clusters() { echo "the nodes belong to more than one cluster. See two-clusters.md"$'\n'"$clusters"; }
# A former leader steps down within seconds, and so long a standby needs to follow a restore.
require_one_cluster() {
  local end=$((SECONDS + 5 * slow))
  until is_one_cluster $nodes; do
    [ $SECONDS -lt $end ] || { echo "STOP: $(describe_clusters)"; return 1; }
    sleep 0.5
  done
}

# Points VAULT_ADDR at a node, or at the leader.
use_node() { VAULT_ADDR=$(url_of $1); export VAULT_ADDR; }
use_leader() { wait_for 60 find_leader && use_node $leader && echo "$leader leads"; }
find_leader() { for leader in $nodes; do ! is "$leader" leader || return 0; done; return 1; }
is_single() { [ "$(wc -w <<< "$nodes")" = 1 ]; }
# For a procedure that would stop the only node. $1 says what to do instead.
has_peers() { ! is_single || { echo "STOP: $nodes is the only node. $1"; return 1; }; }
# Transfers leadership to another node, if there is one. Sets $old to the previous leader.
step_down() {
  old=$leader
  ! is_single || { use_leader; return; }
  vault operator step-down; wait_for 60 another_leads && use_leader
}
# For what a node does only when it becomes the leader. A single node has to restart for that.
renew_leader() { { ! is_single || restart_node $leader; } && step_down; }
another_leads() { find_leader && [ $leader != $old ]; }

# Autopilot reports healthy, with full failure tolerance: none of one node, one of three, or two of five.
healthy() {
  local most=$((($(wc -w <<< "$nodes") - 1) / 2))
  [ "$(vault operator raft autopilot state 2>&1 | grep -cE "^(Healthy: +true|Failure Tolerance: +$most)\$")" = 2 ]
}

# Restarts the server of a node. With a Shamir seal, also unseals it with three key shares.
restart_node() {
  restart_server $1 && wait_for 60 is $1 'sealed|standby|leader' || return
  [ "$(seal_status $1 '.migration or .type == "shamir"')" = false ] || unseal $1
  wait_for 60 is $1 'standby|leader|failing'
}
# Uploads backup.snap to the server at $VAULT_ADDR: upload_snapshot 'vault-1 vault-2' -force
# By default, a server ends an upload after 30 s. Then the nodes of $1 get an hour, and it is sent again.
upload_snapshot() {
  local start=$SECONDS
  send() { VAULT_CLIENT_TIMEOUT=1h VAULT_MAX_RETRIES=0 vault operator raft snapshot restore "$@" backup.snap; }
  ! send "${@:2}" &> upload.log || { rm upload.log; return 0; }
  cat upload.log
  [[ -n $1 && $((SECONDS - start)) -ge 29 && $(< upload.log) =~ timeout|reset|broken\ pipe|closed\ network|EOF ]] ||
    { echo 'STOP: the server has not accepted the snapshot'; return 1; }
  echo "the upload was cut off after $((SECONDS - start)) s. Set http_read_timeout in the listener stanza, to save this time"
  allow_long_uploads $1 && send "${@:2}" || { echo 'STOP: the upload has failed again'; return 1; }
}
# Restarts these nodes with a long http_read_timeout. It lasts until their next restart: the file is changed back.
allow_long_uploads() {
  local node status undo='s| http_read_timeout = "1h" /\* restore \*/||'
  for node; do
    edit_config $node "$undo" || return   # of an interrupted attempt
    [[ $(read_config $node | grep -vE '^\s*(#|//)') != *http_read_timeout* ]] ||
      { echo "STOP: raise http_read_timeout in the configuration of $node, restart it, and repeat the step"; return 1; }
    edit_config $node 's|^\s*listener\s+"?tcp"?\s*\{|& http_read_timeout = "1h" /* restore */|' &&
      restart_node $node && use_leader   # the next node may have become the leader, and load its data
    status=$?
    edit_config $node "$undo" && [ $status = 0 ] || return
  done
}
join_node() {
  VAULT_ADDR=$(url_of $1) vault operator raft join ${VAULT_CACERT:+"-leader-ca-cert=@$VAULT_CACERT"} "$(peer_url_of $leader)" > /dev/null || return
  # With a Shamir seal, unsealing completes the join. Shares that arrive too early are dropped.
  [ "$(seal_status $1 .type)" != shamir ] || { unseal $1 && slow=1 wait_for 10 is $1 'standby|leader' > /dev/null; }
}
# Joins new hosts under the Raft IDs of removed peers, and waits until the cluster is healthy.
# HashiCorp Vault may replay the old removal from the Raft log, and take it for its own. That depends
# on timing and is permanent, so such a host is replaced again, at most twice.
join_replacements() {
  local node removed attempt
  for attempt in 1 2 3; do
    for node; do wait_for 60 joins_or_is_removed $node || return; done
    wait_for 120 is_healthy_or_removed "$@" || return
    [ -n "$removed" ] || return 0
    echo "replayed its own removal:" $removed
    [ $attempt != 3 ] || return 1
    for node in $removed; do use_leader && vault operator raft remove-peer $(raft_id $node) || return; done
    replace_hosts $removed && set -- $removed || return
  done
}
joins_or_is_removed() { is $1 removed || join_node $1; }
is_healthy_or_removed() {
  removed=$(for node; do ! is $node removed || echo $node; done)
  [ -n "$removed" ] || { healthy && follow_log "$@"; }
}
# These nodes apply what the leader has applied. Autopilot also calls a node healthy that is up to
# max_trailing_logs entries behind, and gets one snapshot after the other.
follow_log() {
  local node index; find_leader && index=$(applied_index $leader) || return
  for node; do has_applied $node $index || { sleep 1; has_applied $node $index; } || return; done
}
gone=   # nodes that the operator has declared lost, for find_left
# These nodes are too few for a quorum.
are_few() {
  [ $(($# * 2)) -lt $(wc -w <<< "$nodes") ] || { echo 'STOP: most nodes still have their data. See start-nodes.md'; return 1; }
}

# Installs $version of $package on a node, restarts it, and waits until the cluster is healthy.
change_version() {
  install_version $1 && restart_node $1 && sleep 10 && wait_for 90 healthy || return
  [ "$(version_of $1)" = "${version%-*}" ] && echo "$1 has $version" || { echo "STOP: $1 has $(version_of $1), not ${version%-*}"; return 1; }
}
# `install_package on vault-1` installs on that host, `install_package` on this one. Keeps the configuration.
install_package() {
  "$@" sudo apt-get -qq update &&
    "$@" sudo apt-get -qq install -y --allow-downgrades -oDpkg::Options::=--force-confold $package=$version
}
version_of() { seal_status $1 .version; }
seal_status() { api $1 sys/seal-status | jq -r "$2"; }

write() { timeout 3 vault write secret/data/canary - <<< '{ "data": {} }' > /dev/null; }
applied_index() { api $1 sys/leader | jq -e '.raft_applied_index | numbers'; }
has_applied() { local applied; applied=$(applied_index $1) && [ $applied -ge $2 ]; }
# The log host on which a node blocks, such as 10.0.0.7:514. The log may name one that has recovered,
# so the connection is tested.
waits_for() {
  local host; host=$(node_log $1 200 |
    sed -nE 's/.*audit.*dial tcp ([0-9.]+:[0-9]+): (i\/o timeout|operation was canceled).*/\1/p' | tail -n 1)
  [ -z "$host" ] || ! connection_hangs $1 $host || echo $host
}

logged_in() { vault token lookup > /dev/null 2>&1; }
# The server rejects this token. Just after a restore it may reject a valid one too, so use eight_times.
unknown() { [[ $(VAULT_TOKEN=$1 vault token lookup 2>&1) = *'Code: 403'* ]]; }

# The rate limit quotas that reject a request within a second, on the node of VAULT_ADDR.
rejecting_quotas() {
  local before; before=$(quota_violations)
  [ -z "$before" ] || { sleep 1; quota_violations | grep -vxF "$before" | sed -E 's/.*[{,]name="([^"]+)".*/\1/' || :; }
}
quota_violations() {
  timeout 3 vault read -format=raw sys/metrics format=prometheus 2> /dev/null | grep '^[a-z]*_quota_rate_limit_violation{' || :
}

# The other voters keep the quorum if these nodes stop. `states` cannot tell: it shows no dead voter,
# and a node that the leader cannot reach is `standby`. So it is asked only if autopilot does not respond.
has_quorum_without() {
  local voters node id stopped=" $* "
  if voters=$(timeout 3 vault read -format=json sys/storage/raft/autopilot/state 2> /dev/null |
    jq -er '.data.servers[] | select(.status != "non-voter") | "\(.id) \(.healthy)"' 2> /dev/null); then
    stopped=' '
    for node; do
      # Otherwise a node whose ID is unknown would count as one that stays.
      id=$(raft_id $node) && grep -q "^$id " <<< "$voters" || ! is $node 'leader|standby' ||
        { echo "$node is no voter under the ID ${id:-unknown}. Check node_ids= in lib.sh"; return 1; }
      stopped="$stopped$id "
    done
  else
    voters=$(states | sed -E 's/ (leader|standby)$/ true/')
  fi
  awk -v stopped="$stopped" '$2 == "true" && !index(stopped, " " $1 " ") { left++ } END { exit left * 2 <= NR }' <<< "$voters"
}
