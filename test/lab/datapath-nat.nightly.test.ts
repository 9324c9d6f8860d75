/**
 * Datapath processes behind NATs, without routers: they learn and follow an address without configuration, two NATs are
 * opened by requests through a relay, and a replayed datagram diverts nothing.
 */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { heartbeatRequest, SocketIn, StrangePeer, typeData, typeHeartbeat } from "./datapath-raw-peer.ts";
import {
  type Host,
  joinAll,
  joinSession,
  keyOf,
  sessionEntry,
  sessionPair,
  setFlood,
  setPeer,
  sh,
  sleep,
  sleevePort,
  Testbed,
  until,
} from "./datapath-testbed.ts";

const outside = (host: Host) => `10.99.0.${100 + host.number}`;

/**
 * Moves the host from the switch, or from behind another NAT, to behind a new one with that outer address. `port`: nft's
 * words for the outer port. Only answers come in.
 */
function putBehindNat(host: Host, port: string, outer = outside(host)): void {
  const { namespace, number } = host;
  const nat = namespace.replace(/-h\d+$/, `-nat${number}`);
  const sw = namespace.replace(/-h\d+$/, "-sw");
  sh(`
    ip -n ${namespace} link del e0
    # A namespace goes some time after it was deleted, and what is in it answers until then.
    ip -n ${sw} link del n${number} 2>/dev/null || true
    ip netns del ${nat} 2>/dev/null || true
    ip netns add ${nat}
    ip -n ${nat} link set lo up
    ip link add o0 netns ${nat} address 02:00:00:00:01:0${number} type veth peer name n${number} netns ${sw}
    ip -n ${sw} link set n${number} master br0 up
    ip -n ${nat} addr add ${outer}/24 dev o0
    ip -n ${nat} link set o0 up
    # Before the host is connected: a flow that passed once without translation is never isBehindNat.
    nsenter --net=/run/netns/${nat} nft '
      table ip nat {
        chain out {
          type nat hook postrouting priority 100
          oifname o0 meta l4proto udp snat to ${outer}:${port}
        }
      }
      table ip filter {
        chain in {
          type filter hook forward priority 0
          iifname o0 ct state new drop
        }
        # Delivered, it would take the place of the flow that answers it.
        chain here {
          type filter hook input priority 0
          iifname o0 ct state new meta l4proto udp drop
        }
      }'
    ip link add e0 netns ${namespace} type veth peer name i0 netns ${nat}
    ip -n ${nat} addr add 192.168.${number}.1/24 dev i0
    ip -n ${nat} link set i0 up
    ip -n ${namespace} addr add 192.168.${number}.2/24 dev e0
    ip -n ${namespace} link set e0 up
    ip -n ${namespace} route add default via 192.168.${number}.1
    nsenter --net=/run/netns/${nat} sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'`);
}

const reaches = (from: Host, to: Host) =>
  from.inContainer(`ping -c 1 -W 1 ${to.overlay} || true`).includes(" 0% packet loss");

const hopTo = async (from: Host, to: Host) => (await from.counters()).peers.find(({ peer }) => peer === to.number)?.hop;

const isDirect = async (from: Host, to: Host) =>
  (await from.counters()).peers.find(({ peer }) => peer === to.number)?.path === "alive";

/** Pings 50 times a second meanwhile; milliseconds of the longest run without an answer. */
async function longestSilence(from: Host, to: Host, meanwhile: () => Promise<unknown>): Promise<number> {
  const child = from.spawnInContainer("ping", "-n", "-i", "0.02", to.overlay);
  let output = "";
  child.stdout?.on("data", (chunk: Buffer) => {
    output += chunk.toString();
  });
  await until("a first answer", () => output.includes("icmp_seq="));
  await meanwhile();
  child.kill("SIGINT");
  await new Promise((resolve) => child.once("close", resolve));
  const answered = [...output.matchAll(/bytes from .* icmp_seq=(\d+)/g)].map(([, seq]) => Number(seq));
  const gaps = answered.map((seq, i) => seq - (answered[i - 1] ?? 0) - 1);
  return 20 * Math.max(...gaps);
}

