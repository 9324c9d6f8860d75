#!/bin/sh
# podman-compose.sh: prints a folder in build/ with the Python module podman_compose. The first time needs PyPI.
# Debian 12's release is older than podman 5.
set -eu
cd "$(dirname "$0")/../../../.."
version=1.6.0
root=$PWD/build/podman-compose-$version
if [ ! -d "$root" ]; then
  rm -rf "$root.new"
  python3 -m pip install --quiet --target "$root.new" "podman-compose==$version" >&2
  mv "$root.new" "$root"
fi
echo "$root"
