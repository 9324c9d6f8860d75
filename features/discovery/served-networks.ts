/** This host's settings for discovery: the networks that it serves, and the hosts that it trusts on each. */
import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { apiError } from "../../api/error.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type Input, Variable } from "../../base/input.ts";
import { jsonIn } from "../../base/json/values.ts";
import { compare } from "../../base/lists.ts";
import type { FeatureContext } from "../feature.ts";

export interface DiscoveryApproval {
  readonly key: PeerKey;
  /** The host's name at the time of the approval. Messages use it after the host has left the mesh. */
  readonly name: string;
}

/** The approvals of each served network, sorted by the network's name. */
export type Served = ReadonlyMap<string, readonly DiscoveryApproval[]>;

/** The limits, which docs/reference/limits.md lists too. */
export const servedNetworksMax = 64;
export const approvalsMax = 256;

const keyPrefix = "discovery/networks/";
const Key = v.custom<PeerKey>((key) => typeof key === "string");
const Approvals = v.fallback(v.array(v.object({ key: Key, name: v.string() })), []);

export class ServedNetworks implements Input<Served> {
  readonly #store: FeatureContext["store"];
  readonly #served: Variable<Served>;

  constructor(store: FeatureContext["store"]) {
    this.#store = store;
    this.#served = new Variable(this.#read());
  }

  get(): Served {
    return this.#served.get();
  }

  watch(changed: () => void): void {
    this.#served.watch(changed);
  }

  /** @throws DISCOVERY_UNKNOWN if the network is not served */
  approvalsOf(network: string): readonly DiscoveryApproval[] {
    const approvals = this.get().get(network);
    if (approvals !== undefined) return approvals;
    const text = `this host does not serve discovery for network ${network}. Run weave discovery add ${network}`;
    throw apiError("DISCOVERY_UNKNOWN", text, { network });
  }

  /**
   * Serves the network with these approvals, or stops serving it. Returns false if it was already so.
   * @throws DISCOVERY_REFUSED, STORE_FULL
   */
  set(network: string, approvals: readonly DiscoveryApproval[] | undefined): boolean {
    if (isDeepStrictEqual(approvals, this.get().get(network))) return false;
    const refusal = (text: string) => apiError("DISCOVERY_REFUSED", text, { network });
    if (!this.get().has(network) && this.get().size >= servedNetworksMax)
      throw refusal(`this host already serves ${servedNetworksMax} networks. Remove one with weave discovery rm`);
    if (approvals !== undefined && approvals.length > approvalsMax)
      throw refusal(`${network} already has ${approvalsMax} approved hosts. Remove one with weave discovery revoke`);
    this.#store.write([{ key: keyPrefix + network, value: approvals && utf8Encode(JSON.stringify(approvals)) }]);
    this.#served.set(this.#read());
    return true;
  }

  #read(): Served {
    const approvalsAt = (key: string) => v.parse(Approvals, jsonIn(this.#store.get(key)));
    const keys = this.#store.keys(keyPrefix).toSorted(compare);
    return new Map(keys.map((key) => [key.slice(keyPrefix.length), approvalsAt(key)]));
  }
}
