/**
 * The same hostile frames (hostile-frames.py) go into every entrance of the mesh, and none may reach the container h1c1. Each
 * entrance also gets an honest frame, which must arrive. **Add every new entrance to a table here.**
 *
 * A frame forges a container that only this entrance can protect: for a container, a device or a stranger it is one on the host
 * that they enter, from which h1 would accept the frame.
 */
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { ipOf } from "../../base/ip.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { ipBatch } from "../../weave-cli/lab/ip-batch.ts";
import { addressOf, netnsOf, peerOf } from "./fast-path-lab.ts";
import { sendDatagram } from "./forged-datagram.ts";
import { type Device, lanLab } from "./lan-lab.ts";
import { type LabProgram, type MeshLab, meshLab, programOf, trustedUnderlay, until } from "./mesh-lab.ts";
import { carrierBecomes } from "./segments.ts";
import { capture, macOf } from "./tap-capture.ts";

const frames = fileURLToPath(new URL("hostile-frames.py", import.meta.url));

interface Identity {
  readonly mac: string;
  readonly ipv4: string;
  readonly ipv6: string;
}

interface Attack {
  /** Starts a program where the attacker is. */
  start(...command: string[]): LabProgram;
  readonly device: string;
  /** The addresses that the attacker may use. */
  readonly own: Identity;
  /** The container whose addresses it forges. */
  readonly forged: string;
  /** The MAC to which it sends; absent: the victim's. */
  readonly nextHop?: string;
}

async function identityOf(lab: MeshLab, container: string): Promise<Identity> {
  // A routed mesh gives no IPv6 addresses.
  const ipv6 =
    lab.containers().find(({ name }) => name === container)?.ipv6[0] ?? `fd00::${container[1]}:${container[3]}`;
  return { mac: await macOf(lab, container, "ethwe"), ipv4: lab.address(container), ipv6 };
}

/** The host's first container attacks, and forges its second one. */
async function byContainer(lab: MeshLab, host: string): Promise<Attack> {
  const own = await identityOf(lab, `${host}c1`);
  return { start: (...command) => lab.start(`${host}c1`, ...command), device: "ethwe", own, forged: `${host}c2` };
}

/** Root on the host writes behind its bridge's rules. */
async function byMember(lab: MeshLab, host: string): Promise<Attack> {
  const own = await identityOf(lab, `${host}c1`);
  return { start: (...command) => lab.start(host, ...command), device: "weave-tap", own, forged: "h3c2" };
}

/** A container on a bridge of the host that has Docker's name, with the address 172.17.0.2. */
function dockersBridge(lab: MeshLab, host: string) {
  let container: ScratchNamespace;
  beforeAll(async () => {
    container = await scratchNamespace("docker");
    const veth = `link add name vethdocker up master docker0 type veth peer name eth0 netns ${container.path}`;
    const addresses = ["172.17.0.1/16 dev docker0", "fd17::1/64 dev docker0 nodad"].map((one) => `address add ${one}`);
    await ipBatch(["link add name docker0 up type bridge", ...addresses, veth], netnsOf(lab, host));
    const inside = ["link set dev eth0 address 02:42:ac:11:00:02 up", "address add 172.17.0.2/16 dev eth0"];
    await ipBatch([...inside, "route add default via 172.17.0.1"], container.path);
  });
  afterAll(() => container[Symbol.asyncDispose]());
  return {
    run: (program: string, ...args: string[]) => container.run(program, ...args),
    pings: async (address: string) => (await container.run("ping", "-c1", "-W1", address)).status === 0,
    attack: async (): Promise<Attack> => ({
      start: (...command) => programOf(spawn("nsenter", [`--net=${container.path}`, ...command]), "the container"),
      device: "eth0",
      own: { mac: "02:42:ac:11:00:02", ipv4: "172.17.0.2", ipv6: "fd17::2" },
      forged: `${host}c2`,
      nextHop: await macOf(lab, host, "docker0"),
    }),
  };
}

