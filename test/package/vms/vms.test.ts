/**
 * Follows docs/guides/virtual-machines.md with real cloud-init, LXC and QEMU. The stand-in for cloud-init's virtual machine is a machine with systemd, and QEMU
 * emulates its virtual machine in software. Each test continues where the one before ended.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { run } from "../../../host/run.ts";
import { publishRelease } from "../built.ts";
import { Computer, type Place } from "../first-day/computer.ts";
import { Internet, nameServer, repository } from "../first-day/internet.ts";
import { Reader, stepsOf } from "../first-day/reader.ts";
import { machineFiles } from "../machine.ts";

const minute = 60_000;
const directory = mkdtempSync(join(tmpdir(), "vms"));
const [prefix, packages] = [basename(directory), join(directory, "packages")];
const internet = new Internet(prefix);
const computers = new Map<string, Computer>();
const computer = (name: string) => computers.get(name) as Computer;
const reader = new Reader({ computer });
const follow = (heading: string) => reader.follow(stepsOf("virtual-machines", heading));
let tree: string;

const system = `systemd-id128 new >etc/machine-id
systemctl --root=. enable systemd-networkd
systemctl --root=. mask lxc-net
# systemd-nspawn replaces this file before each boot.
echo 'f+ /etc/resolv.conf - - - - nameserver ${nameServer}' >etc/tmpfiles.d/dns.conf`;

/** `script` runs in the new disk's root folder. */
async function add(name: string, place: Place, script = ""): Promise<Computer> {
  const added = new Computer({ prefix, directory, tree, packages, internet }, name, place);
  computers.set(name, added);
  await added.installWith(`${system}\n${script}`);
  return added;
}

const outputOf = async (host: string, line: string) => {
  const { stdout, stderr } = await computer(host).type(line);
  return stdout + stderr;
};
const soon = (look: () => Promise<string>) => expect.poll(look, { timeout: 5 * minute, interval: 2_000 });
const inLxc = (line: string) => outputOf("home", `lxc-attach files -- sh -c '${line}'`);
const inQemu = (line: string) => outputOf("vps", `curl -sS -m 30 --data-raw '${line}' 10.36.7.7/cgi-bin/run`);
/** From a container of another host. */
const inClient = (line: string) => outputOf("vps", `ip netns exec client ${line}`);

async function expectAllTalkByName(): Promise<void> {
  for (const name of ["legacy", "files"]) await soon(() => inClient(`curl -sS -m 5 ${name}`)).toBe(`${name}\n`);
  await soon(() => inQemu("wget -qO- http://files/large | tail -1")).toBe("100000\n");
  await soon(() => inClient("curl -sS -m 30 legacy/large | tail -1")).toBe("100000\n");
  await follow("Use them by name");
}

beforeAll(async () => {
  tree = await machineFiles(12, ["busybox-static", "ca-certificates", "cloud-init", "curl", "lxc", "qemu-system-x86"]);
  const kernel = await run("sh", ["test/kernels/kernel.sh", "6.1"], { timeoutMs: 15 * minute });
  await publishRelease(packages, repository);
  await internet.build(packages);
  const writeVms = `sh "${import.meta.dirname}/vms.sh" "$PWD" "${kernel.stdout.trim()}"`;
  const vps = await add("vps", { site: "internet", number: 10 });
  await add("home", { site: "home", number: 10 }, writeVms);
  const steps = stepsOf("first-day", "1.");
  await reader.follow(
    steps.filter(({ host, command }) => host !== "office" && /^(apt install|weave (launch|invite|join))/.test(command)),
  );
  await vps.ok("mkdir -p /etc/netns/client && echo nameserver 169.254.67.83 >/etc/netns/client/resolv.conf");
  await vps.ok("ip netns add client && weave attach client");
}, 40 * minute);

afterAll(async () => {
  await Promise.allSettled([...computers.values()].map((one) => one.destroy()));
  await internet.end();
  rmSync(directory, { recursive: true, force: true });
}, 5 * minute);

describe("the page on virtual machines", { timeout: 15 * minute }, () => {
  test("a virtual machine behind a NAT joins at its first boot, and is back after a power cut", async () => {
    await follow("Join at the first boot");
    const seed = `echo "locale: false" >etc/cloud/cloud.cfg.d/minimal.cfg
mkdir -p var/lib/cloud/seed/nocloud; cd var/lib/cloud/seed/nocloud
echo instance-id: one >meta-data; echo config: disabled >network-config
cat >user-data <<'END'\n${await computer("home").ok("cat user-data")}END`;
    const worker = await add("worker", { site: "office", number: 10 }, seed);
    const expectReachable = async () => {
      await follow("Check the new host");
      await worker.ok("test ! -e /etc/weave/token && systemd-run busybox httpd -f -h /etc");
      await soon(() => inClient("curl -sS -m 5 worker/hostname")).toBe("worker\n");
    };
    await expectReachable();
    await worker.cutPower();
    await worker.boot();
    await expectReachable();
  });

  test("an LXC container and a QEMU virtual machine talk by name, also with another host", async () => {
    await follow("An LXC container");
    await follow("A QEMU virtual machine");
    await expectAllTalkByName();
    expect(await computer("home").ok("weave status")).not.toMatch(/ ! .*(legacy|pid-)/);
  });

  test("a virtual machine cannot send from another address, unless its host allows it", async () => {
    // A private address, because the receiving host drops a public source whatever the sending host allows.
    await inClient("iptables -t raw -A PREROUTING -s 192.168.77.9");
    const arrived = async () => /\[(\d+):\d+\] -A/.exec(await inClient("iptables-save -c"))?.[1] ?? "";
    const forge = (device: string) =>
      `ping -4 -c1 client >/dev/null; ip address add 192.168.77.9/32 dev ${device}; ping -4 -c1 -W3 -I 192.168.77.9 client`;
    expect(await inQemu(forge("eth0"))).toContain("1 packets transmitted");
    expect(await inLxc(forge("ethwe"))).toContain("1 packets transmitted");
    expect(await arrived()).toBe("0");
    await computer("home").ok("weave attach --no-dns --allow-address 192.168.77.9/32 10.36.7.7/13 legacy");
    await soon(() => inQemu(forge("eth0")).then(arrived)).toMatch(/^[1-9]/);
  });

  test("both are back after their restarts, and after a power cut of their host", async () => {
    const mac = () => inQemu("ip link show eth0 | grep ether");
    const before = await mac();
    await computer("home").ok(
      "lxc-stop files && lxc-start files && systemctl restart legacy && systemctl restart weave",
    );
    await expectAllTalkByName();
    await computer("home").cutPower();
    await computer("home").boot();
    await expectAllTalkByName();
    expect(await mac()).toBe(before);
  });

  test("policies select both", async () => {
    const app = (name: string) => ({ podSelector: { matchLabels: { app: name } } });
    const spec = { ...app("legacy"), ingress: [{ from: [app("files")] }] };
    const policy = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { name: "legacy" }, spec };
    await computer("home").ok(`echo '${JSON.stringify(policy)}' >policy.yaml && weave apply -f policy.yaml`);
    await soon(() => inClient("curl -sS -m 5 legacy")).toMatch(/curl: \((7|28)\)/);
    await follow("Use them by name");
  });

  test("when they stop, they leave no name and no namespace", async () => {
    expect(await computer("home").ok("lxc-stop files && systemctl stop legacy && ip netns")).toBe("");
    await soon(() => outputOf("vps", "weave dns ls")).not.toMatch(/legacy|files/);
  });
});
