/** Datapath processes with tables that the test pushes: storms, thousands of MACs, tables that loop or are late, and a relay's limit. */

import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type Ipv4, parseIpv4 } from "../../../base/address.ts";
import { Reconciler } from "../../../host/kernel/reconciler.ts";
import { AntiSpoofing } from "../../../host/spoofing/spoof.ts";
import { SocketIn } from "../support/datapath/datapath-raw-peer.ts";
import {
  type Host,
  joinAll,
  joinSession,
  keyOf,
  outputOf,
  sessionEntry,
  sessionPair,
  setFlood,
  setPeer,
  sh,
  testbed,
  until,
} from "../support/datapath/datapath-testbed.ts";
import { eventually } from "../support/steps.ts";

/** Sends a frame from a container for each `i` of a Python iterable. `macs`: Python for the destination and source, in hex. */
const frameSender = (iterable: string, macs: string, gapSeconds: string) => `import socket,time,itertools
s=socket.socket(socket.AF_PACKET,socket.SOCK_RAW);s.bind(("eth0",0))
for i in ${iterable}: s.send(bytes.fromhex(${macs}+"9000"+"00"*46));time.sleep(${gapSeconds})`;

/** Returns a function that gives the distinct destinations of such frames that the container has seen. */
async function destinationsAt(host: Host): Promise<() => ReadonlySet<string>> {
  const program = `import socket
s=socket.socket(socket.AF_PACKET,socket.SOCK_RAW,socket.htons(0x9000));s.bind(("eth0",0))
s.setsockopt(socket.SOL_SOCKET,33,16<<20);print("ready")
while True: print(s.recv(64)[:6].hex())`;
  const listener = host.spawnInContainer("python3", "-uc", program);
  onTestFinished(() => void listener.kill("SIGKILL"));
  const output = outputOf(listener);
  await until("the listener", () => output().includes("ready"));
  return () => new Set(output().match(/^\w{12}$/gm));
}

const grown = async (host: Host, act: () => Promise<void> | void) => {
  const before = await host.counters();
  await act();
  const after = await host.counters();
  return (name: string) => (after[name] ?? 0) - (before[name] ?? 0);
};

