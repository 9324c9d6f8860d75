/**
 * firewalld in a lab's host, out of Debian's packages that are only unpacked: installed it would close the machine's ports.
 * The host's first process is shown as one of the host's own network, which is the one that firewalld rules.
 */
import { mkdir } from "node:fs/promises";
import { run } from "../../host/run.ts";
import { filterBridges } from "./bridged-filtering.ts";
import { type LabProgram, type MeshLab, until } from "./mesh-lab.ts";

const packages = ["firewalld", "python3-firewall", "python3-nftables", "libnm0", "gir1.2-nm-1.0"];
const downloadMsMax = 300_000;
const unpacking = `set -e
cd "$1"
shift
apt-get download "$@" || { apt-get update && apt-get download "$@"; }
for package in *.deb; do dpkg-deb -x "$package" .; done
cd usr/share/polkit-1/actions
cp org.fedoraproject.FirewallD1.server.policy.choice org.fedoraproject.FirewallD1.policy`;
const mounting = `set -e
mkdir -p "$1/proc/ns"
ln -s /proc/self/ns/net "$1/proc/ns/net"
mount --make-private /proc
mount --bind "$1/proc" /proc/1
mount -t overlay -o "lowerdir=$1/usr:/usr" overlay /usr
mount -t tmpfs tmpfs /run/dbus`;

/** Puts firewalld into the host, with a system bus. `folder` is removed by the caller. */
export async function placeFirewalld(lab: MeshLab, host: string, folder: string): Promise<void> {
  await mkdir(folder, { recursive: true });
  await run("sh", ["-c", unpacking, "sh", folder, ...packages], { timeoutMs: downloadMsMax });
  await lab.ok(host, "sh", "-c", mounting, "sh", folder);
  await filterBridges(lab, host);
  lab.start(host, "dbus-daemon", "--system", "--nofork", "--nopidfile");
}

/** Resolves when it rules. */
export async function startFirewalld(lab: MeshLab, host: string, folder: string): Promise<LabProgram> {
  const words = ["--nofork", "--nopid", "--log-target=console", `--system-config=${folder}/etc/firewalld`];
  const daemon = lab.start(host, "firewalld", ...words);
  const answers = async () => (await lab.exec(host, "firewall-cmd", "--state")).status === 0;
  await until(answers, { what: `firewalld: ${daemon.stderr()}` });
  return daemon;
}
