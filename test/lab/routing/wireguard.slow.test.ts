/**
 * A laptop with real WireGuard uses the routes of its host, as in docs/guides/wireguard.md. h1 is the admin and the gateway to a site, and
 * h2 is the server that the laptop dials. Each test builds on the ones before it.
 */
import { readFileSync } from "node:fs";
import { beforeAll, expect, test } from "vitest";
import { containerLab, type Member, soon } from "../support/container-lab.ts";
import { machine, siteAddressOf, siteNetwork, siteOf } from "../support/topologies/site.ts";
import { unpacked } from "../support/unpacked.ts";

const [neighbour, beyond] = ["192.168.5.11", "192.168.6.10"];
const lab = containerLab({ hosts: 2, containers: 0 });
const site = siteOf(lab, [neighbour, beyond]);
const { sh } = lab;
const wg = `${unpacked}/usr/bin/wg`;
const gateway = siteAddressOf("h1");
let laptop: Member;
let tunnel: string;

/** Connects a new laptop to a host. Returns the laptop, and the name of the host's WireGuard interface. */
async function dial(host: string): Promise<readonly [Member, string]> {
  const pod = { ...(await lab.newPod()), host };
  // wireguard-go names its control socket after the interface, in a folder that other tests may share.
  const [own, theirs] = [`wg${host}s${process.pid}`, `wg${host}l${process.pid}`];
  const inLaptop = `nsenter --net=${pod.path}`;
  // Polling with `wg show` could end the daemon: `wg` deletes a socket that is bound but does not listen yet.
  const daemon = ["env", "LOG_LEVEL=verbose", `${unpacked}/usr/bin/wireguard-go`, "-f"];
  await lab.start(host, ...daemon, own).printed("UAPI listener started");
  await lab.start(pod, ...daemon, theirs).printed("UAPI listener started");
  await sh(
    host,
    `cd ${lab.directory}; umask 077; ${wg} genkey >server.key; ${wg} genkey >laptop.key
    ip link add cable type veth peer eth0 netns ${pod.name}; ip address add 198.51.100.1/24 dev cable; ip link set cable up
    ${wg} set ${own} listen-port 51820 private-key server.key peer $(${wg} pubkey <laptop.key) allowed-ips 10.98.0.2/32
    ${wg} set ${theirs} private-key laptop.key peer $(${wg} pubkey <server.key) endpoint 198.51.100.1:51820 allowed-ips 0.0.0.0/0
    ip address add 10.98.0.1/24 dev ${own}; ip link set ${own} up
    ${inLaptop} sh -ec 'ip address add 198.51.100.2/24 dev eth0; ip link set eth0 up
      ip address add 10.98.0.2/32 dev ${theirs}; ip link set ${theirs} up; ip route add default dev ${theirs}'`,
  );
  return [pod, own];
}

/** The address that the server at `target` sees. Empty: no answer. */
const seenAs = (target: string, from = laptop) =>
  lab.says(from, `curl -s --noproxy '*' --connect-timeout 1 -m 10 http://${target}/`);

beforeAll(async () => {
  for (const host of ["h1", "h2"]) await sh(host, "sysctl -w net.ipv4.ip_forward=0");
  await site.connect("h1");
  await sh("h1", `ip route add 192.168.6.0/24 via ${machine}; weave route add ${siteNetwork}`);
  await sh("h1", `weave route approve h1 ${siteNetwork} --name printer=${machine}`);
  [laptop, tunnel] = await dial("h2");
});

test("the laptop finds and reaches the printer after weave expose --from", async () => {
  await site.becomes("h2", machine, gateway);
  await lab.reaches(laptop, "10.98.0.1");
  expect(await seenAs(machine)).toBe("");
  await sh("h2", `weave expose --from ${tunnel}`);
  await soon(() => seenAs(machine)).toBe(gateway);
  const server = await lab.hostAddress("h2");
  await lab.settled();
  expect(await sh(laptop, `dig +short @${server} printer.weave.internal`)).toBe(machine);
});

test("a route counts for the laptop only while it is approved", async () => {
  await sh("h1", "weave route add 192.168.6.0/24");
  await soon(() => seenAs(beyond)).toBe(gateway);
  await sh("h1", "weave route revoke h1 192.168.6.0/24");
  await lab.settled();
  expect(await sh("h2", "weave route ls")).toContain("unapproved");
  expect(await seenAs(beyond)).toBe("");
  expect(await seenAs(machine)).toBe(gateway);
});

test("the laptop of a confined host reaches only the machines that the host may use", async () => {
  await soon(() => seenAs(neighbour)).toBe(gateway);
  await sh("h1", "weave host confine h2 weave");
  await lab.settled();
  expect(await seenAs(machine)).toBe("");
  await sh("h1", `weave route approve --use h2 ${machine}/32`);
  await soon(() => seenAs(machine)).toBe(gateway);
  expect(await seenAs(neighbour)).toBe("");
  await sh("h2", "weave hide");
  expect(await seenAs(machine)).toBe("");
});

test("the guide's line lets a laptop of the gateway itself into the site", async () => {
  const [visitor, device] = await dial("h1");
  await sh("h1", `weave expose --from ${device}`);
  const guide = readFileSync(new URL("../../../docs/guides/wireguard.md", import.meta.url), "utf8");
  const line = /^PostUp = (.*)$/m.exec(guide)?.[1] ?? "false";
  await sh("h1", line.replaceAll("wg0", device).replace("10.99.0.0", "10.98.0.0"));
  await soon(() => seenAs(machine, visitor)).toBe(gateway);
});
