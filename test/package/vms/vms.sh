#!/bin/sh
# vms.sh ROOT KERNEL: writes the LXC container and the virtual machine of docs/guides/virtual-machines.md into a host's files, as they are before weave. Both are
# busybox with a web server. KERNEL is a folder of test/kernels/kernel.sh.
set -eu
root=$1 kernel=$2
PATH=$PATH:/usr/sbin:/sbin

# fill FOLDER NAME
fill() {
  mkdir -p "$1"
  cd "$1"
  mkdir -p bin dev etc proc sys www/cgi-bin
  cp "$root/bin/busybox" bin/
  chroot . /bin/busybox --list | grep -vx busybox | while read -r program; do ln -s busybox "bin/$program"; done
  echo "$2" >www/index.html
  seq 100000 >www/large
  # Runs the body of a request, for a virtual machine that the test cannot enter.
  cat >www/cgi-bin/run <<'END'
#!/bin/sh
echo
sh -c "$(head -c "$CONTENT_LENGTH")" 2>&1
END
  chmod +x www/cgi-bin/run
}

fill "$root/var/lib/lxc/files/rootfs" files
cat >../config <<'END'
lxc.rootfs.path = dir:/var/lib/lxc/files/rootfs
lxc.net.0.type = empty
lxc.init.cmd = /bin/httpd -f -h /www
lxc.signal.halt = SIGKILL
END

fill "$root/srv/legacy/files" legacy
modprobe --dirname "$kernel" --set-version "$(ls "$kernel/lib/modules")" --all --show-depends virtio_pci virtio_net |
  awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r module; do
  cp "$module" .
  echo "insmod /${module##*/}"
done >modules
cat >lease <<'END'
#!/bin/sh
[ "$1" = bound ] || exit 0
ip link set eth0 mtu "$mtu"
ip address add "$ip/$mask" dev eth0
ip route add "${staticroutes% *}" dev eth0
printf 'nameserver %s\nsearch %s\n' "$dns" "$domain" >/etc/resolv.conf
END
cat >init <<'END'
#!/bin/sh
mount -t proc proc /proc
mount -t devtmpfs dev /dev
sh /modules
ip link set eth0 up
udhcpc -q -t 0 -O staticroutes -s /lease
exec httpd -f -h /www
END
chmod +x lease init
find . | bin/busybox cpio -o -H newc >../initrd
cp "$kernel/vmlinuz" ..