describe("containers that disturb others", () => {
  const { hosts, h1, h2, h3 } = testbed(3);
  const other = `${h1.container}b`;
  const inOther = `nsenter --net=/run/netns/${other}`;
  // It has not resolved any address yet.
  beforeAll(() => {
    joinAll(hosts, "nacl");
    sh(`
      ip netns add ${other}
      ip link add eth0 netns ${other} address 02:00:00:00:01:01 mtu 1390 type veth peer name v1b netns ${h1.namespace}
      ip -n ${h1.namespace} link set v1b mtu 1390 master weave up
      ip -n ${other} addr add 10.32.0.101/24 dev eth0
      ip -n ${other} link set eth0 up`);
  });

  test("a flood is held to its share, while others resolve addresses and talk", async () => {
    // As the router does, since whatever is flooded is work for every host.
    const kernel = Reconciler.real(`/run/netns/${h1.namespace}`);
    const spoofing = new AntiSpoofing(kernel);
    await spoofing.restorePorts(new Map());
    const identity = {
      mac: "02:00:00:00:00:01",
      addresses: [{ address: parseIpv4(h1.overlay) as Ipv4, prefixLength: 12 }],
      ipv6: ["fd00::1"],
      allowed: [],
    };
    await spoofing.allowPort("vethwepl1", identity);
    // A flood costs as much as in a mesh of 33 hosts, so that a busy machine reaches the limit, too.
    setFlood(h1, 1, Array.from({ length: 16 }, () => [2, 3]).flat());
    const flood = `const s = require("dgram").createSocket("udp4"); s.bind(() => { s.setBroadcast(true);
      const b = Buffer.alloc(1000); let n = 0; const go = () => { for (let i = 0; i < 200; i++) s.send(b, 9, "10.32.0.255", () => n++);
      setImmediate(go); }; go(); })`;
    const storms = [1, 2].map(() => h1.spawnInContainer(process.execPath, "-e", flood));
    try {
      await h1.countersAbove("dropFloodLimited");
      // Past the burst.
      await sleep(500);
      let answers = "";
      const count = await grown(h1, async () => {
        const since = performance.now();
        answers = sh(`${inOther} ping -n -c 50 -i 0.02 -W 2 ${h2.overlay} || true`);
        await sleep(Math.max(0, 2_000 - (performance.now() - since)));
      });
      expect(Number(/(\d+) received/.exec(answers)?.[1])).toBeGreaterThan(40);
      expect(count("dropFloodLimited")).toBeGreaterThan(100);
      expect(count("floodsOut")).toBeGreaterThan(50);
      // Heartbeats are answered all the while.
      expect(h1.messages.filter((one) => one.kind === "path" && !one.alive)).toEqual([]);
    } finally {
      for (const storm of storms) storm.kill("SIGKILL");
      await kernel.set("anti-spoofing", {});
      setFlood(h1, 1, [2, 3]);
    }
    await until("pings", () => h2.pings(h3.overlay));
  });

  test("a container loses its own frames when more come than are carried, and not others'", async () => {
    sh(`${inOther} ping -n -c 1 -W 2 ${h3.overlay}`);
    h1.inContainer(`ping -n -c 1 -W 2 ${h2.overlay}`);
    // Counts requests, not answers: on a busy machine the pause is so long that h3 gives up its path to h1.
    const arrived = () => Number(/IcmpInEchos +(\d+)/.exec(h3.inContainer("nstat -asz IcmpInEchos"))?.[1]);
    const before = arrived();
    // Nothing is read meanwhile: the kernel keeps a thousand frames a queue.
    process.kill(h1.pid(), "SIGSTOP");
    try {
      h1.inContainer(`sh -c 'ping -n -q -c 3000 -l 3000 -W 0.1 ${h2.overlay} || true'`);
      sh(`${inOther} ping -n -q -c 20 -l 20 -W 0.01 ${h3.overlay} || true`);
    } finally {
      process.kill(h1.pid(), "SIGCONT");
    }
    await until("the other container's 20 requests", () => arrived() - before === 20, 15_000);
  });

  test("a MAC that is gone from its own host and silent elsewhere is asked for everywhere", async () => {
    h1.inContainer(`python3 -c '${frameSender("[0]", '"ffffffffffff020000000078"', "0")}'`);
    // For so long a MAC stays behind the bridge where it spoke.
    await sleep(2_000);
    const seen = await destinationsAt(h3);
    h1.inHost("bridge fdb del 02:00:00:00:00:78 dev vethwepl1 master || true");
    sh(`${inOther} python3 -c '${frameSender("[0]", '"020000000078020000000101"', "0")}'`);
    await until("the frame", () => seen().has("020000000078"));
  });
});

describe("thousands of MACs behind one host", () => {
  const { hosts, h1, h2 } = testbed(2);
  const macs = 5_000;
  /** `macsPerOwnerMax` of datapath/native/tables/mac_table.h. */
  const macsPerPeerMax = 8_192;
  const sendFrames = (host: Host, from: number, to: number, macs: string) =>
    host.inContainer(`python3 -c '${frameSender(`range(${from},${to})`, `"${macs}"%i`, "0.005*(i%50==0)")}'`);
  const [fromMany, toMany] = ["02000000000206000000%04x", "06000000%04x020000000002"];

  test("are learned and found by unicast", async () => {
    joinAll(hosts, "nacl");
    await until("pings", () => h1.pings(h2.overlay));
    sendFrames(h1, 0, macs, fromMany);
    await h2.countersAbove("macsLearned", macs - 1);
    const seen = await destinationsAt(h1);
    const count = await grown(h2, async () => {
      sendFrames(h2, 0, macs, toMany);
      await eventually(() => seen().size).toBe(macs);
    });
    // Nothing was flooded for them, but the odd neighbour discovery.
    expect(count("floodsOut")).toBeLessThan(20);
  });

  test("beyond the limit are refused, and frames to them arrive by flooding", async () => {
    sendFrames(h1, macs, macsPerPeerMax + 100, fromMany);
    await h2.countersAbove("macsRefused");
    const seen = await destinationsAt(h1);
    sendFrames(h2, macsPerPeerMax + 50, macsPerPeerMax + 60, toMany);
    await eventually(() => seen().size).toBe(10);
  });
});

