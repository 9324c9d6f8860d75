#!/bin/sh
# Gives `weave lab` the right to create namespaces, or explains why it cannot have it.
#
#   namespaces.sh check lab WORDS...   exits with 0 if this user can start a lab here, as root or in a user namespace
#   namespaces.sh enter lab WORDS...   runs `weave lab WORDS...` as root of the user namespace of this user's labs
#
# A refusal prints the reason and a remedy, and exits with 9. In a clone, `check` runs before anything is installed, so it
# needs only coreutils and util-linux. README.md explains the design.
set -eu

script=$(readlink -f "$0")
root=${script%/*/*/*}
export PATH="$PATH:/usr/sbin:/sbin"
# Exists only inside the user's mount namespace. `mnt` holds that namespace's id, and `net` is its network namespace.
marker=/run/weave-lab-user

refuse() {
  printf 'weave: cannot run a lab: %s\n' "$1" >&2
  shift
  printf '  %s\n' "$@" >&2
  exit 9
}

# Prints the arguments as one line that a shell splits into the same words again.
quoted() {
  line=
  for word; do
    case $word in
      '' | *[!A-Za-z0-9_./=,:%@+-]*) word="'$(printf %s "$word" | sed "s/'/'\\\\''/g")'" ;;
    esac
    line="${line:+$line }$word"
  done
  printf '%s\n' "$line"
}

# Prints the command line that runs a command as root.
as_root() {
  if [ "$(id -u)" = 0 ]; then
    quoted "$@"
  elif command -v sudo >/dev/null; then
    quoted sudo "$@"
  else
    quoted su - -c "$(quoted "$@")"
  fi
}

# Prints the command line that repeats this `weave` command as root. `su -` changes the directory, and sudo the PATH.
again_as_root() {
  if [ "$PWD" = "$root" ] && command -v sudo >/dev/null; then as_root ./weave "$@"; else as_root "$root/weave" "$@"; fi
}

# Whether even root lacks CAP_SYS_ADMIN (bit 21) here, as in a container that is not privileged. Then sudo cannot help.
is_confined() {
  while read -r name value; do
    [ "$name" != CapBnd: ] || return $((0x$value >> 21 & 1))
  done </proc/self/status
}

refuse_container() {
  refuse "$1" 'If this is a container, start it with --privileged, and run the lab as root inside it:' \
    '  docker run --privileged ...'
}

setting_is() { [ "$(cat "/proc/sys/$1" 2>/dev/null)" = "$2" ]; }

# refuse_namespaces ERROR lab WORDS...
refuse_namespaces() {
  error=$1
  shift
  if is_confined; then
    refuse_container "CAP_SYS_ADMIN is not available here, and user namespaces do not work either ($error)."
  elif [ "$(id -u)" = 0 ]; then
    refuse_container "root is not allowed to create namespaces or to mount file systems here ($error)."
  elif setting_is user/max_user_namespaces 0; then
    why='user namespaces are disabled (user.max_user_namespaces is 0)'
  elif setting_is kernel/unprivileged_userns_clone 0; then
    why='only root can create user namespaces (kernel.unprivileged_userns_clone is 0)'
  elif setting_is kernel/apparmor_restrict_unprivileged_userns 1; then
    why='AppArmor restricts user namespaces (kernel.apparmor_restrict_unprivileged_userns is 1)'
  else
    why="this user cannot use user namespaces ($error)"
  fi
  refuse "$why." 'Run the lab as root:' "  $(again_as_root "$@")"
}

# Does in throwaway namespaces what a lab will do. The arguments are further flags of unshare. Sets `error` to the first
# error message, and `status` to 0, to 11 for sysctls, to 12 for kernel modules, or to another number for the namespaces.
probe() {
  status=0
  # shellcheck disable=SC2016 # for the inner shell
  error=$(LC_ALL=C unshare "$@" --mount --net --uts sh -c '
    mount -n -t tmpfs probe /run || exit 10
    echo 1 >/proc/sys/net/ipv4/ip_forward || exit 11
    command -v ip >/dev/null || exit 0
    ip link set lo up || exit 10
    ip link add type bridge && ip link add type veth || exit 12' 2>&1) || status=$?
  error=$(printf '%s\n' "$error" | head -n 1)
}

check_namespaces() {
  for program in unshare nsenter flock mount; do
    command -v $program >/dev/null || refuse "$program is not installed." 'Install util-linux. On Debian or Ubuntu:' \
      "  $(as_root apt-get install util-linux mount)"
  done
  probe
  case $status in 0 | 11 | 12) ;; *) probe --user --map-root-user ;; esac
  case $status in
    0) ;;
    11) refuse_container '/proc/sys is read-only, so the virtual hosts cannot configure their networks.' ;;
    12)
      refuse "the kernel cannot create bridges or veth interfaces ($error)" \
        'If the kernel was upgraded, reboot. Otherwise load the modules, on the host if this is a container:' \
        "  $(as_root modprobe -a bridge veth)"
      ;;
    *) refuse_namespaces "$error" "$@" ;;
  esac
}

