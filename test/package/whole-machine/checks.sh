#!/bin/sh
# Runs in the virtual machine of whole-machine.test.ts at each boot, and reports on the serial console. The first boot
# installs weave and ends with a reboot; the second ends with a power-off.
set -eux
cd /srv/test
trap 'set +e; systemctl status --failed; weave status; journalctl --no-pager --lines 200; systemctl poweroff' EXIT

denials() { journalctl --no-pager --output cat _TRANSPORT=kernel _TRANSPORT=audit | grep 'apparmor="DENIED"'; }

# The parts that the other tests' machines lack must be in effect, not just installed.
check_machine() {
  [ "$(stat --file-system --format %T /sys/fs/cgroup)" = cgroup2fs ]
  [ "$(docker info --format '{{.CgroupVersion}} {{.CgroupDriver}}')" = "2 systemd" ]
  grep -x 0::/system.slice/weave.service "/proc/$(systemctl show --property MainPID --value weave)/cgroup"
  for container in one two; do
    grep -x 'docker-default (enforce)' "/proc/$(docker inspect --format '{{.State.Pid}}' $container)/attr/apparmor/current"
  done
  # udev has applied its link policy, which can change MAC addresses, to weave's bridge.
  udevadm settle
  udevadm info /sys/class/net/weave | grep ID_NET_LINK_FILE=
  systemctl is-system-running
  if denials; then return 1; fi
}

# This command fails if a unit has failed.
systemctl is-system-running --wait
uname -r
if ! command -v weave; then
  apt install -y ./weave_*.deb
  sh reboot-journey.sh before /usr/bin/busybox
  check_machine
  echo "passed: before the reboot"
  trap 'systemctl reboot' EXIT
else
  sh reboot-journey.sh after
  check_machine
  # Show that `denials` would have found one.
  echo 'profile control { file, audit deny /etc/hostname r, }' | apparmor_parser --add
  if aa-exec --profile control cat /etc/hostname; then exit 1; fi
  timeout 30 sh -c 'until journalctl --dmesg --grep profile=.control; do sleep 1; done'
  denials
  echo "passed: after the reboot"
  trap 'systemctl poweroff' EXIT
fi
