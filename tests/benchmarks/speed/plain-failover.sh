#!/usr/bin/env bash
# plain-failover.sh VAULT: the drill leader-crash as an engineer would script it without vault-drill.
#
# It starts three servers on loopback with the default timing, kills the leader, waits for a write,
# and brings the old leader back. It has no containers, TLS, KMS, load balancer, clients or report.
set -euo pipefail

vault=$1
work=$(mktemp -d)
declare -A pid
trap 'kill -KILL "${pid[@]}" 2> /dev/null || true; rm -rf "$work"' EXIT

port() { echo $((38190 + 10 * $1)); }

# request NODE PATH [CURL_OPTION...]
request() {
  curl --silent --fail --location --noproxy '*' --max-time "${seconds:-30}" \
    --header "X-Vault-Token: ${token:-}" "${@:3}" "http://127.0.0.1:$(port "$1")/v1/$2"
}

poll() {
  local deadline=$((SECONDS + 120))
  until "$@" > /dev/null; do
    if ((SECONDS > deadline)); then echo "gave up on: $*" >&2 && exit 1; fi
    sleep 0.1
  done
}

launch() {
  local api
  api=$(port "$1")
  mkdir -p "$work/data-$1"
  jq --null-input --arg data "$work/data-$1" --arg id "node-$1" \
    --arg api "127.0.0.1:$api" --arg cluster "127.0.0.1:$((api + 1))" '{
      disable_mlock: true, api_addr: "http://\($api)", cluster_addr: "https://\($cluster)",
      storage: { raft: { path: $data, node_id: $id } },
      listener: { tcp: { address: $api, tls_disable: true } }
    }' > "$work/$1.json"
  "$vault" server -config="$work/$1.json" &>> "$work/$1.log" &
  pid[$1]=$!
  disown
}

submit_key() { request "$1" sys/unseal --data "{\"key\": \"$key\"}"; }
is_unsealed() { request "$1" 'sys/health?standbyok=true' || { submit_key "$1" && false; }; }
has_all_voters() {
  request "$1" sys/storage/raft/autopilot/state | jq --exit-status '.data.healthy and (.data.voters | length) == 3'
}
write_to() { request "$1" kv/canary --data '{"written": true}'; }
has_failed_over() { seconds=1 write_to 2 || seconds=1 write_to 3; }

for node in 1 2 3; do launch $node; done
# A server logs this only if its port was free, so no request goes to another program.
for node in 1 2 3; do poll grep --quiet 'server started' "$work/$node.log"; done

secrets=$(request 1 sys/init --data '{"secret_shares": 1, "secret_threshold": 1}')
key=$(jq --raw-output '.keys[0]' <<< "$secrets")
token=$(jq --raw-output .root_token <<< "$secrets")
poll is_unsealed 1
poll request 1 sys/mounts/kv --data '{"type": "kv"}'
for node in 2 3; do
  poll request $node sys/storage/raft/join --data "{\"leader_api_addr\": \"http://127.0.0.1:$(port 1)\"}"
  submit_key $node > /dev/null
done
poll has_all_voters 1

# The reload ends the tripled timeouts of the new servers.
kill -HUP "${pid[@]}"
poll write_to 1
sleep 2

killed=${EPOCHREALTIME/[.,]/}
kill -KILL "${pid[1]}"
poll has_failed_over
echo "failover: $(((${EPOCHREALTIME/[.,]/} - killed) / 1000)) ms"

launch 1
poll is_unsealed 1
poll has_all_voters 2
request 2 kv/canary | jq --exit-status .data.written > /dev/null
