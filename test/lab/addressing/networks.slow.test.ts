/**
 * Separate networks: created on any member, isolated on each host and between hosts, used by CNI and podman, and removed again. Between
 * h1 and h2 packets take the sleeve, and between h1 and h3 VXLAN. Each test builds on the ones before it.
 */
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { formatCidr, parseCidr } from "../../../base/address.ts";
import { ipOf } from "../../../base/ip.ts";
import { linkLocalOfMac } from "../../../base/ipv6.ts";
import { numberOf } from "../../../features/networks/network.ts";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { bridgeOf, tapOf, vxlanDevicesOf } from "../../../host/devices/network-devices.ts";
import { alignedBlocks, rangeOfCidr, without } from "../../../ipam-crdt/range.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { blocksOf } from "../../markdown.ts";
import { type Box, containerLab, type Member, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { filterBridges } from "../support/host/bridged-filtering.ts";
import { network as cniNetwork } from "../support/runtimes/cni-calls.ts";
import { container, netavarkCaller, network as podmanNetwork } from "../support/runtimes/netavark-calls.ts";

const launchFlags = ["--fast-path=trusted=10.99.0.1/32,10.99.0.3/32"];
const lab = containerLab({ hosts: 3, containers: 0, launchers: () => ({}), launchFlags });
const { sh, says, attach, pings, reaches } = lab;
/** Named after their network and host; `default2` is on the default network. */
let [db1, db2, db3, web1, web2, web3, default2] = [] as unknown as [Box, Box, Box, Box, Box, Box, Box];
const vxlan = vxlanDevicesOf(numberOf("db")).IPv4;

const networksOf = (host: string) => lab.client(host).call("GET /v1/networks");
const settled = () => lab.settled("h1", "h2", "h3");
/** The networks and their hosts as a host lists them, when all hosts have applied all changes. */
async function listed(host: string): Promise<string> {
  await settled();
  return (await networksOf(host)).map(({ name, hosts }) => `${name}:${hosts?.join() ?? ""}`).join(" ");
}
const lookUp = (from: Member, words: string) => sh(from, `dig +short +time=10 @${linkLocalAddress} ${words}`);
const finds = (from: Member, name: string) => lookUp(from, `${name}.weave.internal`);

/** Prints each frame that arrives, whatever its destination. */
async function capture(box: Box) {
  const dump = lab.start(box, "sh", "-c", `exec tcpdump --immediate-mode -lne -i ${box.device} 2>&1`);
  onTestFinished(() => dump.stop());
  await dump.printed("listening on");
  return dump;
}

/** Waits until ten pings from h3 to h1 and their answers take the network's VXLAN devices. */
function kernelCarries() {
  const sentBy = async (host: string) =>
    JSON.parse(await sh(host, `ip -j -s link show ${vxlan}`))[0].stats64.tx.packets;
  return soon(async () => {
    const before = [await sentBy("h1"), await sentBy("h3")];
    await sh(db3, `ping -c10 -i0.01 -w5 ${db1.address}`);
    return Math.min((await sentBy("h1")) - before[0], (await sentBy("h3")) - before[1]);
  }).toBeGreaterThanOrEqual(10);
}

test("a member that is not an admin creates networks, and all hosts learn them", async () => {
  // As Docker leaves a host.
  await filterBridges(lab, "h2");
  await sh("h2", "iptables -N DOCKER-USER; iptables -A FORWARD -j DOCKER-USER; iptables -P FORWARD DROP");
  await sh("h2", "weave network add db");
  await sh("h1", "weave network add web --subnet 10.33.7.0/24");
  for (const host of ["h1", "h2", "h3"]) expect(await listed(host)).toBe("weave: db: web:");
  expect(await sh("h2", "ip link")).not.toContain("weavenet");

  const create = (name: string, subnet?: string) =>
    lab.client("h1").call("POST /v1/networks", { name, ...(subnet && { subnet }) });
  await expect(create("db", "10.33.8.0/24")).rejects.toThrow("it already exists with subnet");
  await expect(create("other", "10.33.7.252/30")).rejects.toThrow("overlaps 10.33.7.0/24 of network web");
  await expect(create("other", "10.48.0.0/24")).rejects.toThrow("Use a subnet of the mesh range");
  let twin = 0;
  while (numberOf(`n${twin}`) !== numberOf("db")) twin++;
  await expect(create(`n${twin}`)).rejects.toThrow("the same network number as db");

  const on = (network: string, ...names: string[]) =>
    Promise.all(names.map((name, at) => attach(`h${at + 1}`, `--network ${network} --name ${name}`))) as Promise<
      [Box, Box, Box]
    >;
  [db1, db2, db3] = await on("db", "client", "store", "third");
  [web1, web2, web3] = await on("web", "front", "store", "third");
  default2 = await attach("h2", "--name plain");
  expect(web1.address).toMatch(/^10\.33\.7\./);
  await Promise.all([reaches(db1, db2.address), reaches(web1, web2.address), kernelCarries()]);
  expect(await listed("h1")).toBe("weave: db:h1,h2,h3 web:h1,h2,h3");
});

test("no kind of frame reaches another network, on the same host, by the sleeve or by VXLAN", async () => {
  const strangers = [web1, web2, web3, default2];
  const [peer, ...dumps] = await Promise.all([db2, ...strangers].map(capture));
  const ping = (target: string, { device } = db1) => `ping -c1 -W0.2 -I ${device} ${target} || true`;
  const on = `dev ${db1.device}`;
  const groups = ["255.255.255.255", "224.0.0.1", "ff02::1"];
  const unicasts = [db2, ...strangers].flatMap(({ address, mac }) =>
    [address, linkLocalOfMac(mac)].map((to) =>
      sh(db1, `ip route replace ${to} ${on}; ip neigh replace ${to} lladdr ${mac} ${on}; ${ping(to)}`),
    ),
  );
  await Promise.all(unicasts);
  for (const group of groups) await sh(db1, ping(`-b ${group}`));
  for (const to of [db2.address, linkLocalOfMac(db2.mac), ...groups]) await peer?.printed(` > ${to}: ICMP`);
  // These come later by the same ways, and show that the captures work.
  for (const from of [web1, default2]) await sh(from, ping("-s 99 -b 255.255.255.255", from));
  for (const dump of dumps) await dump.printed("length 107");
  for (const dump of dumps) expect(dump.stdout()).not.toContain(`${db1.mac} >`);
});

test("a MAC that two networks use stays in each", async () => {
  const mac = "02:00:5e:10:00:02";
  const chosen = async (host: string, network: string) => {
    const box = await attach(host, `--network ${network} --allow-address ${mac}`);
    return sh(box, `ip link set ${box.device} address ${mac}`).then(() => box);
  };
  const first = await chosen("h1", "db");
  // On the host of the MAC's first owner, and on the other one.
  for (const neighbour of [web2, web1]) {
    await reaches(db2, first.address);
    const twin = await chosen(neighbour === web2 ? "h1" : "h2", "web");
    const dump = await capture(twin);
    await reaches(twin, neighbour.address);
    await reaches(db2, first.address);
    await reaches(neighbour, `-s 99 ${twin.address}`);
    await dump.printed("length 107");
    expect(dump.stdout()).not.toContain(db2.mac);
    await sh(twin.host, `weave detach ${twin.path}`);
  }
  await sh("h1", `weave detach ${first.path}`);
});

test("a container finds the names of its networks, with the addresses on them, and reaches nothing of its host but DNS", async () => {
  await settled();
  expect(await Promise.all([finds(db1, "store"), finds(web1, "store")])).toEqual([db2.address, web2.address]);
  expect(await lookUp(db1, `+tcp -x ${db2.address}`)).toBe("store.weave.internal.");
  expect([await finds(web1, "client"), await finds(db1, "plain"), await finds(default2, "store")]).toEqual([
    "",
    "",
    "",
  ]);
  await sh(db1, `ip route add default via ${linkLocalAddress}`);
  expect(await Promise.all([pings(db1, linkLocalAddress), pings(db1, "10.99.0.1")])).toEqual([false, false]);
});

test("a container on two networks reaches both, finds the first one's names first, and leaves one", async () => {
  const both = await attach("h1", "--network web");
  await attach("h1", "--network db", both);
  await Promise.all([reaches(both, db2.address), reaches(both, web2.address)]);
  expect([await finds(both, "store"), await finds(both, "front")]).toEqual([db2.address, web1.address]);
  await expect(attach("h1", `--network db --interface ${both.device}`, both)).rejects.toThrow(
    "is on a different network",
  );
  await expect(attach("h1", "10.33.7.9/13")).rejects.toThrow("belongs to network web");
  expect(await says("h1", "weave expose net:10.33.7.0/24")).toContain("belongs to network web");
  await sh("h1", `weave detach --network db ${both.path}`);
  await reaches(both, web2.address);
  expect(await pings(both, db2.address)).toBe(false);
});

test("a container on Docker's bridge cannot make the DNS server send into a network", async () => {
  const forger = await lab.newPod();
  await sh(
    "h1",
    `ip link add docker9 up type veth peer name eth0 netns ${forger.path}; ip address add 172.31.0.1/24 dev docker9`,
  );
  await sh("h1", "sysctl -w net.ipv4.conf.docker9.rp_filter=2");
  await sh(
    forger,
    `ip address add 172.31.0.2/24 dev eth0; ip address add ${web1.address}/32 dev eth0; ip link set eth0 up`,
  );
  await sh(forger, "ip route add default via 172.31.0.1");
  await soon(() => finds(forger, "plain")).toBe(default2.address);
  await lookUp(forger, `-b ${web1.address} +time=1 +tries=1 front.weave.internal || true`);
  // These answers come later by the same ways.
  expect([await finds(forger, "plain"), await finds(web1, "front")]).toEqual([default2.address, web1.address]);
  expect(await sh(web1, "nstat -asz UdpNoPorts")).toMatch(/UdpNoPorts +0 /);
});

test("a container of a separate network cannot forge its address, and policies apply to it", async () => {
  await sh(web1, `ip address add 10.33.7.250/24 dev ${web1.device}`);
  expect(await pings(web1, `-I 10.33.7.250 ${web2.address}`)).toBe(false);
  await lab.apply(networkPolicy("default/closed", selecting("h1", "weave.host")));
  await reaches(db1, db2.address);
  expect(await Promise.all([pings(db2, db1.address), pings(db3, db1.address)])).toEqual([false, false]);
  await sh("h1", "weave policy rm closed");
});

test("containers and exposed hosts have no IPv6 address until their network asks for it", async () => {
  await sh("h1", "sysctl -w net.ipv6.conf.all.forwarding=1; weave expose --network web");
  const hostAddresses = () => sh("h1", "ip address show type bridge");
  expect([web2.ipv6, default2.ipv6, await hostAddresses()]).toEqual(["", "", expect.not.stringContaining("inet6 fd")]);
  await sh("h2", "weave network add web --ipv6");
  const { ipv6 } = await attach("h2", "--network web", web2);
  await settled();
  expect(await hostAddresses()).toContain("inet6 fd");
  await reaches(await attach("h1", "--network web", web1), ipv6);
});

test("a host with an address in two networks does not route between them, also after a restart that mends a bridge", async () => {
  // As Docker does.
  await sh("h2", "sysctl -w net.ipv4.ip_forward=1");
  const [inDb, inWeb] = [await sh("h2", "weave expose --network db"), await sh("h2", "weave expose --network web")];
  await sh(db1, `ip neigh flush nud all; ip route replace ${web2.address} via ${inDb}`);
  await sh(web2, `ip route replace ${db1.address} via ${inWeb}`);
  await Promise.all([reaches(db1, inDb), reaches(web2, inWeb)]);
  expect(await pings(db1, web2.address)).toBe(false);
  await labKill(lab.name, "h2", "router");
  await sh("h2", `ip link del ${bridgeOf(numberOf("web"))}`);
  await labStart(lab.name, "h2", { connected: true });
  await Promise.all([reaches(db1, inDb), reaches(web2, inWeb), reaches(web1, web2.address)]);
  expect(await pings(db1, web2.address)).toBe(false);
  await sh("h2", "weave hide");
});

test("VXLAN loses nothing while the router restarts, and returns after a new datapath process and deleted devices", async () => {
  const ping = lab.start(db3, "ping", "-i0.05", db1.address);
  await ping.printed("bytes from");
  await labKill(lab.name, "h1", "router");
  await labStart(lab.name, "h1", { connected: true });
  await kernelCarries();
  await ping.stop();
  const numbers = Array.from(ping.stdout().matchAll(/icmp_seq=(\d+) ttl/g), ([, number]) => Number(number));
  expect(numbers).toHaveLength(Math.max(...numbers));
  const deleting = () => sh("h1", `ip link del ${vxlan}; ip link del ${tapOf(numberOf("db"))}`);
  for (const damage of [() => labKill(lab.name, "h1", "datapath"), deleting]) {
    await damage();
    // ARP takes the sleeve.
    await sh(db3, "ip neighbour flush all");
    await kernelCarries();
  }
});

test("CNI: the guide's network is a second interface without a default route; CHECK and GC", async () => {
  const guide = blocksOf(readFileSync(new URL("../../../docs/reference/cni.md", import.meta.url), "utf8"));
  const config = {
    ...JSON.parse(guide.find(({ text }) => text.includes('"network"'))?.text ?? ""),
    cniVersion: "1.1.0",
  };
  const pod = await lab.newPod();
  const call = async (command: string, keys: object, device = "net1") =>
    (await lab.cni("h1", { command, container: "pod", netns: pod.path, interface: device, config: keys })).output;
  await call("ADD", cniNetwork({ isDefaultGateway: true }), "eth0");
  const prevResult = await call("ADD", config);
  expect(await sh(pod, "ip route show default")).toMatch(/^default via \S+ dev eth0.*$/);
  expect(await listed("h2")).toContain("cameras");
  const camera = await attach("h2", "--network cameras");
  await Promise.all([reaches(pod, camera.address), reaches(pod, default2.address)]);
  expect(await call("CHECK", { ...config, prevResult })).toBeUndefined();
  expect((await call("CHECK", { ...config, prevResult, network: "other" }))?.msg).toContain("not on network other");
  await call("GC", { ...config, "cni.dev/valid-attachments": [] });
  expect(await lab.json("h1", "ps", "pod")).toMatchObject([{ interface: "eth0" }]);
  await sh("h2", `weave detach ${camera.path}`);
});

const netavark = netavarkCaller(lab);

test("podman: a network's name is a separate network, whose gateway does not lead to the default one", async () => {
  const pod = await lab.newPod();
  const input = container(
    "a",
    { static_ips: ["10.33.7.77"] },
    { network: await netavark(["create"], { ...podmanNetwork, name: "web" }) },
  );
  const status = await netavark(["setup", pod.path], input);
  expect(status?.interfaces?.eth0.subnets.map(({ ipnet }) => ipOf(ipnet))).toContain("10.33.7.77");
  await settled();
  expect(await finds(web2, "www")).toBe("10.33.7.77");
  await Promise.all([reaches(pod, web2.address), reaches(pod, "10.99.0.2")]);
  // The CNI test made this host a gateway of the default network too.
  expect(await pings(pod, default2.address)).toBe(false);
  for (const _repeat of [1, 2]) expect(await netavark(["teardown", pod.path], input)).toBeUndefined();
  await settled();
  expect(await finds(web2, "www")).toBe("");
});

test("podman: a refused container gets nothing, and an address is free when its container ends, also without a router", async () => {
  const [first, second] = [await lab.newPod(), await lab.newPod()];
  const [fixed, withoutRouter] = [{ static_ips: ["10.32.8.8"] }, ["WEAVE_RUN_DIR=/run/weave/stopped"]];
  const refusal = async (input: object, environment?: string[]) =>
    (await netavark(["setup", second.path], input, environment))?.error;
  const ports = { port_mappings: [{ container_port: 80, host_ip: "", host_port: 8080, protocol: "tcp", range: 1 }] };
  await netavark(["setup", first.path], container("c", fixed));
  expect(await refusal(container("d", {}, ports))).toContain("--internal");
  expect(await refusal(container("d", { static_ips: ["10.48.0.0"] }))).toContain("10.32.0.0/13");
  expect(await refusal(container("d", fixed))).toContain("10.32.8.8");
  expect(await refusal(container("d"), ["_CONTAINERS_ROOTLESS_UID=1000"])).toContain("rootless");
  expect(await refusal(container("d"), withoutRouter)).toMatch(/cannot connect to the router.*weave launch/);
  await sh("h1", "mkdir /run/weave/stopped; ln -s ../endpoints /run/weave/stopped");
  await netavark(["teardown", first.path], container("c", fixed), withoutRouter);
  for (const pod of [first, second]) expect(await sh(pod, "ip link")).not.toContain("eth0");
  const internal = { ...ports, network: { ...podmanNetwork, internal: true } };
  expect(await refusal(container("d", fixed, internal))).toBeUndefined();
  expect(await sh(second, "ip route")).not.toContain("default");
});

test("a network's devices go with its last container on a host, and any host removes it after the last of all", async () => {
  for (const { host, path } of [db1, db3]) await sh(host, `weave detach ${path}`);
  await soon(() => sh("h1", "ip link")).not.toMatch(
    new RegExp([bridgeOf(numberOf("db")), tapOf(numberOf("db")), vxlan].join("|")),
  );
  expect(await listed("h1")).toBe("weave: cameras: db:h2 web:h1,h2,h3");
  expect(await says("h1", "weave network rm db")).toContain("in use on h2");
  await sh("h2", `weave detach ${db2.path}`);
  expect(await listed("h1")).toContain(" db: ");
  await sh("h1", "weave network rm db; weave network rm cameras");
  expect(await listed("h2")).toBe("weave: web:h1,h2,h3");
});

test("networks that another member declared over the free addresses stop neither attach nor DNS on the default network", async () => {
  const free = without(rangeOfCidr(parseCidr("10.32.0.0/13")!), [rangeOfCidr(parseCidr("10.33.7.0/24")!)]).flatMap(
    alignedBlocks,
  );
  // The router refuses those that are in use.
  for (const [at, block] of free.entries())
    await lab
      .client("h2")
      .call("POST /v1/networks", { name: `all${at}`, subnet: formatCidr(block) })
      .catch(String);
  const { length } = await networksOf("h2");
  await settled();
  expect(await networksOf("h1")).toHaveLength(length);
  const block = parseCidr((await networksOf("h1")).at(-2)?.subnet ?? "")!;
  for (const flags of ["", formatCidr({ address: block.address + 9, prefixLength: 12 })]) {
    const box = await attach("h1", flags);
    await reaches(box, default2.address);
    expect(await finds(box, "plain")).toBe(default2.address);
  }
});

test("a host is exposed again after a reboot, and reset leaves nothing", async () => {
  const address = await sh("h1", "weave expose --network web");
  await labKill(lab.name, "h1", "host");
  await labStart(lab.name, "h1", { connected: true });
  await reaches(web2, address);
  for (const host of ["h2", "h3"])
    expect(await sh(host, "weave reset --force >/dev/null; ip link; nft list tables; iptables -S")).not.toMatch(
      /weave|vethwepl/,
    );
});
