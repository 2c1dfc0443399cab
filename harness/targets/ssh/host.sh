# All that vault-drill itself does on a user's host. It runs as root, and installs nothing.
# ssh.ts sends this text to "sudo bash -s vault-drill KEY ID UNIT DATA VERB ARGUMENTS", and calls main.
# The guard keeps a copy of the functions in /run, so nothing may be defined outside of them.
# shellcheck shell=bash

main() {
  set -euo pipefail
  export LC_ALL=C
  local key=$2 verb=$6
  id=$3 unit=$4 data=$5 guard=vault-drill.service
  state=/run/vault-drill-$id
  shift 6
  [ "$key" = any ] || [ "$key" = "$(host_key)" ] || fail 'this is another host than in the pre-flight'
  "$verb" "$@"
}

fail() { echo "$*" >&2; exit 1; }

# Not /etc/machine-id: hosts of one image often share it.
host_key() {
  local file
  for file in /etc/ssh/ssh_host_{ed25519,ecdsa,rsa}_key.pub; do
    [ ! -e "$file" ] || { ssh-keygen -lf "$file" | cut -d' ' -f2; return; }
  done
  fail 'it has no host key in /etc/ssh'
}

property() { systemctl show --value -p "$1" "${2:-$unit}"; }

# --- These change nothing. ---

# facts URL NAME...: what proves that this host is the node at URL, and which names are its own.
facts() {
  local url=$1 pid name program own
  shift
  for program in curl flock getent ip logger nft ss systemd-run timeout; do
    command -v $program > /dev/null || fail "it lacks the program $program"
  done
  pid=$(property MainPID)
  own=$(ip -o address show scope global | awk '{ sub(/\/.*/, "", $4); print $4 }')
  [ -n "$own" ] || fail 'it has no network address'
  echo "key=$(host_key)"
  echo "addresses=$(xargs <<< "$own")"
  for name; do
    if grep -qxF -e "$own" -e 127.0.0.1 -e 127.0.1.1 <<< "$(getent ahosts "$name" | cut -d' ' -f1)"; then
      echo "name=$name"
    fi
  done
  ss -Hltnp | awk -v pid="pid=$pid," 'index($0, pid) { sub(/.*:/, "", $4); print "port=" $4 }'
  for name in /proc/"$pid"/fd/*; do [ ! "$name" -ef "$data/vault.db" ] || echo hasData=yes; done
  # No token is sent, and the name is checked above, so the certificate does not matter.
  echo "health=$(curl -sk --noproxy '*' -m 3 "$url/v1/sys/health")"
  echo "leader=$(curl -sk --noproxy '*' -m 3 "$url/v1/sys/leader")"
  if [ "$(property NeedDaemonReload)" = yes ] || [[ $(readlink "/proc/$pid/exe") == *'(deleted)' ]]; then
    echo hasChanged=yes
  fi
  leftovers
}

leftovers() {
  local folder
  if systemctl is-active -q "$guard"; then echo "guard=$(property Description "$guard")"; fi
  for folder in /run/vault-drill-*/undo; do [ ! -d "$folder" ] || echo "undo=$folder"; done
  for folder in "$(aside)"/*.open; do [ ! -d "$folder" ] || echo "aside=$folder"; done
  [ ! -e "$data/vault.db" ] || echo hasFile=yes
}

clock() { date +%s%3N; }

server_state() {
  local pid
  pid=$(property MainPID)
  echo "pid=$pid"
  echo "status=$(property ExecMainStatus)"
  [ "$pid" = 0 ] || echo "process=$(ps -o etimes=,state= -p "$pid" | xargs)"
  [ ! -e "$data/raft/raft.db" ] || echo "disk=$(stat -c %i-%W "$data/raft/raft.db")"
}

# A host refuses a connection at once while its server is down. Only a partition makes it wait.
connects() {
  local error status=0
  # shellcheck disable=SC2016 # The inner bash expands them.
  error=$(timeout 1 bash -c ': > "/dev/tcp/$0/$1"' "$1" "$2" 2>&1) || status=$?
  case $status:$error in
    0:* | *refused*) echo yes ;;
    124:*) echo no ;;
    *) fail "$error" ;;
  esac
}

server_log() { journalctl -q -u "$unit" --since "@$1" -o cat; }

sudo_log() { journalctl -q -t sudo --since "@$1" -o short-unix; }

# --- The guard ---

# guard DESCRIPTION SECONDS FAULT...: one transient unit is the lock, the dead man's switch, the time
# limit and the owner's stop button. However it ends, systemd then undoes all faults.
guard() {
  local self="/bin/bash $state/host.sh vault-drill any $id $unit $data"
  mkdir -m 700 "$state"
  printf '%s\n' "${@:3}" > "$state/allowed"
  { declare -f; echo 'main "$@"'; } > "$state/host.sh"
  # shellcheck disable=SC2086 # The words have no spaces.
  systemd-run --quiet --pipe --collect --unit $guard --description "$1" -p RuntimeMaxSec="$2" \
    -p TimeoutStopSec=120 -p "ExecStopPost=$self undo_all" $self listen || :
  [ -d "$state/undo" ] || rm -rf "$state"
}

# It ends with its connection, or after 10 s without a heartbeat.
listen() {
  mkdir "$state/undo"
  touch "$state/armed"
  echo armed
  while read -r -t 10 _; do :; done
}

lock() { exec 9< "$state"; flock 9; }

undo_all() {
  local file
  exec < /dev/null > /dev/null 2>&1
  lock
  rm -f "$state/armed"
  for file in "$state"/undo/*; do
    bash "$state/host.sh" vault-drill any "$id" "$unit" "$data" undo "${file##*/}" || :
  done
  # What could not be undone stays for "heal".
  rmdir "$state/undo" && rm -r "$state"
}

