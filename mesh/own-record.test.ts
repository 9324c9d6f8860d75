/** Our own record returns with a higher version than we published: from an earlier launch, or from a twin. */
import { describe, expect, it } from "vitest";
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
