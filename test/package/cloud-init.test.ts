/**
 * Real cloud-init starts five machines with systemd and Docker from deploy/cloud-init/user-data.yaml, in a random order. The machines
 * have the unpacked archive as `weave`, so the example's download does not run. Each test continues where the one before ended.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { MembersView } from "../../api/members.ts";
import type { StatusView } from "../../api/status.ts";
import { installation } from "../../host/program.ts";
import { anyStatus, run } from "../../host/run.ts";
import { unpackArchive } from "./built.ts";
import { Machine, machineFiles } from "./machine.ts";

const minute = 60_000;
const directory = mkdtempSync(join(tmpdir(), "cloud"));
/** The network namespace of the cloud's switch, gateway and metadata service. */
const cloud = basename(directory);
const files = { a: "a.admin", b: "b.admin", w1: "workers.token", w2: "workers.token", w3: "workers.token" };
type Name = keyof typeof files;
const names = Object.keys(files) as Name[];
const machines = new Map<Name, Machine>();
const on = (name: Name, script: string) => (machines.get(name) as Machine).ok("sh", "-ec", script);
const shell = (script: string) => run("sh", ["-euc", script], { timeoutMs: minute });
const soon = <Value>(read: () => Promise<Value>) => expect.poll(read, { timeout: 5 * minute, interval: 2_000 });
let metadataService: ChildProcess | undefined;
let tree: string;
let unpacked: string;
let boots = 0;

async function installDisk(name: Name): Promise<void> {
  const disk = join(directory, "disks", name);
  await shell(`mkdir ${disk} ${disk}.upper ${disk}.work
    mount -t overlay -o lowerdir=${tree},upperdir=${disk}.upper,workdir=${disk}.work overlay ${disk}
    cd ${disk}
    systemd-id128 new >etc/machine-id
    ln -s /packages/weave usr/bin/weave
    printf 'datasource_list: [NoCloud]\\nnetwork: {config: disabled}\\nlocale: false\\n' >etc/cloud/cloud.cfg.d/99-test.cfg
    mkdir -p var/lib/cloud/seed/nocloud
    printf 'instance-id: ${name}\\nlocal-hostname: ${name}\\n' >var/lib/cloud/seed/nocloud/meta-data`);
  const userData = readFileSync(join(installation, "deploy/cloud-init/user-data.yaml"), "utf8")
    .replace(/\$\{secret\}/, readFileSync(join(directory, "mesh", files[name]), "utf8").trim())
    .replace(/\$\{package_url\}/, "https://example.com/weave.deb");
  writeFileSync(join(disk, "var/lib/cloud/seed/nocloud/user-data"), userData, { mode: 0o600 });
}

async function boot(name: Name): Promise<void> {
  const [netns, number, port] = [`${cloud}-${name}`, 11 + names.indexOf(name), `port${boots++}`];
  const plugIn = () =>
    shell(`ip -n ${cloud} link add ${port} up master switch type veth peer name eth0 netns ${netns}
      ip -n ${netns} address add 192.0.2.${number}/24 dev eth0
      ip -n ${netns} address add 2001:db8::${number}/64 dev eth0 nodad
      ip -n ${netns} link set eth0 address 02:00:00:00:00:${number} up
      ip -n ${netns} route add default via 192.0.2.1
      ip -n ${netns} route add default via 2001:db8::1
      ip -n ${cloud} route replace 2001:db8:${number}::/64 via 2001:db8::${number}`);
  const options = { persistent: true, hostname: name, plugIn };
  machines.set(name, await Machine.boot(netns, join(directory, "disks", name), unpacked, options));
}

beforeAll(async () => {
  unpacked = await unpackArchive(directory);
  tree = await machineFiles(12, ["busybox-static", "cloud-init", "curl", "docker.io"]);
  await shell(`mkdir ${directory}/disks ${directory}/served; mount -t tmpfs tmpfs ${directory}/disks
    echo secret >${directory}/served/user-data
    ${installation}/weave prepare ${directory}/mesh a.example.com b.example.com
    ip netns add ${cloud}
    ip -n ${cloud} link set lo up
    ip -n ${cloud} link add switch address 02:00:00:00:00:01 up type bridge
    for address in 192.0.2.1/24 169.254.169.254/32; do ip -n ${cloud} address add $address dev switch; done
    for address in 2001:db8::1/64 fd00:ec2::254/128; do ip -n ${cloud} address add $address dev switch nodad; done`);
  const httpd = [`${tree}/bin/busybox`, "httpd", "-f", "-h", `${directory}/served`];
  metadataService = spawn("ip", ["netns", "exec", cloud, ...httpd], { stdio: "ignore" });
}, 25 * minute);