describe.each(["nacl", "none"] as const)("a host behind a NAT and one that is not, suite %s", (suite) => {
  const testbed = new Testbed(`nat-${suite}`, 2);
  const h1 = testbed.host(1);
  const h2 = testbed.host(2);

  beforeAll(async () => {
    await testbed.open();
    for (const host of testbed.hosts)
      await until("the state", () => host.messages.find(({ kind }) => kind === "state"));
    putBehindNat(h1, "20000-30000 random");
    joinAll(testbed.hosts, suite);
    // As the control connection shows it: the host is right, the port is not.
    setPeer(h2, h1, [1], true, outside(h1));
  });
  afterAll(() => testbed.close());

  it("reach each other without a configured port", async () => {
    await until("pings", () => reaches(h1, h2));
    await until("pings back", () => reaches(h2, h1));
    const { peers } = await h2.counters();
    expect(peers[0]).toMatchObject({ peer: 1, hop: 1, endpoint: { host: outside(h1) } });
    expect(peers[0]?.endpoint?.port).toBeGreaterThanOrEqual(20_000);
    expect((await h1.counters()).peers[0]?.observedAddress).toEqual(peers[0]?.endpoint);
  });

  it("go on within 3 s when the NAT restarts and gives another port, and when the host moves behind another", async () => {
    const before = (await h2.counters()).peers[0]?.endpoint;
    const restarted = await longestSilence(h1, h2, async () => {
      putBehindNat(h1, "30001-40000 random");
      await sleep(2_500);
    });
    expect((await h2.counters()).peers[0]?.endpoint).not.toEqual(before);
    expect(restarted).toBeLessThan(3_000);
    const moved = await longestSilence(h2, h1, async () => {
      putBehindNat(h1, "7003", "10.99.0.200");
      await sleep(2_500);
    });
    expect((await h2.counters()).peers[0]?.endpoint).toEqual({ host: "10.99.0.200", port: 7003 });
    expect(moved).toBeLessThan(3_000);
  });
});

describe("a NAT that forgets after 4 s of silence", () => {
  const testbed = new Testbed("memory", 2);
  const h1 = testbed.host(1);
  const h2 = testbed.host(2);
  const requests = async () => (await h2.counters())["heartbeatsIn"] ?? 0;

  beforeAll(async () => {
    await testbed.open();
    putBehindNat(h1, "7001");
    const timeouts = ["timeout", "timeout_stream"].map(
      (name) => `echo 4 >/proc/sys/net/netfilter/nf_conntrack_udp_${name}`,
    );
    sh(`nsenter --net=/run/netns/${h1.namespace.replace(/-h1$/, "-nat1")} sh -c '${timeouts.join("; ")}'`);
    // Nothing is flooded, so that the pair is at rest from the beginning.
    for (const host of testbed.hosts) host.send({ kind: "configure", shortId: host.number, requireSealed: true });
    setPeer(h1, h2);
    setPeer(h2, h1, [1], true, outside(h1));
    joinSession(h1, h2, "nacl");
    for (const host of testbed.hosts)
      await until("an answer", () => host.messages.some((one) => one.kind === "path" && one.alive));
  });
  afterAll(() => testbed.close());

  const outcomeOf = async (silenceMs: number) => {
    const seen = h1.messages.length;
    h1.send({ kind: "measure-nat-timeout", peer: 2, silenceMs });
    const message = await until(
      `what came of ${silenceMs} ms`,
      () => h1.messages.slice(seen).find(({ kind }) => kind === "nat-timeout"),
      30_000,
    );
    return message.kind === "nat-timeout" && message.outcome;
  };

  it("is measured, and no path dies by it", async () => {
    expect(await outcomeOf(2_000)).toBe("kept");
    expect(await outcomeOf(6_000)).toBe("lost");
    expect(await outcomeOf(2_000)).toBe("kept");
    // Longer than the peer risks to be silent, whose own NAT may forget as well.
    expect(await outcomeOf(7_000)).toBe("unknown");
    const deaths = testbed.hosts.flatMap(({ messages }) => messages.filter((one) => one.kind === "path" && !one.alive));
    expect(deaths).toEqual([]);
  });

  it("lets idle paths be probed as seldom as the router says, and notices a failure at once when probed on demand", async () => {
    for (const host of testbed.hosts) host.send({ kind: "keep-alive", intervalMs: 60_000 });
    await sleep(1_000);
    const before = await requests();
    await sleep(6_000);
    expect((await requests()) - before).toBeLessThanOrEqual(1);
    h2.inHost("nft 'table inet cut { chain in { type filter hook input priority 0; iifname e0 drop; }; }'");
    h1.send({ kind: "probe-path", peer: 2 });
    await until("its death", () => h1.messages.some((one) => one.kind === "path" && !one.alive));
  });
});

