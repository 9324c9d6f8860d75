/**
 * The ring grows with the mesh and not with its history: hosts are replaced one after the other, each by `weave host rm` of
 * an old one and a new one that asks for addresses; in a closed mesh by `weave host rm`. HISTORY=20000 plays as many
 * replacements.
 */

import { expect, it } from "vitest";
import { parseCidr } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { randomBelow, seededRandom } from "../base/random.ts";
import { type Identity, identityOf } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/stand-in.ts";
import { AssignedAddresses } from "./assigned-addresses.ts";
import { donatedBlock } from "./donation.ts";
import { proposeGenesis } from "./genesis.ts";
import type { Authority } from "./ipam-types.ts";
import { openMesh } from "./ipam-types.ts";
import { Outbox } from "./outbox.ts";
import { rangeOf, sizeOf } from "./range.ts";
import { Reconciler } from "./reconcile.ts";
import { ownerId } from "./record.ts";
import { Replica } from "./replica.ts";
import { RingAdmin } from "./ring-admin.ts";
import { MemoryDisk } from "./testing/world.ts";

const hosts = 100;
const cidr = parseCidr("10.32.0.0/12") ?? { address: 0, prefixLength: 0 };
const replacements = Number(process.env["HISTORY"] ?? 500);

/** One replica that acts for each host in turn, as if every record came to all at once. */
class Mesh {
  readonly disk = new MemoryDisk();
  readonly #random = seededRandom(5);
  readonly #outbox = new Outbox();
  readonly #acting: Identity;
  readonly replica: Replica;
  readonly #members: Identity[];
  /** Undefined: the mesh is not closed. */
  readonly #admin: Identity | undefined;
  readonly #ringAdmin: RingAdmin;
  #epoch = 0;

  constructor(isClosed: boolean) {
    this.#members = Array.from({ length: hosts }, () => this.#newHost());
    this.#acting = { ...(this.#members[0] as Identity) };
    this.#admin = isClosed ? this.#newHost() : undefined;
    const isAdmin = (peer: PeerKey) => peer === this.#admin?.key;
    const authority: Authority = {
      ...openMesh,
      isClosed: () => isClosed,
      isAdmin,
      wasAdmin: isAdmin,
      wasMember: () => true,
    };
    this.replica = new Replica({ crypto, durable: this.disk, authority }, this.#acting, this.#outbox);
    this.#ringAdmin = new RingAdmin(this.replica, this.#outbox, (_, peer, epoch) => {
      this.#takeOver(this.#acting, peer, epoch);
    });
    const keys = [...this.#members, ...(this.#admin ? [this.#admin] : [])].map(({ key }) => key);
    this.replica.adopt(proposeGenesis(crypto, this.#random, cidr, keys));
  }

  #newHost(): Identity {
    return identityOf(crypto, this.#random.bytes(32));
  }

  #anyHost(): Identity {
    return this.#members[randomBelow(this.#random, this.#members.length)] as Identity;
  }

  #as(host: Identity, work: () => void): void {
    Object.assign(this.#acting, host);
    work();
    for (const output of this.#outbox.flush(undefined)) if (output.kind === "persist") this.disk.write(output.writes);
  }

  #takeOver(heir: Identity, from: PeerKey, epoch: number): void {
    const options = { identity: heir } as ConstructorParameters<typeof Reconciler>[2];
    new Reconciler(this.replica, new AssignedAddresses(new Outbox()), options).takeOver(0, from, epoch);
  }

  /** The admin confirms gifts, and takes the addresses of `ejected`. */
  #administer(ejected: readonly Identity[]): void {
    if (!this.#admin) return;
    this.#as(this.#admin, () => {
      this.#ringAdmin.take(ejected.map(({ key }) => key));
      this.#ringAdmin.setPresent(new Set(this.#members.map(({ key }) => key)));
      for (let i = 0; i < 3; i++) this.#ringAdmin.advance(10_000 * ++this.#epoch);
    });
  }

  #remove(gone: Identity): void {
    const [heir, epoch] = [this.#anyHost(), ++this.#epoch];
    this.#as(heir, () => {
      this.#takeOver(heir, gone.key, epoch);
      const voters = new Set(this.#members.map(({ key }) => key));
      const owners = new Map(Array.from(voters, (key) => [ownerId(key), 0]));
      const decision = { kind: "decision", removed: gone.key, heir: heir.key, voters, owners, forced: false } as const;
      this.replica.write(decision, { epoch, version: 1 });
    });
  }

  replaceOne(): void {
    const [gone] = this.#members.splice(randomBelow(this.#random, hosts), 1) as [Identity];
    const joiner = this.#newHost();
    if (this.#admin) this.#administer([gone]);
    else this.#remove(gone);
    // A host asks the one that has most.
    const owned = (host: Identity) => sizeOf(this.replica.ownership?.owned.get(host.key) ?? []);
    const givers = [...this.#members, ...(this.#admin ? [this.#admin] : [])];
    const sizes = new Map(givers.map((host) => [host, owned(host)]));
    const giver = givers.toSorted((a, b) => (sizes.get(b) ?? 0) - (sizes.get(a) ?? 0))[0] as Identity;
    this.#as(giver, () => {
      const free = donatedBlock(this.replica.owned(), [], rangeOf(cidr));
      if (free) this.replica.assign([free], joiner.key);
    });
    this.#as(joiner, () => {
      this.replica.writeUsage({
        kind: "usage",
        floating: [],
        borrowed: [],
        blocks: [{ start: cidr.address, usedLow: 7, usedHigh: 0 }],
      });
    });
    this.#members.push(joiner);
    this.#administer([]);
  }
}

it.each([false, true])(
  "has as many records after many replacements as after a few; closed: %s",
  (isClosed) => {
    const mesh = new Mesh(isClosed);
    const replaced = (count: number) => {
      for (let i = 0; i < count; i++) mesh.replaceOne();
      const values = [...mesh.disk.values.values()];
      return { records: values.length, bytes: values.reduce((sum, { length }) => sum + length, 0) };
    };
    const [before, after] = [replaced(2 * hosts), replaced(replacements)];
    expect(after.records).toBeLessThan(1.5 * before.records);
    expect(after.bytes).toBeLessThan(1.5 * before.bytes);
    const { ownership } = mesh.replica;
    expect(sizeOf(ownership?.claims ?? [])).toBe(2 ** 20);
    expect(ownership?.disputes).toEqual([]);
    expect(ownership?.owned.size).toBeLessThanOrEqual(hosts + 1);
  },
  600_000,
);
