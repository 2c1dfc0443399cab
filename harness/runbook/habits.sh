# What an operator does without being told. Free-form procedures run with these functions.

# A read-only command may fail, unless the token is refused (403).
ignore_failure() { [[ $(vault token lookup 2>&1) != *'Code: 403'* ]]; }

# These print once, not again and again.
top() { command top -b -n 1; }
watch() {
  while [[ $1 == -* ]]; do [ "$1" != -n ] || shift; shift; done
  bash -c "$*"
}

# A port-forward never ends. It runs in the background.
kubectl() {
  if [[ $BASHPID = "$$" && $* =~ (^| )port-forward\  ]]; then command kubectl "$@" &
  else command kubectl "$@"
  fi
}

# The sandbox lacks the user's repository, and reaches nothing outside.
cd() { builtin cd "$@" 2> /dev/null || echo "the sandbox has no folder $1"; }
curl() {
  command curl "$@" && return
  local status=$?
  [ $status = 6 ] && echo 'the sandbox reaches nothing outside' || return $status
}
