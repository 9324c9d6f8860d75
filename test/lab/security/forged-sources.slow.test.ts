/**
 * Root on other hosts, and a device on a LAN, send h1 packets that differ only in their source. h1 records which of them arrive, by which
 * port, and which of them its connection tracking sees (features/sources/README.md#source-checks).
 * host/spoofing/source-rules.test.ts has the edges of each rule. The same senders also try IP options and extension headers.
 */
import { beforeAll, describe, expect, test } from "vitest";
import { frameMaker } from "../../../host/testing/frame-maker.ts";
import { expectOnlyListedHeaders } from "../support/attacks/ip-headers.ts";
import { type Box, type ContainerLab, containerLab, type Member, soon } from "../support/container-lab.ts";
import { peerOf } from "../support/datapath/fast-path-lab.ts";
import { type Device, lanLab } from "../support/topologies/lan-lab.ts";
import { capture, macOf } from "../support/traffic/tap-capture.ts";

const port = 7000;
const [database, database6] = ["172.17.0.2", "fd17::2"];
/** In a network of Docker's, on the underlay, h1's own, and public. */
const forged = [database, "10.99.0.77", "10.99.0.1", "203.0.113.9"];
const forged6 = [database6, "2001:db8::9"];
/** As of a device behind a LAN port, in a network that h1 does not have. */
const [foreign, foreign6] = ["192.168.7.1", "fd07::1"];

const record = (name: string, condition = "") =>
  ["ip", "ip6"]
    .map((ip) => `udp dport ${port}-${port + 1} ${condition} add @${name}_${ip} { iifname . ${ip} saddr }`)
    .join("; ");
const setsOf = (name: string) =>
  `set ${name}_ip { type ifname . ipv4_addr; flags dynamic; }; set ${name}_ip6 { type ifname . ipv6_addr; flags dynamic; }`;
/** A bridge with Docker's addresses and translation, and the records. Connection tracking has the priority -200. */
const victimScript = `ip link add name docker0 up type veth peer name db; ip link set db up
  ip address add 172.17.0.1/16 dev docker0; ip address add fd17::1/64 dev docker0 nodad
  sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.bridge.bridge-nf-call-iptables=1 net.bridge.bridge-nf-call-ip6tables=1
  nft 'table bridge t { ${setsOf("arrived")}; chain a { type filter hook prerouting priority -400; ${record("arrived")}; }; }
    table inet t { ${setsOf("arrived")}; ${setsOf("tracked")}
      chain a { type filter hook prerouting priority -400; ${record("arrived")}; }
      chain b { type filter hook prerouting priority -199; ${record("tracked", "ct state != untracked")}; }
      chain docker { type nat hook postrouting priority 100; ip saddr 172.17.0.0/16 oifname != docker0 masquerade; }; }'`;

interface Path {
  readonly from: Member;
  readonly device: string;
  /** The interface of h1 by which the packets must arrive. */
  readonly by: string;
}

interface Receiver {
  readonly mac: string;
  readonly address: string;
  readonly port?: number;
}

/** Sends a datagram from each source until all have arrived by the path. Returns the sources that connection tracking saw. */
async function tracked(lab: ContainerLab, path: Path, to: Receiver, sources: readonly string[]) {
  const ip = to.address.includes(":") ? "ip6" : "ip";
  const sets = [`bridge t arrived_${ip}`, `inet t arrived_${ip}`, `inet t tracked_${ip}`];
  await lab.sh("h1", sets.map((set) => `nft flush set ${set}`).join("; "));
  const program = `${frameMaker.replace("ethwe", path.device)}
for source in ${JSON.stringify(sources)}:
    raw.send(${ip === "ip" ? "ipv4" : "ipv6"}("${to.mac}", source, "${to.address}", 17, udp(999, ${to.port ?? port})))`;
  let listed: readonly string[] = [];
  const having = (text: string, device: string) =>
    sources.filter((source) => new RegExp(`"${device}" \\. ${source}\\b`).test(text));
  await soon(async () => {
    await lab.sh(path.from, `python3 - <<'END'\n${program}\nEND`);
    listed = (await lab.sh("h1", sets.map((set) => `nft list set ${set}`).join("; "))).split("set tracked");
    return having(listed[0] ?? "", path.by);
  }).toEqual(sources);
  return having(listed[1] ?? "", '[^"]+');
}

