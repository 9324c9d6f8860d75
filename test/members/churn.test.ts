/** With 50 ephemeral hosts a day, the store stops growing. The full run simulates three years. */
import { expect, test } from "vitest";
import { maxOf } from "../../base/lists.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { MemoryDisk } from "../../ipam-crdt/testing/world.ts";
import { Churn } from "./churn.ts";

const isFull = process.env["WEAVE_TEST_FULL"] === "1";

// Takeovers remove old records from the ring too, so a mesh in which no host vanishes is a case of its own.
test.for([
  { vanishing: 0.2, days: isFull ? 1_095 : 27 },
  { vanishing: 0, days: isFull ? 90 : 27 },
])(
  "the store stops growing within $days days if a share of $vanishing of the hosts vanish",
  { timeout: 1_800_000 },
  ({ vanishing, days }) => {
    const store = new MemoryDisk();
    const admin = deriveIdentity(crypto, new Uint8Array(32).fill(1));
    const options = { crypto, store, admin, startMs: 1_800_000_000_000, vanishing };
    // After a restart the admin places its donations at random, which is the worst case for the ring.
    const founder = new Churn({ ...options, found: deriveIdentity(crypto, new Uint8Array(32).fill(2)) });
    expect(founder.ipam.hasRing()).toBe(true);
    const churn = new Churn(options);
    const bytes = Array.from({ length: days }, () => {
      churn.playDay();
      return [...store.values].reduce((sum, [key, value]) => sum + key.length + value.length, 0);
    });
    expect(maxOf(bytes.slice(days / 3))).toBeLessThan(1.1 * maxOf(bytes.slice(0, days / 3)));
    expect(store.values.size).toBeLessThan(1_300);
    expect(churn.members.formerMembers().length).toBeLessThanOrEqual(8 * 50);
    expect([...churn.ipam.owners()].filter((owner) => !churn.members.wasMember(owner))).toEqual([]);
  },
);