afterAll(async () => {
  await Promise.allSettled(Array.from(machines.values(), (machine) => machine.end()));
  metadataService?.kill();
  await run("ip", ["netns", "delete", cloud], { acceptStatus: anyStatus });
  await shell(`! mountpoint -q ${directory}/disks || umount --recursive ${directory}/disks`);
  rmSync(directory, { recursive: true });
}, 5 * minute);

test("five machines form one mesh, although the admins' names resolve only later", {
  timeout: 20 * minute,
}, async () => {
  const order = names
    .map((name) => ({ name, rank: Math.random() }))
    .toSorted((first, second) => first.rank - second.rank)
    .map(({ name }) => name);
  const starts = order.map(async (name, at) => {
    await sleep(5_000 * at);
    await installDisk(name);
    await boot(name);
    expect(await on(name, "cloud-init status --wait"), `${name} of ${order.join()}`).toContain("status: done");
  });
  // All machines must exist before a failure lets `afterAll` end them.
  await Promise.allSettled(starts);
  await Promise.all(starts);
  for (const name of order)
    await on(name, "printf '192.0.2.11 a.example.com\\n192.0.2.12 b.example.com\\n' >>/etc/hosts");
  const meshes = new Set<string | null>();
  for (const name of order) {
    const members = async () => (JSON.parse(await on(name, "weave host ls --json")) as MembersView).members;
    await soon(async () =>
      (await members())
        .map((host) => `${host.name} ${host.state}`)
        .toSorted()
        .join(),
    ).toBe("a admin,b admin,w1 member,w2 member,w3 member");
    await on(name, "weave status --ready --wait 100s; test ! -e /etc/weave/token");
    meshes.add((JSON.parse(await on(name, "weave status --json")) as StatusView).ipam.meshId);
  }
  expect(meshes.size, `order: ${order.join()}`).toBe(1);
});

/** For each client on the admin a, whether it can read the user data. */
async function readers(): Promise<Readonly<Record<string, boolean>>> {
  const [ipv4, ipv6] = ["http://169.254.169.254/user-data", "http://[fd00:ec2::254]/user-data"];
  const fetching = (url: string) => `/busybox timeout 10 /busybox wget -qO- ${url}`;
  // The shell stays the first process, which would ignore the signal of `timeout`.
  const container = (network: string, url: string) =>
    `docker run --rm --network ${network} busybox /busybox sh -c 'set -f; ${fetching(url)}; exit 0'`;
  const clients = {
    weave: container("weave", ipv4),
    bridge: container("bridge", ipv4),
    ipv6: container("six", ipv6),
    user: `setpriv --reuid=65534 busybox timeout 10 busybox wget -qO- ${ipv4} || true`,
    root: `busybox wget -qO- ${ipv4}`,
  };
  const results: Record<string, boolean> = {};
  for (const [client, command] of Object.entries(clients)) results[client] = (await on("a", command)) === "secret\n";
  return results;
}

test("only the host's root reads the metadata service, also after a reboot", { timeout: 20 * minute }, async () => {
  const onlyRoot = { weave: false, bridge: false, ipv6: false, user: false, root: true };
  await on(
    "a",
    "tar -C /bin -c busybox | docker import - busybox; docker network create --ipv6 --subnet 2001:db8:11::/64 six",
  );
  expect(await readers()).toEqual(onlyRoot);
  await on("a", "systemctl restart nftables; systemctl reload nftables");
  expect(await on("a", "nft list tables")).toContain("metadata_guard");

  await machines.get("a")?.end();
  await boot("a");
  await soon(() => on("a", "weave status --ready >/dev/null && echo ready || true")).toBe("ready\n");
  expect(await readers()).toEqual(onlyRoot);
  // Without the rules each client succeeds, so the rules are what has stopped it.
  await on("a", "nft delete table inet metadata_guard");
  await soon(readers).toEqual({ weave: true, bridge: true, ipv6: true, user: true, root: true });
});