check_tun() {
  tun=/dev/net/tun
  # Test the type first, because the redirection would create a missing file.
  [ -c $tun ] && (: <>$tun) 2>/dev/null && return
  if [ -c $tun ] && ! { [ -r $tun ] && [ -w $tun ]; } && [ "$(id -u)" != 0 ] && ! is_confined; then
    refuse "this user is not allowed to open $tun." 'Run the lab as root:' "  $(again_as_root "$@")" \
      'Or give the device the permissions that it has on most systems:' "  $(as_root chmod 666 $tun)"
  fi
  if [ -c $tun ]; then why='cannot be opened'; else why='does not exist'; fi
  refuse "$tun $why." 'Load its kernel module:' "  $(as_root modprobe tun)" \
    'If this is a container, start it with the device instead:' '  docker run --privileged ...' \
    "  pct set ID --dev0 $tun    # on Proxmox"
}

# Opens the user and mount namespaces of this user's labs as descriptors 7 and 8. Fails if no process runs in them.
open_namespaces() {
  for process in /proc/[0-9]*; do
    # Skip the user's containers, which could forge the marker. They have PID namespaces of their own.
    # shellcheck disable=SC3013,SC3067 # dash, bash and BusyBox all have -ef and -O
    [ -O "$process" ] && [ -e "$process/root$marker/mnt" ] && [ "$process/ns/pid" -ef /proc/self/ns/pid ] || continue
    # The process may exit at any moment. Virtual hosts have a copy of the marker, but other mount namespaces.
    { read -r id <"$process/root$marker/mnt" && command exec 7<"$process/ns/user" 8<"$process/ns/mnt"; } 2>/dev/null || continue
    [ "$(readlink /proc/self/fd/8)" != "$id" ] || return 0
  done
  return 1
}

# Holds a lock until this process can be found, so that two commands never create two user namespaces. Locking the PID
# namespace, which is what the search covers, needs no file. All users share that lock, so existing labs do not wait for it.
lock_creation() {
  exec 9</proc/self/ns/pid
  flock -w 60 9 || refuse 'another process has held the lab creation lock for 60 s.' 'Find it with lslocks, or try again when it has exited.'
}

# mirror DIRECTORY ENTRY...: replaces the directory by a writable one with these entries of the original. An overlay would
# be shorter, but a user namespace cannot lay one over a directory that contains mounts.
mirror() {
  directory=$1
  shift
  # The new directory is assembled in /var/log, which is replaced last.
  mount -n -t tmpfs -o mode=755 weave-lab /var/log
  for entry; do
    copy=/var/log/${entry##*/}
    case $entry in
      # Leave out an installed weave.
      */weave) ;;
      # Virtual hosts mount their own files over these, which may be links into the machine's /run.
      /etc/hosts | /etc/resolv.conf) cat "$entry" >"$copy" 2>/dev/null || : ;;
      # A router would give its socket to the group weave, which has no id in this user namespace.
      /etc/group) sed '/^weave:/d' "$entry" >"$copy" ;;
      *)
        if [ -L "$entry" ]; then
          cp -P "$entry" "$copy"
        elif [ -e "$entry" ]; then
          if [ -d "$entry" ]; then mkdir "$copy"; else : >"$copy"; fi
          mount -n --rbind "$entry" "$copy"
        fi
        ;;
    esac
  done
  mount -n --move /var/log "$directory"
}

# Makes the directories writable in which labs create files and mount points.
make_directories() {
  mirror /etc /etc/*
  mirror /var/lib /var/lib/*
  # Hide the sockets of the machine's daemons, such as systemd and nscd, but not the user's files or NixOS's programs.
  mirror /run /run/user /run/media /run/current-system
  mount -n -t tmpfs -o mode=755 weave-lab /var/log
  mkdir $marker
  : >$marker/net
  mount -n --bind /proc/$$/ns/net $marker/net
  readlink /proc/self/ns/mnt >$marker/mnt
}

step=$1
shift
case $step in
  check)
    # Only the demonstration and `lab up` start a lab.
    case ${2:-} in '' | -* | up) ;; *) exit 0 ;; esac
    for word; do case $word in -h | --help) exit 0 ;; esac; done
    check_namespaces "$@"
    check_tun "$@"
    ;;
  enter)
    if open_namespaces || { lock_creation && open_namespaces; }; then
      exec nsenter --preserve-credentials --user=/proc/self/fd/7 --mount=/proc/self/fd/8 sh "$script" run "$PWD" "$@"
    fi
    check_namespaces "$@"
    exec unshare --user --map-root-user --mount --propagation slave --net sh "$script" create "$PWD" "$@"
    ;;
  # The next steps of `enter`, inside the namespaces. Their first argument is the working directory.
  create | run)
    [ "$step" = run ] || make_directories
    cd "$1" 2>/dev/null || refuse "the working directory $1 is not accessible in a lab." 'Change to another directory.'
    shift
    exec nsenter --net=$marker/net "$root/weave" "$@" 7<&- 8<&- 9<&-
    ;;
esac
