/**
 * Meshes across NATs of every kind, with one public host that may die: every two containers reach each other, directly
 * within 5 s where the two NATs let them, and a host that moves stays connected. A sample; with WEAVE_TEST_FULL=1 every
 * kind with every kind, and a table of the ways and times.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { type NatKind, natKinds } from "../../weave-cli/lab/nat.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { expectToGoOn } from "./move.ts";
import { longestGapMs, startPing, stopPings } from "./ping-stream.ts";

const isFull = process.env["WEAVE_TEST_FULL"] === "1";
/** By host, from h1 on, which is public. */
const kinds: readonly NatKind[] = isFull
  ? [...natKinds, ...natKinds]
  : ["none", "port-restricted", "full-cone", "symmetric", "udp-blocked", "none"];
const hosts = kinds.map((kind, at) => ({ name: `h${at + 1}`, container: `h${at + 1}c1`, kind }));
const nats = hosts.flatMap(({ name, kind }) => (kind === "none" ? [] : [`${name}=${kind}`]));
const lab = meshLab({ hosts: hosts.length, words: [`--nat=${nats.join(",")}`] });
type Host = (typeof hosts)[number];

const promisedMs = 5_000;
/** Three times the promised time, as everywhere in labs. */
const directWithinMs = 3 * promisedMs;
const silenceMsMax = 3 * 3_000;

type Way = "direct" | "punched" | "relayed" | "TCP" | "none";

/** Two hosts with a control connection are direct, others punched through their NATs. */
async function wayBetween(from: Host, to: Host): Promise<Way> {
  const client = lab.client(from.name);
  const { path, candidates } = await client.call("GET /v1/trace", { to: to.name });
  if (path === "relay") return "relayed";
  if (path !== "sleeve") return "none";
  if (candidates.some(({ state, why }) => state === "in-use" && why.includes("(TCP)"))) return "TCP";
  const connections = (await client.call("GET /v1/status")).connections;
  return connections.some(({ name, state }) => name === to.name && state === "established") ? "direct" : "punched";
}

/**
 * Whether hole punching can work (RFC 5128): a peer of a symmetric NAT must accept packets from any port, because it
 * cannot predict that NAT's port. The ports of a NAT that counts up are predictable.
 */
function mayBeDirect(a: NatKind, b: NatKind): boolean {
  const both = [a, b];
  if (both.includes("udp-blocked")) return false;
  // The peer's first packet takes the port, which is then as unknown as a symmetric NAT's.
  if (both.includes("no-firewall")) return both.some((kind) => ["none", "full-cone", "restricted"].includes(kind));
  const isStrict = (kind: NatKind) => kind.startsWith("symmetric") || kind === "port-restricted" || kind === "double";
  return !(both.includes("symmetric") && both.every(isStrict));
}

async function reachesNoPublicHost({ name }: Host): Promise<boolean> {
  const peers = (await lab.client(name).call("GET /v1/status")).peers;
  return hosts.every(
    (host) => host.kind !== "none" || !peers.some((peer) => peer.name === host.name && peer.reachable),
  );
}

/** Every two of them; where kinds come twice, every kind with every kind once. */
function pairs(): readonly (readonly [Host, Host])[] {
  const all = hosts.flatMap((from, at) => hosts.slice(at + 1).map((to) => [from, to] as const));
  const seen = new Set<string>();
  return all.filter(([{ kind: a }, { kind: b }]) => {
    const cell = cellOf(a, b);
    return !isFull || (!seen.has(cell) && seen.add(cell));
  });
}

const cellOf = (a: NatKind, b: NatKind) => [a, b].toSorted().join();

interface Meeting {
  readonly way: Way;
  /** From the first packet to the first answer, and until the way was found. The router looks once a second. */
  readonly answeredMs: number;
  readonly foundMs: number;
}

async function meet(from: Host, to: Host): Promise<Meeting> {
  const intervalMs = 100;
  const ping = await startPing(lab, from.container, to.container, intervalMs);
  const [, seq, roundTripMs] = /icmp_seq=(\d+) .*time=([\d.]+)/.exec(ping.program.stdout()) ?? [];
  const answeredMs = (Number(seq) - 1) * intervalMs + Number(roundTripMs);
  const began = performance.now() - answeredMs;
  const isExpected = mayBeDirect(from.kind, to.kind);
  const patienceMs = isExpected ? directWithinMs : isFull ? promisedMs : 0;
  let way = await wayBetween(from, to);
  while (way !== "direct" && way !== "punched" && performance.now() - began < patienceMs) {
    await sleep(50);
    way = await wayBetween(from, to);
  }
  const foundMs = performance.now() - began;
  await ping.program.stop();
  return { way, answeredMs, foundMs };
}

