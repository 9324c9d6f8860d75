/**
 * Shares the addresses of hosts that this host's user has given. The addresses that other members share become spare
 * addresses, which the router dials as a fallback (features/host-addresses/README.md#shared-addresses).
 */

import * as v from "valibot";
import type { SharedAddressView } from "../../api/status.ts";
import { type Endpoint, formatEndpoint } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { formatTarget, parseTarget } from "../../base/dial-target.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { isIp } from "../../base/ip.ts";
import { jsonIn } from "../../base/json/values.ts";
import { areSameItems } from "../../base/lists.ts";
import type { MeshInput, SpareAddress } from "../../mesh/mesh-types.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { type Address, chosen, hostAddresses, isShareable, perAuthorMax, type Statement } from "./statements.ts";

export interface HostAddressesParts {
  /**
   * Returns the addresses that this router dials, each with the host that has answered there since the launch, if any.
   */
  targets(): ReadonlyMap<string, PeerKey | undefined>;
  /** The addresses of the interfaces that lead to other hosts. */
  ownAddresses(): readonly string[];
  /** Returns this host's address and port on the outside of its home router, if a port mapping exists. */
  mapped(): Endpoint | undefined;
  /** Returns the addresses on this host's LANs from which members have sent beacons. */
  heard(): readonly SpareAddress[];
  isMember(host: PeerKey): boolean;
  feed(input: Extract<MeshInput, { readonly kind: "spare-addresses" }>): void;
}

/**
 * The store keys of two address lists, with their maximum lengths: the addresses of `weave invite --address`, and those
 * that this host has or had. In each list the newest comes first.
 */
const lengthsMax = { "addresses/invited": 4, "addresses/own": 8 };
type ListKey = keyof typeof lengthsMax;

export class HostAddresses implements Feature {
  readonly name = "hosts' addresses";
  readonly tasks = [{ everyMs: 5_000, run: () => this.reconcile() }];
  readonly #context: FeatureContext;
  readonly #parts: HostAddressesParts;
  readonly #shared: ReturnType<typeof hostAddresses.on>;
  #lastFed = "";
  #isFeedDue = false;
  #isClosed = false;

  constructor(context: FeatureContext, parts: HostAddressesParts) {
    this.#context = context;
    this.#parts = parts;
    this.#shared = hostAddresses.on(context);
  }

  begin(): void {
    // Ignore an error here, because the periodic task tries again and reports it.
    this.reconcile().catch(() => ignoreError("host-addresses-are-retried"));
  }

