# shellcheck shell=bash
# Progress messages for the build scripts. Source it with pipefail set.

# with_progress MESSAGE COMMAND... runs a build that uses cargo without --quiet, or go with -v. Once the tool
# starts to work, it prints MESSAGE in place of the tool's lists, and on a terminal the elapsed time.
with_progress() {
  local message=$1
  shift
  { "$@" 2>&1 >&3 3>&- | report_progress "$message" >&2; } 3>&1
}

report_progress() {
  local message=$1 phase='' began=0 line='' part status before erase=''
  local work='^ +(Compiling|Downloading|Downloaded|Updating) |^go: downloading |^[A-Za-z0-9_./-]+$'
  # Every cargo locks the package cache briefly, so that wait is reported only if it lasts.
  local waiting='Waiting for another cargo to release its lock.' is_blocked=''
  [[ ! -t 1 || ${TERM:-} = dumb ]] || erase=$'\e[K'
  while true; do
    before=$SECONDS status=0 part=''
    IFS= read -r -t 1 part || status=$?
    line+=$part
    if [ $status = 0 ]; then
      is_blocked=''
      case $line in
        *"Blocking waiting for file lock"*) is_blocked=yes ;;
        "    Finished "*) ;;
        *) if [[ $line =~ $work ]]; then begin_phase "$message"; else printf '%s%s\n' "$erase" "$line"; fi ;;
      esac
      line=''
    elif [ $status -le 128 ] && [ $SECONDS = "$before" ]; then
      break # in bash 3, only the clock tells the end of the input from a timeout
    elif [ -n "$is_blocked" ]; then
      begin_phase "$waiting"
    fi
    [[ -z $erase || -z $phase ]] || printf '  %d s\r' $((SECONDS - began))
  done
  printf '%s%s' "${phase:+$erase}" "$line"
}

# begin_phase TEXT prints TEXT and restarts report_progress's clock, unless TEXT is its current phase.
begin_phase() {
  [ "$phase" != "$1" ] || return 0
  phase=$1 began=$SECONDS
  echo "$erase$phase"
}