/** In Markdown. */
function tableOf(meetings: ReadonlyMap<string, Meeting>): string {
  const cell = (a: NatKind, b: NatKind) => {
    const { way = "", foundMs = 0 } = meetings.get(cellOf(a, b)) ?? {};
    return way === "direct" || way === "punched" ? `${way} ${(foundMs / 1_000).toFixed(1)}` : way;
  };
  const rows = natKinds.map((kind, at) => [kind, ...natKinds.map((other, to) => (to < at ? "" : cell(kind, other)))]);
  const lines = [["", ...natKinds], natKinds.map(() => "---").concat("---"), ...rows];
  const slowest = Math.max(...[...meetings.values()].map(({ answeredMs }) => answeredMs));
  return `${lines.map((line) => `| ${line.join(" | ")} |`).join("\n")}\nfirst answers after at most ${slowest} ms`;
}

test("every two containers reach each other, and directly where their NATs let them", async () => {
  const meetings = new Map<string, Meeting>();
  for (const [from, to] of pairs()) {
    const meeting = await meet(from, to);
    meetings.set(cellOf(from.kind, to.kind), meeting);
    const what = `${from.kind} - ${to.kind}: ${JSON.stringify(meeting)}`;
    if (mayBeDirect(from.kind, to.kind)) expect.soft(meeting.way, what).toMatch(/direct|punched/);
    else expect.soft(meeting.way, what).not.toBe("none");
  }
  if (isFull) console.log(tableOf(meetings));
}, 600_000);

test("who cannot be dialled is told at both ends", async () => {
  const oneWayOf = async (at: string, peer: string) => {
    const connections = (await lab.client(at).call("GET /v1/status")).connections;
    return connections.find(({ name, state: now }) => name === peer && now === "established")?.oneWay;
  };
  const open = hosts[0] as Host;
  for (const { name, kind } of hosts.slice(1)) {
    const isHidden = kind !== "none";
    await until(
      async () => (await oneWayOf(open.name, name)) === isHidden && (await oneWayOf(name, open.name)) === isHidden,
      { what: `${open.name} and ${name} (${kind}) to say whether TCP passes one way only`, everyMs: 200 },
    );
  }
});

test("a host that moves goes on within 3 s, behind a NAT and without one", async () => {
  const [open, home] = [hosts[0] as Host, hosts.find(({ kind }) => kind === "port-restricted") as Host];
  for (const { name, kind } of [home, open])
    await expectToGoOn(lab, [home.container, open.container], `${kind} moves`, () => lab.lab("roam", name));
});

test("hosts behind NATs that are direct go on when the public ones die", async () => {
  const direct = pairs().filter(([{ kind: a }, { kind: b }]) => a !== "none" && b !== "none" && mayBeDirect(a, b));
  const pings = await Promise.all(direct.map(([from, to]) => startPing(lab, from.container, to.container, 50)));
  for (const [from, to] of direct) {
    await until(async () => (await wayBetween(from, to)) === "punched", {
      what: `the hole between ${from.kind} and ${to.kind}`,
      timeoutMs: directWithinMs,
    });
  }
  for (const { name, kind } of hosts) if (kind === "none") await lab.lab("kill", name, "--host");
  const left = [...new Set(direct.flat())];
  await until(async () => (await Promise.all(left.map(reachesNoPublicHost))).every(Boolean), {
    what: "the hosts behind NATs to miss the public ones",
  });
  // From now on nothing but the holes keeps a pair together.
  await sleep(5_000);
  await Promise.all(left.map(({ container }) => lab.ok(container, "ip", "neigh", "flush", "all")));
  for (const [from, to] of direct) {
    const { status } = await lab.exec(from.container, "ping", "-c3", "-i0.2", "-W1", lab.address(to.container));
    expect.soft(status, `${from.kind} reaches ${to.kind} in the end`).toBe(0);
  }
  for (const count of await stopPings(pings)) expect.soft(longestGapMs(count), count.pair).toBeLessThan(silenceMsMax);
});
