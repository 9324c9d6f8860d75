#!/bin/sh
# unpack-debian.sh SUITE FOLDER PACKAGE...: unpacks packages of another Debian suite into FOLDER, without their dependencies.
# It does not change the machine's own packages or lists. ARCHITECTURE=arm64 chooses another architecture.
# A name such as linux-image-amd64 stands for the suite's current kernel.
set -eu
suite=$1
here=$(dirname "$(realpath "$0")")
mkdir -p "$2"
folder=$(realpath "$2")
shift 2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial archives/partial
: >status
mirror=$(sh "$here/debian-mirror.sh" "$suite")
architecture=${ARCHITECTURE:-$(dpkg --print-architecture)}
keys=/usr/share/keyrings/debian-archive-keyring.gpg
# Ubuntu 22.04 has Debian's keys only up to Debian 11, whose own keyring has the next ones.
if [ "$suite" != bullseye ] && ! ls /usr/share/keyrings/debian-archive-bookworm-* >/dev/null 2>&1; then
  sh "$here/unpack-debian.sh" bullseye keyring debian-archive-keyring
  keys=$work/keyring$keys
fi
echo "deb [arch=$architecture signed-by=$keys target=Packages] $mirror $suite main" >list
cat >conf <<EOF
Dir::Etc::sourcelist "$work/list";
Dir::Etc::sourceparts "-";
Dir::State::lists "$work/lists";
Dir::State::status "$work/status";
Dir::Cache "$work";
APT::Sandbox::User "root";
APT::Architecture "$architecture";
// The index of a suite in development expires within a week, and a mirror may lag. Its signature is still checked.
Acquire::Check-Valid-Until "false";
EOF
export APT_CONFIG="$work/conf"
apt-get -qq update >&2
case $1 in linux-image-[a-z]*) set -- "$(apt-cache depends "$1" | awk '/Depends: linux-image/ { print $2; exit }')" ;; esac
apt-get -qq download "$@" >&2
for package in *.deb; do dpkg-deb -x "$package" "$folder"; done
