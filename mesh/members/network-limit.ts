/**
 * The upper limit that this host sets to its own networks (decision 0160). It begins as the networks of the host's first admission, and
 * only the host's root raises it. Admins grant and withdraw networks within it.
 */
import * as v from "valibot";
import { decodeSafely } from "../../base/bytes.ts";
import { members as wire } from "../../base/generated/members.js";
import type { DurableState, DurableWrite } from "../../base/machine.ts";
import { getOrCreate } from "../../base/maps.ts";
import { encodeAs } from "../../base/wire-fields.ts";
import { type GrantedNetwork, noTerms, strictestOf, type Terms, termsField, termsOut } from "./terms.ts";

const storeKey = "members/network-limit";

export class NetworkLimit {
  #networks: Terms["networks"];
  /** By the signed terms. Readers remember their verdicts by the list of networks, so it must stay the same object. */
  #applied = new WeakMap<Terms, Terms>();

  constructor(durable: DurableState) {
    const stored = durable.get(storeKey);
    this.#networks = stored && networksIn(stored);
  }

  /** Undefined: the host uses all networks that admins grant. */
  get networks(): Terms["networks"] {
    return this.#networks;
  }

  /** Returns the signed terms without the networks beyond the limit. */
  appliedTo(signed: Terms): Terms {
    const limit = this.#networks;
    if (limit === undefined) return signed;
    // The limit comes first, so that a network keeps the number that it had when the host agreed to it.
    return getOrCreate(this.#applied, signed, () => strictestOf([{ ...noTerms, networks: limit }, signed]));
  }

  /** Returns the limit with these networks too. They replace those of the same name. Undefined stands for all networks. */
  raisedBy(more: Terms["networks"]): Terms["networks"] {
    if (this.#networks === undefined || more === undefined) return undefined;
    const kept = this.#networks.filter(({ name }) => !more.some((network) => network.name === name));
    return [...kept, ...more].toSorted((a, b) => a.number - b.number);
  }

  /** Returns the write that stores the new limit. */
  set(networks: Terms["networks"]): DurableWrite {
    this.#networks = networks;
    this.#applied = new WeakMap();
    const terms = termsOut({ ...noTerms, networks });
    return { key: storeKey, value: terms === null ? undefined : encodeAs(wire.Terms, terms) };
  }
}

/** A limit that cannot be read allows no network. */
function networksIn(stored: Uint8Array): readonly GrantedNetwork[] {
  const decoded = decodeSafely(stored, (bytes) => wire.Terms.decode(bytes));
  const read = decoded.ok ? v.safeParse(termsField, decoded.value) : undefined;
  return (read?.success === true ? read.output.networks : undefined) ?? [];
}
