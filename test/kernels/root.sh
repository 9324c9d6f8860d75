#!/bin/sh
# root.sh ARCHITECTURE: makes the files of a virtual machine, once, and prints the path of their cpio archive. They are Debian 12's libraries and
# programs that weave and the lab tests use. No program of that architecture is run.
set -eu
cd "$(dirname "$0")/../.."
packages=base-files,bash,busybox-static,conntrack,coreutils,dash,ethtool,grep,iproute2,iptables,iputils-ping,kmod,libatomic1,libstdc++6
packages=$packages,mount,netbase,nftables,procps,python3-minimal,runc,sed,util-linux
archive=$PWD/build/machines/vm-$1-$(echo $packages | sha256sum | cut -c1-8).cpio
if [ ! -e "$archive" ]; then
  mkdir -p build/machines
  root=$(mktemp -d)
  trap 'rm -rf "$root"' EXIT
  mmdebstrap --quiet --variant=extract --architectures="$1" --include=$packages bookworm "$root" >&2
  cd "$root"
  rm -rf usr/share/doc usr/share/locale usr/share/man usr/lib/*/gconv var/cache var/lib/apt
  for name in iptables ip6tables; do
    for suffix in '' -save -restore; do ln -s xtables-nft-multi "usr/sbin/$name$suffix"; done
  done
  echo root:x:0:0::/root:/bin/sh >etc/passwd
  echo 127.0.0.1 localhost >etc/hosts
  : >etc/resolv.conf
  chmod 755 .
  find . | busybox cpio -o -H newc >"$archive.new" 2>/dev/null
  mv "$archive.new" "$archive"
fi
echo "$archive"