describe("a line of three hosts", () => {
  const { hosts, h1, h2, h3, link } = testbed(3);

  beforeAll(() => {
    link(1, 3, false);
    joinAll(hosts, "nacl");
    setPeer(h1, h3, [2], false);
    setPeer(h3, h1, [2], false);
    setFlood(h1, 1, [2]);
    setFlood(h2, 1, [3]);
    setFlood(h2, 3, [1]);
    setFlood(h3, 3, [2]);
  });

  test("passes on nothing, or no more than it may, when told so, and counts what it drops", async () => {
    await until("pings", () => h1.pings(h3.overlay));
    const relay = (relayKbits?: number) =>
      h2.send({ kind: "configure", shortId: 2, requireSealed: true, ...(relayKbits !== undefined && { relayKbits }) });
    const drops = async () => (await h2.counters()).peers.find(({ peer }) => peer === 1)?.drops ?? {};
    relay(0);
    await h2.counters();
    expect([h1.pings(h3.overlay), h1.pings(h2.overlay)]).toEqual([false, true]);
    expect((await drops())["dropRelayOff"]).toBeGreaterThanOrEqual(3);

    const kbits = 8_000;
    relay(kbits);
    const before = (await h2.counters()).peers.find(({ peer }) => peer === 1)?.relayedFor ?? 0;
    const began = performance.now();
    h1.inContainer(`python3 -c 'import socket,time
s=socket.socket(type=socket.SOCK_DGRAM)
for burst in range(300):
  for _ in range(50): s.sendto(bytes(1000),("${h3.overlay}",9))
  time.sleep(0.01)'`);
    const after = (await h2.counters()).peers.find(({ peer }) => peer === 1);
    const bytesMax = (kbits / 8) * (performance.now() - began + 200);
    expect((after?.relayedFor ?? 0) - before).toBeLessThan(1.05 * bytesMax);
    expect((after?.relayedFor ?? 0) - before).toBeGreaterThan(1_000_000);
    expect((await drops())["dropRelayLimited"]).toBeGreaterThan(1_000);
    relay();
    await until("pings", () => h1.pings(h3.overlay));
  });

  // h1 lost h3 for a moment and forgot its session; h3 did not, and still sends on it.
  test("asks for a session with a peer when only the other end has one, though it has nothing to send", async () => {
    h1.send({ kind: "peers", set: [], remove: [3] });
    setPeer(h1, h3, [2], false);
    h3.inContainer(`ip neigh replace ${h1.overlay} lladdr 02:00:00:00:00:01 dev eth0 nud permanent`);
    const seen = h1.messages.length;
    expect(h3.pings(h1.overlay)).toBe(false);
    const wanted = () => h1.messages.slice(seen).filter((one) => one.kind === "session-wanted");
    await until("h1 to want a session", () => wanted().length > 0);
    // Repeated each second, because h3 keeps probing the path.
    expect(new Set(wanted().map(({ peer }) => peer))).toEqual(new Set([3]));
    joinSession(h1, h3, "nacl");
    await until("pings", () => h3.pings(h1.overlay));
  });

  test("keeps a frame until the relay has a session and answers, and does not send it when no peer confirms its arrival", async () => {
    for (const [host, peer] of [
      [h1, 2],
      [h2, 1],
    ] as const) {
      await host.counters();
      const sessions = host.messages.findLast((one) => one.kind === "state")?.sessions ?? [];
      host.send({
        kind: "sessions",
        set: [],
        remove: sessions.flatMap((one) => (one.peer === peer ? one.localIndex : [])),
      });
    }
    // h3's address is known, but there is no control connection to it.
    setPeer(h1, h3, [3, 2]);
    const again = sessionPair("nacl");
    h2.send({ kind: "sessions", set: [sessionEntry(again, 1, 1)], remove: [] });
    const program = h1.spawnInContainer("ping", "-c", "1", "-W", "3", h3.overlay);
    const ended = new Promise<number | null>((resolve) => program.once("exit", resolve));
    await sleep(200);
    // The relay's first echo comes two ticks later, as over a long distance.
    process.kill(h2.pid(), "SIGSTOP");
    h1.send({ kind: "sessions", set: [sessionEntry(again, 0, 2)], remove: [] });
    await sleep(220);
    process.kill(h2.pid(), "SIGCONT");
    expect(await ended).toBe(0);
  });
});

