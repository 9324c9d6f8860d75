/** Broadcast, unicast and invalid messages from neighbours, case by case. */
import { describe, expect, it } from "vitest";
import { toHex, utf8Encode } from "../base/bytes.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { type GossipOutput, payloadBytesMax } from "./gossip-types.ts";
import { far, gossipAlone, identityOfIndex, keyOfIndex, near, other, self, sends } from "./testing/neighbours.ts";
import { detourHops, signUnicast } from "./unicast.ts";
import { type decodeFrame, encodeBroadcast, encodeBroadcastFrame, encodeUnicast, encodeUnicastFrame } from "./wire.ts";

/** `number` distinguishes broadcasts of the same payload. */
function broadcastBytes(number: number, { source = far, channel = "set", hopLimit = 5, payload = "x" } = {}) {
  const nonce = new Uint8Array(8).fill(number);
  const original = encodeBroadcast({ source, nonce, channel, payload: utf8Encode(payload) });
  return encodeBroadcastFrame(original, hopLimit, undefined);
}

const isBroadcast = (frame: ReturnType<typeof decodeFrame>) => frame.ok && frame.value.kind === "broadcast";
const delivers = (outputs: readonly GossipOutput[]) => outputs.filter((output) => output.kind === "deliver");
const events = (outputs: readonly GossipOutput[]) => outputs.filter((output) => output.kind === "event");

describe("broadcast", () => {
  it("is passed along as the source's bytes with one hop less, not back to where it came from", () => {
    const { gossip } = gossipAlone();
    const outputs = gossip.step(1, { kind: "received", from: near, bytes: broadcastBytes(1) });
    expect(delivers(outputs)).toMatchObject([{ channel: "set", source: far, mode: "broadcast" }]);
    const [passed, ...more] = sends(outputs);
    expect(more).toEqual([]);
    expect(passed?.to).toBe(other);
    expect(passed?.frame).toMatchObject({ ok: true, value: { kind: "broadcast", hopLimit: 4, root: undefined } });
  });

  it("is dropped and counted when it comes again", () => {
    const { gossip } = gossipAlone();
    gossip.step(1, { kind: "received", from: near, bytes: broadcastBytes(1) });
    expect(gossip.step(2, { kind: "received", from: other, bytes: broadcastBytes(1) })).toEqual([]);
    expect(gossip.status().channels.find(({ channel }) => channel === "set")?.repeats).toBe(1);
  });

  it("of ours is a repeat when it comes back, but one from before our restart is delivered", () => {
    const { gossip } = gossipAlone();
    const published = gossip.step(1, { kind: "publish", channel: "set", payload: utf8Encode("a") });
    const own = published.find((output) => output.kind === "send");
    expect(own).toBeDefined();
    if (own) expect(gossip.step(2, { kind: "received", from: near, bytes: own.bytes })).toEqual([]);
    const former = broadcastBytes(1, { source: self });
    expect(delivers(gossip.step(3, { kind: "received", from: near, bytes: former }))).toHaveLength(1);
  });

  it("names us as the root when its source is not in our routes", () => {
    const { gossip } = gossipAlone({ nextHop: (to) => (to === far ? undefined : to) });
    const [passed] = sends(gossip.step(1, { kind: "received", from: near, bytes: broadcastBytes(1) }));
    expect(passed?.frame).toMatchObject({ ok: true, value: { kind: "broadcast", root: self } });
  });

  it("of an unknown channel is not delivered, but passed along and counted", () => {
    const { gossip } = gossipAlone();
    const bytes = broadcastBytes(1, { channel: "of-tomorrow" });
    const outputs = gossip.step(1, { kind: "received", from: near, bytes });
    expect(delivers(outputs)).toEqual([]);
    expect(sends(outputs)).toHaveLength(1);
    expect(gossip.status().counters.unknownChannel).toBe(1);
  });

  it("ends at its hop limit, delivered and told", () => {
    const { gossip } = gossipAlone();
    const outputs = gossip.step(1, { kind: "received", from: near, bytes: broadcastBytes(1, { hopLimit: 0 }) });
    expect(delivers(outputs)).toHaveLength(1);
    expect(sends(outputs)).toEqual([]);
    expect(events(outputs)).toMatchObject([{ name: "gossip-hop-limit" }]);
  });

  it("is delivered whatever was forged in its source's name before", () => {
    const { gossip } = gossipAlone();
    const receive = (bytes: Uint8Array) => delivers(gossip.step(1, { kind: "received", from: near, bytes }));
    // Before it comes the attacker knows its source, and may guess its nonce.
    for (let number = 0; number < 300; number++) receive(broadcastBytes(number, { payload: "forged" }));
    expect(receive(broadcastBytes(7, { payload: "authentic" }))).toHaveLength(1);
  });

  it("of ours that is too large is refused and told", () => {
    const { gossip } = gossipAlone();
    const payload = new Uint8Array(payloadBytesMax + 1);
    const outputs = gossip.step(1, { kind: "publish", channel: "set", payload });
    expect(outputs).toMatchObject([{ kind: "event", level: "error", name: "gossip-oversized" }]);
    expect(sends(gossip.step(2, { kind: "publish", channel: "set", payload: payload.slice(1) }))).toHaveLength(2);
  });
});

