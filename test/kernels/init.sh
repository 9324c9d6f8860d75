#!/bin/sh
# The first process of a virtual machine. It loads no module. The kernel's command line sets TEST, the program to run.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin:/busybox HOME=/root NO_COLOR=1 NODE_COMPILE_CACHE=/tmp/compiled
# The first file system is not a mount point, which `ip netns` and the lab need.
if [ "${1:-}" != mounted ]; then
  mkdir /new && mount --bind / /new && cd /new && mount --move . / && exec chroot . /init mounted
fi
mkdir /busybox && /bin/busybox --install -s /busybox
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t cgroup2 cgroup /sys/fs/cgroup
mount -t devtmpfs dev /dev
mount -t tmpfs run /run
ln -s /proc/self/fd /dev/fd
# As with systemd: the node exists, and opening it loads the module.
mkdir -p /dev/net
[ -e /dev/net/tun ] || mknod /dev/net/tun c 10 200
ip link set lo up
uname -rm
# The pipe hides the terminal.
"${TEST%/*}"/../node_modules/*/bin/node --disable-warning=ExperimentalWarning "$TEST" 2>&1 | cat
poweroff -f
