/**
 * The rules that close ports, open the gate and separate networks, with real packets that differ in one field. Needs root.
 * Each test sends all its packets at once, and a table of its own notes which of them have passed.
 */
import { expect, test } from "vitest";
import { testVariants } from "../base/testing/variants.ts";
import { closedPortsState } from "../features/containers/closed-ports.ts";
import type { EndpointRow } from "../features/containers/endpoint-row.ts";
import { rowOf } from "../features/containers/testing/memory-mesh.ts";
import { isolationState } from "../features/networks/network-isolation.ts";
import { publishedConnections } from "../features/publish/forwarding-rules.ts";
import { parsePorts } from "../features/publish/ports.ts";
import { attachmentPhases, isClosed, namePrefix } from "../host/containers/attachment.ts";
import { acceptedMark, linkLocalAddress } from "../host/devices/bridge.ts";
import { bridgeOf, clientDevice, egressBridge } from "../host/devices/network-devices.ts";
import { frameMaker } from "../host/testing/frame-maker.ts";
import { type ScratchNamespace, scratchNamespace } from "../host/testing/scratch-namespace.ts";
import { filteredAddresses } from "../router/network/gate.ts";

const hostMac = "02:00:00:00:00:01";
const everyone = "ff:ff:ff:ff:ff:ff";
/** A frame's source MAC says which one it is. */
const macOf = (number: number) => `02:00:00:00:01:${number.toString(16).padStart(2, "0")}`;
/** Creates a link whose other end has this number, and takes part in nothing. */
const link = (name: string, number: number, more = "") =>
  `ip link add ${name} up address ${hostMac} ${more} type veth peer peer${number}; ip link set peer${number} up`;

/** The chains `observers` add a frame's MAC and a word to the set `passed`. */
const note = (word: string) => `add @passed { ether saddr . ${word} }`;

/**
 * Sends frames, each a Python expression, into the links with their numbers. Returns a function that tells whether an observer noted
 * a frame with an interface's name.
 */
async function send(
  host: ScratchNamespace,
  family: string,
  observers: string,
  frames: readonly (readonly [link: number, frame: string])[],
) {
  const table = `table ${family} test {
    set arrived { type ether_addr; flags dynamic; }
    set passed { type ether_addr . ifname; flags dynamic; }
    chain first { type filter hook prerouting priority -1000; add @arrived { ether saddr }; }
    ${observers}
  }`;
  expect((await host.run("nft", table)).stderr).toBe("");
  const sends = frames.map(
    ([number, frame], at) => `own = mac("${macOf(at)}"); raw.sendto(${frame}, ("peer${number}", 0))`,
  );
  expect((await host.run("python3", "-c", [frameMaker.replace("ethwe", "peer0"), ...sends].join("\n"))).stderr).toBe(
    "",
  );
  const listed = async (set: string) => (await host.run("nft", `list set ${family} test ${set}`)).stdout;
  // The kernel takes a frame through all its hooks in one go.
  await expect
    .poll(async () => (await listed("arrived")).match(/02:00:00:00:01:/g)?.length, { timeout: 10_000 })
    .toBe(frames.length);
  const passed = await listed("passed");
  return (frame: number, name: string) => passed.includes(`${macOf(frame)} . "${name}"`);
}

async function setUp(host: ScratchNamespace, commands: readonly string[]): Promise<void> {
  const quiet =
    "sysctl -qw net.ipv6.conf.default.disable_ipv6=1 net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0";
  expect((await host.run("sh", "-ec", [quiet, ...commands].join("\n"))).stderr).toBe("");
}

