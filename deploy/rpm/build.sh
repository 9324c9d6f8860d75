#!/bin/sh
# build.sh DIR PACKAGE: writes to DIR an rpm with the files of the Debian package PACKAGE, and prints its path. The same package
# makes the same rpm, byte for byte.
set -eu
[ $# = 2 ] || { echo "usage: build.sh DIR PACKAGE" >&2; exit 64; }
command -v rpmbuild >/dev/null || { echo "build.sh: rpmbuild is missing. Run: apt-get install rpm" >&2; exit 69; }
mkdir -p "$1"
out=$(readlink -f "$1")
deploy=$(readlink -f "$(dirname "$0")/..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

dpkg-deb --extract "$2" "$work/tree"
version=$(dpkg-deb --field "$2" Version)
architecture=$(dpkg-deb --field "$2" Architecture | sed 's/amd64/x86_64/; s/arm64/aarch64/')
minimum=$(sh "$deploy/package/glibc.sh" "$work/tree")
# GitHub renames downloads that contain a tilde, as the version of a release candidate does.
name=weave-$(echo "$version" | tr '~' -)-1.$architecture.rpm
SOURCE_DATE_EPOCH=$(stat --format %Y "$work/tree/usr/libexec/weave/weave") \
  rpmbuild -bb --quiet --target "$architecture-linux" --define "_topdir $work" --define "_dbpath $work/database" \
  --define "_rpmdir $out" --define "_rpmfilename $name" --define "weave_version $version" --define "glibc ${minimum% *}" \
  --define "gcc ${minimum#* }" --define "deploy $deploy" "$deploy/rpm/weave.spec" >&2
echo "$out/$name"
