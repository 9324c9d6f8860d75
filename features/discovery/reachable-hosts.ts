/**
 * The hosts that the listings show as reachable. A router that has just started has no connection yet, and a proxy must
 * not drop its backends because of that. So a trusted host keeps the state that the previous router stored, until it
 * connects or a grace period ends.
 */
import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { derived, type Input, Variable } from "../../base/input.ts";
import { jsonIn } from "../../base/json/values.ts";
import type { Millis } from "../../base/time.ts";
import type { FeatureContext } from "../feature.ts";

type Deps = Pick<FeatureContext, "self" | "clock" | "store" | "present" | "revisions">;

export const launchGraceMs: Millis = 10_000;
const storeKey = "discovery/reachable";
const Keys = v.fallback(v.array(v.string()), []);

export class ReachableHosts {
  /** The reachable hosts, including this one. */
  readonly hosts: Input<ReadonlySet<PeerKey>>;
  readonly #deps: Deps;
  /** The hosts that the previous router reached, and this one has not reached yet. */
  readonly #assumed: Variable<ReadonlySet<PeerKey>>;
  #stored: readonly PeerKey[];
  #cancelGrace: (() => void) | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#stored = v.parse(Keys, jsonIn(deps.store.get(storeKey))) as PeerKey[];
    this.#assumed = new Variable<ReadonlySet<PeerKey>>(new Set(this.#stored), (a, b) => a.size === b.size);
    this.hosts = derived(
      { present: deps.revisions.present, assumed: this.#assumed },
      ({ assumed }) => new Set([deps.self, ...deps.present(), ...assumed]),
    );
  }

  begin(): void {
    const { clock, present, revisions } = this.#deps;
    const forgetConnected = () => this.#assumed.set(this.#assumed.get().difference(present()));
    forgetConnected();
    if (this.#assumed.get().size === 0) return;
    revisions.present.watch(forgetConnected);
    this.#cancelGrace = clock.after(launchGraceMs, () => this.#assumed.set(new Set()));
  }

  close(): void {
    this.#cancelGrace?.();
  }

  /** Stores which of the trusted hosts are reachable, for the next router. @throws the errors of the store */
  store(trusted: Iterable<PeerKey>): void {
    const keys = [...trusted].filter((host) => this.hosts.get().has(host)).sort();
    if (isDeepStrictEqual(keys, this.#stored)) return;
    const value = keys.length === 0 ? undefined : utf8Encode(JSON.stringify(keys));
    this.#deps.store.write([{ key: storeKey, value, mayWait: true }]);
    this.#stored = keys;
  }
}
