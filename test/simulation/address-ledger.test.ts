/** The ledger identifies containers by host and name, even if a router forgets them. */
import { describe, expect, it } from "vitest";
import { type Cidr, parseCidr, parseIpv4 } from "../../base/address.ts";
import { AddressLedger } from "./address-ledger.ts";

const range = parseCidr("10.32.0.0/12") as Cidr;
const address = parseIpv4("10.32.0.1") as number;
const [c1, c2] = [
  { host: 0, container: "c1" },
  { host: 0, container: "c2" },
];

describe("a container that runs on unseen", () => {
  it("keeps its address from others, and gets it again when it asks under its name", () => {
    const ledger = new AddressLedger();
    expect(ledger.give(0, c1, address, range, false)).toBeUndefined();
    ledger.orphan(1_000, 0);
    expect(ledger.heldBy(c1)).toBeUndefined();
    expect(ledger.give(1_001, c2, address, range, false)).toMatch(/given to h1\/c2 while h1\/orphan 1 holds it/);
    expect(ledger.give(1_002, c1, address, range, false)).toBeUndefined();
    expect(ledger.heldBy(c1)).toBe(address);
  });

  it("may lose one that it was given a moment before and that no other host has heard of", () => {
    const ledger = new AddressLedger();
    ledger.give(0, c1, address, range, false);
    ledger.orphan(100, 0);
    expect(ledger.give(101, c2, address, range, false)).toBeUndefined();
  });
});

describe("a freed address", () => {
  it("rests before another container gets it, of whatever host", () => {
    const give = (at: number, holder: typeof c1) => {
      const ledger = new AddressLedger();
      ledger.give(0, c1, address, range, false);
      ledger.release(1_000, c1);
      return ledger.give(at, holder, address, range, false);
    };
    const elsewhere = { host: 1, container: "c1" };
    for (const other of [c2, elsewhere]) expect(give(58_000, other)).toMatch(/was freed by h1\/c1 57000 ms ago/);
    expect(give(61_000, c2)).toBeUndefined();
  });
});

describe("what is left of a range", () => {
  const small = parseCidr("10.32.0.0/29") as Cidr;

  it("is free when no container has it, it does not rest, and no router may still count it as used", () => {
    const ledger = new AddressLedger();
    expect(ledger.freeIn(0, small)).toBe(6);
    ledger.give(0, c1, address, small, false);
    expect(ledger.freeIn(0, small)).toBe(5);
    ledger.release(1_000, c1);
    expect(ledger.freeIn(50_000, small)).toBe(5);
    expect(ledger.freeIn(60_000, small)).toBe(6);
    ledger.give(61_000, c2, address, small, false);
    ledger.forgetHost(0);
    expect(ledger.freeIn(61_000, small)).toBe(5);
  });

  it("lacks the addresses of an owner that forgot what it gave, and no others", () => {
    const ledger = new AddressLedger();
    ledger.doubt([{ start: address + 2, end: address + 4 }]);
    expect(ledger.freeIn(0, small)).toBe(4);
  });
});
