#!/bin/sh
# build.sh DIR PACKAGE: writes to DIR an archive with the programs of the Debian package PACKAGE, and prints its path. The
# archive unpacks into a directory `weave`, which works in any location. The same package gives the same archive, byte
# for byte.
set -eu
[ $# = 2 ] || { echo "usage: build.sh DIR PACKAGE" >&2; exit 64; }
mkdir -p "$1"
out=$(readlink -f "$1")
deploy=$(readlink -f "$(dirname "$0")/..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

dpkg-deb --extract "$2" "$work"
tree=$work/usr/libexec/weave
cp -r "$work/usr/share/doc/weave/." "$work/usr/share/man" "$work/usr/share/weave/." "$tree"
# `weave launch` writes the systemd units from these templates (weave-cli/service/systemd.ts).
cp -r "$deploy/systemd" "$deploy/neighbours" "$tree/deploy"

version=$(sed -n 's/^  "version": "\(.*\)",/\1/p' "$tree/package.json")
file=$out/weave-$version-linux-$(dpkg-deb --field "$2" Architecture).tar.gz
tar --create --file "$file" --use-compress-program 'gzip --no-name' --format gnu --sort name --mtime "$tree/weave" \
  --owner 0 --group 0 --numeric-owner --mode u=rwX,go=rX --directory "${tree%/*}" weave
echo "$file"
