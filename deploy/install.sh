#!/bin/sh
# Adds weave's signed repository to apt or dnf, and installs the package. Only the last line runs anything, so a
# truncated download of this script does nothing.
set -eu

# deploy/release/repositories.sh fills these in: the URL of the source repository, and the public key of its releases.
repository=''
key=''

usage() {
  cat <<END
usage: install.sh [--version VERSION]

Install weave with apt or dnf, which verify its signature. Run this as root on Debian 12, Ubuntu 22.04, RHEL 9, a later
release, or a distribution based on one of them.

  (no option)        install the latest release, and receive new releases with the host's other updates
  --version VERSION  install this release or release candidate, and keep it until you run install.sh again

Example:
  sh install.sh --version 0.3.0

Exit codes: 0 success, 64 usage error, 69 unsupported host or apt/dnf failure, 77 not run as root
END
}

main() {
  version=''
  case $#:${1:-} in
    0:) ;;
    1:--help | 1:-h) usage && return ;;
    2:--version)
      version=${2#v}
      echo "$version" | grep -qxE '[0-9.]+(-rc\.[0-9]+)?' || fail 64 "'$2' is not a valid version. Use a version such as 0.3.0"
      ;;
    *) fail 64 "not valid: $*. See install.sh --help" ;;
  esac
  [ -n "$repository" ] || fail 64 "this script is not from a release. Download install.sh from a release"
  check_host
  PATH=$PATH:/usr/sbin:/sbin
  umask 022
  work=$(mktemp -d)
  written=''
  trap 'restore_files; rm -rf "$work"' EXIT
  trap 'exit 130' HUP INT TERM

  before=$(installed_version)
  echo "Installing weave from $repository with $manager"
  "install_with_$manager"
  written=''
  report
}

# fail STATUS LINE...: prints the lines to standard error, and exits with STATUS.
fail() {
  status=$1
  shift
  printf 'install.sh: %s\n' "$@" >&2
  exit "$status"
}

has() { command -v "$1" >/dev/null; }

# Sets $manager and $architecture.
check_host() {
  # shellcheck source=/dev/null
  system=$([ ! -r /etc/os-release ] || . /etc/os-release && echo "${PRETTY_NAME:-$(uname -s)}")
  # Debian can have dnf and RHEL can have apt, so the distribution decides. The architecture comes from the package
  # manager, because uname would not show a 32-bit system on a 64-bit kernel.
  if [ -e /etc/debian_version ] && has apt-get; then
    manager=apt architecture=$(dpkg --print-architecture)
  elif has dnf; then
    manager=dnf architecture=$(rpm --eval '%{_arch}')
  else
    fail 69 "$system has neither apt nor dnf. If it has glibc 2.34, unpack the release's archive (docs/guides/install.md)"
  fi
  case $architecture in
    amd64 | x86_64 | arm64 | aarch64) ;;
    *) fail 69 "this system is $architecture; weave requires a 64-bit amd64 or arm64 system" ;;
  esac
  libc=$(getconf GNU_LIBC_VERSION)
  printf '%s\n' 'glibc 2.34' "$libc" | sort --version-sort --check=quiet ||
    fail 69 "$system is too old: it has $libc, but weave requires 2.34 (Debian 12, Ubuntu 22.04, RHEL 9)"
  [ "$(id -u)" = 0 ] || fail 77 "run this as root, for example with: sudo sh"
}

# write_file FILE LINE...: writes the lines to FILE, and keeps a copy of the old file for restore_files.
write_file() {
  file=$1
  shift
  mkdir -p "${file%/*}"
  [ ! -e "$file" ] || cp "$file" "$work"
  written="$written $file"
  printf '%s\n' "$@" >"$file"
}

# Undoes write_file after a failure, because a repository that does not work would make the host's other updates fail.
restore_files() {
  for file in $written; do
    if [ -e "$work/${file##*/}" ]; then cp "$work/${file##*/}" "$file"; else rm -f "$file"; fi
  done
}

install_with_apt() {
  list=/etc/apt/sources.list.d/weave.list
  folder=latest/download
  [ -z "$version" ] || folder=download/v$version
  write_file /etc/apt/keyrings/weave.asc "$key"
  write_file $list "deb [signed-by=/etc/apt/keyrings/weave.asc] $repository/releases/$folder /"
  write_file /etc/apt/apt.conf.d/52weave 'Unattended-Upgrade::Origins-Pattern { "origin=weave"; };'
  apt_get update --error-on=any --no-list-cleanup -o Dir::Etc::SourceList=$list -o Dir::Etc::SourceParts=- || manager_failed
  # The package of the release candidate 0.3.0-rc.1 has the version 0.3.0~rc.1.
  set -- install --no-install-recommends --no-remove --allow-downgrades "weave${version:+=$(echo "$version" | tr - '~')}"
  # Update the host's other package lists only if the first attempt fails. An error in that update is ignored.
  apt_get "$@" || { apt_get update; apt_get "$@"; } || manager_failed
}

