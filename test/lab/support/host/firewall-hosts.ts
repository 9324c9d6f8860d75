/** ufw and firewalld in a lab's host, from Debian's packages. They are only unpacked, and only that host's mount namespace sees them. */
import { join } from "node:path";
import { labDirectory } from "../../../../weave-cli/lab/state.ts";
import { type MeshLab, until } from "../mesh-lab.ts";
import { unpacked } from "../unpacked.ts";

/** The overlay on /etc hides the host's own mounts there, so the script binds them again. */
const placing = `set -e
for place in /etc /usr "$(dirname "$2")"; do mount --make-private "$(findmnt -no TARGET -T "$place" | tail -n 1)"; done
mkdir "$2"
mount -t tmpfs -o mode=755 tmpfs "$2"
cd "$2"
mkdir -p usr/lib etc/default etc.work usr.work old
cp -r "$1/lib/ufw" usr/lib
cp -r "$1/etc/ufw" "$1/etc/firewalld" etc
cp "$1"/usr/share/ufw/*.rules "$1/usr/share/ufw/ufw.conf" etc/ufw
cp "$1/etc/default/ufw" etc/default
mounted=$(findmnt -rno TARGET | sed -n 's|^/etc/||p')
mount --rbind /etc old
mount -t overlay -o "lowerdir=/etc,upperdir=$2/etc,workdir=$2/etc.work" overlay /etc
for name in $mounted; do mount --bind "old/$name" "/etc/$name"; done
mount -t overlay -o "lowerdir=$1/usr:/usr,upperdir=$2/usr,workdir=$2/usr.work" overlay /usr`;

/**
 * Afterwards the host has the command `ufw`, which is not enabled. Do not call this while `startDocker` or `giveOwnRun`
 * runs for the same host: they copy the mounts below /run, and their copy would hide a mount that is made meanwhile.
 */
export async function placeUfw(lab: Pick<MeshLab, "name" | "ok">, host: string): Promise<void> {
  await lab.ok(host, "sh", "-c", placing, "sh", unpacked, join(labDirectory(lab.name), host, "firewalls"));
}

/** A system bus that starts no services of the machine. */
const bus = `<busconfig><type>system</type><listen>unix:path=/run/dbus/system_bus_socket</listen>
<policy context="default"><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>`;

/** Starts firewalld with Debian's configuration. The host needs a /run of its own (`giveOwnRun`). */
export async function startFirewalld(lab: MeshLab, host: string): Promise<void> {
  await placeUfw(lab, host);
  const script =
    'mkdir /run/dbus; echo "$1" >/run/dbus/conf; exec dbus-daemon --config-file=/run/dbus/conf --print-address';
  await lab.start(host, "sh", "-ec", script, "sh", bus).printed("unix:");
  lab.start(host, "firewalld", "--nofork", "--nopid", "--log-target=console");
  const isRunning = async () => (await lab.exec(host, "firewall-cmd", "--state")).status === 0;
  await until(isRunning, { what: `firewalld on ${host}`, everyMs: 1_000 });
}