test("a closed port passes only the reports of multicast groups, in both directions", async () => {
  await using host = await scratchNamespace("h");
  const ports = ["closed", "open", "other"];
  await setUp(host, [
    "ip link add weave up type bridge mcast_snooping 0",
    ...ports.map((name, at) => link(name, at, "master weave")),
  ]);
  const rows = ports.map(
    (hostInterface) =>
      ({
        hostInterface,
        runtime: { kind: "podman" },
        phase: hostInterface === "closed" ? "plugged" : "open",
      }) as EndpointRow,
  );
  for (const table of closedPortsState(rows).tables ?? []) await host.kernel.tables.write(table, undefined);

  const v4 = (target: string, protocol: number) =>
    `ipv4("${everyone}", "10.32.0.2", "${target}", ${protocol}, bytes(8))`;
  const v6 = (target: string, type: number) =>
    `ipv6("${everyone}", "fe80::2", "${target}", 58, bytes([${type}]) + bytes(23))`;
  const packets = {
    "IGMP to a group": v4("224.0.0.22", 2),
    "IGMP to a container": v4("10.32.0.3", 2),
    "UDP to a group": v4("224.0.0.22", 17),
    "MLD to a group": v6("ff02::16", 143),
    "MLD to a container": v6("fe80::3", 143),
    "echo to a group": v6("ff02::16", 128),
  };
  const frames = Object.values(packets).flatMap((frame) => [0, 1].map((from) => [from, frame] as const));
  const passed = await send(
    host,
    "bridge",
    `chain last { type filter hook postrouting priority 0; ${note("oifname")}; }`,
    frames,
  );
  const reaching = (from: number, to: string) => Object.keys(packets).filter((_, at) => passed(2 * at + from, to));
  expect(reaching(0, "other")).toEqual(["IGMP to a group", "MLD to a group"]);
  expect(reaching(1, "closed")).toEqual(["IGMP to a group", "MLD to a group"]);
  expect(reaching(1, "other")).toEqual(Object.keys(packets));
});

test("the gate's mark goes to the frames of weave's ports and LAN ports, and to no others", async () => {
  await using host = await scratchNamespace("h");
  const ours = { [`${namePrefix}1`]: "weave", "weave-tap": "weave", lan: "weave", egress: "docker0" };
  const ports = Object.entries({ ...ours, foreign: "docker0" });
  await setUp(host, [
    ...["weave", "docker0"].map((bridge) => `ip link add ${bridge} up type bridge`),
    ...ports.map(([name, bridge], at) => link(name, at, `master ${bridge}`)),
  ]);
  const gate = host.kernel.gate;
  await gate.open();
  await gate.update(["egress"]);

  const ifMarked = `priority 2147483647; meta mark & ${acceptedMark} != 0`;
  const observers = `chain in { type filter hook input ${ifMarked} ${note("iifname")}; meta mark set 0; }
    chain out { type filter hook postrouting ${ifMarked} ${note("oifname")}; meta mark set 0; }`;
  const passed = await send(
    host,
    "bridge",
    observers,
    ports.map((_, at) => [at, `frame("${everyone}", b"\\x88\\xb5", bytes(46))`]),
  );
  const names = ports.map(([name]) => name);
  expect(names.filter((name, at) => passed(at, name))).toEqual(Object.keys(ours));
  expect(names.filter((name, at) => names.some((_, from) => from !== at && passed(from, name)))).toEqual(
    Object.keys(ours),
  );
});

