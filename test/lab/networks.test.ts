/** Separate networks through the command: created on any member, isolated on each host and between hosts, and removed again. */
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import type { AttachedView } from "../../api/containers.ts";
import { type Cidr, cidrContains, formatCidr, type Ipv4, parseCidr, parseIpv4 } from "../../base/address.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { numberOf } from "../../features/networks/network.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { bridgeOf } from "../../host/network-devices.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { alignedBlocks, rangeOf, without } from "../../ipam-crdt/range.ts";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { filterBridges } from "./bridged-filtering.ts";
import { meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 2, containers: 0 });

interface Member {
  readonly host: string;
  readonly namespace: ScratchNamespace;
  readonly device: string;
  readonly mac: string;
  readonly address: string;
}

const namespaces: ScratchNamespace[] = [];
/** Named after their network and host; `default2` is on the default network. */
let db1: Member;
let db2: Member;
let web1: Member;
let web2: Member;
let default2: Member;

afterAll(async () => {
  for (const namespace of namespaces) await namespace[Symbol.asyncDispose]();
});

async function attach(host: string, words: readonly string[], existing?: ScratchNamespace): Promise<Member> {
  const namespace = existing ?? (await scratchNamespace("member"));
  if (existing === undefined) namespaces.push(namespace);
  const view = await lab.json<AttachedView>(host, "attach", ...words, namespace.path);
  return { host, namespace, device: view.interface, mac: view.mac!, address: view.addresses[0]!.split("/")[0]! };
}

const weave = (host: string, words: string) => lab.exec(host, "weave", ...words.split(" "));
const inside = (member: Member, line: string) => member.namespace.run("sh", "-c", line);
const networksOf = (host: string) => lab.client(host).call("GET /v1/networks");
const links = (host: string) => lab.ok(host, "ip", "-o", "link");
const pings = async (from: Member, to: string) => (await inside(from, `ping -c1 -W1 ${to}`)).status === 0;
const reaches = (from: Member, to: string) => until(() => pings(from, to), { what: `an answer of ${to}` });

const listed = (host: string, names: string) =>
  until(
    async () => (await networksOf(host)).map(({ name, hosts }) => `${name}:${hosts?.join() ?? ""}`).join(" ") === names,
    {
      what: `${host} to list ${names}`,
    },
  );

function sameNumberAs(name: string): string {
  for (let at = 0; ; at++) if (numberOf(`n${at}`) === numberOf(name)) return `n${at}`;
}

/** Prints each frame that arrives, whatever its destination. */
async function capture({ host, namespace, device }: Member) {
  const dump = lab.start(
    host,
    "nsenter",
    `--net=${namespace.path}`,
    "tcpdump",
    "--immediate-mode",
    "-lne",
    "-i",
    device,
  );
  await until(async () => dump.stderr().includes("listening on"), { what: "tcpdump" });
  return dump;
}