describe("unicast", () => {
  const hi = utf8Encode("hi");
  const unicast = (destination = far, source = 1) => {
    const ends = { source: keyOfIndex(source), destination };
    return signUnicast(crypto, identityOfIndex(source), {
      ...ends,
      nonce: new Uint8Array(8),
      channel: "talk",
      payload: hi,
    });
  };

  it("to us is delivered, to others passed along with one hop less", () => {
    const { gossip } = gossipAlone();
    const here = gossip.step(1, { kind: "received", from: near, bytes: encodeUnicastFrame(unicast(self), 0) });
    expect(here).toMatchObject([
      { kind: "charge", peer: near },
      { kind: "deliver", channel: "talk", source: near, mode: "unicast" },
    ]);
    const on = sends(gossip.step(1, { kind: "received", from: near, bytes: encodeUnicastFrame(unicast(), 3) }));
    expect(on).toMatchObject([{ to: other, frame: { ok: true, value: { kind: "unicast", hopLimit: 2 } } }]);
  });

  it("that its source did not sign, for us and this channel, is dropped, counted and told", () => {
    const { gossip } = gossipAlone();
    const authentic = { source: far, destination: self, nonce: new Uint8Array(8), channel: "talk", payload: hi };
    const signed = signUnicast(crypto, identityOfIndex(9), authentic);
    const forgeries = [
      signUnicast(crypto, identityOfIndex(1), authentic),
      ...[
        { channel: "set" },
        { payload: utf8Encode("ho") },
        { source: other },
        { nonce: new Uint8Array(8).fill(1) },
      ].map((change) => ({ ...signed, original: encodeUnicast({ ...authentic, ...change }) })),
      { ...signUnicast(crypto, identityOfIndex(9), { ...authentic, destination: near }), original: signed.original },
    ];
    const receive = (one: typeof signed) =>
      gossip.step(1, { kind: "received", from: near, bytes: encodeUnicastFrame(one, 5) });
    const outputs = forgeries.flatMap(receive);
    expect(outputs).toMatchObject(
      forgeries.flatMap(() => [
        { kind: "event", name: "gossip-unicast-forged", facts: { from: near } },
        { kind: "charge", peer: near },
      ]),
    );
    expect(gossip.status().counters.unicastsForged).toBe(forgeries.length);
    expect(receive(signed)).toMatchObject([{ kind: "deliver", source: far }]);
  });

  it("that a relay sends again is delivered once, but the same payload of its source each time", () => {
    const { gossip } = gossipAlone();
    const receive = (bytes: Uint8Array) => delivers(gossip.step(1, { kind: "received", from: near, bytes })).length;
    const bytes = encodeUnicastFrame(unicast(self, 9), 5);
    expect([receive(bytes), receive(bytes)]).toEqual([1, 0]);
    const source = gossipAlone().gossip;
    const sent = () => source.step(1, { kind: "unicast", channel: "talk", to: near, payload: hi });
    const [first, second] = [sent(), sent()].map((outputs) => outputs.find((output) => output.kind === "send")?.bytes);
    expect(toHex(first!)).not.toBe(toHex(second!));
  });

  it("ends at its hop limit", () => {
    const bytes = encodeUnicastFrame(unicast(), 0);
    const outputs = gossipAlone().gossip.step(1, { kind: "received", from: near, bytes });
    expect(outputs).toMatchObject([
      { kind: "charge", peer: near },
      { kind: "event", name: "gossip-hop-limit" },
    ]);
  });

  it("to ourselves is delivered without a neighbour", () => {
    const { gossip } = gossipAlone();
    const outputs = gossip.step(1, { kind: "unicast", channel: "talk", to: self, payload: utf8Encode("hi") });
    expect(outputs).toMatchObject([{ kind: "deliver", source: self, mode: "unicast" }]);
  });

  it("without a route is dropped, counted and reported", () => {
    const { gossip } = gossipAlone({ nextHop: () => undefined });
    const outputs = gossip.step(1, { kind: "unicast", channel: "talk", to: far, payload: utf8Encode("hi") });
    expect(events(outputs)).toMatchObject([{ name: "gossip-unroutable" }]);
    expect(gossip.status().counters.unroutable).toBe(1);
  });

  it("does not return to its sender, but takes the next best path, or none", () => {
    const ways = [near, other];
    const { gossip } = gossipAlone({ nextHop: (_, except) => ways.find((way) => way !== except) });
    const frame = encodeUnicastFrame(unicast(far, 0), 5);
    const passedTo = () => sends(gossip.step(1, { kind: "received", from: near, bytes: frame })).map(({ to }) => to);
    expect(passedTo()).toEqual([other]);
    ways.pop();
    expect(passedTo()).toEqual([]);
  });

  it("is unroutable, without a warning, if the next hop has no connection", () => {
    const { gossip } = gossipAlone();
    gossip.step(1, { kind: "neighbour-down", peer: other });
    const outputs = gossip.step(1, { kind: "unicast", channel: "talk", to: far, payload: hi });
    expect(outputs).toMatchObject([{ level: "info", name: "gossip-unroutable" }]);
  });

  it("takes only a few detours, and is then unroutable", () => {
    const ways = [other, near];
    const { gossip } = gossipAlone({ nextHop: () => other, nextHops: () => ways });
    const limitAfter = (hopLimit: number) => {
      const bytes = encodeUnicastFrame(unicast(keyOfIndex(7), 9), hopLimit);
      return sends(gossip.step(1, { kind: "received", from: near, bytes })).map(({ frame }) => frame);
    };
    expect(limitAfter(20)).toMatchObject([{ value: { hopLimit: 19 } }]);
    ways.reverse();
    expect(limitAfter(20)).toMatchObject([{ value: { hopLimit: 20 - detourHops } }]);
    ways.pop();
    expect(limitAfter(20)).toMatchObject([{ value: { hopLimit: 20 - detourHops } }]);
    expect(limitAfter(2 * detourHops - 1)).toEqual([]);
    expect(gossip.status().counters).toMatchObject({ unroutable: 1, hopLimit: 0 });
  });
});

