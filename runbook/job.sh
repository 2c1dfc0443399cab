#!/bin/bash
# Types a whole procedure, for cron: 0,30 * * * * ~/runbook/job.sh backup
# It is silent, unless a step fails. Then it stops, prints the last lines, and ends with 1.
PATH=/usr/local/bin:$PATH   # aws may be there, and cron does not look
log=$(mktemp) && trap 'rm $log' EXIT
# After each block: did its last command succeed? `bash -e` alone goes on after `false && echo done`.
# shellcheck disable=SC2016 # The backticks and $? are for sed.
bash -e <(sed -n '/^## If it fails/q; /^ *```sh$/,/^ *```$/{ s/^ *```$/[ $? = 0 ] || exit/; /```/d; p; }' ~/runbook/"$1".md) > "$log" 2>&1 ||
  { echo "the procedure $1 was not typed to its end:"; tail "$log"; exit 1; }
