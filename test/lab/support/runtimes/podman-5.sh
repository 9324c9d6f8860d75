#!/bin/sh
# podman-5.sh: prints a folder in build/ with Debian 13's podman and its helpers. The first time needs Debian's mirror.
set -eu
cd "$(dirname "$0")/../../../.."
root=$PWD/build/podman-5
exec 9>"$root.lock"
flock 9
# The programs contain the folder's path, so a copy from another clone does not count.
if [ "$(cat "$root/ready" 2>/dev/null)" != "$root" ]; then
  rm -rf "$root"
  sh test/unpack-debian.sh trixie "$root/files" podman netavark aardvark-dns catatonit libsubid5 libc6 patchelf
  cd "$root"
  mv files/usr/bin/podman files/usr/bin/catatonit files/usr/lib/podman/netavark files/usr/lib/podman/aardvark-dns .
  # They need a newer C library than the machine's. A wrapper would not do, because podman runs its own file again.
  libraries=$(echo "$root"/files/usr/lib/*-linux-gnu)
  loader=$(echo "$libraries"/ld-linux-*.so.*)
  patch() { "$loader" --library-path "$libraries" files/usr/bin/patchelf "$@"; }
  for program in podman netavark aardvark-dns; do
    # In two steps and in this order, or patchelf damages podman.
    patch --force-rpath --set-rpath "$libraries" $program
    patch --set-interpreter "$loader" $program
  done
  rm -r files/usr/libexec files/usr/share
  echo "$root" >ready
fi
echo "$root"
