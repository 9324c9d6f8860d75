#!/bin/sh
# prepare-machine.sh: makes this machine's kernel ready for the tests. vitest, the benchmarks, ./test/long-run and ./test/mutate run it
# first. It can be repeated, and does nothing without root. Run it before you create a PID namespace, which would hide processes from it.
set -eu
[ "$(id -u)" = 0 ] || exit 0
PATH=$PATH:/usr/sbin:/sbin
cgroups=/sys/fs/cgroup

# In cgroup v2, only the machine's root cgroup can both hold processes and pass controllers to its children (cgroups(7), "no internal
# processes"). A container's root looks like the machine's, but has no such exemption: once runc enables controllers there, no process
# can enter a child. So all processes move to a leaf. `docker exec` then joins the cgroup of the container's first process.
delegate_controllers() {
  # LXC and systemd know this name, and create their cgroups beside it instead of below it.
  leaf=$cgroups/init.scope
  mkdir -p $leaf
  # A process can fork or exit between the listing and its move.
  for _ in 1 2 3 4 5 6 7 8 9 10; do
    processes=$(cat $cgroups/cgroup.procs) || break
    if [ -z "$processes" ] && sed 's/[^ ][^ ]*/+&/g' $cgroups/cgroup.controllers >$cgroups/cgroup.subtree_control; then return; fi
    for pid in $processes; do echo "$pid" 2>/dev/null >$leaf/cgroup.procs || true; done
  done
  echo "prepare-machine.sh: cannot move the processes of $cgroups (type: $(cat $cgroups/cgroup.type)) to $leaf." \
    "Restart this container, and run sh test/runner/prepare-machine.sh in it before any container runtime" >&2
  exit 69
}

# Many tests set the sysctls of br_netfilter, which a stock kernel has not loaded. A container has no modules, but the first rule with
# the match physdev makes the kernel load this one from the host (net/netfilter/xt_physdev.c).
load_br_netfilter() {
  # A container cannot switch the module off again for the host's bridges, as the last line does. Only a CI runner has none to lose.
  if [ "${CI:-}" != true ] && { [ -e /.dockerenv ] || [ -e /run/.containerenv ]; }; then
    echo "prepare-machine.sh: br_netfilter is not loaded, so tests with bridges will fail. Run modprobe br_netfilter on the host" >&2
    return
  fi
  unshare --net iptables -A FORWARD -m physdev --physdev-is-bridged 2>/dev/null || true
  if ! [ -d /proc/sys/net/bridge ] && ! modprobe br_netfilter 2>/dev/null; then
    echo "prepare-machine.sh: cannot load br_netfilter, so tests with bridges will fail. Run modprobe br_netfilter on the host" >&2
    return
  fi
  # By default the module sends the frames of all bridges through the firewall, which could cut off this machine's own virtual machines.
  for setting in /proc/sys/net/bridge/bridge-nf-call-*; do echo 0 >"$setting"; done
}

# Neither cgroup v1 nor the machine's real root has the file cgroup.type. An unprivileged container cannot write it.
if [ -w $cgroups/cgroup.type ]; then delegate_controllers; fi
[ -d /proc/sys/net/bridge ] || load_br_netfilter
