/**
 * `weave route` with real packets, in a mesh. h1 is the admin and the client. h2 and h3 are gateways to one site, behind
 * which is "the internet". Each test builds on the ones before it.
 */
import { beforeAll, expect, test } from "vitest";
import { netnsOfName } from "../../host/netns.ts";
import { processesOf } from "../../weave-cli/lab/host-process.ts";
import { ipBatch } from "../../weave-cli/lab/ip-batch.ts";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { addressOf } from "./fast-path-lab.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { addressServer, machine, siteAddressOf, siteNetwork, siteOf } from "./site.ts";

const internet = "203.0.113.7";
const metadata = "169.254.169.254";
/** The gateways reach it, and do not announce it. */
const privateServer = "192.168.6.10";

const lab = meshLab({ hosts: 3, containers: 2 });
const site = siteOf(lab, [internet, metadata, privateServer]);
const [second, third] = [siteAddressOf("h2"), siteAddressOf("h3")];

async function connectGateway(host: string): Promise<void> {
  await site.connect(host);
  await lab.ok(host, "ip", "route", "replace", "default", "via", machine);
}

/** Attaches a container of h1 again, with more options. */
function attach(container: string, ...options: string[]): Promise<string> {
  const { netns } = lab.containers().find(({ name }) => name === container) ?? { netns: "" };
  return lab.ok("h1", "weave", "attach", ...options, netnsOfName(netns));
}

async function states(host: string, network: string): Promise<string> {
  const { routes } = await lab.client(host).call("GET /v1/routes");
  return routes.flatMap((one) => (one.network === network ? `${one.host.name} ${one.state}` : [])).join(", ");
}

function statesBecome(host: string, network: string, wanted: string): Promise<boolean> {
  return until(async () => (await states(host, network)) === wanted, { what: `${network} on ${host}: ${wanted}` });
}

beforeAll(async () => {
  for (const host of ["h1", "h2", "h3"])
    await lab.ok(host, "sysctl", "-w", "net.ipv4.ip_forward=0", "net.ipv4.conf.all.rp_filter=2");
  for (const host of ["h2", "h3"]) {
    await connectGateway(host);
    await site.addDockersFirewall(host);
  }
  // As on a host with firewalld: connections of which it sees only one direction fail.
  await lab.ok("h1", "iptables", "-A", "FORWARD", "-m", "conntrack", "--ctstate", "INVALID", "-j", "DROP");
});

test("refuses networks that cannot be routed, and says why", async () => {
  const add = (network: string) => lab.client("h2").call("PUT /v1/routes", { network });
  await expect(add("fd00::/64")).rejects.toThrow("only IPv4");
  await expect(add("128.0.0.0/1")).rejects.toThrow("Use default");
  await expect(add("169.254.169.254/32")).rejects.toThrow("reserved");
  await expect(add("10.0.0.0/8")).rejects.toThrow("the mesh's range");
});

test("uses a member's route only after an admin approved it", async () => {
  const { stderr } = await lab.exec("h2", "weave", "route", "add", siteNetwork);
  await statesBecome("h1", siteNetwork, "h2 unapproved");
  expect(await lab.ok("h1", "ip", "route", "show", "table", "all")).not.toContain(siteNetwork);

  const approve = /weave route approve .*/.exec(stderr)?.[0].split(" ") ?? [];
  expect((await lab.exec("h2", ...approve)).stderr).toContain("not an admin");
  await lab.ok("h1", ...approve);
  await site.becomes("h1", machine, second);
  expect(await lab.ok("h1", "weave", "route", "ls")).toMatch(/192\.168\.5\.0\/24 +h2 +active/);
});

test("routes a container that asks for it, and keeps it off the internet while no host announces default", async () => {
  await attach("h1c1", "--route", "default");
  await site.becomes("h1c1", machine, second);
  expect(await site.seenAs("h1c2", machine)).toBeUndefined();
  const asked = ["ip", "route", "get", internet, "from", lab.address("h1c1"), "iif", "weave"];
  await lab.ok("h1", "ip", "route", "replace", "default", "via", addressOf(lab, "h3"));
  expect((await lab.exec("h1", ...asked)).stderr).toContain("No route to host");
});

test("sends containers' traffic out through the host that announces default, and not the host's own", async () => {
  await lab.client("h2").call("PUT /v1/routes", { network: "default" });
  await lab.client("h1").call("PUT /v1/routes/approvals", { network: "default", host: "h2" });
  await site.becomes("h1c1", internet, second);
  expect(await lab.ok("h1", "ip", "route", "get", internet)).not.toContain("weave");
});

