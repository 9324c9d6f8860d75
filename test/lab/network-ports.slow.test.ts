/**
 * The devices of a separate network under real routers, on a trusted underlay, where the kernel carries it by VXLAN. h1c2 and h2c2 are
 * in the network; h3 does not have it. The tests build on each other. datapath.test.ts has the sleeve.
 */
import { beforeAll, expect, test } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import { numberOf } from "../../features/networks/network.ts";
import { bridgeOf, tapOf, vxlanDevicesOf } from "../../host/network-devices.ts";
import { pathBecomes } from "./fast-path-lab.ts";
import { meshLab, trustedUnderlay, until } from "./mesh-lab.ts";
import { startPing, stopPings } from "./ping-stream.ts";

const lab = meshLab({ hosts: 3, containers: 2, words: [trustedUnderlay] });
const network = numberOf("db");
const vxlan = vxlanDevicesOf(network).IPv4;
const joined = new Map<string, ContainerView>();
const addressOf = (container: string) => joined.get(container)?.addresses[0]?.split("/")[0] ?? "";
const netnsOf = (container: string) => lab.containers().find(({ name }) => name === container)?.netns ?? "";

async function join(host: string): Promise<void> {
  await until(async () => (await lab.ok(host, "weave", "network", "ls")).includes("db"), { what: `db on ${host}` });
  const words = ["attach", "--network=db", "--interface=db0", netnsOf(`${host}c2`)];
  joined.set(`${host}c2`, await lab.json<ContainerView>(host, ...words));
}

async function sentBy(host: string, device: string): Promise<number> {
  const { stdout } = await lab.exec(host, "ip", "-j", "-s", "link", "show", "dev", device);
  return (JSON.parse(stdout || "[]") as { stats64: { tx: { packets: number } } }[])[0]?.stats64.tx.packets ?? 0;
}

/** Waits until ten pings from h2 to h1 and their answers take the network's VXLAN devices. */
function kernelCarries(): Promise<boolean> {
  const sent = () => Promise.all(["h1", "h2"].map((host) => sentBy(host, vxlan)));
  const carries = async () => {
    const before = await sent();
    const { stdout } = await lab.exec("h2c2", "ping", "-c10", "-i0.01", "-W1", addressOf("h1c2"));
    return stdout.includes(" 10 received") && (await sent()).every((now, at) => now - (before[at] as number) >= 10);
  };
  return until(carries, { what: "VXLAN to carry the network in both directions", timeoutMs: 90_000 });
}

async function devicesOn(host: string): Promise<readonly string[]> {
  const links = JSON.parse(await lab.ok(host, "ip", "-j", "link")) as { ifname: string }[];
  return links.map(({ ifname }) => ifname).filter((name) => name.endsWith(tapOf(network).slice(-4)));
}

beforeAll(async () => {
  await lab.ok("h1", "weave", "network", "create", "db");
  for (const host of ["h1", "h2"]) await lab.ok(host, "weave", "detach", netnsOf(`${host}c2`));
  await lab.ok("h1c1", "ping", "-c1", "-w30", lab.address("h2c1"));
  await pathBecomes(lab, "fast", ["h1", "h2"], ["h2", "h1"]);
});

test("takes VXLAN in both directions", async () => {
  await join("h1");
  await join("h2");
  await kernelCarries();
  expect(await devicesOn("h3")).toEqual([]);
});

test("keeps a frame in its network when its MAC is known in another one", async () => {
  const macOf = async (container: string, device: string) =>
    (JSON.parse(await lab.ok(container, "ip", "-j", "link", "show", device)) as { address: string }[])[0]?.address ??
    "";
  const requestsAt = async (container: string) =>
    Number(/IcmpInEchos\s+(\d+)/.exec(await lab.ok(container, "nstat", "-asz", "IcmpInEchos"))?.[1]);
  const pairs = [
    { from: "h1c2", by: "db0", to: "h2c1", address: lab.address("h2c1"), mac: await macOf("h2c1", "ethwe") },
    { from: "h1c1", by: "ethwe", to: "h2c2", address: addressOf("h2c2"), mac: await macOf("h2c2", "db0") },
  ];
  for (const { from, by, to, address, mac } of pairs) {
    const before = await requestsAt(to);
    await lab.ok(from, "ip", "route", "add", address, "dev", by);
    await lab.ok(from, "ip", "neighbour", "replace", address, "lladdr", mac, "dev", by);
    expect((await lab.exec(from, "ping", "-c3", "-i0.01", "-W0.2", address)).stdout).toContain("3 packets transmitted");
    expect(await requestsAt(to), `${from} to ${to}`).toBe(before);
  }
});

test("loses nothing while the router restarts", async () => {
  const pings = await startPing({ ...lab, address: addressOf }, "h2c2", "h1c2");
  await lab.lab("kill", "h1");
  await lab.lab("start", "h1");
  await pathBecomes(lab, "fast", ["h1", "h2"]);
  await kernelCarries();
  expect((await stopPings([pings]))[0]?.lost).toEqual([]);
});

test("gives the TAP device to the next datapath process", async () => {
  await lab.lab("kill", "h1", "--datapath");
  // ARP takes the sleeve.
  await lab.ok("h2c2", "ip", "neighbour", "flush", "all");
  await kernelCarries();
});

test("restores devices that another program deleted", async () => {
  await lab.ok("h1", "sh", "-ec", `ip link del ${vxlan}; ip link del ${tapOf(network)}`);
  await lab.ok("h2c2", "ip", "neighbour", "flush", "all");
  await kernelCarries();
});

test("removes devices and rules with the last container, and creates them again", async () => {
  expect(await devicesOn("h2")).toEqual(expect.arrayContaining([bridgeOf(network), tapOf(network), vxlan]));
  await lab.ok("h2", "weave", "detach", netnsOf("h2c2"));
  await expect.poll(() => devicesOn("h2"), { timeout: 60_000 }).toEqual([]);
  expect(await lab.ok("h2", "nft", "list", "table", "netdev", "weave_fast_path")).not.toContain(`_${network} `);
  await join("h2");
  await kernelCarries();
});

test("leaves nothing after weave reset", async () => {
  await lab.ok("h2", "weave", "reset", "--force");
  expect(await devicesOn("h2")).toEqual([]);
});
