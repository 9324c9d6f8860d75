/**
 * Shares the addresses of hosts that this host's user has given. The addresses that other members share become spare
 * addresses, which the router dials as a fallback (features/host-addresses/README.md#shared-addresses).
 */

import * as v from "valibot";
import type { SharedAddressView } from "../../api/status.ts";
import { type Endpoint, formatEndpoint } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { Controller } from "../../base/controller.ts";
import { formatTarget, parseTarget } from "../../base/dial-target.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type Input, Revision } from "../../base/input.ts";
import { isIp } from "../../base/ip.ts";
import { jsonIn } from "../../base/json/values.ts";
import { areSameItems } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import type { MeshInput, SpareAddress } from "../../mesh/mesh-types.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import {
  type AddressStatement,
  chosen,
  hostAddresses,
  isShareableAddress,
  perAuthorMax,
  type StatedAddress,
} from "./statements.ts";

export interface HostAddressesParts {
  /**
   * Returns the addresses that this router dials, each with the host that has answered there since the launch, if any.
   * `MeshRevisions.contacts` advances when they change.
   */
  targets(): ReadonlyMap<string, PeerKey | undefined>;
  /** The addresses of the interfaces that lead to other hosts. */
  readonly ownAddresses: Input<readonly string[]>;
  /** This host's address and port on the outside of its home router, if a port mapping exists. */
  readonly mapped: Input<Endpoint | undefined>;
  /** The addresses on this host's LANs from which members have sent beacons. */
  readonly heard: Input<readonly SpareAddress[]>;
  isMember(host: PeerKey): boolean;
  feed(input: Extract<MeshInput, { readonly kind: "spare-addresses" }>): void;
}

/**
 * The store keys of two address lists, with their maximum lengths: the addresses of `weave invite --address`, and those
 * that this host has or had. In each list the newest comes first.
 */
const lengthsMax = { "addresses/invited": 4, "addresses/own": 8 };
type ListKey = keyof typeof lengthsMax;

/** A short pause, because UDP to a new peer needs the port of its mapping, and a host that has left must not be dialled. */
const feedPauseMs: Millis = 100;
/**
 * A long pause, because each change is gossiped to all hosts. It also lets a new host receive the statements of others
 * before it makes the same ones.
 */
const sharePauseMs: Millis = 5_000;

export class HostAddresses implements Feature {
  readonly name = "hosts' addresses";
  readonly #context: FeatureContext;
  readonly #parts: HostAddressesParts;
  readonly #shared: ReturnType<typeof hostAddresses.on>;
  readonly #invitedRevision = new Revision();
  readonly #controllers: readonly Controller[];
  #lastFed = "";

  constructor(context: FeatureContext, parts: HostAddressesParts) {
    this.#context = context;
    this.#parts = parts;
    this.#shared = hostAddresses.on(context);
    const { members, owners, contacts } = context.revisions;
    const inputs = { statements: this.#shared.entries, members, owners, contacts, own: parts.ownAddresses };
    this.#controllers = [
      context.controllers.add({
        name: "the fallback addresses of other hosts",
        warningKind: "connections",
        enforces: [],
        inputs: { ...inputs, heard: parts.heard },
        pauseMs: feedPauseMs,
        apply: ({ own, heard }) => this.#feed(own, heard),
      }),
      context.controllers.add({
        name: "the addresses that this host shares",
        warningKind: "connections",
        enforces: [],
        inputs: { ...inputs, mapped: parts.mapped, invited: this.#invitedRevision },
        pauseMs: sharePauseMs,
        apply: ({ own, mapped }) => this.#share(own, mapped),
      }),
    ];
  }

  async begin(): Promise<void> {
    for (const controller of this.#controllers) await controller.start();
  }

  /** Records the addresses that the user gave with `weave invite --address`, so that they are shared. */
  invited(targets: readonly string[]): void {
    this.#prepend("addresses/invited", this.#withPorts(targets).filter(isShareableAddress));
    this.#invitedRevision.advance();
  }

  /** Removes addresses that `invited` has recorded. Returns false if none of them was recorded. */
  forget(targets: readonly string[]): boolean {
    const gone = this.#withPorts(targets);
    const before = this.#list("addresses/invited");
    const kept = before.filter((target) => !gone.includes(target));
    this.#store("addresses/invited", kept);
    this.#invitedRevision.advance();
    return kept.length < before.length;
  }

  view(): readonly SharedAddressView[] {
    const { self, host } = this.#context;
    const nameOf = (key: PeerKey) => host(key)?.name ?? key.slice(0, 12);
    return [...this.#toShare(this.#parts.mapped.get()), ...this.#ofOthers()].map(({ target, peer, author }) => ({
      target,
      host: nameOf(peer),
      sharedBy: author === self ? null : nameOf(author),
    }));
  }

