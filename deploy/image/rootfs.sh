#!/bin/sh
# rootfs.sh DIR [PACKAGE]: writes the image's file system to DIR: a minimal Debian with weave's Debian package, for that
# package's architecture. Without PACKAGE it builds one for this machine. Run it as root on the Debian release that the
# image should have.
set -eu
[ $# = 1 ] || [ $# = 2 ] || { echo "usage: rootfs.sh DIR [PACKAGE]" >&2; exit 64; }
mkdir -p "$1"
target=$(readlink -f "$1")
[ -z "$(ls -A "$target")" ] || { echo "rootfs.sh: $target is not empty" >&2; exit 73; }
here=$(dirname "$0")
command -v mmdebstrap >/dev/null || apt-get install -y --no-install-recommends mmdebstrap >&2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

package=${2:-$(sh "$here/../debian/build.sh" "$work")}
architecture=$(dpkg-deb --field "$package" Architecture)
# shellcheck source=/dev/null
release=$(. /etc/os-release && echo "$VERSION_CODENAME")
set -- --variant=minbase --architectures="$architecture" --include="$(paste -sd, "$here/packages")" "$release"
set -- --include=containernetworking-plugins "$@"

if [ "$architecture" = "$(dpkg --print-architecture)" ]; then
  mmdebstrap "$@" "$target"
else
  # Without an emulator, the packages' maintainer scripts run on this machine and may change its files, so they run in a
  # temporary overlay of the root file system. The script of usrmerge would damage this machine, so another package
  # replaces it.
  printf 'Package: usrmerge\nPin: release *\nPin-Priority: -1\n' >"$work/no-usrmerge"
  mkdir "$work/layer"
  # shellcheck disable=SC2016 # for the inner shell
  unshare --mount sh -euc '
    mount -t tmpfs tmpfs "$1/layer"
    cd "$1/layer"
    mkdir changes index root
    mount -t overlay -o lowerdir=/,upperdir=changes,workdir=index overlay root
    mount --rbind /dev root/dev
    mount -t proc proc root/proc
    mount --bind "$2" root/mnt
    # In a container these two files are bind mounts, which the overlay does not show.
    cp --remove-destination /etc/resolv.conf /etc/hosts root/etc
    cp "$1/no-usrmerge" root/tmp
    shift 2
    TMPDIR=/tmp chroot root mmdebstrap --mode=chrootless --hook-dir=/usr/share/mmdebstrap/hooks/merged-usr \
      --setup-hook="copy-in /tmp/no-usrmerge /etc/apt/preferences.d" "$@" /mnt
  ' sh "$work" "$target" "$@"
  rm "$target/etc/apt/preferences.d/no-usrmerge"
fi
# Keep the CNI plugins loopback and portmap, with their C library, for nodes that lack them (kube/standard-plugins.ts).
plugins=$target/usr/lib/weave-plugins
install -D -t "$plugins" "$target/usr/lib/cni/loopback" "$target/usr/lib/cni/portmap" "$target"/usr/lib/*-linux-gnu/libc.so.6
install "$target"/usr/lib/*-linux-gnu/ld-linux-*.so.? "$plugins/ld.so"
rm -r "$target/usr/lib/cni"
# Empty these two files, which were copied from this machine. The container runtime provides its own.
: >"$target/etc/resolv.conf"
: >"$target/etc/hostname"
dpkg-deb --extract "$package" "$target"
install -m 755 "$here/weave-datapath" "$target/usr/bin/"
