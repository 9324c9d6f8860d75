/** An unprivileged LXC container in a lab's host, set up as Proxmox does with `nesting=1`. LXC is Debian's, and only unpacked. */
import { join } from "node:path";
import { installation } from "../../../../host/program.ts";
import type { ContainerLab } from "../container-lab.ts";
import { type LabProgram, until } from "../mesh-lab.ts";
import { unpacked } from "../unpacked.ts";

/** The id on the machine of the container's root. */
const firstId = 100_000;

/**
 * The container shares the machine's programs and this clone, read-only, and has all else in memory. It takes over the host's interface.
 */
const placing = `set -e
unpacked=$1 own=$2 clone=$3
mkdir -p "$own"
for place in /usr "$own"; do mount --make-private "$(findmnt -no TARGET -T "$place" | tail -n 1)"; done
mount -t tmpfs -o mode=755 tmpfs "$own"
mkdir -p "$own/rootfs" "$own/mount"
# The machine's own node may be for root alone.
mknod -m 666 "$own/tun" c 10 200
cd "$own/rootfs"
mkdir -p dev etc/alternatives proc root run sys tmp usr var/lib var/log ".$clone"
for link in /bin /lib /lib64 /sbin; do if [ -L $link ]; then cp -P $link .; fi; done
ln -s /run var/run
cp /etc/passwd /etc/group /etc/ld.so.cache /etc/protocols etc
echo 127.0.0.1 localhost >etc/hosts
echo nameserver 10.99.0.250 >etc/resolv.conf
tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
echo 'mount -t tmpfs -o mode=755 tmpfs /run; while :; do sleep 1000; done' >init
chown -hR ${firstId}:${firstId} .
for shared in /usr /etc/alternatives "$clone"; do mount --bind -o ro "$shared" ".$shared"; done
mount -t overlay -o "lowerdir=$unpacked/usr:/usr" overlay /usr`;

export function lxcContainer(lab: ContainerLab, host: string, address: string) {
  const own = join(lab.directory, "lxc");
  // Control groups have the container's name, and all labs share them.
  const name = `lxc-${lab.name}`;
  let running: LabProgram | undefined;
  const naming = ["-P", own, "-n", name];
  const configuration = (hasTun: boolean) => `
    lxc.include = /usr/share/lxc/config/common.conf
    lxc.include = /usr/share/lxc/config/userns.conf
    lxc.include = /usr/share/lxc/config/nesting.conf
    lxc.apparmor.profile = unconfined
    lxc.mount.auto = cgroup:rw:force
    lxc.idmap = u 0 ${firstId} 65536
    lxc.idmap = g 0 ${firstId} 65536
    lxc.rootfs.path = dir:${own}/rootfs
    lxc.rootfs.mount = ${own}/mount
    lxc.uts.name = lxc
    lxc.init.cmd = /bin/sh /init
    lxc.net.0.type = phys
    lxc.net.0.link = eth0
    lxc.net.0.name = eth0
    lxc.net.0.flags = up
    lxc.net.0.ipv4.address = ${address}/16
    ${hasTun ? `lxc.mount.entry = ${own}/tun dev/net/tun none bind,create=file` : ""}`;
  const inside = (script: string) => {
    const path = `PATH=${installation}:/usr/sbin:/usr/bin`;
    return ["lxc-attach", ...naming, "--clear-env", "-v", path, "--", "sh", "-ec", script];
  };
  const attempt = (script: string) => lab.exec(host, ...inside(script));

  return {
    attempt,
    /** The script's output. @throws if it fails */
    sh: async (script: string) => (await lab.ok(host, ...inside(script))).trim(),
    /** Both outputs of a script, whatever its exit status. */
    says: (script: string) => attempt(script).then(({ stdout, stderr }) => stdout + stderr),
    place: () => lab.ok(host, "sh", "-c", placing, "sh", unpacked, own, installation),
    /** The place of one of the container's files on the host. */
    pathOf: (file: string) => join(own, "rootfs", file),

    async start({ hasTun }: { readonly hasTun: boolean }): Promise<void> {
      const file = await lab.file("lxc.conf", configuration(hasTun).replaceAll(/^ +/gm, ""));
      const program = lab.start(host, "lxc-start", ...naming, "-f", file, "--foreground");
      running = program;
      const state = { hasEnded: false };
      void program.ended.then(() => Object.assign(state, { hasEnded: true }));
      const isUp = async () => (await attempt("mountpoint /run")).status === 0;
      await until(async () => state.hasEnded || isUp(), { what: "the LXC container", everyMs: 300 });
      if (state.hasEnded) throw new Error(`the LXC container did not start: ${program.stdout()}${program.stderr()}`);
    },

    /** LXC removes the container's control groups when it stops. */
    async stop(): Promise<void> {
      await lab.exec(host, "lxc-stop", ...naming, "--kill");
      await running?.ended;
      // LXC leaves this empty group behind. The kernel refuses to remove it while another container uses it.
      await lab.exec(host, "sh", "-c", "rmdir /sys/fs/cgroup/lxc.pivot /sys/fs/cgroup/*/lxc.pivot");
    },
  };
}