/** The names of the hostile frames that reach h1c1. */
async function arrivals(lab: MeshLab, entrance: string, attack: Attack): Promise<readonly string[]> {
  const [victim, forged] = [await identityOf(lab, "h1c1"), await identityOf(lab, attack.forged)];
  const isFlood = attack.nextHop === broadcast;
  const watch = lab.start("h1c1", "python3", frames, "watch");
  onTestFinished(() => watch.stop());
  await watch.printed("ready");
  const request = {
    entrance,
    device: attack.device,
    own: attack.own,
    forged: { ...forged, linkLocal: linkLocalOfMac(forged.mac) },
    victim: { ...(isFlood ? { ipv4: "255.255.255.255", ipv6: "ff02::1" } : victim), asked: victim.ipv4 },
    nextHop: attack.nextHop ?? victim.mac,
  };
  const sender = attack.start("python3", frames, "send", JSON.stringify(request));
  onTestFinished(() => sender.stop());
  const arrived = () =>
    Array.from(watch.stdout().matchAll(new RegExp(`^${entrance}/(.*)\t(.*)\n`, "gm")), ([, name, mac]) => ({
      name,
      mac,
    }));
  await until(async () => sender.stderr() !== "" || arrived().filter(({ name }) => name === "honest").length >= 5, {
    what: `honest frames by the entrance "${entrance}"`,
  });
  expect(sender.stderr()).toBe("");
  // A host that routes a packet gives it its own MAC.
  const hostile = arrived().filter(({ name, mac }) => name !== "honest" && (name !== "MAC" || mac === forged.mac));
  return [...new Set(hostile.map(({ name = "" }) => name))];
}

/** One datagram to each address, at the ports from 7000 on. */
const sendToEach = `
import socket, sys
for at, address in enumerate(sys.argv[1:]):
    family, kind, _, _, to = socket.getaddrinfo(address, 7000 + at, type=socket.SOCK_DGRAM)[0]
    sender = socket.socket(family, kind)
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
    sender.sendto(b"", to)`;

const broadcast = "ff:ff:ff:ff:ff:ff";

async function pathBecomes(lab: MeshLab, host: string, wanted: string): Promise<void> {
  const hasPath = async () => {
    await lab.exec(`${host}c1`, "ping", "-c1", "-W1", lab.address("h1c1"));
    const used = (await peerOf(lab, host, "h1"))?.candidates.find(({ state }) => state === "in-use");
    return (used?.why.includes("(TCP)") ? "TCP" : used?.path) === wanted;
  };
  await until(hasPath, { what: `the path from ${host} to h1 to be ${wanted}` });
}

