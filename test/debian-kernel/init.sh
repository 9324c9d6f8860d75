#!/bin/busybox sh
# The first process of the emulated machine (run.sh): mounts the outer machine's files, runs the command, and powers off.
set -e
/bin/busybox --install -s /bin
. /settings
while read -r module; do insmod "/modules/${module##*/}"; done </order

mkdir /lower /changes /new
options=trans=virtio,version=9p2000.L,msize=512000
mount -t 9p -o $options,ro,cache=loose root /lower
mount -t tmpfs changes /changes
mkdir /changes/upper /changes/work
mount -t overlay -o lowerdir=/lower,upperdir=/changes/upper,workdir=/changes/work root /new
mount -t 9p -o $options out "/new$folder/out"
mount -t proc proc /new/proc
mount -t sysfs sys /new/sys
mount -t cgroup2 cgroup /new/sys/fs/cgroup
mount -t devtmpfs dev /new/dev
mount -t tmpfs run /new/run
ln -s /proc/self/fd /new/dev/fd
mkdir -p /new/usr/lib/modules
mount --bind "/new$folder/kernel/lib/modules" /new/usr/lib/modules
cp /command /new/run/command
# Without udev no program creates /dev/net/tun before the module is loaded. The pipe hides the terminal, so that
# the command does not draw progress bars.
exec switch_root /new /bin/sh -c "/sbin/modprobe tun; /bin/busybox ip link set lo up
{ sh /run/command; echo \$? >'$folder/out/status'; } 2>&1 | cat; /bin/busybox poweroff -f"