describe("a bridged mesh", () => {
  // To h1, h2 has the sleeve and h3 has VXLAN.
  const fastPath = "--fast-path=trusted=10.99.0.1/32,10.99.0.3/32";
  const lab = containerLab({ hosts: 3, ipv6: true, containers: 1, words: [`--flag=${fastPath}`] });
  const { sh } = lab;
  const lans = lanLab(lab);
  const sleeve = { from: "h2", device: "weave", by: "weave-tap" } satisfies Path;
  let device: Device;
  let web: Box;
  let hostMac: string;

  beforeAll(async () => {
    await sh("h1", victimScript);
    await lab.client("h1").call("POST /v1/expose", {});
    web = await lab.attach("h1", "--name web");
    hostMac = await macOf(lab, "h1", "weave");
    await lans.plug("h1", "a");
    device = await lans.device("a", foreign);
    await sh("h1", "weave lan add lan0");
    await lans.reaches("h1", "forwarding");
    for (const host of ["h2", "h3"])
      for (const target of [web.address, await lab.hostAddress("h1")]) await lab.reaches(host, target);
  });

  const usesFastPath = () =>
    soon(async () => {
      await lab.pings("h3", web.address);
      return (await peerOf(lab, "h3", "h1"))?.candidates.find(({ state }) => state === "in-use")?.path;
    }).toBe("fast");

  // A member sends from its bridge, where its own rules check nothing.
  test.each([
    { by: "a container's port", from: "h1c1", device: "ethwe", owner: "h1c1" },
    { by: "the sleeve", from: "h2", device: "weave", owner: "h2c1" },
    { by: "VXLAN", from: "h3", device: "weave", owner: "h3c1" },
  ])("only listed IP options and extension headers pass $by", async ({ from, device, owner }) => {
    if (from === "h3") await usesFastPath();
    const journey = { from, device, mac: web.mac, to: web };
    await expectOnlyListedHeaders(lab, { ...journey, source: lab.address(owner), target: web.address });
    await expectOnlyListedHeaders(lab, { ...journey, source: lab.ipv6(owner), target: web.ipv6 });
  });

  describe.each([0, 1, 2])("with rp_filter %i", (rpFilter) => {
    beforeAll(() => sh("h1", `sysctl -w net.ipv4.conf.all.rp_filter=${rpFilter}`).then(() => undefined));

    test.each([sleeve, { from: "h3", device: "weave", by: "weave-vxlan" }])(
      "a member forges nothing by $by",
      async (path) => {
        if (path.from === "h3") await usesFastPath();
        const [own, own6] = [lab.address(`${path.from}c1`), lab.ipv6(`${path.from}c1`)];
        const [all, all6] = [
          [own, foreign, ...forged],
          [own6, foreign6, ...forged6],
        ];
        expect(await tracked(lab, path, { mac: hostMac, address: web.address }, all)).toEqual([own]);
        expect(await tracked(lab, path, web, all)).toEqual([own, foreign]);
        // The setting is only for IPv4.
        if (rpFilter > 0) return;
        expect(await tracked(lab, path, { mac: hostMac, address: web.ipv6 }, all6)).toEqual([own6]);
        expect(await tracked(lab, path, { mac: web.mac, address: web.ipv6 }, all6)).toEqual([own6, foreign6]);
      },
    );

    test("a device forges nothing by a LAN port", async () => {
      const [path, all] = [{ from: device, device: "eth0", by: "lan0" }, [foreign, ...forged]];
      expect(await tracked(lab, path, { mac: hostMac, address: web.address }, all)).toEqual([]);
      expect(await tracked(lab, path, web, all)).toEqual([foreign]);
    });
  });

  test("a packet in a victim's name does not make the attacker's packets replies", async () => {
    const arrived = await capture(lab, "h1", "udp", "db");
    await sh("h1", "sysctl -w net.ipv4.conf.all.rp_filter=2");
    await sh("h1", `ip neighbour replace ${database} lladdr 02:00:00:00:00:02 dev docker0`);
    // The sleeve hands a frame to the owner of its target, so the attacker sends by VXLAN, which does not look.
    const [path, attacker] = [{ from: "h3", device: "weave", by: "weave-vxlan" }, await lab.hostAddress("h3")];
    await tracked(lab, path, { mac: hostMac, address: attacker }, [database]);
    // Docker would have masqueraded the forged packet, so the reply is for the host's address.
    const reply = `raw.send(ipv4("${hostMac}", "${attacker}", "${await lab.hostAddress("h1")}", 17, udp(${port}, 999)))`;
    await lab.ok("h3", "python3", "-c", `${frameMaker.replace("ethwe", "weave")}\n${reply}`);
    // This packet follows the reply on its path, and the host's own follows both.
    await tracked(lab, path, web, [attacker]);
    await lab.ok("h1", "bash", "-c", `echo >/dev/udp/${database}/5300`);
    await arrived.printed(".5300");
    expect(arrived.stdout()).not.toContain(".999:");
  });

  test("a network that the host gets later counts, also after a flush of the rules and while no router runs", async () => {
    const passing = () => tracked(lab, sleeve, web, [foreign, "192.168.8.1"]);
    await sh("h1", "ip route add 192.168.8.0/24 dev docker0 table 52");
    await soon(passing).toEqual([foreign]);
    await sh("h1", "nft delete table bridge weave");
    await soon(() => sh("h1", "nft list set bridge weave spoofing.elsewhere4")).toContain("192.168.8.0");
    await lab.signal("h1", "SIGSTOP");
    try {
      expect(await passing()).toEqual([foreign]);
    } finally {
      await lab.signal("h1", "SIGCONT");
    }
    await sh("h1", "ip route del 192.168.8.0/24 table 52");
    await soon(passing).toEqual([foreign, "192.168.8.1"]);
  });

  test("a public source passes only to a published port, or from an approved route", async () => {
    const clients = ["203.0.113.9", "203.0.113.200"];
    await lab.client("h1").call("PUT /v1/published/approvals", { host: "h2", name: "web", ports: `${port}/udp` });
    await lab.settled();
    expect(await tracked(lab, sleeve, web, [...clients, database])).toEqual(clients);
    const otherPort = () => tracked(lab, sleeve, { ...web, port: port + 1 }, clients);
    expect(await otherPort()).toEqual([]);
    await lab.client("h1").call("PUT /v1/routes/approvals", { network: "203.0.113.0/25", host: "h2" });
    await lab.settled();
    expect(await otherPort()).toEqual(["203.0.113.9"]);
  });

  test("on a separate network in which the host has no address, nobody reaches the host", async () => {
    await lab.client("h1").call("POST /v1/networks", { name: "back" });
    const worker = await lab.attach("h1", "--network back");
    await lab.settled();
    const other = await lab.attach("h2", "--network back");
    await lab.reaches(other, worker.address);
    const bridge = await sh("h2", "ip -br link | grep -o '^weavenet[0-9a-f]*'");
    const path = { from: "h2", device: bridge, by: bridge.replace("weavenet", "weave-tap") };
    const all = [other.address, foreign, database, "10.99.0.1", "198.51.100.9"];
    expect(await tracked(lab, path, worker, all)).toEqual([other.address, foreign]);
    expect(await tracked(lab, path, { mac: hostMac, address: worker.address }, all)).toEqual([]);
    const ofWorker = { from: worker, device: worker.device, by: "vethwepl.*" };
    expect(await tracked(lab, ofWorker, { mac: hostMac, address: "10.99.0.1" }, [worker.address])).toEqual([]);
  });
});

