#!/bin/sh
# run.sh COMMAND...: runs a command in an emulated machine with Debian's kernel, which has modules that this machine's
# kernel may lack. The machine has no network. It sees this machine's files, and its changes to them are lost, except
# in build/debian-kernel/out. The kernel is unpacked into build/, not installed.
set -eu
cd "$(dirname "$0")/../.."
folder=$PWD/build/debian-kernel
PATH=$PATH:/usr/sbin:/sbin

if [ "$(uname -m)" != x86_64 ]; then
  echo "the emulated machine runs this machine's programs, so it needs x86-64" >&2
  exit 69
fi
for program in qemu-system-x86_64 depmod; do
  command -v $program >/dev/null || apt-get install -y --no-install-recommends qemu-system-x86 kmod >&2
done

mkdir -p "$folder/out"
if [ ! -d "$folder/kernel" ]; then
  package=$(apt-cache depends linux-image-amd64 | awk '/Depends: linux-image/ { print $2 }')
  (cd "$folder" && apt-get download "$package" && dpkg-deb -x "$package"_*.deb unpacked && rm "$package"_*.deb) >&2
  [ -d "$folder/unpacked/lib" ] || ln -s usr/lib "$folder/unpacked/lib"
  depmod -b "$folder/unpacked" "$(ls "$folder/unpacked/lib/modules")"
  mv "$folder/unpacked" "$folder/kernel"
fi
release=$(ls "$folder/kernel/lib/modules")

# The first file system: a shell, the modules that mount this machine's files, and the command.
initrd=$folder/initrd
rm -rf "$initrd" "$folder/out/status"
mkdir -p "$initrd/bin" "$initrd/modules"
cp /bin/busybox "$initrd/bin/"
cp test/debian-kernel/init.sh "$initrd/init"
modprobe -d "$folder/kernel" -S "$release" --show-depends -a virtio_pci 9pnet_virtio 9p overlay |
  awk '$1 == "insmod" && !seen[$2]++ { print $2 }' >"$initrd/order"
xargs cp -t "$initrd/modules" <"$initrd/order"
quoted() { for word; do printf "'%s' " "$(printf %s "$word" | sed "s/'/'\\\\''/g")"; done; }
echo "folder=$(quoted "$folder")" >"$initrd/settings"
echo "cd $(quoted "$PWD") && env $(quoted "PATH=$PATH" HOME=/root NO_COLOR=1 "$@")" >"$initrd/command"
(cd "$initrd" && find . | busybox cpio -o -H newc 2>/dev/null) >"$initrd.cpio"

# With -icount the machine's clock counts instructions, so probes and time limits hold however slow the emulation is.
qemu-system-x86_64 -accel tcg -icount shift=0 -cpu Westmere -smp 1 -m 3G \
  -nodefaults -display none -serial stdio -no-reboot \
  -kernel "$folder/kernel/boot/vmlinuz-$release" -initrd "$initrd.cpio" \
  -append 'console=ttyS0 loglevel=3 panic=-1 mitigations=off cryptomgr.notests' \
  -virtfs local,path=/,mount_tag=root,security_model=none,readonly=on,multidevs=remap \
  -virtfs "local,path=$folder/out,mount_tag=out,security_model=none" </dev/null
exit "$(cat "$folder/out/status")"
