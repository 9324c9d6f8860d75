/** The allocation of service addresses: collisions, restarts, expiry and quotas. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Cidr, cidrContains, parseCidr, parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { DurableWrite } from "../../base/machine.ts";
import { type Allocation, retentionMs, ServiceAddresses, serviceAddressesPerHostMax, serviceKey } from "./addresses.ts";

const block = parseCidr("247.67.0.0/16") as Cidr;
const [honest, hostile] = ["honest", "hostile"] as unknown as [PeerKey, PeerKey];
const isNeverHeld = () => false;
const service = (name: string, host = honest, network = 0) => ({ network, name, hosts: [host] });
const addressOf = ({ all }: ServiceAddresses, name: string) => all.get(serviceKey({ network: 0, name }))?.address;

class Store {
  readonly values = new Map<string, Uint8Array>();
  writeCount = 0;
  isFull = false;
  get = (key: string) => this.values.get(key);
  keys = (prefix: string) => [...this.values.keys()].filter((key) => key.startsWith(prefix)).sort();

  write(writes: readonly DurableWrite[]): void {
    if (this.isFull) throw new Error("the store is full");
    this.writeCount++;
    for (const { key, value } of writes)
      if (value === undefined) this.values.delete(key);
      else this.values.set(key, value);
  }
}

test("in a crowded range, addresses are unique, and stay while they are declared, recent or held, also across restarts", async () => {
  const tiny = parseCidr("247.67.0.0/29") as Cidr;
  const names = fc.subarray("abcdefghi".split(""));
  const step = fc.record({ names, held: names, elapsedMs: fc.nat(retentionMs), restarts: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const store = new Store();
      let addresses = new ServiceAddresses(store, tiny);
      let nowMs = 0;
      const absentSince = new Map<string, number>();
      for (const { names: declared, held, elapsedMs, restarts } of steps) {
        nowMs += elapsedMs;
        const before = [...addresses.all.values()];
        if (restarts) addresses = new ServiceAddresses(store, tiny);
        const services = declared.map((name) => service(name));
        const refusals = addresses.update(services, nowMs, ({ name }) => held.includes(name));
        for (const name of declared) absentSince.delete(name);
        for (const { name, address } of before) {
          if (!declared.includes(name) && !absentSince.has(name)) absentSince.set(name, nowMs);
          const stays = held.includes(name) || nowMs - (absentSince.get(name) ?? nowMs) < retentionMs;
          expect(addressOf(addresses, name)).toBe(stays ? address : undefined);
        }
        const taken = Array.from(addresses.all.values(), ({ address }) => address);
        expect(new Set(taken).size).toBe(taken.length);
        for (const address of taken) expect(address).toMatch(/^247\.67\.0\.[1-6]$/);
        expect([...refusals.keys()]).toEqual(services.map(serviceKey).filter((key) => !addresses.all.has(key)));
        if (refusals.size > 0) expect(taken).toHaveLength(6);
        expect(store.values.size).toBe(taken.length);
      }
    }),
  );
});

test("hosts choose the same address for a name, and another one on another network", () => {
  const [first, second] = [new ServiceAddresses(new Store(), block), new ServiceAddresses(new Store(), block)];
  first.update([service("web")], 0, isNeverHeld);
  second.update([service("db"), service("web", honest, 7)], 0, isNeverHeld);
  second.update([service("web")], 0, isNeverHeld);
  expect(addressOf(second, "web")).toBe(addressOf(first, "web"));
  expect(new Set(Array.from(second.all.values(), ({ address }) => address)).size).toBe(3);
});

test("a host that churns names displaces only its own retired services that no client holds", () => {
  const store = new Store();
  const addresses = new ServiceAddresses(store, block);
  const isHeld = ({ name }: Allocation) => name === "held";
  const many = (round: number) =>
    Array.from({ length: serviceAddressesPerHostMax }, (_, at) => service(`churn-${round}-${at}`, hostile));
  addresses.update([service("retired"), service("held", hostile)], 0, isHeld);
  const kept = ["retired", "held"].map((name) => addressOf(addresses, name));
  for (const round of [1, 2, 3]) {
    const refusals = addresses.update([...many(round), service(`new-${round}`)], round, isHeld);
    expect([...refusals.values()]).toEqual([expect.stringContaining("has used all 512 of its service addresses")]);
    expect(addressOf(addresses, `new-${round}`)).toBeDefined();
    expect(store.values.size).toBe(serviceAddressesPerHostMax + 1 + round);
  }
  expect(["retired", "held"].map((name) => addressOf(addresses, name))).toEqual(kept);
  // The hostile host cannot deny a service its address by running a replica of it.
  addresses.update([...many(3), { network: 0, name: "shared", hosts: [hostile, honest] }], 4, isHeld);
  expect(addresses.all.get("0/shared")?.host).toBe(honest);
});

test("an address is given out only once it is stored, and an update without a change writes nothing", () => {
  const store = new Store();
  const addresses = new ServiceAddresses(store, block);
  store.isFull = true;
  expect(() => addresses.update([service("web")], 0, isNeverHeld)).toThrow("full");
  expect(addresses.all.size).toBe(0);
  store.isFull = false;
  for (const nowMs of [1, 2]) addresses.update([service("web")], nowMs, isNeverHeld);
  expect([addresses.all.size, store.writeCount]).toEqual([1, 1]);
});

test("after a change of the range, services get new addresses, and an unreadable record costs only itself", () => {
  const store = new Store();
  new ServiceAddresses(store, block).update([service("web"), service("gone")], 0, isNeverHeld);
  store.values.set("services/0/broken", Uint8Array.of(1));
  expect(new ServiceAddresses(store, block).all.size).toBe(2);
  const other = parseCidr("198.18.0.0/20") as Cidr;
  const addresses = new ServiceAddresses(store, other);
  addresses.update([service("web")], 0, isNeverHeld);
  expect(cidrContains(other, parseIpv4(addressOf(addresses, "web") ?? "") ?? 0)).toBe(true);
  expect(store.keys("")).toEqual(["services/0/web"]);
});
