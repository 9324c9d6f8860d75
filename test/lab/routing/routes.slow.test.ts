/**
 * `weave route` with real packets. h1 is the admin and the client. h2 and h3 are gateways to one site, behind which is "the internet".
 * Each test builds on the ones before it.
 */
import { beforeAll, expect, test } from "vitest";
import { ipBatch } from "../../../weave-cli/lab/ip-batch.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { containerLab, networkPolicy, soon } from "../support/container-lab.ts";
import { container, decisionsOf, programOn } from "../support/decisions.ts";
import { addressServer, machine, siteAddressOf, siteNetwork, siteOf } from "../support/topologies/site.ts";

const internet = "203.0.113.7";
/** The gateways reach these, and `default` must not: the addresses beside the site, the ends of private networks, clouds' services. */
const notPublic =
  `192.168.4.255 192.168.6.0 10.0.0.1 10.255.255.254 172.16.0.0 172.31.255.255 100.64.0.0 100.127.255.255
  169.254.169.254 168.63.129.16 192.0.0.192`.split(/\s+/);
const barelyPublic = ["11.0.0.0", "172.15.255.255", "172.32.0.0", "100.128.0.0", "192.169.0.0"];

const lab = containerLab({ hosts: 3, containers: 2 });
const { sh, says } = lab;
const site = siteOf(lab, [internet, ...notPublic, ...barelyPublic]);
const [second, third] = [siteAddressOf("h2"), siteAddressOf("h3")];

const decided = decisionsOf(lab, "h1");
const connectGateway = (host: string) =>
  site.connect(host).then(() => sh(host, `ip route replace default via ${machine}`));
const announce = (host: string, network: string) => lab.client(host).call("PUT /v1/routes", { network });
const approve = (host: string, network: string) => lab.client("h1").call("PUT /v1/routes/approvals", { network, host });

const states = (host: string, network: string) =>
  soon(async () => {
    const { routes } = await lab.client(host).call("GET /v1/routes");
    return routes.flatMap((one) => (one.network === network ? `${one.host.name} ${one.state}` : [])).join(", ");
  });

/** The targets that answer. */
async function answering(from: string, targets: readonly string[]): Promise<readonly string[]> {
  const seen = await Promise.all(targets.map((target) => site.seenAs(from, target)));
  return targets.filter((_, at) => seen[at] !== undefined);
}

beforeAll(async () => {
  for (const host of ["h1", "h2", "h3"])
    await sh(host, "sysctl -w net.ipv4.ip_forward=0 net.ipv4.conf.all.rp_filter=2");
  for (const host of ["h2", "h3"]) {
    await connectGateway(host);
    await site.addDockersFirewall(host);
  }
  // As on a host with firewalld: connections of which it sees only one direction fail.
  await sh("h1", "iptables -A FORWARD -m conntrack --ctstate INVALID -j DROP");
});

test.each([
  ["fd00::/64", "only IPv4"],
  ["12.0.0.0/7", "Use default"],
  ["169.254.169.254/32", "reserved"],
  ["255.255.255.255/32", "reserved"],
  ["10.39.255.255/32", "the mesh range"],
  ["10.0.0.0/8", "the mesh range"],
])("%s cannot be routed: %s", (network, reason) => expect(announce("h2", network)).rejects.toThrow(reason));

test("a member's route counts only after an admin approved this network for this host", async () => {
  const approval = /weave route approve .*/.exec(await says("h2", `weave route add ${siteNetwork}`))?.[0] ?? "";
  await Promise.all([approve("h3", siteNetwork), approve("h2", "192.168.5.0/25")]);
  expect(await says("h2", approval)).toContain("not an admin");
  await states("h1", siteNetwork).toContain("h2 unapproved");
  expect(await sh("h1", "ip route show table all")).not.toContain(siteNetwork);
  expect(await decided(programOn("h1"), machine)).toContain(approval);
  await sh("h1", approval);
  await site.becomes("h1", machine, second);
  expect(await decided(programOn("h1"), machine)).toBe(`${second} > ${machine}:80`);
  expect(await sh("h1", "weave route ls")).toMatch(/192\.168\.5\.0\/24 +h2 +active/);
  await lab.client("h1").call("DELETE /v1/routes/approvals", { network: "192.168.5.0/25", host: "h2" });
});

