# Waiting, locking and reporting.

# wait_for 60 is vault-1 leader
# The time starts again while a node loads data, for up to an hour. That is checked twice in each period.
wait_for() {
  local limit=$(($1 * slow)) start=$SECONDS since=$SECONDS looked=$SECONDS
  until "${@:2}"; do
    if [ $((2 * (SECONDS - looked))) -ge $limit ] || [ $((SECONDS - since)) -ge $limit ]; then
      [ $((SECONDS - start)) -ge 3600 ] || ! some_node_loads || since=$SECONDS
      looked=$SECONDS
      if [ $((SECONDS - since)) -ge $limit ]; then
        ! "${@:2}" || return 0   # the logs may have taken seconds
        echo "STOP: waited $((SECONDS - start)) s for: ${*:2}"; states; name_endless_joins; return 1
      fi
    fi
    sleep 0.2
  done
}
# A load balancer may send each request to another node, so one success says little.
eight_times() { for _ in {1..8}; do "$@" || return; done; }

# Changes settings of lib.sh for the rest of this procedure: override slow=10
# vault-drill refuses a plain assignment, because that is usually an accident.
override() { declare -g "$@"; }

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

on() { ssh -n -o ConnectTimeout=5 -o StrictHostKeyChecking=accept-new "$@"; }      # on vault-1 uptime
