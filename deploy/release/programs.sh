#!/bin/sh
# programs.sh: installs the programs that the other scripts of this folder need. Run it as root on Debian 12 for amd64.
# The job that signs a release runs this script too, so all programs come from Debian and from no other source.
set -eu
cd "$(dirname "$0")/../.."

packages='apt-utils busybox-static ca-certificates createrepo-c curl gnupg jq mmdebstrap rpm skopeo'
# shellcheck disable=SC2086 # several packages
if ! dpkg --status $packages >/dev/null 2>&1; then
  apt-get update
  DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends $packages
fi

# Debian 12 has no cosign. The cosign of Debian 13 needs only the C library, and runs on Debian 12.
if [ ! -x build/release-programs/cosign ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  sh test/unpack-debian.sh trixie "$work/tree" cosign
  install -D "$work/tree/usr/bin/cosign" build/release-programs/cosign
fi
