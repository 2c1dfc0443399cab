# The verbs of README.md for hosts in EC2 with systemd, SSH, Terraform and HAProxy.

# The Raft ID of a node.
raft_id() { local each; for each in $node_ids $1=$1; do [ "${each%=*}" != "$1" ] || break; done; echo "${each#*=}"; }
# The URL of a node or of $balancer.
url_of() { if [ "$1" = "$balancer" ]; then echo "${public_address/$public_name/$1}"; else echo "$scheme://$1:$port"; fi; }
# The URL at which the other nodes reach it.
peer_url_of() { url_of $1; }
# The node with this host in its api_addr.
node_at() { echo $1; }
health_status() { ask_health "$1"; }

start_server() { control_servers start "$@"; }
stop_server() { control_servers stop "$@"; }
kill_server() { on $1 "sudo systemctl kill -s KILL $unit; sudo systemctl stop $unit"; }
restart_server() { control_servers restart "$@"; }
server_runs() { on $1 timeout 10 systemctl is-active $unit &> /dev/null; }
install_version() { install_package on $1; }

# The last 50 lines of the server's log, or the last $2. On a hung disk, journalctl would never end.
node_log() { on $1 timeout 10 sudo journalctl -u $unit -n ${2:-50}; }
read_audit_log() { on $1 "sudo cat $audit_log || true"; }
read_config() { on $1 sudo cat $server_config | hide_tokens; }
# Applies a script of `sed -E` without single quotes. It takes effect at the next start.
edit_config() { on $1 "sudo sed -i -E '$2' $server_config"; }
# The token of the transit seal with which a node starts. Do not print it.
seal_token() { on $1 sudo cat $seal_token_file | find_seal_token; }
# The node gets no response from this address: connection_hangs vault-1 10.0.0.7:514
connection_hangs() {
  local status=0
  on $1 "timeout 2 bash -c '< /dev/tcp/${2/://}' 2> /dev/null" || status=$?
  [ $status = 124 ]
}

# The EC2 state of each host, such as `vault-1 running i-0abc`.
host_states() {
  aws ec2 describe-instances --filters "Name=tag:Name,Values=${nodes// /,}" --output text \
    --query 'Reservations[].Instances[].[Tags[?Key==`Name`]|[0].Value,State.Name,InstanceId]'
}
# Sets $left to the nodes that may still have their data. An unreachable node has lost it only if its
# instance was terminated. AWS lists such an instance for an hour; after that, add the node to $gone.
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
# Replaces the hosts of these nodes with new ones. This destroys their disks.
replace_hosts() {
  local node each plan others targets=()
  [ $# != 0 ] || { echo 'no host has to be replaced'; return 1; }
  transit_unseals_new_hosts || return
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

# --- Only on this platform ---

# After three starts in a minute, systemd refuses further ones until reset-failed. That command
# fails for a unit that is not loaded, which has nothing to reset.
control_servers() {
  local node reset='' status=0
  [ $1 = stop ] || reset="sudo systemctl reset-failed $unit || true;"
  for node in "${@:2}"; do on $node $reset sudo systemctl $1 $unit || status=$?; done
  return $status
}
# Starts the stopped hosts.
start_hosts() {
  local stopped node
  stopped=$(host_states | grep -w stopped) || { echo 'no host is stopped'; return 1; }
  aws ec2 start-instances --instance-ids $(cut -f 3 <<< "$stopped") > /dev/null || return
  for node in $(cut -f 1 <<< "$stopped"); do wait_for 300 on $node true 2> /dev/null || return; done
}
# The Terraform addresses of a node, one in each line: `resources vault-1 "$replaced"`.
resources() {
  local index; index=$(($(xargs -n 1 <<< "$first_nodes $second_nodes" | grep -nxF "$1" | cut -d : -f 1) - 1))
  tr ' ' '\n' <<< "$2" | sed "/^$/d; s/{host}/$1/; s/{index}/$index/"
}
