/** The limits of anti-entropy, and slow neighbours. The simulator shows that states converge. */
import { describe, expect, it } from "vitest";
import { utf8Encode } from "../base/bytes.ts";
import { asksMax } from "./channel.ts";
import { type GossipOutput, gossipDefaults } from "./gossip-types.ts";
import { queryBurst } from "./sender.ts";
import { gossipAlone, keyOfIndex, near, other, sends } from "./testing/neighbours.ts";
import { encodeBroadcast, encodeBroadcastFrame, encodeExchange } from "./wire.ts";

const differs = encodeExchange({
  kind: "summary",
  channels: [{ channel: "set", hash: "00".repeat(8) }],
  answer: false,
});
const queryWith = (digest: Uint8Array) => encodeExchange({ kind: "digest", channel: "set", digest, round: 1 });
const sent = (kind: string, outputs: readonly GossipOutput[]) =>
  sends(outputs).filter(({ frame }) => frame.ok && frame.value.kind === kind);

describe("anti-entropy", () => {
  it("asks few of a newcomer's many neighbours for the state", () => {
    const { gossip } = gossipAlone();
    const outputs = Array.from({ length: 30 }, (_, at) => keyOfIndex(10 + at)).flatMap((peer) => [
      ...gossip.step(1, { kind: "neighbour-up", peer }),
      ...gossip.step(1, { kind: "received", from: peer, bytes: differs }),
    ]);
    expect(sent("digest", outputs)).toHaveLength(asksMax);
  });

  it("cuts a large difference short, and begins another exchange for the rest", () => {
    const { gossip, set } = gossipAlone({}, { exchangeBytesMax: 2_500 });
    for (let i = 1_000; i < 2_000; i++) set.add(`member-${i}`);
    gossip.step(1, { kind: "neighbour-down", peer: other });
    gossip.step(1_500, { kind: "wake" });
    const bytes = queryWith(new Uint8Array(0));
    expect(sent("difference", gossip.step(1_501, { kind: "received", from: near, bytes }))).toHaveLength(2);
    expect(sent("summary", gossip.step(1_900, { kind: "wake" }))).toMatchObject([{ to: near }]);
  });

  it("answers a neighbour's questions at a bounded rate and tells when it does not", () => {
    const { gossip, set } = gossipAlone();
    const bytes = queryWith(set.digest());
    const outputs = Array.from({ length: 200 }, () => gossip.step(1, { kind: "received", from: near, bytes })).flat();
    expect(sends(outputs)).toHaveLength(queryBurst);
    expect(outputs.filter(({ kind }) => kind === "event")).toHaveLength(200 - queryBurst);
    expect(gossip.status().counters.throttled).toBe(200 - queryBurst);
  });

  it("leaves to broadcasts what is on its way, for a while, and asks at once for what an owner lacks", () => {
    const firstQueryAt = (broadcastEveryMs: number, lacking: boolean) => {
      const { gossip } = gossipAlone();
      const receive = (now: number, bytes: Uint8Array) => gossip.step(now, { kind: "received", from: near, bytes });
      receive(1, encodeExchange({ kind: "difference", channel: "set", payload: undefined, last: true }));
      for (let now = 100; now < 8_000; now += 100) {
        const nonce = new Uint8Array(8).fill(now / 100);
        const original = encodeBroadcast({ source: near, nonce, channel: "set", payload: utf8Encode("x") });
        if (now % broadcastEveryMs === 0) receive(now, encodeBroadcastFrame(original, 5, undefined));
        if (lacking && now === 1_000) gossip.step(now, { kind: "lacking", channel: "set" });
        const outputs = [...(now % 1_000 === 0 ? receive(now, differs) : []), ...gossip.step(now, { kind: "wake" })];
        if (sent("digest", outputs).length > 0) return now;
      }
      return Number.POSITIVE_INFINITY;
    };
    expect(firstQueryAt(100_000, false)).toBe(1_000);
    expect(firstQueryAt(200, false)).toBeGreaterThanOrEqual(4_000);
    expect(firstQueryAt(200, false)).toBeLessThanOrEqual(6_000);
    expect(firstQueryAt(200, true)).toBeLessThan(1_500);
  });
});

describe("a slow neighbour", () => {
  it("gets no deltas while slow, and an exchange when it has drained", () => {
    const { gossip, set } = gossipAlone();
    gossip.step(1, { kind: "backlog", peer: near, bytes: gossipDefaults.backlogBytesMax + 1 });
    expect(sends(gossip.step(2, { kind: "publish", channel: "set", payload: set.add("a") }))).toMatchObject([
      { to: other },
    ]);
    expect(sent("digest", gossip.step(3, { kind: "backlog", peer: near, bytes: 10 }))).toMatchObject([{ to: near }]);
  });

  it("gets unicasts until much more waits, then they are dropped and told", () => {
    const { gossip } = gossipAlone();
    const unicast = () => gossip.step(1, { kind: "unicast", channel: "talk", to: near, payload: Uint8Array.of(1) });
    gossip.step(1, { kind: "backlog", peer: near, bytes: gossipDefaults.backlogUnicastBytesMax });
    expect(unicast()).toMatchObject([{ kind: "send" }]);
    gossip.step(1, { kind: "backlog", peer: near, bytes: gossipDefaults.backlogUnicastBytesMax + 1 });
    expect(unicast()).toMatchObject([{ kind: "event", name: "gossip-unicast-dropped" }]);
    expect(gossip.status().counters.unicastsDropped).toBe(1);
  });
});
