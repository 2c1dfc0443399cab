# What people do without being told when they type a procedure that was not written for the drill.

# A look that finds the node down is no failure. A token that is refused is one.
looked() { [[ $(vault token lookup 2>&1) != *'Code: 403'* ]]; }

# These print once, not again and again.
top() { command top -b -n 1; }
watch() {
  while [[ $1 == -* ]]; do [ "$1" != -n ] || shift; shift; done
  bash -c "$*"
}

# A port-forward never ends. People leave it in another window.
kubectl() {
  if [[ $BASHPID = "$$" && $* =~ (^| )port-forward\  ]]; then command kubectl "$@" &
  else command kubectl "$@"
  fi
}

# The drill has no repository of theirs, and reaches nothing outside.
cd() { builtin cd "$@" 2> /dev/null || echo "the drill has no folder $1"; }
curl() {
  command curl "$@" && return
  local status=$?
  [ $status = 6 ] && echo 'the drill reaches nothing outside' || return $status
}