test.each([true, false])(
  "a host forwards nothing from one network into another (with Docker: %s)",
  async (hasDocker) => {
    await using host = await scratchNamespace("h");
    // The rules know a bridge only by its name. Link number N has the subnet 10.0.N.0/24.
    const links = {
      default: bridgeOf(0),
      back: bridgeOf(7),
      client: clientDevice,
      docker: egressBridge,
      uplink: "eth0",
    };
    const names = Object.keys(links);
    await setUp(host, [
      ...Object.values(links).flatMap((name, at) => [
        link(name, at),
        `ip addr add 10.0.${at}.1/24 dev ${name}; ip neigh add 10.0.${at}.3 lladdr 02:00:00:00:00:03 dev ${name}`,
      ]),
      `sysctl -qw net.ipv4.ip_forward=1; ip link set lo up; ip addr add ${linkLocalAddress} dev lo`,
      // A published port of a container on each link.
      `nft 'table ip nat { chain in { type nat hook prerouting priority -100; ${names.map((_, at) => `udp dport ${8_000 + at} dnat to 10.0.${at}.3`).join("; ")}; }; }'`,
    ]);
    // `weave publish` forwards the host's public address 10.0.4.1 to the container on the default network.
    const publication = { network: "weave", name: "web", ...parsePorts("8000/udp"), masquerade: false, boundTo: null };
    const clients = { excluded: ["10.0.0.0/22"], ofGateway: [["weave", "10.0.0.2"] as const] };
    const publicPort = publishedConnections([{ ...publication, target: "10.0.0.3" }], clients);
    for (const table of isolationState([0, 7], hasDocker, publicPort).tables ?? [])
      await host.kernel.tables.write(table, undefined);

    const datagram = (from: number, target: string, port = 9, source = `10.0.${from}.2`) =>
      [from, `ipv4("${hostMac}", "${source}", "${target}", 17, udp(999, ${port}))`] as const;
    const pairs = names.flatMap((_, from) => names.map((__, to) => [from, to] as const));
    const packets = [
      ...pairs.map(([from, to]) => [`${names[from]} > ${names[to]}`, datagram(from, `10.0.${to}.3`)] as const),
      ["back > published on docker", datagram(1, "10.0.1.1", 8_003)],
      ["back > published on default", datagram(1, "10.0.1.1", 8_000)],
      ["back > public port on default", datagram(1, "10.0.4.1", 8_000)],
      ["default > public address, another program's port on back", datagram(0, "10.0.4.1", 8_001)],
      ["query", datagram(3, linkLocalAddress, 53)],
      ["query with a forged source", datagram(3, linkLocalAddress, 53, "10.0.1.2")],
      ["other packet with a forged source", datagram(3, "10.0.3.1", 53, "10.0.1.2")],
    ] as const;
    const observers = ["forward", "input"].map(
      (hook) => `chain at_${hook} { type filter hook ${hook} priority 100; ${note("iifname")}; }`,
    );
    const passed = await send(
      host,
      "inet",
      observers.join("\n"),
      packets.map(([, frame]) => frame),
    );
    const dropped = packets
      .filter(([, [from]], at) => !passed(at, Object.values(links)[from] ?? ""))
      .map(([name]) => name);
    expect(dropped).toEqual([
      "default > back",
      "default > docker",
      "back > default",
      "back > client",
      "back > docker",
      "client > back",
      "client > client",
      "client > docker",
      "docker > default",
      "docker > back",
      "docker > client",
      ...(hasDocker ? [] : ["back > published on docker"]),
      "back > published on default",
      "default > public address, another program's port on back",
      "query with a forged source",
    ]);
  },
);

test("a host without a separate network and without a closed port has no chains for them", () => {
  expect(isolationState([0], true).tables).toMatchObject([{ chains: [] }]);
  expect(closedPortsState([]).tables).toMatchObject([{ chains: [] }]);
});

testVariants(
  "after a time without rules, the router leaves the host's own connections alone",
  ({ address, allowed }: { address: string; allowed: readonly string[] }) => {
    const egressInterface = { addresses: ["172.17.0.2"] } as unknown as EndpointRow["egressInterface"];
    return filteredAddresses(
      [rowOf("web", "10.99.0.1", { allowed, egressInterface } as EndpointRow)],
      ["10.32.0.0/13"],
    )(address);
  },
  { address: "192.0.2.1", allowed: [] },
  false,
  [
    ["address", "10.32.0.9", true],
    ["address", "10.99.0.1", true],
    ["address", "172.17.0.2", true],
    ["address", "fe80::1", true],
    ["allowed", ["192.0.2.0/24"], true],
    ["allowed", ["0.0.0.0/0"], false],
  ],
);

test("a port of Docker or podman is closed in each phase but one, and no other port needs the rule", () => {
  const closedPhasesOf = (kind: string | undefined) =>
    attachmentPhases.filter((phase) => isClosed({ phase, runtime: kind && { kind } } as EndpointRow));
  const allButOpen = ["allocated", "plugged", "enforced", "leaving"];
  expect(["docker", "podman", "cni", undefined].map(closedPhasesOf)).toEqual([allButOpen, allButOpen, [], []]);
});
