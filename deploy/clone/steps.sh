# shellcheck shell=sh disable=SC2034,SC2154 # the script that sources this file shares its variables
# Messages and progress for the scripts that set up a clone. They source this file, with $log set to a file that they may write.

say() { printf 'weave: %s\n' "$*"; }

# stop LINE...: prints the lines, and exits with EX_UNAVAILABLE.
stop() {
  printf 'weave: %s\n' "$@" >&2
  exit 69
}

# step TITLE COMMAND...: runs the command with its output in $log, and shows that output only if the command fails.
# A step that takes over a second shows its progress. Set $files to the number of files that a step compiles, to have them counted.
step() {
  title=$1
  shift
  : >"$log"
  show_progress 9>&- &
  ticker=$!
  status=0
  "$@" >>"$log" 2>&1 </dev/null || status=$?
  # A subshell loses a signal that arrives before it has reset this shell's traps, so repeat the signal.
  while kill "$ticker" 2>/dev/null; do sleep 0.02; done
  wait "$ticker" 2>/dev/null || true
  files=
  [ "$status" != 0 ] || return 0
  tail -n 30 "$log" >&2
  stop "$title failed: $*" "the complete output is in $log"
}

# On a terminal, redraws one line each second. Elsewhere, prints a line every 15 seconds.
show_progress() {
  seconds=0
  trap 'kill $! 2>/dev/null; [ "$seconds" = 0 ] || [ ! -t 1 ] || printf "\r\033[Kweave: %s (%s s)\n" "$title" "$seconds"; exit' TERM
  while kill -0 $$ 2>/dev/null; do
    # Unlike a command in the foreground, `wait` lets the trap run at once.
    sleep 1 >/dev/null 2>&1 &
    wait $!
    seconds=$((seconds + 1))
    if [ -n "${files:-}" ]; then
      detail="$(grep -c '^compile ' "$log" || true) of $files files"
    else
      detail=$(tail -n 1 "$log" | tr -cd '[:print:]')
    fi
    if [ -t 1 ]; then
      printf '\r\033[K%.79s' "weave: $title ($seconds s) $detail"
    elif [ $((seconds % 15)) = 1 ]; then
      printf '%.119s\n' "weave: $title ($seconds s) $detail"
    fi
  done
}
