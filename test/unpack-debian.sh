#!/bin/sh
# unpack-debian.sh SUITE FOLDER PACKAGE...: unpacks packages of another Debian suite into FOLDER, without their dependencies.
# It does not change the machine's own packages or lists. ARCHITECTURE=arm64 chooses another architecture.
# A name such as linux-image-amd64 stands for the suite's current kernel.
set -eu
suite=$1
mkdir -p "$2"
folder=$(realpath "$2")
shift 2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial archives/partial
: >status
mirror=$(sed -n 's/^URIs: //p' /etc/apt/sources.list.d/debian.sources 2>/dev/null | head -n 1)
architecture=${ARCHITECTURE:-$(dpkg --print-architecture)}
keys=/usr/share/keyrings/debian-archive-keyring.gpg
echo "deb [arch=$architecture signed-by=$keys target=Packages] ${mirror:-http://deb.debian.org/debian} $suite main" >list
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