install_with_dnf() {
  key_file=/etc/pki/rpm-gpg/RPM-GPG-KEY-weave
  enabled=1
  [ -z "$version" ] || enabled=0
  [ ! -e $key_file ] || [ "$(cat $key_file)" = "$key" ] || forget_rpm_keys
  write_file $key_file "$key"
  write_file /etc/yum.repos.d/weave.repo '[weave]' name=weave "baseurl=$repository/releases/download" enabled=$enabled \
    gpgcheck=1 repo_gpgcheck=1 "gpgkey=file://$key_file" includepkgs=weave metadata_expire=6h skip_if_unavailable=1
  if [ -z "$version" ]; then
    action=install
    [ -z "$before" ] || action=upgrade
    quietly dnf --assumeyes --best --setopt=weave.skip_if_unavailable=0 --setopt=weave.metadata_expire=0 $action weave
  else
    # The repository lists only the latest release.
    quietly rpm --import $key_file && quietly dnf --assumeyes --setopt=localpkg_gpgcheck=1 install \
      "$repository/releases/download/v$version/weave-$version-1.$architecture.rpm"
  fi || manager_failed
  add_kernel_modules
}

# Removes weave's previous signing keys. rpm and dnf keep their own copies of a key, and would still trust a stolen one.
# deploy/release/new-key.sh names each key "weave releases".
forget_rpm_keys() {
  rpm --query --queryformat '%{NVR} %{SUMMARY}\n' gpg-pubkey | sed -n 's/ .*weave releases.*//p' | xargs -r rpm --erase
  rm -rf /var/cache/dnf/weave-*/pubring /var/cache/libdnf5/weave-*/pubring
}

# Installs br_netfilter, which cloud images of RHEL 10 lack. A dependency in the rpm would install the module for the
# newest kernel, not for the running one.
add_kernel_modules() {
  modules=/lib/modules/$(uname -r)
  if [ ! -d "$modules" ] || grep -qs /br_netfilter.ko "$modules/modules.dep" "$modules/modules.builtin"; then return; fi
  quietly dnf --assumeyes install "kernel-modules-extra-$(uname -r)" ||
    echo "Warning: policies require the br_netfilter kernel module. Run dnf install kernel-modules-extra and reboot" >&2
}

report() {
  # Warn if another `weave` comes first in PATH, such as the command of Weave Net.
  first=$(command -v weave || true)
  [ "$(readlink -f "$first")" = /usr/libexec/weave/weave ] ||
    echo "Warning: $first is a different program that comes first in PATH. Remove it, or run /usr/bin/weave" >&2
  if [ -z "$version" ]; then
    echo "New releases will be installed with this host's other updates, including unattended upgrades."
  else
    echo "This host will not receive weave updates until you run install.sh without --version."
  fi
  if [ "$before" = "$(installed_version)" ]; then
    echo "weave $before is already installed."
    return
  elif [ -n "$before" ]; then
    echo "Installed weave $(installed_version) (was $before). Check it with: weave status"
    return
  fi
  cat <<END
Installed weave $(installed_version). It is not running yet. Open TCP and UDP port 6783 on a host that all others can reach, then run:

  weave launch      on that host
  weave invite      on that host, once for each additional host, to print a token
  weave join TOKEN  on each additional host
END
}

# Prints the installed version of weave, or nothing if it is not installed.
installed_version() {
  case $manager in
    apt) dpkg-query --show --showformat '${db:Status-Status} ${Version}\n' weave ;;
    dnf) rpm --query --queryformat 'installed %{VERSION}\n' weave ;;
  esac 2>/dev/null | sed -n 's/^installed //p'
}

# Runs apt-get, and retries while another program holds apt's lock, as the automatic updates of a new host often do.
# apt-get itself can wait for only one of its three locks, and has no exit code for a held lock.
apt_get() {
  for attempt in $(seq 200); do
    if quietly env LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get --yes "$@"; then return; fi
    grep -q '^E: Could not get lock' "$work/log" || return 1
    [ "$attempt" != 1 ] || echo "Another program is using apt. Waiting up to 10 minutes"
    sleep 3
  done
  manager_failed
}

manager_failed() {
  tail -n 20 "$work/log" >&2
  fail 69 "$manager failed. Fix the problem above, then run this again"
}

# Runs a command with its output in $work/log. It gets no standard input, which may be this script piped into sh.
quietly() { "$@" </dev/null >"$work/log" 2>&1; }

main "$@"