  /**
   * Stores this host's own addresses, and shares the addresses that it knows.
   * @throws SHARED_VALUES_FULL, STORE_FULL
   */
  async #share(own: readonly string[], mapped: Endpoint | undefined): Promise<void> {
    const { self, confinement } = this.#context;
    this.#prepend("addresses/own", own);
    if (!this.#parts.isMember(self) || confinement() !== undefined) return;
    const addresses = this.#toShare(mapped).map(({ target, peer }) => ({ target, peer }));
    const value = { addresses, mapped };
    if (!this.#shared.has({ host: self }, value)) await this.#shared.set({ host: self }, value);
  }

  /** Gives the mesh its spare addresses, which it dials as a fallback, and the port mappings, if either changed. */
  #feed(own: readonly string[], heard: readonly SpareAddress[]): void {
    const { self, port } = this.#context;
    const targets = new Set(this.#withPorts([...this.#parts.targets().keys()]));
    const former = this.#list("addresses/own").filter((host) => !own.includes(host));
    const addresses = [
      ...former.map((host) => ({ target: formatEndpoint({ host, port }), peer: undefined })),
      ...this.#ofOthers().filter(({ peer, target }) => peer !== self && !targets.has(target)),
      // Beacons come last, so that they replace an older statement about the same address.
      ...heard.filter(({ target }) => !targets.has(target)),
    ];
    const mapped = this.#shared
      .all()
      .flatMap(([{ host }, value]) => (value.mapped ? [[host, value.mapped] as const] : []));
    const text = JSON.stringify([addresses, mapped]);
    if (text !== this.#lastFed) this.#parts.feed({ kind: "spare-addresses", addresses, mapped: new Map(mapped) });
    this.#lastFed = text;
  }

  #ofOthers(): readonly AddressStatement[] {
    const all = this.#shared
      .all()
      .flatMap(([{ host: author }, { addresses }]) => addresses.map((address) => ({ ...address, author })));
    // Return early: most meshes have no statement, and the membership costs O(hosts).
    if (all.length === 0) return [];
    const belongs = this.#membership();
    const counts = ({ author, peer }: AddressStatement) =>
      author !== this.#context.self && belongs(author) && belongs(peer);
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

  #toShare(mapped: Endpoint | undefined): readonly AddressStatement[] {
    const { self, isAdmin } = this.#context;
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
  #answered(): readonly StatedAddress[] {
    const before = this.#shared.get({ host: this.#context.self })?.addresses ?? [];
    const answered = [...this.#parts.targets()].flatMap(([given, answering]) => {
      const [target = ""] = this.#withPorts([given]);
      const peer = answering ?? before.find((address) => address.target === target)?.peer;
      if (peer === undefined || peer === this.#context.self) return [];
      return isShareableAddress(target) && this.#parts.isMember(peer) ? [{ target, peer }] : [];
    });
    const isLiteral = ({ target }: StatedAddress) => isIp(parseTarget(target, 1)?.host ?? "");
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