describe("deltas that are passed along", () => {
  it("leave at once when they come seldom, and together while they keep coming, each to all", () => {
    const { gossip } = gossipAlone();
    const receive = (now: number, sequence: number) =>
      sends(gossip.step(now, { kind: "received", from: near, bytes: broadcastBytes(sequence) })).length;
    expect(receive(1_000, 1)).toBe(1);
    const atOnce = Array.from({ length: 50 }, (_, i) => receive(1_001 + i, 2 + i));
    const moments = atOnce.filter((count) => count > 0);
    expect(moments.length).toBeLessThan(8);
    const rest = sends(gossip.step(2_000, { kind: "wake" })).filter(({ frame }) => isBroadcast(frame));
    expect(moments.reduce((sum, count) => sum + count, 0) + rest.length).toBe(50);
    expect(receive(5_000, 52)).toBe(1);
  });
});

describe("what a neighbour sends", () => {
  it("is dropped, counted and told when it does not decode", () => {
    const { gossip } = gossipAlone();
    const outputs = gossip.step(1, { kind: "received", from: near, bytes: Uint8Array.of(255, 255, 255) });
    expect(outputs).toMatchObject([
      { kind: "charge", peer: near },
      { kind: "event", name: "gossip-malformed", facts: { peer: near } },
    ]);
    expect(gossip.status().neighbours.find(({ peer }) => peer === near)?.malformed).toBe(1);
  });

  it("is skipped when it is of a newer kind", () => {
    const { gossip } = gossipAlone();
    expect(gossip.step(1, { kind: "received", from: near, bytes: Uint8Array.of(0xf8, 0x01, 1) })).toEqual([]);
    expect(gossip.status().counters).toMatchObject({ unknownMessages: 1, malformed: 0 });
  });

  it("is dropped when it is no neighbour", () => {
    const { gossip } = gossipAlone();
    expect(gossip.step(1, { kind: "received", from: far, bytes: broadcastBytes(1) })).toEqual([]);
    expect(gossip.status().counters.strangers).toBe(1);
  });
});

it("sets no deadline while it has no neighbour", () => {
  const { gossip } = gossipAlone();
  expect(gossip.wakeAt()).toBeLessThan(10_000);
  gossip.step(1, { kind: "neighbour-down", peer: near });
  gossip.step(1, { kind: "neighbour-down", peer: other });
  expect(gossip.wakeAt()).toBe(Number.POSITIVE_INFINITY);
});