/** The next port for each address that is sent to. */
const counting = `numgen inc mod 1024 map { ${Array.from({ length: 1_024 }, (_, at) => `${at} : ${40_000 + at}`).join(", ")} }`;

/** Two hosts behind NATs that meet through a public third one. The NATs admit only endpoints that the host sent to. */
async function meetBy({ hosts }: Testbed, ports: readonly [string, string], relays: boolean): Promise<void> {
  const [h1, h2, h3] = hosts as [Host, Host, Host];
  putBehindNat(h1, ports[0]);
  putBehindNat(h2, ports[1]);
  for (const host of hosts) host.send({ kind: "configure", shortId: host.number, requireSealed: true });
  if (!relays) h3.send({ kind: "configure", shortId: 3, requireSealed: true, relayKbits: 0 });
  setPeer(h1, h3);
  setPeer(h2, h3);
  setPeer(h3, h1, [1], true, outside(h1));
  setPeer(h3, h2, [2], true, outside(h2));
  setPeer(h1, h2, [2, 3], true, outside(h2));
  setPeer(h2, h1, [1, 3], true, outside(h1));
  setFlood(h1, 1, [3]);
  setFlood(h2, 2, [3]);
  setFlood(h3, 1, [2]);
  setFlood(h3, 2, [1]);
  joinSession(h1, h2, "aes-256-gcm");
  for (const host of [h1, h2]) {
    const pair = sessionPair("aes-256-gcm");
    host.send({ kind: "sessions", set: [{ ...sessionEntry(pair, 0, 3), relays }], remove: [] });
    h3.send({ kind: "sessions", set: [sessionEntry(pair, 1, host.number)], remove: [] });
  }
}

describe.each([
  { what: "of one port each", name: "punch", ports: ["7001", "7002"] },
  { what: "that count their ports up", name: "count", ports: [counting, counting] },
] as const)("two hosts behind NATs $what, and a relay that is not", ({ name, ports }) => {
  const testbed = new Testbed(name, 3);
  const [h1, h2, h3] = testbed.hosts as [Host, Host, Host];

  beforeAll(async () => {
    await testbed.open();
    await meetBy(testbed, ports, true);
  });
  afterAll(() => testbed.close());

  it("lose nothing while the relay carries, are direct within 5 s, and stay so when the relay is gone", async () => {
    await until("pings", () => reaches(h1, h2));
    const began = performance.now();
    while ((await hopTo(h1, h2)) !== 2 || (await hopTo(h2, h1)) !== 1) {
      expect(performance.now() - began).toBeLessThan(5_000);
      expect(reaches(h1, h2)).toBe(true);
    }
    expect((await h1.counters()).peers.find(({ peer }) => peer === 2)?.endpoint?.host).toBe(outside(h2));
    sh(`ip -n ${h3.namespace} link set e0 down`);
    await sleep(2_000);
    expect(reaches(h1, h2)).toBe(true);
    sh(`ip -n ${h3.namespace} link set e0 up`);
  });
});