describe("a triangle in which every host forwards every broadcast", () => {
  const { hosts, h1, h2, h3, link } = testbed(3);

  beforeAll(async () => {
    joinAll(hosts, "nacl");
    // The relays come later, because a host rightly asks them while its peer has not answered yet.
    for (const peer of [h2, h3]) await until("pings", () => h1.pings(peer.overlay));
    await until("the direct paths", async () => (await h1.counters()).peers.every(({ path }) => path === "alive"));
    for (const host of hosts) {
      const others = hosts.filter((peer) => peer !== host);
      for (const peer of others) {
        setPeer(host, peer, [peer.number, ...others.filter((one) => one !== peer).map((one) => one.number)]);
        setFlood(host, peer.number, [1, 2, 3]);
      }
    }
  });

  test("asks no relay while the direct path works", async () => {
    await until("pings", () => h1.pings(h3.overlay));
    const { hop, paths } = await until("the direct path to be measured", async () => {
      const peer = (await h1.counters()).peers.find(({ peer }) => peer === 3);
      return peer?.paths.some(({ requests }) => requests > 3) && peer;
    });
    expect([hop, paths.map(({ kind }) => kind)]).toEqual([3, ["direct"]]);
  });

  test("keeps a path that loses four heartbeats in a row", async () => {
    await until("pings", () => h1.pings(h2.overlay));
    // Requests are shorter than their echoes and than frames. Measurements have the same length, and take every second drop.
    const rule = `ip saddr ${h1.underlay} udp length 56 numgen inc mod 1000 lt 8 drop`;
    h2.inHost(`nft 'table inet test { chain in { type filter hook input priority 0; ${rule}; }; }'`);
    await sleep(2_500);
    const { pathsDied, peers } = await h1.counters();
    h2.inHost("nft delete table inet test");
    expect(peers.find(({ peer }) => peer === 2)?.probesLost).toBeGreaterThan(0);
    expect(pathsDied).toBe(0);
  });

  test("delivers no broadcast twice and each small one to every host, though the tables loop", async () => {
    const sockets = await Promise.all(hosts.map((host) => new SocketIn(host.container, 4200).ready()));
    for (let i = 0; i < 20; i++) {
      sockets[0]!.send("10.32.0.255", 4200, Buffer.concat([Buffer.from([i]), randomBytes(i % 2 === 0 ? 100 : 3_000)]));
      if (i === 10) link(1, 3, false);
      if (i === 15) link(1, 3, true);
    }
    await until("the broadcasts", () => sockets.every(({ received }) => received.some(({ bytes }) => bytes[0] === 18)));
    // For the copies that must not come.
    await sleep(600);
    for (const socket of sockets.slice(1)) {
      const tags = socket.received.map(({ bytes }) => bytes[0]);
      expect(tags).toEqual([...new Set(tags)]);
      // Fragments that come by different neighbours are not joined, so a loop may cost a large broadcast.
      const [small, large] = [0, 1].map((rest) => tags.filter((tag) => tag! % 2 === rest));
      expect(small).toHaveLength(10);
      expect(large).not.toHaveLength(0);
    }
    const { dropOwnSource = 0, dropFloodRepeated = 0 } = await h2.counters();
    expect(dropFloodRepeated + dropOwnSource).toBeGreaterThan(10);
  });
});

