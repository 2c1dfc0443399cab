# Reports each command that fails to the harness, and waits for its answer: see failures.ts.
# `set -e` cannot do this. It ignores a failure before && and in a pipe or $(…), and `pipefail` would
# change the meaning of `if a | b`. The DEBUG trap runs before each command, and sees how the last
# one ended.
# shellcheck disable=SC2016 # Traps are expanded when they run.
_drill_folder=${BASH_SOURCE[0]%/*}

# Called by the DEBUG trap with: $? $LINENO PIPESTATUS… $_. The last argument keeps the value of $_.
_drill_debug() {
  [[ ${FUNCNAME[1]-} != @(_drill_*|wait) ]] || return 0
  [[ ! -e $_drill_folder/stopping || -v DRILL_IS_REMOTE ]] || { _drill_stop; return; }
  local IFS=' ' depth=${#FUNCNAME[@]} source=${BASH_SOURCE[1]:-$_drill_inline}
  local seen="$1:${*:3:$#-3}"
  # At the first command of a function, $? still holds the status from before the call.
  ((depth > _drill_depth)) || _drill_check seen "$depth" "$seen"
  # A sourced file, such as a step, has ended.
  [[ $depth -ge $_drill_depth || $_drill_within != source ]] || _drill_check seen "$_drill_depth" "$seen"
  [[ $BASHPID == "$_drill_pid" ]] || _drill_jobs=() _drill_newest=${!:-}
  [[ ${!:-} == "$_drill_newest" ]] || _drill_note_jobs
  # Send each sourced file to the harness when its first command runs. That command may be inside a
  # function, because definitions trigger no trap. Resend after `source`, as a file may have
  # changed.
  [[ $BASH_COMMAND != @(.|source)' '* ]] || _drill_sent=
  if [[ $_drill_sent != *"<$source>"* && $source != "$_drill_folder"/* && -f $source ]]; then
    _drill_sent+="<$source>"
    _drill_ask source "$source" "$(< "$source")"
  fi
  _drill_frames=("${_drill_frames[@]:0:depth}")
  while ((${#_drill_frames[@]} <= depth)); do _drill_frames+=(''); done
  # Skip the extra trap at the entry of a function, and the commands of terminal.sh.
  if [[ $source != "$_drill_folder/terminal.sh" ]] &&
    [[ $depth -le $_drill_depth || ${FUNCNAME[1]-source} == source ]]; then
    _drill_frames[depth]=$source$'\3'$2$'\3'$BASHPID$'\3'${EPOCHREALTIME/,/.}$'\3'${BASH_COMMAND:0:2000}$'\2'
    [[ ${FUNCNAME[1]-} != source ]] || _drill_typed=$BASH_COMMAND
  fi
  if [[ $BASHPID != "$_drill_pid" ]]; then
    _drill_pid=$BASHPID _drill_note=$_drill_folder/subshell.$_drill_id
    printf %s "${_drill_frames[depth]}" >| "$_drill_note" || :
    _drill_top=0
    [[ $depth -gt $_drill_depth && ${FUNCNAME[1]-} != source ]] || _drill_top=$depth
    trap '{ _drill_exit $?; } 2> /dev/null' EXIT
  fi
  _drill_depth=$depth _drill_within=${FUNCNAME[1]-} _drill_seen=$seen _drill_id=$BASHPID.$((++_drill_count))
  IFS=
  export DRILL_CALLS=$_drill_callers${_drill_frames[*]}
  # If this subshell is a background job, its parent learns only here which command has ended it.
  ((depth != _drill_top)) || printf %s "$DRILL_CALLS" >| "$_drill_folder/job.$BASHPID" || :
  [[ $BASH_COMMAND != disown* ]] || unset '_drill_jobs[_drill_newest]'
}

# Notes each new background job by its last process, with the stack of the last command. Unless the
# job is a subshell, that command has started it.
_drill_note_jobs() {
  local IFS='' stack pid first=
  stack=$_drill_callers${_drill_frames[*]:0:_drill_depth+1} _drill_newest=$! IFS=$'\n'
  for pid in $(jobs -p); do
    [[ -v _drill_listed[pid] ]] || _drill_listed[pid]='' _drill_jobs[pid]=$stack first=$pid
  done
  # A running process that is no job is a process substitution.
  [[ -n $first ]] || ! kill -0 $! || return 0
  unset '_drill_jobs[first]' # `wait` forgets the other members of a pipeline
  _drill_jobs[$!]=$stack _drill_first[$!]=${first:-$!}
}

# Replaces `wait`, which has the status 0 without an argument, and else that of its last argument.
_drill_wait() {
  local _drill_job _drill_ending=0
  (($# > 0)) || for _drill_job in "${!_drill_jobs[@]}"; do _drill_collect "$_drill_job"; done
  [[ ${1-} == -* ]] || for _drill_job; do
    [[ $_drill_job != +([0-9]) || $_drill_job == "${!#}" ]] || _drill_collect "$_drill_job"
  done
  builtin wait -p _drill_job "$@" || _drill_ending=$?
  # The status of this job is that of `wait`. If it is 0, a failure may still hide inside the job.
  if [[ -n ${_drill_job-} && -v _drill_jobs[_drill_job] ]]; then
    ((_drill_ending != 0)) || _drill_collect "$_drill_job"
    unset '_drill_jobs[_drill_job]'
  fi
  return "$_drill_ending"
}

# Waits for a background job, and reports how it has ended.
_drill_collect() {
  [[ -v _drill_jobs[$1] ]] || return 0
  local LC_ALL=C stack=${_drill_jobs[$1]} status=0 members='' found=''
  unset "_drill_jobs[$1]"
  if [[ ${_drill_first[$1]-$1} != "$1" ]]; then
    # Only `jobs` has the statuses of the other members of a pipeline.
    while [[ $(jobs -lr) == *" $1 "* ]]; do /usr/bin/sleep 0.05; done
    members=$(jobs -l)
    [[ $members == *" $1 "* ]] || members=
    members=${members#*" ${_drill_first[$1]} "}
    members=${members%%" $1 "*}
  fi
  builtin wait -p found "$1" || status=$?
  [[ -n ${found-} ]] || return 0
  if [[ $status == 0 && $members == *'Exit '[1-9]* ]]; then
    status=${members#*Exit }
    status=${status%%[!0-9]*}
  elif [[ -e $_drill_folder/job.$1 ]]; then
    stack=$(< "$_drill_folder/job.$1")
  fi
  _drill_ask collected "$1" "$status" "$stack" "$DRILL_CALLS"
} 2> /dev/null

# Reports the last command at depth $2 if it has failed. $1 is `error` for the ERR trap, and `seen`
# for the DEBUG trap. $3 is `$?:PIPESTATUS`.
_drill_check() {
  local IFS='' last=${_drill_frames[$2]-} note='' place='' repeated=
  [[ $3 == *[1-9]* && -n $last ]] || return 0
  if [[ $1 == seen ]]; then
    # These constructs have no exit status of their own.
    case ${last##*$'\3'} in 'for '* | 'case '* | 'select '* | 'eval '*) return 0 ;; esac
    [[ $3 != "$_drill_seen" ]] || repeated=repeated
    # Ignore a status that a new subshell has only inherited from its parent.
    [[ -z $repeated || $BASHPID == "$_drill_pid" ]] || return 0
    # The parent shell runs no trap for `( … )`, so each subshell writes a note to a file. The note
    # is its exit status if it reported its own failures, or the command that replaced it through
    # exec.
    [[ ! -e $_drill_folder/subshell.$_drill_id ]] || note=$(< "$_drill_folder/subshell.$_drill_id")
    [[ $note != "${3#*:}" || $note == 0 ]] || return 0
    [[ $note != *$'\2' || $3 == *' '* ]] || last=$note
  fi
  _drill_locate "$last"
  [[ ! -r $_drill_place ]] || place=$(< "$_drill_place")
  _drill_ask failed "$1" "$3" "$repeated" "$_drill_callers${_drill_frames[*]:0:$2}$last" "${EPOCHREALTIME/,/.}" "$place"
}

_drill_exit() { echo "$1" >| "$_drill_note" || :; }

_drill_error() {
  local IFS=' '
  _drill_check error "${#FUNCNAME[@]}" "$1:${*:2:$#-2}"
}

# Sends a message to the harness, and stops unless the answer is `go`. The text goes through a file,
# because long lines of concurrent processes would interleave in the pipe.
_drill_ask() {
  local IFS=$'\4' answer=$_drill_folder/answer.$BASHPID message=$_drill_folder/message.$BASHPID
  local fields="${*:2}"
  [[ ! -e $_drill_folder/stopping ]] || { _drill_stop; return; }
  [[ -p $answer ]] || { /usr/bin/mkfifo -m 666 "$answer" && /usr/bin/install -m 666 /dev/null "$message"; }
  printf '%s\n' "$1 $answer"$'\4'"${fields//$'\n'/$'\1'}" >| "$message"
  echo "@$message" > "$_drill_folder/messages"
  [[ $(< "$answer") == go ]] || _drill_stop
}

# The terminal has sent SIGTERM to its process group. Only the traps of that group may still run, and
# their commands are not checked. The signal does not reach a command of `ssh`.
_drill_stop() {
  [[ -e $_drill_folder/stopping && ! -v DRILL_IS_REMOTE ]] || kill -9 0
  [[ ! -v _drill_is_stopped ]] || return 0
  _drill_is_stopped=1
  # A shell that handles or ignores the signal would go on with its step.
  [[ -z $(trap -p TERM) ]] || exit 143
}

_drill_start() {
  _drill_frames=() _drill_depth=0 _drill_within='' _drill_seen='' _drill_count=0 _drill_id='' _drill_sent='' _drill_pid=$BASHPID
  _drill_jobs=() _drill_listed=() _drill_first=() _drill_newest='' _drill_top=0
  _drill_callers=${DRILL_CALLS-} _drill_inline=$_drill_folder/inline.$$
  export BASH_ENV=$_drill_folder/strict.sh
  # shellcheck disable=SC2317,SC2329 # The steps call it.
  wait() { _drill_wait "$@" || return; }
  shopt -s expand_aliases # as in an interactive shell
  set -o errtrace -o functrace
  # These empty traps trigger the DEBUG trap, which then sees the last command of a function or
  # shell.
  trap '{ : "$_"; } 2> /dev/null' RETURN
  trap '{ :; } 2> /dev/null' EXIT
  trap '{ _drill_error $? "${PIPESTATUS[@]}" "$_"; } 2> /dev/null' ERR
  trap '{ _drill_debug $? $LINENO "${PIPESTATUS[@]}" "$_"; } 2> /dev/null' DEBUG
}

# Sets _drill_place to the file in which a script file notes its line. $1 ends with the frame of the
# command that calls the script, and the time in that frame names the file.
_drill_locate() {
  _drill_place=${1%$'\3'*}
  _drill_place=$_drill_folder/place.${_drill_place##*$'\3'}
}

# The DEBUG and ERR trap of a script file, called with: $LINENO $_. It only notes the line, and the
# line that has called the current function.
_drill_follow() {
  local -
  set +o allexport
  # With functrace, the script's own RETURN trap would also run for each function that it calls, and
  # its own trace would show these commands.
  [[ ${BASH_COMMAND^^} != @(TRAP*@(RETURN|DEBUG)*|*BASH_XTRACEFD=*) ]] || {
    { : >| "$_drill_place"; } || :
    return 1
  }
  [[ $BASHPID == "$$" && ${BASH_SOURCE[1]-} == "$0" ]] || return 0
  # In a trap, such as a clean-up at EXIT, BASH_COMMAND remains the command that has failed.
  [[ $BASH_COMMAND != "$_drill_command" || (${FUNCNAME[*]} == "$_drill_within" && $1 -gt $_drill_line) ]] || return 0
  _drill_command=$BASH_COMMAND _drill_within=${FUNCNAME[*]} _drill_line=$1
  printf %s "$1 ${BASH_LINENO[1]-0} ${0##*/}" >| "$_drill_place" || :
}