describe("two hosts behind NATs that count their ports up", () => {
  const testbed = new Testbed("unheard", 3);
  const [h1, h2, h3] = testbed.hosts as [Host, Host, Host];

  beforeAll(async () => {
    await testbed.open();
    // Calls are the only datagrams of such a length here.
    h3.inHost(`nft 'table inet cut { chain out {
      type filter hook output priority 0; ip daddr ${outside(h2)} udp length 200-600 drop;
    }; }'`);
    await meetBy(testbed, [counting, counting], true);
  });
  afterAll(() => testbed.close());

  it("meet though one of them asked where the other told, and could not tell by which ports", async () => {
    await until("pings", () => reaches(h1, h2));
    while ((await h1.counters())["candidateProbes"] === 0) await sleep(20);
    h3.inHost("nft delete table inet cut");
    const began = performance.now();
    while (!(await isDirect(h1, h2)) || !(await isDirect(h2, h1))) {
      expect(performance.now() - began).toBeLessThan(5_000);
      expect(reaches(h1, h2)).toBe(true);
    }
  });
});

describe("two hosts behind NATs, and one between them that relays nothing", () => {
  const testbed = new Testbed("introduced", 3);
  const [h1, h2] = testbed.hosts as [Host, Host, Host];

  beforeAll(async () => {
    await testbed.open();
    await meetBy(testbed, [counting, counting], false);
  });
  afterAll(() => testbed.close());

  it("meet by it all the same", async () => {
    await until("pings", () => reaches(h1, h2), 10_000);
    expect([await hopTo(h1, h2), await hopTo(h2, h1)]).toEqual([2, 1]);
  });
});

