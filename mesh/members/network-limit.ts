/**
 * This host's own limit on the networks that it uses (mesh/members/README.md#limits-set-by-root). The limit begins as
 * the networks of the host's first admission, and only the host's root user raises it. Admins grant and withdraw
 * networks within the limit.
 */
import * as v from "valibot";
import { decodeSafely } from "../../base/bytes.ts";
import { members as wire } from "../../base/generated/members.js";
import type { DurableState, DurableWrite } from "../../base/machine.ts";
import { encodeAs } from "../../base/wire-fields.ts";
import { type GrantedNetwork, noTerms, strictestOf, type Terms, termsField, termsOut } from "./terms.ts";

const storeKey = "members/network-limit";

export class NetworkLimit {
  #networks: Terms["networks"];
  /**
   * Caches the result of `appliedTo` for each signed terms object. Callers use the list of networks as a cache key,
   * compared by reference, so the same terms must give the same list object.
   */
  #applied = new WeakMap<Terms, Terms>();

  constructor(durable: DurableState) {
    const stored = durable.get(storeKey);
    this.#networks = stored && networksIn(stored);
  }

  /** The networks within the limit. Undefined if there is no limit, and the host uses all that admins grant. */
  get networks(): Terms["networks"] {
    return this.#networks;
  }

  /** Returns the signed terms without the networks beyond the limit. */
  appliedTo(signed: Terms): Terms {
    const limit = this.#networks;
    if (limit === undefined) return signed;
    // The limit comes first, so that a network keeps the number that it had when the host agreed to it.
    return this.#applied.getOrInsertComputed(signed, () => strictestOf([{ ...noTerms, networks: limit }, signed]));
  }

  /** Returns the limit extended by `more`, which replace networks of the same name. Undefined means all networks. */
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

/** Decodes the stored limit. A limit that cannot be read allows no network. */
function networksIn(stored: Uint8Array): readonly GrantedNetwork[] {
  const decoded = decodeSafely(stored, (bytes) => wire.Terms.decode(bytes));
  const read = decoded.ok ? v.safeParse(termsField, decoded.value) : undefined;
  return (read?.success === true ? read.output.networks : undefined) ?? [];
}
