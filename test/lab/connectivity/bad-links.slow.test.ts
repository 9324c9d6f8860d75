/** Links that fail, lose packets or are narrow, while containers talk. Traffic takes a relay or goes on unchanged, and returns. */

import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, onTestFinished, test } from "vitest";
import type { DatapathPeerView } from "../../../api/status.ts";
import { labCut, labSetLine } from "../../../weave-cli/lab/link.ts";
import { labKill } from "../../../weave-cli/lab/power.ts";
import { pathBecomes, peerOf } from "../support/datapath/fast-path-lab.ts";
import { meshLab, until } from "../support/mesh-lab.ts";
import { eventually, isFull, stepsOn } from "../support/steps.ts";
import { longestGapMs, type PingCount, type PingStream, startPing, stopPings } from "../support/traffic/ping-stream.ts";
import { disturb, expectUnchanged } from "../support/traffic/transfer.ts";

describe("four hosts", () => {
  const lab = meshLab({ hosts: 4 });
  const { statusOf, reaches, connectionOf } = stepsOn(lab);
  /** Three times the promised outage for traffic over a relay. */
  const outageMsMax = 3 * 5_000;
  const pathIs = (path: string) => pathBecomes(lab, path, ["h1", "h2"], ["h2", "h1"]);

  /** The reason that `weave trace PEER` gives for the direct path's state. */
  async function whyOf(host: string, peer: string): Promise<string> {
    const { candidates } = await lab.client(host).call("GET /v1/trace", { to: peer });
    return candidates.find(({ path }) => path === "sleeve")?.why ?? "";
  }

  /** A host probes an address that it has left again after 30 s. */
  const bothSay = (atH1: RegExp, atH2: RegExp) =>
    eventually(() => Promise.all([whyOf("h1", "h2"), whyOf("h2", "h1")])).toEqual([
      expect.stringMatching(atH1),
      expect.stringMatching(atH2),
    ]);

  const addressOfH1 = { ip: "10.99.0.1", ip6: "fd99::1" };

  /** Drops a protocol between h1 and h2, at h2, until `heal`; in all directions at once. */
  async function cut(
    protocol: "tcp" | "udp",
    hooks: readonly ("input" | "output")[],
    families: readonly (keyof typeof addressOfH1)[] = ["ip", "ip6"],
  ): Promise<void> {
    const rules = hooks.flatMap((hook) => [
      `add chain inet cut ${hook} { type filter hook ${hook} priority -400 ; }`,
      ...families.map((family) => {
        const end = hook === "input" ? "saddr" : "daddr";
        return `add rule inet cut ${hook} ${family} ${end} ${addressOfH1[family]} meta l4proto ${protocol} drop`;
      }),
    ]);
    await lab.ok("h2", "nft", ["add table inet cut", ...rules].join("\n"));
    onTestFinished(async () => {
      await heal();
    });
  }
  const heal = () => lab.exec("h2", "nft", "delete", "table", "inet", "cut");

  /** Ends the pings. None was answered twice. */
  async function outcomeOf(stream: PingStream): Promise<PingCount> {
    const [count] = await stopPings([stream]);
    expect(stream.program.stdout()).not.toContain("DUP!");
    return count as PingCount;
  }

  const blocked = /two-way UDP is not working between the two hosts, so/;
  const arrivesHere = /the peer's datagrams arrive here, but ours do not reach the peer/;
  const arrivesThere = /our datagrams reach the peer, but the peer's do not arrive here/;
  test.each([
    { what: "UDP cut", hooks: ["input", "output"] as const, atH1: blocked, atH2: blocked },
    { what: "UDP cut from h1 to h2", hooks: ["input"] as const, atH1: arrivesHere, atH2: arrivesThere },
    { what: "UDP cut from h2 to h1", hooks: ["output"] as const, atH1: arrivesThere, atH2: arrivesHere },
  ])("$what: both say so, traffic takes a relay, and returns", async ({ hooks, atH1, atH2 }) => {
    await pathIs("sleeve");
    const stream = await startPing(lab, "h1c1", "h2c1");
    await cut("udp", hooks);
    await pathIs("relay");
    expect(await connectionOf("h1", "h2")).toBeDefined();
    // ARP takes the relay too.
    await lab.ok("h1c1", "ip", "neigh", "flush", "all");
    await reaches("h1c1", "h2c1");
    await bothSay(atH1, atH2);
    await heal();
    await pathIs("sleeve");
    expect(longestGapMs(await outcomeOf(stream))).toBeLessThan(outageMsMax);
  });

  test("UDP cut over one family alone: both say so, and traffic goes on over the other", async () => {
    await pathIs("sleeve");
    const stream = await startPing(lab, "h1c1", "h2c1");
    // The one of their control connection, where they are looked for first.
    const isIpv6 = (await connectionOf("h1", "h2"))?.remote.startsWith("[");
    await cut("udp", ["input", "output"], [isIpv6 ? "ip6" : "ip"]);
    const said = isIpv6 ? /over IPv4 only/ : /over IPv6 only/;
    await bothSay(said, said);
    await sleep(3_000);
    expect([(await peerOf(lab, "h1", "h2"))?.path, (await peerOf(lab, "h2", "h1"))?.path]).toEqual([
      "sleeve",
      "sleeve",
    ]);
    await heal();
    expect(longestGapMs(await outcomeOf(stream))).toBeLessThan(outageMsMax);
  });

  test.runIf(isFull)(
    "TCP cut: no packet is lost, neither while the peer is stale, nor later without a control connection",
    async () => {
      const stream = await startPing(lab, "h1c1", "h2c1");
      await cut("tcp", ["input", "output"]);
      await eventually(async () => (await statusOf("h1")).connections).toContainEqual(
        expect.objectContaining({ name: "h2", state: "stale" }),
      );
      // A host announces the connection for two more minutes, because its peer may only restart.
      const announced = async () =>
        (await statusOf("h1")).peers.find(({ self }) => self)?.connections.map(({ name }) => name);
      await eventually(announced, 150_000).not.toContain("h2");
      await sleep(3_000);
      await pathIs("sleeve");
      await heal();
      await eventually(() => connectionOf("h1", "h2")).toBeDefined();
      expect((await outcomeOf(stream)).lost).toEqual([]);
    },
  );

  describe("h1 and h4 cannot reach each other, and two hosts may relay", () => {
    /** Between h1 and a relay, each way. */
    const delay = (relay: string, ms: number) =>
      labSetLine({ lab: lab.name, from: "h1", to: relay, oneWay: false }, { delayUs: 1_000 * ms });

    /** Both ends choose for themselves. */
    const relayBecomes = (via: string) =>
      eventually(() => Promise.all([peerOf(lab, "h1", "h4"), peerOf(lab, "h4", "h1")])).toMatchObject([
        { path: "relay", via },
        { path: "relay", via },
      ]);

    test("the faster relay is taken, and a better one that appears without a lost ping", async () => {
      await delay("h2", 30);
      await delay("h3", 10);
      await labCut({ lab: lab.name, from: "h1", to: "h4", oneWay: false });
      const first = await startPing(lab, "h1c1", "h4c1");
      await relayBecomes("h3");
      // Measured from end to end, so it includes the line's delay twice, once earlier measurements have faded.
      await until(
        async () => {
          const ways = (await peerOf(lab, "h1", "h4"))?.candidates.filter(({ path }) => path === "relay") ?? [];
          const [fast, slow] = ways.toSorted((one, other) => (one.rttMicros ?? 0) - (other.rttMicros ?? 0));
          return fast?.state === "in-use" && (fast.rttMicros ?? 0) > 15_000 && (slow?.rttMicros ?? 0) > 30_000;
        },
        { what: "the round trips over both relays", everyMs: 200 },
      );

      const stream = await startPing(lab, "h1c1", "h4c1");
      await delay("h2", 0);
      await relayBecomes("h2");
      await first.program.stop();
      expect((await outcomeOf(stream)).lost).toEqual([]);
    });

    test("a relay that loses its power under load is replaced within 5 s", async () => {
      const stream = await startPing(lab, "h1c1", "h4c1");
      await labKill(lab.name, "h2", "host");
      await relayBecomes("h3");
      await reaches("h1c1", "h4c1");
      const count = await outcomeOf(stream);
      expect(count.lost.length).toBeGreaterThan(0);
      expect(longestGapMs(count)).toBeLessThan(5_000);
    });
  });
});

