#!/bin/sh
# supervisor.sh PID_FILE COMMAND...: keeps a router alive where no service manager does. It restarts a router that has
# failed, after a pause that doubles up to half a minute. SIGTERM and SIGINT end both the supervisor and the router.
# If the supervisor is killed, the router continues.
pid_file=$1
shift
child='' ending='' pause_ms=100

# Runs a command in the background and waits for it. A shell handles signals at once only in `wait`, which then returns
# before the child has ended.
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
# Remove the pid file only if it is ours: if two launches raced, it is another supervisor's. Signals are ignored first,
# because after a signal handler dash replaces grep's exit status with the script's.
trap 'trap "" TERM INT; grep -qsx $$ "$pid_file" && rm -f "$pid_file"' EXIT
echo $$ >"$pid_file" || exit

while :; do
  IFS=. read -r started _ </proc/uptime
  run "$@"
  # Do not restart after a requested stop (0), or after one of the `permanentStatuses` of exit-status.ts.
  case $status in 0 | 64 | 69 | 73 | 78) exit "$status" ;; esac
  IFS=. read -r now _ </proc/uptime
  [ $((now - started)) -lt 60 ] || pause_ms=100
  echo "weave: the router exited with status $status; restarting it in $pause_ms ms" >&2
  run sleep "$((pause_ms / 1000)).$((pause_ms % 1000 / 100))"
  pause_ms=$((pause_ms < 15000 ? 2 * pause_ms : 30000))
done
