#!/bin/sh
# build.sh DIR [ARCHITECTURE]: builds weave's npm package in DIR, by default for this machine's architecture. Run it on
# Debian 12, and as root to cross-build for arm64. The same commit gives the same package, byte for byte.
set -eu
case "$#:${2:-}" in 1: | 2:amd64 | 2:arm64) ;; *) echo "usage: build.sh DIR [ARCHITECTURE]" >&2; exit 64 ;; esac
mkdir -p "$1"
out=$(readlink -f "$1")
cd "$(dirname "$0")/../.."
architecture=${2:-$(dpkg --print-architecture)}
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT

sh deploy/package/build.sh "$tree" "$architecture"
sh deploy/package/glibc.sh "$tree" >/dev/null
packed=$(cd "$tree" && npm pack --silent)
file=$out/${packed%.tgz}-$architecture.tgz
mv "$tree/$packed" "$file"
echo "$file"