describe("a datagram that comes from elsewhere", () => {
  const testbed = new Testbed("raced", 2);
  const h1 = testbed.host(1);
  const h2 = testbed.host(2);
  const pair = sessionPair("nacl");
  let home: SocketIn;
  let elsewhere: SocketIn;

  beforeAll(async () => {
    await testbed.open();
    home = new SocketIn(h2.namespace, 7000);
    elsewhere = new SocketIn(h2.namespace, 7001);
    await Promise.all([home.ready(), elsewhere.ready()]);
    h1.send({ kind: "configure", shortId: 1, requireSealed: true });
    setPeer(h1, h2);
    const entry = {
      shortId: 9,
      key: keyOf(9),
      name: "stranger",
      endpoint: { host: h2.underlay, port: 7000 },
      hops: [9],
    };
    h1.send({ kind: "peers", set: [entry], remove: [] });
    h1.send({ kind: "sessions", set: [sessionEntry(pair, 0, 9)], remove: [] });
  });
  afterAll(() => {
    home?.close();
    elsewhere?.close();
    testbed.close();
  });

  /** Returns a function that answers the datagrams that arrived since its last call. */
  function answering(socket: SocketIn, peer: StrangePeer, from: SocketIn = socket) {
    const answerer = new StrangePeer(socket, pair, h1.underlay);
    let seen = 0;
    return () => {
      const heard = answerer.heard();
      for (const { type, content } of heard.slice(seen)) {
        if (type !== typeHeartbeat || content[0] !== 1) continue;
        const echo = Buffer.alloc(16);
        Buffer.from(content).copy(echo, 0, 0, 16);
        echo[0] = 2;
        echo.writeUInt16BE(48, 2);
        from.send(h1.underlay, sleevePort, peer.datagram(typeHeartbeat, echo));
      }
      seen = heard.length;
    };
  }

  const endpoint = async () => (await h1.counters()).peers.find(({ peer }) => peer === 9)?.endpoint;

  async function run(ms: number, ...answers: readonly (() => void)[]): Promise<void> {
    for (const end = performance.now() + ms; performance.now() < end; await sleep(20)) for (const one of answers) one();
  }

  const isAlive = () => {
    const last = h1.messages.findLast((message) => message.kind === "path" && message.peer === 9);
    return last?.kind === "path" && last.alive;
  };

  it("diverts nothing unless its address answers and the peer's no longer does", async () => {
    const peer = new StrangePeer(home, pair, h1.underlay);
    const answerHome = answering(home, peer);
    const answerElsewhere = answering(elsewhere, peer);
    await run(1_000, answerHome);
    // An attacker replays it, and the copy arrives before the original.
    const raced = () => elsewhere.send(h1.underlay, sleevePort, peer.datagram(typeHeartbeat, heartbeatRequest(1, 1)));
    raced();
    await run(1_500, answerHome);
    expect(elsewhere.received.length).toBeGreaterThan(0);
    expect(await endpoint()).toBeUndefined();
    // The attacker forwards the probes to the peer and back.
    raced();
    await run(2_500, answerHome, answerElsewhere);
    expect(await endpoint()).toBeUndefined();
    // The peer has moved there.
    raced();
    await run(1_500, answerElsewhere);
    expect(await endpoint()).toEqual({ host: h2.underlay, port: 7001 });
    // The peer also answers at the configured address, so traffic returns there.
    const deadline = performance.now() + 60_000;
    while ((await endpoint()) !== undefined) {
      expect(performance.now()).toBeLessThan(deadline);
      elsewhere.send(h1.underlay, sleevePort, peer.datagram(typeData, Buffer.of(1, 0, 0, 0)));
      await run(1_000, answerHome, answerElsewhere);
    }
  });

  it("is no worse than the router's word, which is proven as well, and does not make the last address forgotten", async () => {
    const answerHome = answering(home, new StrangePeer(home, pair, h1.underlay, 50_000));
    const push = (port: number) => {
      const entry = { shortId: 9, key: keyOf(9), name: "stranger", endpoint: { host: h2.underlay, port }, hops: [9] };
      h1.send({ kind: "peers", set: [entry], remove: [] });
    };
    await run(1_000, answerHome);
    push(7002);
    await run(2_000, answerHome);
    expect(await endpoint()).toEqual({ host: h2.underlay, port: 7000 });
    expect(isAlive()).toBe(true);
    await until("the path to be dead", () => !isAlive());
    push(7003);
    await run(2_000, answerHome);
    expect(await endpoint()).toEqual({ host: h2.underlay, port: 7000 });
    push(7000);
  });

  it("sends little to addresses that a peer invented, or that belong to no host", async () => {
    const peer = new StrangePeer(home, pair, h1.underlay, 100_000);
    // Otherwise the host ignores hole punching.
    await until("the path to be dead", () => !isAlive());
    sh(`ip -n ${h1.namespace} route add 169.254.0.0/16 dev e0`);
    const before = await h1.counters();
    const began = performance.now();
    for (let call = 0; call < 200; call++) {
      const places = Array.from({ length: 16 }, (_, i) => {
        const noHosts = [
          [127, 0, 0, 1],
          [224, 0, 0, 1],
          [169, 254, 0, 1],
        ];
        const host = noHosts[i] ?? [10, 99, 1 + (call >> 4), 16 * (call & 15) + i];
        return Buffer.from([...new Uint8Array(10), 0xff, 0xff, ...host, 0x1a, 0x7f]);
      });
      const content = Buffer.concat([heartbeatRequest(0, 1), Buffer.from([places.length]), ...places]);
      content[1] = 1;
      const hop = Buffer.from([2, 16, 0, 0, 0, 0, 0, 9, 0, 0, 0, 1]);
      peer.send(peer.datagram(typeData, Buffer.concat([hop, peer.datagram(typeHeartbeat, content)])));
    }
    await sleep(1_000);
    const after = await h1.counters();
    const grown = (name: string) => (after[name] ?? 0) - (before[name] ?? 0);
    expect(grown("holePunchesIn")).toBe(200);
    expect(grown("candidateProbesLimited")).toBeGreaterThan(0);
    expect(grown("candidateProbes")).toBeGreaterThan(60);
    expect(grown("candidateProbes")).toBeLessThanOrEqual(80 + (8 * (performance.now() - began)) / 1_000);
    expect(h1.inHost("ip neigh show nud all")).not.toMatch(/127\.0\.0\.1|224\.0\.0\.1|169\.254\.0\.1/);
  });
});
