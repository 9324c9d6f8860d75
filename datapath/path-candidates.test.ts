/** Every way to a peer with its reason, from the state that the control machine keeps. */
import { expect, test } from "vitest";
import type { ControlPeer } from "./control-peer.ts";
import { pathCandidates } from "./path-candidates.ts";
import type { PathCounters, PeerCounters } from "./process-messages.ts";

interface Shape {
  readonly hops?: readonly string[];
  readonly underlay?: object | undefined;
  readonly session?: object | undefined;
  readonly handshaking?: boolean;
  readonly alive?: boolean;
  readonly heardAt?: number | undefined;
  /** The hop in use. */
  readonly hop?: number;
  readonly told?: Partial<PeerCounters>;
  readonly measured?: readonly PathCounters[];
  readonly relays?: boolean;
}

const noFastPath = { state: "unavailable", why: "it is switched off" } as const;
const now = 100_000;
const devices = new Map([["10.0.0.1", "eth1"]]);
const shortIds: Readonly<Record<string, number>> = { a: 1, b: 2, c: 3 };

function peerOf(key: string, shape: Shape): ControlPeer {
  const { hops = [key], handshaking = false, alive = true, hop = 0 } = shape;
  const underlay = "underlay" in shape ? shape.underlay : {};
  const session = "session" in shape ? shape.session : { confirmed: true };
  return {
    peer: { key, shortId: shortIds[key], underlay, hops },
    counters: { hop, path: "alive", paths: shape.measured ?? [], ...shape.told },
    endpoint: shape.told?.endpoint ?? underlay,
    relays: shape.relays ?? true,
    sessions: { current: session },
    handshake: { inProgress: handshaking },
    liveness: { alive, heardAt: "heardAt" in shape ? shape.heardAt : now - 100 },
  } as unknown as ControlPeer;
}

function statesTo(shape: Shape, echoMs: number | undefined, relay: Shape = {}, rest: object = {}) {
  const peer = peerOf("b", shape);
  const peers = new Map([["c", peerOf("c", relay)]]) as never;
  return pathCandidates(
    { now, tables: { isUp: true }, peers, fastPath: { reasonOf: () => noFastPath }, devices, ...rest },
    peer,
    echoMs,
  ).map(({ kind, state, why }) => `${kind} ${state}: ${why}`);
}
const direct = (shape: Shape, echoMs: number | undefined, rest: object = {}) => statesTo(shape, echoMs, {}, rest)[1];

test("an idle path is as good as its process says, however long ago the last answer came", () => {
  expect(direct({ told: { path: "alive" } }, 25_000)).toMatch(/in-use/);
  expect(direct({ told: { path: "dead" } }, 100)).toMatch(/down/);
});

test("UDP that does not pass is told by direction, also while TCP carries the packets", () => {
  const blocked = (shape: Shape, echoMs: number | undefined) =>
    pathCandidates(
      { now, tables: { isUp: true }, peers: new Map(), fastPath: { reasonOf: () => noFastPath }, devices },
      peerOf("b", shape),
      echoMs,
    ).find(({ kind }) => kind === "sleeve")?.blocked;
  expect(blocked({}, 100)).toBeUndefined();
  expect(blocked({ told: { isTcpFallback: true } }, 100)).toBe("both");
  expect(blocked({ told: { path: "dead", isHeard: true } }, 9_000)).toBe("out");
  expect(blocked({ alive: false, told: { hearsUsMs: 1_000 } }, 20_000)).toBe("in");
});

test("an idle pair, a handshake, a peer that is out of the question", () => {
  expect(direct({ session: undefined, heardAt: now - 7_000 }, undefined)).toMatch(
    /idle: no session because there is no traffic.*last seen 7 s ago/,
  );
  expect(direct({ session: undefined, handshaking: true }, undefined)).toMatch(/down: the session is being negotiated/);
  expect(direct({ hops: ["c"] }, undefined)).toMatch(/unavailable: the peer's underlay address is unknown/);
  expect(direct({ underlay: undefined }, undefined)).toMatch(/unavailable: no underlay address/);
  expect(direct({}, 100, { tables: { isUp: false } })).toMatch(/down: the datapath process/);
});

test("relays follow in order, one in use where the direct path fails, also before anything was sent", () => {
  const cut: Shape = { hops: ["b", "c"], alive: false };
  expect(statesTo({ ...cut, hop: 3 }, undefined)[2]).toMatch(/relay in-use: the direct path is down, and/);
  expect(statesTo({ ...cut, session: { confirmed: false } }, undefined)[2]).toMatch(
    /in-use: .*nothing has been sent yet/,
  );
  expect(statesTo({ hops: ["b", "c"], hop: 2 }, 100)[2]).toMatch(
    /relay ready: the relay is responding; the direct path is/,
  );
  expect(statesTo(cut, undefined, { alive: false })[2]).toMatch(/relay down: the relay is not responding/);
  expect(statesTo({ hops: ["b", "gone"], hop: 2 }, 100)).toHaveLength(3);
});

const measured = { state: "alive", rttMicros: 20_000, requests: 100, lost: 0, load: 0 } as const;
const publicEndpoint = { host: "198.51.100.2", port: 6783 };
const privateEndpoint = { host: "10.0.0.2", port: 6783 };

test("each address of the peer is listed with the reason why it has won or lost", () => {
  const shape: Shape = {
    underlay: publicEndpoint,
    measured: [
      { ...measured, kind: "direct", endpoint: publicEndpoint, verdict: "similar" },
      { ...measured, kind: "private", endpoint: privateEndpoint, source: "10.0.0.1", verdict: "in-use" },
    ],
    told: {
      endpoint: privateEndpoint,
      isPrivate: true,
      silentAddresses: [
        { endpoint: { host: "192.168.1.2", port: 6783 }, isUnroutable: false },
        { endpoint: { host: "172.31.0.2", port: 6783 }, isUnroutable: true },
      ],
    },
  };
  expect(statesTo(shape, 100).slice(1)).toEqual([
    "sleeve in-use: the peer is directly reachable on a private network",
    "sleeve ready: a private network is preferred",
    expect.stringMatching(/^sleeve down: .* a different network or behind a firewall/),
    expect.stringMatching(/^sleeve unavailable: .* cannot reach it from a private source address/),
  ]);
});

test.each([
  [{ lost: 10, verdict: "lossy" }, "is losing about 10 % of the packets"],
  [{ rttMicros: 200_000, verdict: "slower" }, "is clearly slower"],
] as const)(
  "a direct path that answers is avoided, and not called down, while a relay is better: %j",
  (fault, reason) => {
    const shape: Shape = {
      hops: ["b", "c"],
      hop: 3,
      underlay: publicEndpoint,
      measured: [
        { ...measured, kind: "relay", relay: 3, verdict: "in-use" },
        { ...measured, kind: "direct", endpoint: publicEndpoint, ...fault },
      ],
      told: { isDetour: true },
    };
    expect(statesTo(shape, 100).slice(1)).toEqual([
      expect.stringContaining(`sleeve avoided: the direct path ${reason}`),
      expect.stringContaining(`relay in-use: the direct path ${reason}`),
    ]);
  },
);