  update(names: ReadonlySet<string>): void {
    // If a peer has a port mapping on its home router, pass it on at once, because UDP to a new peer needs that port.
    // Other changes wait for the periodic task.
    if (this.#shared.update(names).some((key) => this.#shared.get(key)?.mapped))
      this.#context.clock.after(0, () => this.feed());
  }

  /**
   * Updates the spare addresses soon after a host has left. A host that was reset must not be dialled, or it would join
   * again at its next launch.
   */
  presentChanged(): void {
    if (this.#isFeedDue) return;
    this.#isFeedDue = true;
    this.#context.clock.after(500, () => {
      this.#isFeedDue = false;
      if (!this.#isClosed) this.feed();
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Records the addresses that the user gave with `weave invite --address`, so that they are shared. */
  invited(targets: readonly string[]): void {
    this.#prepend("addresses/invited", this.#withPorts(targets).filter(isShareable));
  }

  /** Removes addresses that `invited` has recorded. Returns false if none of them was recorded. */
  forget(targets: readonly string[]): boolean {
    const gone = this.#withPorts(targets);
    const before = this.#list("addresses/invited");
    const kept = before.filter((target) => !gone.includes(target));
    this.#store("addresses/invited", kept);
    return kept.length < before.length;
  }

  view(): readonly SharedAddressView[] {
    const { self, host } = this.#context;
    const nameOf = (key: PeerKey) => host(key)?.name ?? key.slice(0, 12);
    return [...this.#toShare(), ...this.#ofOthers()].map(({ target, peer, author }) => ({
      target,
      host: nameOf(peer),
      sharedBy: author === self ? null : nameOf(author),
    }));
  }

  /**
   * Updates the addresses to dial as a fallback, and those that this host shares.
   * @throws SHARED_VALUES_FULL, STORE_FULL
   */
  async reconcile(): Promise<void> {
    const { self, confinement } = this.#context;
    this.feed();
    this.#prepend("addresses/own", this.#parts.ownAddresses());
    if (!this.#parts.isMember(self) || confinement() !== undefined) return;
    const addresses = this.#toShare().map(({ target, peer }) => ({ target, peer }));
    const value = { addresses, mapped: this.#parts.mapped() };
    if (!this.#shared.has({ host: self }, value)) await this.#shared.set({ host: self }, value);
  }

  /** Gives the mesh its spare addresses, which it dials as a fallback, and the port mappings, if either changed. */
  feed(): void {
    const { self, port } = this.#context;
    const own = this.#parts.ownAddresses();
    const targets = new Set(this.#withPorts([...this.#parts.targets().keys()]));
    const former = this.#list("addresses/own").filter((host) => !own.includes(host));
    const addresses = [
      ...former.map((host) => ({ target: formatEndpoint({ host, port }), peer: undefined })),
      ...this.#ofOthers().filter(({ peer, target }) => peer !== self && !targets.has(target)),
      // Beacons come last, so that they replace an older statement about the same address.
      ...this.#parts.heard().filter(({ target }) => !targets.has(target)),
    ];
    const mapped = this.#shared
      .all()
      .flatMap(([{ host }, value]) => (value.mapped ? [[host, value.mapped] as const] : []));
    const text = JSON.stringify([addresses, mapped]);
    if (text !== this.#lastFed) this.#parts.feed({ kind: "spare-addresses", addresses, mapped: new Map(mapped) });
    this.#lastFed = text;
  }

  #ofOthers(): readonly Statement[] {
    const all = this.#shared
      .all()
      .flatMap(([{ host: author }, { addresses }]) => addresses.map((address) => ({ ...address, author })));
    const belongs = this.#membership();
    const counts = ({ author, peer }: Statement) => author !== this.#context.self && belongs(author) && belongs(peer);
    return chosen(all.filter(counts), this.#context.isAdmin);
  }

  /**
   * Returns a function that tells whether a host still belongs to the mesh: it must be a member, and be in the topology
   * or own a part of the address range. A host that was reset stays in the list of members, but must not be dialled,
   * because in a mesh with a password it would join again.
   */
  #membership(): (host: PeerKey) => boolean {
    const { ipam, peers } = this.#context;
    const owners = new Set(ipam().owners.flatMap(({ key, addresses }) => (addresses > 0 ? [key] : [])));
    return (host) => this.#parts.isMember(host) && (owners.has(host) || peers()?.has(host) === true);
  }

  #toShare(): readonly Statement[] {
    const { self, isAdmin } = this.#context;
    const mapped = this.#parts.mapped();
    const own = new Set([...(mapped ? [formatEndpoint(mapped)] : []), ...this.#list("addresses/invited")]);
    const answered = this.#answered();
    // An address given for an invitation may be that of another member. If another member answered there, it is not
    // this host's.
    for (const { target } of answered) own.delete(target);
    const given = [...Array.from(own, (target) => ({ target, peer: self })), ...answered];
    const statements = given.slice(0, perAuthorMax).map((address) => ({ ...address, author: self }));
    // Leave out statements that other hosts already share. All hosts of a large mesh have the same few targets, and one
    // statement for each is enough.
    const used = chosen([...statements, ...this.#ofOthers()], isAdmin);
    return statements.filter((statement) => statement.peer === self || used.includes(statement));
  }

  /**
   * Returns the targets at which a member has answered, even before this launch. DNS names come first, because they
   * outlast IP addresses.
   */
  #answered(): readonly Address[] {
    const before = this.#shared.get({ host: this.#context.self })?.addresses ?? [];
    const answered = [...this.#parts.targets()].flatMap(([given, answering]) => {
      const [target = ""] = this.#withPorts([given]);
      const peer = answering ?? before.find((address) => address.target === target)?.peer;
      if (peer === undefined || peer === this.#context.self) return [];
      return isShareable(target) && this.#parts.isMember(peer) ? [{ target, peer }] : [];
    });
    const isLiteral = ({ target }: Address) => isIp(parseTarget(target, 1)?.host ?? "");
    return [...answered.filter((address) => !isLiteral(address)), ...answered.filter(isLiteral)];
  }

  /** Adds this host's default port to targets without one, because other hosts may have another default. */
  #withPorts(targets: readonly string[]): readonly string[] {
    return targets.flatMap((text) => parseTarget(text, this.#context.port) ?? []).map(formatTarget);
  }

  #list(key: ListKey): readonly string[] {
    return v.parse(v.fallback(v.array(v.string()), []), jsonIn(this.#context.store.get(key)));
  }

  #prepend(key: ListKey, items: readonly string[]): void {
    this.#store(key, [...new Set([...items, ...this.#list(key)])].slice(0, lengthsMax[key]));
  }

  #store(key: ListKey, list: readonly string[]): void {
    if (!areSameItems(list, this.#list(key)))
      this.#context.store.write([{ key, value: utf8Encode(JSON.stringify(list)) }]);
  }
}
