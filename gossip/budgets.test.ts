/** Who pays for a flood: a confined host sends it to a relay, which forwards to a third router. */
import { expect, test, vi } from "vitest";
import { utf8Encode } from "../base/bytes.ts";
import type { PeerKey } from "../base/host-id.ts";
import { seededRandom } from "../base/random.ts";
import type { Identity } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { rates, signatureCost } from "./budgets.ts";
import { Gossip } from "./gossip.ts";
import { type GossipOutput, gossipDefaults } from "./gossip-types.ts";
import { RecordDigest } from "./record-digest.ts";
import { encodeValueRecord, SharedValues, valuesDomain } from "./shared-values.ts";
import { encodeRecords, signRecord } from "./signed-record.ts";
import { identityOfIndex } from "./testing/neighbours.ts";
import { signUnicast } from "./unicast.ts";
import { encodeBroadcast, encodeBroadcastFrame, encodeExchange, encodeUnicastFrame } from "./wire.ts";

const [hostile, honest, admin, relayId, farId] = [1, 2, 3, 4, 5].map(identityOfIndex) as [
  Identity,
  Identity,
  Identity,
  Identity,
  Identity,
];
const random = seededRandom(1);
const large = `"${"a".repeat(100_000)}"`;

class Router {
  readonly charged = new Map<PeerKey, number>();
  readonly named = new Set<PeerKey>();
  readonly unicastSources: PeerKey[] = [];
  readonly confined = new Set([hostile.key]);
  readonly parse = vi.fn(() => true);
  readonly disk = new Map<string, Uint8Array | undefined>();
  readonly values: SharedValues;
  readonly #identity: Identity;
  readonly #next: Router | undefined;
  readonly #gossip: Gossip;

