# shellcheck shell=sh disable=SC2034,SC2154 # the script that sources this file shares its variables
# Keeps root's files out of a clone that belongs to someone else, whose next `npm test` would fail on them.
# Scripts that write to the clone source this file, with $root set to the clone's absolute path.

# True under sudo, when the clone is not root's own.
# shellcheck disable=SC3067 # dash, bash and BusyBox all have -O
is_root_in_foreign_clone() { [ ! -O "$root" ] && [ "$(id -u)" = 0 ]; }

# Node writes its compile cache whenever a program exits, even long after the command that started it.
compile_cache=$root/build/compile-cache
! is_root_in_foreign_clone || compile_cache=/var/cache/weave-clone/compile-cache

# Gives everything that root has built or downloaded to the clone's owner.
restore_ownership() {
  is_root_in_foreign_clone || return 0
  for built in "$root/build" "$root/node_modules" "$root/router/map/page/node_modules"; do
    # A file that a concurrent build has just removed needs no owner.
    [ ! -d "$built" ] || find "$built" -xdev -uid 0 -exec chown -hf --reference="$root" {} + 2>/dev/null || true
  done
}

restore_ownership_on_exit() {
  trap restore_ownership EXIT
  # The shell skips the EXIT trap when a signal kills it.
  trap 'exit 130' INT TERM HUP
}
