# Everything that vault-drill does on a user's host. This script runs as root, and installs nothing.
# ssh.ts sends this text to "sudo bash -s vault-drill KEY ID UNIT DATA VERB ARGUMENTS", and calls main.
# The guard keeps a copy of the functions in /run, so nothing may be defined outside of them.
# shellcheck shell=bash

main() {
  set -euo pipefail
  export LC_ALL=C
  local key=$2 verb=$6
  id=$3 unit=$4 data=$5 guard=vault-drill.service
  state=/run/vault-drill-$id real=$(realpath -m "$data")
  shift 6
  [ "$key" = any ] || [ "$key" = "$(host_key)" ] || fail 'the host key has changed since the pre-flight'
  "$verb" "$@"
}

fail() { echo "$*" >&2; exit 1; }

# Identifies the host by its ssh key, because hosts of one image often share /etc/machine-id.
host_key() {
  local file
  for file in /etc/ssh/ssh_host_{ed25519,ecdsa,rsa}_key.pub; do
    [ ! -e "$file" ] || { ssh-keygen -lf "$file" | cut -d' ' -f2; return; }
  done
  fail 'the host has no host key in /etc/ssh'
}

property() { systemctl show --value -p "$1" "${2:-$unit}"; }

# --- Read-only verbs ---

# facts URL NAME...: prints the evidence that this host is the node at URL, and the NAMEs that it has.
facts() {
  local url=$1 pid name program
  shift
  for program in curl flock getent ip logger nft ss systemd-run timeout; do
    command -v $program > /dev/null || fail "the host lacks the program $program"
  done
  pid=$(property MainPID)
  echo "addresses=$(addresses | xargs)"
  for name; do if is_own_name "$name"; then echo "name=$name"; fi; done
  ss -Hltnp | awk -v pid="pid=$pid," 'index($0, pid) { sub(/.*:/, "", $4); print "port=" $4 }'
  if is_open "$data/vault.db"; then echo hasData=yes; fi
  echo "leader=$(ask "$url" leader)"
  if [ "$(property NeedDaemonReload)" = yes ] || [[ $(readlink "/proc/$pid/exe") == *'(deleted)' ]]; then
    echo hasChanged=yes
  fi
}

addresses() { ip -o address show scope global | awk '{ sub(/\/.*/, "", $4); print $4 }'; }

is_own_name() {
  local found
  found=$(getent -- ahosts "$1" | cut -d' ' -f1)
  [ -n "$found" ] && grep -qxF -e "$(addresses)" -e 127.0.0.1 -e 127.0.1.1 <<< "$found"
}

is_open() {
  local file
  for file in /proc/"$(property MainPID)"/fd/*; do [ ! "$file" -ef "$1" ] || return 0; done
  return 1
}

# ask URL ENDPOINT: prints the response and its status on one line, so that it cannot forge a fact.
# No token is sent, and the name belongs to this host, so the certificate does not matter.
ask() {
  curl -qsk --noproxy '*' -m 3 -w ' %{http_code}' "$1/v1/sys/$2" | head -c 65536 | tr -cd ' -~' || :
}

# observe URL NAME: prints the state of the server at URL, its data, and the leftovers of drills.
observe() {
  local folder
  is_own_name "$2" || fail "this host is not that node: $2 is not one of its addresses"
  echo "key=$(host_key)"
  if systemctl is-active -q "$guard"; then echo "guard=$(property Description "$guard")"; fi
  for folder in /run/vault-drill-*/undo; do [ ! -d "$folder" ] || echo hasUndo=yes; done
  if enter_aside; then describe_aside; fi
  echo "pid=$(property MainPID)"
  echo "health=$(ask "$1" health)"
  if has_data "$data"; then echo "disk=$(identify_data "$data")"; fi
}

describe_aside() {
  local folder
  for folder in drill-*.open; do
    [[ -d $folder && $folder =~ ^[a-z0-9-]+\.open$ ]] || continue
    echo "aside=$PWD/${folder%.open}"
    if is_private; then
      echo "asideCluster=$(cat "$folder/cluster-id" 2> /dev/null)"
      echo "asideCopy=$(cat "$folder/copy-id" 2> /dev/null)"
    fi
    echo "asideBytes=$(used_bytes "$folder")"
    # Count the copy that an interrupted "heal" left as free space, because it will be replaced.
    echo "freeBytes=$(($(free_bytes .) + $(used_bytes "${folder%.open}.copy")))"
  done
}

