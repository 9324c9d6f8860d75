#!/bin/sh
# supervisor.sh PID_FILE COMMAND...: keeps a router alive where no service manager does. It starts a router that failed again, after
# a pause that doubles up to half a minute. SIGTERM and SIGINT end both. If it is killed, the router continues.
pid_file=$1
shift
child='' ending='' pause_ms=100

# A shell handles signals at once only in `wait`, which then returns before the child has ended.
run() {
  "$@" &
  child=$!
  [ -z "$ending" ] || kill "$child"
  wait "$child"
  status=$?
  if [ -n "$ending" ]; then
    until wait; do :; done
    exit 0
  fi
  child=''
}

trap 'ending=1; [ -z "$child" ] || kill "$child"' TERM INT
# The file is another supervisor's if two launches raced. Signals are ignored first: after a handler, dash replaces grep's
# status with the script's.
trap 'trap "" TERM INT; grep -qsx $$ "$pid_file" && rm -f "$pid_file"' EXIT
echo $$ >"$pid_file" || exit

while :; do
  IFS=. read -r started _ </proc/uptime
  run "$@"
  # Stopped as asked, or `permanentStatuses` of exit-status.ts.
  case $status in 0 | 64 | 69 | 73 | 78) exit "$status" ;; esac
  IFS=. read -r now _ </proc/uptime
  [ $((now - started)) -lt 60 ] || pause_ms=100
  echo "weave: the router ended with status $status; starting it again in $pause_ms ms" >&2
  run sleep "$((pause_ms / 1000)).$((pause_ms % 1000 / 100))"
  pause_ms=$((pause_ms < 15000 ? 2 * pause_ms : 30000))
done
