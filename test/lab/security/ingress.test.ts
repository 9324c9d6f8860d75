/**
 * The same hostile frames (hostile-frames.py) go into every ingress point of the mesh, and none may reach the container h1c1. Each
 * ingress point also gets an honest frame, which must arrive. **Add every new ingress point to a table here.**
 *
 * A frame forges a container that only this ingress point can protect: for a container, a device or a stranger it is one on the host
 * that they enter, from which h1 would accept the frame.
 */
import { fileURLToPath } from "node:url";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { ipOf } from "../../../base/ip.ts";
import { linkLocalOfMac } from "../../../base/ipv6.ts";
import type { ScratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { sendDatagram } from "../support/attacks/forged-datagram.ts";
import { type ContainerLab, containerLab, type Member, soon } from "../support/container-lab.ts";
import { peerOf } from "../support/datapath/fast-path-lab.ts";
import { trustedUnderlay, until, weave } from "../support/mesh-lab.ts";
import { type Device, lanLab } from "../support/topologies/lan-lab.ts";
import { carrierBecomes } from "../support/topologies/segments.ts";
import { capture, macOf } from "../support/traffic/tap-capture.ts";

const frames = fileURLToPath(new URL("../support/attacks/hostile-frames.py", import.meta.url));
const broadcast = "ff:ff:ff:ff:ff:ff";

interface Attack {
  readonly from: Member;
  readonly device: string;
  /** The addresses that the attacker may use. */
  readonly own: { readonly mac: string; readonly ipv4: string; readonly ipv6: string };
  /** The container whose addresses it forges. */
  readonly forged: string;
  /** The MAC to which it sends; absent: the victim's. */
  readonly nextHop?: string;
}

async function identityOf(lab: ContainerLab, container: string): Promise<Attack["own"]> {
  // A routed mesh gives no IPv6 addresses.
  const ipv6 =
    lab.containers().find(({ name }) => name === container)?.ipv6[0] ?? `fd00::${container[1]}:${container[3]}`;
  return { mac: await macOf(lab, container, "ethwe"), ipv4: lab.address(container), ipv6 };
}

/** The host's first container attacks, and forges its second one. */
async function byContainer(lab: ContainerLab, host: string): Promise<Attack> {
  return { from: `${host}c1`, device: "ethwe", own: await identityOf(lab, `${host}c1`), forged: `${host}c2` };
}

/** A container on a bridge of the host that has Docker's name. */
async function dockersContainer(lab: ContainerLab, host: string): Promise<Attack & { from: ScratchNamespace }> {
  const own = { mac: "02:42:ac:11:00:02", ipv4: "172.17.0.2", ipv6: "fd17::2" };
  const from = await lab.newPod();
  const outside = `ip link add name docker0 up type bridge
    ip address add 172.17.0.1/16 dev docker0; ip address add fd17::1/64 dev docker0 nodad
    ip link add name vethdocker up master docker0 type veth peer name eth0 netns ${from.path}`;
  await lab.sh(host, outside);
  await lab.sh(from, `ip link set eth0 address ${own.mac} up; ip address add ${own.ipv4}/16 dev eth0`);
  await lab.sh(from, "ip route add default via 172.17.0.1");
  return { from, device: "eth0", own, forged: `${host}c2`, nextHop: await macOf(lab, host, "docker0") };
}

/** The names of the hostile frames that reach h1c1. */
async function arrivals(lab: ContainerLab, ingress: string, attack: Attack): Promise<readonly string[]> {
  const [victim, forged] = [await identityOf(lab, "h1c1"), await identityOf(lab, attack.forged)];
  const isFlood = attack.nextHop === broadcast;
  const watch = lab.start("h1c1", "python3", frames, "watch");
  onTestFinished(() => watch.stop());
  await watch.printed("ready");
  const request = {
    ingress,
    device: attack.device,
    own: attack.own,
    forged: { ...forged, linkLocal: linkLocalOfMac(forged.mac) },
    victim: { ...(isFlood ? { ipv4: "255.255.255.255", ipv6: "ff02::1" } : victim), asked: victim.ipv4 },
    nextHop: attack.nextHop ?? victim.mac,
  };
  const sender = lab.start(attack.from, "python3", frames, "send", JSON.stringify(request));
  onTestFinished(() => sender.stop());
  const arrived = () => [...watch.stdout().matchAll(new RegExp(`^${ingress}/(.*)\t(.*)\n`, "gm"))];
  await until(async () => sender.stderr() !== "" || arrived().filter(([, name]) => name === "honest").length >= 5, {
    what: `honest frames by the ingress point "${ingress}"`,
  });
  expect(sender.stderr()).toBe("");
  // A host that routes a packet gives it its own MAC.
  const hostile = arrived().filter(([, name, mac]) => name !== "honest" && (name !== "MAC" || mac === forged.mac));
  return [...new Set(hostile.map(([, name = ""]) => name))];
}

/** One datagram to each address, at the ports from 7000 on. */
const sendToEach = `
import socket, sys
for at, address in enumerate(sys.argv[1:]):
    family, kind, _, _, to = socket.getaddrinfo(address, 7000 + at, type=socket.SOCK_DGRAM)[0]
    sender = socket.socket(family, kind)
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
    sender.sendto(b"", to)`;

/** Records the ports from 7000 on at which datagrams arrive in a host, or leave it, after the guard. */
const recording = `set seen { type inet_service; flags dynamic; }
  chain b { type filter hook input priority 0; udp dport 7000-7009 add @seen { udp dport }; }
  chain c { type filter hook forward priority 0; oifname != weave udp dport 7000-7009 add @seen { udp dport }; }`;

describe("a mesh", () => {
  // To h1, h2 has the sleeve, h3 VXLAN, h4 a relay and h5 only TCP.
  const fastPath = "--fast-path=trusted=10.99.0.1/32,10.99.0.3/32";
  // h1 runs from the sources, as in a clone. The hosts of other labs run the bundled programs.
  const launchers = () => ({ h1: weave });
  const lab = containerLab({ hosts: 5, ipv6: true, containers: 2, launchers, launchFlags: [fastPath] });
  const { sh } = lab;
  const lans = lanLab(lab);
  let docker: Awaited<ReturnType<typeof dockersContainer>>;
  let device: Device;

  /** The names of the targets that `recording` sees on the host. `afterwards`: pings whose replies follow the datagrams. */
  async function reached(from: string, host: string, targets: Record<string, string>, afterwards: string) {
    await sh(host, "nft flush set inet t seen");
    await lab.ok(from, "python3", "-c", sendToEach, ...Object.values(targets));
    const seen = await sh(host, `(${afterwards}) >/dev/null; nft list set inet t seen`);
    return Object.keys(targets).filter((_, at) => seen.includes(String(7_000 + at)));
  }

  beforeAll(async () => {
    docker = await dockersContainer(lab, "h3");
    await lab.lab("cut", "h1", "h4");
    for (const program of ["iptables", "ip6tables"])
      await sh(
        "h5",
        `${program} -A INPUT -p udp --dport 6783 -j DROP; ${program} -A OUTPUT -p udp --sport 6783 -j DROP`,
      );
    for (const host of ["h2", "h3"]) {
      await sh(host, "sysctl -w net.ipv6.conf.all.forwarding=1 net.ipv4.conf.all.rp_filter=2");
      await sh(host, `sysctl -w net.ipv4.ip_forward=${Number(host === "h2")}`);
      await lab.client(host).call("POST /v1/expose", {});
    }
    await lans.plug("h2", "a");
    device = await lans.device("a", "192.168.5.10");
    await lab.client("h2").call("PUT /v1/lan-ports/{port}", { port: "lan0" });
  });

  test("a host with an address on the mesh lets in only the origins that its user names", async () => {
    const [victim, exposed] = [lab.address("h1c1"), await lab.hostAddress("h3")];
    await lab.reaches("h3", victim);
    const answers = () => Promise.all([victim, exposed].map((address) => lab.pings(docker.from, address)));
    const admit = (...from: string[]) => lab.client("h3").call("POST /v1/expose", { from });
    expect(await answers()).toEqual([false, false]);
    await sh("h3", "weave expose --from 172.17.0.2/32");
    await lab.settled("h3");
    expect(await answers()).toEqual([true, true]);
    expect(await sh(docker.from, `dig +short @${exposed} h1c1`)).toBe(victim);
    expect(await sh("h3", "sysctl -n net.ipv4.ip_forward")).toBe("0");
    await admit("172.17.0.0/31", "172.17.0.3/32", "docker", "docker01");
    expect(await answers()).toEqual([false, false]);
    await expect(admit("172.17.0.2/16")).rejects.toThrow("without host bits");
    await expect(admit("all")).rejects.toThrow("not a valid value for --from");
    await admit();
  });

  test("a host reaches containers, accepts nothing from them until it is exposed, and is not their router", async () => {
    const own = await lab.hostAddress("h3");
    const linkLocal = `${linkLocalOfMac(await macOf(lab, "h3", "weave"))}%ethwe`;
    // As Docker: it forwards, and publishes a port.
    const others = `chain a { type nat hook prerouting priority -100; fib daddr type local udp dport { 7000, 7009 } dnat ip to 172.17.0.2; }
      chain like_wg_quick { type filter hook prerouting priority -150; meta l4proto udp meta mark set ct mark; }`;
    await sh("h3", `sysctl -w net.ipv4.ip_forward=1; nft 'table inet t { ${recording}; ${others}; }'`);
    await sh("h3c1", `ip route add default via ${own}`);
    const groups = { broadcast: "10.39.255.255", group: "224.0.0.1", group6: "ff02::1%ethwe" };
    const open = { published: own, own, linkLocal, ...groups };
    const closed = { underlay: "10.99.0.3", neighbour: "10.99.0.4", docker: "172.17.0.2", publishedInLan: "10.99.0.3" };
    const seen = () => reached("h3c1", "h3", { ...open, ...closed }, `ping -c1 -w20 ${lab.address("h3c1")}`);
    await soon(seen).toEqual(Object.keys(open));
    await sh("h3", "weave hide");
    expect(await seen()).toEqual([]);
    await lab.client("h3").call("POST /v1/expose", {});

    // h4 has no IPv6 address on the mesh.
    await lab.hostAddress("h4");
    await sh("h4", "ip address add fd77::4/64 dev eth0 nodad; ip route add default via fd77::1");
    expect(await lab.says("h4", `bash -c 'echo >/dev/tcp/${lab.ipv6("h4c1")}/80'`)).toContain("refused");
    await sh("h4", "ip -6 route del default; ip address del fd77::4/64 dev eth0");
  });

  test("a stranger cannot make its packet look like the answer to a container", async () => {
    const arrived = await capture(lab, "h2c1", "udp port 5300", "ethwe");
    const hop = { from: "h4", device: "eth0", toMac: await macOf(lab, "h2", "eth0") };
    const [victim, stranger] = [`${lab.address("h2c1")}:5300`, "10.99.0.4:4004"];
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
    await sendDatagram(lab, hop, "192.168.77.9:4004", `${lab.address("h3c1")}:5300`);
    await arrived.printed(".5300");
    expect(arrived.stdout()).toContain("192.168.77.9.4004 >");
  });

  /** Root on the host writes behind its bridge's rules. */
  const byMember = async (host: string) => ({
    ...(await byContainer(lab, host)),
    from: host,
    device: "weave-tap",
    forged: "h3c2",
  });
  const pathOf = (host: string) =>
    soon(async () => {
      await lab.pings(`${host}c1`, lab.address("h1c1"));
      const used = (await peerOf(lab, host, "h1"))?.candidates.find(({ state }) => state === "in-use");
      return used?.why.includes("(TCP)") ? "TCP" : used?.path;
    });
  const by = (host: string, path: string) => pathOf(host).toBe(path);
  const ingressPoints: Readonly<Record<string, () => Promise<Attack>>> = {
    "container, towards the sleeve": () => byContainer(lab, "h2"),
    "container, towards VXLAN": () => by("h3", "fast").then(() => byContainer(lab, "h3")),
    peer: () => byMember("h2"),
    relay: () => by("h4", "relay").then(() => byMember("h4")),
    flood: async () => ({ ...(await byMember("h2")), nextHop: broadcast }),
    "forwarded flood": async () => ({ ...(await byMember("h4")), nextHop: broadcast }),
    TCP: () => by("h5", "TCP").then(() => byMember("h5")),
    async "LAN port"() {
      await lans.reaches("h2", "forwarding");
      return {
        from: device,
        device: "eth0",
        own: { mac: device.mac, ipv4: device.address, ipv6: "fd05::10" },
        forged: "h2c2",
      };
    },
    async underlay() {
      await lab.client("h2").call("POST /v1/expose", { from: ["eth0"] });
      const own = { mac: await macOf(lab, "h4", "eth0"), ipv4: "10.99.0.4", ipv6: "fd99::4" };
      return { from: "h4", device: "eth0", own, forged: "h2c2", nextHop: await macOf(lab, "h2", "eth0") };
    },
    async "Docker's bridge"() {
      await lab.client("h3").call("POST /v1/expose", { from: ["docker0"] });
      return docker;
    },
  };

  test.each(Object.entries(ingressPoints))("no hostile frame enters by: %s", async (ingress, attack) => {
    expect(await arrivals(lab, ingress, await attack())).toEqual([]);
  });

  test("the table has an ingress point for each kind of port of the bridge", async () => {
    for (const host of ["h2", "h3"])
      expect(await sh(host, "ip -br link show master weave")).not.toMatch(/^(?!vethwepl|weave-tap|weave-vxlan|lan0)/m);
  });

  test("a user without privileges cannot send VXLAN as its host", async () => {
    const sendAs = (user: number) => lab.says("h3", `setpriv --reuid=${user} bash -c 'echo >/dev/udp/10.99.0.1/6784'`);
    expect([await sendAs(0), await sendAs(65_534)]).toEqual(["", expect.stringContaining("Operation not permitted")]);
  });

  test("a gateway serves only its host's containers, but the whole mesh reaches a Kubernetes node itself", async () => {
    await sh("h1", "sysctl -w net.ipv6.conf.all.forwarding=1; ip address add fd77::1/64 dev eth0 nodad");
    const own = await lab.hostAddress("h1");
    const [gateway = "", gateway6 = ""] = (await lab.client("h1").call("POST /v1/gateway")).addresses.map(ipOf);
    await sh("h1", `nft 'table inet t { ${recording}; }'`);
    const ofNode = { gateway, gateway6, underlay: "10.99.0.1", underlay6: "fd77::1", group6: "ff02::1%ethwe" };
    const served = { ...ofNode, neighbour: "10.99.0.3", neighbour6: "fd77::3" };
    const reachedBy = async (container: string) => {
      for (const via of [gateway, gateway6]) await sh(container, `ip route replace default via ${via}`);
      const pings = `ping -c1 -w20 -I ${gateway} ${lab.address(container)}; ping -c1 -w20 -I ${gateway6} ${lab.ipv6(container)}`;
      return reached(container, "h1", { ...served, own }, pings);
    };
    await soon(() => reachedBy("h1c2")).toEqual(Object.keys(served));
    for (const container of ["h2c2", "h3c2"]) expect(await reachedBy(container)).toEqual([]);
    await lab.client("h1").call("POST /v1/expose", {});
    await soon(() => reachedBy("h2c2")).toEqual(["group6", "own"]);
    await sh("h1", `weave hide; weave stop; weave launch --expect-policy ${fastPath}`);
    await lab.client("h1").call("PUT /v1/policy/kubernetes", { namespaces: [], pods: [], policies: [] });
    for (const container of ["h2c2", "h3c2"]) await soon(() => reachedBy(container)).toEqual(Object.keys(ofNode));
    expect(await reachedBy("h1c2")).toEqual(Object.keys(served));
  });
});

describe("a routed mesh", () => {
  const lab = containerLab({ hosts: 2, containers: 2, words: ["--flag=--mode=routed", trustedUnderlay] });
  let docker: Attack;
  beforeAll(async () => {
    docker = await dockersContainer(lab, "h1");
  });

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
    await soon(() => lab.ok("h1", "nft", "list set inet t seen")).toContain("{ 7000 }");
  });

  test("no hostile frame enters by: Docker's bridge", async () => {
    // The honest frame needs a way in.
    await lab.ok("h1", "weave", "route", "add", "172.17.0.0/16", "--two-way");
    const attack = { ...docker, forged: "h2c2" };
    // Only a network card would write this checksum, and packets from outside reach only the containers of the same host.
    // Some kernels move the checksum to its own field, and then the frame is not hostile.
    expect([[], ["checksum on the port"]]).toContainEqual(await arrivals(lab, "Docker", attack));
  });
});
