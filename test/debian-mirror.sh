#!/bin/sh
# debian-mirror.sh SUITE: prints the URL of a Debian mirror that has SUITE: this machine's own, or else Debian's archive,
# to which a release moves some time after its support has ended.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
own=$(sed -n 's/^URIs: //p' /etc/apt/sources.list.d/debian.sources 2>/dev/null | head -n 1)
for mirror in "${own:-http://deb.debian.org/debian}" http://archive.debian.org/debian; do
  # Unlike curl, this program uses apt's proxy.
  if /usr/lib/apt/apt-helper -o APT::Sandbox::User=root download-file "$mirror/dists/$1/InRelease" "$work/index" >>"$work/log" 2>&1; then
    echo "$mirror"
    exit
  fi
done
cat "$work/log" >&2
echo "debian-mirror.sh: neither this machine's mirror nor Debian's archive has the suite $1. Check the network and apt's proxy" >&2
exit 69