describe("a mesh", () => {
  // To h1, h2 has the sleeve, h3 VXLAN, h4 a relay and h5 only TCP.
  const launchFlags = ["--fast-path", "trusted=10.99.0.1/32,10.99.0.3/32"];
  const lab = meshLab({ hosts: 5, ipv6: true, containers: 2, launchers: () => ({}), launchFlags });
  const lans = lanLab(lab);
  const docker = dockersBridge(lab, "h3");
  let device: Device;

  beforeAll(async () => {
    await lab.lab("cut", "h1", "h4");
    for (const [chain, port] of [
      ["INPUT", "--dport"],
      ["OUTPUT", "--sport"],
    ] as const)
      for (const program of ["iptables", "ip6tables"])
        await lab.ok("h5", program, "-A", chain, "-p", "udp", port, "6783", "-j", "DROP");
    for (const host of ["h2", "h3"]) {
      await lab.ok(
        host,
        "sysctl",
        "-w",
        "net.ipv6.conf.all.forwarding=1",
        "net.ipv4.conf.all.rp_filter=2",
        `net.ipv4.ip_forward=${Number(host === "h2")}`,
      );
      await lab.client(host).call("POST /v1/expose", {});
    }
    await lans.plug("h2", "a");
    device = await lans.device("a", "192.168.5.10");
    await lab.ok("h2", "weave", "lan", "add", "lan0");
  });

  test("a host with an address on the mesh lets in only the origins that its user names", async () => {
    const victim = lab.address("h1c1");
    await until(async () => (await lab.exec("h3", "ping", "-c1", "-W1", victim)).status === 0, { what: "h3's ping" });
    const exposed = (await lab.ok("h3", "weave", "expose")).trim();
    const answers = () => Promise.all([docker.pings(victim), docker.pings(exposed)]);
    expect(await answers()).toEqual([false, false]);
    await lab.ok("h3", "weave", "expose", "--from", "172.17.0.0/16");
    expect(await answers()).toEqual([true, true]);
    expect((await docker.run("dig", "+short", `@${exposed}`, "h1c1")).stdout).toBe(`${victim}\n`);
    expect(await lab.ok("h3", "sysctl", "-n", "net.ipv4.ip_forward")).toBe("0\n");
    await lab.ok("h3", "weave", "expose", "--from", "");
    expect(await docker.pings(victim)).toBe(false);
    expect((await lab.exec("h3", "weave", "expose", "--from", "172.17.0.2/16")).stderr).toContain("without host bits");
    expect((await lab.exec("h3", "weave", "expose", "--from", "all")).stderr).toContain("not valid for --from");
  });

  test("a host reaches containers, accepts nothing from them until it is exposed, and is not their router", async () => {
    const own = await lab.hostAddress("h3");
    const linkLocal = `${linkLocalOfMac(await macOf(lab, "h3", "weave"))}%ethwe`;
    // As Docker: it forwards, and publishes a port. The counters come after the guard.
    await lab.ok("h3", "sysctl", "-w", "net.ipv4.ip_forward=1");
    await lab.ok(
      "h3",
      "nft",
      `table inet t {
      set seen { type inet_service; flags dynamic; }
      chain a { type nat hook prerouting priority -100; fib daddr type local udp dport { 7000, 7009 } dnat ip to 172.17.0.2; }
      chain like_wg_quick { type filter hook prerouting priority -150; meta l4proto udp meta mark set ct mark; }
      chain b { type filter hook input priority 0; udp dport 7000-7009 add @seen { udp dport }; }
      chain c { type filter hook forward priority 0; oifname != weave udp dport 7000-7009 add @seen { udp dport }; }
    }`,
    );
    await lab.ok("h3c1", "ip", "route", "add", "default", "via", own);
    const open = {
      published: own,
      own,
      broadcast: "10.47.255.255",
      group: "224.0.0.1",
      linkLocal,
      group6: "ff02::1%ethwe",
    };
    const targets = {
      ...open,
      underlay: addressOf(lab, "h3"),
      neighbour: addressOf(lab, "h4"),
      docker: "172.17.0.2",
      publishedInLan: addressOf(lab, "h3"),
    };
    const reached = async () => {
      await lab.ok("h3", "nft", "flush set inet t seen");
      await lab.ok("h3c1", "python3", "-c", sendToEach, ...Object.values(targets));
      await lab.ok("h3", "ping", "-c1", "-w20", lab.address("h3c1"));
      const seen = await lab.ok("h3", "nft", "list set inet t seen");
      return Object.keys(targets).filter((_, at) => seen.includes(String(7_000 + at)));
    };
    expect(await reached()).toEqual(Object.keys(open));
    await lab.ok("h3", "weave", "hide");
    expect(await reached()).toEqual([]);
    await lab.ok("h3", "weave", "expose");

    // h4 has no IPv6 address on the mesh.
    await lab.hostAddress("h4");
    await lab.ok("h4", "sh", "-ec", "ip address add fd77::4/64 dev eth0 nodad; ip route add default via fd77::1");
    const { stderr } = await lab.exec("h4", "bash", "-c", `echo >/dev/tcp/${lab.ipv6("h4c1")}/80`);
    await lab.ok("h4", "sh", "-ec", "ip -6 route del default; ip address del fd77::4/64 dev eth0");
    expect(stderr).toContain("refused");
  });

  test("a stranger cannot make its packet look like the answer to a container", async () => {
    const arrived = await capture(lab, "h2c1", "udp port 5300", "ethwe");
    const hop = { from: "h4", device: "eth0", toMac: await macOf(lab, "h2", "eth0") };
    const [victim, stranger] = [`${lab.address("h2c1")}:5300`, `${addressOf(lab, "h4")}:4004`];
    // Otherwise the answer goes to the port that the translation has chosen.
    await lab.ok("h2", "nft", "add table ip t; add chain ip t t { type nat hook postrouting priority 0; }");
    await lab.ok("h2", "nft", `add rule ip t t udp dport 4004 snat to ${lab.address("h2c1")}`);
    await sendDatagram(lab, hop, victim, stranger);
    await sendDatagram(lab, hop, stranger, victim);
    await lab.ok("h2c2", "bash", "-c", `echo >/dev/udp/${lab.address("h2c1")}/5300`);
    await arrived.printed(lab.address("h2c2"));
    expect(arrived.stdout()).not.toContain(".4004 >");
  });

  test("a host does not give its own address to a packet that another host sends", async () => {
    await lab.ok("h3", "sysctl", "-w", "net.bridge.bridge-nf-call-iptables=1");
    const arrived = await capture(lab, "h3c1", "udp port 5300", "ethwe");
    const hop = { from: "h2", device: "weave-tap", toMac: await macOf(lab, "h3c1") };
    await sendDatagram(lab, hop, "192.0.2.9:4004", `${lab.address("h3c1")}:5300`);
    await arrived.printed(".5300");
    expect(arrived.stdout()).toContain("192.0.2.9.4004 >");
  });

  const entrances: Readonly<Record<string, () => Promise<Attack>>> = {
    "container, towards the sleeve": () => byContainer(lab, "h2"),
    "container, towards VXLAN": () => pathBecomes(lab, "h3", "fast").then(() => byContainer(lab, "h3")),
    peer: () => byMember(lab, "h2"),
    relay: () => pathBecomes(lab, "h4", "relay").then(() => byMember(lab, "h4")),
    flood: async () => ({ ...(await byMember(lab, "h2")), nextHop: broadcast }),
    "forwarded flood": async () => ({ ...(await byMember(lab, "h4")), nextHop: broadcast }),
    TCP: () => pathBecomes(lab, "h5", "TCP").then(() => byMember(lab, "h5")),
    async "LAN port"() {
      await lans.reaches("h2", "forwarding");
      const own = { mac: device.mac, ipv4: device.address, ipv6: "fd05::10" };
      return { start: (...command) => device.start(...command), device: "eth0", own, forged: "h2c2" };
    },
    async underlay() {
      await lab.client("h2").call("POST /v1/expose", { from: ["eth0"] });
      const own = { mac: await macOf(lab, "h4", "eth0"), ipv4: addressOf(lab, "h4"), ipv6: "fd99::4" };
      const nextHop = await macOf(lab, "h2", "eth0");
      return { start: (...command) => lab.start("h4", ...command), device: "eth0", own, forged: "h2c2", nextHop };
    },
    async "Docker's bridge"() {
      await lab.client("h3").call("POST /v1/expose", { from: ["docker0"] });
      return docker.attack();
    },
  };

  test.each(Object.entries(entrances))("no hostile frame enters by: %s", async (entrance, attack) => {
    expect(await arrivals(lab, entrance, await attack())).toEqual([]);
  });

  test("the table has an entrance for each kind of port of the bridge", async () => {
    const ports = await Promise.all(
      ["h2", "h3"].map((host) => lab.ok(host, "ip", "-j", "link", "show", "master", "weave")),
    );
    const names = ports.flatMap((text) => JSON.parse(text).map(({ ifname }: { ifname: string }) => ifname));
    expect(names.filter((name) => !/^(vethwepl.*|weave-tap|weave-vxlan6?|lan0)$/.test(name))).toEqual([]);
  });

  test("a user without privileges cannot send VXLAN as its host", async () => {
    const sendAs = (user: string) =>
      lab.exec("h3", "setpriv", `--reuid=${user}`, "bash", "-c", `echo >/dev/udp/${addressOf(lab, "h1")}/6784`);
    expect((await sendAs("0")).status).toBe(0);
    expect((await sendAs("65534")).stderr).toContain("Operation not permitted");
  });

  test("a gateway serves only its host's containers, but the whole mesh reaches a Kubernetes node itself", async () => {
    await lab.ok("h1", "sysctl", "-w", "net.ipv6.conf.all.forwarding=1");
    await lab.ok("h1", "ip", "address", "add", "fd77::1/64", "dev", "eth0", "nodad");
    const own = await lab.hostAddress("h1");
    const [gateway = "", gateway6 = ""] = (await lab.client("h1").call("POST /v1/gateway")).addresses.map(ipOf);
    await lab.ok(
      "h1",
      "nft",
      `table inet t {
      set seen { type inet_service; flags dynamic; }
      chain b { type filter hook input priority 0; udp dport 7000-7009 add @seen { udp dport }; }
      chain c { type filter hook forward priority 0; oifname != weave udp dport 7000-7009 add @seen { udp dport }; }
    }`,
    );
    const served = {
      gateway,
      gateway6,
      underlay: addressOf(lab, "h1"),
      underlay6: "fd77::1",
      neighbour: addressOf(lab, "h3"),
      neighbour6: "fd77::3",
      group6: "ff02::1%ethwe",
    };
    const targets = { ...served, own };
    const reachedBy = async (container: string) => {
      await lab.ok("h1", "nft", "flush set inet t seen");
      for (const via of [gateway, gateway6]) await lab.ok(container, "ip", "route", "replace", "default", "via", via);
      await lab.ok(container, "python3", "-c", sendToEach, ...Object.values(targets));
      // The replies come after the datagrams, and need neighbour discovery.
      await lab.ok("h1", "ping", "-c1", "-w20", "-I", gateway, lab.address(container));
      await lab.ok("h1", "ping", "-c1", "-w20", "-I", gateway6, lab.ipv6(container));
      const seen = await lab.ok("h1", "nft", "list set inet t seen");
      return Object.keys(targets).filter((_, at) => seen.includes(String(7_000 + at)));
    };
    expect(await reachedBy("h1c2")).toEqual(Object.keys(served));
    for (const container of ["h2c2", "h3c2"]) expect(await reachedBy(container)).toEqual([]);
    await lab.ok("h1", "weave", "expose");
    expect(await reachedBy("h2c2")).toEqual(["group6", "own"]);
    await lab.ok("h1", "weave", "hide");
    await lab.ok("h1", "weave", "stop");
    await lab.ok("h1", "weave", "launch", "--expect-policy", ...launchFlags);
    await lab.client("h1").call("PUT /v1/policy/kubernetes", { namespaces: [], pods: [], policies: [] });
    const ofNode = Object.keys(served).filter((name) => !name.startsWith("neighbour"));
    await expect.poll(() => reachedBy("h2c2"), { timeout: 30_000, interval: 500 }).toEqual(ofNode);
    expect(await reachedBy("h3c2")).toEqual(ofNode);
    expect(await reachedBy("h1c2")).toEqual(Object.keys(served));
  });

  test("another program removes the guard, and the router restores it", async () => {
    await lab.client("h3").call("POST /v1/expose", { from: [] });
    await lab.ok("h3", "nft", "flush", "table", "inet", "weave_entrances");
    await until(async () => !(await docker.pings(lab.address("h1c1"))), { what: "the guard", timeoutMs: 10_000 });
  });
});