describe("three hosts in a line, with only IPv6 between them", () => {
  const lab = meshLab({ hosts: 3, ipv6: true, topology: "line", words: ["--underlay=ipv6"] });
  const { weave, statusOf, reaches, loses, connectionOf } = stepsOn(lab);
  const addressesOf = (container: string) => [lab.address(container), lab.ipv6(container)];
  const mtuBecomes = (mtu: number) =>
    eventually(() => Promise.all([peerOf(lab, "h1", "h2"), peerOf(lab, "h2", "h1")])).toSatisfy(
      (ends: readonly (DatapathPeerView | undefined)[]) =>
        ends.every((end) => Number(end?.mtu) <= mtu && Number(end?.mtu) > mtu - 8),
    );

  test("containers talk directly, and through the host in the middle", async () => {
    expect(await lab.ok("h1", "ip", "-4", "-o", "addr", "show", "dev", "eth0")).toBe("");
    for (const address of ["h2c1", "h3c1"].flatMap(addressesOf)) await reaches("h1c1", address);
    expect((await connectionOf("h1", "h2"))?.remote).toContain("[fd99::2]");
    await eventually(() => weave("h1", "status", "datapath")).toMatch(/h3 +relayed via h2/);
    await eventually(async () => (await statusOf("h2")).datapath.totals["relayed"]).toBeGreaterThan(3);
  });

  test("a path that is narrower than the interfaces is found, and what is longer arrives all the same, also over the relay", async () => {
    const pings = lab.start("h1c1", "ping", "-n", "-i0.05", lab.address("h2c1"));
    await mtuBecomes(1_500);
    await lab.lab("mtu", "h1", "h2", "1400");
    await mtuBecomes(1_400);
    for (const [from, to] of [
      ["h1c1", "h2c1"],
      ["h1c1", "h3c1"],
      ["h3c1", "h1c1"],
    ] as const) {
      await lab.ok(from, "ping", "-c3", "-i0.2", "-W3", "-s", "8000", lab.address(to));
      await lab.ok(from, "ping", "-c3", "-i0.2", "-W3", "-s", "1300", lab.ipv6(to));
    }
    await pings.stop("SIGINT");
  });

  test("bulk TCP arrives unchanged while links lose, reorder and repeat, in both families, directly and relayed", async () => {
    await disturb(lab, "h1", "h2");
    await disturb(lab, "h2", "h3");
    await expectUnchanged(lab, "h1c1", "h2c1", addressesOf("h2c1"));
    await expectUnchanged(lab, "h3c1", "h1c1", addressesOf("h1c1"));
    const totalsOf = async (host: string) => (await statusOf(host)).datapath.totals;
    await eventually(async () => (await totalsOf("h1"))["framesRecovered"]).toBeGreaterThan(0);
    for (const host of ["h1", "h2", "h3"])
      expect(await totalsOf(host)).toMatchObject({ dropOffload: 0, dropMalformed: 0, dropBadTag: 0 });
  });

  test("the ends lose each other without the host in the middle, and meet again when it returns", async () => {
    await lab.lab("kill", "h2", "--host");
    await loses("h1c1", "h3c1");
    await lab.lab("start", "h2");
    await reaches("h1c1", "h3c1");
  });
});
