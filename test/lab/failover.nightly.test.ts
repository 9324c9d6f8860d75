/**
 * Failures of the underlay between two hosts of three while their containers talk: UDP, one direction of it, TCP, and
 * finally a host's address. Traffic uses the third host or continues unchanged, and returns to the direct path.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, describe, expect, test } from "vitest";
import { meshLab, until } from "./mesh-lab.ts";
import { longestGapMs, type PingCount, type PingStream, startPing, stopPings } from "./ping-stream.ts";

const lab = meshLab({ hosts: 3 });
/** Three times the promised outage for traffic over a relay. */
const outageMsMax = 3 * 5_000;

// Asked often, so not through the command.
const peerOf = async (host: string, peer: string) => {
  const { peers } = (await lab.client(host).call("GET /v1/status")).datapath;
  return peers.find(({ name }) => name === peer);
};

const pathBecomes = (path: string) =>
  until(
    async () => {
      const [there, back] = await Promise.all([peerOf("h1", "h2"), peerOf("h2", "h1")]);
      return there?.path === path && back?.path === path;
    },
    { what: `h1 and h2 to have the path ${path}`, timeoutMs: 60_000, everyMs: 200 },
  );

const connectionTo = async (host: string, peer: string) =>
  (await lab.client(host).call("GET /v1/status")).connections.filter(({ name }) => name === peer);

/** The reason that `weave trace PEER` gives for the direct path's state. */
async function whyOf(host: string, peer: string): Promise<string> {
  const { candidates } = await lab.client(host).call("GET /v1/trace", { to: peer });
  return candidates.find(({ path }) => path === "sleeve")?.why ?? "";
}

/** A host probes an address that it has left again after 30 s. */
const bothSay = (atH1: RegExp, atH2: RegExp) =>
  until(async () => atH1.test(await whyOf("h1", "h2")) && atH2.test(await whyOf("h2", "h1")), {
    what: `weave trace to say ${atH1} at h1 and ${atH2} at h2`,
    timeoutMs: 60_000,
    everyMs: 200,
  });

/** Whether `host` still announces its connection to `peer`. */
async function isLinked(host: string, peer: string): Promise<boolean> {
  const peers = (await lab.client(host).call("GET /v1/status")).peers;
  return peers.some(({ self, connections }) => self && connections.some(({ name }) => name === peer));
}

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
}
const heal = () => lab.exec("h2", "nft", "delete", "table", "inet", "cut");
afterEach(heal);

const pinging = () => startPing(lab, "h1c1", "h2c1");

/** None was answered twice. */
async function outcomeOf(stream: PingStream, what: string): Promise<PingCount> {
  const [count] = await stopPings([stream]);
  expect(stream.program.stdout()).not.toContain("DUP!");
  console.info(`${what}: the longest gap ${longestGapMs(count as PingCount)} ms`);
  return count as PingCount;
}

describe("between two hosts of three", () => {
  const blocked = /UDP does not pass both ways between the two hosts, so/;
  const arrivesHere = /its datagrams arrive here, ours do not get there/;
  const arrivesThere = /ours arrive there, its do not get here/;
  test.each([
    { what: "UDP cut", hooks: ["input", "output"] as const, atH1: blocked, atH2: blocked },
    { what: "UDP cut from h1 to h2", hooks: ["input"] as const, atH1: arrivesHere, atH2: arrivesThere },
    { what: "UDP cut from h2 to h1", hooks: ["output"] as const, atH1: arrivesThere, atH2: arrivesHere },
  ])("$what: both say so, traffic goes by the third, and back when it heals", async ({ what, hooks, atH1, atH2 }) => {
    await pathBecomes("sleeve");
    const stream = await pinging();
    await cut("udp", hooks);
    await pathBecomes("relay");
    expect((await connectionTo("h1", "h2")).map(({ state }) => state)).toEqual(["established"]);
    await bothSay(atH1, atH2);
    await heal();
    await pathBecomes("sleeve");
    expect(longestGapMs(await outcomeOf(stream, what))).toBeLessThan(outageMsMax);
  });

  test("UDP cut over one family alone: both say so, and traffic goes on over the other", async () => {
    await pathBecomes("sleeve");
    const stream = await pinging();
    // The one of their control connection, where they are looked for first.
    const [connection] = await connectionTo("h1", "h2");
    const isIpv6 = connection?.remote.startsWith("[");
    await cut("udp", ["input", "output"], [isIpv6 ? "ip6" : "ip"]);
    const said = isIpv6 ? /by IPv4 alone/ : /by IPv6 alone/;
    await bothSay(said, said);
    await sleep(3_000);
    expect([(await peerOf("h1", "h2"))?.path, (await peerOf("h2", "h1"))?.path]).toEqual(["sleeve", "sleeve"]);
    await heal();
    expect(longestGapMs(await outcomeOf(stream, "UDP cut over one family"))).toBeLessThan(outageMsMax);
  });

  test("TCP cut: not a packet is lost, neither while the peer is stale, nor later, when frames go directly without a control connection", async () => {
    const stream = await pinging();
    await cut("tcp", ["input", "output"]);
    await until(async () => (await connectionTo("h1", "h2")).some(({ state }) => state === "stale"), {
      what: "the connection to be stale",
    });
    await until(async () => !(await isLinked("h1", "h2")), {
      what: "the restart window of two minutes to be over",
      timeoutMs: 150_000,
      everyMs: 1_000,
    });
    await sleep(3_000);
    await pathBecomes("sleeve");
    await heal();
    await until(async () => (await connectionTo("h1", "h2")).some(({ state }) => state === "established"), {
      what: "the connection to be back",
    });
    expect((await outcomeOf(stream, "TCP cut")).lost).toEqual([]);
  });

  test("a host's address changed: it is met at its new one by itself", async () => {
    const stream = await pinging();
    // In both families, because the connection may use either.
    const changes = ["del 10.99.0.2/16", "del fd99::2/64", "add 10.99.0.22/16", "add fd99::22/64 nodad"];
    await lab.ok("h2", "sh", "-ec", changes.map((change) => `ip addr ${change} dev eth0`).join("; "));
    const isMet = async () =>
      (await connectionTo("h1", "h2")).some(
        ({ state, remote }) => state === "established" && /^(10\.99\.0\.22|\[fd99::22\]):/.test(remote),
      );
    await until(isMet, { what: "h1 to meet h2 elsewhere" });
    await pathBecomes("sleeve");
    const reaches = async () => (await lab.exec("h1c1", "ping", "-c1", "-W1", lab.address("h2c1"))).status === 0;
    await until(reaches, { what: "h1c1 to reach h2c1" });
    expect(longestGapMs(await outcomeOf(stream, "address changed"))).toBeLessThan(outageMsMax);
  });
});