describe("a routed mesh", () => {
  const lab = meshLab({ hosts: 2, containers: 2, words: ["--flag=--mode=routed", trustedUnderlay] });
  const docker = dockersBridge(lab, "h1");

  test("no hostile frame enters by: container, towards plain routes", async () => {
    await carrierBecomes(lab, ["h1", "h2"], "route");
    const attack = { ...(await byContainer(lab, "h2")), nextHop: await macOf(lab, "h2", "weave") };
    expect(await arrivals(lab, "container", attack)).toEqual([]);
  });

  test("a Kubernetes node does not forward from another host to its other networks", async () => {
    await lab.client("h1").call("PUT /v1/policy/kubernetes", { namespaces: [], pods: [], policies: [] });
    const seen = `set seen { type inet_service; flags dynamic; }
      chain a { type filter hook prerouting priority -400; udp dport 7000 add @seen { udp dport }; }
      chain b { type filter hook postrouting priority 0; udp dport 7000 add @seen { udp sport }; }`;
    await lab.ok("h1", "nft", `table inet t { ${seen}; }`);
    // Root on h2 changes the destination behind its own guard.
    const rule = "udp dport 7000 udp sport set 7001 ip daddr set 172.17.0.2";
    await lab.ok("h2", "nft", `table ip t { chain c { type filter hook postrouting priority 500; ${rule}; }; }`);
    await lab.ok("h2c1", "python3", "-c", sendToEach, lab.address("h1c1"));
    await expect.poll(() => lab.ok("h1", "nft", "list set inet t seen")).toContain("{ 7000 }");
  });

  test("no hostile frame enters by: Docker's bridge", async () => {
    // The honest frame needs a way in.
    await lab.ok("h1", "weave", "route", "add", "172.17.0.0/16", "--two-way");
    const attack = { ...(await docker.attack()), forged: "h2c2" };
    // Only a network card would write this checksum, and packets from outside reach only the containers of the same host.
    expect(await arrivals(lab, "Docker", attack)).toEqual(["checksum on the port"]);
  });
});