test("opens nothing else: no other network, no host, no control port, and no container to the site", async () => {
  const servers = ["h1", "h2", "h1c2"].map((member) => lab.start(member, process.execPath, "-e", addressServer, "80"));
  await Promise.all(servers.map((server) => server.printed("listening")));
  const [own, gateway] = [await lab.hostAddress("h1"), await lab.hostAddress("h2")];
  // The container chooses its next hop itself, and the site has a route to the mesh.
  await lab.ok("h1c2", "ip", "route", "add", "default", "via", gateway);
  await ipBatch([`route add 10.32.0.0/12 via ${second}`], site.netns());
  await site.becomes("h1c2", internet, second);
  for (const target of [privateServer, metadata, `${machine}:6783`]) await site.becomes("h2", target, second);
  // The gateway's own address in the network is reachable like its neighbours. `default` does not lead to its public one.
  await site.becomes("h1", second, own);
  await site.becomes("h1c1", second, own);
  const publicAddress = "198.51.100.2";
  await lab.ok("h2", "ip", "address", "add", `${publicAddress}/32`, "dev", "site");

  const closed = [
    ...[privateServer, metadata, `${machine}:6783`, `${second}:6783`, publicAddress, addressOf(lab, "h2"), gateway].map(
      (target) => ["h1c2", target],
    ),
    ...[own, addressOf(lab, "h1")].map((target) => ["h1c1", target]),
    ["site", lab.address("h1c2")],
  ] as [string, string][];
  const seen = await Promise.all(closed.map(async ([from, to]) => [from, to, await site.seenAs(from, to)]));
  expect(seen.filter(([, , address]) => address !== undefined)).toEqual([]);

  // `weave expose` opens the host at its address on the mesh, and at no other.
  const { addresses } = await lab.client("h1").call("POST /v1/expose", {});
  const exposed = addresses[0]?.split("/")[0] ?? "";
  await site.becomes("h1c1", exposed, lab.address("h1c1"));
  // As a pod whose gateway is its host.
  await lab.ok("h1c2", "ip", "route", "replace", "default", "via", exposed);
  await site.becomes("h1c2", machine, second);
  expect(await site.seenAs("h1c2", addressOf(lab, "h1"))).toBeUndefined();
  await lab.client("h1").call("POST /v1/hide", {});
  await Promise.all(servers.map((server) => server.stop()));
});

test("keeps a container with --route default from leaving by its own host, also without the routing rules", async () => {
  await lab.client("h1").call("POST /v1/gateway");
  await lab.client("h1").call("POST /v1/expose", {});
  await connectGateway("h1");
  await site.becomes("h1", internet, siteAddressOf("h1"));
  await site.becomes("h1c1", internet, second);
  const rules: { protocol: string }[] = JSON.parse(await lab.ok("h1", "ip", "-d", "-j", "rule"));
  // systemd-networkd deletes all others.
  expect(rules.filter(({ protocol }) => protocol !== "kernel")).toEqual([]);

  const [router] = await processesOf(hostNamed(await readLab(lab.name), "h1"), "router");
  process.kill(router?.pid ?? Number.NaN, "SIGSTOP");
  try {
    await lab.ok("h1", "ip", "rule", "del", "pref", "6790");
    expect(await site.seenAs("h1c1", internet)).toBeUndefined();
  } finally {
    process.kill(router?.pid ?? Number.NaN, "SIGCONT");
  }
  await site.becomes("h1c1", internet, second);
  await lab.ok("h1", "ip", "link", "del", "site");
  await lab.client("h1").call("POST /v1/hide", {});
});

test("does not make a gateway a router between its other networks, unless its owner does", async () => {
  // The site sends to h1 through h2.
  await ipBatch([`route add ${addressOf(lab, "h1")} via ${second}`], site.netns());
  await lab.ok("h1", "ip", "route", "add", `${machine}/32`, "via", addressOf(lab, "h2"));
  await lab.ok("h2", "iptables", "-P", "FORWARD", "ACCEPT");
  const isRouted = async () => (await site.ping(addressOf(lab, "h1"))) === 0;
  expect(await isRouted()).toBe(false);
  expect(await lab.ok("h2", "sysctl", "-n", "net.ipv4.ip_forward")).toMatch(/^0/);

  await lab.ok("h2", "sysctl", "-w", "net.ipv4.ip_forward=1");
  await until(isRouted, { what: "h2 to forward for its owner" });
  await lab.ok("h2", "iptables", "-P", "FORWARD", "DROP");
  await lab.ok("h1", "ip", "route", "del", `${machine}/32`);
  await site.becomes("h1", machine, second);
});