test("a member that is not an admin creates networks, and all hosts learn them", async () => {
  // As Docker leaves a host.
  await filterBridges(lab, "h2");
  await lab.ok(
    "h2",
    "sh",
    "-ec",
    "iptables -N DOCKER-USER; iptables -A FORWARD -j DOCKER-USER; iptables -P FORWARD DROP",
  );
  const subnet = (await lab.ok("h2", "weave", "network", "create", "db")).trim();
  await lab.ok("h1", "weave", "network", "create", "web", "--subnet", "10.33.7.0/24");
  await Promise.all(["h1", "h2"].map((host) => listed(host, "weave: db: web:")));
  expect(await links("h2")).not.toContain("weavenet");

  const answers = await Promise.all([
    weave("h1", "network create db"),
    weave("h1", "network create db --subnet 10.33.8.0/24"),
    weave("h1", "network create other --subnet 10.33.0.0/16"),
    weave("h1", "network create other --subnet 192.168.0.0/24"),
    weave("h1", "network rm other"),
    weave("h1", `network create ${sameNumberAs("db")}`),
  ]);
  expect(answers.map(({ status, stdout, stderr }) => `${status} ${stdout}${stderr}`)).toEqual([
    `0 ${subnet}\n`,
    expect.stringMatching(/^5 .*it exists with the subnet/),
    expect.stringMatching(/^5 .*overlaps 10.33.7.0\/24 of network web/),
    expect.stringMatching(/^2 .*Use a part of the mesh's range/),
    expect.stringMatching(/^0 there is no network other/),
    expect.stringMatching(/^5 .*the same number as db/),
  ]);

  [db1, db2, web1, web2, default2] = await Promise.all([
    attach("h1", ["--network", "db", "--label", "app=db"]),
    attach("h2", ["--network", "db"]),
    attach("h1", ["--network", "web"]),
    attach("h2", ["--network", "web"]),
    attach("h2", []),
  ]);
  const isInDb = ({ address }: Member) => cidrContains(parseCidr(subnet) as Cidr, parseIpv4(address) as Ipv4);
  expect([db1, db2, web1, web2, default2].map(isInDb)).toEqual([true, true, false, false, false]);
  await Promise.all([reaches(db1, db2.address), reaches(web1, web2.address)]);
  await listed("h1", "weave: db:h1,h2 web:h1,h2");
  expect(await lab.ok("h1", "weave", "ps")).toMatch(new RegExp(`db +${db1.device} +10\\.`));
  const traced = await weave("h1", `trace ${db1.address} ${web2.address}`);
  expect(traced.stdout).toContain(`is on network db, and ${web2.address} is on network web`);
});

test("no kind of frame reaches another network, on the same host or on another", async () => {
  const strangers = [web1, web2, default2];
  const [peer, ...dumps] = await Promise.all([db2, ...strangers].map(capture));
  const on = `-c1 -W0.2 -I ${db1.device}`;
  const toEach = [db2, ...strangers].flatMap(({ address, mac }) => [
    `ip route replace ${address} dev ${db1.device}`,
    `ip neigh replace ${address} lladdr ${mac} dev ${db1.device}`,
    `ip neigh replace ${linkLocalOfMac(mac)} lladdr ${mac} dev ${db1.device}`,
    `ping ${on} ${address}`,
    `ping ${on} ${linkLocalOfMac(mac)}`,
  ]);
  await inside(
    db1,
    [...toEach, `ping ${on} -b 255.255.255.255`, `ping ${on} 224.0.0.1`, `ping ${on} ff02::1`].join(";"),
  );
  for (const to of [db2.address, linkLocalOfMac(db2.mac), "255.255.255.255", "224.0.0.1", "ff02::1"])
    await peer!.printed(` > ${to}: ICMP`);

  // These come later by the same ways, and show that the captures work.
  await inside(web1, `ping -c1 -W1 -s 99 ${web2.address}`);
  await inside(default2, `ping -c1 -W0.2 -s 99 -I ${default2.device} -b 255.255.255.255`);
  for (const dump of dumps) await dump.printed("length 107");
  for (const dump of dumps) expect(dump.stdout()).not.toContain(`${db1.mac} >`);
  await Promise.all([peer!, ...dumps].map((dump) => dump.stop()));
});

test("a MAC that two networks use stays in each", async () => {
  const mac = "02:00:5e:10:00:02";
  const chosen = async (host: string, network: string) => {
    const member = await attach(host, ["--network", network, "--allow-address", mac]);
    await inside(member, `ip link set ${member.device} address ${mac}`);
    return member;
  };
  const first = await chosen("h1", "db");
  await reaches(db2, first.address);
  // On the host of the MAC's first owner, and on the other one.
  for (const [host, neighbour] of [
    ["h1", web2],
    ["h2", web1],
  ] as const) {
    const twin = await chosen(host, "web");
    const dump = await capture(twin);
    await reaches(twin, neighbour.address);
    expect(await pings(db2, first.address)).toBe(true);
    await inside(neighbour, `ping -c1 -W1 -s 99 ${twin.address}`);
    await dump.printed("length 107");
    expect(dump.stdout()).not.toContain(db2.mac);
    await dump.stop();
    await lab.ok(host, "weave", "detach", twin.namespace.path);
  }
  await lab.ok("h1", "weave", "detach", first.namespace.path);
});

test("a container on two networks reaches both, and leaves one", async () => {
  const both = await attach("h1", []);
  await attach("h1", ["--network", "db"], both.namespace);
  await Promise.all([reaches(both, db2.address), reaches(both, default2.address)]);
  const refused = await weave("h1", `attach --network web --interface ethwe ${both.namespace.path}`);
  expect(refused.stderr).toContain("its interface ethwe is on another network");
  expect((await weave("h1", `attach 10.33.7.9/12 --interface x ${both.namespace.path}`)).stderr).toContain(
    "belongs to network web",
  );
  expect((await weave("h1", "expose net:10.33.7.0/24")).stderr).toContain("belongs to network web");
  await lab.ok("h1", "weave", "detach", "--network", "db", both.namespace.path);
  expect([await pings(both, default2.address), await pings(both, db2.address)]).toEqual([true, false]);
});

test("containers and exposed hosts have no IPv6 address until their network asks for it", async () => {
  const ipv6Of = async (member: Member) =>
    /inet6 (fd[\w:]+)/.exec((await inside(member, "ip -6 address")).stdout)?.[1] ?? "";
  const hostHasIpv6 = async () => (await lab.ok("h1", "ip", "address", "show", "type", "bridge")).includes("inet6 fd");
  await lab.ok("h1", "sh", "-ec", "sysctl -w net.ipv6.conf.all.forwarding=1; weave expose --network web");
  expect([await ipv6Of(web2), await ipv6Of(default2), await hostHasIpv6()]).toEqual(["", "", false]);
  expect((await weave("h1", "network create weave --ipv6")).stderr).toContain("weave set ipv6=true");

  await lab.ok("h2", "weave", "network", "create", "web", "--ipv6");
  await attach("h2", ["--network", "web"], web2.namespace);
  const far = await ipv6Of(web2);
  await until(hostHasIpv6, { what: "the exposed host's IPv6 address" });
  expect((await weave("h1", `trace ${web1.address} ${far}`)).stdout).toContain("has no IPv6 address");
  await attach("h1", ["--network", "web"], web1.namespace);
  await reaches(web1, far);
  await lab.ok("h1", "sh", "-ec", "weave hide --network web; sysctl -w net.ipv6.conf.all.forwarding=0");
});

test("a host with an address in two networks does not route between them", async () => {
  const expose = async (network: string) => (await lab.ok("h2", "weave", "expose", "--network", network)).trim();
  // As Docker does.
  await lab.ok("h2", "sysctl", "-w", "net.ipv4.ip_forward=1");
  const [inDb, inWeb] = [await expose("db"), await expose("web")];
  await inside(db1, `ip neigh flush nud all; ip route replace ${web2.address} via ${inDb}`);
  await inside(web2, `ip route replace ${db1.address} via ${inWeb}`);
  await Promise.all([reaches(db1, inDb), reaches(web2, inWeb)]);
  expect(await pings(db1, web2.address)).toBe(false);
  // Nothing else is in the way. The router may restore the table at any time.
  await until(
    async () => {
      await lab.exec("h2", "nft", "delete", "table", "inet", "weave_networks");
      return pings(db1, web2.address);
    },
    { what: "the host to route without its rules" },
  );
});

test("a restarted router keeps the networks, restores their rules, and mends a deleted bridge", async () => {
  await labKill(lab.name, "h2", "router");
  await reaches(db1, db2.address);
  await lab.ok("h2", "ip", "link", "del", bridgeOf(numberOf("web")));
  await labStart(lab.name, "h2", { connected: true });
  await Promise.all([reaches(db1, db2.address), reaches(web1, web2.address)]);
  expect(await pings(db1, web2.address)).toBe(false);
  expect((await lab.ok("h2", "weave", "hide")).trim().split("\n")).toHaveLength(2);
});

test("a container of a separate network cannot forge its address, and policies apply to it", async () => {
  await inside(web1, `ip address add 10.33.7.250/24 dev ${web1.device}`);
  expect(await pings(web1, `-I 10.33.7.250 ${web2.address}`)).toBe(false);
  const isCounted = ({ from }: { from: { address: string } }) => from.address === db2.address;
  await until(
    async () => (await pings(db2, db1.address)) && (await lab.client("h1").call("GET /v1/flows")).flows.some(isCounted),
    { what: "the flow to be counted" },
  );

  await using temporary = await mkdtempDisposable(join(tmpdir(), "weave-networks-"));
  const folder = temporary.path;
  const policy = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { name: "closed" } };
  await writeFile(
    join(folder, "closed.yaml"),
    JSON.stringify({ ...policy, spec: { podSelector: { matchLabels: { "weave.host": "h1" } } } }),
  );
  await lab.ok("h1", "weave", "policy", "apply", folder);
  await until(async () => !(await pings(db2, db1.address)), { what: "the policy" });
  await reaches(db1, db2.address);
  await lab.ok("h1", "weave", "policy", "rm", "default/closed");
});

