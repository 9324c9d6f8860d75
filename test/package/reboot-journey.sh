#!/bin/sh
# reboot-journey.sh before BUSYBOX | after: checks that two containers find each other by name, before and after a reboot.
# It uses Docker, or podman if the host has no Docker. BUSYBOX is a statically linked busybox, from which it makes the
# containers' image. Run it as root on a machine with an installed weave that you then discard.
set -eux
runtime=$(command -v docker || command -v podman)

start_containers() {
  weave launch
  if [ "${runtime##*/}" = podman ]; then
    podman network create --driver weave weave
    systemctl enable podman-restart.service
  fi
  tar -C "${1%/*}" -c busybox | "$runtime" import - localhost/busybox
  for name in one two; do
    "$runtime" run --detach --restart always --stop-timeout 1 --network weave --name $name localhost/busybox \
      /busybox sh -c "/busybox mkdir -p /www && echo $name >/www/index.html && exec /busybox httpd -f -h /www"
  done
}

# expect_page CLIENT SERVER
expect_page() {
  for _ in $(seq 30); do
    if [ "$("$runtime" exec "$1" /busybox timeout 5 /busybox wget -qO- "http://$2")" = "$2" ]; then return; fi
    sleep 2
  done
  return 1
}

case $#:${1:-} in
  2:before) start_containers "$2" ;;
  1:after) ;;
  *) echo "usage: reboot-journey.sh before BUSYBOX | after" >&2; exit 64 ;;
esac
# After a boot, the router may not have started yet.
systemctl is-system-running --wait || true
weave status --ready --wait 120s
expect_page one two
expect_page two one
weave doctor | tee /tmp/findings
grep -E "^0 failures|no problems found" /tmp/findings

# systemd would hide a crash by restarting the unit.
for unit in weave weave-datapath; do
  systemctl is-active $unit
  [ "$(systemctl show --property NRestarts --value $unit)" = 0 ]
done
# AppArmor reports to the journal, and SELinux to auditd. A distribution's own programs cause denials too.
if { journalctl --no-pager --output cat _TRANSPORT=kernel _TRANSPORT=audit; cat /var/log/audit/audit.log 2>/dev/null; } |
  grep -E 'apparmor="DENIED"|avc: +denied' | grep -E 'weave|"node"|MainThread|docker-default|container_t'; then
  exit 1
fi
