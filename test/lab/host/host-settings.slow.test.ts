/** What weave changes outside its own devices (docs/reference/host-changes.md), beside a Docker that leaves br_netfilter off. */
import { readFile } from "node:fs/promises";
import { beforeAll, expect, test } from "vitest";
import { egressBridge } from "../../../host/devices/network-devices.ts";
import type { ScratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { dockerRelease } from "../support/runtimes/docker-host.ts";

const lab = containerLab({ hosts: 1 });
const sh = (script: string) => lab.sh("h1", script);
const page = new URL("../../../docs/reference/host-changes.md", import.meta.url);

/** Counters that the kernel changes by itself, the devices of weave, and the bridge and ports that Docker creates for containers. */
const isIgnored = (name: string) => /nf_conntrack_count$|\.(conf|neigh)\.(weave|veth|docker_gwbridge)/.test(name);

async function settings(): Promise<ReadonlyMap<string, string>> {
  const { stdout } = await lab.attempt("h1", "sysctl net");
  const all = Array.from(stdout.matchAll(/^(\S+) = (.*)$/gm), ([, name = "", value = ""]) => [name, value] as const);
  expect(all.length).toBeGreaterThan(300);
  return new Map(all.filter(([name]) => !isIgnored(name)));
}

async function changesSince(before: ReadonlyMap<string, string>): Promise<readonly string[]> {
  return [...(await settings())].flatMap(([name, value]) => (before.get(name) === value ? [] : name));
}

/** The settings in the page's row that begins with `when`, for a host with these devices. */
async function documented(when: string, devices: readonly string[]): Promise<readonly string[]> {
  const row = (await readFile(page, "utf8")).split("\n").find((line) => line.startsWith(`| ${when}`)) ?? "";
  const names = Array.from(row.matchAll(/`(net\.[\w.]+)/g), ([, name = ""]) => name);
  return [...new Set(names.flatMap((name) => devices.map((device) => name.replace("DEVICE", device))))].toSorted();
}

const addressOf = (container: string) =>
  sh(`docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' ${container}`);
const pings = async (container: string, address: string) =>
  (await lab.attempt("h1", `docker exec ${container} ping -c1 -W1 ${address}`)).status === 0;

/** Two virtual machines on a bridge of the host, as Proxmox or libvirt connect them. */
const machines: ScratchNamespace[] = [];
const machinesTalk = () => lab.pings(machines[0] ?? "", "192.168.77.2");
let withDockerAlone: ReadonlyMap<string, string>;

beforeAll(async () => {
  await sh("weave reset --force; ip link add vmbr0 up type bridge");
  for (const number of [1, 2]) {
    const machine = await lab.newPod();
    machines.push(machine);
    await sh(`ip link add vm${number} up master vmbr0 type veth peer name eth0 netns ${machine.path}`);
    await lab.sh(machine, `ip address add 192.168.77.${number}/24 dev eth0; ip link set eth0 up`);
  }
});

test("without Docker, only a gateway of containers, a route and a Kubernetes node change settings, and only the documented ones", async () => {
  // A new namespace inherits it from the machine.
  await sh("sysctl -w net.ipv4.ip_forward=0");
  const before = await settings();
  await sh("weave launch; weave network add db; weave expose");
  await Promise.all([lab.attach("h1"), lab.attach("h1", "--network db")]);
  expect(await changesSince(before)).toEqual([]);

  await sh("weave expose --from eth0");
  expect(await changesSince(before)).toEqual(await documented("a route", ["eth0"]));
  await sh("weave hide");
  expect(await changesSince(before)).toEqual([]);

  await lab.addPod("h1", "web", "00000000-0000-4000-8000-000000000001");
  expect(await changesSince(before)).toEqual(await documented("a route", ["eth0"]));

  // The package runs this command before its removal.
  await sh("weave stop --uninstall");
  expect(await changesSince(before)).toEqual([]);

  await sh("weave launch --expect-policy");
  const devices = ["all", "default", "lo", "eth0", "vmbr0", "vm1", "vm2"];
  await soon(async () => (await changesSince(before)).toSorted()).toEqual(
    await documented("a Kubernetes node", devices),
  );
  await sh("weave reset --force; rm -f /etc/weave/weave.conf; sysctl -w net.ipv4.ip_forward=0");
});

test("beside Docker, containers and a policy change no setting, and bridged virtual machines keep their traffic", async () => {
  await lab.startDocker("h1", { release: dockerRelease === 29 ? 29 : 28 });
  await sh("iptables -P FORWARD DROP");
  withDockerAlone = await settings();
  await sh("weave launch");
  await soon(() => lab.hasDockerNetwork("h1")).toBe(true);
  for (const name of ["web", "db"]) await sh(`docker run -d --name ${name} --network weave -l app=${name} nginx`);
  const db = await addressOf("db");
  await soon(() => pings("web", db)).toBe(true);
  // Without a policy no frame pays for br_netfilter.
  expect(await sh("ip -d link show type bridge")).not.toContain("nf_call_iptables 1");

  await lab.apply(networkPolicy("default/db", selecting("db")));
  await soon(() => pings("web", db)).toBe(false);
  expect(await pings("db", await addressOf("web"))).toBe(true);
  expect(await changesSince(withDockerAlone)).toEqual([]);
  expect(await machinesTalk()).toBe(true);

  await sh("sysctl -w net.bridge.bridge-nf-call-iptables=1");
  expect(await machinesTalk()).toBe(false);
  await sh("sysctl -w net.bridge.bridge-nf-call-iptables=0");
});

test("a Service's address is translated between two containers on the bridge", async () => {
  const [client, server] = [await lab.attach("h1"), await addressOf("web")];
  await sh(
    `nft 'table ip proxy { chain in { type nat hook prerouting priority -100; ip daddr 10.39.9.9 dnat to ${server}; }; }'`,
  );
  const gateway = await sh("weave expose");
  await lab.sh(client, `ip route add 10.39.9.9 via ${gateway}`);
  // The reply is a bridged frame, and curl accepts it only from the address that it has dialled.
  expect(await lab.sh(client, "curl -sS --noproxy '*' -m 5 http://10.39.9.9")).not.toBe("");
  await sh("nft delete table ip proxy");
});

test("foreign containers on Docker's gateway bridge stay apart, also those that start while no router runs", async () => {
  const run = (name: string, flags = "") => sh(`docker run -d --name ${name} --network ${egressBridge} ${flags} nginx`);
  await run("task1", "-p 8080:80");
  await run("task2");
  const gateway = await sh(`docker network inspect -f '{{(index .IPAM.Config 0).Gateway}}' ${egressBridge}`);
  await soon(() => pings("task2", gateway)).toBe(true);
  await soon(async () => pings("task2", await addressOf("task1"))).toBe(false);
  expect(await sh(`docker exec task2 timeout 5 wget -qO- ${gateway}:8080`)).not.toBe("");

  await sh("weave stop");
  for (const name of ["task3", "task4"]) await run(name);
  await soon(() => pings("task3", gateway)).toBe(true);
  expect(await pings("task3", await addressOf("task4"))).toBe(false);
  expect(await changesSince(withDockerAlone)).toEqual([]);
  expect(await machinesTalk()).toBe(true);
});

test("a router that starts after the foreign containers have ended restores the early exit beside their isolation", async () => {
  await sh("docker kill task1 task2 task3 task4; weave launch");
  await soon(() => sh("nft list chain inet weave forward")).toMatch(/iifname != .* accept.*jump swarm\./s);
  await sh("docker start task1; weave stop");
});

test("weave reset removes the gateway bridge that only the router isolates, or says that it could not", async () => {
  expect(await lab.says("h1", "weave reset --force")).toContain(`can reach each other on ${egressBridge}`);
  await sh("docker rm -f task1 task2 task3 task4; weave launch");
  await soon(() => lab.hasDockerNetwork("h1")).toBe(true);
  expect(await lab.says("h1", "weave reset --force")).not.toContain(egressBridge);
  expect(await sh("docker network ls")).not.toContain(egressBridge);
});
