#!/bin/sh
# disk.sh TREE PACKAGE DISK: writes the ext4 image DISK with the Debian system in TREE, weave's Debian package, and a
# unit that runs checks.sh at each boot.
set -eu
here=$(readlink -f "$(dirname "$0")")
root=$3.files
trap 'rm -rf "$root"' EXIT
cp -a "$1" "$root"
install -D -m 644 -t "$root/srv/test" "$2" "$here/checks.sh" "$here/../reboot-journey.sh"

systemd-id128 new >"$root/etc/machine-id"
echo debian >"$root/etc/hostname"
printf '127.0.0.1 localhost\n127.0.1.1 debian\n' >"$root/etc/hosts"
# These are the addresses of QEMU's user network. The gateway forwards nothing.
echo 'nameserver 10.0.2.3' >"$root/etc/resolv.conf"
cat >"$root/etc/systemd/network/ethernet.network" <<END
[Match]
Name=en*
[Network]
Address=10.0.2.15/24
Gateway=10.0.2.2
END
cat >"$root/etc/systemd/system/checks.service" <<END
[Unit]
After=multi-user.target
[Service]
ExecStart=sh /srv/test/checks.sh
StandardOutput=tty
TTYPath=/dev/ttyS0
Environment=SYSTEMD_PAGER= TERM=dumb DEBIAN_FRONTEND=noninteractive
[Install]
WantedBy=multi-user.target
END
systemctl --quiet --root="$root" enable checks systemd-networkd
systemctl --quiet --root="$root" mask serial-getty@ttyS0
PATH=$PATH:/usr/sbin mkfs.ext4 -q -d "$root" "$3" 4G
