#!/bin/sh
# podman-4.sh: prints the path of Debian 12's podman, unpacked into build/. Unlike later releases, it can call CNI plugins.
# The first time needs Debian's mirror.
set -eu
cd "$(dirname "$0")/../../../.."
root=$PWD/build/podman-4
exec 9>"$root.lock"
flock 9
# The program contains the directory's path, so a copy from another clone does not count.
if [ "$(cat "$root/ready" 2>/dev/null)" != "$root" ]; then
  rm -rf "$root"
  sh test/unpack-debian.sh bookworm "$root" podman libsubid4 libdevmapper1.02.1 patchelf
  cd "$root"
  # Other systems lack these two libraries. A wrapper would not do, because podman runs its own file again.
  usr/bin/patchelf --force-rpath --set-rpath "$(echo "$root"/usr/lib/*-linux-gnu):$(echo "$root"/lib/*-linux-gnu)" usr/bin/podman
  echo "$root" >ready
fi
echo "$root/usr/bin/podman"
