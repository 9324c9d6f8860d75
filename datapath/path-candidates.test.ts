/** Every way to a peer with its reason, from the state that the control machine keeps. */
import { expect, test } from "vitest";
import type { ControlPeer } from "./control-peer.ts";
import { pathCandidates } from "./path-candidates.ts";
import type { RelayCounters } from "./process-messages.ts";

interface Shape {
  readonly hops?: readonly string[];
  readonly underlay?: object | undefined;
  readonly session?: object | undefined;
  readonly handshaking?: boolean;
  readonly alive?: boolean;
  readonly heardAt?: number | undefined;
  /** The hop in use. */
  readonly hop?: number;
  readonly told?: object;
  readonly measured?: readonly RelayCounters[];
  readonly relays?: boolean;
}

const noFastPath = { state: "unavailable", why: "it is switched off" } as const;
const now = 100_000;
const shortIds: Readonly<Record<string, number>> = { a: 1, b: 2, c: 3 };

function peerOf(key: string, shape: Shape): ControlPeer {
  const { hops = [key], handshaking = false, alive = true, hop = 0 } = shape;
  const underlay = "underlay" in shape ? shape.underlay : {};
  const session = "session" in shape ? shape.session : { confirmed: true };
  return {
    peer: { key, shortId: shortIds[key], underlay, hops },
    counters: { hop, path: "alive", relays: shape.measured ?? [], ...shape.told },
    relays: shape.relays ?? true,
    sessions: { current: session },
    handshake: { underWay: handshaking },
    liveness: { alive, heardAt: "heardAt" in shape ? shape.heardAt : now - 100 },
  } as unknown as ControlPeer;
}

function statesTo(shape: Shape, echoMs: number | undefined, relay: Shape = {}, rest: object = {}) {
  const peer = peerOf("b", shape);
  const peers = new Map([["c", peerOf("c", relay)]]) as never;
  return pathCandidates(
    { now, tables: { isUp: true }, peers, fastPath: { reasonOf: () => noFastPath }, ...rest },
    peer,
    echoMs,
  ).map(({ kind, state, why }) => `${kind} ${state}: ${why}`);
}
const direct = (shape: Shape, echoMs: number | undefined, rest: object = {}) => statesTo(shape, echoMs, {}, rest)[1];

test("the direct path is in use while the peer answers", () => {
  expect(direct({ hop: 2 }, 200)).toBe("sleeve in-use: the peer answers probes sent directly to it");
  expect(direct({ hop: 0 }, 200)).toMatch(/in-use/);
});

test("a relay that carried the last packets is not there because the direct path fails, once that works again", () => {
  const relayed = { hops: ["b", "c"], hop: 3 };
  expect(statesTo(relayed, 100)[2]).toMatch(/relay in-use: .*direct path works again/);
  // TCP could replace UDP, which still does not pass.
  expect(statesTo({ ...relayed, told: { isTcpFallback: true } }, 100)[2]).toMatch(
    /in-use: the direct path does not work/,
  );
});

test("an idle path is as good as its process says, however long ago the last answer came", () => {
  expect(direct({ told: { path: "alive" } }, 25_000)).toMatch(/in-use/);
  expect(direct({ told: { path: "dead" } }, 100)).toMatch(/down/);
});

test("silence is told from one direction", () => {
  expect(direct({ told: { path: "dead", isHeard: true } }, 9_000)).toMatch(
    /sleeve down: UDP passes in one direction only: its datagrams arrive here.*last answer 9 s ago/,
  );
  expect(direct({ alive: false, heardAt: now - 20_000 }, 20_000)).toMatch(
    /sleeve down: no datagram.*last good 20 s ago/,
  );
  expect(direct({ alive: false, heardAt: undefined }, undefined)).toMatch(/never heard/);
});

test("the end that hears nothing knows by the other one that its own datagrams arrive", () => {
  const deaf = { alive: false, heardAt: now - 20_000, told: { hearsUsMs: 1_000 } };
  expect(direct(deaf, 20_000)).toMatch(/sleeve down: .*one direction only: ours arrive there, its do not get here/);
});

test("the control connection that stands in for UDP is named, and in which direction UDP passes", () => {
  expect(direct({ told: { isTcpFallback: true } }, 100)).toMatch(
    /in-use: UDP does not pass both ways .*hosts, so .*\(TCP\)/,
  );
  const heard = { told: { isTcpFallback: true, isHeard: true } };
  expect(direct(heard, 100)).toMatch(/in-use: .*\(its datagrams arrive here, ours do not get there\), so/);
  expect(direct({ ...heard, hop: 3 }, 100)).toMatch(/ready: .*would carry the packets/);
});