describe("a routed mesh", () => {
  const lab = containerLab({ hosts: 2, containers: 1, words: ["--flag=--mode=routed"] });

  test("only sources of the range come from the sleeve", async () => {
    await lab.sh("h1", victimScript);
    await lab.reaches("h2c1", lab.address("h1c1"));
    const path = { from: "h2", device: "weave-tap", by: "weave-tap" };
    const to = { mac: await macOf(lab, "h1", "weave-tap"), address: lab.address("h1c1") };
    expect(await tracked(lab, path, to, [lab.address("h2c1"), foreign, ...forged])).toEqual([lab.address("h2c1")]);
  });

  test("only listed IP options come from the sleeve and from a container", async () => {
    await lab.reaches("h2c1", lab.address("h1c1"));
    const receiver = { to: "h1c1", target: lab.address("h1c1") };
    const bySleeve = { from: "h2", device: "weave-tap", mac: await macOf(lab, "h1", "weave-tap") };
    await expectOnlyListedHeaders(lab, { ...receiver, ...bySleeve, source: lab.address("h2c1") });
    const neighbour = await lab.attach("h1");
    const byPort = { from: neighbour, device: neighbour.device, mac: await macOf(lab, "h1", "weave") };
    await expectOnlyListedHeaders(lab, { ...receiver, ...byPort, source: neighbour.address });
  });
});
