/**
 * Many hosts come and go in one mesh. With an admin the ring grows with the mesh and not with its history. Without one
 * no limit is in the way of a thousand hosts. 200 hosts, 1,000 in the full run, or as many as HISTORY says.
 */

import { describe, expect, it } from "vitest";
import { type Cidr, parseCidr } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { randomBelow, seededRandom } from "../base/random.ts";
import { deriveIdentity, type Identity } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { AssignedAddresses } from "./assigned-addresses.ts";
import { donatedBlock } from "./donation.ts";
import { newGenesis } from "./genesis.ts";
import { heirAmong } from "./graceful-leave.ts";
import { IpamOutbox } from "./outbox.ts";
import { alignedBlocks, sizeOf } from "./range.ts";
import { RingReconciler } from "./reconcile.ts";
import { Replica } from "./replica.ts";
import { RingAdmin } from "./ring-admin.ts";
import { Roles } from "./testing/roles.ts";
import { MemoryDisk } from "./testing/world.ts";

const cidr = parseCidr("10.32.0.0/12") as Cidr;
const hosts = Number(process.env["HISTORY"] ?? (process.env["WEAVE_TEST_FULL"] === "1" ? 1_000 : 200));
const timeout = 600_000;

/** One replica that acts for each host in turn, as if every record came to all at once. */
class Mesh {
  readonly disk = new MemoryDisk();
  readonly present = new Map<PeerKey, Identity>();
  readonly #random = seededRandom(5);
  readonly #outbox = new IpamOutbox();
  readonly #roles = new Roles();
  /** The only admin. */
  readonly founder = this.#admit();
  readonly #acting: Identity = { ...this.founder };
  readonly replica = new Replica({ crypto, durable: this.disk, authority: this.#roles }, this.#acting, this.#outbox);
  readonly #reconciler = new RingReconciler(this.replica, new AssignedAddresses(new IpamOutbox()));
  readonly #ringAdmin = new RingAdmin(this.replica, this.#outbox, (...args) => this.#reconciler.takeOver(...args));
  #now = 0;

  constructor() {
    this.#roles.appointed.add(this.founder.key);
    this.replica.adopt(newGenesis(crypto, cidr, this.founder.key));
  }

  #admit(): Identity {
    const host = deriveIdentity(crypto, this.#random.bytes(32));
    this.#roles.admitted.add(host.key);
    this.present.set(host.key, host);
    return host;
  }

  #as(host: Identity, work: () => void): void {
    Object.assign(this.#acting, host);
    work();
    for (const output of this.#outbox.flush(undefined)) if (output.kind === "persist") this.disk.write(output.writes);
  }

  /** Without the founder. */
  get members(): readonly Identity[] {
    return [...this.present.values()].filter((host) => host !== this.founder);
  }

  anyMember(): Identity {
    const { members } = this;
    return members[randomBelow(this.#random, members.length)] as Identity;
  }

  /** A new host gets space from the host that has most, and starts a container. */
  join(): void {
    const sizes = Array.from(this.replica.ownership?.owned ?? [], ([key, ranges]) => ({ key, size: sizeOf(ranges) }));
    const { key } = sizes.reduce((most, one) => (one.size > most.size ? one : most));
    const joiner = this.#admit();
    this.#as(this.present.get(key) as Identity, () => {
      const block = donatedBlock(this.replica.owned(), [], cidr);
      if (!block || !alignedBlocks(block).every((prefix) => this.replica.hasRoomFor(prefix))) expect.fail("no space");
      this.replica.assign([block], joiner.key);
    });
    this.#as(joiner, () => {
      const blocks = [{ start: cidr.address, usedLow: 1, usedHigh: 0 }];
      this.replica.writeUsage({ kind: "usage", floating: [], borrowed: [], blocks });
    });
  }

  /** `weave reset`. */
  leave(host: Identity): void {
    this.present.delete(host.key);
    this.#as(host, () => {
      this.replica.assign(this.replica.owned(), heirAmong(this.replica, [...this.present.keys()]) as PeerKey);
    });
  }

  /** The founder confirms transfers, and takes the addresses of hosts that have `vanished`. */
  administer(vanished: readonly Identity[] = []): void {
    for (const { key } of vanished) this.present.delete(key);
    this.#as(this.founder, () => {
      this.#ringAdmin.take(vanished.map(({ key }) => key));
      this.#ringAdmin.setPresent(new Set(this.present.keys()));
      for (let i = 0; i < 3; i++) this.#ringAdmin.advance(10_000 * ++this.#now);
    });
  }

  stored(): { readonly records: number; readonly bytes: number } {
    const values = [...this.disk.values.values()];
    return { records: values.length, bytes: values.reduce((sum, { length }) => sum + length, 0) };
  }

  /** The present hosts own the whole range, without a dispute. */
  expectWhole(): void {
    const owned = [...this.present.keys()].flatMap((key) => this.replica.ownership?.owned.get(key) ?? []);
    expect(sizeOf(owned)).toBe(2 ** 20);
  }
}

function meshOf(members: number): Mesh {
  const mesh = new Mesh();
  for (let i = 0; i < members; i++) mesh.join();
  return mesh;
}

describe("with an admin", { timeout }, () => {
  it("the ring has as many records after many replacements as after a few", () => {
    const mesh = meshOf(50);
    const replace = (count: number) => {
      for (let i = 0; i < count; i++) {
        const [gone, leaves] = [mesh.anyMember(), i % 2 === 0];
        if (leaves) mesh.leave(gone);
        mesh.administer(leaves ? [] : [gone]);
        mesh.join();
      }
      return mesh.stored();
    };
    const [before, after] = [replace(100), replace(hosts)];
    expect(after.records).toBeLessThan(1.5 * before.records);
    expect(after.bytes).toBeLessThan(1.5 * before.bytes);
    mesh.expectWhole();
  });

  it("many hosts come, vanish, and are removed at once", () => {
    const mesh = meshOf(hosts);
    mesh.administer(mesh.members);
    mesh.expectWhole();
  });
});

describe("after the only admin has left", { timeout }, () => {
  it("many hosts come and leave in turn, for at most three records each", () => {
    const mesh = meshOf(20);
    mesh.leave(mesh.founder);
    for (let i = 0; i < hosts; i++) {
      mesh.join();
      mesh.leave(mesh.anyMember());
      mesh.expectWhole();
    }
    expect(mesh.stored().records).toBeLessThan(3 * hosts);
  });

  it("many hosts come, and leave in the order of their keys, for at most eight records each", () => {
    const mesh = meshOf(1);
    mesh.leave(mesh.founder);
    for (let i = 0; i < hosts; i++) mesh.join();
    for (const host of mesh.members.toSorted((a, b) => (a.key < b.key ? -1 : 1)).slice(0, -1)) {
      mesh.leave(host);
      expect(mesh.stored().records).toBeLessThan(8 * hosts);
    }
    mesh.join();
    mesh.expectWhole();
  });
});
