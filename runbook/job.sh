#!/bin/bash
# Runs a whole procedure, for cron: 0,20,40 * * * * ~/runbook/job.sh backup
# Prints nothing on success. If a step fails, it stops, prints the last lines, and exits with 1.
PATH=/usr/local/bin:$PATH   # aws may be there, and it is not in cron's PATH
log=$(mktemp) && trap 'rm $log' EXIT
# The file of the platform wins, such as kubernetes/backup.md.
eval "$(grep -s '^platform=' ~/runbook/lib.sh)"
file=~/runbook/${platform-}/$1.md
[ -e "$file" ] || file=~/runbook/$1.md
# Checks the exit status after each block: `bash -e` alone continues after `false && echo done`.
# shellcheck disable=SC2016 # The backticks and $? are for sed.
bash -e <(sed -n '/^## If it fails/q; /^ *```sh$/,/^ *```$/{ s/^ *```$/[ $? = 0 ] || exit/; /```/d; p; }' "$file") > "$log" 2>&1 ||
  { echo "the procedure $1 did not complete:"; tail "$log"; exit 1; }