test("any host removes a network after its last container", async () => {
  const { subnet } = (await networksOf("h1")).find(({ name }) => name === "db")!;
  await lab.ok("h1", "weave", "detach", db1.namespace.path);
  expect(await links("h1")).not.toContain(bridgeOf(numberOf("db")));
  await listed("h1", "weave: db:h2 web:h1,h2");
  expect(await weave("h1", "network rm db")).toMatchObject({
    status: 5,
    stderr: expect.stringContaining("in use on h2"),
  });
  await lab.ok("h2", "weave", "detach", db2.namespace.path);
  await listed("h1", "weave: db: web:h1,h2");
  await lab.ok("h1", "weave", "network", "rm", "db");
  await listed("h2", "weave: web:h1,h2");
  await lab.ok("h2", "weave", "network", "create", "db", "--subnet", subnet);
  await listed("h1", "weave: db: web:h1,h2");
});

test("networks that another member declared over the free addresses stop neither attach nor DNS on the default network", async () => {
  const { subnet } = (await networksOf("h1")).find(({ name }) => name === "web")!;
  await lab.client("h2").call("DELETE /v1/networks/{name}", { name: "db" });
  // All that is free; the router refuses the rest.
  const free = without(rangeOf(parseCidr("10.32.0.0/12")!), [rangeOf(parseCidr(subnet)!)]).flatMap(alignedBlocks);
  const created: Cidr[] = [];
  for (const [at, block] of free.entries()) {
    const creating = lab.client("h2").call("POST /v1/networks", { name: `all${at}`, subnet: formatCidr(block) });
    if (await creating.then(Boolean, () => false)) created.push(block);
  }
  await until(async () => (await networksOf("h1")).length === created.length + 2, { what: "the networks" });
  const block = created.at(-1)!;
  const fixed = formatCidr({ address: block.address + 9, prefixLength: 12 });
  const members = await Promise.all([attach("h1", []), attach("h1", [fixed])]);
  await Promise.all(members.map((member) => reaches(member, default2.address)));
  for (const member of members)
    expect((await inside(member, `dig +time=10 @${linkLocalAddress} none.weave.internal`)).stdout).toContain(
      "NXDOMAIN",
    );
  const refused = await weave("h1", `attach --network all${free.indexOf(block)} ${web1.namespace.path}`);
  expect(refused.stderr).toContain("is on another network and has an address in");
});

test("a host is exposed again after a reboot, and reset leaves nothing", async () => {
  const address = (await lab.ok("h1", "weave", "expose", "--network", "web")).trim();
  await labKill(lab.name, "h1", "host");
  await labStart(lab.name, "h1", { connected: true });
  await reaches(web2, address);

  await lab.ok("h2", "weave", "reset", "--force");
  expect(await lab.ok("h2", "sh", "-ec", "ip link; nft list tables; iptables -S")).not.toMatch(/weave|vethwepl/);
});