test("applies egress policies", async () => {
  await attach("h1c1", "--label", "app=web");
  const egress = [{ to: [{ ipBlock: { cidr: siteNetwork } }] }];
  const spec = { podSelector: {}, policyTypes: ["Egress"], egress };
  const policy = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { name: "site" }, spec };
  await lab.client("h1").call("POST /v1/policy/objects", { manifests: [policy] });
  await until(async () => (await site.seenAs("h1c1", internet)) === undefined, { what: "the policy" });
  await site.becomes("h1c1", machine, second);
  expect(await site.seenAs("h1c1", internet)).toBeUndefined();
  await lab.client("h1").call("DELETE /v1/policy/objects/{namespace}/{name}", { namespace: "default", name: "site" });
  await site.becomes("h1c1", internet, second);
});

test("keeps the gateway while routers restart", async () => {
  for (const network of [siteNetwork, "default"]) {
    await lab.client("h1").call("PUT /v1/routes/approvals", { network, host: "h3" });
    await lab.client("h3").call("PUT /v1/routes", { network });
    await statesBecome("h1", network, "h2 active, h3 standby");
  }
  await labKill(lab.name, "h2", "router");
  // For longer than a gateway may be silent.
  await lab.ok("h1c1", "ping", "-c", "8", "-i", "0.5", "-w", "60", internet);
  await site.becomes("h1c1", internet, second);

  await labKill(lab.name, "h1", "router");
  await site.becomes("h1c1", internet, second);
  await Promise.all(["h1", "h2"].map((host) => labStart(lab.name, host)));
  await statesBecome("h1", "default", "h2 active, h3 standby");
  await site.becomes("h1c1", internet, second);
});

test("continues through the second gateway when the first one dies, and stays there when it returns", async () => {
  const ping = lab.start("h1c1", "ping", "-D", "-n", "-i", "0.1", internet);
  const replies = () => Array.from(ping.stdout().matchAll(/^\[([\d.]+)\] \d+ bytes/gm), ([, time]) => Number(time));
  await ping.printed("bytes from");
  await labKill(lab.name, "h2", "host");
  await site.becomes("h1c1", internet, third);
  const count = replies().length;
  await until(async () => replies().length > count, { what: "a reply through h3" });
  await ping.stop();
  const gap = Math.max(...replies().map((time, at, all) => time - (all[at - 1] ?? time)));
  console.log(`the container got no reply for ${gap.toFixed(2)} s`);
  for (const from of ["h1c1", "h1"]) await site.becomes(from, machine, third);
  for (const network of [siteNetwork, "default"]) await statesBecome("h1", network, "h3 active, h2 down");

  await labStart(lab.name, "h2");
  await connectGateway("h2");
  for (const host of ["h1", "h2"]) await statesBecome(host, "default", "h3 active, h2 standby");
  await site.becomes("h1c1", internet, third);

  // h2 has its routes after the reboot.
  await lab.ok("h3", "weave", "route", "rm", "default");
  await site.becomes("h1c1", internet, second);
});

test("leaves nothing in the kernel after the last route, or after a reset", async () => {
  const traces = async (host: string) => {
    const shown = await lab.ok(host, "sh", "-c", "ip rule; ip route show table all; ip address; nft list tables");
    return shown.split("\n").filter((line) => /\b679[01]\b|weave_routes/.test(line));
  };
  expect(await traces("h3")).not.toEqual([]);
  const forwarding = () => lab.ok("h3", "sysctl", "-n", "net.ipv4.conf.site.forwarding");
  expect(await forwarding()).toMatch(/^1/);
  await lab.ok("h3", "weave", "reset", "--force");
  expect(await forwarding()).toMatch(/^0/);
  expect(await traces("h3")).toEqual([]);

  await lab.ok("h1", "weave", "route", "revoke", siteNetwork, "h3");
  for (const network of [siteNetwork, "default"])
    await lab.client("h1").call("DELETE /v1/routes/approvals", { network, host: "h2" });
  await lab.ok("h1", "weave", "detach", netnsOfName(lab.containers()[0]?.netns ?? ""));
  await until(async () => (await traces("h1")).length === 0, { what: "h1 to remove its routes" });
  await until(async () => (await lab.exec("h1c2", "dig", "+short", "@169.254.67.83", "h1c2")).stdout.includes("10."), {
    what: "the DNS server to answer",
  });
});