/** The container's kernel asks only once, so a ping is answered only if the datapath loses neither the request nor the reply. */
describe("a request for a MAC while a table is out of date", () => {
  const { hosts, h1, h2, h3 } = testbed(3);
  const first = 0x0a200000;
  /** The namespaces of the containers on h1 and h3, by network. */
  const ends = { 0: [h1.container, h3.container], 7: ["", ""] } as Record<0 | 7, [string, string]>;

  /** Gives `host` a table in which the address of each host's container belongs to that host, except as `wrong` says. */
  function setOwners(host: Host, wrong: Readonly<Record<number, Host>> = {}): void {
    const mesh = {
      first,
      size: 256,
      ipv6Prefix: `fd${"00".repeat(11)}`,
      macPrefix: "0257",
      routed: [],
      behindRoutes: [],
      permitted: [],
      clients: [],
    };
    const blocks = [1, 2, 3].map((at) => [first + at, first + at, (wrong[at]?.number ?? at) - 1]);
    host.send({ kind: "ownership", ...mesh, self: keyOf(host.number), hosts: [1, 2, 3].map(keyOf), blocks });
  }

  /** Each makes a table wrong, and returns the function that corrects it. */
  const lateTables: Readonly<Record<string, () => () => void>> = {
    "the sender knows the previous owner": () => {
      setOwners(h1, { 3: h2 });
      return () => setOwners(h1);
    },
    "the sender was the previous owner": () => {
      setOwners(h1, { 3: h1 });
      return () => setOwners(h1);
    },
    "the receiver knows the previous owner of the sender's address": () => {
      setOwners(h3, { 1: h2 });
      return () => setOwners(h3);
    },
    "the sender does not know the receiver": () => {
      h1.send({ kind: "peers", set: [], remove: [3] });
      return () => {
        setPeer(h1, h3);
        joinSession(h1, h3, "nacl");
      };
    },
    "the receiver lacks the session": () => {
      const pair = sessionPair("nacl");
      h1.send({ kind: "sessions", set: [sessionEntry(pair, 0, 3)], remove: [] });
      return () => h3.send({ kind: "sessions", set: [sessionEntry(pair, 1, 1)], remove: [] });
    },
    "the receiver has no return route": () => {
      setPeer(h3, h1, []);
      return () => setPeer(h3, h1);
    },
  };

  beforeAll(async () => {
    for (const [at, host] of [h1, h3].entries()) {
      ends[7][at] = await host.addNetwork(7, `02:aa:00:00:00:0${host.number}`);
      for (const container of [ends[0][at], ends[7][at]]) {
        sh(`ip -n ${container} addr add fd00::a20:${host.number}/64 dev eth0 nodad
        for name in arp_cache ndisc_cache; do
          ip -n ${container} ntable change name $name dev eth0 retrans 60000 base_reachable 600000 delay_probe 600000
        done`);
      }
    }
    joinAll(hosts, "nacl");
    for (const host of hosts) setOwners(host);
  });

  /** Corrects the table after the request has left the container. False: the ping got no answer. */
  async function pingsDespite(makeWrong: () => () => void, network: 0 | 7, address: string): Promise<boolean> {
    const correct = makeWrong();
    for (const container of ends[network]) sh(`ip -n ${container} neigh flush all`);
    await Promise.all([h1.counters(), h3.counters()]);
    const [client] = ends[network];
    const ended = once(spawn("nsenter", [`--net=/run/netns/${client}`, "ping", "-c1", "-W2", address]), "exit");
    await until("the request", () => sh(`ip -n ${client} neigh show ${address}`) !== "");
    await sleep(50);
    expect(sh(`ip -n ${client} neigh show ${address}`)).toContain("INCOMPLETE");
    correct();
    return (await ended)[0] === 0;
  }

  describe.each([
    ["ARP", 0, h3.overlay],
    ["neighbour discovery in a separate network", 7, "fd00::a20:3"],
  ] as const)("%s", (_, network, address) => {
    // A busy machine may correct the table later than the second for which a request is kept.
    test.each(Object.entries(lateTables))("succeeds if at first %s", async (_, makeWrong) => {
      await until("an answer", () => pingsDespite(makeWrong, network, address), 8_000);
    });
  });

  test("a request is not repeated after its reply", async () => {
    await until("an answer", () => pingsDespite(lateTables["the sender knows the previous owner"]!, 0, h3.overlay));
    const requests = () => h1.counters().then(({ peers }) => peers.find(({ peer }) => peer === 2)?.framesOut ?? 0);
    const sent = await requests();
    setOwners(h1, { 3: h2 });
    expect(await requests()).toBe(sent);
  });
});
