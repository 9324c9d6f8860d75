#!/bin/sh
# nat64-programs.sh: prints a folder in build/ with Debian's tayga, a NAT64, and unbound, a name server for DNS64.
# It unpacks the two packages, because installing them would start their daemons on this machine.
set -eu
cd "$(dirname "$0")/../../../.."
root=$PWD/build/nat64
if [ ! -d "$root" ]; then
  rm -rf "$root.new"
  mkdir -p "$root.new"
  download() (cd "$root.new" && apt-get -qq -o APT::Sandbox::User=root download tayga unbound)
  download >&2 || { apt-get -qq update && download; } >&2
  for package in "$root.new"/*.deb; do dpkg-deb -x "$package" "$root.new"; done
  # shellcheck disable=SC2046 # several packages
  sh deploy/clone/apt-install.sh $(for package in "$root.new"/*.deb; do dpkg-deb -f "$package" Depends; done |
    sed 's/([^)]*)//g; s/ //g' | tr , '\n' | grep '^lib' | sort -u) >&2
  mv "$root.new" "$root"
fi
echo "$root/usr/sbin"