  constructor(identity: Identity, next?: Router) {
    this.#identity = identity;
    this.#next = next;
    this.values = this.load();
    const channels = new Map([["values", this.values.channelState]]);
    this.#gossip = new Gossip(
      { crypto, random, channels },
      { identity, unicastChannels: ["talk"], limits: gossipDefaults },
    );
    const routes = { peers: 5, nextHop: () => farId.key, broadcastHops: () => (next ? [farId.key] : []) };
    this.#gossip.step(0, { kind: "routes", routes });
    for (const { key } of [hostile, honest, relayId, farId]) this.#gossip.step(0, { kind: "neighbour-up", peer: key });
  }

  load(): SharedValues {
    const authors = {
      mayWrite: () => true,
      isAdmin: (key: PeerKey) => key === admin.key,
      confinementOf: (key: PeerKey) => (this.confined.has(key) ? this.parse : undefined),
    };
    const durable = { get: (key: string) => this.disk.get(key), keys: () => [...this.disk.keys()] };
    return new SharedValues({ crypto, durable, authors }, this.#identity);
  }

  receive(from: Identity, bytes: Uint8Array): void {
    for (const output of this.#gossip.step(0, { kind: "received", from: from.key, bytes })) this.#take(output);
  }

  /** Returns the bytes with which the router answers digests that ask for all values, on a new connection. */
  answerBytes(from: Identity, digests: number, now = 0): number {
    this.#gossip.step(now, { kind: "neighbour-up", peer: from.key });
    const bytes = encodeExchange({ kind: "digest", channel: "values", digest: new RecordDigest().sums(), round: 4 });
    return Array.from({ length: digests }, () => this.#gossip.step(now, { kind: "received", from: from.key, bytes }))
      .flat()
      .reduce((sum, output) => sum + (output.kind === "send" ? output.bytes.length : 0), 0);
  }

  #take(output: GossipOutput): void {
    if (output.kind === "send") this.#next?.receive(this.#identity, output.bytes);
    if (output.kind === "charge") this.charged.set(output.peer, (this.charged.get(output.peer) ?? 0) + output.cost);
    if (output.kind === "over-budget") this.named.add(output.peer);
    if (output.kind !== "deliver") return;
    if (output.mode === "unicast") {
      this.unicastSources.push(output.source);
      return;
    }
    const outputs = this.values.step(0, { kind: "merge", payload: output.payload });
    for (const { key, value } of outputs.flatMap((one) => (one.kind === "persist" ? one.writes : [])))
      this.disk.set(key, value);
  }
}

function chain() {
  const far = new Router(farId);
  return { far, relay: new Router(relayId, far) };
}

function broadcast(channel: string, payload: Uint8Array): Uint8Array {
  return encodeBroadcastFrame(
    encodeBroadcast({ source: honest.key, nonce: random.bytes(8), channel, payload }),
    9,
    undefined,
  );
}

function shared(author: Identity, version: number, text: string | undefined, name = "v"): Uint8Array {
  const content = encodeValueRecord({
    name: name.startsWith("policy/") ? name : `${author.key}/${name}`,
    value: text === undefined ? undefined : utf8Encode(text),
  });
  return broadcast("values", encodeRecords([signRecord(crypto, author, valuesDomain, { epoch: 0, version, content })]));
}

function unicast(source: Identity, bytes = 100_000): Uint8Array {
  const ends = { source: source.key, destination: farId.key };
  return encodeUnicastFrame(
    signUnicast(crypto, source, { ...ends, nonce: random.bytes(8), channel: "talk", payload: new Uint8Array(bytes) }),
    9,
  );
}

const forger = { ...honest, seed: hostile.seed };
const replayed = unicast(honest);
const floods: Record<string, (round: number) => Uint8Array> = {
  "valid records": (round) => shared(hostile, round, large),
  "forged records": (round) => shared(forger, round, large),
  "replayed records": () => shared(honest, 1, large),
  "outdated records": (round) => shared(hostile, 1_000 - round, large),
  "an unknown channel": () => broadcast("later", new Uint8Array(100_000)),
  "valid unicasts": () => unicast(hostile),
  "forged unicasts": () => unicast(forger),
  "replayed unicasts": () => replayed,
};

test.for(Object.keys(floods))("a flood of %s costs the relay little, and delays no other host", (name) => {
  const { relay, far } = chain();
  relay.confined.add(honest.key);
  const forwarded = vi.spyOn(far, "receive");
  for (let round = 1; round <= 350; round++) relay.receive(hostile, floods[name]!(round));
  expect(forwarded.mock.calls.length).toBeLessThan(name.startsWith("valid") ? 340 : 50);
  expect(far.charged.get(relayId.key) ?? 0).toBeLessThan(rates.neighbour.burst / 8);
  expect([...relay.named, ...far.named]).toEqual(name === "valid records" ? [hostile.key] : []);

  far.unicastSources.length = 0;
  for (const author of [honest, admin]) {
    relay.receive(honest, shared(author, 2_000, "1"));
    relay.receive(honest, unicast(author, 1));
    expect(far.values.get(`${author.key}/v`)).toEqual(utf8Encode("1"));
  }
  expect(far.unicastSources).toEqual([honest.key, admin.key]);
});

test("a forged value is not parsed or forwarded, and its sender pays", () => {
  const { relay, far } = chain();
  relay.receive(hostile, shared({ ...hostile, seed: honest.seed }, 1, large));
  expect(relay.parse).not.toHaveBeenCalled();
  expect(far.values.status().refused).toBe(0);
  expect(relay.charged.get(hostile.key)).toBeGreaterThan(signatureCost + large.length);
});

test("a value with many tiny elements costs more than its bytes, but an admin's removal never waits", () => {
  const router = new Router(farId);
  const dense = `[${"0,".repeat(60_000)}0]`;
  router.receive(relayId, shared(admin, 1, "{}", "policy/p"));
  expect(router.values.get("policy/p")).toBeDefined();
  for (const author of [honest, admin]) {
    for (let version = 1; version <= 75; version++) router.receive(relayId, shared(author, version, dense));
    router.receive(relayId, shared(author, 76, undefined));
  }
  expect([...router.named]).toEqual([honest.key, admin.key]);
  // The 70th version overdraws the budget, and is still stored.
  expect(router.values.recordOf(`${honest.key}/v`)?.version).toBe(70);
  router.receive(relayId, shared(admin, 2, undefined, "policy/p"));
  expect(router.values.get("policy/p")).toBeUndefined();
});

test("a confined host can start 2,000 containers at 10 per second without a delay", () => {
  const router = new Router(farId);
  const page = JSON.stringify(Array.from({ length: 16 * 12 }, () => "a".repeat(24)));
  for (let started = 1; started <= 2_000; started++) {
    router.values.step(0, { kind: "unix-time", unixMs: 100 * started });
    for (const version of [2 * started, 2 * started + 1])
      router.receive(hostile, shared(hostile, version, page, String(started >> 4)));
  }
  expect(router.values.status()).toMatchObject({ delayed: 0, records: 126 });
});

test("a host that is confined later keeps only 1 MiB of values, even after a restart", () => {
  const router = new Router(farId);
  for (let page = 1; page <= 20; page++) router.receive(honest, shared(honest, page, large, String(page)));
  expect(router.values.status().records).toBe(20);
  router.confined.add(honest.key);
  router.values.step(0, { kind: "authors-changed" });
  expect([router.values.status().records, router.load().status().records]).toEqual([10, 10]);
});

test("a relay that has collected a host's unicasts cannot use them to block or blame that host", () => {
  const router = new Router(farId);
  for (let sent = 0; sent < 350; sent++) router.receive(hostile, unicast(honest));
  expect(router.unicastSources.splice(0).length).toBeLessThan(350);
  router.receive(honest, unicast(honest, 1));
  expect(router.unicastSources).toEqual([honest.key]);
  for (let sent = 0; sent < 350; sent++) router.receive(hostile, unicast(hostile));
  expect([...router.named]).toEqual([hostile.key]);
});

test("small malformed records use up the budget of their sender, but not of its relay", () => {
  const { relay, far } = chain();
  const malformed = signRecord(crypto, hostile, valuesDomain, { epoch: 0, version: 1, content: Uint8Array.of(0xff) });
  const payload = encodeRecords(Array.from({ length: 2_000 }, () => malformed));
  for (let round = 0; round < 8; round++) relay.receive(hostile, broadcast("values", payload));
  expect(relay.charged.get(hostile.key)).toBeGreaterThan(rates.neighbour.burst);
  expect(far.charged.get(relayId.key)).toBeLessThan(rates.neighbour.burst / 2);
});

test("tiny digests make a router send only a few copies of its state, even after a reconnection", () => {
  const router = new Router(farId);
  for (let page = 1; page <= 10; page++) router.receive(hostile, shared(hostile, page, large, String(page)));
  const stateBytes = 10 * large.length;
  expect(router.answerBytes(hostile, 40)).toBeLessThan(rates.answers.burst + 2 * stateBytes);
  expect(router.answerBytes(hostile, 40)).toBeLessThan(large.length);
  expect(router.answerBytes(honest, 1)).toBeGreaterThan(stateBytes);
  expect(router.answerBytes(hostile, 1, 1_000)).toBeGreaterThan(stateBytes);
});