test("a container that asks for it is routed, and stays off the internet while no host announces default", async () => {
  await sh("h1", `weave attach --route default --label app=web ${lab.pathOf("h1c1")}`);
  await site.becomes("h1c1", machine, second);
  expect(await site.seenAs("h1c2", machine)).toBeUndefined();
  expect(await decided(container(lab.address("h1c1")), machine)).toBe(`${second} > ${machine}:80`);
  expect(await decided(container(lab.address("h1c1")), internet)).toMatch(/^no_gateway.*no host announces/);
  expect(await decided(container(lab.address("h1c2")), machine)).toMatch(`label weave.route=${siteNetwork}`);
  const asking = `ip route replace default via 10.99.0.3; ip route get ${internet} from ${lab.address("h1c1")} iif weave`;
  expect(await says("h1", asking)).toContain("No route to host");
});

test("default takes the containers' traffic to all public addresses, and not the host's own", async () => {
  await announce("h2", "default");
  await approve("h2", "default");
  for (const target of [internet, ...barelyPublic]) await site.becomes("h1c1", target, second);
  expect(await decided(container(lab.address("h1c1")), internet)).toBe(`${second} > ${internet}:80`);
  expect(await sh("h1", `ip route get ${internet}`)).not.toContain("weave");
});

test("a gateway opens nothing else: no other network, no host, no control port, and no container to the site", async () => {
  const servers = ["h1", "h2", "h1c2"].map((member) => lab.start(member, process.execPath, "-e", addressServer, "80"));
  await Promise.all(servers.map((server) => server.printed("listening")));
  const [own, gateway, publicAddress] = [await lab.hostAddress("h1"), await lab.hostAddress("h2"), "198.51.100.2"];
  // The container chooses its next hop itself, and the site has a route to the mesh.
  await sh("h1c2", `ip route add default via ${gateway}`);
  await ipBatch([`route add 10.32.0.0/13 via ${second}`], site.netns());
  await site.becomes("h1c2", internet, second);
  for (const target of [...notPublic, `${machine}:6783`]) await site.becomes("h2", target, second);
  // The gateway's own address in the network is reachable like its neighbours. `default` does not lead to its public one.
  for (const from of ["h1", "h1c1"]) await site.becomes(from, second, own);
  await sh("h2", `ip address add ${publicAddress}/32 dev site`);
  const closed = [...notPublic, `${machine}:6783`, `${second}:6783`, publicAddress, "10.99.0.2", gateway];
  const probes = [
    answering("h1c2", closed),
    answering("h1c1", [own, "10.99.0.1"]),
    answering("site", [lab.address("h1c2")]),
  ];
  expect(await Promise.all(probes)).toEqual([[], [], []]);

  // `weave expose` opens the host at its address on the mesh, and at no other.
  await lab.client("h1").call("POST /v1/expose", {});
  await site.becomes("h1c1", own, lab.address("h1c1"));
  // As a pod whose gateway is its host.
  await sh("h1c2", `ip route replace default via ${own}`);
  await site.becomes("h1c2", machine, second);
  expect(await site.seenAs("h1c2", "10.99.0.1")).toBeUndefined();
});

test("a container with --route default does not leave by its own host, also without the routing rules", async () => {
  await lab.client("h1").call("POST /v1/gateway");
  await connectGateway("h1");
  await site.becomes("h1", internet, siteAddressOf("h1"));
  await site.becomes("h1c1", internet, second);
  // systemd-networkd deletes all others.
  expect(await sh("h1", "ip -d rule")).toMatch(/^(.* proto kernel *\n?)+$/);
  await lab.signal("h1", "SIGSTOP");
  const unruled = sh("h1", "ip rule del pref 6790").then(() => site.seenAs("h1c1", internet));
  try {
    expect(await unruled).toBeUndefined();
  } finally {
    await lab.signal("h1", "SIGCONT");
  }
  await site.becomes("h1c1", internet, second);
  await sh("h1", "ip link del site; weave hide");
});