undo() {
  [ -e "$state/undo/$1" ] || return 0
  logger -t vault-drill "undoing: $(< "$state/undo/$1")" || :
  # shellcheck disable=SC1090 # "begin" has written it.
  . "$state/undo/$1"
  rm -f "$state/undo/$1"
}

require_guard() {
  [ -d "$state" ] && lock && [ -e "$state/armed" ] || fail 'the guard of this drill has ended'
}

# begin FAULT NAME COMMAND...: no fault without the guard, and its undo is on disk first.
begin() {
  require_guard
  grep -qxF "$1" "$state/allowed" || fail "\"$1\" is not part of the confirmed plan"
  printf '%q ' "${@:3}" > "$state/undo/$2"
  logger -t vault-drill "injecting: $1" || :
}

# --- Faults ---

signal_server() {
  local pid
  pid=$(property MainPID)
  [ "$pid" = 0 ] || kill -s "$1" "$pid"
}

# "stop" cancels the restart that systemd has scheduled.
halt_server() { signal_server KILL; systemctl stop "$unit"; }

start_server() { systemctl reset-failed "$unit" 2> /dev/null || :; systemctl start --no-block "$unit"; }

kill_server() { begin kill server start_server; halt_server; }

stop_server() { begin stop server start_server; systemctl stop "$unit"; }

freeze_server() { begin freeze frozen signal_server CONT; signal_server STOP; }

# partition FAULT NUMBER SECONDS OWN_PORTS PEER_PORTS RULE...: only Vault's ports, in a table of its
# own. The kernel forgets the ports after SECONDS, even if systemd fails to undo this.
partition() {
  local table=vault_drill_$2
  begin "$1" "partition-$2" drop_table "$table"
  nft -f - << END
table inet $table {
  set own { type inet_service; flags timeout; timeout $3s; elements = { $4 } }
  set peers { type inet_service; flags timeout; timeout $3s; elements = { $5 } }
  chain input { type filter hook input priority -300; iif lo accept; }
  chain output { type filter hook output priority -300; oif lo accept; }
}
$(printf "add rule inet $table %s drop\n" "${@:6}")
END
}

drop_table() { nft "add table inet $1; delete table inet $1"; }

# A procedure may empty or remove the data folder, so old data goes beside it. If that is another
# file system, it goes inside, where "rm -r *" does not find it. A rename needs no time and no space.
aside() {
  local real
  real=$(realpath -m "$data")
  if [ -d "$real/.vault-drill" ] || mountpoint -q "$real"; then echo "$real/.vault-drill"; else echo "$real.vault-drill"; fi
}

# move FROM TO: the Raft data, as far as FROM has it. It never replaces a file.
move() {
  local name
  for name in vault.db raft; do
    [ -e "$1/$name" ] || continue
    [ ! -e "$2/$name" ] || fail "$2/$name exists"
    mkdir -p "$2"
    mv "$1/$name" "$2/"
  done
}

# The folder ends in ".open" until the cluster is healthy again.
data_aside() {
  [ -f "$data/vault.db" ] && [ -d "$data/raft" ] || fail "$data has no Raft data"
  begin host-destroyed data data_back_if_empty "$(aside)/$id.open"
  install -d -m 700 "$(aside)"
  halt_server
  move "$data" "$(aside)/$id.open"
}

data_back_if_empty() {
  if [ -d "$1" ]; then
    [ ! -e "$data/vault.db" ] || return 0 # somebody has started the server, so "heal" has to decide
    move "$1" "$data"
    rmdir "$1"
  fi
  start_server
}

# For "heal", while the server is stopped. Data that a procedure has written is kept too. The old data
# is copied, because a command of that procedure may still run, and empty the data folder.
copy_data_back() {
  local name=${1%.open}
  rm -rf "$name.copy"
  cp -a --reflink=auto "$1" "$name.copy"
  move "$data" "$name.newer"
  [ -d "$data" ] || install -d -m 700 -o "$(stat -c %u "$1/raft")" -g "$(stat -c %g "$1/raft")" "$data"
  move "$name.copy" "$data"
  rmdir "$name.copy"
  close_aside "$1"
}

# Once a procedure restores a node, old data on the others would form a second cluster.
keep_data_aside() { require_guard; rm -f "$state/undo/data"; }

close_aside() { mv -T "$1" "${1%.open}"; }

# For "heal": it stops a drill that still runs, and repeats each undo that has failed.
undo_leftovers() {
  local script name
  systemctl stop "$guard" 2> /dev/null || :
  for script in /run/vault-drill-*/host.sh; do
    name=${script%/*}
    [ ! -e "$script" ] || bash "$script" vault-drill any "${name#/run/vault-drill-}" "$unit" "$data" undo_all
  done
}