# Fails unless a rename can move the data aside, and prints its size and the free space.
measure_data() {
  open_data
  require_movable
  if [ -e "$(aside)" ] || [ -L "$(aside)" ]; then enter_private_aside; fi
  echo "dataBytes=$(used_bytes "$pinned/vault.db" "$pinned/raft")"
  echo "freeBytes=$(free_bytes "$pinned/")"
}

used_bytes() { du -scB1 "$@" 2> /dev/null | tail -n 1 | cut -f1 || :; }

free_bytes() { df -B1 --output=avail "$1" | tail -n 1 | xargs; }

has_data() { [ -e "$1/vault.db" ] || [ -e "$1/raft" ]; }

# Prints an ID of the Raft data that survives a rename: the inode and birth time of raft.db.
identify_data() { stat -c %i-%W "$1/raft/raft.db" 2> /dev/null || echo partial; }

clock() { date +%s%3N; }

server_state() {
  local pid
  pid=$(property MainPID)
  echo "pid=$pid"
  echo "status=$(property ExecMainStatus)"
  [ "$pid" = 0 ] || echo "process=$(ps -o etimes=,state= -p "$pid" | xargs)"
  [ ! -e "$data/raft/raft.db" ] || echo "disk=$(identify_data "$data")"
}

# connects HOST PORT: tests for a partition. A refused connection means only that the server is
# down, whereas a partition causes a timeout.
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
  systemd-run --quiet --pipe --collect --unit $guard --description "$1" \
    -p TimeoutStopSec=120 -p "ExecStopPost=$self undo_all" $self listen "$2" || :
  [ -d "$state/undo" ] || rm -rf "$state"
}

# listen SECONDS: ends with its connection, after 10 s without a heartbeat, or after SECONDS. During a
# repair, the time limit only undoes the faults, so that the lock and the stop button stay.
listen() {
  trap '[ "$(systemctl is-system-running)" = stopping ] || echo stopped-by-person; exit' TERM
  mkdir "$state/undo"
  touch "$state/armed"
  echo armed
  while read -r -t 10 _; do
    [ "$SECONDS" -ge "$1" ] || continue
    [ -e "$state/repairing" ] || break
    (disarm)
  done
}

lock() { exec 9< "$state"; flock 9; }

# Undoes all faults, and refuses further ones.
disarm() {
  local file
  exec < /dev/null > /dev/null 2> "$state/errors"
  lock
  rm -f "$state/armed"
  for file in "$state"/undo/*; do
    bash "$state/host.sh" vault-drill any "$id" "$unit" "$data" undo "${file##*/}" || :
  done
}

undo_all() {
  disarm
  # If an undo has failed, keep the state folder so that "heal" can retry it.
  rmdir "$state/undo" 2> /dev/null && rm -r "$state"
}

begin_repair() { require_guard; touch "$state/repairing"; }

cancel_repair() { rm -f "$state/repairing"; }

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

# begin FAULT NAME COMMAND...: requires the guard, and saves the undo COMMAND before a fault begins.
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

# partition FAULT NUMBER SECONDS OWN_PORTS PEER_PORTS RULE...: blocks only Vault's ports, in a separate
# table. The kernel forgets the ports after SECONDS, even if systemd fails to undo this.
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

# --- Raft data ---
# The service user owns the data folder and often its parent, so it can replace either with a link at
# any time. Root therefore opens each folder once, checks what it has opened, and uses only that.

# Prints the folder for old data: beside the data folder, which a procedure may remove. If the data
# folder is a mount point, old data is hidden inside it, as a rename cannot cross file systems.
aside() {
  if mountpoint -q "$real"; then echo "$real/.vault-drill"; else echo "$real.vault-drill"; fi
}

# Makes the folder for old data the working directory. Fails if it is missing or a link.
enter_aside() {
  cd -P "$(aside)" 2> /dev/null && [ "$(readlink /proc/self/cwd)" = "$(aside)" ] || return 1
  # Lock the folder, because a command of an interrupted "heal" may still be running.
  exec 8< .
  ! is_private || flock -w 90 8 || fail "data is still being copied in $PWD; try again later"
}

is_private() { [ "$(stat -c %u:%a .)" = 0:700 ]; }

