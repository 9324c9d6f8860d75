/**
 * A *witness* is an address at which this host can dial a member, so that a probe can show whether an uplink works.
 * Witnesses that have answered are stored together with their resolved IP address, because the name server may be
 * behind the dead uplink.
 */
import * as v from "valibot";
import { utf8Encode } from "../../base/bytes.ts";
import type { DialTarget } from "../../base/dial-target.ts";
import { isIp } from "../../base/ip.ts";
import { jsonIn } from "../../base/json/values.ts";
import type { FeatureContext } from "../feature.ts";

export interface Witness {
  readonly target: DialTarget;
  /**
   * The IP address to which the socket connects: that of the member, of a server in front of it, or of this host's
   * proxy.
   */
  readonly address: string;
  /** The key of the host that answered at this address. Undefined if no host has answered yet. */
  readonly peer?: string | undefined;
  /** The DNS name that resolved to `address`, if the member or the proxy was given by name. */
  readonly name?: string | undefined;
}

const storeKey = "uplinks/witnesses";
/** The most witnesses that are stored. A probe needs only a few members that answer. */
const storedMax = 16;

const storedSchema = v.array(
  v.object({
    target: v.object({
      host: v.string(),
      port: v.number(),
      tls: v.exactOptional(v.literal(true)),
      proxied: v.exactOptional(v.literal(true)),
    }),
    address: v.pipe(v.string(), v.check(isIp)),
    peer: v.optional(v.string()),
    name: v.optional(v.string()),
  }),
);

const keyOf = ({ target, address }: Witness) => [target.host, target.port, target.tls, target.proxied, address].join();

/** Removes duplicates, and keeps the first witness with each target and address. */
export function distinct(witnesses: readonly Witness[]): readonly Witness[] {
  return [...Map.groupBy(witnesses, keyOf).values()].map(([first]) => first as Witness);
}

export class StoredWitnesses {
  readonly #store: FeatureContext["store"];
  #all: readonly Witness[];

  constructor(store: FeatureContext["store"]) {
    this.#store = store;
    this.#all = v.parse(v.fallback(storedSchema, []), jsonIn(store.get(storeKey)));
  }

  /** All stored witnesses, the most recently added first. */
  get all(): readonly Witness[] {
    return this.#all;
  }

  /** Returns the stored addresses to which the DNS name resolved, the most recent first. */
  addressesOf(name: string): readonly string[] {
    return this.#all.flatMap((witness) => (witness.name === name ? [witness.address] : []));
  }

  /**
   * Stores the witnesses that have a control connection now, and prefers those with a DNS name. Writes to disk only if
   * one of them is new.
   * @throws STORE_FULL
   */
  remember(connected: readonly Witness[]): void {
    const named = [
      ...connected.filter(({ name }) => name !== undefined),
      ...connected.filter(({ name }) => name === undefined),
    ];
    const latest = distinct(named).slice(0, storedMax);
    const isKnown = (witness: Witness) =>
      this.#all.some(
        (stored) =>
          keyOf(stored) === keyOf(witness) &&
          stored.peer === witness.peer &&
          (witness.name ?? stored.name) === stored.name,
      );
    if (latest.every(isKnown)) return;
    this.#all = distinct([...latest, ...this.#all]).slice(0, storedMax);
    this.#store.write([{ key: storeKey, value: utf8Encode(JSON.stringify(this.#all)) }]);
  }
}
