/** When our own record is published, and what happens if it returns with a higher version than we published. */
import { describe, expect, it } from "vitest";
import type { PeerKey } from "../base/host-id.ts";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import { Fence } from "./fence.ts";
import { OwnRecord } from "./own-record.ts";
import { identities, recordOf } from "./testing/records.ts";

const nothingDurable = { get: () => undefined, keys: () => [] };

function launched(): OwnRecord {
  const [identity] = identities;
  if (identity === undefined) throw new Error("no identity");
  const deps = { crypto: standInCrypto, durable: nothingDurable };
  const own = new OwnRecord({ ...deps, fence: new Fence() }, { identity, port: 6783, restartWindowMs: 120_000 });
  own.publish(0);
  return own;
}

describe("our own record, heard from others", () => {
  it("is our past however many neighbours tell it before we publish above it", () => {
    const own = launched();
    const past = recordOf(0, [], { incarnation: 7, version: 3 });
    for (let neighbour = 0; neighbour < 8; neighbour++) expect(own.heardOwn(10, past)).toBe(false);
    expect(own.publish(20).record).toMatchObject({ incarnation: 8, version: 1 });
  });

  it("is a twin's when it jumps above ours twice more within a minute", () => {
    const own = launched();
    expect(own.heardOwn(10, recordOf(0, [], { incarnation: 7 }))).toBe(false);
    own.publish(20);
    expect(own.heardOwn(1_000, recordOf(0, [], { incarnation: 9 }))).toBe(false);
    own.publish(1_100);
    expect(own.heardOwn(2_000, recordOf(0, [], { incarnation: 11 }))).toBe(true);
  });
});

describe("a shortcut of a host with 50 links", () => {
  const keyOf = (number: number) => number.toString(16).padStart(2, "0").repeat(32) as PeerKey;
  const newcomer = keyOf(50);

  function withShortcut(): OwnRecord {
    const own = launched();
    for (let peer = 1; peer < 50; peer++) own.linkUp(keyOf(peer), `10.0.0.${peer}`, false);
    own.publish(10_000);
    own.shortcutUp(20_000, newcomer, "10.0.0.50", false);
    return own;
  }

  it("waits, together with later ones", () => {
    const own = withShortcut();
    own.shortcutUp(25_000, keyOf(51), "10.0.0.51", false);
    own.reviewShortcuts(() => true);
    expect(own.wakeAt()).toBe(27_500);
    expect(own.publish(27_500).record.linked).toHaveLength(51);
    expect(own.mayPublish(60_000)).toBe(false);
  });

  it("is published at once when its peer is unreachable without it", () => {
    const own = withShortcut();
    own.reviewShortcuts((peer) => peer !== newcomer);
    expect(own.mayPublish(20_001)).toBe(true);
  });

  it("does not delay the loss of a link", () => {
    const own = withShortcut();
    own.linkDown(keyOf(1));
    expect(own.mayPublish(20_001)).toBe(true);
  });
});