test("a gateway is no router between its other networks, unless its owner makes it one", async () => {
  await ipBatch([`route add 10.99.0.1 via ${second}`], site.netns());
  await sh("h1", `ip route add ${machine}/32 via 10.99.0.2`);
  expect(await sh("h2", "iptables -P FORWARD ACCEPT; sysctl -n net.ipv4.ip_forward")).toBe("0");
  expect(await site.ping("10.99.0.1")).toBe(1);
  await sh("h2", "sysctl -w net.ipv4.ip_forward=1");
  await soon(() => site.ping("10.99.0.1")).toBe(0);
  await sh("h2", "iptables -P FORWARD DROP");
  await sh("h1", `ip route del ${machine}/32`);
  await site.becomes("h1", machine, second);
});

test("egress policies apply", async () => {
  await lab.apply(
    networkPolicy("default/site", { policyTypes: ["Egress"], egress: [{ to: [{ ipBlock: { cidr: siteNetwork } }] }] }),
  );
  await site.becomes("h1c1", machine, second);
  expect(await site.seenAs("h1c1", internet)).toBeUndefined();
  await sh("h1", "weave policy rm site");
  await site.becomes("h1c1", internet, second);
});

test("the gateway stays while routers restart", async () => {
  for (const network of [siteNetwork, "default"]) {
    await approve("h3", network);
    await announce("h3", network);
    await states("h1", network).toBe("h2 active, h3 standby");
  }
  await labKill(lab.name, "h2", "router");
  // For longer than a gateway may be silent.
  await sh("h1c1", `ping -c8 -i0.5 -w60 ${internet}`);
  await labKill(lab.name, "h1", "router");
  await site.becomes("h1c1", internet, second);
  await Promise.all(["h1", "h2"].map((host) => labStart(lab.name, host, { connected: true })));
  await states("h1", "default").toBe("h2 active, h3 standby");
  await site.becomes("h1c1", internet, second);
});

test("the second gateway takes over when the first one dies, and stays when that returns", async () => {
  const ping = lab.start("h1c1", "ping", "-D", "-n", "-i", "0.1", internet);
  const replies = () => Array.from(ping.stdout().matchAll(/^\[([\d.]+)\] \d+ bytes/gm), ([, time]) => Number(time));
  await ping.printed("bytes from");
  await labKill(lab.name, "h2", "host");
  await site.becomes("h1c1", internet, third);
  const count = replies().length;
  await soon(() => replies().length).toBeGreaterThan(count);
  await ping.stop();
  const gap = Math.max(...replies().map((time, at, all) => time - (all[at - 1] ?? time)));
  console.log(`the container got no reply for ${gap.toFixed(2)} s`);
  for (const from of ["h1c1", "h1"]) await site.becomes(from, machine, third);
  for (const network of [siteNetwork, "default"]) await states("h1", network).toBe("h3 active, h2 down");

  await labStart(lab.name, "h2");
  await connectGateway("h2");
  for (const host of ["h1", "h2"]) await states(host, "default").toBe("h3 active, h2 standby");
  await site.becomes("h1c1", internet, third);
  // h2 has its routes after the reboot.
  await sh("h3", "weave route rm default");
  await site.becomes("h1c1", internet, second);
});

test("nothing stays in the kernel after the last approval is revoked, or after a reset", async () => {
  const traces = (host: string) =>
    sh(host, "ip rule; ip route show table all; nft list chains; sysctl -a -r site.forwarding");
  const ofRoutes = /\b679[01]\b|chain routes\.|ipv4.conf.site.forwarding = 1/;
  expect(await traces("h3")).toContain("ipv4.conf.site.forwarding = 1");
  await sh("h3", "weave reset --force");
  expect(await traces("h3")).not.toMatch(ofRoutes);
  await sh("h1", `weave route revoke h3 ${siteNetwork}; weave detach ${lab.pathOf("h1c1")}`);
  for (const network of [siteNetwork, "default"])
    await lab.client("h1").call("DELETE /v1/routes/approvals", { network, host: "h2" });
  await lab.settled();
  expect(await traces("h1")).not.toMatch(ofRoutes);
  await soon(() => sh("h1c2", "dig +short @169.254.67.83 h1c2")).toBe(lab.address("h1c2"));
});