_drill_leave() {
  _drill_place=/dev/null
  trap - DEBUG
  set +o functrace
}

# Reports a missing program in all Bash processes below this one, even if they hide the message.
if [[ -x /opt/drill/bin/drill-missing ]]; then
  command_not_found_handle() {
    /opt/drill/bin/drill-missing "$1" < /dev/null || :
    echo "bash: $1: command not found" >&2
    return 127
  }
  export -f command_not_found_handle
fi

# Every child bash sources this file through $BASH_ENV. Inline scripts are part of the procedure, so
# they are checked. A script file keeps its own error handling.
if [[ -v BASH_EXECUTION_STRING ]]; then
  _drill_ask source "$_drill_folder/inline.$$" "$BASH_EXECUTION_STRING"
  _drill_start
elif [[ ${0##*/} == bash && ! -v _drill_rules ]]; then
  _drill_start # The script comes from standard input, so the harness does not have its text.
elif [[ ! -v _drill_rules ]]; then
  _drill_locate "${DRILL_CALLS-}"
  unset BASH_ENV DRILL_CALLS
  if [[ $0 != @(/usr/bin/*|/opt/drill/*|*/vault|*/bao) ]]; then
    _drill_command='' _drill_within='' _drill_line=0
    set -o functrace
    trap '{ _drill_follow $LINENO "$_" || _drill_leave "$_"; } 2> /dev/null' DEBUG ERR
  fi
fi
