# The verbs of README.md for the Helm chart of Vault or OpenBao. A node is a pod of the StatefulSet.
# It needs kubectl, helm and a kubeconfig, and no route to the pods.

# The URL of a pod or of $balancer. The API server forwards requests to the pod.
url_of() {
  if [ "$1" = "$balancer" ]; then echo "$public_address"
  else echo "http://$proxy/api/v1/namespaces/$namespace/pods/$scheme:$1:$port/proxy"; fi
}
# The URL at which the other nodes reach it.
peer_url_of() { echo "$scheme://$1.$release-internal:$port"; }
# The pod with this host in its api_addr. By default that is its IP address.
node_at() {
  if [[ $1 = [0-9]* ]]; then k get pods --field-selector "status.podIP=$1" -o 'jsonpath={.items[0].metadata.name}'
  else echo "${1%%.*}"; fi
}
# If the API server cannot reach the pod, it responds itself: with 400, 404 or 503, which is not "sealed".
health_status() {
  local response
  [ "$1" != "$balancer" ] || { ask_health "$1"; return; }
  response=$(api "$1" sys/health -w '\n%{http_code}') || :
  if [[ $response =~ \"(initialized|errors)\" ]]; then echo "${response##*$'\n'}"; else echo 000; fi
}
# The Raft ID of a pod, as the leader knows it. By default it is a UUID, and not the name of the pod.
raft_id() {
  vault operator raft list-peers -format=json |
    jq -r --arg pod "$1" 'first(.data.config.servers[] | select(.address | startswith($pod + ".")).node_id) // $pod'
}

# Kubernetes starts a server by itself, and a StatefulSet cannot leave out a pod. So a stopped server comes back.
start_server() { local node; for node; do wait_for 120 is $node 'uninitialized|sealed|standby|leader|failing' || return; done; }
stop_server() { k delete pod "$@" --ignore-not-found --timeout=$((60 * slow))s; }
kill_server() { k delete pod $1 --ignore-not-found --grace-period=1 --timeout=$((60 * slow))s; }
restart_server() { stop_server "$@"; }
server_runs() { k get pod $1 -o json --request-timeout=5s | jq -e '.spec.containers[0].name as $server | any(.status.containerStatuses[]?; .name == $server and .state.running)' > /dev/null; }
# With the update strategy OnDelete, a pod gets the version when it is restarted.
install_version() { helm_release --set "server.image.tag=$version"; }

# The last 50 lines of the server's log, or the last $2.
node_log() { k logs $1 --tail=${2:-50} --request-timeout=5s; }
# An audit device writes to stdout, or to a volume. Stdout is lost with the pod.
read_audit_log() { k logs $1; k exec $1 -- sh -c 'cat /vault/audit/*.log /openbao/audit/*.log 2> /dev/null || true'; }
read_config() { config_map | sed "s/HOSTNAME/$1/g" | hide_tokens; }
# Applies a script of `sed -E`. It takes effect in each new pod, and lasts until the next `helm upgrade`.
edit_config() {
  local patch
  patch=$(config_map | sed -E "$2" | jq -Rse 'select(. != "") | { data: { "extraconfig-from-values.hcl": . } }') &&
    k patch configmap $release-config --type=merge --patch-file=/dev/stdin <<< "$patch" > /dev/null
}
# The token of the transit seal with which a pod starts: in the configuration, or VAULT_TOKEN. Do not print it.
seal_token() {
  local token variable secret key
  token=$(config_map | find_seal_token) || return
  [ -z "$token" ] || { echo "$token"; return; }
  variable=$(k get statefulset $release -o json |
    jq '.spec.template.spec.containers[0].env[] | select(.name | test("^(VAULT|BAO)_TOKEN$"))') || return
  read -r secret key <<< "$(jq -r '.valueFrom.secretKeyRef // empty | "\(.name) \(.key)"' <<< "$variable")"
  if [ -z "$secret" ]; then jq -r .value <<< "$variable"
  else k get secret $secret -o json | jq -r --arg key $key '.data[$key] | @base64d'; fi
}
# The pod gets no response from this address: connection_hangs vault-0 10.0.0.7:514
connection_hangs() {
  local status=0
  k exec $1 -- timeout 2 nc -z ${2/:/ } 2> /dev/null || status=$?
  [ $status = 124 ] || [ $status = 143 ]   # of GNU, and of BusyBox
}

# The pods, their PVCs and their hosts. READY means only unsealed, and is stale while a host is down.
host_states() { k get pods,pvc -o wide && k get nodes; }
# Sets $left to the pods that may still have their data. An unreachable pod has lost it only if it has
# no bound PVC, or if it is in $gone. Fails if a volume belongs to a pod that is not in $nodes.
find_left() {
  local bound claim node
  bound=$(k get pvc -o 'jsonpath={.items[?(@.status.phase=="Bound")].metadata.name}') && left= || return
  for claim in $bound; do
    [[ ! $claim =~ ^data-$release-[0-9]+$ || " $nodes " = *" ${claim#data-} "* ]] ||
      { echo "STOP: the PVC $claim may have data, and its pod is not in nodes= of lib.sh"; return 1; }
  done
  for node in $nodes; do
    case $(state $node) in
      uninitialized) continue ;;
      unreachable) [[ " $gone " != *" $node "* && " $bound " = *" data-$node "* ]] || continue ;;
    esac
    left="$left $node"
  done
}
# Replaces these pods with empty ones. This destroys their volumes.
replace_hosts() {
  [ $# != 0 ] || { echo 'no pod has to be replaced'; return 1; }
  delete_volumes "$@" && start_server "$@"
}
# Copies the data of these pods, and writes a peers.json with only them. They elect a leader on restart.
write_peers() {
  local node peers path
  peers=$(for node; do peer_of $node || exit; done | jq -sc .) || return
  for node; do
    path=$(setting_of $node path) && k exec $node -- sh -ec "cd $path
      [ -e copy ] || { mkdir -p part && cp -a vault.db raft part && mv part copy; } ||
        { rm -rf part; echo 'STOP: $node has no room for a copy of $path. Expand its PVC, and repeat the step'; exit 1; }
      echo '$peers' | tee raft/peers.json" || return
  done
}

# While they are closed, the Services lead to a port on which nobody listens. The pods still reach each other.
# An Ingress then responds with 502 or 503. Established connections are not closed.
close_balancer() {   # further options of Helm may follow
  helm_release --set "$(target_ports $closed_port)" "$@" &&
    wait_for 30 eight_times is $balancer 'unreachable|failing|sealed' && echo "$balancer is closed"
}
open_balancer() {
  helm_release --set "$(target_ports $port)" &&
    wait_for 30 eight_times is $balancer leader && echo "$balancer is open"
}

# --- Only on this platform ---

k() { kubectl --context "$context" --namespace "$namespace" "$@"; }
config_map() { k get configmap $release-config -o 'jsonpath={.data.extraconfig-from-values\.hcl}'; }
# The Service of the UI serves the whole API too.
target_ports() { echo "server.service.targetPort=$1,ui.targetPort=$1"; }

# Installs or upgrades the release with your values and these options. Closed Services stay closed, and
# the version stays: your values may still have the one from before an upgrade.
closed_port=9
helm_release() {
  local target image kept=()
  target=$(k get service $release --ignore-not-found -o 'jsonpath={.spec.ports[0].targetPort}') || return
  [ "$target" != $closed_port ] || kept=(--set "$(target_ports $closed_port)")
  image=$(k get statefulset $release --ignore-not-found -o 'jsonpath={.spec.template.spec.containers[0].image}') || return
  image=${image##*/}
  [ -z "$image" ] || kept+=(--set "server.image.tag=${image#*:}")
  HELM_KUBECONTEXT=$context helm upgrade --install $helm_name $chart ${chart_version:+--version "$chart_version"} \
    --namespace "$namespace" --create-namespace -f "$values" "${kept[@]}" "$@" | grep STATUS
}

# Deletes the PVCs and the pods, also on a host that is down. The StatefulSet creates empty ones.
delete_volumes() {
  k delete pvc "${@/#/data-}" --wait=false --ignore-not-found &&
    k delete pod "$@" --force --grace-period=0 --ignore-not-found
}

# These pods may lose their data: none is the leader, and the others are a quorum.
can_spare() {
  local others; others=$(states | grep -E 'leader|standby' | grep -cvwF "$(printf '%s\n' "${@:-none}")") || :
  [[ " $* " != *" $leader "* ]] || { echo "STOP: $leader is the leader"; return 1; }
  ! are_few $(seq $others) > /dev/null || { echo "STOP: only $others of the other nodes would be serving"; return 1; }
}

# Waits until each pod has joined. With retry_join it does so by itself, except with a Shamir seal.
join_pods() {
  local node
  for node in $nodes; do
    start_server $node || return
    slow=1 wait_for 5 is $node 'standby|leader' > /dev/null || wait_for 60 join_node $node || return
    wait_for 60 is $node 'standby|leader' || return
  done
}

# Restarts a server and keeps its pod. With podManagementPolicy OrderedReady, the StatefulSet would not
# replace a deleted pod while an earlier one is not ready.
restart_in_pod() {
  local before; before=$(container_of $1) || return
  k exec $1 -- sh -c 'kill $(pidof vault bao)' || :   # the container may end before the command does
  wait_for 120 has_new_container $1 "$before" && start_server $1 || return
  [ "$(seal_status $1 .type)" != shamir ] || unseal $1
}
container_of() { k get pod $1 -o 'jsonpath={.status.containerStatuses[*].containerID}'; }
has_new_container() { [ "$(container_of $1)" != "$2" ]; }

# Restarts a pod unless it has $version, and waits until the cluster is healthy.
renew_pod() {
  has_version $1 || { restart_node $1 && sleep 10; } || return
  wait_for_version $1 && wait_for 90 healthy
}
# Waits until a pod serves with $version. With a Shamir seal, also unseals it.
wait_for_version() {
  wait_for 120 has_version $1 || return
  ! is $1 sealed || [ "$(seal_status $1 .type)" != shamir ] || unseal $1
  wait_for 60 is $1 'standby|leader' && echo "$1 has $version"
}
# The image 2.0.1-ent reports 2.0.1+ent, and 2.0.1-ubi reports 2.0.1.
has_version() { [ "$(version_of $1 | cut -d+ -f1)" = "${version%%-*}" ]; }
# The image of this container in each pod.
images_of() { k get pods $nodes -o "custom-columns=POD:.metadata.name,IMAGE:.spec.containers[?(@.name==\"$1\")].image"; }

# A setting of the storage stanza, such as `setting_of vault-0 path`.
setting_of() { read_config $1 | sed -nE "/storage +\"raft\"/,\$ s/^\s*$2\s*=\s*\"(.*)\".*/\1/p" | sed -n 1p; }
# The entry of a pod in peers.json. Without a leader, only the pod knows its ID.
peer_of() {
  local id
  id=$(k exec $1 -- sh -c 'id=${BAO_RAFT_NODE_ID:-${VAULT_RAFT_NODE_ID:-$1}}; echo "${id:-$(cat "$2/node-id")}"' \
    - "$(setting_of $1 node_id)" "$(setting_of $1 path)") && [ -n "$id" ] &&
    jq -n --arg id "$id" --arg address $1.$release-internal:$cluster_port '{ $id, $address, non_voter: false }'
}

# Each pod that may have its data responds, so that find_left is certain. A new pod takes some seconds.
left_pods_respond() { local node; find_left && for node in $left; do ! is $node unreachable || return; done; }
# The PersistentVolumes of the pods that Kubernetes has kept without their PVCs.
retained_volumes() {
  k get pv -o json | jq -r --arg namespace "$namespace" --arg claim "data-$release-" '.items[] |
    select(.status.phase == "Released" and .spec.persistentVolumeReclaimPolicy == "Retain") |
    select(.spec.claimRef | .namespace == $namespace and (.name | startswith($claim))).metadata.name'
}
# After an interrupted `helm upgrade`, Helm refuses each further one.
unlock_release() { k delete secret -l "owner=helm, name=$helm_name, status in (pending-install, pending-upgrade)" > /dev/null; }
# Prints each entity alias of a Kubernetes auth method as a JSON object. Vault responds with 404 if there is none.
read_aliases() {
  local id
  for id in $({ vault read -format=json identity/entity-alias/id list=true || :; } |
    jq -r '.data.key_info | to_entries[] | select(.value.mount_type == "kubernetes").key'); do
    vault read -format=json identity/entity-alias/id/$id | jq .data || return
  done
}

# Applies the CronJob, with the image of the servers and the site settings.
install_backup_job() {
  local image key active
  [ -z "$restorers" ] || { echo 'STOP: the CronJob cannot encrypt with GPG. Clear restorers= in lib.sh'; return 1; }
  image=$(k get statefulset $release -o 'jsonpath={.spec.template.spec.containers[0].image}') &&
    active=$(k get service $release-active --ignore-not-found -o 'jsonpath={.metadata.name}') &&   # a standalone server has none
    key=$(aws kms describe-key --key-id $backup_key --query KeyMetadata.Arn --output text) || return
  {
    sed "s|image: SERVER_IMAGE|image: $image|" ~/runbook/kubernetes/backup-job.yaml && echo ---
    jq -n --arg VAULT_ADDR "$scheme://${active:-$release}:$port" --rawfile CA "${VAULT_CACERT:-/dev/null}" \
      --arg BUCKET "$bucket" --arg BACKUP_KEY "$key" --arg AWS_REGION "$region" --arg GATEWAY "$gateway" \
      '{ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "vault-backup" }, data: $ARGS.named }'
  } | k apply -f -
}
# Runs it once, and prints its log. The name of the backup begins with $1. Sets $job.
run_backup_job() {
  job=vault-backup-manual-$EPOCHSECONDS
  k create job $job --from=cronjob/vault-backup --dry-run=client -o json |
    jq --arg name "$1" '(.spec.template.spec.containers[0].env[] | select(.name == "NAME").value) = $name' |
    k create -f - && wait_for 1700 job_has_ended || return
  k logs -l job-name=$job --all-containers --ignore-errors
  [[ $ended = *Complete* ]]
}
job_has_ended() {
  sleep 1
  ended=$(k get job $job -o 'jsonpath={.status.conditions[?(@.status=="True")].type}') && [[ $ended =~ Complete|Failed ]]
}

# Starts a `kubectl proxy` that reaches only Vault's API, and sets $proxy to its address. It ends with
# this shell. Call it again after a change of the kubeconfig or of $context.
# By default the proxy rejects paths that contain /exec or /attach, also those of secrets.
open_proxy() {
  local log=~/runbook/.proxy-$$
  [ -z "$proxy_pid" ] || kill -- -$proxy_pid 2> /dev/null || :
  : > $log
  (
    [ -z "$window" ] || exec {window}>&-   # it must not hold the lock
    exec < /dev/null >> $log 2>&1
    setsid -f sh -c 'echo $$; kubectl proxy --context="$4" --port=0 --accept-paths="$1" --reject-paths="^\$" &
      while kill -0 $2; do sleep 2; done; kill $!; rm $3' \
      - "^/api/v1/namespaces/$namespace/pods/[^/]+:$port/proxy/v1/" $$ $log "$context"
  )
  wait_for 30 grep -q 'Starting to serve' $log || { cat $log; return 1; }
  proxy_pid=$(head -n 1 $log) proxy=$(sed -n 's/^Starting to serve on //p' $log)
}

# Another terminal may change the current context during a procedure.
[ -n "$context" ] || context=$(kubectl config current-context)
echo "Kubernetes context: $context, namespace: $namespace" >&2
open_proxy