enter_private_aside() {
  enter_aside && is_private ||
    fail "$(aside) must be a real folder that root owns, with mode 700. Check who has changed it, and correct it"
}

# Opens the data folder as $pinned.
open_data() {
  pinned=/proc/self/fd/7
  exec 7< "$real/."
  [ "$(readlink $pinned)" = "$real" ] || fail "$real was replaced with a link"
}

require_movable() {
  is_open "$pinned/vault.db" && [ -d "$pinned/raft" ] || fail "$data does not have the Raft data of the server"
  if [ -L "$pinned/vault.db" ] || [ -L "$pinned/raft" ] || mountpoint -q "$real/raft"; then
    fail "vault.db or raft in $data is a link or a mount point, so the data cannot be moved aside"
  fi
}

# move FROM TO: moves whatever Raft data FROM has, and never overwrites a file.
move() {
  local name
  for name in vault.db raft; do
    [ -e "$1/$name" ] || continue
    [ ! -e "$2/$name" ] || fail "$name is already where the Raft data of $data has to go"
    mv -T "$1/$name" "$2/$name"
  done
}

# data_aside CLUSTER_ID: moves the data to a folder that is named *.open until the cluster is healthy.
data_aside() {
  begin host-destroyed data data_back "$real"
  open_data
  require_movable
  mkdir -m 700 "$(aside)" 2> /dev/null || :
  enter_private_aside
  mkdir "$id.open"
  echo "$1" > "$id.open/cluster-id"
  halt_server
  move "$pinned" "$id.open"
}

# data_back FOLDER: returns the data to its original folder, even if a symlink has changed since.
data_back() {
  real=$1
  # Do nothing once the repair has begun: nodes with old data could form a second cluster.
  [ ! -e "$state/repairing" ] || return 0
  if [ -d "$(aside)/$id.open" ]; then
    enter_private_aside
    open_data
    # Somebody has started the server without its data, so "heal" has to decide.
    if [ -e "$id.open/vault.db" ] && [ -e "$pinned/vault.db" ]; then return 0; fi
    move "$id.open" "$pinned"
    rm -f "$id.open/cluster-id"
    rmdir "$id.open"
  fi
  start_server
}

# --- The steps of "heal". Each is idempotent. ---

# Copies the old data and keeps the original, as a running procedure may empty the data folder.
copy_old_data() {
  enter_private_aside
  rm -rf "$id.open/copy-id" "$id.copy"
  mkdir "$id.copy"
  cp -a --reflink=auto "$id.open/vault.db" "$id.open/raft" "$id.copy/" || { rm -rf "$id.copy"; exit 1; }
  sync -f .
  identify_data "$id.copy" > "$id.open/copy-id"
}

# halt_sealed_server URL: stops the server, unless it was unsealed since it was last observed.
halt_sealed_server() {
  [ "$(property MainPID)" = 0 ] || [[ $(ask "$1" health) =~ \ (501|503|530)$ ]] ||
    fail 'the server is no longer sealed, so it was not stopped'
  halt_server
}

require_stopped() { [ "$(property MainPID)" = 0 ] || fail 'somebody has started the server again'; }

keep_newer_data() {
  enter_private_aside
  require_stopped
  has_data "$real" || return 0
  open_data
  move "$pinned" "$(mktemp -d "$id.newer-XXXX")"
}

install_old_data() {
  enter_private_aside
  require_stopped
  [ "$(identify_data "$id.copy")" = "$(< "$id.open/copy-id")" ] || fail 'the copy of the old data is incomplete'
  if [ ! -e "$real" ]; then
    chown --reference="$id.open/raft" "$id.copy"
    chmod 700 "$id.copy"
    mv -T "$id.copy" "../${real##*/}"
    return
  fi
  open_data
  move "$id.copy" "$pinned"
}

close_aside() {
  enter_aside || fail "$(aside) is missing"
  if is_private; then rm -rf "$id.copy"; fi
  mv -T "$id.open" "$id"
}

# Stops a drill that still runs, and repeats each undo that has failed.
undo_leftovers() {
  local script name
  systemctl stop "$guard" 2> /dev/null || :
  for script in /run/vault-drill-*/host.sh; do
    name=${script%/*}
    [ ! -e "$script" ] || bash "$script" vault-drill any "${name#/run/vault-drill-}" "$unit" "$data" undo_all ||
      fail "a fault cannot be undone: $(tail -n 1 "$name/errors")"
  done
}
