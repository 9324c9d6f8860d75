#!/bin/sh
# kernel.sh NAME: fetches one of Debian's kernels, once, and prints its folder. The folder has vmlinuz, config, and lib/modules with
# the modules for networks and virtio. Nothing is installed.
set -eu
cd "$(dirname "$0")/../.."
PATH=$PATH:/usr/sbin:/sbin
export ARCHITECTURE=amd64
case ${1:-} in
  5.10) suite=bullseye package=linux-image-cloud-amd64 ;;
  6.1) suite=bookworm package=linux-image-amd64 ;;
  6.12) suite=trixie package=linux-image-cloud-amd64 ;;
  # Pages of 16 KB, as on a Raspberry Pi 5.
  arm64) suite=trixie package=linux-image-arm64-16k ARCHITECTURE=arm64 ;;
  *) echo "usage: kernel.sh 5.10|6.1|6.12|arm64" >&2; exit 64 ;;
esac
folder=$PWD/build/machines/kernel-$1
if [ ! -d "$folder" ]; then
  mkdir -p build/machines
  work=$(mktemp -d "$folder.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  sh test/unpack-debian.sh $suite "$work" $package
  cd "$work"
  mkdir -p new/lib
  mv boot/vmlinuz-* new/vmlinuz
  mv boot/config-* new/config
  if [ -d lib/modules ]; then mv lib/modules new/lib/; else mv usr/lib/modules new/lib/; fi
  # A virtual machine holds all its files in memory.
  find new/lib/modules -name '*.ko*' |
    grep -vE '/kernel/(net|crypto|lib|arch/[^/]*/(crypto|lib)|drivers/virtio)/|/kernel/drivers/net/([^/]*$|vxlan)' | xargs rm
  (cd new/lib/modules/*/kernel/net && rm -rf bluetooth ceph mac80211 rds smc sunrpc tipc wireless)
  depmod -b new "$(ls new/lib/modules)"
  mv -T new "$folder"
fi
echo "$folder"