test("UDP that does not pass is told by direction, also while TCP carries the packets", () => {
  const blocked = (shape: Shape, echoMs: number | undefined) =>
    pathCandidates(
      { now, tables: { isUp: true }, peers: new Map(), fastPath: { reasonOf: () => noFastPath } },
      peerOf("b", shape),
      echoMs,
    ).find(({ kind }) => kind === "sleeve")?.blocked;
  expect(blocked({}, 100)).toBeUndefined();
  expect(blocked({ told: { isTcpFallback: true } }, 100)).toBe("both");
  expect(blocked({ told: { path: "dead", isHeard: true } }, 9_000)).toBe("out");
  expect(blocked({ alive: false, told: { hearsUsMs: 1_000 } }, 20_000)).toBe("in");
});

test("where UDP passes by one family alone, that is said", () => {
  const underlay = { host: "10.0.0.2", port: 6783 };
  const by = (host: string, more: object = {}) =>
    direct({ underlay, told: { endpoint: { host, port: 6783 }, ...more } }, 100);
  expect(by("fd00::2")).toMatch(/in-use: .*by IPv6 alone: over IPv4 UDP does not pass \(10\.0\.0\.2:6783 does not/);
  expect(by("fd00::2", { configuredAnswers: true })).not.toMatch(/alone/);
  // Behind a NAT.
  expect(by("10.0.0.9")).not.toMatch(/alone/);
});

test("an idle pair, a handshake, a peer that is out of the question", () => {
  expect(direct({ session: undefined, heardAt: now - 7_000 }, undefined)).toMatch(
    /idle: no traffic.*last good 7 s ago/,
  );
  expect(direct({ session: undefined, handshaking: true }, undefined)).toMatch(/down: the session is being agreed/);
  expect(direct({ hops: ["c"] }, undefined)).toMatch(/unavailable: the peer's underlay address is unknown/);
  expect(direct({ underlay: undefined }, undefined)).toMatch(/unavailable: no underlay address/);
  expect(direct({}, 100, { tables: { isUp: false } })).toMatch(/down: the datapath process/);
});

test("relays follow in order, one in use where the direct path fails, also before anything was sent", () => {
  const cut: Shape = { hops: ["b", "c"], alive: false };
  expect(statesTo({ ...cut, hop: 3 }, undefined)[2]).toMatch(/relay in-use: the direct path does not work, and/);
  expect(statesTo({ ...cut, session: { confirmed: false } }, undefined)[2]).toMatch(/in-use: .*nothing was sent yet/);
  expect(statesTo({ hops: ["b", "c"], hop: 2 }, 100)[2]).toMatch(/relay ready: the relay answers; the direct path is/);
  expect(statesTo(cut, undefined, { alive: false })[2]).toMatch(/relay down: the relay does not answer/);
  expect(statesTo({ hops: ["b", "gone"], hop: 2 }, 100)).toHaveLength(3);
});

test("a relay is shown with the reason for its choice, and with the relay that the others lose to", () => {
  const through = (hop: number, state: RelayCounters["state"], rttMicros = 12_345) => ({
    hop,
    state,
    rttMicros,
    load: 51,
  });
  const cut: Shape = { hops: ["b", "c"], alive: false };
  const to = (shape: Shape, relay: Shape = {}) => statesTo({ ...cut, ...shape }, undefined, relay)[2];
  expect(to({ hop: 3, measured: [through(3, "alive")] })).toBe(
    "relay in-use: the direct path does not work, and of the relays this one is best, round trip 12.3 ms, its load 20 %",
  );
  const standsBy = statesTo({ hops: ["b", "c"], hop: 2, measured: [through(3, "alive")] }, 100)[2];
  expect(standsBy).toMatch(/ready: .*through it, round trip 12.3 ms.*the direct path is preferred/);
  expect(to({ hop: 9, measured: [through(9, "alive"), through(3, "dead")] })).toMatch(/down: .*not answer through it/);
  for (const rttMicros of [12_345, -1])
    expect(to({ hop: 3, measured: [through(3, "dead", rttMicros)] })).toMatch(
      /in-use: .*the peer answers through none of them/,
    );
  expect(to({}, { relays: false })).toMatch(/unavailable: .*--relay off/);
});

test("the kernel's path has its place in front, with what it says of itself", () => {
  const reasonOf = () => ({ state: "in-use", why: "both ends agreed" }) as const;
  expect(statesTo({}, 100)[0]).toBe("fast unavailable: it is switched off");
  expect(statesTo({}, 100, {}, { fastPath: { reasonOf } })[0]).toBe("fast in-use: both ends agreed");
});
