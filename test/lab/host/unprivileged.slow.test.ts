/** A host that is an unprivileged LXC container with Docker inside, as on Proxmox (docs/guides/install.md). h1 is an ordinary host. */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { DoctorView } from "../../../weave-cli/doctor/doctor.ts";
import { isProblemFinding } from "../../../weave-cli/doctor/finding.ts";
import { type Box, containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { lxcContainer } from "../support/runtimes/lxc-container.ts";

const lab = containerLab({ hosts: 2, bare: {} });
const lxc = lxcContainer(lab, "h2", "10.99.0.2");
const succeeds = async (script: string) => (await lxc.attempt(script)).status === 0;
let far: Box;

/** The number of pings that a namespace has received. `snmp`: its /proc/net/snmp. */
function echoRequestsIn(snmp: string): number {
  const [names = [], values = []] = snmp
    .split("\n")
    .flatMap((line) => (line.startsWith("Icmp: ") ? [line.split(" ")] : []));
  return Number(values[names.indexOf("InEchos")]);
}

beforeAll(async () => {
  await Promise.all([lxc.place(), lab.makeImage(), lab.sh("h1", "weave launch; weave network add back")]);
  await lab.sh("h2", `cp ${lab.directory}/busybox.tar ${lxc.pathOf("root")}`);
  far = await lab.attach("h1", "--name far");
  await lab.attach("h1", "--name far-back --network back");
});

afterAll(() => lxc.stop());

test("without /dev/net/tun, the launch names the container's setting", async () => {
  await lxc.start({ hasTun: false });
  expect(await lxc.says("weave launch")).toContain("lxc.mount.entry = /dev/net/tun");
  await lxc.stop();
});

test("Docker's containers and those of another host find each other by name", async () => {
  await lxc.start({ hasTun: true });
  expect(await lxc.sh("cat /proc/self/uid_map")).toMatch(/^0 +100000 +65536$/);
  await lxc.sh("setsid dockerd --storage-driver vfs </dev/null >/var/log/docker.log 2>&1 &");
  await soon(() => lxc.says("docker load -qi /root/busybox.tar || tail /var/log/docker.log")).toContain("Loaded image");
  const { token } = await lab.json<{ token: string }>("h1", "invite");
  await lxc.sh(`weave join ${token}`);
  await soon(() => succeeds("docker network inspect weave")).toBe(true);
  await lxc.sh("docker run -d --name near --network weave -l app=near registry.test/web:1");
  await soon(() => succeeds("docker exec near ping -c1 -W1 far")).toBe(true);
  const near = await lab.sh(far, "dig +short @169.254.67.83 near");
  expect(await lab.sh(far, `curl -sS --noproxy '*' -m 10 ${near}`)).toBe("hello");

  // Only the DNS server inside the container knows the names of a separate network.
  await lxc.sh("docker network create -d weave --ipam-driver weave back");
  await lxc.sh("docker run -d --name near-back --network back registry.test/web:1");
  await soon(() => succeeds("docker exec near-back ping -c1 -W1 far-back")).toBe(true);
  expect(await succeeds("docker exec near-back ping -c1 -W1 far")).toBe(false);
  await lxc.sh("docker rm -f near-back");
});

test("status names the protections that are impossible, and doctor the settings", async () => {
  const { warnings } = JSON.parse(await lxc.sh("weave status --json")).router as { warnings: string[] };
  expect(warnings).toEqual([
    expect.stringMatching(/^the kernel rejected a BPF program on docker_gwbridge\. .*--unprivileged 0/),
    expect.stringMatching(/^the checksum guard cannot run on .*--unprivileged 0/),
  ]);
  const { findings } = JSON.parse((await lxc.attempt("weave doctor --json")).stdout) as DoctorView;
  expect(findings.filter(({ code }) => code === "unprivileged").map(({ next }) => next)).toEqual([
    expect.stringContaining("no lxc.idmap"),
    expect.stringContaining("net.core.wmem_max"),
  ]);
  const [firewall, ...others] = findings.filter(isProblemFinding);
  expect(firewall).toMatchObject({ code: "firewall", level: "warn", next: expect.stringContaining("no lxc.idmap") });
  expect(others.map(({ what }) => what)).toEqual(warnings);
  expect(await lxc.sh("ps -o uid= -C weave-datapath")).toBe("65527");
});

test("the warning forgets the ports of a removed container", async () => {
  // Only `near` remains, with its port on the mesh and its egress interface.
  await soon(() => lxc.sh("weave status --json")).toMatch(/the checksum guard cannot run on [^\s,]+, [^\s,]+\. /);
});

test("a policy holds, also after a flush while the router is stopped", async () => {
  const near = await lab.known("h1", "near");
  const host = await lxc.sh("weave expose");
  await lab.reaches(far, host);
  await lab.apply(networkPolicy("default/near", selecting("near")));
  await soon(() => lab.pings(far, near)).toBe(false);
  expect(await succeeds("docker exec near ping -c1 -W5 far")).toBe(true);

  // Each count shows one direction, so each exit of the gate must drop by itself.
  const snmp = "cat /proc/net/snmp";
  const counts = async () =>
    (await Promise.all([lab.sh(far, snmp), lxc.sh(snmp), lxc.sh(`docker exec near ${snmp}`)])).map(echoRequestsIn);
  await lxc.sh("kill -STOP $(cat /run/weave/router.pid); nft flush ruleset");
  const before = await counts();
  await Promise.all([
    lab.pings(far, near),
    lab.pings(far, host),
    succeeds(`docker exec near ping -c1 -W1 ${far.address}`),
  ]);
  expect(await counts()).toEqual(before);

  await lxc.sh("kill -CONT $(cat /run/weave/router.pid)");
  await soon(() => succeeds("docker exec near ping -c1 -W1 far")).toBe(true);
  await lab.reaches(far, host);
  expect(await lab.pings(far, near)).toBe(false);
  expect((await counts()).map((count, index) => count !== before[index])).toEqual([true, true, false]);
});
